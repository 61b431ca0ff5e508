package control

import (
	"net"
	"syscall"
)

// peer returns the user and the process at the other end of a Unix socket.
func peer(c net.Conn) (uid, pid int, known bool) {
	u, ok := c.(*net.UnixConn)
	if !ok {
		return 0, 0, false
	}
	raw, err := u.SyscallConn()
	if err != nil {
		return 0, 0, false
	}
	var who *syscall.Ucred
	if raw.Control(func(fd uintptr) {
		who, err = syscall.GetsockoptUcred(int(fd), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	}) != nil || err != nil {
		return 0, 0, false
	}
	return int(who.Uid), int(who.Pid), true
}
