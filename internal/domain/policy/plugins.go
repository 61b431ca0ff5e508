package policy

import (
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
)

// Plugins are the settings of the plugins that rewrite, log or discard messages. The zero value
// switches all of them off.
type Plugins struct {
	Wildcards *WildcardPermissions // wildcardAuthorizationPlugin; nil without
	// ForcePersistent is the persistenceFlag of the forcePersistencyModeBrokerPlugin.
	ForcePersistent *bool
	DiscardDLQ      *DiscardDLQ
	Logging         *Logging
	// BrokerPathProperty is the stampProperty of the traceBrokerPathPlugin.
	BrokerPathProperty string
	PathSeparator      PathSeparator
}

// DiscardDLQ is the discardingDLQBrokerPlugin.
type DiscardDLQ struct {
	All, TempQueues, TempTopics bool
	Only                        []*regexp.Regexp // each must match a whole name
}

// Discards reports whether the dead letters of a destination are dropped. p may be nil.
func (p *DiscardDLQ) Discards(d message.Destination) bool {
	if p == nil {
		return false
	}
	return p.All || p.TempQueues && d.Kind == message.TempQueue ||
		p.TempTopics && d.Kind == message.TempTopic ||
		slices.ContainsFunc(p.Only, func(r *regexp.Regexp) bool { return r.MatchString(d.Name) })
}

// Logging is the loggingBrokerPlugin: the kinds of events that it logs.
type Logging struct {
	Connections, Sessions, Transactions, Consumers, Producers, Internal bool
}

// PathSeparator is the pathSeparator of the destinationPathSeparatorPlugin.
type PathSeparator string

// Convert returns the destination with dots in place of the separator. As in ActiveMQ, each of the
// separator's characters splits a name that contains the separator, and blank parts are dropped.
// Temporary destinations keep their names, which identify their owners.
func (s PathSeparator) Convert(d message.Destination) message.Destination {
	if s == "" || d.IsTemp() || !strings.Contains(d.Name, string(s)) {
		return d
	}
	members := strings.Split(d.Name, ",")
	for i, name := range members {
		scheme := "" // a member of a composite may name its own kind
		if at := strings.Index(name, "://"); at >= 0 && len(members) > 1 {
			scheme, name = name[:at+len("://")], name[at+len("://"):]
		}
		if strings.Contains(name, string(s)) && !strings.Contains(scheme, "temp-") {
			members[i] = scheme + s.join(name)
		}
	}
	d.Name = strings.Join(members, ",")
	return d
}

func (s PathSeparator) join(name string) string {
	var parts []string
	isSeparator := func(r rune) bool { return strings.ContainsRune(string(s), r) }
	for part := range strings.FieldsFuncSeq(name, isSeparator) {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, ".")
}

// RewriteHeaders applies the entry's messageInterceptorStrategy to a message that arrives at now
// (ms since the epoch).
func (e *Entry) RewriteHeaders(m *message.Message, now int64) {
	for _, r := range e.Headers {
		if len(m.BrokerPath) > 0 && !r.ProcessNetworkMessages {
			continue
		}
		if r.ForceExpiration {
			t := TimeStamping{ZeroExpirationOverride: r.ZeroExpirationOverride,
				Ceiling: r.ExpirationCeiling, FutureOnly: r.FutureOnly, ProcessNetworkMessages: true}
			t.Stamp(m, now)
		}
		if r.ForceDeliveryMode {
			m.Persistent = r.Persistent
		}
	}
}
