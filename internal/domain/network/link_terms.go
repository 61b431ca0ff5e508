package network

import (
	"encoding/json"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

const (
	level4Prefix = controlPrefix + "4 "
	termsKind    = "terms"
)

// Level4 returns the text of a ControlCommand for package channels. kind is one word.
func Level4(kind, body string) string { return level4Prefix + kind + " " + body }

// ParseLevel4 is the reverse of Level4.
func ParseLevel4(text string) (kind, body string, ok bool) {
	text, ok = strings.CutPrefix(text, level4Prefix)
	kind, body, _ = strings.Cut(text, " ")
	return kind, body, ok
}

// LinkTerms are the settings of a network connector that limit what may cross its link. Both ends
// of a link have the same terms. The lists contain no composite destinations.
type LinkTerms struct {
	Connector                 string // the connector's name
	Dynamic, Static, Excluded policy.List
	StaticBridge              bool
	// Routed means that the connector sets no TTL, so that it reaches any distance.
	Routed bool
	// ConsumerTTL and MessageTTL are in hops; -1 is no limit. They do not apply if Routed is set.
	ConsumerTTL, MessageTTL int32
	// FollowDevices means that an MQTT client id is the same device on both sides.
	FollowDevices bool
	// FollowsAuto means that followDevices is "auto" and that the connector has no list but Excluded.
	// A session then crosses unless Excluded matches one of its filters.
	FollowsAuto bool `json:",omitempty"`
	// InDoubtTimeout is positive or NoTimeout. Only the side that forwards knows it.
	InDoubtTimeout time.Duration `json:"-"`
}

// HasLists reports whether the connector includes or excludes any destination.
func (t *LinkTerms) HasLists() bool { return t.StaticBridge || len(t.Dynamic)+len(t.Excluded) > 0 }

// Permits reports whether the lists let the messages of a queue or topic cross. d is no pattern.
func (t *LinkTerms) Permits(d message.Destination) bool {
	if t.Excluded.Matches(d) {
		return false
	}
	return t.Static.Matches(d) || !t.StaticBridge && (len(t.Dynamic) == 0 || t.Dynamic.Matches(d))
}

// Encode returns the command with which a one-way bridge sends its terms to the peer.
func (t *LinkTerms) Encode() string {
	body, _ := json.Marshal(t) // cannot fail for these types
	return Level4(termsKind, string(body))
}

// ParseLinkTerms decodes the result of LinkTerms.Encode, and reports whether text is one.
func ParseLinkTerms(text string) (t LinkTerms, ok bool) {
	kind, body, ok := ParseLevel4(text)
	ok = ok && kind == termsKind && json.Unmarshal([]byte(body), &t) == nil
	return t, ok
}
