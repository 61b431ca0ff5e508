package bridge

import (
	"time"

	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// State is the state of a connector or of an inbound bridge.
type State uint8

// A failure leads a connector to Backoff and an inbound bridge to Gone. Only Stop, the peer's clean
// shutdown or MaxReconnectAttempts leads to Stopped.
const (
	New        State = iota
	Connecting       // dialling and exchanging WireFormatInfo
	RemoteInfo       // waiting for the peer's BrokerInfo
	Resolving        // querying the peer about messages in doubt
	Running
	Degraded // running, but unable to see demand
	Backoff
	Stopping // waiting for outstanding responses
	Stopped
	Gone // an inbound bridge was lost; the peer must reconnect
)

var stateNames = [...]string{"NEW", "CONNECTING", "REMOTE_INFO", "RESOLVING", "RUNNING",
	"DEGRADED", "BACKOFF", "STOPPING", "STOPPED", "AWAY"}

func (s State) String() string { return stateNames[s] }

// Status is a snapshot of a connector or of an inbound duplex bridge.
type Status struct {
	Name      string
	URI       string // the current or next address; for an inbound bridge, the peer's address
	Addresses int    // how many addresses are tried in turn
	State     State
	Error     string // why the last link ended or could not be made
	Since     time.Duration
	Attempt   int           // failures since the last success
	NextTry   time.Duration // on the monotonic clock; set in Backoff only
	Peer      message.BrokerInfo
	Hopwire   bool
	Duplex    bool
	Accepted  bool // the peer made the connection
	Unseen    string
	InFlight  int
	Silent    time.Duration // how long messages have been in flight without a response; 0 if brief
	InDoubt   int           // messages being queried and not yet answered
	Forwarded int64
	Answered  int64
	Received  int64
	Late      int64
	Counts    []session.Count
	Ignored   []session.Count // commands and advisories that were ignored, which is normal
	Demands   []session.DemandRow
	Suspended []session.Suspended

	LoginRefused bool    // Error includes a refused login
	StandbyFor   string  // the broker to which the address leads, if another address does too
	ClockAheadMs int64   // skew of the peer's clock; 0 if below a second or unknown
	Traffic      Traffic // zero unless the link is compressed or limited

	History
}

// Traffic has the byte counts of a link.
type Traffic = network.Traffic

// History is what a bridge remembers of its links, including the current one.
type History struct {
	Links int64 // how many have run
	// The peer of the latest, and the client id of its subscriptions on the local broker.
	LastPeer        message.BrokerID
	LastPeerName    string
	LastPeerHopwire bool
	LocalClientID   string
	LastDuplex      bool // the peer also forwarded over it

	latest time.Duration // when it began
}

// note records a session that is running. It may be called more than once for a session.
func (h *History) note(s *session.Session) {
	if h.Links > 0 && h.latest == s.Began() {
		return
	}
	*h = History{Links: h.Links + 1, LastPeer: s.Peer().ID, LastPeerName: s.Peer().Name,
		LastPeerHopwire: s.Hello().HopwireLevel > 0, LocalClientID: s.LocalClientID(),
		LastDuplex: s.Accepted() || s.Options().Duplex, latest: s.Began()}
}

func (s *Status) addSession(from *session.Session) {
	now := from.Status()
	s.Peer, s.Hopwire, s.Duplex = *from.Peer(), from.Hello().HopwireLevel > 0, now.Duplex
	s.Accepted, s.InFlight, s.InDoubt = from.Accepted(), now.InFlight, now.InDoubt
	s.Unseen, s.Silent, s.ClockAheadMs = from.Degraded(), now.Silent, now.ClockAheadMs
	s.Demands, s.Suspended = now.Demands, now.Suspended
	if traffic := from.Hello().Traffic; traffic != nil {
		s.Traffic = traffic()
	}
}

func (s *Status) addCounters(c *session.Counters) {
	t := c.Totals()
	s.Forwarded, s.Answered, s.Received, s.Late = t.Forwarded, t.Answered, t.Received, t.Late
	s.Counts, s.Ignored = t.ByReason, t.Ignored
}

// Event is an occurrence on a bridge, for logs and metrics.
type Event struct {
	Kind        session.EventKind
	Connector   string
	URI         string // the connector's first URI; "" for an inbound bridge
	Peer        message.BrokerID
	PeerName    string
	State       State
	Destination message.Destination
	Reason      message.Reason
	Text        string
	Count       int
	Ended       *History // set when an inbound bridge has ended
}

// Observer receives events, on the loop.
type Observer func(Event)
