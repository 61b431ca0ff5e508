//go:build race

package sim

// raced is true under the race detector. Seeds then take ten times as long, and a world has only
// one goroutine, so few seeds suffice.
const raced = true
