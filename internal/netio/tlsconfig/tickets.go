package tlsconfig

import (
	"crypto/tls"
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
	h.Config.SessionTicketsDisabled = false
	h.Config.WrapSession = t.keys.EncryptTicket
	h.Config.UnwrapSession = t.keys.DecryptTicket
	return h
}
