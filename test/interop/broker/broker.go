package broker

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/test/kit/child"
	"hopwire/test/kit/rundir"
	"hopwire/test/kit/wait"
)

// Kind is a broker implementation.
type Kind int

// The kinds of broker: Debian's ActiveMQ 5.17.2, the hopwire binary of this tree, ActiveMQ 6.3.3,
// and the hopwire binary that $HOPWIRE_BASE names, to compare this tree with.
const (
	ActiveMQ Kind = iota
	Hopwire
	ActiveMQ6
	Base
)

func (k Kind) String() string { return [...]string{"activemq", "hopwire", "activemq6", "base"}[k] }

// Real reports whether the kind is either version of ActiveMQ.
func (k Kind) Real() bool { return k == ActiveMQ || k == ActiveMQ6 }

// Broker is one broker: its files, its port, and the process that may be running on them.
type Broker struct {
	t    testing.TB
	kind Kind
	o    Options
	dir  string
	run  *child.Process
	dump string // where its JVM writes the class archive on exit

	isBalanced bool // see StartBalanced

	command func() *exec.Cmd // replaces the usual command of its kind; may be nil
}

// Start writes a broker's configuration, starts it and waits until it accepts connections.
func Start(t testing.TB, k Kind, o Options) *Broker {
	t.Helper()
	b := New(t, k, o)
	b.Restart()
	return b
}

// New writes the configuration of a broker that does not run yet.
func New(t testing.TB, k Kind, o Options) *Broker {
	t.Helper()
	o.Name = cmp.Or(o.Name, "broker")
	if o.Port == 0 {
		o.Port = FreePort(t)
	}
	o.ports = nil
	for len(o.ports) <= len(o.Protocols) {
		if port := FreePort(t); port != o.Port && !slices.Contains(o.ports, port) {
			o.ports = append(o.ports, port)
		}
	}
	o.tlsPort = o.ports[len(o.Protocols)]
	rundir.Of(t) // now, so that it is removed after the broker has ended
	b := &Broker{t: t, kind: k, o: o, dir: t.TempDir()}
	b.write("activemq.xml", o.render(o.Port, filepath.Join(b.dir, "data")))
	t.Cleanup(func() {
		b.Kill9()
		if t.Failed() {
			t.Logf("%s %s, the end of its log:\n%s", b.kind, b.o.Name, b.Log(4<<10))
		}
	})
	return b
}

// For returns a view of a shared broker whose failures are reported to t. It must not be used to
// start or stop the broker.
func (b *Broker) For(t testing.TB) *Broker {
	other := *b
	other.t = t
	return &other
}

// Become makes a stopped broker another kind, on the same files. command may be nil.
func (b *Broker) Become(k Kind, command func() *exec.Cmd) { b.kind, b.command = k, command }

// Name is the broker's name.
func (b *Broker) Name() string { return b.o.Name }

// Kind returns the broker's implementation.
func (b *Broker) Kind() Kind { return b.kind }

// Newer reports whether the broker is ActiveMQ 6 or has its defaults.
func (b *Broker) Newer() bool { return b.kind == ActiveMQ6 || b.o.Compat >= 6 }

// Port returns the port of the OpenWire listener. It stays the same across restarts.
func (b *Broker) Port() int { return b.o.Port }

// Addr returns the address of the OpenWire listener as host:port.
func (b *Broker) Addr() string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(b.o.Port)) }

// URL returns the address of the OpenWire listener as an ActiveMQ tcp:// URL.
func (b *Broker) URL() string { return "tcp://" + b.Addr() }

// PortOf returns the port of the first entry of Options.Protocols that is the given one, or has it
// as its scheme.
func (b *Broker) PortOf(protocol string) int {
	b.t.Helper()
	for i, p := range b.o.Protocols {
		if p == protocol || strings.HasPrefix(p, protocol+"?") {
			return b.o.ports[i]
		}
	}
	b.t.Fatalf("%s has no connector for %s", b.o.Name, protocol)
	return 0
}

// TLSURL returns the ssl:// URL of the listener of Options.TLS, for a name of the loopback address.
func (b *Broker) TLSURL(host string) string { return fmt.Sprintf("ssl://%s:%d", host, b.o.tlsPort) }

// Dir returns the directory with the broker's activemq.xml, log and data.
func (b *Broker) Dir() string { return b.dir }

// PID returns the broker's process id, or 0 if it is not running.
func (b *Broker) PID() int {
	if b.run == nil {
		return 0
	}
	return b.run.PID()
}

// Running reports whether the broker has a process that has not exited.
func (b *Broker) Running() bool {
	return b.run != nil && b.run.Running()
}

// Stop sends SIGTERM and waits until the broker has exited.
func (b *Broker) Stop() {
	b.t.Helper()
	if b.run == nil {
		return
	}
	b.run.Stop(b.t)
	b.run = nil
}

// Kill9 kills the process, to simulate a crash.
func (b *Broker) Kill9() {
	if b.run == nil {
		return
	}
	b.run.Kill()
	b.run = nil
}

// Pause freezes the process, like a hung machine, until Resume.
func (b *Broker) Pause() {
	b.t.Helper()
	b.signal(syscall.SIGSTOP)
	// On a busy machine some threads run on after the signal has been sent.
	_, err := syscall.Wait4(b.PID(), nil, syscall.WUNTRACED, nil)
	if err != nil {
		b.t.Fatalf("%s %s has not paused: %v", b.kind, b.o.Name, err)
	}
}

// Resume continues a paused broker.
func (b *Broker) Resume() { b.signal(syscall.SIGCONT) }

func (b *Broker) signal(s syscall.Signal) {
	b.t.Helper()
	if b.run == nil {
		b.t.Fatalf("%s %s does not run", b.kind, b.o.Name)
	}
	if err := b.run.Signal(s); err != nil {
		b.t.Fatalf("%s %s: %v", b.kind, b.o.Name, err)
	}
}

// Restart stops the broker if it is running, starts it on the same port and data, and waits until
// it accepts connections.
func (b *Broker) Restart() {
	b.t.Helper()
	b.Launch()
	b.AwaitGreeting()
}

// AwaitGreeting waits until the broker serves an OpenWire connection.
func (b *Broker) AwaitGreeting() {
	b.t.Helper()
	wait.For(b.t, wait.Timeout, fmt.Sprintf("greeted by %s %s", b.kind, b.o.Name), b.greets)
}

// Launch is Restart without waiting. It returns the time just before the process was created.
func (b *Broker) Launch() time.Time {
	b.t.Helper()
	b.Stop()
	var cmd *exec.Cmd
	switch b.kind {
	case ActiveMQ:
		cmd = b.activemq()
	case ActiveMQ6:
		cmd = b.activemq6()
	case Hopwire, Base:
		cmd = b.hopwire()
	default:
		b.t.Fatalf("broker: no kind %d", b.kind)
	}
	if b.command != nil {
		cmd = b.command()
	}
	file := filepath.Join(b.dir, "out.log")
	out, err := os.OpenFile(file, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		b.t.Fatal(err)
	}
	defer out.Close()
	cmd.Stdout, cmd.Stderr = out, out
	began := time.Now()
	b.run = child.Start(b.t, cmd)
	return began
}

// greets reports whether the broker accepts a connection and sends the start of a WireFormatInfo.
func (b *Broker) greets() (string, bool) {
	if !b.run.Running() {
		b.t.Fatalf("%s %s ended: %v\n%s", b.kind, b.o.Name, b.run.Err(), b.Log(4<<10))
	}
	conn, err := net.DialTimeout("tcp", b.Addr(), time.Second)
	if err != nil {
		return err.Error(), false
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return err.Error(), false
	}
	hello := make([]byte, 13)
	if _, err := io.ReadFull(conn, hello); err != nil {
		return err.Error(), false
	}
	return fmt.Sprintf("first bytes %q", hello), bytes.Equal(hello[4:], []byte("\x01ActiveMQ"))
}

// Log returns at most the last n bytes of what the broker logged and printed.
func (b *Broker) Log(n int) string {
	var all []byte
	for _, name := range []string{"out.log", "broker.log"} {
		text, err := os.ReadFile(filepath.Join(b.dir, name))
		if err == nil {
			all = append(all, text...)
		}
	}
	return string(all[max(0, len(all)-n):])
}

func (b *Broker) write(name, text string) string {
	b.t.Helper()
	file := filepath.Join(b.dir, name)
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		b.t.Fatal(err)
	}
	return file
}

// FreePort returns an unused port below the ephemeral range, so that no outgoing connection takes
// it while a broker restarts. Until the test ends, no other test process gets it from FreePort.
func FreePort(t testing.TB) int {
	t.Helper()
	const first, last = 20000, 32000
	for range 100 {
		port := first + rand.IntN(last-first)
		claim, err := net.Listen("unix", fmt.Sprint("@hopwire-test-port-", port))
		if err != nil {
			continue
		}
		t.Cleanup(func() { claim.Close() })
		l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
		if err == nil {
			l.Close()
			return port
		}
	}
	t.Fatal("broker: no free port among 100 tried")
	return 0
}
