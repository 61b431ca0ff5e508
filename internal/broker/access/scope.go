package access

import (
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
)

// Confiner is an Authorizer that gives some users a part of the topics each, as {user} does.
//
// A fleet of such users may all subscribe to one wildcard. Each subscription is therefore filed
// under its scope, the part that its user may read, and never meets the topics of the others. The
// wildcard of any other user meets every topic that it matches, so that hopwire explain can name a
// missing permission.
type Confiner interface {
	// Confines reports whether the user is one of those. If so, May must not let the user read a topic
	// that Readable leaves out.
	Confines(p *message.Principal) bool
}

func (r *Permissions) confined() bool {
	if r == nil {
		return false
	}
	c, ok := r.control.authorizer.(Confiner)
	return ok && c.Confines(&r.user)
}

// Scope returns names and patterns that cover all that the user may read of a wildcard. It grants
// nothing: each destination must still be checked. It is valid until Control.Replace.
func (r *Permissions) Scope(pattern message.Destination) []message.Destination {
	if pattern.Kind != message.Topic || !r.confined() {
		return []message.Destination{pattern}
	}
	return topicsNamed(r.readableOf(pattern))
}

// Scope returns names and patterns that cover all that Keeps accepts of a subscription's wildcards.
// o may be nil.
func (o *Owner) Scope(patterns []message.Destination) []message.Destination {
	if o == nil || len(patterns) == 0 || o.Provisional || !o.perms.confined() {
		return patterns
	}
	scope := topicsNamed(o.Reads)
	for _, pattern := range patterns {
		for _, part := range o.perms.Scope(pattern) {
			scope = lists.AppendOnce(scope, part)
		}
	}
	return scope
}

func topicsNamed(names []string) []message.Destination {
	topics := make([]message.Destination, len(names))
	for i, name := range names {
		topics[i] = message.Destination{Kind: message.Topic, Name: name}
	}
	return topics
}
