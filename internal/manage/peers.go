package manage

import (
	"strings"

	"hopwire/internal/base/plural"
)

// KnownPeer is a Hopwire broker that has had a link with this one.
type KnownPeer struct {
	Name string `json:"name"`
	ID   string `json:"id"`
	// State is "linked", "away" or "retired".
	State string `json:"state"`
	// Cause says why it is retired: "removed" by an operator or its hand-over, "replaced" by a broker
	// with its name, or "longAway".
	Cause string `json:"cause,omitempty"`
	// AwayMs is how long it has been away at least.
	AwayMs int64 `json:"awayMs,omitempty"`
	// InDoubt counts this broker's queue messages that wait for its answer.
	InDoubt int64 `json:"inDoubt"`
	// Kept counts the messages that this broker keeps for its durable subscribers.
	Kept int64 `json:"kept"`
}

// Waiting describes the messages that wait for the peer, or returns "" if there are none.
func (p *KnownPeer) Waiting() string {
	var parts []string
	if p.InDoubt > 0 {
		parts = append(parts, plural.Of(p.InDoubt, "message")+" in doubt")
	}
	if p.Kept > 0 {
		parts = append(parts, plural.Of(p.Kept, "message")+" for its durable subscribers")
	}
	return strings.Join(parts, " and ")
}

// RetiredPeer is the result of retiring a peer. Its counts are from just before.
type RetiredPeer struct {
	KnownPeer
	// Follow means that the kept messages go to their subscribers on other brokers.
	Follow bool `json:"follow"`
}
