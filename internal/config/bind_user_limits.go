package config

import (
	"strings"

	"hopwire/internal/domain/policy"
)

// UserLimitSettings are the parts of <broker> that limit the connections of users.
var UserLimitSettings = []string{"maxConnectionsPerUser", "userLimits"}

// userLimits binds UserLimitSettings. It must follow the plugins.
func (b *builder) userLimits(n *bean, out *Broker) {
	limits := policy.UserLimits{Default: n.optionalLimit("maxConnectionsPerUser"),
		Exceptions: map[string]*int{}}
	lines := map[string]int{}
	for _, e := range n.many("userLimits") {
		user := e.text("username")
		switch key := policy.UserKey(user); {
		case user == "":
			b.Problem(e.pos, "<userLimit> has no username").
				Fix("set username; the limit of all other users is maxConnectionsPerUser on <broker>")
		case !e.has("maxConnections"):
			b.Problem(e.pos, "<userLimit> of user %q has no maxConnections", user).
				Fix("set maxConnections, or -1 for no limit")
		case lines[key] > 0:
			b.Problem(e.pos, "user %q has a second <userLimit> (the first is in line %d)", user,
				lines[key]).Fix("remove one")
		default:
			lines[key] = e.pos.Line
			limits.Exceptions[key] = e.optionalLimit("maxConnections")
			b.warnUnknownUser(e, user, out.Auth)
		}
	}
	if limits.IsZero() {
		return
	}
	out.UserLimits = limits
	at := n.at("maxConnectionsPerUser")
	if limits.Default != nil && *limits.Default == 0 && len(limits.Exceptions) == 0 {
		b.Risk(at, "maxConnectionsPerUser is 0, and no user has a <userLimit>").
			So("no client can connect").Fix("write -1 for no limit")
	}
	if out.Auth == nil && out.JAAS == nil {
		b.Risk(at, "the connections of users are limited, but no plugin checks their names").
			So("a client can give any name, and all clients without a name share one limit").
			Fix("add an authentication plugin, such as <simpleAuthenticationPlugin>")
	}
}

// warnUnknownUser reports a userLimit for a name that cannot log in. auth is nil unless the file
// lists the users.
func (b *builder) warnUnknownUser(limit *bean, user string, auth *SimpleAuth) {
	key := policy.UserKey(user)
	isSubject := strings.Contains(user, "=") // of a certificate, as in CN=*.shop, O=Example
	if auth == nil && !isSubject && strings.ContainsAny(user, "*,") {
		b.Caution(limit.at("username"), "<userLimit> is for user %q, but username takes no wildcard and"+
			" no list", user).So("it limits only a user with exactly that name").
			Fix("write a <userLimit> for each user, or set maxConnectionsPerUser on <broker>")
	}
	if auth == nil || (auth.Anonymous && key == policy.UserKey(auth.AnonymousUser)) {
		return
	}
	for _, u := range auth.Users {
		if policy.UserKey(u.Name) == key {
			return
		}
	}
	b.Risk(limit.at("username"), "<userLimit> is for user %q, whom <simpleAuthenticationPlugin> does"+
		" not list", user).So("it has no effect").
		Fix("write one user's name")
}
