package peer

import (
	"context"

	"hopwire/internal/netio/tlsconfig"
	"hopwire/internal/netio/transport"
)

// DialClient implements Network.
func (n *network) DialClient(ctx context.Context, to string, secret bool) (*transport.Conn, error) {
	if n.opts.Token == "" {
		return nil, ErrNoToken
	}
	k := clientKind
	if secret && !n.listener.Encrypted() {
		k = sealedClientKind
	}
	c, h, err := n.connectAndProve(ctx, to, to, k)
	if err != nil || k == clientKind {
		return c, err
	}
	return h.sealClient(ctx, c, dialerSide, listenerSide)
}

// serveClient gives a proven connection for a client to Options.Clients.
func (p *port) serveClient(ctx context.Context, c *transport.Conn, h *handshake, said hello) {
	c.Detach() // it counts at the client's connector, and must leave room for the replication
	if said.kind == sealedClientKind {
		var err error
		if c, err = h.sealClient(ctx, c, listenerSide, dialerSide); err != nil {
			return // the dialer reports it
		}
	}
	p.opts.Clients(ctx, said.from, c)
}

// sealClient is seal for a connection that a session will use.
func (h *handshake) sealClient(ctx context.Context, c *transport.Conn, own, other byte,
) (*transport.Conn, error) {
	config, err := h.sealConfig(own, other)
	if err != nil {
		c.Close()
		return nil, err
	}
	return transport.Secure(ctx, c, &tlsconfig.Handshake{Config: config, Server: own == listenerSide})
}
