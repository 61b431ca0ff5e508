package cluster

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"

	"software.sslmate.com/src/go-pkcs12"
)

// certificatesIn returns the valid certificates of a PEM file, in their order.
func certificatesIn(data []byte) (all []*x509.Certificate) {
	data = bytes.ReplaceAll(data, []byte("\uFEFF"), nil)
	for block, rest := pem.Decode(data); block != nil; block, rest = pem.Decode(rest) {
		certificate, err := x509.ParseCertificate(block.Bytes)
		if err == nil {
			all = append(all, certificate)
		}
	}
	return all
}

func poolOf(certificates []*x509.Certificate) *x509.CertPool {
	pool := x509.NewCertPool()
	for _, certificate := range certificates {
		pool.AddCert(certificate)
	}
	return pool
}

// VerifyHost returns why a broker with the ca.pem trusted would refuse the host.pem of a host, when
// it dials that host or is dialled by it.
func VerifyHost(host string, hostPEM, trusted []byte) error {
	chain := certificatesIn(hostPEM)
	if len(chain) == 0 {
		return errors.New("it has no certificate")
	}
	for _, use := range []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth} {
		_, err := chain[0].Verify(x509.VerifyOptions{DNSName: host, KeyUsages: []x509.ExtKeyUsage{use},
			Roots: poolOf(certificatesIn(trusted)), Intermediates: poolOf(chain[1:])})
		if err != nil {
			return err
		}
	}
	return nil
}

// ShareAuthority reports whether two PEM files have a certificate in common.
func ShareAuthority(a, b []byte) bool {
	others := certificatesIn(b)
	return slices.ContainsFunc(certificatesIn(a),
		func(c *x509.Certificate) bool { return slices.ContainsFunc(others, c.Equal) })
}

// Authorities returns the names of the certificates in a PEM file.
func Authorities(trusted []byte) (names []string) {
	for _, certificate := range certificatesIn(trusted) {
		names = append(names, certificate.Subject.CommonName)
	}
	return names
}

// changedTrustStore returns a new trust store for the applications if theirs does not have the
// certificates of their ca.pem. It leaves alone one that was moved away or has another password.
func (c *Cluster) changedTrustStore() []file {
	source, sourceErr := c.read(applicationsCAFile)
	store, storeErr := c.read(trustStoreFile)
	if sourceErr != nil || storeErr != nil {
		return nil
	}
	want := certificatesIn(source.data)
	have, err := pkcs12.DecodeTrustStore(store.data, trustStorePassword)
	if err != nil || len(want) == 0 || poolOf(have).Equal(poolOf(want)) {
		return nil
	}
	store.data, err = encodeTrustStore(want)
	if err != nil {
		return nil
	}
	return []file{store}
}
