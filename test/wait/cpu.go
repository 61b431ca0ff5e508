package wait

import (
	"syscall"
	"time"
)

// CPU is the processor time that the test's process has used. A bound that catches a wrong order of
// growth is one of this: unlike the clock it does not tell what else the machine does.
func CPU() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err) // of wrong arguments alone
	}
	return time.Duration(u.Utime.Nano())
}
