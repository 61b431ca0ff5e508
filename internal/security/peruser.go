package security

import (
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
	names := p.Names // the login modules vouch for these, while User may be what the client claims
	if len(names) == 0 {
		names = []string{p.User}
	}
	for _, name := range names {
		if name != "" && name == strings.TrimSpace(name) &&
			!strings.ContainsAny(name, reservedInNames) && !strings.ContainsFunc(name, unicode.IsControl) {
			all = append(all, e.named(name))
		}
	}
	return all
}

var _ access.Confiner = (*Map)(nil)

// Confines implements access.Confiner: the user has a right to read by the placeholder.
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
