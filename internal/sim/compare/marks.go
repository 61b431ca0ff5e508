package compare

import (
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
)

// This file judges marks of redelivery, dead letters, and what stays on the disks. One broker has
// other messages in flight than a network, so the judge is the network's own history.

const (
	// resendTime is how long after a failover a broker takes a send for a possible resend.
	resendTime = 15 * time.Second
	// expiryTime is how long an idle destination may take to notice an expired message.
	expiryTime = 31 * time.Second
	// cleanUpTime is how long a broker may keep a subscription that has moved.
	cleanUpTime = 11 * time.Minute
)

var deadLetterQueue = message.Destination{Kind: message.Queue, Name: "ActiveMQ.DLQ"}

// onForward records that a bridge has sent a message.
func (g *game) onForward(forwarded *message.Message) {
	m := g.find(forwarded)
	if m == nil {
		return
	}
	m.forwarded = g.network.w.Now()
	if m.forwarded < g.noticed {
		m.wasInDoubt = true
	}
}

// noteFault records which messages are on a link when a broker or a link fails.
func (g *game) noteFault() {
	now := g.network.w.Now()
	g.hadFault = true
	g.noticed = now + reconnectDelay + g.network.delay
	for _, from := range g.sources {
		delete(from.owners, wholeQueue)
	}
	for _, m := range g.messages {
		m.hadLinks = false
		if m.forwarded > 0 && now-m.forwarded < g.newsTime() {
			m.wasInDoubt = true
		}
	}
}

// noteKill records what a broker that is killed may have delivered, for all that anybody can know.
func (g *game) noteKill(broker string) {
	// Its store knows how far it has dispatched, but not what a consumer has given back unseen.
	for _, l := range g.network.lines {
		if l.broker == broker {
			l.exposeAll()
		}
	}
	for _, c := range g.consumers {
		g.noteConsumer(c)
	}
	for _, from := range g.sources {
		if at, ok := from.consumedAt[broker]; ok && g.network.w.Now()-at < g.newsTime() {
			from.exposed = slices.Clone(g.messages)
		}
	}
}

// noteConsumer records that a source has a consumer on a broker at this moment.
func (g *game) noteConsumer(c *consumer) {
	from := c.source
	if from.consumedAt == nil {
		from.consumedAt = map[string]time.Duration{}
	}
	from.consumedAt[c.application.broker] = g.network.w.Now()
	from.home = c.application.broker
}

// mayHaveDelivered reports whether a broker can have a reason to think that a source has delivered
// a message before; see markedRepeat.
func (s *source) mayHaveDelivered(m *sent) bool {
	if m.mayLookOld && s.movedInAFault {
		return true
	}
	isEarly := s.isVirtual() && slices.Contains(s.mayGet, m)
	return slices.Contains(s.exposed, m) || m.wasInDoubt || m.mayBeResend || m.isRestored || isEarly
}

// checkDeadLetters checks that each dead letter of the network has a cause, and each cause a dead
// letter.
func (g *game) checkDeadLetters() {
	single, network := g.deadLetters(g.single), g.deadLetters(g.network)
	for _, m := range g.messages {
		isDead := slices.Contains(network, m)
		mayHaveExpired := m.expires > 0 &&
			(slices.Contains(single, m) || g.mayHaveWaited(m) || m.meetsDistantSelector)
		switch {
		case isDead && !m.isRejected && !mayHaveExpired:
			g.differs("dead letter", "%s is a dead letter; one broker: %s; the network: %s", m,
				names(single), names(network))
		case isDead || slices.ContainsFunc(g.losses, func(l loss) bool { return l.lost.hasAnywhere(m) }):
		case m.isRejected:
			g.differs("no dead letter", "%s was rejected, and is no dead letter", m)
		case m.expires > 0 && m.to.IsQueue() && !g.isDeliveredFrom(m.to, m) && g.rules == "":
			g.differs("no dead letter", "%s has expired, and is no dead letter", m)
		}
	}
}

// mayHaveWaited reports whether a copy of a message may have waited in the network for a consumer
// that did not take it.
func (g *game) mayHaveWaited(m *sent) bool {
	return m.isRestored || m.mayBeDropped || slices.ContainsFunc(g.sources, func(from *source) bool {
		isDue := slices.Contains(from.single, m) || slices.Contains(from.mayGet, m)
		isTaken := slices.Contains(from.network, m)
		mayBeUnacknowledged := slices.Contains(from.exposed, m)
		// A queue's message that is in doubt stays on both brokers.
		return (isDue && !isTaken) || mayBeUnacknowledged || (m.wasInDoubt && from.destination.IsQueue())
	})
}

// meetsDistantSelector reports whether a message is sent while links are slow, and is refused by a
// durable subscription beyond its broker's neighbours; see distantSelector.
func (g *game) meetsDistantSelector(m *sent, broker string) bool {
	isSlow := g.network.delay > 0 || g.network.w.Now() < g.network.busyUntil
	return isSlow && slices.ContainsFunc(g.sources, func(from *source) bool {
		isNear := from.home == broker || g.areLinked(from.home, broker)
		refuses := from.durable != "" && !from.hasEnded && from.color != "" && from.color != m.color
		return refuses && !isNear && policy.Matches(from.destination, m.to)
	})
}

// isDeliveredFrom reports whether the network has delivered a message from a queue, or need not.
func (g *game) isDeliveredFrom(queue message.Destination, m *sent) bool {
	return m.isRolledBack || slices.ContainsFunc(g.sources, func(from *source) bool {
		return policy.Matches(from.destination, queue) && slices.Contains(from.network, m)
	})
}

func (g *game) deadLetters(s *side) (all []*sent) {
	for _, b := range g.backlogs(s) {
		if b.Destination != deadLetterQueue {
			continue
		}
		for _, dead := range b.Messages {
			if m := g.find(dead); m != nil {
				all = append(all, m)
			}
		}
	}
	return all
}

// backlogs returns the queues and subscriptions that have messages on a side's disks.
func (g *game) backlogs(s *side) (all []sim.Backlog) {
	for _, n := range s.w.Nodes() {
		if n.Up() {
			all = append(all, n.Backlogs()...)
		}
	}
	return slices.DeleteFunc(all, func(b sim.Backlog) bool { return len(b.Messages) == 0 })
}

func (g *game) isSentAfterOff(stored *message.Message) bool {
	m := g.find(stored)
	return m == nil || m.number >= g.beforeOff
}

// checkLeftovers checks that no broker goes on keeping a message once all have been consumed.
func (g *game) checkLeftovers() {
	leftovers := func() []sim.Backlog {
		return slices.DeleteFunc(g.backlogs(g.network), func(b sim.Backlog) bool {
			// Without the setting, a copy that a subscriber has left keeps what it had, but no more.
			isFrozen := b.Subscription != nil && !slices.ContainsFunc(b.Messages, g.isSentAfterOff)
			return b.Destination == deadLetterQueue || isFrozen
		})
	}
	// A restore may bring back a subscription that nobody reads; see restore.
	if g.hadRestore || g.network.until(cleanUpTime, func() bool { return len(leftovers()) == 0 }) {
		return
	}
	b := leftovers()[0]
	name := b.Destination.String()
	if b.Subscription != nil {
		name = b.Subscription.ClientID + "/" + b.Subscription.Name
	}
	g.differs("leftover", "%s still keeps %d messages after %v", name, len(b.Messages), cleanUpTime)
}
