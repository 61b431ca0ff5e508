package transport

import (
	"errors"
	"net"
	"syscall"

	"golang.org/x/sys/unix"

	"hopwire/internal/domain/message"
)

// pollInput asks the system about a socket's input. POLLRDHUP shows the peer's FIN even if unread
// bytes precede it.
func pollInput(c net.Conn) (in message.Inflow) {
	if vm, ok := c.(vmConn); ok {
		c = vm.Conn
	}
	socket, ok := c.(syscall.Conn)
	if !ok {
		return in
	}
	raw, err := socket.SyscallConn()
	if err != nil {
		return in
	}
	polled := []unix.PollFd{{Events: unix.POLLIN | unix.POLLRDHUP}}
	err = raw.Control(func(fd uintptr) {
		polled[0].Fd = int32(fd)
		_, _ = unix.Poll(polled, 0) // a signal interrupts it only if there is no event
	})
	events := polled[0].Revents
	in.Pending = events&unix.POLLIN != 0
	in.Ended = events&(unix.POLLRDHUP|unix.POLLHUP) != 0 || errors.Is(err, net.ErrClosed)
	return in
}
