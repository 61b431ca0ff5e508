package keystore

import (
	"crypto"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
)

// Without a password the checksum of a file is not verified, so that mutations reach its content.
func FuzzKeyStore(f *testing.F) {
	root := certs.NewCA(f, "root")
	leaf, chain := root.Issue("CN=leaf"), []*x509.Certificate{root.Certificate}
	for _, e := range []*pkcs12.Encoder{pkcs12.Modern2023, pkcs12.LegacyDES, pkcs12.LegacyRC2} {
		f.Add(must.Value(e.WithIterations(1).Encode(leaf.Key, leaf.Certificate, chain, certs.Password)),
			true)
	}
	f.Add(must.Value(pkcs12.Passwordless.Encode(leaf.Key, leaf.Certificate, chain, "")), false)
	f.Add(must.Value(pkcs12.Passwordless.EncodeTrustStore(chain, "")), false)
	f.Add(certs.JKS(leaf, root), false)
	f.Add(append(leaf.PEM(), root.CRL(time.Hour, leaf)...), false)
	f.Fuzz(func(t *testing.T, data []byte, withPassword bool) {
		password := map[bool]string{true: certs.Password}[withPassword]
		s, err := parseStore(data, password)
		if err != nil {
			if strings.Contains(err.Error(), "\n") {
				t.Errorf("not one line: %q", err)
			}
			return
		}
		_, _, _ = s.anchors() // it may refuse, but not panic
		keys, _ := s.certificates(certs.Password, time.Now())
		for _, c := range keys {
			if !c.PrivateKey.(crypto.Signer).Public().(publicKey).Equal(c.Leaf.PublicKey) {
				t.Error("a key is accepted with the certificate of another")
			}
		}
	})
}
