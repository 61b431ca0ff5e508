//go:build !linux

package postgres

// succeed finds no predecessor: only Linux names the running kernel, which the proof needs.
func succeed(string, int64) (predecessor int64, release func()) { return 0, func() {} }
