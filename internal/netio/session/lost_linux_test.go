package session_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/internal/netio/wire"
	"hopwire/openwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/openwireraw"
	"hopwire/test/kit/wait"
)

// heldOverTCP returns a session on a real socket that its first command has held, and its peer.
func heldOverTCP(t *testing.T) (*fixture, *far) {
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	defer listener.Close()
	b := &fixture{t: t, loop: loop.New(), group: rungroup.New(t.Context())}
	b.far = must.Get(net.Dial("tcp", listener.Addr().String()))(t)
	near := must.Get(listener.Accept())(t)
	b.s = session.New(session.Config{Hub: session.NewHub(b.loop), Group: b.group, Name: "test",
		Handler: holding{b}, Codec: wire.NewCodec(wire.DefaultOffer()),
		HandshakeTimeout: wait.Timeout, Conn: transport.Wrap(near, transport.DefaultOptions())})
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		b.loop.Run(ctx)
	}()
	t.Cleanup(func() {
		b.far.Close()
		b.group.Stop()
		must.OK(t, b.group.Wait())
		stop()
		<-ended
	})
	b.s.Start()
	neverSilent := func(o *openwire.HelloOptions) { o.MaxInactivityDuration = 0 }
	f := &far{Conn: openwireraw.Greet(t, b.far, openwireraw.Hello(neverSilent)), b: b}
	f.acknowledge()
	wait.For(t, wait.Timeout, "the hold", func() (string, bool) {
		got, _ := b.heard()
		return "no command", len(got) == 1
	})
	return b, f
}

// awaitArrival waits until all that was written to c is in the receiver's socket.
func awaitArrival(t *testing.T, c net.Conn) {
	raw := must.Get(c.(*net.TCPConn).SyscallConn())(t)
	wait.For(t, wait.Timeout, "an empty send queue", func() (string, bool) {
		var queued int
		var err error
		must.OK(t, raw.Control(func(fd uintptr) {
			queued, err = unix.IoctlGetInt(int(fd), unix.SIOCOUTQ)
		}))
		must.OK(t, err)
		return "bytes are queued", queued == 0
	})
}

func TestAHeldSessionReadsToTheEndWhenItsPeerIsLost(t *testing.T) {
	const count = 20
	for name, lose := range map[string]func(b *fixture){
		"a write fails":        func(b *fixture) { b.s.Respond(1) },
		"the monitor gives up": func(b *fixture) { b.s.PeerLost(errors.New("silent")) },
	} {
		t.Run(name, func(t *testing.T) {
			b, f := heldOverTCP(t)
			// Together they are more than the one read that a held session may have under way.
			for range count {
				f.send(&openwire.ControlCommand{Command: strings.Repeat("x", 1<<10)})
			}
			awaitArrival(t, b.far)
			if name == "a write fails" {
				b.far.Close()
			}
			wait.For(t, wait.Timeout, "the end of the session", func() (string, bool) {
				b.on(func() { lose(b) })
				_, down := b.heard()
				return "it is up", len(down) > 0
			})
			if got, down := b.heard(); len(got) != 1+count {
				t.Errorf("%d of %d commands were handled before %v", len(got), 1+count, down)
			}
		})
	}
}
