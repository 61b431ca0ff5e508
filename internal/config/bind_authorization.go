package config

import (
	"fmt"
	"slices"
	"strings"
)

// everybody is the wildcard group. It matches every user who has a group, and at compatibility
// level 6 also users without one.
const everybody = "*"

// The Java classes of the names in an authorization entry.
const (
	groupPrincipal = "org.apache.activemq.jaas.GroupPrincipal"
	userPrincipal  = "org.apache.activemq.jaas.UserPrincipal"
	karafPrincipal = "org.apache.karaf.jaas.boot.principal.RolePrincipal"
)

// security binds the plugins for authentication and authorization.
func (b *builder) security(n *bean, out *Broker) {
	b.authentication(n, out)
	for _, p := range n.many("plugins") {
		switch {
		case p.el.Name != "authorizationPlugin":
		case out.Authorization == nil:
			out.Authorization = b.authorization(p, out.JAAS != nil)
		default:
			b.Notice(p.pos, Restricting, Unserved, "a second <%s> restricts access and is not supported",
				p.el.Name).So("only the first one would be enforced").Fix("merge them into one")
		}
	}
	b.checkAuthorization(n, out)
}

// authorization binds <authorizationPlugin>. Other kinds of map were already reported as not
// supported.
func (b *builder) authorization(n *bean, jaas bool) *Authorization {
	m := n.one("map")
	if m == nil && !n.foreign["map"] {
		b.Problem(n.pos, "<authorizationPlugin> has no <map>").Fix("add <map> with an <authorizationMap>")
	}
	if m != nil && strings.HasSuffix(m.el.Name, "DAPAuthorizationMap") {
		return &Authorization{Pos: n.pos, LDAP: b.ldapPermissions(m, jaas)}
	}
	if m == nil || m.el.Name != "authorizationMap" {
		return nil
	}
	out := &Authorization{Pos: n.pos}
	for _, e := range slices.Concat(m.many("authorizationEntries"), m.many("entries")) {
		if !e.has("topic") && (e.has("tempQueue") || e.has("tempTopic")) {
			b.Risk(e.pos, "<authorizationEntry> is for temporary destinations").
				So("it has no effect, as in ActiveMQ").Fix("use <tempDestinationAuthorizationEntry>")
			continue
		}
		out.Entries = append(out.Entries, AuthorizationEntry{b.subject(e), *b.permissions(e, jaas)})
	}
	if d := m.one("defaultEntry"); d != nil {
		out.Default = b.permissions(d, jaas)
	}
	if t := m.one("tempDestinationAuthorizationEntry"); t != nil {
		out.Temp = b.permissions(t, jaas)
	}
	return out
}

// checkAuthorization reports permissions that no user can have, because there is no authentication
// or a group is empty.
func (b *builder) checkAuthorization(n *bean, out *Broker) {
	switch {
	case out.Authorization == nil || out.JAAS != nil:
	case out.Auth != nil:
		b.emptyGroups(n, out.Auth)
	default:
		b.Risk(out.Authorization.Pos, "<authorizationPlugin> is used without an authentication plugin").
			So("no client is authenticated, so every client is denied everything").
			Fix("list the users in <simpleAuthenticationPlugin>")
	}
}

// maxGroupsListed limits the existing groups that a warning lists.
const maxGroupsListed = 10

// maxCompared is the most groups among which a correction for a typo is searched.
const maxCompared = 1000

// emptyGroups warns once about each group that has a permission but no member.
func (b *builder) emptyGroups(n *bean, users *SimpleAuth) {
	var have []string
	if users.Anonymous {
		have = append(have, users.AnonymousGroup)
	}
	for _, u := range users.Users {
		have = append(have, u.Groups...)
	}
	have = slices.DeleteFunc(have, func(g string) bool { return g == everybody })
	slices.Sort(have)
	have = slices.Compact(have)
	reported := map[string]bool{}
	for _, g := range grantedGroups(n) {
		if _, is := slices.BinarySearch(have, g.text); is || g.text == everybody || reported[g.text] {
			continue
		}
		reported[g.text] = true
		fix := "add a user to it"
		switch {
		case len(have) > maxGroupsListed:
			fix += fmt.Sprintf(", or use one of %s and %d others", strings.Join(have[:maxGroupsListed],
				", "),
				len(have)-maxGroupsListed)
		case len(have) > 0:
			fix += ", or use one of " + strings.Join(have, ", ")
		}
		if len(have) <= maxCompared {
			fix = b.suggest(g.text, have, fix)
		}
		b.Risk(g.pos, "no user of <simpleAuthenticationPlugin> is in group %s", g.text).
			So("nobody gets the group's permissions").Fix("%s", fix)
	}
}

// permissions binds the names of each permission. As in ActiveMQ, they match only principals of the
// entry's groupClass, and the users of a simpleAuthenticationPlugin have only groups.
func (b *builder) permissions(n *bean, jaas bool) *Permissions {
	matches := b.groupClassMatches(n, jaas)
	return &Permissions{Read: roles(n, "read", matches), Write: roles(n, "write", matches),
		Admin: roles(n, "admin", matches), OfUsers: matches && n.text("groupClass") == userPrincipal}
}

// groupClassMatches reports whether any user can have a principal of an element's groupClass.
func (b *builder) groupClassMatches(n *bean, jaas bool) bool {
	class := n.text("groupClass")
	matches := class == groupPrincipal || jaas && (class == userPrincipal || class == karafPrincipal)
	if !matches {
		users := "<simpleAuthenticationPlugin>"
		if jaas {
			users = "a login module"
		}
		b.Risk(n.at("groupClass"), "groupClass on <%s> is %s", n.el.Name, class).
			So("the entry matches no user of %s", users).
			Fix("if its names are groups, set groupClass to %s", groupPrincipal)
	}
	return matches
}

// roles returns the names to which an entry grants a permission. If its groupClass matches no user,
// only the wildcard counts.
func roles(n *bean, perm string, classMatches bool) (names []string) {
	for _, name := range n.list(perm) {
		if name == everybody || classMatches {
			names = append(names, name)
		}
	}
	return names
}

// grantedGroups returns the groups that a broker's authorizationMap names, with their positions.
func grantedGroups(n *bean) (out []setting) {
	for _, p := range n.many("plugins") {
		if p.el.Name != "authorizationPlugin" {
			continue
		}
		m := p.one("map")
		if m == nil || m.el.Name != "authorizationMap" {
			continue
		}
		for _, list := range []string{"authorizationEntries", "entries", "defaultEntry",
			"tempDestinationAuthorizationEntry"} {
			for _, e := range m.many(list) {
				out = append(out, groupsOfEntry(e)...)
			}
		}
	}
	return out
}

// groupsOfEntry returns the groups that one entry names, with their positions.
func groupsOfEntry(n *bean) (out []setting) {
	for _, perm := range []string{"read", "write", "admin"} {
		for _, name := range roles(n, perm, n.text("groupClass") == groupPrincipal) {
			out = append(out, setting{text: name, pos: n.at(perm)})
		}
	}
	return out
}
