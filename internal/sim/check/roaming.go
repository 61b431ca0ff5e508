package check

import (
	"slices"
	"time"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/sim"
)

// contestTime is how long brokers that are linked may take to close the second connection of a
// client id.
const contestTime = 5 * time.Second

// mesh follows a network whose clients roam (Extras.Roaming). It checks their client ids, and tells
// the other checkers what the faults excuse. A nil mesh excuses nothing.
type mesh struct {
	baseChecker
	// disturbed is when a broker, a link or a disk last was not sound.
	disturbed time.Duration
	// calm is when all had last been sound for the hearingTime.
	calm time.Duration
	// informed is when a broker with a new or restored store knew all subscriptions at the latest.
	informed map[birth]time.Duration
	// contested is since when a client id has had two connections.
	contested map[string]time.Duration
}

type birth struct {
	of *sim.Node
	at time.Duration
}

func newMesh(x baseChecker) *mesh {
	m := &mesh{baseChecker: x, informed: map[birth]time.Duration{},
		contested: map[string]time.Duration{}}
	for _, n := range x.w.Nodes() {
		m.informed[birth{n, n.BornBefore(m.w.Now())}] = 0
	}
	return m
}

// observe updates disturbed.
func (m *mesh) observe() {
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
}

func (m *mesh) poll() {
	m.observe()
	m.checkClientIDs()
	now := m.w.Now()
	if now-m.disturbed < hearingTime {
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
	for id := range m.contested {
		if consuming[id] < 2 {
			delete(m.contested, id)
		}
	}
	for id, count := range consuming {
		if count < 2 {
			continue
		}
		if m.contested[id] == 0 {
			m.contested[id] = m.w.Now()
		}
		isTooLong := m.w.Now()-max(m.contested[id], m.disturbed) > contestTime
		if isTooLong || m.w.Now()-m.disturbed > 2*contestTime {
			m.violate(Misbehave, "%d applications consume as the client %s", count, id)
		}
	}
}

// wasDisturbed reports whether the network had a fault shortly before a message was sent, or since.
func (m *mesh) wasDisturbed(h *sim.History) bool {
	if m == nil {
		return false
	}
	m.observe()
	return m.disturbed+contestTime >= h.Origin.Sent
}

// mayMiss returns why a queue or a subscription may miss a topic's message, or "".
func (m *mesh) mayMiss(h *sim.History) Allowance {
	if m == nil {
		return ""
	}
	if informed, ok := m.informed[birth{h.At, h.At.BornBefore(h.Sent)}]; !ok || h.Sent < informed {
		return UnknownSubscriber
	}
	return ""
}

// mayLeave returns why a broker's subscription may keep messages for the operator to remove, or "".
// The subscribers must get those messages all the same.
func (m *mesh) mayLeave(n *sim.Node, s *inspect.SubscriptionStatus) Allowance {
	switch {
	case m == nil:
	case m.mayOrphan(s.Peer):
		return Orphaned
	case s.Peer == "" && m.isCutOffCopy(n, s.ClientID):
		return CopyLeft
	}
	return ""
}

// isCutOffCopy reports whether a client's subscription on a broker is a copy that cannot follow it,
// because roamingClients has been turned off.
func (m *mesh) isCutOffCopy(n *sim.Node, client string) bool {
	isOff := slices.ContainsFunc(m.w.Nodes(), func(other *sim.Node) bool { return !other.Roams() })
	return isOff && !m.w.Ledger().IsLastVisited(n, client)
}

// mayOrphan reports whether the messages for a peer that is gone may stay in an orphan, because no
// broker can tell that they are for nobody. The peer may have died before it had named all its
// subscribers, or have been the only way to those on another lost disk.
func (m *mesh) mayOrphan(peer string) bool {
	n := m.w.Node(peer)
	if n == nil || !n.IsGone() {
		return false
	}
	return n.WentWithNews() || slices.ContainsFunc(m.w.Ledger().DiskLosses(),
		func(loss sim.DiskLoss) bool { return loss.Node != n })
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
	if d.Dispatched < earlier.Dispatched { // acknowledgements become durable in any order
		earlier, d = d, earlier
	}
	switch {
	case d.Durable == "" || !m.wasDisturbed(d.History):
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
