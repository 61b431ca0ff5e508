package load

import (
	"cmp"
	"os"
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
}

func newPacer() (*pacer, error) {
	fd, err := unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_NONBLOCK|unix.TFD_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("timerfd_create", err)
	}
	return &pacer{os.NewFile(uintptr(fd), "timer")}, nil
}

func (p *pacer) waitUntil(t time.Time) error {
	d := time.Until(t)
	if d <= 0 {
		return nil
	}
	once := unix.ItimerSpec{Value: unix.NsecToTimespec(d.Nanoseconds())}
	raw, err := p.timer.SyscallConn()
	if err != nil {
		return err
	}
	closed := raw.Control(func(fd uintptr) { err = unix.TimerfdSettime(int(fd), 0, &once, nil) })
	if err := cmp.Or(closed, os.NewSyscallError("timerfd_settime", err)); err != nil {
		return err
	}
	var expirations [8]byte
	_, err = p.timer.Read(expirations[:])
	return err
}

func (p *pacer) close() { _ = p.timer.Close() }
