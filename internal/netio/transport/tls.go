package transport

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"slices"

	"hopwire/internal/base/platform"
	"hopwire/internal/netio/tlsconfig"
)

// secured is TLS on top of a socket.
type secured struct {
	*tls.Conn
	records   *recordSocket
	handshake *tlsconfig.Handshake
	accepted  bool // data has arrived, so the peer has accepted the handshake; owned by the reader
}

// newSecured puts TLS on top of a socket, before the handshake.
func newSecured(socket *Conn, h *tlsconfig.Handshake) *secured {
	s := &secured{records: &recordSocket{Conn: socket}, handshake: h}
	if h.Server {
		s.Conn = tls.Server(s.records, h.Config)
	} else {
		s.Conn = tls.Client(s.records, h.Config)
	}
	return s
}

// conn returns the connection for the protocol above, which takes over the read timeout.
func (s *secured) conn() *Conn {
	socket := s.records.Conn
	c := &Conn{Conn: s, opt: socket.opt, tls: s}
	socket.opt.SoTimeout = 0
	return c
}

// Read returns all records that have arrived. crypto/tls returns one at a time, which would make a
// batch of each small command.
func (s *secured) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if err != nil {
		if n == 0 && !s.accepted && tlsconfig.Alert(err) != "" {
			err = s.handshake.Explain(err)
		}
		return n, err
	}
	s.accepted, s.records.buffered = true, true
	for more := 0; err == nil && n < len(p); n += more {
		more, err = s.Conn.Read(p[n:]) // a real error is returned again by the next call
	}
	s.records.buffered = false
	return n, nil
}

// Write encrypts p, and sends the records of up to encryptBytes with one system call.
func (s *secured) Write(p []byte) (n int, err error) {
	s.records.sending.Lock()
	defer s.records.sending.Unlock()
	for part := range slices.Chunk(p, encryptBytes) {
		if _, err := s.Conn.Write(part); err != nil {
			return n, err
		}
		if err := s.records.send(); err != nil {
			return n, err
		}
		n += len(part)
	}
	return n, nil
}

// writeNow encrypts the first n bytes of p, and never blocks. If sent is false, the socket has not
// taken all of their records, and the caller must call flush.
func (s *secured) writeNow(p []byte) (n int, sent bool) {
	if !s.records.sending.TryLock() {
		return 0, true
	}
	defer s.records.sending.Unlock()
	n, _ = s.Conn.Write(p[:min(len(p), encryptBytes)]) // the next Write returns the same error
	return n, s.records.sendNow()
}

// flush waits until the socket has taken all records.
func (s *secured) flush() error {
	s.records.sending.Lock()
	defer s.records.sending.Unlock()
	return s.records.send()
}

// Close never blocks. It sends close_notify if the socket takes it at once, because ActiveMQ logs a
// warning without it.
func (s *secured) Close() error {
	if s.records.collects { // otherwise close_notify could block
		_ = s.Conn.Close()
	}
	_ = s.records.Close() // it may be closed already
	return nil
}

// CloseWrite sends close_notify, and half-closes the socket.
func (s *secured) CloseWrite() error {
	err := s.Conn.CloseWrite()
	if err == nil {
		err = s.flush()
	}
	if err == nil {
		s.records.CloseWrite()
	}
	return err
}

// explain returns the cause of a failed handshake.
func (s *secured) explain(err error) *tlsconfig.Failure {
	f := s.handshake.Explain(err)
	switch {
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF),
		errors.Is(err, platform.ConnectionReset), errors.Is(err, platform.BrokenPipe):
		f.Reason = "the peer closed the connection; its log may say why"
	case errors.Is(err, os.ErrDeadlineExceeded), errors.Is(err, context.DeadlineExceeded):
		f.Reason = "not finished within " + s.records.opt.handshakeTimeout().String() +
			" (connectionTimeout)"
	}
	return f
}

// Secure runs one side of a TLS handshake. If that fails, it closes the socket and returns
// a *tlsconfig.Failure.
func Secure(ctx context.Context, socket *Conn, h *tlsconfig.Handshake) (*Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, socket.opt.handshakeTimeout())
	defer cancel()
	s := newSecured(socket, h)
	if err := s.HandshakeContext(ctx); err != nil {
		socket.Close()
		return nil, s.explain(err)
	}
	// A renegotiation writes from inside Read, and waits for the answer, so its records cannot wait.
	s.records.collects = h.Config.Renegotiation == tls.RenegotiateNever
	return s.conn(), nil
}

// Encrypted reports whether the connection has TLS. For a relayed client, that is its own
// connection to the other member.
func (c *Conn) Encrypted() bool {
	if c.origin != nil {
		return c.origin.TLS
	}
	return c.tls != nil
}

// PeerCertificates returns the peer's verified chain, leaf first, or nil if it has presented none.
func (c *Conn) PeerCertificates() []*x509.Certificate {
	if c.origin != nil { // c.tls has the other member's
		return c.origin.Certificates
	}
	if c.tls == nil {
		return nil
	}
	return c.tls.handshake.Chain()
}

// socket returns the lowest connection: that below a MessageConn and TLS.
func (c *Conn) socket() *Conn {
	if c.below != nil {
		c = c.below
	}
	if c.tls != nil {
		return c.tls.records.Conn
	}
	return c
}

// host returns the peer's IP address.
func (c *Conn) host() string { return hostOf(c.RemoteAddr()) }

func hostOf(a net.Addr) string {
	host, _, err := net.SplitHostPort(a.String())
	if err != nil {
		return a.String()
	}
	return host
}
