//go:build !linux

package loop

// wakeSysmon does nothing: package transport makes raw system calls only on Linux.
func wakeSysmon() {}
