package keystores

import (
	"crypto/x509"
	"time"

	"hopwire/internal/config"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// servedFiles returns the key stores with which a broker takes clients, and meets its group.
func servedFiles(c *config.Broker) (files []keystore.Files) {
	for _, t := range c.Transports {
		if t.AutoStart && t.URI.Encrypted() {
			files = append(files, c.FilesFor(t))
		}
	}
	if r := c.Persistence.Replication; r != nil && r.Bind.Encrypted() {
		files = append(files, c.TLS)
	}
	return files
}

// CertificateEnd returns when the first of the broker's ports will have no valid certificate, or
// the zero time if none has TLS.
func (s *Set) CertificateEnd() (end time.Time) {
	for _, e := range s.servedEnds() {
		if end.IsZero() || e.Before(end) {
			end = e
		}
	}
	return end
}

// servedEnds has the end of the last key's certificate, for each key store that a port uses.
func (s *Set) servedEnds() map[*keystore.Context]time.Time {
	s.mu.Lock()
	defer s.mu.Unlock()
	ends := map[*keystore.Context]time.Time{}
	for _, f := range s.served {
		c := s.open[f]
		if c == nil || !ends[c].IsZero() {
			continue
		}
		for _, key := range c.Credentials().Certificates {
			leaf, err := x509.ParseCertificate(key.Certificate[0])
			if err == nil && leaf.NotAfter.After(ends[c]) {
				ends[c] = leaf.NotAfter
			}
		}
	}
	return ends
}
