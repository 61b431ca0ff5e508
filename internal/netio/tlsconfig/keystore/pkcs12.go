package keystore

import (
	"bytes"
	"crypto/hmac"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"slices"

	"hopwire/internal/base/advice"
	"hopwire/internal/java/pbe"
	"hopwire/internal/netio/tlsconfig"
)

// The structures of PKCS#12 (RFC 7292). They are read here because go-pkcs12 refuses a store that
// has several keys beside trusted certificates, and does not say which certificates are trusted.
type (
	pfx struct {
		Version int
		Safe    contentInfo
		MAC     macData `asn1:"optional"`
	}
	contentInfo struct {
		Type    asn1.ObjectIdentifier
		Content asn1.RawValue `asn1:"tag:0,explicit,optional"`
	}
	macData struct {
		Digest struct {
			Algorithm pkix.AlgorithmIdentifier
			Value     []byte
		}
		Salt       []byte
		Iterations int `asn1:"optional,default:1"`
	}
	encryptedData struct {
		Version int
		Info    struct {
			Type      asn1.ObjectIdentifier
			Algorithm pkix.AlgorithmIdentifier
			Content   []byte `asn1:"tag:0,optional"`
		}
	}
	safeBag struct {
		Type       asn1.ObjectIdentifier
		Value      asn1.RawValue  `asn1:"tag:0,explicit"`
		Attributes []bagAttribute `asn1:"set,optional"`
	}
	bagAttribute struct {
		Type   asn1.ObjectIdentifier
		Values asn1.RawValue `asn1:"set"`
	}
	certificateBag struct {
		Type asn1.ObjectIdentifier
		DER  []byte `asn1:"tag:0,explicit"`
	}
)

const (
	oidData           = "1.2.840.113549.1.7.1"
	oidKeyBag         = "1.2.840.113549.1.12.10.1.1"
	oidShroudedKeyBag = "1.2.840.113549.1.12.10.1.2"
	oidCertificateBag = "1.2.840.113549.1.12.10.1.3"
	oidLocalKeyID     = "1.2.840.113549.1.9.21"
	oidJavaTrusted    = "2.16.840.1.113894.746875.1.1"
)

// decode parses DER, and ignores what follows it.
func decode[T any](der []byte) (value T, err error) {
	if _, err := asn1.Unmarshal(der, &value); err != nil {
		return value, errDamaged
	}
	return value, nil
}

func parsePKCS12(data []byte, password string) (*store, error) {
	if len(data) > 1 && data[1] == 0x80 {
		return nil, advice.New("PKCS#12 with BER's indefinite lengths is not supported",
			"rewrite the file with keytool -importkeystore")
	}
	file, err := decode[pfx](data)
	if err != nil {
		return nil, err
	}
	content, err := decode[[]byte](file.Safe.Content.Bytes)
	if err != nil {
		return nil, err
	}
	// As in Java, a file whose certificates are not encrypted can be read without its password.
	if password != "" && file.MAC.Digest.Value != nil {
		if err := file.MAC.verify(content, password); err != nil {
			return nil, err
		}
	}
	parts, err := decode[[]contentInfo](content)
	if err != nil {
		return nil, err
	}
	var bags []safeBag
	for _, part := range parts {
		some, err := part.bags(password)
		if errors.Is(err, errPassword) && password == "" {
			err = errNoPassword
		}
		if err != nil {
			return nil, err
		}
		bags = append(bags, some...)
	}
	return storeOf(bags)
}

func (m *macData) verify(content []byte, password string) error {
	digest := digests[m.Digest.Algorithm.Algorithm.String()]
	if digest == nil {
		return unsupported(m.Digest.Algorithm)
	}
	if err := checkIterations(m.Iterations); err != nil {
		return err
	}
	key := pbe.DeriveKey(digest, password, m.Salt, m.Iterations, pbe.ForMAC, digest().Size())
	mac := hmac.New(digest, key)
	mac.Write(content)
	if !hmac.Equal(mac.Sum(nil), m.Digest.Value) {
		return errPassword
	}
	return nil
}

func (c *contentInfo) bags(password string) ([]safeBag, error) {
	if c.Type.String() == oidData {
		plain, err := decode[[]byte](c.Content.Bytes)
		if err != nil {
			return nil, err
		}
		return decode[[]safeBag](plain)
	}
	encrypted, err := decode[encryptedData](c.Content.Bytes)
	if err != nil {
		return nil, err
	}
	plain, err := decrypt(encrypted.Info.Algorithm, encrypted.Info.Content, password)
	if err != nil {
		return nil, err
	}
	return decode[[]safeBag](plain)
}

// attribute returns the encoded values of a bag's attribute, or nil.
func (b *safeBag) attribute(oid string) []byte {
	for _, a := range b.Attributes {
		if a.Type.String() == oid {
			return a.Values.FullBytes
		}
	}
	return nil
}

// storeOf sorts the bags into keys with their chains, and trusted certificates.
func storeOf(bags []safeBag) (*store, error) {
	s := &store{empty: len(bags) == 0}
	var all []*x509.Certificate
	var keys []safeBag
	leaves := map[string]*x509.Certificate{} // by the id of their key
	for _, b := range bags {
		switch b.Type.String() {
		case oidKeyBag, oidShroudedKeyBag:
			keys = append(keys, b)
		case oidCertificateBag:
			bag, err := decode[certificateBag](b.Value.Bytes)
			if err != nil {
				return nil, err
			}
			if b.attribute(oidJavaTrusted) != nil {
				s.trusted = append(s.trusted, bag.DER)
			}
			id := string(b.attribute(oidLocalKeyID))
			c, err := x509.ParseCertificate(bag.DER)
			if err != nil && id != "" {
				return nil, fmt.Errorf("the certificate of a key: %w", err)
			}
			if err == nil {
				all = append(all, c)
			}
			if leaves[id] == nil {
				leaves[id] = c
			}
		}
	}
	for _, b := range keys {
		if leaf := leaves[string(b.attribute(oidLocalKeyID))]; leaf != nil {
			s.entries = append(s.entries, keyEntry{chain: chainOf(leaf, all), open: b.openKey})
		}
	}
	return s, nil
}

func (b safeBag) openKey(password string) ([]byte, error) {
	if b.Type.String() == oidKeyBag {
		return b.Value.Bytes, nil
	}
	return decryptKey(b.Value.Bytes, password)
}

// chainOf returns a certificate followed by its issuers, which PKCS#12 stores in no order.
func chainOf(leaf *x509.Certificate, all []*x509.Certificate) (chain [][]byte) {
	for c := leaf; ; {
		chain = append(chain, c.Raw)
		i := slices.IndexFunc(all, func(issuer *x509.Certificate) bool {
			return tlsconfig.NamesIssuer(c, issuer) &&
				issuer.CheckSignature(c.SignatureAlgorithm, c.RawTBSCertificate, c.Signature) == nil
		})
		if i < 0 || slices.ContainsFunc(chain, func(der []byte) bool {
			return bytes.Equal(der, all[i].Raw)
		}) {
			return chain
		}
		c = all[i]
	}
}
