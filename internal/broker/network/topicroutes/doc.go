// Package topicroutes decides which peers get a stored copy of a topic message, and which brokers
// each copy is for. Topics call its Router when they publish, and package peering when a message
// crosses a link. The routes are stored with the network durable subscriptions, and the targets
// with the copies.
//
//	plan.go      dividing a message's targets among the peers
//	relay.go     passing a peer's message on to its other targets
//	late.go      targets that a message's origin did not know
//	divert.go    moving stored copies to another route, at the pace of pacer.go
//	shortcut.go  duplicates that have more hops left than the first copy
package topicroutes
