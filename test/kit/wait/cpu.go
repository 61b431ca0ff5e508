package wait

import (
	"syscall"
	"time"
)

// CPU returns the processor time that the test process has used. Use it instead of the clock to
// catch quadratic behaviour, because it does not depend on the machine's other load.
func CPU() time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		panic(err) // only for invalid arguments
	}
	return time.Duration(u.Utime.Nano())
}

// CPULimit returns a limit of processor time for this build. Under the race detector it is higher,
// because the limit is meant for the code and not for its instrumentation.
func CPULimit(plain time.Duration) time.Duration { return plain * slowdown }
