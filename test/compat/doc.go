// Package compat lets the last release test this tree. A commit that changes a rule also changes
// the test of that rule, so only the tests of a release can notice that its users would be
// surprised.
//
// "make compat" takes the network scripts of the last release from the repository's history,
// and plays them on this tree. CI runs that part.
//
// "make compat WHOLE=1" also runs the last release's tests with real clients, and its tests of the
// commands, against this tree's binary. Tests that run a broker in their own process are skipped.
//
// Each script or test with another result needs a line in differences.txt, which explains its
// format.
package compat
