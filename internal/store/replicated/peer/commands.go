package peer

import (
	"context"
	"crypto/ed25519"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"

	"hopwire/internal/netio/transport"
)

// maxCommands limits the connections for commands that a member serves at once, so that they leave
// room for those of the replication.
const maxCommands = 128

var (
	// ErrNoToken is the error of a Dialer in a group without a token. Every user of the machine
	// could pose as a member of such a group.
	ErrNoToken = errors.New("the members have no securityToken")

	errBusy     = errors.New("it is running too many commands of other members")
	errWrongKey = errors.New("the other side has not made the handshake")
)

// DialCommands implements Network.
func (n *network) DialCommands(ctx context.Context, to string) (net.Conn, error) {
	if n.opts.Token == "" {
		return nil, ErrNoToken
	}
	c, h, err := n.connectAndProve(ctx, to, to, commandKind)
	if err != nil {
		return nil, err
	}
	return h.seal(ctx, c, dialerSide, listenerSide)
}

// serveCommands passes a connection of commandKind to Options.Commands.
func (p *port) serveCommands(ctx context.Context, c *transport.Conn, h *handshake, from string) {
	if sealed, err := h.seal(ctx, c, listenerSide, dialerSide); err == nil {
		p.opts.Commands(from, sealed)
	}
}

// admitCommands returns the verdict on a proven member's connection for commands. If that is
// accepted, the connection has taken a place in p.commands.
func (p *port) admitCommands() byte {
	if p.opts.Commands == nil || p.opts.Token == "" {
		return wrongKind
	}
	select {
	case p.commands <- struct{}{}:
		return accepted
	default:
		return busy
	}
}

// seal puts TLS on a connection after its handshake, and closes the connection if that fails. Each
// side's key follows from the token and the handshake, so no certificate has to be configured.
func (h *handshake) seal(ctx context.Context, c net.Conn, own, other byte) (net.Conn, error) {
	config, err := h.sealConfig(own, other)
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	sealed := tls.Server(c, config)
	if own == dialerSide {
		sealed = tls.Client(c, config)
	}
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if err := sealed.HandshakeContext(ctx); err != nil {
		c.Close()
		return nil, simplify(ctx, err)
	}
	return sealed, nil
}

func (h *handshake) sealConfig(own, other byte) (*tls.Config, error) {
	key := h.keyOf(own)
	template := &x509.Certificate{}
	certificate, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	expected := h.keyOf(other).Public().(ed25519.PublicKey)
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		Certificates:           []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}},
		ClientAuth:             tls.RequireAnyClientCert,
		SessionTicketsDisabled: true,
		InsecureSkipVerify:     true, // there is no authority; VerifyConnection checks the key itself
		VerifyConnection: func(s tls.ConnectionState) error {
			if len(s.PeerCertificates) == 0 || !expected.Equal(s.PeerCertificates[0].PublicKey) {
				return errWrongKey
			}
			return nil
		},
	}, nil
}

// keyOf returns the key of a side. Its label differs from those of the proofs, which are sent.
func (h *handshake) keyOf(side byte) ed25519.PrivateKey {
	const keyLabel = 0x80
	return ed25519.NewKeyFromSeed(h.proof(side | keyLabel))
}
