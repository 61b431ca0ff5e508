package load

import (
	"cmp"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// pacer waits for precise times, in Go's network poller.
//
// Go's timers have a resolution of 1 ms in an idle program, which would dominate the measured
// latency. A thread that sleeps in a system call is precise, but if it was the one that polled the
// network, the consumers get nothing for up to 10 ms.
type pacer struct {
	timer *os.File // a timerfd
	raw   syscall.RawConn
	// These are fields so that waiting allocates nothing.
	arm         func(fd uintptr) // sets the timer to once, and sets err
	once        unix.ItimerSpec
	err         error
	expirations [8]byte
}

func newPacer() (*pacer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	p := &pacer{timer: os.NewFile(uintptr(fd), "timer")}
	p.arm = func(fd uintptr) { p.err = unix.TimerfdSettime(int(fd), 0, &p.once, nil) }
	p.raw, err = p.timer.SyscallConn()
	return p, err
}

func (p *pacer) waitUntil(t time.Time) error {
	d := time.Until(t)
	if d <= 0 {
		return nil
	}
	p.once.Value = unix.NsecToTimespec(d.Nanoseconds())
	closed := p.raw.Control(p.arm)
	if err := cmp.Or(closed, os.NewSyscallError("timerfd_settime", p.err)); err != nil {
		return err
	}
	_, err := p.timer.Read(p.expirations[:])
	return err
}

func (p *pacer) close() { _ = p.timer.Close() }
