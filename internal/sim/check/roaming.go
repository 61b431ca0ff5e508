package check

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/network"
	"hopwire/internal/sim"
)

// contestTime is how long brokers that are linked may take to close the second connection of a
// client id.
const contestTime = 5 * time.Second

// mesh follows a network whose clients roam (Extras.Roaming). It checks their client ids, and tells
// the other checkers what the faults excuse. A nil mesh excuses nothing.
type mesh struct {
	baseChecker
	began time.Duration
	// disturbed is when a broker, a link or a disk last was not sound.
	disturbed time.Duration
	// faults has the periods in which something was not sound, oldest first.
	faults []period
	// observed is when disturbed and faults were last updated.
	observed time.Duration
	// calm is when all had last been sound for the hearingTime.
	calm time.Duration
	// informed is when a broker with a new or restored store knew all subscriptions at the latest.
	informed map[birth]time.Duration
	// contested is since when a client id has had two connections.
	contested map[string]time.Duration
}

type period struct{ from, to time.Duration }

type birth struct {
	of *sim.Node
	at time.Duration
}

func newMesh(x baseChecker) *mesh {
	m := &mesh{baseChecker: x, began: x.w.Now(), informed: map[birth]time.Duration{},
		contested: map[string]time.Duration{}}
	for _, n := range x.w.Nodes() {
		m.informed[birth{n, n.BornBefore(m.w.Now())}] = 0
	}
	return m
}

// recoveryTime is how long the effects of a fault may outlast the fault. A slow link extends that
// time only after a fault, so it excuses nothing by itself.
func (m *mesh) recoveryTime() time.Duration {
	if m.disturbed <= m.began {
		return contestTime
	}
	return m.w.Slowed(contestTime)
}

// observe updates disturbed and faults.
func (m *mesh) observe() {
	before := m.disturbed
	for _, p := range linkedPairs(m.w) {
		since, isCalm := m.w.CalmSince(p.a, p.b, p.links)
		if !isCalm {
			since = m.w.Now()
		}
		m.disturbed = max(m.disturbed, since)
	}
	for _, loss := range m.w.Ledger().DiskLosses() {
		m.disturbed = max(m.disturbed, loss.At)
	}
	switch {
	case m.disturbed == before:
	case len(m.faults) > 0 && m.observed <= before+m.recoveryTime():
		m.faults[len(m.faults)-1].to = m.disturbed
	default:
		m.faults = append(m.faults, period{m.observed, m.disturbed})
	}
	m.observed = m.w.Now()
}

func (m *mesh) poll() {
	m.observe()
	m.checkClientIDs()
	now := m.w.Now()
	if now-m.disturbed < m.w.Slowed(hearingTime) {
		return
	}
	m.calm = now
	for _, n := range m.w.Nodes() {
		b := birth{n, n.BornBefore(now)}
		if _, known := m.informed[b]; !known {
			m.informed[b] = now
		}
	}
}

// checkClientIDs requires that only a fault lets two applications consume under one client id.
func (m *mesh) checkClientIDs() {
	consuming := map[string]int{}
	for _, n := range m.w.Nodes() {
		if !n.Up() {
			continue
		}
		for _, c := range n.Core().Clients() {
			if c.Peer == "" && len(c.Consumers) > 0 && m.w.IsConnected(c.ClientID, n) {
				consuming[c.ClientID]++
			}
		}
	}
	maps.DeleteFunc(m.contested, func(id string, _ time.Duration) bool { return consuming[id] < 2 })
	for id, count := range consuming {
		if count < 2 {
			continue
		}
		if m.contested[id] == 0 {
			m.contested[id] = m.w.Now()
		}
		isTooLong := m.w.Now()-max(m.contested[id], m.disturbed) > m.recoveryTime()
		if isTooLong || m.w.Now()-m.disturbed > 2*m.recoveryTime() {
			m.violate(Misbehave, "%d applications consume as the client %s", count, id)
		}
	}
}

// movesOf returns when a delivery's durable subscription has moved: with its subscriber, or to a
// neighbour when its disk was lost. returns has the times at which a broker may have had to assume
// a move: at the first visit, and at each of sim.Visit.Returns.
func (m *mesh) movesOf(d *sim.Delivery) (moves, returns []time.Duration) {
	ledger := m.w.Ledger()
	until := m.w.Now()
	key := network.DurableKey{ClientID: d.Client, Name: d.Durable}
	for v := ledger.LastVisit(key); v != nil; v = v.Previous {
		if v.Previous != nil {
			moves = append(moves, v.Began)
		} else {
			returns = append(returns, v.Began)
		}
		for _, loss := range ledger.DiskLosses() {
			if loss.Node == v.Node && v.Began <= loss.At && loss.At <= until {
				moves = append(moves, loss.At)
			}
		}
		moves = append(moves, v.Contests...)
		returns = append(returns, v.Returns...)
		until = v.Began
	}
	return moves, returns
}

// hadFaultAt reports whether a fault has overlapped one of some moves, and had not ended long
// before a message was sent.
func (m *mesh) hadFaultAt(moves []time.Duration, sent time.Duration) bool {
	m.observe()
	margin := m.recoveryTime()
	for _, f := range m.faults {
		overlaps := func(move time.Duration) bool { return f.from-margin <= move && move <= f.to+margin }
		if sent <= f.to+margin && slices.ContainsFunc(moves, overlaps) {
			return true
		}
	}
	return false
}

// mayMark reports whether a move may have set the redelivered flag of a first delivery.
func (m *mesh) mayMark(d *sim.Delivery) bool {
	if m == nil || d.Visit == nil {
		return false
	}
	sent := d.History.Origin.Sent
	// A move that a crash has interrupted ends only when the subscriber returns.
	if sent <= d.Visit.Resumed {
		sent = min(sent, d.Visit.Interrupted)
	}
	// A broker compares the message's timestamp with the time of the move on its own clock.
	sent -= m.w.ClockLead()
	moves, returns := m.movesOf(d)
	return m.hadFaultAt(slices.Concat(moves, returns), sent)
}

// mayMiss returns why a queue or a subscription may miss a topic's message, or "".
func (m *mesh) mayMiss(h *sim.History) Allowance {
	if m == nil {
		return ""
	}
	if m.wasUninformed(h.At, h.Sent) || (h.Resent && m.wasUninformed(h.ResentTo, h.ResentAt)) {
		return UnknownSubscriber
	}
	return ""
}

// wasUninformed reports whether a broker had a new or restored store at some time, and may not have
// heard of all subscriptions yet.
func (m *mesh) wasUninformed(n *sim.Node, at time.Duration) bool {
	informed, ok := m.informed[birth{n, n.BornBefore(at)}]
	return !ok || at < informed
}

// mayLeave returns why a broker's subscription may keep messages for the operator to remove, or "".
// The subscribers must get those messages all the same.
func (m *mesh) mayLeave(n *sim.Node, s *inspect.SubscriptionStatus) Allowance {
	switch {
	case m == nil:
	case m.mayOrphan(n, s.Peer):
		return Orphaned
	case s.Peer == "" && m.isCutOffCopy(n, s):
		return CopyLeft
	}
	return ""
}

// isCutOffCopy reports whether a subscription on a broker is a copy that cannot follow its
// subscriber, because roamingClients has been turned off on the route between the two.
func (m *mesh) isCutOffCopy(n *sim.Node, s *inspect.SubscriptionStatus) bool {
	last := m.w.Ledger().LastVisit(network.DurableKey{ClientID: s.ClientID, Name: s.Name})
	if last == nil || last.Node == n {
		return false
	}
	return slices.ContainsFunc(m.w.Nodes(), func(other *sim.Node) bool {
		return !other.Roams() && isOnRoute(n, last.Node, other)
	})
}

// mayOrphan reports whether the messages for a peer that is gone may stay in an orphan, because no
// broker can tell that they are for nobody. The peer may have died before it had named all its
// subscribers, or have been the only way to those on another lost disk.
func (m *mesh) mayOrphan(keeper *sim.Node, peer string) bool {
	n := m.w.Node(peer)
	if n == nil || !n.IsGone() {
		return false
	}
	ledger := m.w.Ledger()
	return n.WentWithNews() || slices.ContainsFunc(ledger.DiskLosses(), func(loss sim.DiskLoss) bool {
		return loss.Node != n && ledger.WasVisited(loss.Node, loss.At) && isOnRoute(keeper, loss.Node, n)
	})
}

// end counts what mayLeave has allowed.
func (m *mesh) end() {
	for _, n := range m.w.Nodes() {
		if !n.Up() {
			continue
		}
		for _, s := range n.Core().Subscriptions() {
			if why := m.mayLeave(n, &s); s.Size > 0 && why != "" {
				m.allowed[why]++
			}
		}
	}
}

// mayRepeat returns why a subscriber that roams may get a message again, or "".
func (m *mesh) mayRepeat(earlier, d *sim.Delivery) Allowance {
	if m == nil || d.Visit == nil {
		return ""
	}
	if d.Dispatched < earlier.Dispatched { // acknowledgements become durable in any order
		earlier, d = d, earlier
	}
	moves, _ := m.movesOf(d)
	switch {
	case d.Redelivery > 0 && overtookBacklogOfRestart(earlier, d):
		return MovedInAFault
	case !m.hadFaultAt(moves, d.History.Origin.Sent):
		return ""
	case earlier.Application != d.Application:
		return TwoInstances
	case d.Redelivery == 0 && m.isUnheardOf(earlier, d):
		return VisitUnheard
	case d.Redelivery > 0 || earlier.Redelivery > 0: // redeliveryChecker finds a mark that is lost
		return MovedInAFault
	}
	return ""
}

// overtookBacklogOfRestart reports whether a subscriber has moved while a message that it had
// before its old broker restarted was still on its way to the new broker. The restart has erased
// the record of the acknowledgement, so that fault lasts until the backlog has crossed.
func overtookBacklogOfRestart(earlier, d *sim.Delivery) bool {
	return earlier.Node != d.Node && earlier.Node.EndedBetween(earlier.Dispatched, d.Dispatched) &&
		d.History.Origin.CrossedToSince(d.Node, d.Visit.Began)
}

// isUnheardOf reports whether no broker within a subscriber's reach can know of the visit in which
// it had a message. To them, such a run is the same as one in which nobody has had the message, and
// they must not mark it in that one.
func (m *mesh) isUnheardOf(earlier, d *sim.Delivery) bool {
	cameUnheard := slices.ContainsFunc(earlier.Visit.CutOff, func(n *sim.Node) bool {
		return n == d.Node || slices.Contains(d.Path, n.ID())
	})
	isCutOff := func(n *sim.Node) bool { return slices.Contains(d.Visit.CutOff, n) }
	if !isCutOff(earlier.Node) { // it can be asked, but may have been unable to store the visit
		return cameUnheard && earlier.Visit.HadFullDisk && earlier.Node.EndedSince(earlier.Dispatched)
	}
	reachesNeighbour := slices.ContainsFunc(m.w.Links(), func(l sim.Link) bool {
		return (l.From == earlier.Node && !isCutOff(l.To)) || (l.To == earlier.Node && !isCutOff(l.From))
	})
	hasHealed := m.calm > earlier.Visit.Began+pollInterval
	return (cameUnheard && !hasHealed) || !reachesNeighbour
}
