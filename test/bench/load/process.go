package load

import (
	"fmt"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// CPU returns the user and system time that the processes have used. One that has exited counts 0.
// It reads their CPU clocks, because /proc has a resolution of only 10 ms.
func CPU(pids ...int) (used time.Duration) {
	for _, pid := range pids {
		clock := int32(^pid<<3 | 2) // what clock_getcpuclockid(3) gives on Linux
		var ts unix.Timespec
		if unix.ClockGettime(clock, &ts) == nil {
			used += time.Duration(ts.Nano())
		}
	}
	return used
}

// Settle waits, up to most, until the processes use less than a tenth of a core. By then they have
// finished background work such as compaction, garbage collection and JIT compilation.
func Settle(most time.Duration, pids ...int) {
	const interval = 20 * time.Millisecond
	for end := time.Now().Add(most); time.Now().Before(end); {
		before := CPU(pids...)
		napUntil(time.Now().Add(interval))
		if CPU(pids...)-before < interval/10 {
			return
		}
	}
}

// napUntil blocks the thread, because Go's timers have a resolution of 1 ms in an idle program.
func napUntil(t time.Time) {
	for d := time.Until(t); d > 0; d = time.Until(t) {
		ts := unix.NsecToTimespec(d.Nanoseconds())
		_ = unix.Nanosleep(&ts, nil) // a signal may cut it short
	}
}

// Memory is the resident memory of a process in bytes, from /proc; 0 if it is gone.
func Memory(pid int) int64 {
	var totalPages, residentPages int64
	statm, _ := os.ReadFile(fmt.Sprintf("/proc/%d/statm", pid)) // empty after an error
	_, _ = fmt.Sscan(string(statm), &totalPages, &residentPages)
	return residentPages * int64(os.Getpagesize())
}
