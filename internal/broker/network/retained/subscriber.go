package retained

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// How long a retained message waits for its live copy before it is delivered in that copy's place:
// liveDelay if the live copy is likely to be missing, and otherwise precautionDelay.
const (
	liveDelay       = time.Second
	precautionDelay = 30 * time.Second
)

// subscriber is a consumer that gets retained messages.
type subscriber struct {
	*consumer.Consumer
	interests []*interest
	sequence  uint64 // the value of Table.numbers at its last subscribe
	// wantsAll means that the subscriber asked for all retained messages at its last subscribe.
	// fromStart means that it also asked for them when its subscription began.
	wantsAll  bool
	fromStart bool
	newUntil  time.Duration // until then, other brokers may not know the subscriber; monotonic
	// skippedUpTo replaces sequence for each topic whose messages the subscriber has skipped so far,
	// because they were published before it subscribed, although they arrived afterwards.
	skippedUpTo map[string]uint64
	owed        []owed
}

// owed is a version that a subscriber gets unless its live copy arrives.
type owed struct {
	entry   *entry
	version version
	message *message.Message // kept here, because the entry may evict it meanwhile
	since   time.Duration
	// precaution means that the live copy is probably just slow, so the wait for it is longer.
	precaution bool
}

// lastLive describes the messages that a topic has delivered to subscribers. The fields that end in
// At are the values of Table.numbers at those moments.
type lastLive struct {
	newest   int64 // the highest version time of a live copy
	newestAt uint64
	otherAt  uint64 // for the last ordinary message, which may be newer than any version
	// sent is the latest sendOrder of a live copy, whatever its version. sentAt is for the last one.
	sent   sendOrder
	sentAt uint64
}

// sendOrder is a message's timestamp and its producer's sequence number, which no broker changes.
type sendOrder [2]int64

func sendOrderOf(m *message.Message) sendOrder { return sendOrder{m.Timestamp, m.ID.Sequence} }

func (o sendOrder) isAfter(other sendOrder) bool { return slices.Compare(o[:], other[:]) > 0 }

func (t *Table) consumerOpened(c *consumer.Consumer) {
	var s *subscriber
	for _, filter := range c.Members() {
		if !t.getsRetained(c, filter) {
			continue
		}
		if s == nil {
			s = t.addSubscriber(c)
		}
		t.addInterests(s, filter)
	}
	if s == nil || c.Resumes() {
		return
	}
	s.wantsAll = true
	s.fromStart = true
	if !t.linked {
		return
	}
	for _, i := range s.interests {
		t.fetchEvicted(s, i.filter)
	}
	for _, d := range c.Topics() {
		if e := t.entries[d.Name.Name]; e != nil && e.message != nil && t.expectsLive(d, e) {
			t.givenOf(d, e).noteOpened(s, e.time)
		}
	}
}

// getsRetained reports whether a consumer gets the retained messages of one of its destinations.
func (t *Table) getsRetained(c *consumer.Consumer, filter message.Destination) bool {
	if filter.Kind != message.Topic {
		return false
	}
	if c.Info().Retroactive {
		return true
	}
	return c.Durable() == nil && t.Dests.Policies().Find(filter).AlwaysRetroactive
}

// retainedSent handles an MQTT SUBSCRIBE that has opened no retroactive consumer: it resumes a
// session, repeats a filter, or reads a queue. The subscriber has received the retained messages
// that are on this broker, and gets the rest when they are fetched. Its consumer has only x.Filter.
func (t *Table) retainedSent(x consumer.RetainedSent) {
	s := t.subscribers[x.Consumer.Number()]
	if s == nil {
		s = t.addSubscriber(x.Consumer)
		t.addInterests(s, x.Filter)
	}
	s.wantsAll = true
	s.sequence = t.numbers
	s.newUntil = t.Runtime.Mono() + demandDelay
	s.owed = nil
	for _, i := range s.interests {
		t.fetchEvicted(s, i.filter)
	}
}

func (t *Table) addInterests(s *subscriber, filter message.Destination) {
	for _, part := range readableParts(filter, s.Conn().Permissions) {
		i := t.interest(part)
		i.subscribers++
		s.interests = append(s.interests, i)
		if s.readsQueue() {
			i.onQueues = append(i.onQueues, s)
			t.queueSubscribers++
		}
	}
}

func (s *subscriber) readsQueue() bool { return s.Info().Destination.IsQueue() }

func (t *Table) subscribersOf(d *dest.Destination) (all []*subscriber) {
	for _, c := range d.Consumers {
		if s := t.subscribers[c.Number()]; s != nil {
			all = append(all, s)
		}
	}
	if t.queueSubscribers == 0 {
		return all
	}
	var onQueues []*subscriber
	if i := t.interests[d.Name.Name]; i != nil {
		onQueues = slices.Clone(i.onQueues)
	}
	for _, i := range nameindex.Overlapping(&t.interestIndex, d.Name) {
		if policy.Matches(i.filter, d.Name) {
			onQueues = append(onQueues, i.onQueues...)
		}
	}
	// A subscriber can be listed twice, because its user's permissions may overlap.
	slices.SortFunc(onQueues, func(a, b *subscriber) int {
		return cmp.Compare(a.Number(), b.Number())
	})
	return append(all, slices.Compact(onQueues)...)
}

func (t *Table) addSubscriber(c *consumer.Consumer) *subscriber {
	if t.subscribers == nil {
		t.subscribers = map[uint64]*subscriber{}
		t.Dests.Events.Enqueued.Add(t.publishedLive)
	}
	s := &subscriber{Consumer: c, sequence: t.numbers,
		newUntil: t.Runtime.Mono() + demandDelay}
	t.subscribers[c.Number()] = s
	return s
}

func (t *Table) consumerClosed(c *consumer.Consumer) {
	if s := t.subscribers[c.Number()]; s != nil {
		delete(t.subscribers, c.Number())
		for _, i := range s.interests {
			i.subscribers--
			i.used = true
			if s.readsQueue() {
				i.onQueues = slices.DeleteFunc(i.onQueues, func(x *subscriber) bool { return x == s })
				t.queueSubscribers--
			}
		}
	}
}

// publishedLive handles dest.Events.Enqueued.
func (t *Table) publishedLive(x dest.Enqueued) {
	d := x.Dest
	if d.Name.Kind != message.Topic || len(d.Consumers)+t.queueSubscribers == 0 {
		return
	}
	last := t.lastLive.Get(d)
	if x.Message.Arrival != 0 {
		if order := sendOrderOf(x.Message); order.isAfter(last.sent) {
			last.sent = order
		}
		last.sentAt = t.numbers + 1
	}
	if time := x.Message.Arrival; time == 0 { // the message is not the live copy of a retained one
		last.otherAt = t.nextNumber()
	} else if time >= last.newest {
		last.newest = time
		last.newestAt = t.nextNumber()
	}
}

// Predates implements dest.Retainer. c skips x, which was published before c subscribed. c must
// then get the topic's retained message, as if it had subscribed after the live copy had arrived.
func (t *Table) Predates(c dest.Consumer, x dest.Target) {
	s, d := t.subscribers[c.Number()], x.Dest
	if s == nil {
		return
	}
	last := t.lastLive.Peek(d)
	if last != nil && max(last.newestAt, last.otherAt) > s.subscribedAt(d) {
		return // the subscriber has already received a message of the topic
	}
	if s.skippedUpTo == nil {
		s.skippedUpTo = map[string]uint64{}
	}
	s.skippedUpTo[d.Name.Name] = t.numbers + 1 // the number that publishedLive will give the message

	e := t.entries[d.Name.Name]
	if e == nil || e.time != x.Message.Arrival || !s.wantsAll {
		return
	}
	// The retained message arrived before this live copy, and may have been withheld because of it.
	isOwed := slices.ContainsFunc(s.owed, func(o owed) bool {
		return o.entry == e && o.version == e.version
	})
	isGiven := d.RepeatFor(c, x.Message) != dest.NoRepeat
	if isOwed || isGiven {
		return
	}
	t.owe(s, owed{entry: e, version: e.version, message: e.message, since: t.Runtime.Mono()})
}

// hasSkipped reports whether a subscriber has skipped an entry's live copy, which was published
// before it subscribed.
func (t *Table) hasSkipped(s *subscriber, d *dest.Destination, e *entry) bool {
	last := t.lastLive.Peek(d)
	return s.skippedUpTo[d.Name.Name] != 0 && last != nil && last.newest == e.time
}

// subscribedAt returns the value of Table.numbers after which s gets a topic's live messages.
func (s *subscriber) subscribedAt(d *dest.Destination) uint64 {
	return max(s.sequence, s.skippedUpTo[d.Name.Name])
}

// liveCopies returns e.live, but after sweepPeriod it no longer expects live copies that are not
// stored. If such a live copy arrives nevertheless, given.repeats recognizes it.
func (t *Table) liveCopies(e *entry) liveCopies {
	if e.live == sentCopies && t.Runtime.Mono()-e.since >= sweepPeriod {
		return noCopies
	}
	return e.live
}

// expectsLive reports whether the live copy of an entry may still arrive.
func (t *Table) expectsLive(d *dest.Destination, e *entry) bool {
	last := t.lastLive.Peek(d)
	arrived := last != nil && last.newest == e.time
	return e.isCopy() && e.live != noCopies && !arrived
}

// catchUp gives a version that a peer has sent to the subscribers that may get no live copy.
func (t *Table) catchUp(d *dest.Destination, e *entry, why cause) {
	now := t.Runtime.Mono()
	// A live copy in a network durable subscription still arrives after an outage, in its order.
	storedCopyComes := e.live == storedCopies && len(d.Bindings) > 0
	missedByAll := why != changed && !storedCopyComes
	o := owed{entry: e, version: e.version, message: e.published(), since: now}
	for _, s := range t.subscribersOf(d) {
		switch {
		case !t.lacks(s, o):
		case s.readsQueue():
			// A queue would deliver the live copy too, because duplicates are filtered only on topics. So a
			// subscriber that reads a queue gets only the versions that answer its subscribe.
			if why == asked && e.message != nil {
				t.give(s, o, true)
			}
		case why == asked && now < s.newUntil:
			s.newUntil = now + demandDelay // s counts as new for as long as the answer lasts
			t.give(s, o, !s.Resumes())
		case e.live == noCopies: // no live copy will come
			t.give(s, o, false)
		case missedByAll || now < s.newUntil || t.hasSkipped(s, d, e):
			t.owe(s, o)
		case s.Durable() == nil:
			// No broker stores this live copy, so it is lost if the demand is late or a distant link breaks.
			precaution := o
			precaution.precaution = true
			t.owe(s, precaution)
		}
	}
	if e.live == noCopies && e.message != nil {
		t.republish(d, e.message)
	}
}

func (t *Table) owe(s *subscriber, o owed) {
	s.owed = append(s.owed, o)
	if len(s.owed) == 1 {
		t.Runtime.After(liveDelay, func() { t.settle(s) })
	}
}

// giveRefilled gives a message that has been fetched again to the subscribers that have subscribed
// since it was evicted.
func (t *Table) giveRefilled(d *dest.Destination, e *entry, evictedAt uint64) {
	o := owed{entry: e, version: e.version, message: e.message}
	for _, s := range t.subscribersOf(d) {
		if s.wantsAll && s.sequence >= evictedAt && t.lacks(s, o) {
			t.give(s, o, !s.Resumes())
		}
	}
}

// republish gives a retained message to the retroactive consumers behind ActiveMQ.
func (t *Table) republish(d *dest.Destination, m *message.Message) {
	for _, b := range slices.Clone(d.Bridges) {
		s := b.Subscription()
		retroactive := s.Info.Retroactive || d.Policy.AlwaysRetroactive
		if retroactive && !t.Channels.Has(s.Peer) {
			b.Republish(d, m)
		}
	}
}

// lacks reports whether a version is still the latest, and a subscriber has had neither its live
// copy nor a message that may be newer.
func (t *Table) lacks(s *subscriber, o owed) bool {
	e, d := o.entry, t.Dests.Find(o.entry.name)
	if d == nil || !t.has(e) || e.version != o.version || o.message == nil {
		return false
	}
	last := t.lastLive.Peek(d)
	if last == nil {
		return true
	}
	subscribed := s.subscribedAt(d)
	hadOther := last.otherAt > subscribed
	hadLive := last.newest == e.time && last.newestAt > subscribed
	return !hadOther && !hadLive && last.newest <= e.time
}

// settle gives a subscriber the versions whose live copies are overdue. While some of the awaited
// live copies still arrive, it waits for the rest, which are probably behind them in a backlog.
func (t *Table) settle(s *subscriber) {
	if s.Closed() || t.Runtime.Stopping() {
		return
	}
	stillArriving := false
	s.owed = slices.DeleteFunc(s.owed, func(o owed) bool {
		arrived := !t.lacks(s, o)
		if arrived && !o.precaution {
			stillArriving = true
		}
		return arrived
	})
	var due []owed
	s.owed = slices.DeleteFunc(s.owed, func(o owed) bool {
		waited := t.Runtime.Mono() - o.since
		isDue := waited >= liveDelay && !stillArriving
		if o.precaution {
			isDue = waited >= precautionDelay
		}
		if isDue {
			due = append(due, o)
		}
		return isDue
	})
	for _, o := range due {
		t.give(s, o, false)
	}
	if len(s.owed) == 0 {
		s.owed = nil
		return
	}
	t.Runtime.After(liveDelay, func() { t.settle(s) })
}

// give delivers a version to one subscriber. first says that the version answers the subscribe, and
// so precedes all live messages.
func (t *Table) give(s *subscriber, o owed, first bool) {
	if o.message.Expired(t.Runtime.Wall()) {
		return
	}
	e, d := o.entry, t.Dests.Find(o.entry.name)
	if !s.readsQueue() {
		t.givenOf(d, e).noteGift(s, o, first)
	}
	x := dest.Target{Dest: d, Message: o.message}
	if !first && !x.IsPagedOut() && t.mayHaveHadLive(s, x) {
		x.Message = dest.Flagged(x.Message)
	}
	s.GiveRetained(x)
}

// mayHaveHadLive reports whether a subscriber may have received a retained message as a live copy
// with another version. A broker dates a message anew if a fast clock has dated the previous one.
func (t *Table) mayHaveHadLive(s *subscriber, x dest.Target) bool {
	last := t.lastLive.Peek(x.Dest)
	return last != nil && last.sentAt > s.subscribedAt(x.Dest) &&
		!sendOrderOf(x.Message).isAfter(last.sent)
}
