package jaas

import (
	"context"
	"crypto/md5"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"hash"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/security"
)

const (
	karafGroupPrefix = "_g_:"
	karafHashMarker  = "{CRYPT}" // before and after a hashed password
)

// karafModule is Apache Karaf's PropertiesLoginModule. Karaf's roles become groups.
type karafModule struct{ users *file[map[string]karafUser] }

type karafUser struct {
	newHash func() hash.Hash
	digest  []byte
	roles   []string
}

func (m karafModule) login(_ context.Context, c credentials) (identity, error) {
	users, err := m.users.get()
	if err != nil {
		return identity{}, err
	}
	name := c.user
	u, known := users[name]
	if !known {
		u.newHash = sha256.New // an unknown user takes as long as a known one
	}
	h := u.newHash()
	h.Write([]byte(c.password))
	switch matches := subtle.ConstantTimeCompare(h.Sum(nil), u.digest) == 1; {
	case name == "":
		return identity{}, errNoUserName
	case !known:
		return identity{}, fmt.Errorf("%s has no such user", m.users.path)
	case !matches:
		return identity{}, errWrongPassword
	}
	return identity{name: name, groups: u.roles, outdated: func() bool {
		users, readable := m.users.loaded()
		now, known := users[name]
		return readable && (!known || security.LostGroup(u.roles, now.roles))
	}, passwordChanged: func() bool {
		users, readable := m.users.loaded()
		now := users[name].digest
		// Digests of different algorithms do not show whether the password is the same.
		return readable && len(now) == len(u.digest) && !slices.Equal(now, u.digest)
	}}, nil
}

// maxKarafRoles limits the roles of all users together, which groups multiply.
const maxKarafRoles = 1_000_000

// parseKarafUsers reads lines of the forms user=password,role,_g_:group and _g_\:group=group,role.
// The first item of a group stands in the place of a password, and is not a role.
func parseKarafUsers(values map[string]string, warn warnFunc) map[string]karafUser {
	users, total := map[string]karafUser{}, 0
	for _, name := range slices.Sorted(maps.Keys(values)) {
		if strings.HasPrefix(name, karafGroupPrefix) {
			continue
		}
		password, items, _ := strings.Cut(values[name], ",")
		u, ok := karafPassword(password)
		if !ok {
			warn("the password of "+quote(name)+" is empty, a placeholder or an unknown kind of hash",
				"the user cannot log in", "write it as text, or as {CRYPT}SHA-256 in hex{CRYPT}")
			continue
		}
		for item := range strings.SplitSeq(items, ",") {
			if item = strings.TrimSpace(item); strings.HasPrefix(item, karafGroupPrefix) {
				_, item, _ = strings.Cut(values[item], ",")
			}
			for role := range strings.SplitSeq(item, ",") {
				if total++; total > maxKarafRoles {
					warn(fmt.Sprintf("the users have more than %d roles together", maxKarafRoles),
						quote(name)+" and the users after it cannot log in", "use fewer roles")
					return users
				}
				if role = strings.TrimSpace(role); role != "" {
					u.roles = append(u.roles, role)
				}
			}
		}
		users[name] = u
	}
	return users
}

// karafPassword reads a password in plain text, or an unsalted hash in hex or base64. Karaf has the
// algorithm in another file, but the length of the hash reveals it.
func karafPassword(text string) (_ karafUser, ok bool) {
	hashed, isHash := strings.CutPrefix(text, karafHashMarker)
	if !isHash {
		sum := sha256.Sum256([]byte(text))
		// Karaf would replace ${...}. As text it would be a password that anyone can guess.
		return karafUser{newHash: sha256.New, digest: sum[:]}, text != "" && !strings.Contains(text, "${")
	}
	hashed = strings.TrimSuffix(strings.TrimSpace(hashed), karafHashMarker)
	digest, err := hex.DecodeString(hashed)
	if err != nil {
		digest, err = base64.StdEncoding.DecodeString(hashed)
	}
	newHash := map[int]func() hash.Hash{md5.Size: md5.New, sha1.Size: sha1.New,
		sha256.Size: sha256.New, sha512.Size384: sha512.New384, sha512.Size: sha512.New}[len(digest)]
	return karafUser{newHash: newHash, digest: digest}, err == nil && newHash != nil
}
