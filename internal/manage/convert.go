package manage

import (
	"cmp"
	"math"
	"slices"
	"strings"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

// FromBroker fills in the core's status. others are the reason counters kept outside the core.
func (s *Status) FromBroker(b inspect.Status, others map[message.Reason]int64) {
	s.Broker, s.ID, s.Connections = b.Name, string(b.ID), b.Connections
	s.MemoryBytes, s.MemoryLimitBytes = b.MemoryBytes, b.MemoryLimitBytes
	s.ReadBytes, s.ReadersWaiting = b.ReadBytes, b.ReadersWaiting
	s.WatchBytes = b.WatchBytes
	s.Persistent = b.Persistent
	s.StoreBytes, s.StoreLimitBytes, s.StoreFull = b.StoreBytes, b.StoreLimitBytes, b.StoreFull
	s.StoreUnavailable = b.StoreUnavailable
	s.StoreDamaged = b.StoreDamaged
	s.StoreFreeBytes = b.StoreFreeBytes
	s.Spooled, s.SpooledBytes, s.SpooledTotal = b.Spool.Count, b.Spool.Bytes, b.Spool.Total
	s.TempBytes, s.TempLimitBytes, s.TempFull = b.Spool.DiskBytes, b.Spool.LimitBytes,
		b.Spool.Full
	s.Totals = Totals{Enqueued: b.Counts.Enqueued, Dequeued: b.Counts.Dequeued,
		Dispatched: b.Counts.Dispatched, Expired: b.Counts.Expired,
		DeadLetters: b.Counts.DeadLetters, Duplicates: b.Counts.Duplicates,
		Forwarded: b.Counts.Forwarded, Received: b.Counts.Received}
	s.Reasons = reasons(b.Counts.Reasons, others)
	for i := range b.Destinations {
		s.Destinations = append(s.Destinations, FromDestination(&b.Destinations[i]))
	}
	for _, x := range b.Incoming {
		s.Incoming = append(s.Incoming, Incoming{Peer: x.Peer.Name, PeerID: string(x.Peer.ID),
			Hopwire: x.Peer.Hopwire, Address: x.Address, ClientID: x.ClientID, Received: x.Received,
			Away: x.Away, SinceMs: x.Since.Milliseconds()})
	}
	for _, x := range b.Transactions {
		s.Transactions = append(s.Transactions, Transaction{ID: x.ID,
			SinceMs: x.Since.Milliseconds(), Sends: x.Sends, Lost: x.Lost,
			Acks: x.Acks, Destinations: x.Destinations})
	}
	for _, x := range b.Subscriptions {
		s.Subscriptions = append(s.Subscriptions, Subscription{ClientID: x.ClientID, Name: x.Name,
			Destination: x.Destination.String(), Selector: x.Selector, NoLocal: x.NoLocal, Peer: x.Peer,
			Consumer: x.Consumer, SinceMs: x.Since.Milliseconds(), Size: x.Size,
			InFlight: x.InFlight, Enqueued: x.Counts.Enqueued, Dequeued: x.Counts.Dequeued,
			Dispatched: x.Counts.Dispatched, Reasons: reasons(x.Reasons), StoredBytes: x.Load.StoredBytes,
			InPerSecond: x.Load.InPerSecond, OutPerSecond: x.Load.OutPerSecond,
			OldestMs: x.Load.Oldest.Milliseconds(), OldestAtLeast: x.Load.OldestAtLeast,
			Members: x.Members, RemoteMembers: x.RemoteMembers, Elsewhere: x.Elsewhere,
			Attention: SeverityName(x.Attention)})
	}
}

// FromDestination converts the core's status of a destination.
func FromDestination(d *inspect.DestinationStatus) Destination {
	var waits []string
	for _, r := range d.Waits {
		waits = append(waits, string(r))
	}
	return Destination{Waits: waits, Name: d.Name.String(), Size: d.Size, InFlight: d.InFlight,
		Consumers: d.Consumers, Networks: d.Networks, Producers: d.Producers, Parked: d.Parked,
		NonPersistent: d.NonPersistent,
		Enqueued:      d.Counts.Enqueued, Dequeued: d.Counts.Dequeued, Forwarded: d.Counts.Forwarded,
		Received: d.Counts.Received, Duplicates: d.Counts.Duplicates, Reasons: reasons(d.Reasons),
		Scheduled: d.Scheduled, Paused: d.Paused, Attention: SeverityName(d.Attention)}
}

// SeverityName returns the name of a severity, or "" for inspect.Fine.
func SeverityName(s inspect.Severity) string {
	return [...]string{inspect.Notice: Notice, inspect.Warning: Warning, inspect.Critical: Critical}[s]
}

// FromBridge converts a bridge's status. now is the loop's monotonic time.
func FromBridge(b bridge.Status, now time.Duration) Bridge {
	out := Bridge{Name: b.Name, URI: b.URI, Addresses: b.Addresses, State: b.State.String(),
		Error: b.Error, Unseen: b.Unseen, SinceMs: (now - b.Since).Milliseconds(), Attempt: b.Attempt,
		Peer: b.Peer.Name, PeerID: string(b.Peer.ID), Hopwire: b.Hopwire, Duplex: b.Duplex,
		Accepted: b.Accepted, InFlight: b.InFlight, InDoubt: b.InDoubt, Forwarded: b.Forwarded,
		Received: b.Received, SilentMs: b.Silent.Milliseconds(), ClockAheadMs: b.ClockAheadMs,
		Compressed: b.Traffic.Compressed, MaxBytesPerSecond: b.Traffic.MaxBytesPerSecond,
		LinkBytes:  b.Traffic.Sent + b.Traffic.Received,
		WireBytes:  b.Traffic.SentOnWire + b.Traffic.ReceivedOnWire,
		Reconnects: max(0, b.Links-1), LoginRefused: b.LoginRefused, StandbyFor: b.StandbyFor}
	if out.Peer == "" {
		out.LastPeer, out.LastHopwire = b.LastPeerName, b.LastPeerHopwire
	}
	if b.State == bridge.Backoff {
		out.NextTryMs = max(b.NextTry-now, 0).Milliseconds()
	}
	for _, d := range b.Demands {
		out.Demands = append(out.Demands, Demand{Destination: d.Destination.String(),
			State: d.State, Members: d.Members, InFlight: d.InFlight, Taken: d.Taken,
			Distance: d.Distance, Reason: string(d.Reason), Error: d.Failed})
	}
	for _, p := range b.Suspended {
		out.Parked = append(out.Parked, Parked{Destination: p.Destination.String(),
			Reason: string(p.Reason), Text: p.Text, NextTryMs: max(p.Until-now, 0).Milliseconds()})
	}
	for _, c := range b.Counts {
		out.Reasons = append(out.Reasons, ReasonCount{string(c.Reason), c.N})
	}
	for _, c := range b.Ignored {
		out.Passed = append(out.Passed, ReasonCount{string(c.Reason), c.N})
	}
	return out
}

var permissionNames = [...]string{access.Read: ReadPermission, access.Write: "write",
	access.Admin: "admin"}

// FromExplanation converts the core's explanation. name is the broker's name.
func FromExplanation(name string, e *inspect.Explanation) *Explanation {
	x := &Explanation{Broker: name, Destination: FromDestination(&e.Status), StoredOnly: e.Stored,
		Spooled: e.Spilled, Remark: e.Remark, Policy: e.Policy}
	for _, h := range e.Hints {
		x.Hints, x.Advice = append(x.Hints, h.String()), append(x.Advice, Advice(h))
	}
	for _, r := range e.Rows {
		x.Rows = append(x.Rows, ExplanationRow{Reason: string(r.Reason), Who: r.Who, Member: r.Member,
			Address: r.Address, Selector: r.SelectorAsWritten(),
			Protocol: string(r.Protocol), Count: r.Count,
			SinceMs: r.Oldest.Age.Milliseconds(), Releases: r.Remedy, Fix: r.Fix,
			Remark: r.Remark, Example: example(r.Oldest.ID), Unknown: r.Oldest.Unknown,
			FlowControl: r.FlowControl, Working: r.Working, Group: r.Group,
			Rates: fromRates(r.Rates), Commands: NewCommandLines(r.Commands), Peer: r.Peer})
	}
	for _, d := range e.Departures {
		x.Departures = append(x.Departures, Departure{How: string(d.How), Reason: string(d.Reason),
			To: d.To, Count: d.Count, FirstAgoMs: d.FirstAgo.Milliseconds(),
			LastAgoMs: d.LastAgo.Milliseconds()})
	}
	if o := e.StoredOldest; e.Stored > 0 {
		x.StoredOldest = &Oldest{SinceMs: o.Age.Milliseconds(), Example: example(o.ID),
			Unknown: o.Unknown}
	}
	for _, r := range e.Refused {
		x.Refused = append(x.Refused, Refusal{User: r.User, What: r.What, Who: r.Who,
			Count: r.Count, AgoMs: r.Ago.Milliseconds(), Releases: permissionFor(&r), Groups: r.Groups,
			Given: r.Given, Right: permissionNames[r.Permission], IsBridge: r.IsBridge})
	}
	return x
}

func fromRates(r *inspect.Rates) *Rates {
	if r == nil {
		return nil
	}
	round := func(rate float64) float64 { return math.Round(rate*1000) / 1000 }
	out := &Rates{InPerSecond: round(r.In), OutPerSecond: round(r.Out),
		ClearsInMs: r.Clears.Milliseconds(), Limit: r.Limit, LimitInMs: r.Full.Milliseconds()}
	for _, p := range r.Consumers {
		out.Consumers = append(out.Consumers, ConsumerRate{Who: p.Who, Address: p.Address,
			PerSecond: round(p.PerSecond), InFlight: p.InFlight, Prefetch: p.Prefetch, Hoards: p.Hoards})
	}
	return out
}

// reasons merges counters and sorts them by descending count, then by name. The maps must have no
// reason in common.
func reasons(maps ...map[message.Reason]int64) []ReasonCount {
	out := make([]ReasonCount, 0, len(maps[0]))
	for _, m := range maps {
		for r, n := range m {
			if n > 0 {
				out = append(out, ReasonCount{string(r), n})
			}
		}
	}
	sortReasons(out)
	return out
}

// example formats a message id, or returns "" for the zero id.
func example(id message.MessageID) string {
	if id == (message.MessageID{}) {
		return ""
	}
	return id.String()
}

func sortReasons(list []ReasonCount) {
	slices.SortFunc(list, func(a, b ReasonCount) int {
		return cmp.Or(cmp.Compare(b.Count, a.Count), cmp.Compare(a.Reason, b.Reason))
	})
}

// permissionFor returns the fix for a denied operation. A client without a user name must log in
// before it can be granted anything.
func permissionFor(r *access.Refusal) string {
	switch {
	case r.NoAuthenticator:
		return "add a simpleAuthenticationPlugin; without authentication no client has any permission"
	case r.User != "" && r.Cause != "":
		return r.Cause + "; or " + message.AccessDenied.Releases() + groupsFor(r)
	case r.User != "":
		return message.AccessDenied.Releases() + groupsFor(r)
	case r.IsBridge:
		return "set userName on the networkConnector to a user that has the permission" + groupsFor(r)
	}
	return "connect with the name and password of a user that has the permission" + groupsFor(r)
}

// groupsFor lists the user's groups and the groups that have the permission.
func groupsFor(r *access.Refusal) string {
	have := "; the user is in no group"
	switch {
	case r.User == "":
		have = ""
	case len(r.Groups) > 0:
		have = "; the user is in " + strings.Join(r.Groups, ", ")
	}
	if len(r.Given) == 0 {
		return have + "; no group has the permission"
	}
	return have + "; groups with the permission: " +
		strings.Replace(strings.Join(r.Given, ", "), "*", "* (any)", 1)
}

// RestartAdvice is the step of a fix that makes a changed configuration file take effect.
func RestartAdvice(broker string) string {
	return "restart " + broker + ", which discards its non-persistent messages"
}

// RetiredPeerAdvice says what to do about a connector that may be dialling a retired broker.
func RetiredPeerAdvice(name string) string {
	return "broker " + name + " is retired; if this is its address, remove it from the network" +
		" connector (host.peers, in the files of hopwire init)"
}
