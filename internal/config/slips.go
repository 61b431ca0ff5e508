package config

import (
	"slices"
	"strings"

	"hopwire/internal/config/schema"
	"hopwire/internal/domain/message"
	"hopwire/internal/java/properties"
	"hopwire/internal/netio/address"
)

// This file finds values that are valid, but cannot do what their author wanted. They are only
// risks, because the file works as it does in ActiveMQ.

// identityAttributes are the settings that name users or groups, in lower case.
var identityAttributes = []string{"user", "username", "remoteusername", "connectionusername",
	"anonymoususer", "anonymousgroup", "groups", "peergroups", "roles", "read", "write", "admin"}

// warnCredentialSlips checks a password, a user or a role, whichever file its value comes from. It
// never shows the value.
func (b *builder) warnCredentialSlips(a *schema.Attribute, s setting, what string) {
	name := strings.ToLower(a.Name)
	isCredential := address.NamesSecret(name) || slices.Contains(identityAttributes, name)
	if !isCredential || a.Type != schema.Text || a.Status != schema.Supported {
		return
	}
	for _, r := range b.doc.RepeatsIn(s.written) {
		b.Caution(s.pos, "%.100q has more than one line in %s", r.Name, r.File).
			So("only the last line counts, as in ActiveMQ").Fix("keep one line")
	}
	where := ""
	if s.text != s.written {
		where = " where the placeholder is defined"
	}
	switch {
	case properties.IsQuoted(strings.TrimSpace(s.text)):
		b.Caution(s.pos, "%s is in quotes", what).So("they are part of the value, as in ActiveMQ").
			Fix("remove them%s", where)
	case strings.Contains(name, "password") && properties.EndsInBlank(s.text): // others are trimmed
		b.Caution(s.pos, "%s ends in a blank", what).
			So("the blank is part of the password, as in ActiveMQ").Fix("remove it%s", where)
	case b.isMisspeltPlaceholder(s.text):
		b.Caution(s.pos, "%s looks like a placeholder, but is none", what).
			So("that very text is the value, as in ActiveMQ").Fix("write it as ${NAME}%s", where)
	}
}

// isMisspeltPlaceholder recognises $NAME, $(NAME), {NAME} and %NAME%. A random password can have
// such a form too, so the name must be defined, or end like that of a password.
func (b *builder) isMisspeltPlaceholder(text string) bool {
	if strings.IndexAny(text, "${%") != 0 || strings.HasPrefix(text, "${") {
		return false
	}
	name := strings.Trim(text, "$(){}% ")
	lower := strings.ToLower(name)
	return strings.HasSuffix(lower, ".password") || strings.HasSuffix(lower, "_password") ||
		(name != "" && b.doc.Defines(name))
}

// warnFalseWildcards reports a * or a > that is no wildcard where it stands.
func (b *builder) warnFalseWildcards(at Pos, d message.Destination) {
	for _, one := range d.Split() {
		segments := strings.Split(one.Name, ".")
		for len(segments) > 0 && segments[len(segments)-1] == ">" {
			segments = segments[:len(segments)-1]
		}
		isFalse := func(s string) bool { return s != "*" && strings.ContainsAny(s, "*>") }
		if slices.ContainsFunc(segments, isFalse) {
			b.Caution(at, "%.200s has a * or a > that is no wildcard", one).
				So("it matches only a name with that very character").
				Fix("write * as a whole segment, as in orders.*, and > as the last one, as in orders.>")
		}
	}
}

// warnUnreachableLimits reports the limits of destinations that are above the broker's. policies
// may be nil.
func (b *builder) warnUnreachableLimits(policies *bean, broker *Broker) {
	check := func(at Pos, name string, bytes int64, outerName string, outer Limit) {
		// A percentage and a default depend on the machine that runs the broker.
		isFixed := outer.Bytes > 0 && !outer.Default
		if isFixed && bytes > outer.Bytes {
			b.Caution(at, "%s is above the limit of <%s>, which is %d bytes", name, outerName,
				outer.Bytes).
				So("it is never reached, so one destination can still take the room of all others").
				Fix("lower it, or raise <%s>", outerName)
		}
	}
	usage := &broker.Usage
	for _, f := range broker.Persistence.Filters {
		check(f.Pos, "the <usage> of a <filteredKahaDB>", f.Limit.Bytes, "storeUsage", usage.Store)
	}
	if policies == nil {
		return
	}
	for _, property := range []string{"policyEntries", "entries", "defaultEntry"} {
		for _, e := range policies.many(property) {
			check(e.at("memoryLimit"), "memoryLimit", e.size("memoryLimit"), "memoryUsage", usage.Memory)
			if !broker.Persistence.Memory { // see warnNoStoreToLimit
				check(e.at("storeLimit"), "storeLimit", e.size("storeLimit"), "storeUsage", usage.Store)
			}
		}
	}
}
