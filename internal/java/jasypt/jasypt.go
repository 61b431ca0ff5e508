// Package jasypt encrypts and decrypts the ENC(...) values of ActiveMQ's configuration files, in
// the format of the Java library Jasypt (StandardPBEStringEncryptor).
package jasypt

import (
	"bytes"
	"cmp"
	"crypto/cipher"
	"crypto/rand"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"hopwire/internal/base/advice"
)

// ActiveMQ's defaults.
const (
	DefaultAlgorithm  = "PBEWithMD5AndDES"
	PasswordVariable  = "ACTIVEMQ_ENCRYPTION_PASSWORD"
	defaultIterations = 1000
)

// The errors of a Cipher.
var (
	ErrAlgorithm  = errors.New("is not supported")
	ErrNoPassword = errors.New("there is no encryption password")
	ErrDecrypt    = advice.New("the text cannot be decrypted",
		"check it, the encryption password and the algorithm")
)

// Cipher is an algorithm with its password.
type Cipher struct {
	Algorithm  string // default DefaultAlgorithm
	Iterations int    // of the key derivation; default 1000
	Password   string
}

// Encrypted returns the text inside ENC(...), and whether a value has that form.
func Encrypted(value string) (string, bool) {
	inner, ok := strings.CutPrefix(strings.TrimSpace(value), "ENC(")
	if !ok {
		return "", false
	}
	return strings.CutSuffix(inner, ")")
}

func (c Cipher) algorithm() (algorithm, error) {
	a, known := algorithms[strings.ToUpper(cmp.Or(c.Algorithm, DefaultAlgorithm))]
	switch {
	case !known:
		return a, advice.Add(fmt.Errorf("algorithm %q %w", c.Algorithm, ErrAlgorithm),
			"use one of "+Algorithms)
	case c.Password == "":
		return a, ErrNoPassword
	}
	return a, nil
}

// Encrypt returns the base64 text for ENC(...). Each call uses a new salt.
func (c Cipher) Encrypt(plain string) (string, error) {
	a, err := c.algorithm()
	if err != nil {
		return "", err
	}
	header := make([]byte, a.headerBytes)
	rand.Read(header) // it never fails
	block, iv, err := a.derive(c.Password, header, cmp.Or(c.Iterations, defaultIterations))
	if err != nil {
		return "", err
	}
	pad := block.BlockSize() - len(plain)%block.BlockSize()
	text := append([]byte(plain), bytes.Repeat([]byte{byte(pad)}, pad)...)
	cipher.NewCBCEncrypter(block, iv).CryptBlocks(text, text)
	return base64.StdEncoding.EncodeToString(append(header, text...)), nil
}

// Decrypt reverses Encrypt. The format has no checksum, so a wrong password shows only as bad
// padding or invalid UTF-8, and can go unnoticed in rare cases.
func (c Cipher) Decrypt(encrypted string) (string, error) {
	a, err := c.algorithm()
	if err != nil {
		return "", err
	}
	data, err := base64.StdEncoding.DecodeString(strings.TrimSpace(encrypted))
	if err != nil || len(data) <= a.headerBytes {
		return "", ErrDecrypt
	}
	header, text := data[:a.headerBytes], data[a.headerBytes:]
	block, iv, err := a.derive(c.Password, header, cmp.Or(c.Iterations, defaultIterations))
	if err != nil || len(text)%block.BlockSize() != 0 {
		return "", ErrDecrypt
	}
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(text, text)
	pad := text[len(text)-1]
	text, padded := bytes.CutSuffix(text, bytes.Repeat([]byte{pad}, int(pad)))
	if !padded || pad == 0 || int(pad) > block.BlockSize() || !utf8.Valid(text) {
		return "", ErrDecrypt
	}
	return string(text), nil
}
