package sim

import (
	"slices"
	"time"

	"hopwire/internal/domain/network"
)

// claimTime is how long a login and a subscribe may take over working links.
const claimTime = 250 * time.Millisecond

// Visit is the time that a durable subscriber spends with one broker, over any number of consumers.
type Visit struct {
	Node  *Node
	Began time.Duration
	// CutOff has the brokers that Node could not reach when the subscriber came, or claimTime later.
	CutOff []*Node
	// HadFullDisk means that the space on its disk was limited then.
	HadFullDisk bool
}

// visit returns the visit to which a new consumer of a durable subscription belongs.
func (l *Ledger) visit(key network.DurableKey, n *Node) *Visit {
	if v := l.visits[key]; v != nil && v.Node == n {
		return v
	}
	if l.visits == nil {
		l.visits = map[network.DurableKey]*Visit{}
	}
	n.lastVisit = l.w.now
	v := &Visit{Node: n, Began: l.w.now, CutOff: l.w.cutOffFrom(n), HadFullDisk: n.limited}
	l.visits[key] = v
	l.w.After(claimTime, func() { v.CutOff = append(v.CutOff, l.w.cutOffFrom(n)...) })
	return v
}

// IsLastVisited reports whether a client has opened a durable subscription on a broker, and on no
// other since.
func (l *Ledger) IsLastVisited(n *Node, client string) bool {
	for key, v := range l.visits {
		if key.ClientID == client && v.Node == n {
			return true
		}
	}
	return false
}

// Roams reports whether the broker has roamingClients.
func (n *Node) Roams() bool { return n.options.RoamingClients }

// cutOffFrom returns the brokers to which no working connections lead. It asks no broker.
func (w *World) cutOffFrom(n *Node) []*Node {
	reached := []*Node{n}
	links := w.Links()
	for i := 0; i < len(reached); i++ {
		for _, l := range links {
			next := l.To
			if l.To == reached[i] {
				next = l.From
			} else if l.From != reached[i] {
				continue
			}
			if next != nil && !slices.Contains(reached, next) && w.canTalk(reached[i], next) {
				reached = append(reached, next)
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(w.Nodes()), func(other *Node) bool {
		return slices.Contains(reached, other)
	})
}

// canTalk reports whether two brokers have a connection that works in both directions.
func (w *World) canTalk(a, b *Node) bool {
	c := w.cable(a.Name(), b.Name())
	return a.Up() && b.Up() && c.refuses() == nil && slices.ContainsFunc(c.sockets,
		func(s *socket) bool { return !s.ends[0].gone() && !s.ends[1].gone() && s.stall <= w.now })
}
