package loop

import "syscall"

// wakeSysmon makes an ordinary system call, which wakes the Go scheduler's monitor thread. That
// thread sleeps while the process is idle, and the raw system calls of package transport do not
// wake it. Without it nothing preempts a busy loop, so on one CPU no other goroutine would run.
func wakeSysmon() { _, _, _ = syscall.Syscall(syscall.SYS_GETPID, 0, 0, 0) }
