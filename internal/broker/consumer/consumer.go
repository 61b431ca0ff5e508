package consumer

import (
	"slices"
	"strconv"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/inflight"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
)

// delivery is an unacknowledged message in a consumer's window. Its Ref is nil for a topic message.
type delivery = inflight.Entry

// Consumer is a client's consumer or queue browser.
//
// It has a cursor in each of its queues, and one window for all of them. Messages of topics are
// only counted, unless the consumer has both queues and topics: an acknowledgement names a range of
// everything that the client received, so the window must then have them all.
type Consumer struct {
	m        *Manager
	number   uint64
	set      *Set
	conn     *conn.Conn
	info     *message.ConsumerInfo
	selector *selector.Selector
	members  []message.Destination // info.Destination, split if it is a composite
	scope    []message.Destination // its wildcards, restricted to what its user may read

	// The flags share one word, which keeps a Consumer within an allocation of 1 KiB.
	mixed      bool // members has queues and topics
	closed     bool
	resumes    bool // the consumer has resumed an existing durable subscription
	rollsBack  bool // the consumer has rolled back a transaction at least once
	tempWatch  bool // the consumer is a client's list of temporary destinations
	unanswered bool // the response to its ConsumerInfo is still to be sent

	window     *inflight.Window
	furthest   settled // the latest delivery that has left the window for good
	milestones milestones

	lastTopicReturn int64 // finished.Total() when the client last gave back a topic message

	cursors   []cursor
	waking    wakeRound
	durable   *dest.Durable
	browser   *browser
	pull      *pull
	request   request
	fetch     *fetchState     // nil until the consumer has asked other brokers for a message
	isolation *isolation      // nil unless the consumer runs or awaits a probation
	credit    *credit         // nil unless the consumer uses AMQP link credit
	groups    network.Buckets // the message groups that it owns, with networkGroupLease
	stamp     int64           // orders exclusive consumers across brokers; lower is older

	topics         []*dest.Destination
	backlog        dest.Backlog
	limit          pendingLimit
	topicPrefetch  int
	topicInFlight  int               // topic messages that are sent and not acknowledged at all
	topicDelivered int               // topic messages acknowledged as delivered, but not as consumed
	startSequence  int64             // the broker sequence when it was opened
	recovered      *audit.Producers  // the messages that it got as a retroactive consumer
	pagedOut       *pagedOutRetained // nil unless retained messages are still to be read for it

	slow              slowState
	speed             speed
	slowStart         slowStart
	finished          traffic.Meter // the messages that have left its window for good
	dispatched, acked int64
	discarded         int

	subscriber string // identifies the subscriber in delivery ids; set on first use
}

type cursor struct {
	dest *dest.Destination
	*queue.Cursor
}

// Info returns the consumer's ConsumerInfo, which must not be modified.
func (c *Consumer) Info() *message.ConsumerInfo { return c.info }

// Number implements dest.Consumer.
func (c *Consumer) Number() uint64 { return c.number }

// Conn returns the consumer's connection.
func (c *Consumer) Conn() *conn.Conn { return c.conn }

// Members returns the consumer's destination, split into its parts if it is a composite.
func (c *Consumer) Members() []message.Destination { return c.members }

// Durable returns the consumer's durable subscription, or nil.
func (c *Consumer) Durable() *dest.Durable { return c.durable }

// Closed reports whether the consumer has been closed.
func (c *Consumer) Closed() bool { return c.closed }

// Prefetch returns the effective prefetch size, or the link credit that was last granted.
func (c *Consumer) Prefetch() int {
	if c.credit != nil {
		return c.credit.granted
	}
	return c.window.Prefetch()
}

// FreeSlots implements queue.Prefetcher.
func (c *Consumer) FreeSlots() int { return c.window.Capacity() }

// Label implements dest.Subscriber.
func (c *Consumer) Label() string {
	return "consumer " + c.info.ID.String() + " of client " + c.conn.ClientID
}

// Demand returns what Hopwire peers learn about the consumer in addition to its ConsumerInfo.
func (c *Consumer) Demand() network.RemoteDemand {
	demand := network.RemoteDemand{Groups: c.groups, Since: c.stamp}
	if n := c.Prefetch(); n != int(c.info.PrefetchSize) && c.members[0].IsQueue() && !c.info.Browser {
		demand.Prefetch = max(1, n)
	}
	return demand
}

// Stats is a snapshot of a consumer's counters.
type Stats struct {
	Dispatched, Acknowledged int64
	InFlight                 int64
	Pending                  int64 // topic messages in its backlog
	Slow                     bool
}

// Stats returns the consumer's counters.
func (c *Consumer) Stats() Stats {
	return Stats{Dispatched: c.dispatched, Acknowledged: c.acked, Slow: c.slow.active,
		InFlight: int64(c.topicInFlight + c.topicDelivered + c.window.Len()),
		Pending:  int64(c.backlog.Len())}
}

// start attaches the consumer to its destinations.
func (c *Consumer) start() {
	m, info := c.m, c.info
	p := m.dests.Policies().Find(c.members[0])
	c.window = inflight.New(c.prefetchFor(info.PrefetchSize), p.Prefetch.Extension)
	c.topicPrefetch = c.window.Prefetch()
	c.setPendingLimit(p)
	if c.limit.max < 0 {
		c.backlog.AllowSpill(c.members)
	}
	c.startSequence, c.slow.lastAck = m.rt.Sequence(), m.rt.Mono()
	if info.Browser {
		c.startBrowser()
		m.Events.Opened.Notify(c)
		return
	}
	isNew := false
	if info.SubscriptionName != "" {
		c.durable, isNew = m.dests.Subscribe(c, c.selector)
		c.resumes = !isNew
	}
	c.attachMembers()
	c.beginSlowStart()
	if c.durable != nil {
		if info.Retroactive {
			c.durable.Recover(info.RetainedOnly || isNew && c.durable.Inherit(), false)
		}
		d := c.durable.Dest
		c.cursors = []cursor{{d, d.Queue.Attach(c, queue.Traits{Priority: d.Priority(info)})}}
	}
	m.dests.CacheSelectors(info, "")
	m.Events.Opened.Notify(c)
}

func (c *Consumer) attachMembers() {
	m := c.m
	for _, name := range c.members {
		if c.stamp == 0 {
			c.stamp = m.dests.Seniority(c.info, name, 0)
		}
		switch {
		case name.IsAdvisory():
			m.Events.AdvisorySubscribed.Notify(Subscribed{c, name})
		case name.IsPattern(): // wildcards are attached after this loop
		case !c.conn.Permissions.MayAutoCreate(name):
			m.waiting[name] = append(m.waiting[name], c)
		default:
			c.attach(m.dests.Get(name))
		}
	}
	c.fileWildcards()
	for _, d := range m.dests.Candidates(c.scope...) {
		if c.wildcardMatches(d.Name) {
			c.attach(d)
		}
	}
}

// fileWildcards indexes the consumer's wildcards, restricted to what its user may read, so that a
// new destination finds the consumer.
func (c *Consumer) fileWildcards() {
	c.unfileWildcards()
	for _, name := range c.members {
		if name.IsPattern() && !name.IsAdvisory() {
			c.scope = append(c.scope, c.conn.Permissions.Scope(name)...)
		}
	}
	for _, name := range c.scope {
		nameindex.Add(&c.m.wildcards, name, c)
	}
}

func (c *Consumer) unfileWildcards() {
	for _, name := range c.scope {
		nameindex.Remove(&c.m.wildcards, name, c)
	}
	c.scope = nil
}

// wildcardMatches reports whether one of the consumer's wildcards matches a destination that its
// user may read.
func (c *Consumer) wildcardMatches(name message.Destination) bool {
	for _, m := range c.members {
		if m.IsPattern() && !m.IsAdvisory() && c.m.dests.WildcardMatches(m, name) {
			return c.conn.Permissions.MayReceive(name) && !c.m.dests.Steals(c.conn, name, dest.ByWildcard)
		}
	}
	return false
}

func (c *Consumer) attach(d *dest.Destination) {
	if !d.AddConsumer(c, c.durable != nil) {
		return
	}
	if d.Queue == nil {
		lists.Insert(&c.topics, d)
		c.recover(d)
		return
	}
	own := d.Queue.Attach(c, queue.Traits{Priority: d.Priority(c.info),
		Exclusive: d.ExclusiveTrait(c.info, c.stamp)})
	c.cursors = append(c.cursors, cursor{d, own})
	d.CursorAttached(own)
	c.cursorsChanged(d)
}

// Detach implements dest.Subscriber. If the consumer names the destination, it is attached again
// when the destination is recreated.
func (c *Consumer) Detach(d *dest.Destination) {
	p := c.pull
	d.RemoveConsumer(c, c.durable != nil)
	if i := c.cursorIndex(d); i >= 0 {
		d.DetachCursor(c.cursors[i].Cursor)
		c.cursors = slices.Delete(c.cursors, i, i+1)
		c.cursorsChanged(d)
	}
	lists.Delete(&c.topics, d)
	if p != nil && p.awaitsQueue == d {
		p.answerEmpty()
	}
	if slices.Contains(c.members, d.Name) {
		c.m.waiting[d.Name] = append(c.m.waiting[d.Name], c)
	}
}

func (c *Consumer) cursorIndex(d *dest.Destination) int {
	return slices.IndexFunc(c.cursors, func(x cursor) bool { return x.dest == d })
}

// Gate implements queue.Subscriber.
func (c *Consumer) Gate(time.Duration) message.Decision {
	if c.window.Capacity() == 0 || c.awaitsAllowance() || !c.m.grace.admits(c) {
		return message.RefusedUntilReady(c.CapacityReason())
	}
	if c.isolated() {
		return message.RefusedUntilReady(message.Isolated)
	}
	if !c.socketHasRoom() || c.m.rt.Stopping() { // a stopping broker delivers nothing more
		return message.RefusedUntilReady(message.LinkFull)
	}
	return message.Decision{}
}

// socketHasRoom reports whether the connection's output can take another message. It is always true
// for a pulling consumer, which gets one message at a time.
func (c *Consumer) socketHasRoom() bool {
	if c.credit == nil {
		return c.window.Prefetch() == 0 || c.conn.Out.Room()
	}
	room := c.conn.Out.Room()
	c.credit.choked = c.credit.choked || !room
	return room
}

// DecideEntry implements queue.Subscriber.
func (c *Consumer) DecideEntry(e *queue.Entry, _ time.Duration) message.Decision {
	if c.durable != nil {
		// The selector was applied on arrival. A message whose permission has been withdrawn since then
		// stays in the subscription, because the withdrawal may be a mistake. A shared
		// subscription outlives its members, so Take makes a dead letter of a message without a reader.
		if !c.mayRead(e) && !c.durable.HasNoReader(e.Message.Destination) {
			return message.Refused(message.AccessDenied)
		}
		if c.credit != nil && c.cannotTake(e.Message) {
			return message.Refused(message.ReceiverLimit)
		}
		return message.Decision{}
	}
	return c.Decide(e.Message, e.RedeliveryCount())
}

// Lookup implements queue.Selective.
func (c *Consumer) Lookup() message.Lookup {
	if c.durable != nil {
		return nil
	}
	return c.selector.Lookup()
}

func (c *Consumer) mayRead(e *queue.Entry) bool {
	topic := e.Message.Destination
	return !c.isOutOfScope(topic) && c.conn.Permissions.Has(access.Read, topic)
}

// isOutOfScope reports whether a topic is outside the only pattern that the user may read. That is
// true for most messages of a shared subscription of many devices. Checking the permission instead
// would fill each device's permission cache with the topics of all other devices.
func (c *Consumer) isOutOfScope(topic message.Destination) bool {
	narrowed := len(c.scope) == 1 && len(c.members) == 1 && c.scope[0] != c.members[0]
	return narrowed && !policy.Matches(c.scope[0], topic) && !topic.IsPattern()
}

// Decide implements dest.Consumer.
func (c *Consumer) Decide(m *message.Message, redelivery int32) message.Decision {
	if c.info.NoLocal && m.ID.Producer.Connection == c.conn.ID {
		return message.Refused(message.NoLocal)
	}
	if x := m.Extra; x != nil && x.TargetConsumer != (message.ConsumerID{}) &&
		x.TargetConsumer != c.info.ID {
		return message.Refused(message.NotTarget)
	}
	view := message.View{Message: m, Redelivery: redelivery}
	if c.selector != nil && !c.m.matcher.Matches(c.selector, view) {
		return message.Refused(message.SelectorNoMatch)
	}
	if c.credit != nil && c.cannotTake(m) {
		return message.Refused(message.ReceiverLimit)
	}
	return message.Decision{}
}

// Take implements queue.Subscriber.
func (c *Consumer) Take(e *queue.Entry) bool {
	e.HandTo(c)
	d, m := c.queueOf(e), e.Message
	if c.durable != nil && !c.mayRead(e) {
		d.CountReason(message.AccessDenied, 1)
		d.Poison(e, "java.lang.SecurityException: no member of the shared subscription may read "+
			m.Destination.String())
		c.m.dests.SpaceFreed()
		return true
	}
	if s := c.durable; s != nil {
		if s.History != nil && s.History.Repeats(e) {
			d.CountReason(message.DuplicateMessage, 1)
			d.Consume(e)
			c.m.dests.SpaceFreed()
			return true
		}
		s.MarkIfInGap(e)
	}
	source := d.Source(m)
	more := c.window.Add(e, m, source, c.conn.NextDelivery())
	if c.window.Len() == 1 {
		c.slow.lastAck = c.m.rt.Tick
		c.finished.Resume(c.m.rt.Mono())
	}
	now := c.m.rt.Mono()
	c.speed.start(now, d.Queue.OfferedAt(now))
	c.dispatched++
	c.request = noRequest
	if c.fetch != nil {
		c.fetch.noteTaken(m)
	}
	c.countInSlowStart(d, m)
	d.CountDispatched()
	// Advertising a group costs every peer a command, so it needs a setting.
	if m.GroupID != "" && d.LeasesGroups() && !d.LeasesGroupsByDefault() {
		c.takeGroup(m.GroupID)
	}
	// As in ActiveMQ, JMSXGroupFirstForConsumer is set only where consumers compete for the group.
	if e.GroupFirst && (c.durable == nil || c.durable.IsShared()) {
		m = m.Clone()
		m.GroupFirst = true
	}
	c.deliver(source, m, e.RedeliveryCount(), d.HasConsumerFailed(e))
	if d.Durable != nil {
		if d = c.m.dests.Find(source); d != nil {
			d.Counts.Dispatched++
		}
	}
	c.notifyDispatched(d, m) // may deliver an advisory to this same consumer
	return more && !c.awaitsAllowance() && c.m.grace.admits(c) && !c.isolated() &&
		c.socketHasRoom()
}

// deliver sends a message to the client. hasFailed says that a consumer has caused its redelivery
// count.
func (c *Consumer) deliver(from message.Destination, m *message.Message, redelivery int32,
	hasFailed bool) {
	if t := c.m.rt.Trace; t.Follows(m) {
		s := trace.Step{Kind: trace.Delivered, Dest: from, Party: c.Label(), Redelivery: redelivery}
		if c.durable != nil {
			s.Subscription = c.durable.Dest.TracedSubscription()
		}
		if redelivery > 0 {
			s.Detail = "redelivery " + strconv.Itoa(int(redelivery))
		}
		t.Finish(m, s)
	}
	if m.Body == message.BytesBody && !c.m.hasWarnedOfAMQP {
		c.warnOfEncodedAMQP(from, m)
	}
	m = c.withDeliveryID(m, from)
	// A client with maximumRedeliveries=0 would make a dead letter of a message that only may be a
	// repeat. After a consumer's failure, that dead letter is what the application has asked for.
	if redelivery == 1 && !hasFailed && c.conn.SpeaksOpenWire() && !c.forwards() {
		m = m.WithExemption()
	}
	c.conn.Deliver(c.info.ID, from, m, redelivery)
	switch p := c.pull; {
	case p == nil:
	case c.credit == nil || c.window.Capacity() == 0:
		p.finish()
	case p.mayFetch:
		// An AMQP client that drains its credit sees the message only when the drain ends, so end it now.
		p.mayFetch = false
		c.m.rt.Soon(p.answerEmpty)
	}
}

func (c *Consumer) notifyDispatched(d *dest.Destination, m *message.Message) {
	if d != nil {
		d.NotifyDispatched(m, c.info.ID)
	}
}

func (c *Consumer) queueOf(e *queue.Entry) *dest.Destination {
	if len(c.cursors) == 1 {
		return c.cursors[0].dest
	}
	return c.m.dests.Find(e.Message.Destination)
}

// queueHolding returns the queue that a delivery came from. It returns nil for a topic message, and
// if the queue has been removed since, even if there is a new one with the same name.
func (c *Consumer) queueHolding(x *delivery) *dest.Destination {
	var d *dest.Destination
	if c.durable != nil {
		d = c.durable.Dest
	} else {
		d = c.m.dests.Find(x.Destination)
	}
	if x.Ref == nil || d == nil || d.Gone || d.Queue == nil || d.Queue.HeldEntry(x.Ref.Seq) != x.Ref {
		return nil
	}
	return d
}

// takeGroup records that the consumer has received a message of a message group, and advertises the
// group's bucket to the peers if it is new.
func (c *Consumer) takeGroup(group string) {
	bucket := network.BucketOf(group)
	if c.groups.Has(bucket) {
		return
	}
	c.groups.Add(bucket)
	groups := c.groups
	c.m.rt.Soon(func() {
		if c.closed || c.groups != groups { // a later call advertises the newer set of buckets
			return
		}
		c.m.Events.DemandChanged.Notify(c)
	})
}

// resume asks the consumer's queues and its backlog for more messages, if it has capacity.
func (c *Consumer) resume() {
	c.measure(0)
	if c.isolation != nil {
		c.reviewIsolation()
	}
	if c.window.Capacity() > 0 {
		if len(c.cursors) > 0 {
			c.slow.active = false
		}
		c.wakeQueuesInTurn()
	}
	c.drainBacklog()
}

func (c *Consumer) resumeOrBrowse() {
	if c.browser != nil {
		c.browser.run()
	} else {
		c.resume()
	}
}

// close detaches the consumer and returns its unacknowledged messages.
func (c *Consumer) close(report lastSeen) {
	if c.closed {
		return
	}
	m := c.m
	c.closed = true
	c.set.remove(c)
	if c.pagedOut != nil {
		c.pagedOut.Cancel()
	}
	if c.browser != nil {
		c.browser.stop()
		m.Events.Closed.Notify(c)
		return
	}
	if c.pull != nil {
		c.pull.cancel()
	}
	c.unfileWildcards()
	for _, name := range c.members {
		if left := lists.Without(m.waiting[name], c); len(left) > 0 {
			m.waiting[name] = left
		} else {
			delete(m.waiting, name)
		}
	}
	c.returnAll(report)
	// Write the consumer's acknowledgements now, because no more will follow. Skip that for topics,
	// whose acknowledgements are not stored: every JMS connection has a topic consumer for advisories.
	if len(c.cursors) > 0 {
		m.journal.Hurry()
	}
	for _, x := range c.cursors {
		if c.durable == nil {
			c.teach(x.dest)
		}
		x.dest.RemoveConsumer(c, c.durable != nil)
		x.dest.DetachCursor(x.Cursor)
	}
	for _, d := range c.topics {
		d.RemoveConsumer(c, c.durable != nil)
	}
	c.backlog.Clear()
	c.cursors, c.topics = nil, nil
	if c.durable != nil {
		c.durable.Leave(c)
	}
	m.dests.UncacheSelectors(c.info)
	m.Events.Closed.Notify(c)
	m.dests.SpaceFreed()
}
