package peer

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/transport"
)

// See the package comment.
const (
	magic      = "hopwire-member"
	version    = 1
	nonceBytes = 32
)

// kind is what a connection carries.
type kind byte

const (
	smallKind kind = 1 + iota
	bulkKind
	streamKind
	commandKind
	clientKind
	sealedClientKind
	probeKind
)

func (k kind) carriesClient() bool { return k == clientKind || k == sealedClientKind }

// The listener's verdicts.
const (
	accepted byte = iota
	wrongToken
	wrongAddress
	wrongKind
	busy // only for commandKind
)

// The sides that make a proof.
const (
	dialerSide   = 'D'
	listenerSide = 'L'
)

// The first bytes of the TLS records with which a peer may answer a greeting, or begin.
const (
	tlsAlert     = 21
	tlsHandshake = 22
)

// refusal is a failed handshake that will fail again until a configuration changes.
type refusal string

func (r refusal) Error() string { return string(r) }

const (
	errNotMember refusal = "the other side is not the member port of a replicated store; check the" +
		" addresses in members"
	errEncrypted refusal = "the other side uses TLS; give all members ssl://, or none"
	errVersion   refusal = "the members' versions of Hopwire have no protocol in common; upgrade the" +
		" older one"
	errToken refusal = "the securityToken differs, or a proxy between the members ends TLS; give all" +
		" members the same token"
	errAddress refusal = "the member that was dialed knows itself by another address; correct" +
		" members, or its advertise"
)

// hello is what the dialer says about a connection.
type hello struct {
	kind     kind
	from, to string
}

func checkAddress(address string) error {
	if address == "" || len(address) > math.MaxUint8 {
		return message.Errorf(message.Protocol, "the member's address %.40q must have 1 to %d bytes",
			address, math.MaxUint8)
	}
	return nil
}

// handshake is one side of the handshake of one connection. It reads at most 600 bytes, and none
// that follow the handshake.
type handshake struct {
	conn    io.ReadWriter
	token   string
	session []byte // exported from TLS; nil without it
	// transcript has both greetings, the dialer's first, and the hello.
	transcript []byte
	// admitCommands gives the listener's verdict on a proven connection of commandKind. It may be nil.
	admitCommands func() byte
	takesClients  bool // of a listener
}

func newHandshake(c *transport.Conn, token string) (h *handshake, err error) {
	h = &handshake{conn: c, token: token}
	if c.Encrypted() {
		state := c.Conn.(interface{ ConnectionState() tls.ConnectionState }).ConnectionState()
		h.session, err = state.ExportKeyingMaterial("EXPORTER-"+magic, nil, sha256.Size)
	}
	return h, err
}

// greet exchanges the greetings. Neither side waits for the other, so that a side with TLS and one
// without find out about each other.
func (h *handshake) greet() (own, other []byte, err error) {
	own = append([]byte(magic), version)
	own = append(own, make([]byte, nonceBytes)...)
	_, _ = rand.Read(own[len(own)-nonceBytes:]) // it never fails
	if _, err := h.conn.Write(own); err != nil {
		return nil, nil, err
	}
	other = make([]byte, len(own))
	n, err := io.ReadFull(h.conn, other)
	switch known := min(n, len(magic)); {
	case other[0] == tlsAlert || other[0] == tlsHandshake:
		err = errEncrypted
	case string(other[:known]) != magic[:known]:
		err = errNotMember
	case err == nil && other[len(magic)] < version:
		err = errVersion
	}
	return own, other, err
}

func (h *handshake) proof(side byte) []byte {
	mac := hmac.New(sha256.New, []byte(h.token))
	mac.Write(slices.Concat([]byte{side}, h.transcript, h.session))
	return mac.Sum(nil)
}

// verify reads the other side's proof.
func (h *handshake) verify(side byte) error {
	proof, err := h.read(sha256.Size)
	if err == nil && !hmac.Equal(proof, h.proof(side)) {
		return errToken
	}
	return err
}

func (h *handshake) read(n int) ([]byte, error) {
	b := make([]byte, n)
	_, err := io.ReadFull(h.conn, b)
	return b, err
}

// dial runs the dialer's side.
func (h *handshake) dial(say hello) error {
	own, other, err := h.greet()
	if err != nil {
		return err
	}
	text := say.encode()
	h.transcript = slices.Concat(own, other, text)
	if _, err := h.conn.Write(append(text, h.proof(dialerSide)...)); err != nil {
		return err
	}
	verdict, err := h.read(1)
	switch {
	case err != nil:
		return err
	case verdict[0] == accepted:
		return h.verify(listenerSide)
	case verdict[0] == wrongToken:
		return errToken
	case verdict[0] == wrongAddress:
		return errAddress
	case verdict[0] == busy:
		return errBusy
	}
	return errVersion
}

// accept runs the side of the listener that has an address.
func (h *handshake) accept(address string) (said hello, err error) {
	own, other, err := h.greet()
	if err != nil {
		return said, err
	}
	if said, err = h.readHello(); err != nil {
		return said, err
	}
	h.transcript = slices.Concat(other, own, said.encode())
	var verdict byte
	switch err = h.verify(dialerSide); {
	case errors.Is(err, errToken):
		verdict = wrongToken
	case err != nil:
		return said, err
	case said.to != address || said.from == address:
		verdict = wrongAddress
		err = fmt.Errorf("%q has dialed %q at %s: %w", said.from, said.to, address, errAddress)
	case said.kind == commandKind && h.admitCommands != nil:
		if verdict = h.admitCommands(); verdict != accepted {
			err = errBusy // the dialer reports the verdict
		}
	case said.kind.carriesClient() && h.takesClients, said.kind == probeKind:
	case said.kind < smallKind || said.kind > streamKind:
		verdict, err = wrongKind, errVersion
	}
	if verdict == accepted {
		_, err = h.conn.Write(append([]byte{accepted}, h.proof(listenerSide)...))
		return said, err
	}
	_, _ = h.conn.Write([]byte{verdict}) // the connection is closed anyway
	return said, err
}

func (s hello) encode() []byte {
	return slices.Concat([]byte{byte(s.kind), byte(len(s.from))}, []byte(s.from),
		[]byte{byte(len(s.to))}, []byte(s.to))
}

func (h *handshake) readHello() (hello, error) {
	head, err := h.read(2)
	if err != nil {
		return hello{}, err
	}
	from, err := h.read(int(head[1]) + 1) // with the length of the next address
	if err != nil {
		return hello{}, err
	}
	to, err := h.read(int(from[head[1]]))
	return hello{kind: kind(head[0]), from: string(from[:head[1]]), to: string(to)}, err
}
