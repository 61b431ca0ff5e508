package keystore

import (
	"bytes"
	"crypto"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/netio/tlsconfig"
)

// store is the content of a file in any format. Certificates are in DER.
type store struct {
	entries []keyEntry
	trusted [][]byte
	empty   bool // it is a valid JKS or PKCS#12 file without any entry
}

// keyEntry is a private key with its certificates.
type keyEntry struct {
	chain [][]byte // leaf first
	// open decrypts the key. A store that only serves as a trust store never needs that.
	open func(password string) ([]byte, error)
}

// ErrKeyPassword means that a store opens but its private key does not. The fix names the attribute
// of <sslContext>.
var ErrKeyPassword = advice.New("the password of the private key is wrong",
	"set keyStoreKeyPassword")

var (
	errPassword   = errors.New("the password is wrong, or the file is damaged")
	errNoPassword = errors.New("the file needs a password")
	errDamaged    = errors.New("the file is incomplete or damaged")
	errKeyType    = advice.New("the private key is not RSA, ECDSA or Ed25519",
		"create one with keytool -genkeypair -keyalg RSA")
)

// parseStore reads a store in the format that its first bytes show.
func parseStore(data []byte, password string) (*store, error) {
	switch {
	case len(data) == 0:
		return nil, errors.New("the file is empty")
	case bytes.HasPrefix(data, []byte("\xfe\xed\xfe\xed")):
		return parseJKS(data, password)
	case bytes.HasPrefix(data, []byte("\xce\xce\xce\xce")):
		return nil, advice.New("JCEKS is not supported",
			"convert the file with keytool -importkeystore -deststoretype pkcs12")
	case isPEM(data):
		return parsePEM(data)
	case bytes.HasPrefix(data, []byte("\xff\xfe")), bytes.HasPrefix(data, []byte("\xfe\xff")):
		return nil, advice.New("the file is text in UTF-16", "save it as ASCII or UTF-8")
	case data[0] != derSequence:
		return nil, errors.New("the file is not JKS, PKCS#12 or PEM")
	}
	if _, err := x509.ParseCertificate(data); err == nil { // from keytool -exportcert
		return &store{trusted: [][]byte{data}}, nil
	}
	return parsePKCS12(data, password)
}

// derSequence is the first byte of a file in DER.
const derSequence = 0x30

// certificates returns the store's keys. Expired ones come last, so that a renewed certificate that
// was added beside the old one is used.
func (s *store) certificates(keyPassword string, now time.Time) ([]tls.Certificate, error) {
	var current, expired []tls.Certificate
	none := advice.New("the file has no private key",
		"if that is in a PEM file of its own, set keyFile")
	for _, e := range s.entries {
		switch c, err := e.certificate(keyPassword); {
		case errors.Is(err, errKeyType):
			none = err
		case err != nil:
			return nil, err
		case now.After(c.Leaf.NotAfter):
			expired = append(expired, c)
		default:
			current = append(current, c)
		}
	}
	if len(current)+len(expired) == 0 {
		return nil, none
	}
	return slices.Concat(current, expired), nil
}

func (e keyEntry) certificate(password string) (c tls.Certificate, err error) {
	der, err := e.open(password)
	if err != nil {
		return c, err
	}
	key := parseKey(der)
	if key == nil {
		return c, errKeyType
	}
	if len(e.chain) == 0 {
		return c, errors.New("the private key has no certificate")
	}
	leaf, err := x509.ParseCertificate(e.chain[0])
	if err != nil {
		return c, advice.Add(err, tlsconfig.ParseFix)
	}
	if !key.Public().(publicKey).Equal(leaf.PublicKey) {
		return c, errors.New("the private key does not belong to the certificate")
	}
	return tls.Certificate{Certificate: e.chain, PrivateKey: key, Leaf: leaf}, nil
}

// publicKey is implemented by all public keys of the standard library.
type publicKey interface{ Equal(crypto.PublicKey) bool }

// parseKey returns nil unless der is a private key that can sign.
func parseKey(der []byte) crypto.Signer {
	if key, err := x509.ParsePKCS8PrivateKey(der); err == nil {
		signer, _ := key.(crypto.Signer)
		return signer
	}
	if key, err := x509.ParsePKCS1PrivateKey(der); err == nil {
		return key
	}
	if key, err := x509.ParseECPrivateKey(der); err == nil {
		return key
	}
	return nil
}

// anchors returns what the store trusts. As in Java, that includes the certificate of each key, but
// not its issuers. Certificates that Go cannot parse are skipped, as a copy of cacerts has some,
// and there is a concern for each.
//
// An empty store trusts nobody. As an error it would leave the previous content in use, so that the
// last certificate could not be withdrawn.
func (s *store) anchors() (out []*x509.Certificate, skipped []tlsconfig.Concern, err error) {
	all := slices.Clone(s.trusted)
	for _, e := range s.entries {
		all = append(all, e.chain[:min(1, len(e.chain))]...)
	}
	none := errors.New("the file has no trusted certificate")
	for i, der := range all {
		if c, err := x509.ParseCertificate(der); err == nil {
			out = append(out, c)
		} else {
			none = advice.Add(err, tlsconfig.ParseFix)
			skipped = append(skipped, tlsconfig.Concern{Differs: true, Fix: tlsconfig.ParseFix,
				Text: fmt.Sprintf("certificate %d (SHA-256 fingerprint %X) is skipped: %.200v", i+1,
					sha256.Sum256(der), err),
				Consequence: "neither it nor the certificates that it has issued are accepted"})
		}
	}
	if len(out) == 0 && !s.empty {
		return nil, nil, none
	}
	return out, skipped, nil
}
