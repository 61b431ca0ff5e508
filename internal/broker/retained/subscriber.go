package retained

import (
	"slices"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// liveDelay is how long a retained message waits for its live copy before it takes its place.
const liveDelay = time.Second

// subscriber is a consumer that gets retained messages.
type subscriber struct {
	*consumer.Consumer
	interests []*interest
	sequence  uint64        // Table.numbers when it was opened
	newUntil  time.Duration // until then, other brokers may not know of it; monotonic
	owed      []owed
}

// owed is a version that a subscriber gets unless its live copy arrives.
type owed struct {
	entry   *entry
	version version
	since   time.Duration
}

// lastLive describes what was published to a topic while it had subscribers. The numbers are
// Table.numbers at those moments.
type lastLive struct {
	newest   int64 // the highest time of a live copy
	newestAt uint64
	otherAt  uint64 // of the last message that is no live copy, and may be newer than any version
}

func (t *Table) consumerOpened(c *consumer.Consumer) {
	var s *subscriber
	for _, filter := range c.Members() {
		if filter.Kind != message.Topic || !c.Info().Retroactive &&
			(c.Durable() != nil || !t.Dests.Policies().Find(filter).AlwaysRetroactive) {
			continue
		}
		if s == nil {
			s = t.addSubscriber(c)
		}
		if isFilter(filter) {
			i := t.interest(filter)
			i.subscribers++
			s.interests = append(s.interests, i)
		}
	}
	if s == nil || !t.linked || c.Resumes() {
		return
	}
	for _, d := range c.Topics() {
		if e := t.entries[d.Name.Name]; e != nil && e.message != nil && t.expectsLive(d, e) {
			t.noteGiven(d, e, s, true)
		}
	}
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
		}
	}
}

// publishedLive handles dest.Events.Enqueued.
func (t *Table) publishedLive(x dest.Enqueued) {
	d := x.Dest
	if d.Name.Kind != message.Topic || len(d.Consumers) == 0 {
		return
	}
	if last, time := t.lastLive.Get(d), x.Message.Arrival; time == 0 {
		last.otherAt = t.nextNumber()
	} else if time >= last.newest {
		last.newest, last.newestAt = time, t.nextNumber()
	}
}

// liveCopies is e.live, except that copies which are not stored do not take for ever.
func (t *Table) liveCopies(e *entry) liveCopies {
	if e.live == sentCopies && t.Runtime.Mono()-e.since >= sweepPeriod {
		return noCopies
	}
	return e.live
}

// expectsLive reports whether the live copy of an entry may still arrive.
func (t *Table) expectsLive(d *dest.Destination, e *entry) bool {
	last := t.lastLive.Peek(d)
	return len(e.path) > 0 && t.liveCopies(e) != noCopies && (last == nil || last.newest != e.time)
}

// catchUp gives a version that a peer has sent to the subscribers that may get no live copy.
func (t *Table) catchUp(d *dest.Destination, e *entry, why cause) {
	now := t.Runtime.Mono()
	// Stored copies make up for a missing link, together with the messages before them.
	missedByAll := why != changed && (e.live != storedCopies || len(d.Bindings) == 0)
	for _, c := range slices.Clone(d.Consumers) {
		s := t.subscribers[c.Number()]
		switch o := (owed{e, e.version, now}); {
		case s == nil || !t.lacks(s, o):
		case why == asked && now < s.newUntil:
			s.newUntil = now + demandDelay // a long answer does not make it old
			t.give(s, e, !s.Resumes())
		case e.live == noCopies:
			t.give(s, e, false)
		case missedByAll || now < s.newUntil:
			if s.owed = append(s.owed, o); len(s.owed) == 1 {
				t.Runtime.After(liveDelay, func() { t.settle(s) })
			}
		}
	}
	if e.live == noCopies && e.message != nil {
		t.republish(d, e.message)
	}
}

// republish gives a retained message to the retroactive consumers behind ActiveMQ and older
// brokers.
func (t *Table) republish(d *dest.Destination, m *message.Message) {
	for _, b := range slices.Clone(d.Bridges) {
		s := b.Subscription()
		if (s.Info.Retroactive || d.Policy.AlwaysRetroactive) && !t.Channels.Has(s.Peer) {
			b.Republish(d, m)
		}
	}
}

// lacks reports whether a version is still the latest, and a subscriber has had neither its live
// copy nor a message that may be newer.
func (t *Table) lacks(s *subscriber, o owed) bool {
	e, d := o.entry, t.Dests.Find(o.entry.name)
	if d == nil || !t.has(e) || e.version != o.version || e.published() == nil {
		return false
	}
	last := t.lastLive.Peek(d)
	return last == nil || last.otherAt <= s.sequence &&
		(last.newest < e.time || last.newest == e.time && last.newestAt <= s.sequence)
}

// settle gives a subscriber the versions whose live copies are overdue. While some still arrive,
// the others are probably behind them in a backlog.
func (t *Table) settle(s *subscriber) {
	if s.Closed() || t.Runtime.Stopping() {
		return
	}
	before, now := len(s.owed), t.Runtime.Mono()
	s.owed = slices.DeleteFunc(s.owed, func(o owed) bool { return !t.lacks(s, o) })
	for quiet := len(s.owed) == before; quiet && len(s.owed) > 0 &&
		now-s.owed[0].since >= liveDelay; s.owed = s.owed[1:] {
		t.give(s, s.owed[0].entry, false)
	}
	if len(s.owed) == 0 {
		s.owed = nil
		return
	}
	t.Runtime.After(liveDelay, func() { t.settle(s) })
}

// give delivers an entry to one subscriber. first says that it precedes all live messages.
func (t *Table) give(s *subscriber, e *entry, first bool) {
	d, m := t.Dests.Find(e.name), e.published()
	if m.Expired(t.Runtime.Wall()) {
		return
	}
	if e.live != noCopies || e.given != nil {
		t.noteGiven(d, e, s, first)
	}
	s.GiveRetained(dest.Target{Dest: d, Message: m})
}

// given has the subscribers of a topic that have got a retained message ahead of its live copy, by
// Consumer.Number.
type given map[uint64]gift

// gift has the times of the versions that a subscriber has got.
type gift struct {
	first int64   // came with the subscription, so it and all older ones were published before that
	later []int64 // ascending
}

// maxLater limits gift.later.
const maxLater = 16

func (t *Table) noteGiven(d *dest.Destination, e *entry, s *subscriber, first bool) {
	if e.given == nil {
		e.given = given{}
	}
	x := e.given[s.Number()]
	if first {
		x.first = e.time
	} else {
		x.later = append(x.later[max(0, len(x.later)+1-maxLater):], e.time)
	}
	e.given[s.Number()], e.givenAt, d.Repeats = x, t.Runtime.Mono(), e.given.repeats
}

// repeats implements dest.Destination.Repeats.
func (g given) repeats(c dest.Consumer, m *message.Message) bool {
	x, ok := g[c.Number()]
	if !ok || m.Arrival == 0 {
		return false
	}
	i, had := slices.BinarySearch(x.later, m.Arrival)
	if had || m.Arrival <= x.first {
		return true
	}
	overtaken := i < len(x.later)
	if _, durable := c.TopicSelector(); overtaken && durable {
		// It must not miss this message, so the newer ones have to follow again.
		g[c.Number()] = gift{x.first, x.later[:i]}
		return false
	}
	return overtaken
}

func (t *Table) sweepGiven(e *entry) {
	if e.given != nil && t.Runtime.Mono()-e.givenAt >= sweepPeriod {
		t.forgetGiven(e)
	}
	for number := range e.given { // the order has no effect
		if t.subscribers[number] == nil {
			delete(e.given, number)
		}
	}
}

func (t *Table) forgetGiven(e *entry) {
	e.given = nil
	if d := t.Dests.Find(e.name); d != nil {
		d.Repeats = nil
	}
}
