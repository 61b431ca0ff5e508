package keystore

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"hash"

	"hopwire/internal/base/advice"
	"hopwire/internal/java/pbe"
)

// The parameters of password-based encryption (RFC 8018, and appendix C of RFC 7292).
type (
	pbeParameters struct {
		Salt       []byte
		Iterations int
	}
	pbes2Parameters  struct{ Derivation, Cipher pkix.AlgorithmIdentifier }
	pbkdf2Parameters struct {
		Salt       []byte
		Iterations int
		KeyLength  int                      `asn1:"optional"`
		Function   pkix.AlgorithmIdentifier `asn1:"optional"`
	}
	encryptedKey struct {
		Algorithm pkix.AlgorithmIdentifier
		Content   []byte
	}
)

const (
	oidMD5DES = "1.2.840.113549.1.5.3"
	oidPBES2  = "1.2.840.113549.1.5.13"
	oidPBKDF2 = "1.2.840.113549.1.5.12"
)

// digests are the hash functions by their own identifiers and by those of their HMACs.
var digests = map[string]func() hash.Hash{
	"":              sha1.New, // the default of PBKDF2
	"1.3.14.3.2.26": sha1.New, "1.2.840.113549.2.7": sha1.New,
	"2.16.840.1.101.3.4.2.1": sha256.New, "1.2.840.113549.2.9": sha256.New,
	"2.16.840.1.101.3.4.2.2": sha512.New384, "1.2.840.113549.2.10": sha512.New384,
	"2.16.840.1.101.3.4.2.3": sha512.New, "1.2.840.113549.2.11": sha512.New,
}

// blockCipher is a cipher that is used in CBC mode.
type blockCipher struct {
	keyBytes int
	create   func(key []byte) (cipher.Block, error)
}

var (
	// pbes2Ciphers are written by OpenSSL 3, and by keytool since Java 8u301 and 11.0.12.
	pbes2Ciphers = map[string]blockCipher{
		"2.16.840.1.101.3.4.1.2":  {16, aes.NewCipher},
		"2.16.840.1.101.3.4.1.22": {24, aes.NewCipher},
		"2.16.840.1.101.3.4.1.42": {32, aes.NewCipher},
		"1.2.840.113549.3.7":      {24, des.NewTripleDESCipher},
	}
	// legacyCiphers are written by earlier versions.
	legacyCiphers = map[string]blockCipher{
		"1.2.840.113549.1.12.1.3": {24, des.NewTripleDESCipher},
		"1.2.840.113549.1.12.1.5": {16, newRC2},
		"1.2.840.113549.1.12.1.6": {5, newRC2},
	}
)

func unsupported(a pkix.AlgorithmIdentifier) error {
	return advice.Add(fmt.Errorf("the algorithm %s is not supported", a.Algorithm),
		"rewrite the file with keytool -importkeystore or openssl")
}

// maxIterations limits the work of deriving one key. It is Java's limit too.
const maxIterations = 5_000_000

func checkIterations(n int) error {
	if n < 1 || n > maxIterations {
		return fmt.Errorf("the password is hashed %d times, and the limit is %d", n, maxIterations)
	}
	return nil
}

// decryptKey decrypts a private key in PKCS#8.
func decryptKey(der []byte, password string) ([]byte, error) {
	key, err := decode[encryptedKey](der)
	if err != nil {
		return nil, err
	}
	plain, err := decrypt(key.Algorithm, key.Content, password)
	if errors.Is(err, errPassword) {
		err = ErrKeyPassword
	}
	return plain, err
}

// decrypt returns the DER value that was encrypted with a password.
func decrypt(a pkix.AlgorithmIdentifier, data []byte, password string) ([]byte, error) {
	derive := legacyCipher
	switch a.Algorithm.String() {
	case oidPBES2:
		derive = pbes2Cipher
	case oidMD5DES:
		derive = md5DESCipher
	}
	block, iv, err := derive(a, password)
	if err != nil {
		return nil, err
	}
	if n := block.BlockSize(); len(iv) != n || len(data) == 0 || len(data)%n != 0 {
		return nil, errDamaged
	}
	plain := make([]byte, len(data))
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(plain, data)
	var value asn1.RawValue
	padding, err := asn1.Unmarshal(plain, &value)
	if n := len(padding); err != nil || n == 0 || bytes.Count(padding, []byte{byte(n)}) != n {
		return nil, errPassword
	}
	return value.FullBytes, nil
}

func pbes2Cipher(a pkix.AlgorithmIdentifier, password string) (cipher.Block, []byte, error) {
	scheme, err := decode[pbes2Parameters](a.Parameters.FullBytes)
	if err != nil {
		return nil, nil, err
	}
	c, known := pbes2Ciphers[scheme.Cipher.Algorithm.String()]
	switch {
	case !known:
		return nil, nil, unsupported(scheme.Cipher)
	case scheme.Derivation.Algorithm.String() != oidPBKDF2:
		return nil, nil, unsupported(scheme.Derivation)
	}
	p, err := decode[pbkdf2Parameters](scheme.Derivation.Parameters.FullBytes)
	if err != nil {
		return nil, nil, err
	}
	digest := digests[p.Function.Algorithm.String()]
	if digest == nil {
		return nil, nil, unsupported(p.Function)
	}
	if err := checkIterations(p.Iterations); err != nil {
		return nil, nil, err
	}
	key, err := pbkdf2.Key(digest, password, p.Salt, p.Iterations, c.keyBytes)
	if err != nil {
		return nil, nil, err
	}
	block, err := c.create(key)
	return block, scheme.Cipher.Parameters.Bytes, err
}

func legacyCipher(a pkix.AlgorithmIdentifier, password string) (cipher.Block, []byte, error) {
	c, known := legacyCiphers[a.Algorithm.String()]
	if !known {
		return nil, nil, unsupported(a)
	}
	p, err := decode[pbeParameters](a.Parameters.FullBytes)
	if err != nil {
		return nil, nil, err
	}
	if err := checkIterations(p.Iterations); err != nil {
		return nil, nil, err
	}
	key := pbe.DeriveKey(sha1.New, password, p.Salt, p.Iterations, pbe.ForKey, c.keyBytes)
	vector := pbe.DeriveKey(sha1.New, password, p.Salt, p.Iterations, pbe.ForIV, des.BlockSize)
	block, err := c.create(key)
	return block, vector, err
}

// md5DESCipher is PBES1 of RFC 8018, with which users of PostgreSQL's JDBC driver encrypt keys.
func md5DESCipher(a pkix.AlgorithmIdentifier, password string) (cipher.Block, []byte, error) {
	p, err := decode[pbeParameters](a.Parameters.FullBytes)
	if err != nil {
		return nil, nil, err
	}
	if err := checkIterations(p.Iterations); err != nil {
		return nil, nil, err
	}
	sum := md5.Sum(append([]byte(password), p.Salt...))
	for range p.Iterations - 1 {
		sum = md5.Sum(sum[:])
	}
	block, err := des.NewCipher(sum[:des.BlockSize])
	return block, sum[des.BlockSize:], err
}
