package jasypt

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/des"
	"crypto/md5"
	"crypto/pbkdf2"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"hash"
	"slices"

	"hopwire/internal/java/pbe"
)

// Algorithms lists the supported algorithms, for messages.
const Algorithms = "PBEWithMD5AndDES, PBEWithMD5AndTripleDES, PBEWithSHA1AndDESede, " +
	"PBEWithHmacSHA{1,224,256,384,512}AndAES_{128,256}"

// algorithm is a password-based cipher in CBC mode. Jasypt writes the salt first, then the
// initialization vector if it is not derived from the password, then the ciphertext.
type algorithm struct {
	headerBytes int
	derive      func(password string, header []byte, iterations int) (_ cipher.Block, iv []byte,
		_ error)
}

// algorithms has the names in upper case, because Java ignores their case.
var algorithms = map[string]algorithm{
	"PBEWITHMD5ANDDES":            {8, md5AndDES},
	"PBEWITHMD5ANDTRIPLEDES":      {8, md5AndTripleDES},
	"PBEWITHSHA1ANDDESEDE":        {8, sha1AndTripleDES},
	"PBEWITHHMACSHA1ANDAES_128":   hmacAndAES(sha1.New, 16),
	"PBEWITHHMACSHA1ANDAES_256":   hmacAndAES(sha1.New, 32),
	"PBEWITHHMACSHA224ANDAES_128": hmacAndAES(sha256.New224, 16),
	"PBEWITHHMACSHA224ANDAES_256": hmacAndAES(sha256.New224, 32),
	"PBEWITHHMACSHA256ANDAES_128": hmacAndAES(sha256.New, 16),
	"PBEWITHHMACSHA256ANDAES_256": hmacAndAES(sha256.New, 32),
	"PBEWITHHMACSHA384ANDAES_128": hmacAndAES(sha512.New384, 16),
	"PBEWITHHMACSHA384ANDAES_256": hmacAndAES(sha512.New384, 32),
	"PBEWITHHMACSHA512ANDAES_128": hmacAndAES(sha512.New, 16),
	"PBEWITHHMACSHA512ANDAES_256": hmacAndAES(sha512.New, 32),
}

// md5AndTripleDES is the JDK's own scheme: each half of the salt is hashed with the password, and
// the two hashes are the key and the vector. The JDK reorders a salt whose halves are equal; one
// random salt in 2^32 is like that, and fails to decrypt here.
func md5AndTripleDES(password string, salt []byte, iterations int) (cipher.Block, []byte, error) {
	var derived []byte
	for half := range slices.Chunk(salt, len(salt)/2) {
		for range iterations {
			sum := md5.Sum(slices.Concat(half, []byte(password)))
			half = sum[:]
		}
		derived = append(derived, half...)
	}
	block, err := des.NewTripleDESCipher(derived[:3*des.BlockSize])
	return block, derived[3*des.BlockSize:], err
}

// md5AndDES is PBES1 (RFC 8018, section 6.1).
func md5AndDES(password string, salt []byte, iterations int) (cipher.Block, []byte, error) {
	key := md5.Sum(append([]byte(password), salt...))
	for range iterations - 1 {
		key = md5.Sum(key[:])
	}
	block, err := des.NewCipher(key[:des.BlockSize])
	return block, key[des.BlockSize:], err
}

// hmacAndAES is PBES2 (RFC 8018, section 6.2).
func hmacAndAES(h func() hash.Hash, keyBytes int) algorithm {
	derive := func(password string, header []byte, iterations int) (cipher.Block, []byte, error) {
		key, err := pbkdf2.Key(h, password, header[:aes.BlockSize], iterations, keyBytes)
		if err != nil {
			return nil, nil, err
		}
		block, err := aes.NewCipher(key)
		return block, header[aes.BlockSize:], err
	}
	return algorithm{2 * aes.BlockSize, derive}
}

// sha1AndTripleDES derives key and vector as in PKCS #12 (RFC 7292, appendix B).
func sha1AndTripleDES(password string, salt []byte, iterations int) (cipher.Block, []byte, error) {
	key := pbe.DeriveKey(sha1.New, password, salt, iterations, pbe.ForKey, 3*des.BlockSize)
	block, err := des.NewTripleDESCipher(key)
	return block, pbe.DeriveKey(sha1.New, password, salt, iterations, pbe.ForIV, des.BlockSize), err
}
