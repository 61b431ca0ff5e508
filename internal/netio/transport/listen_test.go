package transport

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"hopwire/test/kit/wait"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// script is a listener that returns a given sequence of errors and connections.
type script struct {
	turns  chan any
	closed chan struct{}
	once   sync.Once
}

func newScript(turns ...any) *script {
	s := &script{turns: make(chan any, len(turns)), closed: make(chan struct{})}
	for _, x := range turns {
		s.turns <- x
	}
	return s
}

func (s *script) Accept() (net.Conn, error) {
	select {
	case x := <-s.turns:
		if err, ok := x.(error); ok {
			return nil, &net.OpError{Op: "accept", Net: "tcp", Err: os.NewSyscallError("accept4", err)}
		}
		return x.(net.Conn), nil
	case <-s.closed:
		return nil, net.ErrClosed
	}
}

func (s *script) Close() error   { s.once.Do(func() { close(s.closed) }); return nil }
func (s *script) Addr() net.Addr { return &net.TCPAddr{} }

// Accept fails with EMFILE. One log line says which limit to raise, and the next connection is
// served.
func TestRunningOutOfFilesIsLoggedAndRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		s := newScript(syscall.EMFILE, syscall.EMFILE, syscall.ECONNABORTED, syscall.EMFILE, near)
		var log bytes.Buffer
		u, err := ParseURI("tcp://h:1")
		if err != nil {
			t.Fatal(err)
		}
		l := NewListener(s, u, DefaultOptions(), slog.New(slog.NewTextHandler(&log, nil)))
		ctx, stop := context.WithCancel(context.Background())
		began := time.Now()
		got := make(chan *Conn, 1)
		ended := make(chan error)
		go func() { ended <- l.Serve(ctx, func(c *Conn) { got <- c }) }()
		c := <-got
		if waited := time.Since(began); waited < 300*time.Millisecond || waited > time.Second {
			t.Errorf("three pauses took %v", waited)
		}
		if l.Open() != 1 {
			t.Errorf("%d open", l.Open())
		}
		_ = c.Close()
		_ = c.Close()
		if l.Open() != 0 {
			t.Errorf("%d open after the close", l.Open())
		}
		stop()
		if err := <-ended; err != nil {
			t.Error(err)
		}
		text := log.String()
		if strings.Count(text, "\n") != 1 || !strings.Contains(text, "ulimit -n") {
			t.Errorf("the log: %s", text)
		}
	})
}

func TestTheLimitOfOpenFilesIsRaised(t *testing.T) {
	limit, err := RaiseOpenFiles()
	if err != nil || limit != OpenFileLimit() {
		t.Errorf("limit %d, now %d, %v", limit, OpenFileLimit(), err)
	}
}

func TestAnIdleWriterHoldsNoGoroutineAndABusyOneWritesInPieces(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer far.Close()
		c := Wrap(near, DefaultOptions())
		left := 3 * flushBytes
		w := newWriter(t, c, func(b []byte, limit int) ([]byte, bool, error) {
			n := min(left, limit)
			left -= n
			return append(b, make([]byte, n)...), left > 0, nil
		})
		w.Start([]byte("first"))
		w.Wake()
		total := 0
		buf := make([]byte, 4*flushBytes)
		for total < 5+3*flushBytes {
			n, err := far.Read(buf)
			if err != nil {
				t.Fatal(err)
			}
			if total == 0 && string(buf[:n]) != "first" || n > flushBytes {
				t.Fatalf("a piece of %d bytes at %d", n, total)
			}
			total += n
		}
		time.Sleep(time.Minute) // of the fake clock
		if left := w.group.Running(); len(left) > 0 {
			t.Errorf("an idle writer keeps %v", left)
		}
		_ = c.Close()
	})
}

func TestAPortInUseIsReportedWithItsProcess(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, err = Listen("tcp://"+l.Addr().String(), nil)
	want := fmt.Sprintf("tcp://%s: address already in use; pid %d (", l.Addr(), os.Getpid())
	if err == nil || !strings.HasPrefix(err.Error(), want) || !strings.HasSuffix(err.Error(),
		") is using it") {
		t.Errorf("%v, want %s", err, want)
	}
}

func TestAForeignAddressIsReportedWithTheLocalOnes(t *testing.T) {
	_, err := Listen("tcp://192.0.2.1:0", nil)
	const want = "tcp://192.0.2.1:0: cannot assign requested address; the addresses of this machine" +
		" are 127.0.0.1"
	if err == nil || !strings.HasPrefix(err.Error(), want) {
		t.Errorf("%v, want %s", err, want)
	}
}

func TestListenersLeaveAPartOfTheOpenFiles(t *testing.T) {
	for limit, want := range map[uint64]uint64{0: 0, 64: 32, 256: 128, 512: 256, 1024: 256, 4096: 1024,
		8800: 2200, 1 << 20: 2200, 1<<64 - 1: 2200} {
		if got := ReservedFiles(limit); got != want {
			t.Errorf("of %d files %d are kept, want %d", limit, got, want)
		}
	}
}

// Connections that would use the reserved files are refused and counted. Once others have closed,
// new ones are accepted again.
func TestConnectionsLeaveFilesToOthers(t *testing.T) {
	var log bytes.Buffer
	l, err := Listen("tcp://127.0.0.1:0", slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	f, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	limit := uint64(f.Fd()+20) * 2 // below 512 a half is kept
	if err := f.Close(); err != nil || limit > 512 {
		t.Fatalf("%d files are open, %v", limit/2, err)
	}
	l.files = func() uint64 { return limit }
	served := make(chan *Conn, 100)
	ended := make(chan error)
	ctx, stop := context.WithCancel(context.Background())
	go func() { ended <- l.Serve(ctx, func(c *Conn) { served <- c }) }()
	was := int64(0)
	refused := func(c net.Conn) (is bool) {
		is, was = l.isRefused(t, c, served, was)
		return is
	}
	var far []net.Conn
	for n := 0; ; n++ {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil || n > 100 {
			t.Fatalf("%d connections: %v", n, err)
		}
		far = append(far, c)
		if refused(c) {
			break
		}
	}
	if n := l.Open(); n < 2 || n > 20 || n != len(far)-1 {
		t.Errorf("%d connections are served, of %d", n, len(far))
	}
	for _, c := range far {
		if err := c.Close(); err != nil {
			t.Error(err)
		}
	}
	c, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if refused(c) {
		t.Error("with others gone it is refused")
	}
	stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
	if text := log.String(); strings.Count(text, "\n") != 1 || !strings.Contains(text, "ulimit -n") {
		t.Errorf("the log: %s", text)
	}
}

// isRefused waits until a new connection is either served or refused.
func (l *Listener) isRefused(t *testing.T, c net.Conn, served chan *Conn, were int64,
) (is bool, now int64) {
	t.Helper()
	deadline := time.Now().Add(wait.Timeout)
	for time.Now().Before(deadline) {
		select {
		case k := <-served:
			t.Cleanup(func() { _ = k.Close() })
			return false, were
		case <-time.After(time.Millisecond):
		}
		if n := l.Refused(); n > were {
			_ = c.SetReadDeadline(deadline)
			if _, err := c.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
				t.Errorf("who is refused reads %v", err)
			}
			return true, n
		}
	}
	t.Fatal("it is neither served nor refused")
	return false, 0
}
