package config

import (
	"fmt"
	"slices"
	"strings"

	"hopwire/internal/config/schema"
)

// everybody is who is in any group; at compatibility level 6 a user of no group is as well.
const everybody = "*"

// groupPrincipal is the Java class of groups.
const groupPrincipal = "org.apache.activemq.jaas.GroupPrincipal"

// authorization binds <authorizationPlugin>. A map of another kind is told of as not honoured.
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

// strangers looks at rights of users that nobody authenticates, and of groups that nobody is in.
func (b *builder) strangers(n *bean, out *Broker) {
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

// groupsMost is how many groups that users are in a warning names.
const groupsMost = 10

// maxCompared is with how many groups a name is compared that may be misspelt.
const maxCompared = 1000

// emptyGroups warns of each group that is given a right and that nobody is in, once.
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
	told := map[string]bool{}
	for _, g := range given(n) {
		if _, is := slices.BinarySearch(have, g.text); is || g.text == everybody || told[g.text] {
			continue
		}
		told[g.text] = true
		fix := "add a user to it"
		switch {
		case len(have) > groupsMost:
			fix += fmt.Sprintf(", or use one of %s and %d others", strings.Join(have[:groupsMost], ", "),
				len(have)-groupsMost)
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

// rights binds who has which right. Users that are authenticated here are groups only: as in
// ActiveMQ, names of another Java class are nobody's.
func (b *builder) rights(n *bean) *Rights {
	class := n.text("groupClass")
	if class != groupPrincipal {
		b.Risk(n.at("groupClass"), "groupClass on <%s> is %s", n.el.Name, class).
			So("the entry matches no user of <simpleAuthenticationPlugin>").Fix("remove groupClass")
	}
	return &Rights{Read: roles(n, "read"), Write: roles(n, "write"), Admin: roles(n, "admin")}
}

// roles are the groups that an entry gives a right.
func roles(n *bean, right string) (names []string) {
	for name := range strings.SplitSeq(n.text(right), ",") {
		name = strings.TrimSpace(name)
		if name == everybody || name != "" && n.text("groupClass") == groupPrincipal {
			names = append(names, name)
		}
	}
	return names
}

// given are the groups that a broker's authorizationMap gives rights, each with its place.
func given(n *bean) (out []setting) {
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
				out = append(out, named(e)...)
			}
		}
	}
	return out
}

// named are the groups that an entry names, each with its place.
func named(n *bean) (out []setting) {
	for _, right := range []string{"read", "write", "admin"} {
		for _, name := range roles(n, right) {
			out = append(out, setting{text: name, pos: n.at(right)})
		}
	}
	return out
}
