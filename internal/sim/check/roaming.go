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
	// informed is when a broker with a new or restored store knew all subscriptions at the latest.
	informed map[birth]time.Duration
	// renewed is when all brokers knew again a subscription that was on a lost disk.
	renewed map[lostSubscription]time.Duration
	// contested is since when a client id has had two connections.
	contested map[string]time.Duration
}

type birth struct {
	of *sim.Node
	at time.Duration
}

type lostSubscription struct {
	client string
	at     time.Duration
}

func newMesh(x baseChecker) *mesh {
	m := &mesh{baseChecker: x, informed: map[birth]time.Duration{},
		renewed: map[lostSubscription]time.Duration{}, contested: map[string]time.Duration{}}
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
	for _, n := range m.w.Nodes() {
		b := birth{n, n.BornBefore(now)}
		if _, known := m.informed[b]; !known {
			m.informed[b] = now
		}
	}
	for _, loss := range m.w.Ledger().DiskLosses() {
		for _, b := range loss.Backlogs {
			if b.Subscription == nil {
				continue
			}
			lost := lostSubscription{b.Subscription.ClientID, loss.At}
			if m.renewed[lost] == 0 && m.isSubscribed(lost.client) {
				m.renewed[lost] = now
			}
		}
	}
}

// isSubscribed reports whether a client has had a durable subscription open for the hearingTime.
func (m *mesh) isSubscribed(client string) bool {
	return slices.ContainsFunc(m.w.Nodes(), func(n *sim.Node) bool {
		return n.Up() && slices.ContainsFunc(n.Core().Subscriptions(),
			func(s inspect.SubscriptionStatus) bool {
				return s.ClientID == client && s.Consumer != "" && s.Since >= hearingTime
			})
	})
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
func (m *mesh) mayMiss(h *sim.History, s sink) Allowance {
	if m == nil {
		return ""
	}
	if informed, ok := m.informed[birth{h.At, h.At.BornBefore(h.Sent)}]; !ok || h.Sent < informed {
		return UnknownSubscriber
	}
	for _, loss := range m.w.Ledger().DiskLosses() {
		renewed := m.renewed[lostSubscription{s.client, loss.At}]
		hadIt := slices.ContainsFunc(loss.Backlogs, func(b sim.Backlog) bool {
			return b.Subscription != nil && b.Subscription.ClientID == s.client
		})
		if hadIt && h.Sent >= loss.At && (renewed == 0 || h.Sent < renewed) {
			return SubscriptionLost
		}
	}
	return ""
}

// mayRepeat returns why a subscriber that roams may get a message again, or "".
func (m *mesh) mayRepeat(earlier, d *sim.Delivery) Allowance {
	switch {
	case d.Durable == "" || !m.wasDisturbed(d.History):
		return ""
	case earlier.Application != d.Application:
		return TwoInstances
	case d.Redelivery > 0 || earlier.Redelivery > 0: // acknowledgements become durable in any order
		return MovedInAFault
	}
	return ""
}
