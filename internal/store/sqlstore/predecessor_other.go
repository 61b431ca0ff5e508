//go:build !linux

package sqlstore

// findPredecessor finds none: only Linux names the running kernel, which the proof needs.
func findPredecessor(string, int64) (predecessor int64, release func()) { return 0, func() {} }
