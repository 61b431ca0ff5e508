package jaas

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/java/jasypt"
	"hopwire/internal/java/properties"
	"hopwire/internal/security"
)

var (
	errNoUserName    = errors.New("there is no user name")
	errWrongPassword = errors.New("the password is wrong")
)

// propertiesModule is ActiveMQ's PropertiesLoginModule.
type propertiesModule struct {
	users  *file[passwords]
	groups *file[memberships]
}

// passwords has the hash of each user's password, so that all comparisons take the same time.
type passwords map[string][sha256.Size]byte

// memberships has the groups of each user.
type memberships map[string][]string

func (m propertiesModule) login(_ context.Context, c credentials) (identity, error) {
	users, err := m.users.get()
	if err != nil {
		return identity{}, err
	}
	all, err := m.groups.get()
	if err != nil {
		return identity{}, err
	}
	want, known := users[c.user]
	got := sha256.Sum256([]byte(c.password))
	switch matches := subtle.ConstantTimeCompare(got[:], want[:]) == 1; {
	case c.user == "":
		return identity{}, errNoUserName
	case !known:
		return identity{}, fmt.Errorf("%s has no such user", m.users.path)
	case !matches:
		return identity{}, errWrongPassword
	}
	user, groups := c.user, all[c.user]
	return identity{name: user, groups: groups, outdated: func() bool {
		users, readable := m.users.loaded()
		_, known := users[user]
		return readable && !known || leftGroup(m.groups, user, groups)
	}, passwordChanged: func() bool {
		users, readable := m.users.loaded()
		return readable && users[user] != want
	}}, nil
}

// leftGroup reports whether a user is no longer in one of the groups.
func leftGroup(f *file[memberships], user string, groups []string) bool {
	now, readable := f.loaded()
	return readable && security.LostGroup(groups, now[user])
}

// parsePasswords reads lines of the form user=password.
func parsePasswords(values map[string]string, warn warnFunc) passwords {
	users := passwords{}
	if len(values) == 0 {
		warn("the file has no user", moduleFails, "add a line user=password for each user")
	}
	for _, user := range slices.Sorted(maps.Keys(values)) {
		password := values[user]
		users[user] = sha256.Sum256([]byte(password))
		switch _, encrypted := jasypt.Encrypted(password); {
		case password == "":
			warn("user "+quote(user)+" has an empty password", "anyone can log in as that user",
				"set a password, or remove the line")
		case encrypted:
			warn("the password of "+quote(user)+" is ENC(...), but the module does not decrypt",
				"the encrypted text itself is the password, as in ActiveMQ",
				"add decrypt=true to the module in login.config")
		case properties.EndsInBlank(password):
			warn("the password of "+quote(user)+" ends in a blank",
				"the blank is part of the password, as in ActiveMQ", "remove it")
		}
	}
	return users
}

// parseGroups reads lines of the form group=user,user. ActiveMQ does not trim the names, and doing
// so here would give users permissions that they do not have there.
func parseGroups(values map[string]string, warn warnFunc) memberships {
	groups := memberships{}
	for _, group := range slices.Sorted(maps.Keys(values)) {
		for user := range strings.SplitSeq(values[group], ",") {
			groups[user] = append(groups[user], group)
			if name := strings.TrimSpace(user); name != user && name != "" {
				warn("group "+quote(group)+" has a blank beside the name "+quote(name),
					"that user is not in the group, as in ActiveMQ", "remove the blank")
			}
		}
	}
	return groups
}
