package transport

import (
	"net"
	"time"

	"golang.org/x/sys/unix"
)

// unackedFor returns how long the peer's TCP stack has acknowledged nothing, or 0 if no
// acknowledgement is outstanding. A live machine acknowledges data and window probes even if its
// program does not read. It also returns 0 if the system does not say.
func unackedFor(c net.Conn) time.Duration {
	info := tcpInfo(c)
	if info.Unacked == 0 && info.Notsent_bytes == 0 && info.Probes == 0 {
		return 0
	}
	return time.Duration(info.Last_ack_recv) * time.Millisecond
}

// segmentsOf implements Conn.Segments.
func segmentsOf(c net.Conn) (sent, lost uint32) {
	info := tcpInfo(c)
	// The peer reports a segment that was only late as a duplicate.
	return info.Data_segs_out, info.Total_retrans - info.Dsack_dups
}

// tcpInfo returns the zero value if the system does not say.
func tcpInfo(c net.Conn) *unix.TCPInfo {
	t, ok := c.(*net.TCPConn)
	if !ok {
		return &unix.TCPInfo{}
	}
	raw, err := t.SyscallConn()
	if err != nil {
		return &unix.TCPInfo{}
	}
	var info *unix.TCPInfo
	if e := raw.Control(func(fd uintptr) {
		info, err = unix.GetsockoptTCPInfo(int(fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	}); e != nil || err != nil {
		return &unix.TCPInfo{}
	}
	return info
}
