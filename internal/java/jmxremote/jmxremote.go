// Package jmxremote reads the password file and the access file of Java's JMX agent, which ActiveMQ
// calls jmx.password and jmx.access.
package jmxremote

import (
	"crypto/rand"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha3"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"hash"
	"maps"
	"slices"
	"strings"
	"unicode/utf8"

	"hopwire/internal/base/charset"
	"hopwire/internal/java/properties"
)

// The levels of an access file.
const (
	ReadOnly  = "readonly"
	ReadWrite = "readwrite"
)

const defaultAlgorithm = "SHA3-512"

// maxProblems limits Users.Problems.
const maxProblems = 10

// Users are the users who have both a password and an access level.
type Users struct {
	users map[string][]user // one for each reading of the user's line
	// Problems has an error for each user who cannot log in. None contains a password.
	Problems []error
}

type user struct {
	algorithm    string
	salt, digest []byte
	level        string
}

// Parse parses the two files. Without an access file, which nil stands for, every user may write.
// It fails if no user could log in.
//
// Java 8 reads the password file as properties, in which a backslash is an escape. Java 10 and
// later split each line at white space. A password is accepted in either reading.
func Parse(passwordFile, accessFile []byte) (*Users, error) {
	all := &Users{users: map[string][]user{}}
	passwords := all.read("password", passwordFile)
	levels := all.read("access", accessFile)
	add := func(name string, password []string) error {
		access := strings.Fields(levels[name])
		if accessFile == nil {
			access = []string{ReadWrite}
		}
		u, err := parseUser(password, access)
		if err == nil {
			all.users[name] = append(all.users[name], u)
		}
		return err
	}
	isContinued := false
	for line := range strings.Lines(charset.Text(passwordFile)) {
		words := strings.Fields(line)
		if !charset.IsUTF16(passwordFile) {
			for i, word := range words {
				words[i] = charset.Undeclared(word)
			}
		}
		isEntry := len(words) > 1 && !strings.ContainsAny(words[0][:1], "#!") && words[1] != `\`
		if isEntry {
			delete(all.users, words[0]) // the last line of a user counts
		}
		// In properties, = and : separate the name from the value. Elsewhere the readings agree.
		beginsWithSeparator := isEntry && len(words[1]) > 1 && strings.ContainsAny(words[1][:1], "=:")
		mayDiffer := isContinued || beginsWithSeparator || strings.Contains(line, `\`)
		if isEntry && mayDiffer && utf8.ValidString(strings.Join(words, " ")) {
			_ = add(words[0], words[1:]) // the other reading reports a mistake
		}
		isContinued = strings.HasSuffix(strings.TrimSpace(line), `\`)
	}
	for _, name := range slices.Sorted(maps.Keys(passwords)) {
		switch err := add(name, strings.Fields(passwords[name])); {
		case len(all.users[name]) > 0, len(all.Problems) >= maxProblems:
		case strings.TrimSpace(passwords[name]) == "": // the name may be a password
			all.Problems = append(all.Problems, err)
		default:
			all.Problems = append(all.Problems, fmt.Errorf("user %.100q cannot log in: %w", name, err))
		}
	}
	switch {
	case len(all.users) > 0:
		return all, nil
	case len(all.Problems) > 0:
		return nil, all.Problems[0]
	}
	return nil, errors.New("the file has no user; write NAME PASSWORD")
}

// read returns the valid entries of the password file or the access file, and notes the others.
func (all *Users) read(kind string, data []byte) map[string]string {
	file := properties.Read(data)
	for _, e := range file.Invalid[:min(len(file.Invalid), maxProblems/2)] {
		all.Problems = append(all.Problems, fmt.Errorf("line %d of the %s file is not valid UTF-8, so"+
			" its user cannot log in; %s", e.Line, kind, charset.SaveAsUTF8))
	}
	return file.Values
}

// parseUser takes the words after a user's name in each file. Since version 10, Java replaces each
// password in the file by a salt, a digest and the name of its algorithm.
func parseUser(password, access []string) (user, error) {
	u := user{algorithm: defaultAlgorithm}
	switch {
	case len(password) == 0:
		return u, errors.New("a line has no password; write NAME PASSWORD")
	case len(access) == 0 || access[0] != ReadOnly && access[0] != ReadWrite:
		return u, fmt.Errorf("the access file gives the user no level; add %s or %s there", ReadOnly,
			ReadWrite)
	}
	u.level = access[0]
	if len(password) == 1 {
		u.digest = u.digestOf(password[0])
		return u, nil
	}
	if len(password) > 2 {
		u.algorithm = strings.ToUpper(password[2])
	}
	var badSalt, badDigest error
	u.salt, badSalt = base64.StdEncoding.DecodeString(password[0])
	u.digest, badDigest = base64.StdEncoding.DecodeString(password[1])
	if h := newHash(u.algorithm); h == nil || badSalt != nil || badDigest != nil ||
		len(u.digest) != h.Size() {
		return u, errors.New("the password has a space, or is not a valid SHA hash; write it as one word")
	}
	return u, nil
}

// newHash returns nil for an unknown algorithm.
func newHash(algorithm string) hash.Hash {
	switch algorithm {
	case "SHA3-512":
		return sha3.New512()
	case "SHA3-384":
		return sha3.New384()
	case "SHA3-256":
		return sha3.New256()
	case "SHA-512":
		return sha512.New()
	case "SHA-384":
		return sha512.New384()
	case "SHA-256":
		return sha256.New()
	case "SHA-1":
		return sha1.New()
	}
	return nil
}

func (u user) digestOf(password string) []byte {
	h := newHash(u.algorithm)
	h.Write(u.salt)
	h.Write([]byte(password))
	return h.Sum(nil)
}

// Hash returns the form of a password in a password file that can stand for any characters.
func Hash(password string) string {
	u := user{algorithm: defaultAlgorithm, salt: []byte(rand.Text())}
	encode := base64.StdEncoding.EncodeToString
	return encode(u.salt) + " " + encode(u.digestOf(password)) + " " + u.algorithm
}

// Check returns a user's level if the password is right.
func (all *Users) Check(name, password string) (level string, ok bool) {
	readings := all.users[name]
	if readings == nil { // so that an unknown user takes as long as a known one
		readings = []user{{algorithm: defaultAlgorithm}}
	}
	for _, u := range readings {
		if subtle.ConstantTimeCompare(u.digestOf(password), u.digest) == 1 {
			return u.level, true
		}
	}
	return "", false
}
