package config

import (
	"strings"

	"hopwire/internal/domain/policy"
)

// wildcardPermissions binds the wildcardAuthorizationPlugin. It must follow peerGroups.
func (b *builder) wildcardPermissions(n *bean, out *Broker) {
	for _, p := range n.many("plugins") {
		switch {
		case p.el.Name != "wildcardAuthorizationPlugin":
		case out.Plugins.Wildcards != nil:
			b.Notice(p.pos, Restricting, Unserved, "a second <%s> restricts access and is not supported",
				p.el.Name).So("only the first one would be enforced").Fix("merge them into one")
		case p.one("map") != nil:
			out.Plugins.Wildcards = b.wildcardMap(p.one("map"), out.JAAS != nil)
			b.reportExemptBridges(p, out)
		case !p.foreign["map"]:
			b.Problem(p.pos, "<%s> has no <map>", p.el.Name).
				Fix("add <map> with a <wildcardAuthorizationMap>")
		}
	}
}

func (b *builder) wildcardMap(m *bean, jaas bool) *policy.WildcardPermissions {
	perms := &policy.WildcardPermissions{}
	for _, n := range m.many("entries") {
		// An entry for bridges alone matches no client, but still ends the freedom of its kind of name.
		var e policy.WildcardEntry
		if !strings.EqualFold(n.text("mode"), "network") {
			matches := b.groupClassMatches(n, jaas)
			e = policy.WildcardEntry{Roles: roles(n, "roles", matches), AnyUser: n.list("roles") == nil,
				OfUsers: matches && n.text("groupClass") == userPrincipal,
				Kind:    destinationKinds[strings.ToLower(n.text("type"))],
				Patterns: [...][]string{policy.ToConsume: n.list("consumerPatterns"),
					policy.ToProduce: n.list("producerPatterns"), policy.ToCreate: n.list("destinationPatterns")}}
		}
		if n.el.Name == "compositeAuthorizationEntry" {
			perms.Composites = append(perms.Composites, e)
		} else {
			perms.Wildcards = append(perms.Wildcards, e)
		}
	}
	return perms
}

// reportExemptBridges says that the plugin does not restrict bridges. That is safe only if the file
// says who may be one.
func (b *builder) reportExemptBridges(plugin *bean, out *Broker) {
	const text = "<%s> does not restrict bridges"
	if out.PeerGroups == nil {
		b.Notice(plugin.pos, Restricting, Unserved, text, plugin.el.Name).
			So("any user could get round it by connecting as a bridge").
			Fix("name the groups of the bridges' users in peerGroups on <broker>, or a group without" +
				" members if no bridge connects")
		return
	}
	b.Notice(plugin.pos, Warning, Differs, text, plugin.el.Name).
		So("its own bridges and those of peerGroups may use any wildcard").
		Fix("limit what their users may read and write with <authorizationPlugin>")
}
