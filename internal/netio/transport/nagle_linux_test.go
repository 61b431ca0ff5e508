package transport

import (
	"io"
	"net"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"hopwire/internal/base/rungroup"
	"hopwire/test/kit/must"
)

// delaysAcks lets a connection wait for input in vain, and then reports whether the kernel would
// delay the acknowledgement of that input. The kernel also stops delaying when its timer expires,
// so a slow machine can only turn the result to false.
func delaysAcks(t *testing.T, c *Conn) bool {
	must.OK(t, c.SetReadDeadline(time.Now()))
	if n, err := c.Read(make([]byte, 1)); err == nil {
		t.Fatalf("%d bytes have arrived", n)
	}
	must.OK(t, c.SetReadDeadline(time.Time{}))
	var quick int
	must.OK(t, c.socket().raw.conn.Control(func(fd uintptr) {
		quick = must.Get(unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_QUICKACK))(t)
	}))
	return quick == 0
}

// passByte writes a byte to one end of a connection, and reads it from the other.
func passByte(t *testing.T, from, to net.Conn) {
	must.Get(from.Write([]byte{0}))(t)
	must.Get(io.ReadFull(to, make([]byte, 1)))(t)
}

func TestTheEndOfATLSHandshakeIsAcknowledgedAtOnce(t *testing.T) {
	if _, server := listenTLS(t, "").connect(); delaysAcks(t, server) {
		t.Error("the client's first command would wait for the acknowledgement")
	}
}

func TestInputWithoutAnAnswerIsAcknowledgedAtOnce(t *testing.T) {
	client, server := listenTLS(t, "").connect()
	for range 3 {
		passByte(t, client, server)
		passByte(t, server, client) // after an answer, the kernel delays acknowledgements
		passByte(t, client, server)
		if delaysAcks(t, server) {
			t.Fatal("the client's next write would wait for the acknowledgement")
		}
	}
}

func TestAnAnswerNeedsNoSeparateAcknowledgement(t *testing.T) {
	client, server := listenTLS(t, "").connect()
	passByte(t, client, server)
	before := server.socket().acks.writesAtAck
	for range 3 {
		passByte(t, server, client)
		passByte(t, client, server)
	}
	if server.socket().acks.writesAtAck != before {
		t.Error("input was acknowledged although an answer had done so")
	}
}

func TestASpliceAcknowledgesPromptlyUnlessItsClientsSpeakOpenWire(t *testing.T) {
	for scheme, want := range map[string]bool{"ssl": false, "auto+ssl": true, "mqtt+ssl": true} {
		p := listenTLS(t, "", func(l *Listener) { l.uri.Scheme = scheme })
		_, client := p.connect()
		broker, _ := pair(t)
		g := rungroup.New(t.Context())
		Splice(g.Context(), g, client, broker, func() {})
		if got := client.socket().acks.enabled; got != want {
			t.Errorf("%s: prompt acknowledgements are %t", scheme, got)
		}
	}
}
