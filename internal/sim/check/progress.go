package check

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/bridge/options"
	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// progress is the stage of Settle in which only the lasting faults are left. The healthy rest must
// work like a network that has never had the failed parts. The only consumers are on one broker.
type progress struct {
	gathering
	probes []*sim.History // sent during this stage
}

// requireProgress runs that stage. The consumers are on at, unless that is nil or down.
func (m *Monitor) requireProgress(at *sim.Node) {
	healthy := slices.DeleteFunc(slices.Clone(m.w.Nodes()), (*sim.Node).IsKeptDown)
	if len(healthy) == 0 {
		return
	}
	if !slices.Contains(healthy, at) {
		at = healthy[0]
	}
	p := &progress{gathering: m.newGathering(SettleOptions{At: at})}
	m.w.Run(reconnectTime) // a silent link is noticed within this time, too
	m.await(p.heldBacklog)
	if queue, ok := m.usedQueue(); ok {
		p.probe(queue, healthy)
		m.await(p.missingProbe)
		m.await(p.heldBacklog)
	}
	for _, c := range slices.SortedFunc(maps.Values(m.consumers), byName) {
		c.Close()
	}
}

func byName(a, b *sim.Client) int { return strings.Compare(a.Name(), b.Name()) }

// usedQueue returns a queue of the applications, preferably one whose messages have been forwarded.
// Unlike a new queue, it may have stale routes and messages in doubt.
func (m *Monitor) usedQueue() (queue message.Destination, ok bool) {
	for _, h := range m.w.Ledger().Order {
		if h.Dest.Kind == message.Queue && (!ok || h.Forwarded) {
			queue, ok = h.Dest, true
		}
	}
	return queue, ok
}

// heldBacklog describes messages that have a route to the consumers, and have yet to reach them.
func (p *progress) heldBacklog() *Violation {
	backlogs, _ := p.remaining()
	for _, b := range backlogs {
		p.ensureConsumer(place{p.At, b.dest})
	}
	for _, b := range backlogs {
		if !p.awaitsLostPeer(b) && p.classify(b) != "" {
			return b.violation(Stalled, p.At)
		}
	}
	return nil
}

// awaitsLostPeer reports whether a backlog is only in doubt, on a broker that has lost a link.
func (p *progress) awaitsLostPeer(b backlog) bool {
	isLost := func(l sim.Link) bool {
		isOwn := l.From == b.node || l.To == b.node
		return isOwn && l.To != nil && p.w.KeptApart(l.From, l.To)
	}
	isOnlyInDoubt := slices.Equal(b.waits, []message.Reason{message.InDoubt}) || b.isFullOfDoubts()
	return isOnlyInDoubt && slices.ContainsFunc(p.w.Links(), isLost)
}

// isFullOfDoubts reports whether messages in doubt have used up the user's storeLimit. The second
// reason is that of the sends which must therefore wait.
func (b backlog) isFullOfDoubts() bool {
	return slices.Equal(b.waits, []message.Reason{message.InDoubt, message.DestinationFull})
}

// takesSends reports whether no broker between a sender's broker and the consumer must block the
// sends to a queue while the fault lasts.
func (p *progress) takesSends(queue message.Destination, from *sim.Node) bool {
	backlogs, _ := p.remaining()
	return !slices.ContainsFunc(backlogs, func(b backlog) bool {
		return b.dest == queue && b.isFullOfDoubts() && isOnRoute(from, p.At, b.node)
	})
}

// probe sends new messages on each broker that has a route to the consumer.
func (p *progress) probe(queue message.Destination, healthy []*sim.Node) {
	p.ensureConsumer(place{p.At, queue})
	// As in the survey: a static bridge would take what comes before the consumer.
	p.w.Run(p.w.Slowed(demandTime))
	ledger := p.w.Ledger()
	for _, n := range healthy {
		if !p.survey(queue)[n.Name()] || !p.takesSends(queue, n) {
			continue
		}
		c := p.w.Client("probe-" + n.Name())
		if !c.Connect(n) {
			p.violate(Stalled, "%s accepts no connection", n.Name())
			return
		}
		first := len(ledger.Order)
		for range surveyMessages {
			c.Send(sim.MessageSpec{To: queue}, func(error) {})
		}
		p.probes = append(p.probes, ledger.Order[first:]...)
	}
}

func (p *progress) missingProbe() *Violation {
	for _, h := range p.probes {
		if !h.Confirmed && p.isFullOfStranded(place{h.At, h.Dest}) {
			continue
		}
		if !h.Confirmed || (len(h.Deliveries) == 0 && !mayHaveGoneStatically(h)) {
			return &Violation{Kind: Stalled, Text: fmt.Sprintf(
				"a new message is not confirmed, or does not reach the consumer on %s: %s", p.At.Name(), h)}
		}
	}
	return nil
}

// isFullOfStranded reports whether messages that may not go back, such as those of a static bridge,
// have used up the user's storeLimit. The second reason is that of the sends which therefore wait.
func (p *progress) isFullOfStranded(at place) bool {
	backlogs, _ := p.remaining()
	return slices.ContainsFunc(backlogs, func(b backlog) bool {
		return b.place == at && p.classify(b) == "" &&
			slices.Equal(b.waits, []message.Reason{message.ReplayOff, message.DestinationFull})
	})
}

// mayHaveGoneStatically reports whether a static bridge may have taken a message. Such a bridge
// competes with the consumer, and can lead to a dead end without any fault. The message is then
// judged as a backlog, by the routes of the broker that has it.
func mayHaveGoneStatically(h *sim.History) bool {
	isStatic := func(o *options.Options) bool { return len(o.StaticallyIncluded) > 0 }
	earlier := h.Visited[:len(h.Visited)-1]
	return slices.ContainsFunc(earlier, func(n *sim.Node) bool { return anyBridge(n, isStatic) })
}
