package config

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/config/schema"
)

// everybody is the wildcard group. It matches every user who has a group, and at compatibility
// level 6 also users without one.
const everybody = "*"

// groupPrincipal is the Java class of groups.
const groupPrincipal = "org.apache.activemq.jaas.GroupPrincipal"

// authorization binds <authorizationPlugin>. Other kinds of map were already reported as not
// supported.
func (b *builder) authorization(n *bean) *Authorization {
	m := n.one("map")
	if m == nil && !n.foreign["map"] {
		b.Problem(n.pos, "<authorizationPlugin> has no <map>").Fix("add <map> with an <authorizationMap>")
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
		out.Entries = append(out.Entries, AuthorizationEntry{b.subject(e), *b.rights(e)})
	}
	if d := m.one("defaultEntry"); d != nil {
		out.Default = b.rights(d)
	}
	if t := m.one("tempDestinationAuthorizationEntry"); t != nil {
		out.Temp = b.rights(t)
	}
	return out
}

// checkAuthorization reports rights that no user can have, because there is no supported
// authentication or a group is empty.
func (b *builder) checkAuthorization(n *bean, out *Broker) {
	if out.Authorization == nil {
		return
	}
	if out.Auth != nil {
		b.emptyGroups(n, out.Auth)
		return
	}
	at := out.Authorization.Pos
	unsupported := func(p *bean) bool { return p.el.Status == schema.Restricts }
	if slices.ContainsFunc(n.many("plugins"), unsupported) {
		b.Notice(at, Restricting, Unserved, "<authorizationPlugin> restricts access and depends on an "+
			"authentication plugin that is not supported").So("its rights would not be enforced").
			Fix("list the users in <simpleAuthenticationPlugin>")
		out.Authorization = nil
		return
	}
	b.Risk(at, "<authorizationPlugin> is used without <simpleAuthenticationPlugin>").
		So("no client is authenticated, so every client is denied everything").
		Fix("list the users in <simpleAuthenticationPlugin>")
}

// maxGroupsListed limits the existing groups that a warning lists.
const maxGroupsListed = 10

// maxCompared is the most groups among which a correction for a typo is searched.
const maxCompared = 1000

// emptyGroups warns once about each group that has a right but no member.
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
			So("nobody gets the group's rights").Fix("%s", fix)
	}
}

// rights binds the groups of each right. Authenticated users have only group principals, so an
// entry with another groupClass matches no user, as in ActiveMQ.
func (b *builder) rights(n *bean) *Rights {
	class := n.text("groupClass")
	if class != groupPrincipal {
		b.Risk(n.at("groupClass"), "groupClass on <%s> is %s", n.el.Name, class).
			So("the entry matches no user of <simpleAuthenticationPlugin>").Fix("remove groupClass")
	}
	return &Rights{Read: roles(n, "read"), Write: roles(n, "write"), Admin: roles(n, "admin")}
}

// roles returns the groups to which an entry grants a right.
func roles(n *bean, right string) (names []string) {
	for name := range strings.SplitSeq(n.text(right), ",") {
		name = strings.TrimSpace(name)
		if name == everybody || name != "" && n.text("groupClass") == groupPrincipal {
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
	for _, right := range []string{"read", "write", "admin"} {
		for _, name := range roles(n, right) {
			out = append(out, setting{text: name, pos: n.at(right)})
		}
	}
	return out
}
