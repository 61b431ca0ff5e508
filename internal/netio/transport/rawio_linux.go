package transport

import (
	"errors"
	"io"
	"net"
	"os"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// rawIO reads and writes a TCP socket with raw, non-blocking system calls. Go's usual calls notify
// the scheduler that they might block. In an idle process this wakes the monitor thread, which
// causes half of the CPU cost of a single message.
//
// A busy process needs the monitor thread for preemption. So after hotReads reads that did not
// wait, one read is an ordinary one, and package loop wakes the thread itself when it is busy.
type rawIO struct {
	conn syscall.RawConn // nil if this is not a TCP socket

	in       []byte // owned by the reader
	readable func(fd uintptr) bool
	n        int
	errno    syscall.Errno
	hot      int // consecutive raw reads that did not wait

	out      []byte // owned by the current writer
	writable func(fd uintptr) bool
	written  int
}

const (
	// hotReads is the most consecutive raw reads that did not wait.
	hotReads = 16
	// maxRawBytes limits one raw call, because it cannot be preempted.
	maxRawBytes = 256 << 10
)

func (d *rawIO) init(c net.Conn) {
	t, ok := c.(*net.TCPConn)
	if !ok {
		return
	}
	raw, err := t.SyscallConn()
	if err != nil {
		return
	}
	d.conn, d.readable, d.writable = raw, d.tryRead, d.tryWrite
}

// available reports whether raw calls can be used.
func (d *rawIO) available() bool { return d.conn != nil }

// read reads from c, with a raw call if possible.
func (d *rawIO) read(c net.Conn, p []byte) (int, error) {
	if !d.available() || len(p) == 0 || len(p) > maxRawBytes || d.hot == hotReads {
		d.hot = 0
		return c.Read(p)
	}
	d.in = p
	err := d.conn.Read(d.readable)
	d.in = nil
	if err != nil || d.errno != 0 || d.n == 0 {
		return 0, d.readError(c, err)
	}
	return d.n, nil
}

// readError returns the error that an ordinary read would have returned. It is separate from read
// to keep the stack of a waiting reader small.
func (d *rawIO) readError(c net.Conn, err error) error {
	switch {
	case err != nil:
		if op, ok := errors.AsType[*net.OpError](err); ok {
			op.Op = "read"
		}
		return err
	case d.errno != 0:
		return &net.OpError{
			Op: "read", Net: c.LocalAddr().Network(), Source: c.LocalAddr(), Addr: c.RemoteAddr(),
			Err: os.NewSyscallError("read", d.errno),
		}
	}
	return io.EOF
}

func (d *rawIO) tryRead(fd uintptr) bool {
	d.n, d.errno = rawCall(syscall.SYS_READ, fd, d.in)
	if d.errno == syscall.EAGAIN {
		d.hot = 0
		return false
	}
	d.hot++
	return true
}

// write writes as much of p as it can without blocking, and returns that length. Errors are left
// for the next ordinary write to find.
func (d *rawIO) write(p []byte) int {
	if !d.available() || len(p) == 0 {
		return 0
	}
	d.out, d.written = p[:min(len(p), maxRawBytes)], 0
	_ = d.conn.Write(d.writable)
	d.out = nil
	return d.written
}

func (d *rawIO) tryWrite(fd uintptr) bool {
	if n, errno := rawCall(syscall.SYS_WRITE, fd, d.out); errno == 0 {
		d.written = n
	}
	return true
}

// rawCall reads or writes once. p must not be empty.
func rawCall(call, fd uintptr, p []byte) (int, syscall.Errno) {
	for {
		n, _, errno := syscall.RawSyscall(call, fd, uintptr(unsafe.Pointer(&p[0])), uintptr(len(p)))
		if errno != syscall.EINTR {
			return int(n), errno
		}
	}
}

// setLowWater sets how many bytes must have arrived before the socket becomes readable.
func (d *rawIO) setLowWater(bytes int) {
	if d.available() {
		_ = d.conn.Control(func(fd uintptr) { // a dead socket fails at the next read
			_ = syscall.SetsockoptInt(int(fd), syscall.SOL_SOCKET, syscall.SO_RCVLOWAT, bytes)
		})
	}
}

// acknowledge sends the TCP acknowledgement that the kernel is delaying, if there is one.
func (d *rawIO) acknowledge() {
	if d.available() {
		_ = d.conn.Control(setQuickAck) // a dead socket fails at the next read
	}
}

func setQuickAck(fd uintptr) {
	on := int32(1)
	_, _, _ = unix.RawSyscall6(unix.SYS_SETSOCKOPT, fd, unix.IPPROTO_TCP, unix.TCP_QUICKACK,
		uintptr(unsafe.Pointer(&on)), unsafe.Sizeof(on), 0)
}
