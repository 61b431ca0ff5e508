package check

import (
	"slices"
	"strings"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// hasNoWayOn reports whether a durable subscriber has left a broker, and the TTLs and lists let
// none of the messages that wait there follow. No promise covers such messages: they must stay
// until the subscriber returns.
func (m *Monitor) hasNoWayOn(n *sim.Node, s *inspect.SubscriptionStatus) bool {
	key := network.DurableKey{ClientID: s.ClientID, Name: s.Name}
	if numbered, isPart := strings.CutPrefix(s.Name, network.PartPrefix); isPart {
		_, key.Name, _ = strings.Cut(numbered, ":")
	}
	last := m.w.Ledger().LastVisit(key)
	if last == nil || last.Node == n || n.Group() != nil {
		return false
	}
	mayFollow := func(x *message.Message) bool {
		return directionsOf(m.w, x.Destination).mayReach(n, last.Node)
	}
	// A message that the subscriber has consumed on another broker may still have a copy on this one.
	isConsumedHere := func(d *sim.Delivery) bool {
		return d.Node == n && d.Handled && d.Client == key.ClientID && d.Durable == key.Name
	}
	// The disk does not show non-persistent messages, so those can only be counted.
	inMemory := 0
	for _, h := range m.w.Ledger().Order {
		mayBeHere := policy.Matches(s.Destination, h.Dest) && slices.Contains(h.Visited, n)
		mayBeHere = mayBeHere && !slices.ContainsFunc(h.Deliveries, isConsumedHere)
		if !h.Persistent && mayBeHere && !mayFollow(h.Message) {
			inMemory++
		}
	}
	for _, b := range n.Backlogs() {
		if x := b.Subscription; x != nil && x.ClientID == s.ClientID && x.Name == s.Name {
			return s.Size <= int64(len(b.Messages)+inMemory) &&
				!slices.ContainsFunc(b.Messages, mayFollow)
		}
	}
	return false
}

// countNoWayOn counts what hasNoWayOn has allowed.
func (m *Monitor) countNoWayOn() {
	for _, n := range m.w.Nodes() {
		if !n.Up() {
			continue
		}
		for _, s := range n.Core().Subscriptions() {
			if s.Size > 0 && m.hasNoWayOn(n, &s) {
				m.allowed[NoWayOn]++
			}
		}
	}
}
