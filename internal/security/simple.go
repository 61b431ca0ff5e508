package security

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"slices"
	"sync/atomic"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

// User is an <authenticationUser>.
type User struct {
	Name     string
	Password string
	Groups   []string
}

// SimpleOptions are the settings of a simpleAuthenticationPlugin.
type SimpleOptions struct {
	Users []User
	// AnonymousAccessAllowed admits clients that send neither a user name nor a password. The default
	// is false.
	AnonymousAccessAllowed bool
	AnonymousUser          string // default "anonymous"
	AnonymousGroup         string // default "anonymous"
}

// Simple implements broker.Authenticator for a list of users. It keeps only a salted hash of
// each password, so a memory dump does not reveal the passwords, although the configuration file
// still does.
type Simple struct{ current atomic.Pointer[userTable] }

type userTable struct {
	users map[string]entry
	// nobody is checked for unknown names, so that timing does not reveal which users exist.
	nobody    entry
	anonymous *message.Principal
}

type entry struct {
	salt      [sha256.Size]byte
	hash      [sha256.Size]byte
	principal message.Principal
}

// NewSimple returns an authenticator. An empty or duplicate user name is an error.
func NewSimple(o SimpleOptions) (*Simple, error) {
	s := &userTable{users: make(map[string]entry, len(o.Users))}
	for _, u := range o.Users {
		if u.Name == "" {
			return nil, message.Errorf(message.Protocol,
				"simpleAuthenticationPlugin: an authenticationUser has no username")
		}
		if _, twice := s.users[u.Name]; twice {
			return nil, message.Errorf(message.Duplicate,
				"simpleAuthenticationPlugin: the user %q is defined twice", u.Name)
		}
		s.users[u.Name] = newEntry(u)
	}
	s.nobody = newEntry(User{Password: rand.Text()})
	if o.AnonymousAccessAllowed {
		s.anonymous = &message.Principal{User: cmp.Or(o.AnonymousUser, "anonymous"),
			Groups: []string{cmp.Or(o.AnonymousGroup, "anonymous")}}
	}
	simple := new(Simple)
	simple.current.Store(s)
	return simple, nil
}

// Replace takes over the users of another authenticator. It may be called during logins.
func (s *Simple) Replace(with *Simple) { s.current.Store(with.current.Load()) }

// saltSeed gives a user the same salt after each reload, so that the hashes show whether the
// password has changed.
var saltSeed = rand.Text()

func newEntry(u User) entry {
	e := entry{principal: message.Principal{User: u.Name, Groups: slices.Clone(u.Groups)}}
	e.salt = sha256.Sum256([]byte(saltSeed + u.Name))
	e.hash = e.digest(u.Password)
	return e
}

func (e *entry) digest(password string) [sha256.Size]byte {
	return sha256.Sum256(append(e.salt[:], password...))
}

// Authenticate returns the user's principal, or an error of kind Denied with ActiveMQ's message. An
// unknown name and a wrong password return the same error and take the same time.
func (s *Simple) Authenticate(l access.Login) (message.Principal, error) {
	t, name := s.current.Load(), l.UserName
	if t.anonymous != nil && name == "" && l.Password == "" {
		return s.watched(name, *t.anonymous), nil
	}
	e, known := t.users[name]
	if !known {
		e = t.nobody
	}
	got := e.digest(l.Password)
	if subtle.ConstantTimeCompare(got[:], e.hash[:]) == 1 && known {
		p := s.watched(name, e.principal)
		p.PasswordChanged = func() bool { return s.current.Load().users[name].hash != got }
		return p, nil
	}
	return message.Principal{}, access.InvalidLogin(name, nil)
}

// watched lets a principal notice that Replace has removed its user or one of its groups. name is
// "" for the anonymous user.
func (s *Simple) watched(name string, p message.Principal) message.Principal {
	p.Outdated = func() bool {
		t := s.current.Load()
		now := t.anonymous
		if e, known := t.users[name]; known {
			now = &e.principal
		} else if name != "" {
			return true
		}
		return now == nil || LostGroup(p.Groups, now.Groups)
	}
	return p
}

// IsOutdated reports whether a user who has logged in earlier has been removed or has left a group.
func (s *Simple) IsOutdated(p message.Principal) bool {
	name := p.User
	if _, known := s.current.Load().users[name]; !known {
		if anonymous := s.current.Load().anonymous; anonymous != nil && anonymous.User == name {
			name = ""
		}
	}
	return s.watched(name, p).Outdated()
}

// LostGroup reports whether one of a user's earlier groups is not among the current ones. The
// group "*" only stands in for having none.
func LostGroup(earlier, current []string) bool {
	return slices.ContainsFunc(earlier, func(g string) bool {
		return !slices.Contains(current, g) && (g != "*" || len(current) == 0)
	})
}
