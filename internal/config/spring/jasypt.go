package spring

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
	"encoding/base64"
	"encoding/binary"
	"hash"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"hopwire/internal/config/finding"
)

// maxIterations bounds the work for one encrypted value.
const maxIterations = 1_000_000

// jasypt is what the file's Jasypt beans say about ENC(...).
type jasypt struct {
	algorithm        string
	iterations       int
	password         string
	passwordVariable string
}

func (d *Document) readJasypt() jasypt {
	j := jasypt{algorithm: "PBEWithMD5AndDES", iterations: 1000,
		passwordVariable: "ACTIVEMQ_ENCRYPTION_PASSWORD"}
	var read func(n *Node)
	read = func(n *Node) {
		for _, s := range ownSettings(n) {
			j.set(d, s)
			for _, inner := range s.Inner {
				read(inner)
			}
		}
	}
	for _, n := range d.Beans {
		if strings.Contains(n.Get("class")+n.NS, "jasypt") {
			d.used[n] = true
			read(n)
		}
	}
	return j
}

func (j *jasypt) set(d *Document, s Setting) {
	if result, err := d.Evaluate(s.Value); err == nil {
		s.Value = result.Text
	}
	if s.Value == "" {
		return
	}
	switch s.Name {
	case "algorithm":
		j.algorithm = s.Value
	case "password":
		j.password = s.Value
	case "passwordEnvName":
		j.passwordVariable = s.Value
	case "passwordSysPropertyName":
		j.password, _ = d.systemProperty(s.Value)
	case "keyObtentionIterations":
		if n, err := strconv.Atoi(s.Value); err == nil && n > 0 {
			j.iterations = min(n, maxIterations)
		}
	}
}

// Encrypted returns what stands in ENC(...), and whether a value has that form.
func Encrypted(value string) (string, bool) {
	inner, ok := strings.CutPrefix(strings.TrimSpace(value), "ENC(")
	if !ok {
		return "", false
	}
	return strings.CutSuffix(inner, ")")
}

// decrypted returns the value of the property called name, decrypted if it is ENC(...).
func (d *Document) decrypted(name, value string) (string, error) {
	text, ok := Encrypted(value)
	if !ok {
		return value, nil
	}
	j := d.jasypt
	if j.password == "" {
		j.password, _ = d.env.LookupEnv(j.passwordVariable)
	}
	failure := func(what, fix string) (string, error) {
		return "", mistake(finding.Pos{},
			"${"+name+"} "+what, fix)
	}
	if _, known := algorithms[strings.ToUpper(j.algorithm)]; !known {
		return failure("is encrypted with "+j.algorithm+", which is not supported",
			"encrypt it with one of "+strings.Join(slices.Sorted(maps.Keys(algorithms)), ", "))
	}
	if j.password == "" {
		return failure("is encrypted",
			"put the encryption password into the environment variable "+j.passwordVariable)
	}
	plain, ok := j.decrypt(text)
	if !ok {
		return failure("cannot be decrypted", "check the encryption password and the value")
	}
	return plain, nil
}

// algorithm is a password-based cipher in CBC mode. Jasypt writes the salt first, then the
// initialization vector if it is not derived from the password, then the ciphertext.
type algorithm struct {
	headerBytes int
	derive      func(password string, header []byte, iterations int) (_ cipher.Block, iv []byte,
		_ error)
}

var algorithms = map[string]algorithm{
	"PBEWITHMD5ANDDES":            {8, md5AndDES},
	"PBEWITHSHA1ANDDESEDE":        {8, sha1AndTripleDES},
	"PBEWITHHMACSHA256ANDAES_256": hmacAndAES(sha256.New),
	"PBEWITHHMACSHA512ANDAES_256": hmacAndAES(sha512.New),
}

func (j jasypt) decrypt(value string) (string, bool) {
	a := algorithms[strings.ToUpper(j.algorithm)]
	data, err := base64.StdEncoding.DecodeString(value)
	if err != nil || len(data) <= a.headerBytes {
		return "", false
	}
	block, iv, err := a.derive(j.password, data[:a.headerBytes], j.iterations)
	text := data[a.headerBytes:]
	if err != nil || len(text)%block.BlockSize() != 0 {
		return "", false
	}
	cipher.NewCBCDecrypter(block, iv).CryptBlocks(text, text)
	pad := text[len(text)-1]
	text, padded := bytes.CutSuffix(text, bytes.Repeat([]byte{pad}, int(pad)))
	return string(text), padded && pad >= 1 && int(pad) <= block.BlockSize() && utf8.Valid(text)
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
func hmacAndAES(h func() hash.Hash) algorithm {
	derive := func(password string, header []byte, iterations int) (cipher.Block, []byte, error) {
		key, err := pbkdf2.Key(h, password, header[:aes.BlockSize], iterations, 32)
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
	const v = sha1.BlockSize
	var wide []byte
	for _, unit := range utf16.Encode([]rune(password + "\x00")) {
		wide = binary.BigEndian.AppendUint16(wide, unit)
	}
	fill := func(b []byte) []byte { return bytes.Repeat(b, v)[:(len(b)+v-1)/v*v] }
	derive := func(purpose byte, size int) (out []byte) {
		input := slices.Concat(fill(salt), fill(wide))
		for len(out) < size {
			sum := sha1.Sum(slices.Concat(fill([]byte{purpose}), input))
			for range iterations - 1 {
				sum = sha1.Sum(sum[:])
			}
			out = append(out, sum[:]...)
			addend := fill(sum[:])
			for block := range slices.Chunk(input, v) {
				carry := 1
				for i := v - 1; i >= 0; i-- {
					carry += int(block[i]) + int(addend[i])
					block[i], carry = byte(carry), carry>>8
				}
			}
		}
		return out[:size]
	}
	block, err := des.NewTripleDESCipher(derive(1, 3*des.BlockSize))
	return block, derive(2, des.BlockSize), err
}
