package bridge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// outage tracks a peer toward which messages are in doubt. It lasts from the end of the link that
// left the messages in doubt until the peer has answered for all of them. When its Absence is over,
// the messages are released for redelivery, unless a session is querying the peer at that moment.
type outage struct {
	network.Absence
	name  string     // of the last connector; "" if the outage predates this process
	run   int64      // the peer's run id on those links; 0 if unknown, or network.SeveralRuns
	timer loop.Timer // fires when the wait is over
}

// outages holds the outages of all peers. It implements session.Outages.
type outages struct {
	local    Local
	env      loop.Env
	observe  Observer
	sessions *session.Group

	peers      map[message.BrokerID]*outage
	generation int // how many links have ended with messages in doubt
}

// LinkEnded begins or continues the outage of a session's peer. fresh means that the session itself
// put messages in doubt. Otherwise it only failed to resolve older ones, and the timeout keeps
// running.
func (o *outages) LinkEnded(s *session.Session, fresh bool) {
	o.generation++
	x := o.of(s.Peer().ID)
	if fresh {
		if x.run != 0 && x.run != s.Hello().HopwireRun {
			x.run = network.SeveralRuns
		} else {
			x.run = s.Hello().HopwireRun
		}
	}
	timeout := timeoutFor(s.Options().InDoubtTimeout, s.Hello().HopwireLevel > 0)
	x.LinkEnded(o.env.Mono(), s.Address(), timeout, fresh)
	x.name = s.Options().Name
	o.schedule(s.Peer().ID, x)
}

// timeoutFor returns how long messages in doubt wait for a peer, given the configured timeout.
func timeoutFor(timeout time.Duration, canBeRetired bool) time.Duration {
	if timeout == network.UntilRetired && !canBeRetired {
		return network.UnretirableTimeout
	}
	return timeout
}

// Generation counts the links that have ended with messages in doubt.
func (o *outages) Generation() int { return o.generation }

func (o *outages) of(peer message.BrokerID) *outage {
	x := o.peers[peer]
	if x == nil {
		x = &outage{}
		x.Restart(o.env.Mono())
		o.peers[peer] = x
	}
	return x
}

// Restarted reports whether the peer has restarted since it was sent the messages in doubt. Its
// clients may then have received messages that it never stored.
func (o *outages) Restarted(s *session.Session) bool {
	x := o.peers[s.Peer().ID]
	return x != nil && x.run != 0 && x.run != s.Hello().HopwireRun
}

// Responded restarts the timeout, because the peer has responded to a query.
func (o *outages) Responded(peer message.BrokerID) {
	if x := o.peers[peer]; x != nil {
		x.Restart(o.env.Mono())
		o.schedule(peer, x)
	}
}

// schedule sets the timer again after the wait has changed, or a query has ended.
func (o *outages) schedule(peer message.BrokerID, x *outage) {
	loop.Stop(&x.timer)
	left, isLimited := x.Left(o.env.Mono())
	if !isLimited {
		return
	}
	x.timer = o.env.After(left, func() {
		x.timer = nil
		if !o.querying(peer) {
			o.release(peer, "the peer did not confirm them within inDoubtTimeout")
		}
	})
}

// End ends the peer's outage, if it has one: no message is in doubt toward it any more.
func (o *outages) End(peer message.BrokerID) {
	if x := o.peers[peer]; x != nil {
		loop.Stop(&x.timer)
		delete(o.peers, peer)
	}
}

// querying reports whether a session is querying the peer. Its answer takes precedence over the
// timeout.
func (o *outages) querying(peer message.BrokerID) bool {
	return o.sessions.FindTo(peer, func(s *session.Session) bool {
		return s.Phase() == session.Resolving
	}) != nil
}

// release ends an outage and returns the messages in doubt to their queues.
func (o *outages) release(peer message.BrokerID, why string) {
	x := o.of(peer)
	o.End(peer)
	o.releasePage(peer, Event{Kind: session.InDoubtReleased, Connector: x.name, Peer: peer, Text: why,
		Reason: message.InDoubt}, message.EntryRef{})
}

// releasePage releases one page after another, and stops if a session begins to query the peer.
func (o *outages) releasePage(peer message.BrokerID, e Event, after message.EntryRef) {
	o.local.InDoubt(peer, after, network.MaxControlKeys, func(page []network.InDoubtEntry) {
		if len(page) > 0 && !o.querying(peer) {
			o.local.Resolve(peer, network.RefsOf(page), network.Unconfirmed)
			e.Count += len(page)
			o.releasePage(peer, e, page[len(page)-1].Ref)
			return
		}
		if e.Count > 0 {
			e.Text = fmt.Sprintf("%d messages in doubt were returned to their queues: %s",
				e.Count, e.Text)
			o.observe(e)
		}
	})
}

// LinkRunning releases the messages in doubt toward a broker that the session's peer has replaced.
func (o *outages) LinkRunning(s *session.Session) {
	if s.Accepted() { // it replaces nobody, and a hub has many outages to look at
		return
	}
	for _, peer := range slices.Sorted(maps.Keys(o.peers)) {
		isLinked := o.sessions.FindTo(peer, func(*session.Session) bool { return true }) != nil
		if !isLinked && o.peers[peer].IsReplacedBy(s.Address()) {
			o.release(peer, s.Peer().Name+" has reconnected with another broker id, so its store is"+
				" new")
		}
	}
}

// peerRetired releases the messages in doubt toward a peer that will not answer for them, or limits
// their wait if the peer has only lost its name.
func (o *outages) peerRetired(p network.KnownPeer, roaming bool) {
	x := cmp.Or(o.peers[p.ID], &outage{}) // the broker may not have called WatchInDoubt yet
	if x.EndsWith(p, roaming) {
		o.release(p.ID, p.Name+" is retired: "+p.Cause.Text())
	} else if x.Timeout == network.UntilRetired {
		x.LimitFor(p)
		o.schedule(p.ID, x)
	}
}

// WatchInDoubt begins the outage of a peer toward which messages were in doubt when the broker
// started. stored is the inDoubtTimeout that the peer's duplex connectors sent, or 0. The connector
// that led to the peer is no longer known, so the longest timeout of all connectors applies.
func (m *Manager) WatchInDoubt(peer message.BrokerID, stored time.Duration) {
	x := m.outages.of(peer)
	for _, c := range m.connectors {
		stored = network.LongerTimeout(stored, c.opts.InDoubtTimeout)
	}
	p := m.local.KnownPeer(peer)
	stored = timeoutFor(cmp.Or(stored, options.DefaultInDoubtTimeout), p.State != network.PeerUnknown)
	x.Timeout = network.LongerTimeout(x.Timeout, stored)
	m.outages.schedule(peer, x)
	if p.State == network.PeerRetired {
		m.outages.peerRetired(p, m.roaming)
	}
}
