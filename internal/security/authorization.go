package security

import (
	"slices"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Roles lists the groups that have a permission. The entry "*" matches every user who is in at
// least one group, even if that group is itself named "*", and every user of a JAAS login.
type Roles []string

func (r Roles) include(p *message.Principal, names []string) bool {
	return slices.ContainsFunc(names, func(g string) bool { return slices.Contains(r, g) }) ||
		len(p.Groups)+len(p.Names) > 0 && slices.Contains(r, "*")
}

// Permissions lists the groups that may read, write, and create or remove a destination.
type Permissions struct {
	Read, Write, Admin Roles
	OfUsers            bool // the roles are the Names of users, not groups
	// Users has more permissions by user name, for a directory's entry that lists both. It may be nil.
	Users *Permissions
}

// Grant gives a permission to a group or a user.
func (r *Permissions) Grant(perm access.Permission, name string, isUser bool) {
	if isUser {
		if r.Users == nil {
			r.Users = &Permissions{OfUsers: true}
		}
		r = r.Users
	}
	*r.list(perm) = append(r.of(perm), name)
}

// Revoke takes a permission from everybody.
func (r *Permissions) Revoke(perm access.Permission) {
	for ; r != nil; r = r.Users {
		*r.list(perm) = nil
	}
}

func (r *Permissions) list(perm access.Permission) *Roles {
	return [...]*Roles{access.Read: &r.Read, access.Write: &r.Write, access.Admin: &r.Admin}[perm]
}

func (r *Permissions) of(perm access.Permission) Roles { return *r.list(perm) }

func (r *Permissions) grant(p *message.Principal, perm access.Permission) bool {
	if r.OfUsers {
		return r.of(perm).include(p, p.Names)
	}
	return r.of(perm).include(p, p.Groups) || r.Users != nil && r.Users.grant(p, perm)
}

// Entry is an <authorizationEntry>. It grants permissions to the destinations that match a pattern,
// or any member of a composite. The destination may contain the user's name (peruser.go).
type Entry struct {
	Destination message.Destination
	Permissions
	// Literal means that the name is no pattern and that its case is ignored, as in a DN.
	Literal bool
}

// Map is an <authorizationMap>. The permissions to a destination are the union of all matching
// entries and Default; a user whose groups appear in none of them is denied. The zero value denies
// everything except access to temporary destinations. A Map must not be modified after its first
// use.
type Map struct {
	Entries []Entry
	Default *Permissions
	// Temp holds the permissions to temporary destinations. If it is nil, every user has all of them.
	Temp *Permissions

	index *index // may be nil
}

// May implements broker.Authorizer.
func (m *Map) May(p *message.Principal, perm access.Permission, d message.Destination) bool {
	if d.IsTemp() {
		return m.Temp == nil || m.Temp.grant(p, perm)
	}
	for e := range m.candidates(d) {
		if e.appliesFor(p, d) && e.grant(p, perm) {
			return true
		}
	}
	return m.Default != nil && m.Default.grant(p, perm)
}

// Groups implements broker.Authorizer.
func (m *Map) Groups(perm access.Permission, d message.Destination) (out []string) {
	from := func(r *Permissions) {
		if r != nil {
			out = append(out, r.of(perm)...)
		}
		if r != nil && r.Users != nil {
			for _, user := range r.Users.of(perm) {
				out = append(out, user+" (a user)")
			}
		}
	}
	if d.IsTemp() {
		from(m.Temp)
	} else {
		for e := range m.candidates(d) {
			if e.covers(d) {
				from(&e.Permissions)
			} else if e.isPerUser() && applies(e.named("*"), d) {
				for _, group := range e.of(perm) {
					out = append(out, group+" (only the user in the name)")
				}
			}
		}
		from(m.Default)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// Readable implements broker.Authorizer.
func (m *Map) Readable(p *message.Principal) []message.Destination {
	return m.Granted(p, access.Read)
}

// Granted is like Readable for any permission.
func (m *Map) Granted(p *message.Principal, perm access.Permission) (out []message.Destination) {
	if m.Default != nil && m.Default.grant(p, perm) {
		return []message.Destination{{Kind: message.Topic, Name: ">"}}
	}
	for i := range m.Entries {
		e := &m.Entries[i]
		if e.Literal && strings.ContainsAny(e.Destination.Name, "*>,") {
			continue // the caller would take it for a pattern
		}
		if e.grant(p, perm) {
			for _, d := range e.destinationsFor(p) {
				out = append(out, d.Split()...)
			}
		}
	}
	return out
}

var _ access.Surveyor = (*Map)(nil)

// AllMayCreate implements access.Surveyor, for a destination that is not temporary. Permissions
// only add up, so it is enough to try the users who have a single role.
func (m *Map) AllMayCreate(perm access.Permission, d message.Destination) bool {
	users := m.Default.weakestUsers(perm, "")
	for e := range m.candidates(d) {
		if e.isPerUser() {
			for _, name := range e.usersIn(d) {
				users = append(users, e.weakestUsers(perm, name)...)
			}
		} else if e.covers(d) {
			users = append(users, e.weakestUsers(perm, "")...)
		}
	}
	return !slices.ContainsFunc(users, func(p *message.Principal) bool {
		return m.May(p, perm, d) && !m.May(p, access.Admin, d)
	})
}

// weakestUsers returns, for each role that has a permission, a user with only that role. name is
// that of a group's member. r may be nil.
func (r *Permissions) weakestUsers(p access.Permission, name string) (users []*message.Principal) {
	for ; r != nil; r = r.Users {
		for _, role := range r.of(p) {
			if r.OfUsers && role != "*" {
				users = append(users, &message.Principal{Names: []string{role, name}})
			} else {
				users = append(users, &message.Principal{User: name, Groups: []string{role}})
			}
		}
	}
	return users
}

// KeepsReaders reports whether m certainly grants every read permission that an older map granted.
func (m *Map) KeepsReaders(old *Map) bool {
	kept := m.readGrants()
	for g := range old.readGrants() {
		if !kept[g] {
			return false
		}
	}
	return m.Temp == nil || old.Temp != nil
}

// readGrant is one name in the read attribute of an entry. The default entry has no destination.
type readGrant struct {
	destination message.Destination
	role        string
	ofUser      bool
}

func (m *Map) readGrants() map[readGrant]bool {
	grants := map[readGrant]bool{}
	add := func(d message.Destination, r *Permissions) {
		for ; r != nil; r = r.Users {
			for _, role := range r.Read {
				grants[readGrant{d, role, r.OfUsers}] = true
			}
		}
	}
	for i := range m.Entries {
		add(m.Entries[i].Destination, &m.Entries[i].Permissions)
	}
	add(message.Destination{}, m.Default)
	add(message.Destination{Kind: message.TempQueue}, m.Temp)
	return grants
}

// appliesFor reports whether the entry covers d for a user.
func (e *Entry) appliesFor(p *message.Principal, d message.Destination) bool {
	if !e.isPerUser() {
		return e.covers(d)
	}
	return slices.ContainsFunc(e.destinationsFor(p), func(own message.Destination) bool {
		return applies(own, d)
	})
}

// covers reports whether the entry's destination, as it is written, covers d.
func (e *Entry) covers(d message.Destination) bool {
	if e.Literal {
		return e.Destination.Kind == d.Kind && strings.EqualFold(e.Destination.Name, d.Name)
	}
	return applies(e.Destination, d)
}

// applies reports whether an entry's pattern covers d, which may itself be a consumer's pattern.
// As in ActiveMQ, a "*" in d matches any element of the entry's name. Delivery to such a consumer
// is then authorized separately for each destination.
func applies(entry, d message.Destination) bool {
	if entry.IsComposite() {
		return slices.ContainsFunc(entry.Split(), func(e message.Destination) bool {
			return applies(e, d)
		})
	}
	if policy.Matches(entry, d) {
		return true
	}
	return entry.Kind == d.Kind && strings.Contains(d.Name, "*") &&
		elementsMatch(strings.Split(entry.Name, "."), strings.Split(d.Name, "."))
}

func elementsMatch(entry, name []string) bool {
	for i, e := range entry {
		switch {
		case e == ">":
			return true
		case i == len(name), e != "*" && name[i] != "*" && e != name[i]:
			return false
		}
	}
	return len(entry) == len(name)
}
