package tlsconfig

import (
	"crypto/tls"
	"slices"
	"sync"
)

// Tickets lets the clients of one listener resume their sessions, which saves them the verification
// of the certificate. The zero value is ready for use, from any goroutine.
type Tickets struct {
	mu          sync.Mutex
	credentials *Credentials // with which the sessions have begun
	keys        *tls.Config  // only creates and rotates the keys of the tickets
}

// Server is the function [Server] with resumption. A session ends when the credentials change. If
// the listener asks for client certificates, no session is resumed, so that each connection proves
// its key and is verified against the current files.
func (t *Tickets) Server(c *Credentials, o Options, peerIP string) *Handshake {
	h := Server(c, o, peerIP)
	if h.Config.ClientAuth != tls.NoClientCert {
		return h
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.credentials != c {
		t.credentials = c
		t.keys = &tls.Config{}
	}
	h.Config.WrapSession = t.keys.EncryptTicket
	h.Config.UnwrapSession = t.keys.DecryptTicket
	h.Config.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		h.Config.SessionTicketsDisabled = !takesTicket(hello) // the Config is this connection's own
		return h.Config, nil
	}
	return h
}

// statusRequestV2 is the extension of RFC 6961. Java's clients send it, and OpenSSL does not.
const statusRequestV2 = 17

// takesTicket reports whether a ticket is certain to do a client no harm. With TLS 1.3, the ticket
// follows the handshake. A client that uses OpenSSL from two threads, as stomp.py does, then reads
// the ticket while it writes its first frame, and can lose that frame. Any other client that is
// not recognised as Java only makes a full handshake each time.
func takesTicket(hello *tls.ClientHelloInfo) bool {
	return !slices.Contains(hello.SupportedVersions, tls.VersionTLS13) ||
		slices.Contains(hello.Extensions, statusRequestV2)
}
