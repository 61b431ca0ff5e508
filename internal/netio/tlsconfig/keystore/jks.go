package keystore

import (
	"bytes"
	"strings"

	jks "github.com/pavlo-v-chernykh/keystore-go/v4"
)

// parseJKS reads Java's own format. As in Java, the checksum is not verified without a password.
func parseJKS(data []byte, password string) (*store, error) {
	file := jks.New(jks.WithOrderedAliases(), jks.WithCaseExactAliases())
	switch err := file.Load(bytes.NewReader(data), latin1(password)); {
	case err == nil:
	case !strings.Contains(err.Error(), "invalid digest"): // the library has no value for that error
		return nil, errDamaged
	case password != "":
		return nil, errPassword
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

// latin1 returns one byte for each character, which the library widens to Java's char.
func latin1(password string) (out []byte) {
	for _, r := range password {
		out = append(out, byte(r))
	}
	return out
}
