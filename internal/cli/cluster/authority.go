package cluster

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"time"

	"software.sslmate.com/src/go-pkcs12"

	"hopwire/internal/netio/tlsconfig/keystore"
)

const (
	day = 24 * time.Hour
	// hostValidity stays below the 825 days that Apple's systems accept.
	hostValidity = 730 * day
	// authorityValidity is long, because a new authority needs a new file in every application.
	authorityValidity = 20 * 365 * day
	// backdating lets a host whose clock is behind accept a new certificate.
	backdating = day
	// maxCommonName is the limit of RFC 5280.
	maxCommonName = 64
)

// trustStorePassword is Java's default. A trust store has no secret, but older clients need one.
const trustStorePassword = "changeit"

// authority is a cluster's private certificate authority.
type authority struct {
	certificate *x509.Certificate
	key         crypto.PrivateKey
}

func newAuthority(name string, now time.Time) (*authority, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	// The random part keeps two clusters with one name apart in a trust store.
	subject := pkix.Name{CommonName: fmt.Sprintf("Hopwire CA %.40s %.8s", name, rand.Text())}
	template := &x509.Certificate{Subject: subject,
		NotBefore: now.Add(-backdating), NotAfter: now.Add(authorityValidity),
		KeyUsage:              x509.KeyUsageCertSign | x509.KeyUsageCRLSign,
		BasicConstraintsValid: true, IsCA: true}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		return nil, err
	}
	certificate, err := x509.ParseCertificate(der)
	return &authority{certificate, key}, err
}

// openAuthority reads the authority of a cluster's directory.
func openAuthority(dir string, now time.Time) (*authority, error) {
	keys, err := keystore.Open(keystore.Files{KeyStore: filepath.Join(dir, CAFile),
		KeyFile: filepath.Join(dir, keyFile)})
	if err != nil {
		return nil, fmt.Errorf("the certificate authority is needed: %w; if its key is lost, run hopwire"+
			" init --new-authority", err)
	}
	pair := keys.Credentials().Certificates[0]
	certificate, err := x509.ParseCertificate(pair.Certificate[0])
	if err != nil {
		return nil, err
	}
	if !certificate.IsCA || now.After(certificate.NotAfter) {
		return nil, inputErrorf("%s has expired, or is not a CA's certificate; restore it, or"+
			" write a new cluster's files", filepath.Join(dir, CAFile))
	}
	return &authority{certificate, pair.PrivateKey}, nil
}

func (a *authority) certificatePEM() string { return certificatePEM(a.certificate.Raw) }

func certificatePEM(der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
}

func keyPEM(key crypto.PrivateKey) (string, error) {
	der, err := x509.MarshalPKCS8PrivateKey(key)
	return string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})), err
}

// encodeTrustStore returns certificates in PKCS#12, for Java.
func encodeTrustStore(certificates []*x509.Certificate) ([]byte, error) {
	return pkcs12.Modern2023.EncodeTrustStore(certificates, trustStorePassword)
}

// issue returns a host's new key and certificate. They share a file, so that a running broker
// never finds one without the other.
func (c *Cluster) issue(a *authority, host string, now time.Time) (file, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return file{}, err
	}
	template := &x509.Certificate{Subject: pkix.Name{CommonName: host[:min(len(host), maxCommonName)]},
		NotBefore: now.Add(-backdating), NotAfter: now.Add(hostValidity),
		KeyUsage: x509.KeyUsageDigitalSignature, BasicConstraintsValid: true,
		// A broker also presents it when it dials another.
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth}}
	// localhost is for a browser behind an SSH tunnel.
	names := slices.Concat([]string{host, "localhost"}, c.Aliases)
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		if ip := net.ParseIP(name); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, name)
		}
	}
	der, err := x509.CreateCertificate(rand.Reader, template, a.certificate, key.Public(), a.key)
	if err != nil {
		return file{}, err
	}
	private, err := keyPEM(key)
	return secretFile(confPath(host, c.KeyFile()), certificatePEM(der)+private), err
}
