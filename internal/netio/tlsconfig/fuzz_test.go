package tlsconfig

import (
	"crypto/x509"
	"encoding/pem"
	"testing"
	"time"

	"hopwire/test/kit/certs"
)

// The names and the constraints of a peer's certificate are decoded here, not by crypto/x509.
func FuzzCertificatesAndRevocationLists(f *testing.F) {
	root := certs.NewCA(f, "root")
	ca := root.Issue("CN=middle", certs.Authority, func(c *x509.Certificate) {
		c.PermittedDNSDomains, c.ExcludedEmailAddresses = []string{"example.com"}, []string{"a@b.c"}
		c.PermittedURIDomains = []string{".example.com"}
	})
	leaf := ca.Issue("CN=a.example.com, O=x", certs.Hosts("a.example.com", "127.0.0.1"))
	list, _ := pem.Decode(ca.CRL(time.Hour, leaf))
	f.Add(leaf.Certificate.Raw, ca.Certificate.Raw, list.Bytes)
	f.Fuzz(func(t *testing.T, leafDER, caDER, listDER []byte) {
		leaf, err1 := x509.ParseCertificate(leafDER)
		ca, err2 := x509.ParseCertificate(caDER)
		if err1 != nil || err2 != nil {
			return
		}
		_ = Subject(leaf) // for these two, any result is right, but not a panic
		_ = checkConstraints([]*x509.Certificate{leaf, ca, root.Certificate})
		if checkConstraints([]*x509.Certificate{leaf, root.Certificate}) != nil {
			t.Error("an authority without constraints refuses a name")
		}
		if l, err := ParseRevocationList(listDER); err == nil && l.signedBy(root.Certificate) {
			t.Error("a list passes for that of another authority")
		}
	})
}
