package check

import (
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// This file has the rule for a queue's message that an earlier consumer has drawn away from its
// origin. If its present broker knows a consumer that the message could have reached from its
// origin, the message goes there. Like ttl.go, it judges by the connectors alone.

// arrival is a message that has crossed a bridge to a place.
type arrival struct {
	id message.MessageID
	place
}

// owesMessage reports whether that rule sends one of a backlog's stored messages to the consumers.
func (g gathering) owesMessage(b backlog, links directions) bool {
	if b.node.Group() != nil { // Only a single broker's disk can be read.
		return false
	}
	for _, stored := range b.node.Backlogs() {
		isOwed := func(m *message.Message) bool { return g.mustFollow(m, b.node, links) }
		if stored.Destination == b.dest && slices.ContainsFunc(stored.Messages, isOwed) {
			return true
		}
	}
	return false
}

// mustFollow reports whether a forwarded message has a path from its present broker to the
// consumers. Their advisories must pass that path. Each broker on it must be within reach of the
// message's origin, because that broker's own consumers could take the message.
func (g gathering) mustFollow(m *message.Message, at *sim.Node, links directions) bool {
	// A rule of this broker may have made the message as a copy, which its origin never had.
	if len(m.BrokerPath) == 0 || !g.arrived[arrival{m.ID, place{at, m.Destination}}] {
		return false
	}
	origin := g.nodeOf(m.BrokerPath[0])
	if origin == nil || !links.mustReach(origin, g.At) {
		return false
	}
	// Without a policy, a message does not return against the static list that has drawn it away.
	mayGoBack := g.Replays && !g.astray[g.w.Ledger().Send(m.ID)]
	mayEnter := func(n *sim.Node) bool {
		if message.Visited(m.BrokerPath, n.ID()) {
			return mayGoBack
		}
		return links.mustReach(origin, n)
	}
	if !mayGoBack {
		links = links.withoutSuppressed(at, g.At)
	}
	return at != g.At && links.drawsFrom(at, g.At, mayEnter, mayGoBack)
}

// withoutSuppressed returns the directions that remain if suppressDuplicateQueueSubscriptions keeps
// only one route to a consumer, on each broker whose shortest route leads through the broker at.
// The broker at never hears of the other routes of those brokers.
func (all directions) withoutSuppressed(at, consumer *sim.Node) directions {
	isReached, isBehind := map[*sim.Node]bool{consumer: true}, map[*sim.Node]bool{}
	for hops, last := 1, []*sim.Node{consumer}; len(last) > 0; hops++ {
		var next []*sim.Node
		for _, x := range all {
			if !slices.Contains(last, x.to) || isReached[x.from] || !isWithin(hops, x.ConsumerTTL) {
				continue
			}
			next = append(next, x.from)
			if x.to == at || isBehind[x.to] {
				isBehind[x.from] = true
			}
		}
		for _, n := range next {
			isReached[n] = true
		}
		last = next
	}
	return slices.DeleteFunc(slices.Clone(all), func(x direction) bool {
		return isBehind[x.from] && x.SuppressDuplicateQueueSubscriptions && !x.Routes()
	})
}

// demandAt is a broker that a consumer's advisories have reached. isRoute says whether all links on
// their way route, so that no consumerTTL has limited them.
type demandAt struct {
	node    *sim.Node
	isRoute bool
}

// drawsFrom reports whether a consumer's advisories reach the broker at, on a path of Hopwire
// brokers that a message from there may enter.
//
// It follows the advisories hop by hop. A longer way to the same demandAt passes no TTL that the
// shortest does not, so each demandAt is examined once. A dense mesh has too many paths to try all.
func (all directions) drawsFrom(at, consumer *sim.Node, mayEnter func(*sim.Node) bool,
	mayGoBack bool) bool {
	reached := []demandAt{{consumer, true}}
	seen := map[demandAt]bool{reached[0]: true}
	for hops := 1; len(reached) > 0; hops++ {
		var next []demandAt
		for _, d := range reached {
			if !mayEnter(d.node) {
				continue
			}
			for _, x := range all {
				further := demandAt{x.from, d.isRoute && x.Routes()}
				passes := x.to == d.node && x.joinsHopwire() &&
					(further.isRoute || isWithin(hops, x.ConsumerTTL))
				// A broker knows only its best route to another broker, and that route may lead back.
				mayLeadBack := hops > 1 && x.Routes()
				switch {
				case !passes || x.from == consumer || seen[further]:
				case x.from != at:
					seen[further] = true
					next = append(next, further)
				case mayGoBack || !mayLeadBack:
					return true
				}
			}
		}
		reached = next
	}
	return false
}

// Restless is the kind of violation of brokers that exchange commands although they have no work.
const Restless Kind = "restless"

// quietTime is how long an idle network must be silent.
const quietTime = 20 * time.Second

// RequireSilence verifies that the brokers fall silent, apart from keep-alives, once the clients
// have, and no queue has a message. It requires nothing if a client polls, or if messages stay.
func (m *Monitor) RequireSilence() {
	m.settling = true
	for began := m.w.Now(); m.w.Now()-began < 3*reconnectTime; m.w.Run(quietTime) {
		if m.isSilent() {
			return
		}
	}
	if backlogs, other := m.remaining(); len(backlogs) == 0 && other == "" &&
		m.w.Now()-m.w.LastClientCommand() > 2*reconnectTime && !m.fallsSilentAfterBacklog() {
		_, command := m.w.LastBridgeCommand()
		m.violate(Restless, "no queue has a message, but the brokers still send %T %+[1]v", command)
	}
}

func (m *Monitor) isSilent() bool {
	at, _ := m.w.LastBridgeCommand()
	return m.w.Now()-at >= quietTime
}

// maxBacklogTime limits the wait of fallsSilentAfterBacklog.
const maxBacklogTime = 30 * time.Minute

// fallsSilentAfterBacklog waits while the advisories that wait for bridges become fewer, and
// reports whether the brokers fall silent then. A client that has polled leaves many advisories,
// which would take hours to cross a slow link with a small prefetch. The links therefore have no
// delay during the wait.
func (m *Monitor) fallsSilentAfterBacklog() bool {
	deadline := m.w.Now() + maxBacklogTime
	for left := m.pendingAdvisories(); left > 0 && m.w.Now() < deadline; {
		m.w.RunWithoutDelays(quietTime)
		before := left
		if left = m.pendingAdvisories(); left >= before {
			break
		}
		if left == 0 {
			m.w.Run(2 * quietTime) // the last ones cross their link, and then the silence begins
		}
	}
	return m.isSilent()
}

func (m *Monitor) pendingAdvisories() (count int64) {
	for _, n := range m.w.Nodes() {
		if !n.Up() {
			continue
		}
		for _, client := range n.Core().Clients() {
			for _, c := range client.Consumers {
				if c.Info.Destination.IsAdvisory() {
					count += c.Pending
				}
			}
		}
	}
	return count
}
