package keystore

import (
	"bytes"
	"crypto/sha1"
	"slices"
	"strings"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
)

// parseJKS reads Java's own format. As in Java, the checksum is not verified without a password.
func parseJKS(data []byte, password string) (*store, error) {
	file := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	rest := bytes.NewReader(data)
	switch err := file.Load(rest, latin1(password)); {
	case err == nil:
	case !strings.Contains(err.Error(), "invalid digest"): // the library has no value for that error
		return nil, errDamaged
	case password != "":
		return nil, errPassword
	default: // the library loads nothing from a file whose checksum is wrong
		content := data[:len(data)-rest.Len()-sha1.Size]
		if file.Load(bytes.NewReader(withoutPassword(content)), nil) != nil {
			return nil, errDamaged
		}
	}
	s := &store{empty: len(file.Aliases()) == 0}
	for _, alias := range file.Aliases() {
		if e, err := file.GetTrustedCertificateEntry(alias); err == nil {
			s.trusted = append(s.trusted, e.Certificate.Content)
			continue
		}
		chain, err := file.GetPrivateKeyEntryCertificateChain(alias)
		if err != nil {
			return nil, errDamaged
		}
		entry := keyEntry{open: func(password string) ([]byte, error) {
			e, err := file.GetPrivateKeyEntry(alias, latin1(password))
			if err != nil {
				return nil, ErrKeyPassword
			}
			return e.PrivateKey, nil
		}}
		for _, c := range chain {
			entry.chain = append(entry.chain, c.Content)
		}
		s.entries = append(s.entries, entry)
	}
	return s, nil
}

// withoutPassword ends the content of a key store with the checksum that an empty password gives.
// The format hashes the password, a fixed text and the content.
func withoutPassword(content []byte) []byte {
	sum := sha1.Sum(slices.Concat([]byte("Mighty Aphrodite"), content))
	return slices.Concat(content, sum[:])
}

// latin1 returns one byte for each character, which the library widens to Java's char.
func latin1(password string) (out []byte) {
	for _, r := range password {
		out = append(out, byte(r))
	}
	return out
}
