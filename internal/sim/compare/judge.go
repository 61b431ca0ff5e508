package compare

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

const (
	// pollPause is the time between two calls of receiveNoWait that find nothing.
	pollPause = 250 * time.Millisecond
	// deliveryTimeout is how much later than one broker the network may deliver a message.
	deliveryTimeout = 15 * time.Second
)

// sent is a message of the program.
type sent struct {
	number      int
	to          message.Destination
	color       string
	group       string
	isScheduled bool
	producer    [2]int // the number of its connection, and that connection's moves until then
	// underWayUntil is the network's time by which it has reached all brokers that want it.
	underWayUntil time.Duration
	mayBeHeld     bool // a broker has gone down since it was sent

	expires      time.Duration // on the network's clock; 0 for never
	forwarded    time.Duration // when a bridge last sent it; 0 for never
	wasInDoubt   bool          // it was on a link when a broker or a link failed
	mayBeResend  bool          // it followed a failover, and not all brokers could be asked
	mayLookOld   bool          // it followed a fault, and a broker's clock is ahead of its timestamp
	mayBeDropped bool          // a durable subscription has ended since it was sent
	isRestored   bool          // it is in a backup that has been restored
	isRejected   bool          // a consumer of the network has made it a dead letter
	isRolledBack bool

	meetsDistantSelector bool // see game.meetsDistantSelector

	closesGroup bool // JMSXGroupSeq=-1
	isExclusive bool // when it was sent, all brokers knew that its queue is exclusive
	hadLinks    bool // all links have been up ever since it was sent
}

func (m *sent) is(other *message.Message) bool { return other.CorrelationID == m.String() }

func (m *sent) String() string { return "m" + strconv.Itoa(m.number) }

// names formats messages as in "m0-m3 m7".
func names(all []*sent) string {
	if len(all) == 0 {
		return "none"
	}
	var parts []string
	for i := 0; i < len(all); i++ {
		first := all[i]
		for i+1 < len(all) && all[i+1].number == all[i].number+1 {
			i++
		}
		if all[i] == first {
			parts = append(parts, first.String())
		} else {
			parts = append(parts, fmt.Sprintf("%s-%s", first, all[i]))
		}
	}
	return strings.Join(parts, " ")
}

func (g *game) messageOf(d *message.MessageDispatch) *sent { return g.find(d.Message) }

// find returns nil for a message that is not the program's.
func (g *game) find(m *message.Message) *sent {
	number, err := strconv.Atoi(strings.TrimPrefix(m.CorrelationID, "m")) // see sent.String
	if err != nil {
		return nil
	}
	return g.messages[number]
}

// underWay returns the messages that may still travel between brokers.
func (g *game) underWay() []*sent {
	return slices.DeleteFunc(slices.Clone(g.messages), func(m *sent) bool {
		return m.underWayUntil <= g.network.w.Now()
	})
}

// source is a queue or a subscription. Which of its consumers gets a message is not compared,
// because that is open on one broker too.
type source struct {
	name        string
	destination message.Destination
	// The next three are set for a durable subscription.
	clientID, durable, color string
	isFleeting               bool // it ends with its consumer
	hasEnded                 bool
	version                  int    // counts its beginnings and ends
	home                     string // the broker of its last consumer
	// isUncertain means that the subscription may have been lost or restored with a disk. That lasts
	// until its subscriber returns.
	isUncertain   bool
	movedInAFault bool                     // it has changed its broker during a fault
	consumedAt    map[string]time.Duration // when it last had a consumer, by broker
	opened        int                      // how many consumers it has had

	isExclusive   bool          // it has had an exclusive consumer
	exclusiveFrom time.Duration // when all brokers know that; 0 for never

	single, network []*sent              // what it has delivered on each side, without repeats
	mayGet          []*sent              // on the network, although one broker does not deliver them
	mayMiss         []*sent              // the opposite
	handedOver      []*sent              // not held, although a broker has stopped since
	leftBehind      []*sent              // they may wait for a broker that its subscriber has left
	exposed         []*sent              // a consumer may have had them without acknowledging them
	owners          map[string]*consumer // on the network, by message group
	deliveries      []delivery           // on the network; only with the option copies
}

// delivery says that a broker has delivered a message.
type delivery struct {
	message *sent
	broker  string
}

func (g *game) source(name string) *source {
	i := slices.IndexFunc(g.sources, func(s *source) bool { return s.name == name })
	if i < 0 {
		return nil
	}
	return g.sources[i]
}

func (g *game) isConsumed(from *source) bool {
	return slices.ContainsFunc(g.consumers, func(c *consumer) bool { return c.source == from })
}

func (s *source) isVirtual() bool { return strings.HasPrefix(s.destination.Name, "Consumer.") }

func (s *source) kind() string {
	switch {
	case s.durable != "":
		return "a durable subscription"
	case s.destination.IsTemp():
		return "a temporary queue"
	case s.isFleeting:
		return "a subscription"
	case s.isVirtual():
		return "a virtual topic's queue"
	}
	return "a queue"
}

// begin starts the source, or starts it again with other settings.
func (s *source) begin(settings *source) {
	s.destination = settings.destination
	s.color = settings.color
	s.hasEnded = false
	s.version++
}

// progress is what a source has delivered up to some moment.
type progress struct{ single, network []*sent }

func (s *source) progress() progress { return progress{s.single, s.network} }

// endSubscription records that a durable subscription has dropped its backlog. Its consumer may
// have taken other messages from it on each side, unless it was drained.
func (g *game) endSubscription(s *source, at progress) {
	s.version++
	for _, m := range without(g.messages, at.network) {
		m.mayBeDropped = true
	}
	s.mayGet = append(s.mayGet, without(at.network, at.single)...)
	s.mayMiss = append(s.mayMiss, without(at.single, at.network)...)
}

// disown frees the message groups of a consumer.
func (s *source) disown(c *consumer) {
	maps.DeleteFunc(s.owners, func(_ string, owner *consumer) bool { return owner == c })
}

func without(all []*sent, excluded ...[]*sent) []*sent {
	others := slices.Concat(excluded...)
	return slices.DeleteFunc(slices.Clone(all), func(m *sent) bool {
		return slices.Contains(others, m)
	})
}

// delivered records that a consumer has taken a message.
func (g *game) delivered(side *side, c *consumer, d *message.MessageDispatch) {
	m, from := g.messageOf(d), c.source
	c.taken[side]++
	if side.isSingle {
		if !slices.Contains(from.single, m) {
			from.single = append(from.single, m)
		}
		return
	}
	isMarked := d.RedeliveryCounter > 0
	// One broker makes no dead letter of what a non-durable subscriber rejects either.
	isNonDurable := from.isFleeting && from.destination.IsTopic()
	if c.rejectsMarked && sim.ExceedsNoRedeliveries(d) && !isNonDurable {
		m.isRejected = true
	}
	if isMarked && g.isStrict && !from.mayHaveDelivered(m) {
		g.differs("mark in "+from.kind(), "%s has flagged %s, which nobody can have had", from.name, m)
	}
	mayBeCopy := g.allowsCopies && from.durable != ""
	if mayBeCopy {
		here := delivery{m, c.application.broker}
		mayBeCopy = !slices.Contains(from.deliveries, here)
		from.deliveries = append(from.deliveries, here)
	}
	if slices.Contains(from.network, m) {
		mayRepeat := g.mayRepeat || (from.isVirtual() && slices.Contains(from.mayGet, m))
		if (!isMarked || !mayRepeat) && !m.isRestored && !mayBeCopy { // see markedRepeat and restore
			g.differs("repeat in "+from.kind(), "%s has delivered %s again, to %s, with %d redeliveries",
				from.name, m, c.name, d.RedeliveryCounter)
		}
		return
	}
	if !mayBeCopy { // a copy is mixed with new messages
		g.checkOrder(from, m)
	}
	from.network = append(from.network, m)
	if from.destination.IsQueue() {
		g.checkOwner(c, m)
	}
}

// checkOrder checks that no later message of the same producer or group has overtaken m.
func (g *game) checkOrder(from *source, m *sent) {
	mayBeHeld := m.mayBeHeld && !slices.Contains(from.handedOver, m)
	if mayBeHeld { // see outage
		return
	}
	if slices.Contains(from.leftBehind, m) || m.isRestored { // see outage and restore
		return
	}
	takesTwoPaths := g.hasTTL && g.hasLoop() && from.destination.IsTopic()
	if takesTwoPaths { // see producerOrder
		return
	}
	if slices.Contains(from.mayGet, m) && !slices.Contains(from.single, m) { // see earlyMessage
		return
	}
	if from.destination.IsQueue() && !from.isFleeting {
		g.checkGroupOrder(from, m)
		return
	}
	for _, earlier := range from.network {
		if earlier.producer == m.producer && earlier.number > m.number {
			g.differs("order in "+from.kind(), "%s has delivered %s before %s", from.name, earlier, m)
		}
	}
}

// catchUp lets a consumer take all that it can on one broker, and waits for the same on the
// network. Consumers that may hold a part of that take theirs too. A consumer without a prefetch
// that asks for nothing holds no message, unless it owns a group.
func (g *game) catchUp(c *consumer) {
	from := c.source
	hasGroups := g.hasGroups()
	takeAll := func(s *side) (tookAny bool) {
		for _, other := range g.consumers {
			takesPart := other == c || other.prefetch > 0 || hasGroups
			for other.source == from && takesPart && s.receivers[other.name].receive(0) {
				tookAny = true
			}
		}
		return tookAny
	}
	const roundTrip = 20 * time.Millisecond // of a client, with a write and the largest jitter
	for before := -1; before < len(from.single); {
		before = len(from.single)
		g.single.w.Run(roundTrip)
		for takeAll(g.single) {
			g.single.w.Run(roundTrip)
		}
	}
	missing := func() []*sent {
		return slices.DeleteFunc(g.missing(from), func(m *sent) bool {
			return g.isHeld(from, m) || (c.color != "" && c.color != m.color)
		})
	}
	w := g.network.w
	for deadline := w.Now() + g.network.slowed(deliveryTimeout); g.difference == nil; {
		if takeAll(g.network) {
			deadline = w.Now() + g.network.slowed(deliveryTimeout)
		}
		r := g.network.receivers[c.name]
		before := len(from.network)
		g.network.until(pollPause, func() bool { return len(r.prefetched) > 0 || len(missing()) == 0 })
		if len(missing()) == 0 {
			return
		}
		// Backlogs of many groups on two brokers advance by one block in each round trip. A block has
		// thousands of messages, but only a few in the simulation. So a listener's progress counts too.
		if hasGroups && g.network.delay > 0 && len(from.network) > before {
			deadline = w.Now() + g.network.slowed(deliveryTimeout)
		}
		if w.Now() > deadline {
			g.reportMissing(from, missing())
		}
	}
}

// missing returns the messages that a source has yet to deliver on the network.
func (g *game) missing(from *source) []*sent {
	return slices.DeleteFunc(without(from.single, from.network, from.mayMiss), func(m *sent) bool {
		hasExpired := m.expires > 0 && m.expires <= g.network.w.Now()
		return hasExpired || g.mayBeLost(from, m)
	})
}

// isHeld reports whether a message may wait for the broker that is down; see outage.
func (g *game) isHeld(from *source, m *sent) bool {
	if !g.isOutage() || from.isFleeting {
		return false
	}
	isGrouped := m.group != "" || from.isExclusive
	return !g.isStrict || g.absentDisk.has(from, m) || m.wasInDoubt || isGrouped
}

func (g *game) reportMissing(from *source, missing []*sent) {
	g.differs("missing in "+from.kind(), "%s has not delivered %s; one broker: %s; the network: %s",
		from.name, names(missing), names(from.single), names(from.network))
}

// compareAll compares what a source has delivered, once it is empty.
func (g *game) compareAll(from *source) {
	if missing := g.missing(from); len(missing) > 0 {
		g.reportMissing(from, missing)
	}
	// The clocks of the two sides differ, so a message may expire on one of them only.
	extra := slices.DeleteFunc(without(from.network, from.single, from.mayGet), func(m *sent) bool {
		return m.isRestored || (m.expires > 0 && !m.isRolledBack)
	})
	if len(extra) > 0 {
		g.differs("extra in "+from.kind(), "%s has delivered %s; one broker: %s; the network: %s",
			from.name, names(extra), names(from.single), names(from.network))
	}
}
