package keystore

import (
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/netio/tlsconfig"
)

var pemBegin = []byte("-----BEGIN ")

func isPEM(data []byte) bool { return bytes.Contains(data, pemBegin) }

// certificateAsPEM converts a certificate in DER, and returns any other file as it is.
func certificateAsPEM(data []byte) []byte {
	if _, err := x509.ParseCertificate(data); err != nil {
		return data
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: data})
}

// keyAsPEM converts a private key in DER, as PostgreSQL's JDBC driver takes it, and returns any
// other file as it is.
func keyAsPEM(data []byte) []byte {
	if parseKey(data) != nil {
		return pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: data})
	}
	if _, err := decode[encryptedKey](data); err == nil {
		return pem.EncodeToMemory(&pem.Block{Type: "ENCRYPTED PRIVATE KEY", Bytes: data})
	}
	return data
}

// pemBlocks returns all blocks of a file. pem.Decode skips a damaged one, which would make a file
// that is still being written look like a shorter list.
func pemBlocks(data []byte) (blocks []*pem.Block, err error) {
	// Each of several files that were joined may have begun with a byte order mark.
	data = bytes.ReplaceAll(data, []byte("\uFEFF"), nil)
	for b, rest := pem.Decode(data); b != nil; b, rest = pem.Decode(rest) {
		blocks = append(blocks, b)
	}
	if len(blocks) != bytes.Count(data, pemBegin) {
		return nil, errDamaged
	}
	return blocks, nil
}

// parsePEM reads certificates and at most one private key. With a key, the certificates are its
// chain. Without one they are all trusted.
func parsePEM(data []byte) (*store, error) {
	blocks, err := pemBlocks(data)
	if err != nil {
		return nil, err
	}
	var certificates [][]byte
	var key *pem.Block
	for _, b := range blocks {
		switch {
		case b.Type == "CERTIFICATE":
			certificates = append(certificates, b.Bytes)
		case !strings.HasSuffix(b.Type, "PRIVATE KEY"):
		case key != nil:
			return nil, advice.New("there is more than one private key in PEM", "keep one")
		default:
			key = b
		}
	}
	if key == nil {
		return &store{trusted: certificates}, nil
	}
	open := func(password string) ([]byte, error) {
		switch {
		case key.Headers["DEK-Info"] != "":
			return nil, advice.New("the private key has OpenSSL's old encryption",
				"convert it with openssl pkcs8 -topk8")
		case key.Type == "ENCRYPTED PRIVATE KEY":
			return decryptKey(key.Bytes, password)
		}
		return key.Bytes, nil
	}
	return &store{entries: []keyEntry{{chain: leafFirst(certificates), open: open}}}, nil
}

// leafFirst moves the first certificate that has not issued another one to the front.
func leafFirst(chain [][]byte) [][]byte {
	subjects, issuers := make([]string, len(chain)), map[string]bool{}
	for i, der := range chain {
		if c, err := x509.ParseCertificate(der); err == nil {
			subjects[i], issuers[string(c.RawIssuer)] = string(c.RawSubject), true
		}
	}
	i := slices.IndexFunc(subjects, func(subject string) bool { return !issuers[subject] })
	if i < 0 { // it is self-signed
		return chain
	}
	return slices.Concat(chain[i:i+1], chain[:i], chain[i+1:])
}

// parseRevocationLists reads one list in DER, or several in PEM.
func parseRevocationLists(data []byte) (lists []*tlsconfig.RevocationList, err error) {
	blocks := []*pem.Block{{Type: "X509 CRL", Bytes: data}}
	if isPEM(data) {
		if blocks, err = pemBlocks(data); err != nil {
			return nil, err
		}
	}
	for _, b := range blocks {
		if b.Type != "X509 CRL" {
			continue
		}
		l, err := tlsconfig.ParseRevocationList(b.Bytes)
		if err != nil {
			return nil, errors.New("the file is incomplete, or not a revocation list")
		}
		lists = append(lists, l)
	}
	if lists == nil {
		return nil, errors.New("the file has no revocation list")
	}
	return lists, nil
}
