package session

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/bridge/demand"
	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// EventKind is the kind of an Event.
type EventKind uint8

// The kinds of events, with the fields that each one sets.
const (
	StateChanged EventKind = iota // State; Text if a failure caused the change
	DemandOpened                  // Destination
	DemandClosed                  // Destination
	// Destination, Reason, Text: the local broker refused a subscription.
	DemandRefused
	ForwardRefused  // Destination, Reason, Text: the peer refused a message
	ArrivalRefused  // Destination, Reason, Text: this broker refused a message
	ForwardPoisoned // Destination, Text: a message can never cross
	InDoubtResolved // Count (messages that the peer had), Text
	InDoubtReleased // Count (messages released without an answer), Text
	Dropped         // Reason: a command from the peer was ignored
	// Destination, Count, Text: no bridge forwards a network durable subscription.
	DurableOrphaned
	AdvisoriesAborted // Reason, Text: the peer closed the advisory consumer
	Skewed            // Text: the peer's clock differs
	InvalidData       // Reason, Text: the peer sent invalid data
	DuplexMirror      // Text: the peer also has a bridge in this direction
	SameName          // Text: another broker has this broker's name
	FaultyPeer        // Text: the peer's version has a known fault
)

// Event is an occurrence in a session. Its Kind determines which fields are set.
type Event struct {
	Kind        EventKind
	Destination message.Destination
	Reason      message.Reason
	Text        string
	Count       int
}

// Count is the number of occurrences of one reason.
type Count struct {
	Reason message.Reason
	N      int64
}

// Counters accumulate over all sessions of a connector.
type Counters struct {
	forwarded int64 // messages that the peer confirmed, or that were sent asynchronously
	answered  int64
	received  int64 // messages accepted from the peer over a duplex link
	late      int64 // responses to messages that had been given up
	byReason  map[message.Reason]int64
	// ignored counts, by reason, the commands and advisories that the session had no use for. These
	// are part of normal operation and not refusals.
	ignored map[message.Reason]int64
}

// NewCounters returns counters that are all zero.
func NewCounters() *Counters {
	return &Counters{byReason: map[message.Reason]int64{}, ignored: map[message.Reason]int64{}}
}

// Add counts a refusal or failure.
func (c *Counters) Add(r message.Reason) { c.byReason[r]++ }

func (c *Counters) ignore(r message.Reason) { c.ignored[r]++ }

// Totals is a snapshot of Counters.
type Totals struct {
	Forwarded, Answered, Received, Late int64
	ByReason, Ignored                   []Count // sorted by reason
}

// Totals returns the current values.
func (c *Counters) Totals() Totals {
	return Totals{Forwarded: c.forwarded, Answered: c.answered, Received: c.received, Late: c.late,
		ByReason: sortedCounts(c.byReason), Ignored: sortedCounts(c.ignored)}
}

func sortedCounts(by map[message.Reason]int64) []Count {
	out := make([]Count, 0, len(by))
	for _, r := range slices.Sorted(maps.Keys(by)) {
		out = append(out, Count{r, by[r]})
	}
	return out
}

// DemandRow describes one network subscription.
type DemandRow struct {
	Destination message.Destination
	State       string // waiting, refused, active, draining or suppressed; may end in "(durable)"
	Members     int
	Distance    int  // hops to the nearest member; 0 without members
	Priority    int8 // set while subscribed
	Static      bool
	InFlight    int
	Taken       int64
	Reason      message.Reason // why the local broker refused the subscription, or ""
	Failed      string         // the error text of that refusal
}

func (d *demandSub) row() DemandRow {
	state := d.State.String()
	if d.Durable {
		state += " (durable)"
	}
	r := DemandRow{Destination: d.Dest, State: state, Members: len(d.Members),
		InFlight: d.inFlight, Taken: d.taken, Reason: d.refusal.reason, Failed: d.refusal.text}
	if len(d.Members) > 0 {
		r.Distance = len(d.ShortestPath()) + 1
	}
	if d.State.Subscribed() {
		r.Priority = d.priority
	}
	for _, m := range d.Members {
		r.Static = r.Static || m.Static
	}
	return r
}

// Status is a snapshot of a session's forwarding.
type Status struct {
	Duplex       bool
	Routed       bool          // the link uses routing
	Consumers    int           // members of all demands, except static ones
	InFlight     int           // messages without a response
	InDoubt      int           // messages being queried
	Silent       time.Duration // how long no response has come; 0 if that is normal
	ClockAheadMs int64
	Demands      []DemandRow
	Suspended    []Suspended
}

// Status returns a snapshot of the session.
func (s *Session) Status() Status {
	status := Status{Duplex: s.duplex, Routed: s.table.Routed, Consumers: s.table.Consumers(),
		InFlight: len(s.pending), InDoubt: len(s.resolution.page), Silent: s.silence(s.group.env.Mono()),
		ClockAheadMs: s.clock.aheadMs, Suspended: s.suspended.rows()}
	for _, d := range s.table.Ordered() {
		status.Demands = append(status.Demands, d.row())
	}
	return status
}

// Phase returns the current phase.
func (s *Session) Phase() Phase { return s.phase }

// Peer returns the peer's BrokerInfo, which is zero until it has arrived.
func (s *Session) Peer() *message.BrokerInfo { return &s.peer }

// Hello returns the results of the link's handshake.
func (s *Session) Hello() *Hello { return &s.hello }

// Options returns the settings of the session's connector.
func (s *Session) Options() *options.Options { return s.opts }

// Began returns when the session was created, on the loop's monotonic clock.
func (s *Session) Began() time.Duration { return s.began }

// Accepted reports whether the peer made the connection.
func (s *Session) Accepted() bool { return s.accepted }

// WasSetUp reports whether the session got as far as logging in on its peer.
func (s *Session) WasSetUp() bool { return s.ticker != nil }

// Stopping reports whether Stop has been called.
func (s *Session) Stopping() bool { return s.stopping }

// PeerShutDown reports whether the peer announced a clean shutdown.
func (s *Session) PeerShutDown() bool { return s.peerShutDown }

// Degraded returns why the session may not see the peer's demand, or "" if it does.
func (s *Session) Degraded() string { return s.degraded }

// Redundant returns SelfConnect or SamePeer if the session ended for that reason, otherwise "".
func (s *Session) Redundant() message.Reason { return s.redundant }

// Includes reports whether the connector's destination lists permit demand for d.
func (s *Session) Includes(d message.Destination) bool {
	_, why := s.table.Rules.Permit(d)
	return why == ""
}

// stallReason returns why an active subscription cannot send, or "" if it can.
func (s *Session) stallReason(d *demandSub) message.Reason {
	switch {
	case d.inFlight > 0 && s.group.env.Mono()-s.lastResponse > silentAfter:
		return message.RemoteSilent
	case d.inFlight >= int(s.opts.PrefetchSize):
		return message.RemoteWindowFull
	}
	return ""
}

// silence returns how long messages have been in flight without a response, or 0 if that time is
// normal.
func (s *Session) silence(now time.Duration) time.Duration {
	if d := now - s.lastResponse; len(s.pending) > 0 && d >= silenceShownAfter {
		return d
	}
	return 0
}

// Remark implements network.Remarker.
func (d *demandSub) Remark(r message.Reason, p network.Replay, now time.Duration,
) (remark, fix string) {
	switch r {
	case message.ReplayOff:
		switch {
		case !d.HasConsumers():
			return "replayWhenNoConsumers needs a consumer on the peer, and there is none", ""
		case !p.WhenNoConsumers:
			fix = `add <conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="true"/> to the` +
				" <networkBridgeFilterFactory> of the queue's policyEntry, on this broker and on each" +
				" broker of the path"
			return "the peer has a consumer; to let messages return to it, " + fix, fix
		}
	case message.SelectorNoMatch:
		return d.DescribeSelectors(), ""
	case message.RemoteWindowFull, message.RemoteSilent, message.LinkFull, message.InFlight:
		if silent := d.session.silence(now); silent > 0 {
			return "the peer has not responded for " + silent.Round(time.Second).String(), ""
		}
	}
	return "", ""
}

// Explain returns the reason why messages of d cannot cross this link, or "" if they can.
func (s *Session) Explain(d message.Destination) message.Reason {
	for _, x := range s.table.All() {
		if x.State == demand.Active && policy.Covers(x.Dest, d) {
			if k := s.suspended[d]; k != nil {
				return k.reason
			}
			return s.stallReason(x)
		}
	}
	for _, x := range s.table.All() {
		if x.State == demand.Refused && x.refusal.reason == message.AccessDenied &&
			policy.Covers(x.Dest, d) {
			return message.AccessDenied
		}
	}
	if r := s.table.Rules.Refuses(d); r != "" {
		return r
	}
	if s.refusedLocally(d) {
		return message.DemandRefused
	}
	if s.phase != Running {
		return message.BridgeDown
	}
	for _, x := range s.table.All() {
		if x.Far() && x.State == demand.Suppressed && policy.Covers(x.Dest, d) {
			return x.notChosenReason()
		}
	}
	if s.NearestTooFar(d) > 0 {
		return message.TTLConsumer
	}
	if s.degraded != "" {
		return message.DemandUnseen
	}
	return message.NoDemand
}

// NearestTooFar returns the distance of the nearest consumer of d that only a higher TTL would
// reach, or 0. In a mesh, a bridge also sees the consumers that another one serves directly.
func (s *Session) NearestTooFar(d message.Destination) int {
	if s.table.NearestTooFar(d) == 0 {
		return 0
	}
	var served []message.BrokerID
	for _, other := range s.group.sessions {
		if other != s && other.phase == Running && other.Includes(d) {
			served = append(served, other.peer.ID)
		}
	}
	return s.table.NearestTooFar(d, served...)
}

// refusedLocally reports whether the local broker refused a subscription that covers d.
func (s *Session) refusedLocally(d message.Destination) bool {
	return slices.ContainsFunc(s.table.All(), func(x *demandSub) bool {
		return x.State == demand.Refused && policy.Covers(x.Dest, d)
	})
}

// Detail returns the error text, from the peer or the local broker, that explains why messages of d
// do not cross. It may be empty, and has a fix only if a TTL is the cause.
func (s *Session) Detail(d message.Destination) advice.Advice {
	if k := s.suspended[d]; k != nil {
		return advice.Advice{Text: k.text}
	}
	for _, x := range s.table.All() {
		if x.State == demand.Refused && policy.Covers(x.Dest, d) {
			return advice.Advice{Text: x.refusal.text}
		}
	}
	if hops := s.NearestTooFar(d); hops > 0 {
		return s.ttlAdvice(hops)
	}
	return advice.Advice{Text: s.degraded}
}

// ttlAdvice explains why consumerTTL blocks the demand of a consumer at that distance.
func (s *Session) ttlAdvice(hops int) advice.Advice {
	if s.table.Routed {
		return advice.Advice{Text: fmt.Sprintf("the demand is %d brokers away, behind a bridge that"+
			" does not route (to ActiveMQ, with a TTL, or for a static list)", hops),
			Fix: fmt.Sprintf(`set networkTTL="%d" on each network connector of the path`, hops)}
	}
	return advice.Advice{Text: fmt.Sprintf("a consumer is %d brokers away, but consumerTTL of network"+
		" connector %s is %d", hops, s.opts.Name, s.opts.ConsumerTTL),
		Fix: fmt.Sprintf(`set networkTTL="%d" (consumerTTL and messageTTL) on each network connector`+
			" of the path", hops)}
}

// PeerShutDownText is the error of a link that the peer has ended with a clean stop.
const PeerShutDownText = "the peer shut down"
