//go:build !linux

package transport

// portHolder is available only on Linux.
func portHolder(string) string { return "" }
