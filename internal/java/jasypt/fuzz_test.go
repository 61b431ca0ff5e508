package jasypt

import (
	"encoding/base64"
	"testing"
	"unicode/utf8"
)

func FuzzCiphers(f *testing.F) {
	f.Add("a secret of 24 bytes: é")
	f.Fuzz(func(t *testing.T, text string) {
		for name := range algorithms {
			c := Cipher{Algorithm: name, Iterations: 1, Password: "p"}
			if plain, _ := c.Decrypt(base64.StdEncoding.EncodeToString([]byte(text))); !utf8.ValidString(
				plain) {
				t.Errorf("%s decrypts to %q", name, plain)
			}
			encrypted, err := c.Encrypt(text)
			if plain, _ := c.Decrypt(encrypted); err != nil || utf8.ValidString(text) && plain != text {
				t.Errorf("%s gives back %q, %v", name, plain, err)
			}
		}
	})
}
