// Package jetty reads the two formats in which ActiveMQ's web server, Jetty, keeps secrets: the
// users of jetty-realm.properties, and passwords that are obfuscated with OBF:.
package jetty

import (
	"crypto/md5"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/hex"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/base/advice"
	"hopwire/internal/base/charset"
	"hopwire/internal/java/properties"
)

// Realm is the content of a jetty-realm.properties, whose lines are NAME: PASSWORD[, ROLE...].
type Realm struct {
	users map[string]user
	// Problems has an error for each user who cannot log in. None contains a password.
	Problems []error
}

type user struct {
	secret [sha256.Size]byte // of the password, or of its MD5 digest or Unix hash
	md5    bool
	crypt  bool
	salt   [2]byte // of the Unix hash
	roles  []string
}

// maxProblems limits Realm.Problems.
const maxProblems = 10

// ParseRealm parses a jetty-realm.properties file. It fails if no user in it could log in.
func ParseRealm(data []byte) (*Realm, error) {
	if strings.ContainsRune(charset.Text(data), 0) {
		return nil, advice.New("the file has NUL bytes, as in UTF-16", "save it as UTF-8")
	}
	r := &Realm{users: map[string]user{}}
	file := properties.ReadLists(data)
	for _, e := range file.Invalid[:min(len(file.Invalid), maxProblems)] {
		r.Problems = append(r.Problems, advice.New(fmt.Sprintf(
			"line %d is not valid UTF-8, so its user cannot log in", e.Line), charset.SaveAsUTF8))
	}
	lines := file.Values
	for _, name := range slices.Sorted(maps.Keys(lines)) {
		switch u, err := parseUser(lines[name]); {
		case err == nil:
			r.users[name] = u.withExactStockPassword(name)
		case len(r.Problems) == maxProblems:
		case strings.TrimSpace(lines[name]) == "": // the name may be a line with a password in it
			r.Problems = append(r.Problems,
				advice.New("a line has no password", "write NAME: PASSWORD, ROLE"))
		default:
			r.Problems = append(r.Problems, fmt.Errorf("user %.100q cannot log in: %w", name, err))
		}
	}
	switch {
	case len(r.users) > 0:
		return r, nil
	case len(r.Problems) > 0:
		return nil, r.Problems[0]
	}
	return nil, advice.New("the file has no user", "write NAME: PASSWORD, ROLE")
}

func parseUser(line string) (u user, err error) {
	line = strings.TrimSpace(line)
	if len(line) > 1 && line[0] == '"' && line[len(line)-1] == '"' && strings.Contains(line, ",") {
		return u, advice.New("the quotes would be part of the password and the role", "remove them")
	}
	password, roles, _ := strings.Cut(line, ",")
	for role := range strings.SplitSeq(roles, ",") {
		if role = strings.TrimSpace(role); role != "" {
			u.roles = append(u.roles, role)
		}
	}
	password = strings.TrimSpace(password)
	switch kind, rest, found := strings.Cut(password, ":"); {
	case password == "":
		err = advice.New("the password is empty", "set one")
	case found && kind == "MD5":
		digest, invalid := hex.DecodeString(rest)
		password, u.md5 = string(digest), true
		if invalid != nil || len(digest) != md5.Size {
			err = advice.New("the password is invalid", "MD5: takes 32 hexadecimal digits")
		}
	case found && kind == "CRYPT":
		password, u.crypt = rest, true
		copy(u.salt[:], rest)
		if len(rest) != cryptLength {
			err = advice.New("the password is invalid", "CRYPT: takes 13 characters")
		}
	case found && kind == "MD":
		err = advice.New(kind+": passwords are not supported", "use MD5:, OBF: or plain text")
	default:
		password, err = Deobfuscate(password)
	}
	u.secret = sha256.Sum256([]byte(password))
	return u, err
}

// Check returns a user's roles if the password is right. Its time depends on neither.
func (r *Realm) Check(name, password string) (roles []string, ok bool) {
	u, known := r.users[name]
	matches := u.hasSecret(password)
	// Jetty hashes the bytes of ISO 8859-1, and a tool such as md5sum those of UTF-8.
	matchesAsInJetty := u.hasSecret(charset.ToLatin1(password)) && (u.md5 || u.crypt)
	if !known || (!matches && !matchesAsInJetty) {
		return nil, false
	}
	return u.roles, true
}

// hasSecret reports whether the bytes of a password are the user's password, or have its hash.
func (u user) hasSecret(password string) bool {
	digest := md5.Sum([]byte(password))
	hash := unixCrypt(password, u.salt)
	switch {
	case u.md5:
		password = string(digest[:])
	case u.crypt:
		password = hash
	}
	given := sha256.Sum256([]byte(password))
	return subtle.ConstantTimeCompare(given[:], u.secret[:]) == 1
}

// stockLogins are the users and passwords in the files that ActiveMQ and Karaf ship.
var stockLogins = [][2]string{{"admin", "admin"}, {"admin", "activemq"}, {"guest", "password"},
	{"karaf", "karaf"}, {"system", "manager"}, {"user", "user"}, {"user", "password"}}

// IsStock reports whether a login is one that everybody knows.
func IsStock(name, password string) bool {
	return slices.Contains(stockLogins, [2]string{name, password})
}

// withExactStockPassword replaces the Unix hash of a stock password by that password. Many texts
// have the same hash, such as "admin" with a NUL after it, and IsStock knows only one of them.
func (u user) withExactStockPassword(name string) user {
	for _, login := range stockLogins {
		if u.crypt && login[0] == name &&
			u.secret == sha256.Sum256([]byte(unixCrypt(login[1], u.salt))) {
			return user{secret: sha256.Sum256([]byte(login[1])), roles: u.roles}
		}
	}
	return u
}

// Roles returns the roles of each user who can log in. The caller must not modify the lists.
func (r *Realm) Roles() map[string][]string {
	roles := make(map[string][]string, len(r.users))
	for name, u := range r.users {
		roles[name] = u.roles
	}
	return roles
}

// StockUsers returns the users who have a stock password.
func (r *Realm) StockUsers() (names []string) {
	for _, login := range stockLogins {
		if _, ok := r.Check(login[0], login[1]); ok {
			names = append(names, login[0])
		}
	}
	return names
}

// Deobfuscate returns the password in OBF:TEXT. Any other password is returned unchanged.
func Deobfuscate(password string) (string, error) {
	text, obfuscated := strings.CutPrefix(password, "OBF:")
	if !obfuscated {
		return password, nil
	}
	// Each byte is a number of four digits in base 36, which mixes it with its mirror image in the
	// password. U marks a pair in which one is not ASCII.
	var out []byte
	for len(out) == 0 || text != "" {
		rest, wide := strings.CutPrefix(text, "U")
		n, err := strconv.ParseUint(rest[:min(4, len(rest))], 36, 32)
		switch {
		case err != nil || len(rest) < 4:
			return "", advice.New("the OBF: password is damaged", "generate it again")
		case wide:
			out = append(out, byte(n>>8))
		default:
			out = append(out, byte((n>>8+n&0xff-254)/2))
		}
		text = rest[4:]
	}
	return string(out), nil
}
