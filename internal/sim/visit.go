package sim

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/network"
)

// claimTime is how long a login and a subscribe may take over working links.
const claimTime = 250 * time.Millisecond

// Visit is the time that a durable subscriber spends with one broker, over any number of consumers.
type Visit struct {
	Node  *Node
	Began time.Duration
	// Executed is the latest time at which Node can have executed the subscribe.
	Executed time.Duration
	Previous *Visit // nil for the first visit
	// CutOff has the brokers that Node could not reach when the subscriber came, claimTime later, or
	// when Node accepted its login.
	CutOff []*Node
	// HadFullDisk means that the space on Node's disk was limited when the subscriber came, or at the
	// first delivery.
	HadFullDisk bool
	// If the broker has restarted during the visit, Interrupted is when the last consumer before the
	// restart was opened, and Resumed is when the first one after the restart was.
	Interrupted, Resumed time.Duration
	// Returns has the times at which the subscriber came back to the restarted broker while that
	// missed a peer. The broker cannot tell such a return from a move.
	Returns []time.Duration
	// Contests has the times at which the subscriber asked again while another application had its
	// client id on another broker. Each is an attempt to move the subscription.
	Contests []time.Duration

	opened       time.Duration // when the latest consumer was opened
	awaitsLogin  bool
	hasDelivered bool
}

// visit returns the visit to which a new consumer of a durable subscription belongs.
func (l *Ledger) visit(key network.DurableKey, n *Node) *Visit {
	if v := l.visits[key]; v != nil && v.Node == n {
		if n.EndedSince(v.opened) {
			v.Interrupted = v.opened
			v.Resumed = l.w.now
		}
		if n.EndedSince(v.Began) && n.missesPeer() {
			v.Returns = append(v.Returns, l.w.now)
		}
		isConnectedThere := func(other *Node) bool {
			return other != n && l.w.IsConnected(key.ClientID, other)
		}
		if slices.ContainsFunc(l.w.nodes, isConnectedThere) {
			v.Contests = append(v.Contests, l.w.now)
		}
		v.opened = l.w.now
		return v
	}
	if l.visits == nil {
		l.visits = map[network.DurableKey]*Visit{}
	}
	n.lastVisit = l.w.now
	v := &Visit{Node: n, Began: l.w.now, CutOff: l.w.cutOffFrom(n), HadFullDisk: n.limited,
		Previous: l.visits[key], opened: l.w.now, awaitsLogin: true}
	v.Executed = v.Began + l.w.opt.Latency + l.w.opt.Jitter
	l.visits[key] = v
	l.w.After(claimTime, func() { v.CutOff = append(v.CutOff, l.w.cutOffFrom(n)...) })
	return v
}

// noteDelivery is called for each delivery of the visit. A subscribe may wait for peers, and the
// broker stores the visit only afterwards, just before the first delivery.
func (v *Visit) noteDelivery() {
	if !v.hasDelivered {
		v.hasDelivered = true
		v.HadFullDisk = v.HadFullDisk || v.Node.limited
	}
}

// noteLogin is called when a broker has accepted a client. A login may wait for peers for longer
// than claimTime, and the broker executes the subscribe that follows only now.
func (l *Ledger) noteLogin(n *Node, opened event.Event) {
	for key, v := range l.visits {
		if v.Node == n && v.awaitsLogin && strings.HasSuffix(opened.Text, " as "+key.ClientID) {
			v.awaitsLogin = false
			v.Executed = max(v.Executed, l.w.now)
			v.CutOff = append(v.CutOff, l.w.cutOffFrom(n)...)
		}
	}
}

// missesPeer reports whether a broker cannot talk to a peer, or has only just been linked to it.
func (n *Node) missesPeer() bool {
	return n.hasNewLink() || slices.ContainsFunc(n.w.Links(), func(l Link) bool {
		return l.To != nil && (l.From == n || l.To == n) && !n.w.canTalk(l.From, l.To)
	})
}

// LastVisit returns the latest visit of a durable subscriber, or nil.
func (l *Ledger) LastVisit(key network.DurableKey) *Visit { return l.visits[key] }

// WasVisited reports whether a durable subscriber has come to a broker before a time.
func (l *Ledger) WasVisited(n *Node, before time.Duration) bool {
	for _, last := range l.visits {
		for v := last; v != nil; v = v.Previous {
			if v.Node == n && v.Began <= before {
				return true
			}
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

// canTalk reports whether two brokers have a connection that works in both directions. A
// new connection carries nothing but the bridge's handshake for two round trips.
func (w *World) canTalk(a, b *Node) bool {
	c := w.cable(a.Name(), b.Name())
	handshake := 4 * (w.opt.Latency + c.delay)
	works := func(s *socket) bool {
		return !s.ends[0].gone() && !s.ends[1].gone() && max(s.stall, s.opened+handshake) <= w.now
	}
	return a.Up() && b.Up() && c.refuses() == nil && slices.ContainsFunc(c.sockets, works)
}
