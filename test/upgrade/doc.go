// Package upgrade tests the promise that brokers can be upgraded one at a time. It links this
// tree's broker with a released one, and replaces the members of a replicated group under load.
//
// A release is built from its commit on first use, and kept in the folder releases of need.Cache.
// An ordinary run tests the last release, and a soak run tests every release.
package upgrade
