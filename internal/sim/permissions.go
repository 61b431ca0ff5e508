package sim

import (
	"strings"

	"hopwire/internal/bridge/options"
	"hopwire/internal/broker"
	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Permissions lists the grants of restricted users on a broker. Users that are not listed may do
// everything. It may be changed while the broker is down.
type Permissions map[string][]Grant

// Grant gives permissions to the destinations that match To. Letters is a subset of "rwa", for
// read, write and admin. With "f" too, the user may subscribe to wider filters, as {user} allows.
type Grant struct {
	Letters string
	To      message.Destination
}

// May implements broker.Authorizer.
func (r Permissions) May(p *message.Principal, perm access.Permission, d message.Destination) bool {
	grants, bound := r[p.User]
	letter := "rwa"[perm]
	for _, g := range grants {
		if strings.IndexByte(g.Letters, letter) >= 0 && policy.Covers(g.To, d) {
			return true
		}
		wider := perm == access.Read && d.IsPattern() && strings.Contains(g.Letters, "f")
		if _, overlaps := policy.Intersect(g.To, d); wider && overlaps {
			return true
		}
	}
	return !bound || d.IsTemp()
}

// Groups implements broker.Authorizer. There are no groups.
func (Permissions) Groups(access.Permission, message.Destination) []string { return nil }

// Readable implements broker.Authorizer.
func (r Permissions) Readable(p *message.Principal) (out []message.Destination) {
	grants, bound := r[p.User]
	if !bound {
		return allTopics
	}
	for _, g := range grants {
		if strings.Contains(g.Letters, "r") {
			out = append(out, g.To.Split()...)
		}
	}
	return out
}

var allTopics = []message.Destination{{Kind: message.Topic, Name: ">"}}

// Authenticate implements broker.Authenticator. It accepts every login.
func (r Permissions) Authenticate(l access.Login) (message.Principal, error) {
	return message.Principal{User: l.UserName}, nil
}

// apply turns authorization on, unless r is nil.
func (r Permissions) apply(o *broker.Options) {
	if r != nil {
		o.Authorizer, o.Authenticator = r, r
	}
}

// user returns the local user of a connector's bridges.
func (r Permissions) user(o *options.Options) *message.Principal {
	if r == nil {
		return nil
	}
	return &message.Principal{User: o.UserName}
}

// Permits reports whether a user of this broker's Permissions has a permission to a destination.
func (n *Node) Permits(user string, perm access.Permission, d message.Destination) bool {
	return n.cfg.Permissions.May(&message.Principal{User: user}, perm, d)
}
