package transport

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"testing"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// spliced returns the far ends of a splice. All its sockets have small buffers.
func spliced(t *testing.T, stall time.Duration) (client, broker *net.TCPConn, g *rungroup.Group) {
	o := DefaultOptions()
	o.SocketBufferBytes = 128 << 10
	o.StallTimeout = stall
	client, accepted := tcpPair(t)
	dialed, broker := tcpPair(t)
	for _, c := range []*net.TCPConn{client, broker} {
		must.OK(t, Wrap(c, o).SetDeadline(time.Now().Add(wait.Timeout)))
	}
	g = rungroup.New(t.Context())
	Splice(g.Context(), g, Wrap(accepted, o), Wrap(dialed, o), func() {})
	return client, broker, g
}

// writeUntilHeld returns what c takes before it blocks.
func writeUntilHeld(t *testing.T, c net.Conn) []byte {
	t.Helper()
	data := make([]byte, 4<<20)
	must.Get(rand.NewChaCha8([32]byte{}).Read(data))(t)
	must.OK(t, c.SetWriteDeadline(time.Now().Add(shortSilence)))
	n, err := c.Write(data)
	if !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Fatalf("wrote %d bytes, %v; want to be held", n, err)
	}
	return data[:n]
}

func expectAll(t *testing.T, c net.Conn, want []byte) {
	t.Helper()
	if got, err := io.ReadAll(c); err != nil || !bytes.Equal(got, want) {
		t.Fatalf("read %d bytes, %v; want the %d that were sent", len(got), err, len(want))
	}
}

func awaitEnd(t *testing.T, g *rungroup.Group) {
	t.Helper()
	wait.For(t, wait.Timeout, "the end of the splice", func() (string, bool) {
		return "it runs", len(g.Running()) == 0
	})
}

func TestASpliceHoldsEachSenderAndPassesOnItsHalfClose(t *testing.T) {
	t.Parallel()
	client, broker, g := spliced(t, DefaultStallTimeout)
	for _, way := range [][2]*net.TCPConn{{client, broker}, {broker, client}} {
		sent := writeUntilHeld(t, way[0])
		must.OK(t, way[0].CloseWrite())
		expectAll(t, way[1], sent)
	}
	awaitEnd(t, g)
}

func TestABrokerMayHoldASplicedClientBeyondTheWriteTimeout(t *testing.T) {
	t.Parallel()
	client, broker, _ := spliced(t, shortSilence/10)
	sent := writeUntilHeld(t, client)
	must.OK(t, client.CloseWrite())
	expectAll(t, broker, sent)
}

func TestASpliceEndsWhenItsClientsMachineVanishes(t *testing.T) {
	t.Parallel()
	client, broker, g := spliced(t, shortSilence)
	vanish(t, client)
	must.Get(broker.Write([]byte("a keep-alive")))(t)
	awaitEnd(t, g)
}

func TestTheLastBytesOfAClientThatResetsReachTheBroker(t *testing.T) {
	t.Parallel()
	client, broker, _ := spliced(t, DefaultStallTimeout)
	writeUntilHeld(t, broker) // closing with unread input is a reset
	must.Get(client.Write([]byte("last")))(t)
	must.OK(t, client.Close())
	expectAll(t, broker, []byte("last"))
}

func TestABrokerCannotGoOnDeliveringToASplicedClientThatIsGone(t *testing.T) {
	t.Parallel()
	client, broker, g := spliced(t, DefaultStallTimeout)
	must.OK(t, client.Close())
	// The broker does not read, as when flow control holds the connection.
	if n, err := broker.Write(make([]byte, 8<<20)); err == nil {
		t.Errorf("the splice has taken all %d bytes, want an error", n)
	}
	awaitEnd(t, g)
}
