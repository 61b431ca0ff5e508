package roaming

import (
	"errors"
	"slices"

	"hopwire/internal/domain/message"
)

// MaxFormerLogins limits Namesake.Former.
const MaxFormerLogins = 8

// Namesake is the part of a claim in the scope Failover by which durable subscriptions with one
// client id and name recognize each other, although their logins differ.
type Namesake struct {
	// Topic decides which untrusted peers hear of the subscription.
	Topic string `json:"topic"`
	// Definition is a hash of the subscription's topic, selector and noLocal.
	Definition string `json:"definition"`
	// User is the name with which the subscriber has logged in. HasNoUser means that the name is
	// unknown, because the subscriber has not connected since the broker began to record it.
	User      string `json:"user,omitempty"`
	HasNoUser bool   `json:"hasNoUser,omitempty"`
	// Began is when the subscription began to collect messages. It also identifies the subscription.
	Began ConnectTime `json:"began"`
	// Used is when the subscription's latest consumer has closed, or 0.
	Used ConnectTime `json:"used,omitempty"`
	// Former has the earlier logins of the subscription that other brokers may still have.
	Former []FormerLogin `json:"former,omitempty"`
	// HasAbsentPeer, in the claim of a connect, means that a peer of the claiming broker is away.
	HasAbsentPeer bool `json:"hasAbsentPeer,omitempty"`
	// IsAbsent, in an answer, stands for a subscription on a broker that is away.
	IsAbsent bool `json:"absent,omitempty"`
	// HasOtherLogin, with IsAbsent, means that such a subscription does not have the claim's login.
	HasOtherLogin bool `json:"otherLogin,omitempty"`
}

// FormerLogin says that a subscription has had a login up to and including a connect time.
type FormerLogin struct {
	Login string      `json:"login"`
	Until ConnectTime `json:"until"`
}

// Matches reports whether two subscriptions may be those of one client.
func (n *Namesake) Matches(other *Namesake) bool {
	return n.Definition == other.Definition && (n.User == other.User || n.HasNoUser || other.HasNoUser)
}

// Continues reports whether the subscription is a later stage of one with a login and connect time.
func (n *Namesake) Continues(login string, at ConnectTime) bool {
	return slices.ContainsFunc(n.Former, func(f FormerLogin) bool {
		return f.Login == login && at <= f.Until
	})
}

// Valid reports whether a Namesake from a peer, which may be nil, is within its limits.
func (n *Namesake) Valid() bool {
	return n == nil || (n.Began.Valid() && n.Used.Valid() && len(n.Former) <= MaxFormerLogins)
}

// mayHearOfNamesake reports whether a claim, which may be nil, may cross the link. Any user can
// pose as a peer, and must not learn who subscribes to the topics that it may not read.
func (n *neighbour) mayHearOfNamesake(c *Claim) bool {
	return c == nil || c.Namesake == nil || n.Trusted || n.mayHearOf([]string{c.Namesake.Topic})
}

// ConnectTimeAt returns the ConnectTime of a time on this broker's wall clock, in ms since 1970.
func (w *Network) ConnectTimeAt(wall int64) ConnectTime {
	return w.timeAt(ConnectTime(wall + w.ClockLeadMs()))
}

// HasPeer reports whether a peer has been linked in this scope, or any peer is linked or away.
func (w *Network) HasPeer() bool { return w.joined || w.Directory().AnyCounts() }

// Copier copies the messages of a durable subscription to a namesake on another broker.
type Copier interface {
	// Round copies the messages that have come since the last round, and then calls done in a later
	// event, unless Stop is called first. After an error or Stop, there must be no further round.
	Round(done func(error))
	Stop()
	// Position returns the position before which all copies have been confirmed.
	Position() CopyPosition
}

// ErrNoCarrier ends a round of a Copier if the open links refuse all of its messages.
var ErrNoCarrier = errors.New("no open link carries the subscription's messages")

// CopyPosition has a sequence for each band of a durable subscription's queue.
type CopyPosition [message.Bands]uint64

// HasTTL reports whether a TTL limits how far a message gets over the links of a route.
func (r Route) HasTTL() bool { return r.hops < maxHops }

// Allows reports whether the TTLs let a message that has made some hops travel along the route.
func (r Route) Allows(made int) bool { return made+len(r.Path) <= r.hops }
