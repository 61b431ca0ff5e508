package network

import (
	"time"

	"hopwire/internal/domain/message"
)

// PeerState says whether a peer is connected, expected back or retired. Only package
// broker/network/peers sets it.
type PeerState string

// The states of a peer.
const (
	// PeerUnknown is the state of a broker that has never been linked with this one, or is ActiveMQ.
	PeerUnknown PeerState = ""
	PeerLinked  PeerState = "linked"
	PeerAway    PeerState = "away"    // the peer has no link, and is expected back
	PeerRetired PeerState = "retired" // nothing waits for the peer, unless a link opens again
)

// DefaultBrokerName is the brokerName of every broker that sets none, so it identifies no broker.
const DefaultBrokerName = "localhost"

// RetireCause says why a peer is retired.
type RetireCause string

// The causes.
const (
	// Removed means that an operator has retired the peer on some broker, or run hopwire hand-over.
	Removed RetireCause = "removed"
	// Replaced means that a trusted broker with another id, and so another store, has the peer's name.
	Replaced RetireCause = "replaced"
	// LongAway means that the peer has been away for 30 days. It may still return, so this cause must
	// delete no message, and override no timeout that a user has set.
	LongAway RetireCause = "longAway"
)

// Text describes the cause in a clause about the peer.
func (c RetireCause) Text() string {
	switch c {
	case Removed:
		return "it has handed over, or an operator has retired it"
	case Replaced:
		return "a broker with another store has taken its name"
	case LongAway:
		return "it has been away for 30 days"
	}
	return ""
}

// KnownPeer is a row of a broker's table of peers.
type KnownPeer struct {
	ID    message.BrokerID
	Name  string
	State PeerState
	Cause RetireCause // set if the peer is retired
	// AwaySince is the latest time at which the peer's last link may have ended; zero unless PeerAway.
	AwaySince time.Time
	// EmptiedAt is when a broker with a previously unknown store took the peer's name. It is zero
	// unless Cause is Replaced, and is not kept across a restart.
	EmptiedAt time.Time
}

// IsExpected reports whether a peer whose bridge has been down for some time is expected back. One
// that is not in the table, such as ActiveMQ, cannot be retired, and is expected up to a limit.
func (p KnownPeer) IsExpected(down, limit time.Duration) bool {
	return p.State == PeerAway || (p.State != PeerRetired && down <= limit)
}
