package security

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

// userPlaceholder in the destination of an entry stands for the name of the user who is checked.
const userPlaceholder = "{user}"

// reservedInNames are the wildcards and separators of ActiveMQ and MQTT, and the characters that
// begin a prefix, options or an escape in a destination's name.
const reservedInNames = ".*>,/+#:?&"

// isPerUser reports whether the entry's destination depends on the user.
func (e *Entry) isPerUser() bool {
	return !e.Literal && strings.Contains(e.Destination.Name, userPlaceholder)
}

// named returns the entry's destination for a user name.
func (e *Entry) named(user string) message.Destination {
	d := e.Destination
	d.Name = strings.ReplaceAll(d.Name, userPlaceholder, user)
	return d
}

// destinationsFor returns the destinations that the entry is about for a user. An entry with the
// placeholder has none for a name that could reach beyond its own place.
func (e *Entry) destinationsFor(p *message.Principal) (all []message.Destination) {
	if !e.isPerUser() {
		return []message.Destination{e.Destination}
	}
	for _, name := range namesOf(p) {
		if flawOf(name) == "" {
			all = append(all, e.named(name))
		}
	}
	return all
}

// usersIn returns at least the user names for which an entry with the placeholder covers d.
func (e *Entry) usersIn(d message.Destination) (names []string) {
	elements := strings.Split(d.Name, ".")
	for _, member := range e.Destination.Split() {
		if !strings.Contains(member.Name, userPlaceholder) {
			names = append(names, userPlaceholder) // any valid name will do
		}
		for i, pattern := range strings.Split(member.Name, ".") {
			times := strings.Count(pattern, userPlaceholder)
			if times == 0 || i >= len(elements) {
				continue
			}
			fixed := len(pattern) - times*len(userPlaceholder)
			if length := (len(elements[i]) - fixed) / times; length > 0 {
				start := strings.Index(pattern, userPlaceholder)
				names = append(names, elements[i][start:start+length])
			}
		}
	}
	return names
}

// namesOf prefers the names that the login modules vouch for. User may be what the client claims.
func namesOf(p *message.Principal) []string {
	if len(p.Names) == 0 {
		return []string{p.User}
	}
	return p.Names
}

// flawOf says why a name cannot take the place of the placeholder, or returns "".
func flawOf(name string) string {
	switch i := strings.IndexAny(name, reservedInNames); {
	case name == "":
		return "is empty"
	case i >= 0:
		return "has the character '" + name[i:i+1] + "'"
	case name != strings.TrimSpace(name):
		return "begins or ends with a space"
	case strings.ContainsFunc(name, unicode.IsControl):
		return "has a control character"
	}
	return ""
}

var _ access.Explainer = (*Map)(nil)

// Obstacle implements access.Explainer: an entry with the placeholder would give the permission,
// but the user has no name that can take its place.
func (m *Map) Obstacle(p *message.Principal, perm access.Permission, d message.Destination) string {
	names := namesOf(p)
	if slices.ContainsFunc(names, func(name string) bool { return flawOf(name) == "" }) {
		return ""
	}
	name := names[0]
	for e := range m.candidates(d) {
		if !e.isPerUser() || !e.grant(p, perm) {
			continue
		}
		// A name with a dot takes up several elements, which the wildcard does not match.
		if applies(e.named("*"), d) || applies(e.named(name), d) {
			return fmt.Sprintf("the name %.100q %s, so the entry for %s gives it nothing: log in with"+
				" another name, or take the name from another claim of the token",
				name, flawOf(name), e.Destination.Name)
		}
	}
	return ""
}

var _ access.Confiner = (*Map)(nil)

// Confines implements access.Confiner: the user has a permission to read by the placeholder.
func (m *Map) Confines(p *message.Principal) bool {
	perUser := false
	for i := range m.Entries {
		e := &m.Entries[i]
		if e.Literal { // it ignores case, so Readable does not name all that it grants
			return false
		}
		perUser = perUser || (e.isPerUser() && e.grant(p, access.Read))
	}
	return perUser
}
