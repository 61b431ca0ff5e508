package peer

import (
	"bytes"
	"errors"
	"io"
	"net"
	"testing"

	"hopwire/test/kit/must"
)

// echoing opens a member's port that returns what it gets on a connection for commands.
func echoing(t *testing.T, token string) (n Network, address string) {
	l := must.Get(net.Listen("tcp", "127.0.0.1:0"))(t)
	address = l.Addr().String()
	must.OK(t, l.Close())
	n = must.Get(Listen(Options{Bind: "tcp://" + address, Address: address, Token: token,
		Commands: func(_ string, c net.Conn) { _, _ = io.Copy(c, c) }, Clients: keepClient}, nil))(t)
	t.Cleanup(func() { must.OK(t, n.Close()) })
	return n, address
}

func TestOnlyAMemberWithTheTokenMaySendCommands(t *testing.T) {
	_, master := echoing(t, "token")
	outsider, _ := echoing(t, "other")
	if _, err := outsider.DialCommands(t.Context(), master); !errors.Is(err, errToken) {
		t.Errorf("with another token: %v, want %v", err, errToken)
	}

	_, open := echoing(t, "")
	anybody, _ := echoing(t, "")
	if _, err := anybody.DialCommands(t.Context(), open); !errors.Is(err, ErrNoToken) {
		t.Errorf("without a token: %v, want %v", err, ErrNoToken)
	}
	if _, err := anybody.(*network).connect(t.Context(), open, open, commandKind); err == nil {
		t.Error("a port without a token has accepted a connection for commands")
	}
}

func TestCommandsLeaveRoomForTheReplication(t *testing.T) {
	_, master := echoing(t, "token")
	slave, _ := echoing(t, "token")
	for range maxCommands {
		c := must.Get(slave.DialCommands(t.Context(), master))(t)
		defer c.Close()
	}
	if _, err := slave.DialCommands(t.Context(), master); !errors.Is(err, errBusy) {
		t.Errorf("one more connection: %v, want %v", err, errBusy)
	}
	must.OK(t, must.Get(slave.(*network).connect(t.Context(), master, master, smallKind))(t).Close())
}

// tapped records what is written to a connection.
type tapped struct {
	net.Conn
	written bytes.Buffer
}

func (c *tapped) Write(p []byte) (int, error) {
	c.written.Write(p)
	return c.Conn.Write(p)
}

func TestCommandsAreEncryptedWithKeysFromTheToken(t *testing.T) {
	_, master := echoing(t, "token")
	slave, _ := echoing(t, "token")
	c, h, err := slave.(*network).connectAndProve(t.Context(), master, master, commandKind)
	must.OK(t, err)
	tap := &tapped{Conn: c}
	sealed := must.Get(h.seal(t.Context(), tap, dialerSide, listenerSide))(t)
	defer sealed.Close()
	secret := []byte("a password in a request")
	must.Get(sealed.Write(secret))(t)
	echo := make([]byte, len(secret))
	must.Get(io.ReadFull(sealed, echo))(t)
	if !bytes.Equal(echo, secret) || bytes.Contains(tap.written.Bytes(), secret) {
		t.Errorf("echo = %q of the bytes %q, want the secret only in the echo", echo, &tap.written)
	}

	// Whoever takes a connection over after its handshake has no key.
	c, h, err = slave.(*network).connectAndProve(t.Context(), master, master, commandKind)
	must.OK(t, err)
	h.token = "guess"
	if _, err := h.seal(t.Context(), c, dialerSide, listenerSide); err == nil {
		t.Error("a connection was sealed without the token")
	}
}
