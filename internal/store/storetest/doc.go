// Package storetest is the conformance suite for implementations of store.Store. It compares random
// operations with a model, reopens the store, crashes it wherever bytes reach the disk, and fills
// and frees its space.
//
// A store's test calls Run with a World, the environment in which that store is opened, crashes and
// runs out of space.
package storetest
