package policy

import (
	"slices"

	"hopwire/internal/domain/message"
)

// WildcardUse is what a client does with a wildcard or composite name.
type WildcardUse uint8

// The uses.
const (
	ToConsume WildcardUse = iota
	ToProduce
	ToCreate
)

// WildcardPermissions are the rules of the wildcardAuthorizationPlugin. As in ActiveMQ, a kind of
// name without any entry is not restricted.
type WildcardPermissions struct {
	Wildcards, Composites []WildcardEntry
}

// WildcardEntry allows some users some names.
type WildcardEntry struct {
	// Roles are groups or, with OfUsers, users. "*" is anybody who has one.
	Roles    []string
	OfUsers  bool
	AnyUser  bool         // the entry has no roles
	Kind     message.Kind // 0 for any
	Patterns [3][]string  // by WildcardUse
}

// Allows reports whether a user may use a name. Each member of a composite needs an entry of
// Composites, and each wildcard one of Wildcards.
func (r *WildcardPermissions) Allows(p *message.Principal, use WildcardUse,
	d message.Destination) bool {
	anyAllows := func(entries []WildcardEntry, name message.Destination) bool {
		return len(entries) == 0 ||
			slices.ContainsFunc(entries, func(e WildcardEntry) bool { return e.allows(p, use, name) })
	}
	for _, member := range d.Split() {
		if d.IsComposite() && !anyAllows(r.Composites, member) {
			return false
		}
		if member.IsPattern() && !anyAllows(r.Wildcards, member) {
			return false
		}
	}
	return true
}

func (e *WildcardEntry) allows(p *message.Principal, use WildcardUse, d message.Destination) bool {
	if !e.isFor(p) || (e.Kind != 0 && e.Kind != d.Kind) {
		return false
	}
	return slices.ContainsFunc(e.Patterns[use], func(pattern string) bool {
		// A pattern with a prefix such as topic:// is for that kind alone.
		wide, _ := message.ParseDestination(pattern, d.Kind)
		return Covers(wide, d)
	})
}

func (e *WildcardEntry) isFor(p *message.Principal) bool {
	names := p.Groups
	if e.OfUsers {
		names = p.Names
	}
	isListed := func(name string) bool { return slices.Contains(e.Roles, name) }
	hasAnyRole := len(p.Groups)+len(p.Names) > 0
	return e.AnyUser || slices.ContainsFunc(names, isListed) || (hasAnyRole && isListed("*"))
}
