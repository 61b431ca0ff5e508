package tlsconfig

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"
)

// Predict returns why a client's handshake with a listener would fail on their certificates, or
// nil. It does not predict the version and cipher suite, or what the system's authorities trust.
func Predict(client *Credentials, dial Options, host string, server *Credentials, listen Options,
) error {
	if client.Trusted != nil {
		if dial.SkipServerName {
			host = ""
		}
		if err := client.acceptsOne(server.Certificates, x509.ExtKeyUsageServerAuth, host); err != nil {
			return fmt.Errorf("this broker refuses the peer: %w", err)
		}
	}
	if listen.NeedClientAuth && server.Trusted != nil {
		if err := server.acceptsOne(client.Certificates, x509.ExtKeyUsageClientAuth, ""); err != nil {
			return fmt.Errorf("the peer refuses this broker: %w", err)
		}
	}
	return nil
}

// acceptsOne returns nil if c accepts any of the keys, and otherwise why it refuses the last.
func (c *Credentials) acceptsOne(keys []tls.Certificate, use x509.ExtKeyUsage, host string) error {
	err := errors.New("no certificate")
	for _, key := range keys {
		chain := []*x509.Certificate{key.Leaf}
		for _, der := range key.Certificate[1:] {
			if issuer, err := x509.ParseCertificate(der); err == nil {
				chain = append(chain, issuer)
			}
		}
		if _, err = c.verify(chain, use, time.Now()); err == nil && host != "" {
			err = CheckHostName(key.Leaf, host)
		}
		if err == nil {
			return nil
		}
	}
	return err
}
