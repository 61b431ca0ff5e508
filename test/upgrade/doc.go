// Package upgrade tests the promise that brokers can be upgraded one at a time. It links this
// tree's broker with that of the last release, and replaces the members of a replicated group
// under load.
//
// The release is built from its commit on first use, and kept in the directory releases of
// need.Cache.
package upgrade
