package consumer

import (
	"slices"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
)

// Events are the listeners for what happens to consumers.
type Events struct {
	// Opened is notified when a consumer is attached to its destinations, and Closed when it has
	// returned its messages.
	Opened, Closed core.Listeners[*Consumer]
	// AdvisorySubscribed is notified before Opened, for each advisory topic that a consumer names.
	AdvisorySubscribed core.Listeners[Subscribed]
	// DemandChanged is notified when a consumer has taken new message groups (networkGroupLease), or
	// has got its first link credit.
	DemandChanged core.Listeners[*Consumer]
	// MemberCredited is notified when a member of a shared subscription has got link credit.
	MemberCredited core.Listeners[*Consumer]
	// RetainedSent is notified after a message.SendRetained.
	RetainedSent core.Listeners[RetainedSent]
	// Slow is notified when a consumer's prefetch is full while more messages wait for it.
	Slow core.Listeners[Slow]
	// Discarded is notified when a topic message is discarded from a consumer's backlog.
	Discarded core.Listeners[Discarded]
}

// Subscribed is a consumer and an advisory topic, which may be a wildcard.
type Subscribed struct {
	Consumer *Consumer
	Topic    message.Destination
}

// Slow is a slow consumer and the destination where messages wait for it.
type Slow struct {
	Consumer *Consumer
	Dest     *dest.Destination
}

// Discarded is a discarded message and its consumer.
type Discarded struct {
	dest.Target
	Consumer *Consumer
	Count    int // the messages discarded for this consumer so far
}

// Manager holds the consumers of one broker.
type Manager struct {
	Events Events

	rt            *core.Runtime
	journal       *journal.Journal
	dests         *dest.Registry
	network       Network
	intake        Intake
	deliveryIDs   DeliveryIDs
	oversized     oversized
	rejectDurable bool

	sets      map[*conn.Conn]*Set // only for connections that have consumers
	opened    uint64              // the latest Consumer.number
	wildcards nameindex.Index[*Consumer]
	// waiting has the consumers whose destination does not exist, because it was removed or the
	// consumer may not create it. They are attached when the destination is created.
	waiting  map[message.Destination][]*Consumer
	browsers []*browser
	watchers *watchers // nil until the first Watcher is opened
	reads    ReadBudget
	queues   dest.Attachment[queueState]

	expendables  expendables
	applications map[appKey]*application // the running probations, by client process; may be nil

	grace           *Grace // nil until the broker is about to stop
	hasWarnedOfAMQP bool

	matcher selector.Matcher // reused for each evaluation of a selector
}

// queueState is this package's state for one queue.
type queueState struct {
	pulls         []*pull       // the pulls that wait for the end of a dispatch pass
	wakers        []*Consumer   // those whose wakeRound waits for it
	nextSlowCheck time.Duration // the earliest time for the next search for slow consumers
	slowCheckDue  bool          // a timer is set for nextSlowCheck
	habit         habit
}

// New creates the manager. rejectDurable is the broker's rejectDurableConsumers.
func New(rt *core.Runtime, j *journal.Journal, dests *dest.Registry, rejectDurable bool) *Manager {
	m := &Manager{rt: rt, journal: j, dests: dests, rejectDurable: rejectDurable,
		sets: map[*conn.Conn]*Set{}, waiting: map[message.Destination][]*Consumer{},
		queues: dest.NewAttachment[queueState](dests)}
	m.reads.m = m
	dests.Events.Created.Add(m.destinationCreated)
	dests.Events.CreatorLearned.Add(m.creatorLearned)
	dests.Events.Removed.Add(m.destinationRemoved)
	dests.Events.DispatchEnded.Add(m.dispatchEnded)
	return m
}

// Of returns a connection's consumers in creation order. Clone the slice before closing any.
func (m *Manager) Of(c *conn.Conn) []*Consumer {
	if set := m.sets[c]; set != nil {
		return set.order
	}
	return nil
}

// Has reports whether a connection, which may be nil, has a consumer with that id.
func (m *Manager) Has(c *conn.Conn, id message.ConsumerID) bool {
	set := m.sets[c]
	return set != nil && set.byID[id] != nil
}

// UpdateScopes must be called when the permissions of a connection have changed.
func (m *Manager) UpdateScopes(of *conn.Conn) {
	for _, c := range m.Of(of) {
		if !c.info.Browser && !c.closed {
			c.fileWildcards()
		}
	}
}

func (m *Manager) destinationCreated(d *dest.Destination) {
	waiting := m.waiting[d.Name]
	delete(m.waiting, d.Name)
	for _, c := range waiting {
		if m.dests.Steals(c.conn, d.Name, dest.ByName) {
			m.waiting[d.Name] = append(m.waiting[d.Name], c)
		} else {
			c.attach(d)
		}
	}
	m.attachWildcards(d)
}

// creatorLearned leaves a temporary destination with the consumers of its creator's user.
func (m *Manager) creatorLearned(d *dest.Destination) {
	for _, c := range slices.Clone(d.Consumers) {
		if m.dests.Steals(c.Conn(), d.Name, dest.ByName) {
			c.Detach(d)
		}
	}
	m.attachWildcards(d)
}

func (m *Manager) attachWildcards(d *dest.Destination) {
	for _, c := range nameindex.Overlapping(&m.wildcards, d.Name) {
		if c.wildcardMatches(d.Name) {
			c.attach(d)
		}
	}
}

func (m *Manager) destinationRemoved(d *dest.Destination) {
	m.journal.ForgetRecords(&d.State)
	for _, b := range slices.Clone(m.browsers) {
		b.forget(d)
	}
}

func (m *Manager) dispatchEnded(d *dest.Destination) {
	if q := m.queues.Peek(d); q != nil {
		pulls := q.pulls
		q.pulls = nil
		for _, p := range pulls {
			p.answerEmpty()
		}
		wakers := q.wakers
		q.wakers = nil
		for _, c := range wakers {
			c.continueWaking(d)
		}
	}
	m.findSlow(d)
}

// HasPulls reports whether a pull waits for the queue's next dispatch pass.
func (m *Manager) HasPulls(d *dest.Destination) bool {
	q := m.queues.Peek(d)
	return q != nil && len(q.pulls) > 0
}

// HasWildcardFor reports whether a consumer's wildcard may match a destination.
func (m *Manager) HasWildcardFor(name message.Destination) bool {
	return len(nameindex.Overlapping(&m.wildcards, name)) > 0
}
