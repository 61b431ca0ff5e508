package tlsconfig

import (
	"bytes"
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"slices"
	"time"
)

// Handshake is one side of the handshake of one connection.
type Handshake struct {
	Config *tls.Config
	Server bool // this side has accepted the connection

	chain   []*x509.Certificate
	refusal error // why this side refused the peer's certificate
	// Of a client: the server asked for a certificate, and got this one.
	asked     bool
	presented *tls.Certificate
}

// Chain returns the peer's verified certificates, leaf first, once the handshake has succeeded. It
// is nil if the peer presented none, or verification was turned off.
func (h *Handshake) Chain() []*x509.Certificate { return h.chain }

var errNoCertificate = errors.New("no client certificate, but needClientAuth is set; give the" +
	" client a key store with a certificate whose issuer is in this broker's trust store, and whose" +
	" key is RSA (not RSASSA-PSS), EC or Ed25519")

// Server returns the handshake for a connection that was accepted from an IP address. It
// resumes no session; see [Tickets].
func Server(c *Credentials, o Options, peerIP string) *Handshake {
	config := &tls.Config{Certificates: c.Certificates, SessionTicketsDisabled: true}
	o.apply(config)
	h := &Handshake{Config: config, Server: true}
	if !o.NeedClientAuth && !o.WantClientAuth {
		return h
	}
	trust := *c
	if trust.Trusted == nil { // anybody can get a certificate from a public authority
		trust.Trusted = x509.NewCertPool()
	}
	config.ClientAuth, config.ClientCAs = tls.RequestClientCert, trust.Trusted
	if o.NeedClientAuth {
		config.ClientAuth = tls.RequireAnyClientCert
	}
	if !o.CheckClientName {
		peerIP = ""
	}
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if len(s.PeerCertificates) == 0 && !o.NeedClientAuth {
			return nil
		}
		return h.verify(&trust, s.PeerCertificates, x509.ExtKeyUsageClientAuth, peerIP)
	}
	return h
}

// Client returns the handshake for a connection to a host.
func Client(c *Credentials, o Options, host string) *Handshake {
	return client(&tls.Config{Certificates: c.Certificates}, c, o, host)
}

// ClientOf is Client for a program's own configuration, which may be nil and is not changed. Its
// RootCAs are the trust store, and its callbacks run after the verification.
func ClientOf(config *tls.Config, o Options, host string) *Handshake {
	if config = config.Clone(); config == nil {
		config = &tls.Config{}
	}
	return client(config, &Credentials{Trusted: config.RootCAs}, o, host)
}

// DirectoryClient returns the configuration for one connection to an LDAP server, whose host name
// is always checked.
func DirectoryClient(c *Credentials, host string) *tls.Config {
	config := Client(c, Options{SkipServerName: true}, host).Config
	verifyChain := config.VerifyConnection
	config.VerifyConnection = func(s tls.ConnectionState) error {
		if err := verifyChain(s); err != nil {
			return err
		}
		return checkName(s.PeerCertificates[0], host)
	}
	return config
}

func client(config *tls.Config, trust *Credentials, o Options, host string) *Handshake {
	h := &Handshake{Config: config}
	o.apply(config)
	config.ServerName = cmp.Or(config.ServerName, host)
	choose := config.GetClientCertificate
	if choose == nil {
		choose = h.chooseCertificate
	}
	config.GetClientCertificate = func(r *tls.CertificateRequestInfo) (_ *tls.Certificate, err error) {
		h.asked = true
		h.presented, err = choose(r)
		return h.presented, err
	}
	if config.InsecureSkipVerify {
		return h
	}
	host = config.ServerName
	if o.SkipServerName {
		host = ""
	}
	onChain, onState := config.VerifyPeerCertificate, config.VerifyConnection
	config.InsecureSkipVerify, config.VerifyPeerCertificate = true, nil // replaced by what follows
	config.VerifyConnection = func(s tls.ConnectionState) error {
		err := h.verify(trust, s.PeerCertificates, x509.ExtKeyUsageServerAuth, host)
		s.VerifiedChains = [][]*x509.Certificate{h.chain}
		if err == nil && onChain != nil {
			var raw [][]byte
			for _, c := range s.PeerCertificates {
				raw = append(raw, c.Raw)
			}
			err = onChain(raw, s.VerifiedChains)
		}
		if err == nil && onState != nil {
			err = onState(s)
		}
		return err
	}
	return h
}

// chooseCertificate returns the first certificate from an issuer that the server accepts, or an
// empty one, as Java does. Any other would fail even where a certificate is optional.
func (h *Handshake) chooseCertificate(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
	for i := range h.Config.Certificates {
		c, request := &h.Config.Certificates[i], *r
		if c.Leaf != nil && slices.ContainsFunc(r.AcceptableCAs, func(subject []byte) bool {
			return bytes.Equal(subject, c.Leaf.RawSubject) ||
				slices.Equal(canonical(subject), canonical(c.Leaf.RawIssuer))
		}) {
			request.AcceptableCAs = nil // the server trusts this very certificate, or its issuer
		}
		if request.SupportsCertificate(c) == nil {
			return c, nil
		}
	}
	return &tls.Certificate{}, nil
}

// verify checks the peer's certificates, and their name unless host is "".
func (h *Handshake) verify(trust *Credentials, presented []*x509.Certificate, use x509.ExtKeyUsage,
	host string) error {
	if len(presented) == 0 {
		h.refusal = errNoCertificate
		return h.refusal
	}
	now := time.Now
	if h.Config.Time != nil {
		now = h.Config.Time
	}
	chain, err := trust.verify(presented, use, now())
	if err == nil && host != "" {
		err = CheckHostName(chain[0], host)
	}
	h.refusal = err
	if err == nil {
		h.chain = chain
	}
	return err
}
