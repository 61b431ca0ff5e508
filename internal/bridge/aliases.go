package bridge

import (
	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/selectorset"
	"hopwire/internal/bridge/session"
)

// The names of the subpackages that users of this package need, so that they import only bridge.
type (
	// Options are the settings of one network connector.
	Options = options.Options
	// Local is the local broker as a bridge sees it.
	Local = session.Local
	// Durables is the part of Local that concerns durable subscriptions.
	Durables = session.Durables
	// Link is the sending side of a connection to a peer.
	Link = session.Link
	// Hello holds the results of a link's handshake.
	Hello = session.Hello
	// Selector is a parsed JMS selector.
	Selector = selectorset.Selector
	// EventKind is the kind of an Event.
	EventKind = session.EventKind
	// Count is the number of occurrences of one reason.
	Count = session.Count
	// DemandRow describes one network subscription.
	DemandRow = session.DemandRow
	// Suspended describes a destination whose messages the peer refuses.
	Suspended = session.Suspended
)

// NeverTimeout is the InDoubtTimeout that keeps messages in doubt until the peer has answered.
const NeverTimeout = options.NeverTimeout

// The kinds of events. Package session documents them.
const (
	StateChanged      = session.StateChanged
	DemandOpened      = session.DemandOpened
	DemandClosed      = session.DemandClosed
	DemandRefused     = session.DemandRefused
	ForwardRefused    = session.ForwardRefused
	ArrivalRefused    = session.ArrivalRefused
	ForwardPoisoned   = session.ForwardPoisoned
	InDoubtResolved   = session.InDoubtResolved
	InDoubtReleased   = session.InDoubtReleased
	Dropped           = session.Dropped
	DurableOrphaned   = session.DurableOrphaned
	AdvisoriesAborted = session.AdvisoriesAborted
	Skewed            = session.Skewed
	InvalidData       = session.InvalidData
	DuplexMirror      = session.DuplexMirror
	SameName          = session.SameName
)

// DefaultOptions returns the defaults of a compatibility level (5 or 6).
func DefaultOptions(compat int) Options { return options.Default(compat) }

// SkewText describes a peer's clock that is aheadMs milliseconds ahead.
func SkewText(aheadMs int64) string { return session.SkewText(aheadMs) }
