package dest

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A durable subscription, or the queue of a session on a virtual topic, gets its retained messages
// whether or not the subscriber stays connected. A message that is not in memory is owed: it has a
// record until the write group that adds the message. A restart therefore continues with exactly
// the messages that are missing.

// owedPrefix, a queue's id, "/" and a topic's name are the key of an owed message's record. The
// value is the Retainer's version of the message. The 1 is the version of this format.
const owedPrefix = "retained-owed1/"

// A feed whose queue has no space checks again after a pause that doubles within these bounds.
const (
	minFeedPause = 5 * time.Millisecond
	maxFeedPause = time.Second
)

// queueFeed has the retained messages that one queue or durable subscription has yet to get.
type queueFeed struct {
	dest *Destination
	owed map[message.Destination]debt // by topic
	// The other messages need memory, and must not hold up the persistent ones while that is short.
	persistent, others RetainedFeed
	isWaiting          bool // an event, a write or a timer will continue the feed
}

// debt is one owed message.
type debt struct {
	pagedOut  *message.Message // nil if the message is being fetched from another broker
	hasRecord bool
}

// feed returns the queue's feed, and makes sure that the feed continues.
func (d *Destination) feed() *queueFeed {
	f := d.r.feeds[d]
	if f == nil {
		f = &queueFeed{dest: d, owed: map[message.Destination]debt{}}
		f.persistent.OnRead = f.wake
		f.others.OnRead = f.wake
		if d.r.feeds == nil {
			d.r.feeds = map[*Destination]*queueFeed{}
		}
		d.r.feeds[d] = f
	}
	f.wake()
	return f
}

// FeedRetained adds a topic's retained message to the queue or the durable subscription d. A
// paged-out message is read when d has space for it.
func (d *Destination) FeedRetained(t Target) {
	if !t.IsPagedOut() {
		d.putRetained(t)
		return
	}
	f, topic := d.feed(), t.Dest.Name
	isOwed := func() bool { return f.owed[topic].pagedOut == t.Message }
	if isOwed() { // the subscriber has subscribed again
		return
	}
	// A message that is not persistent must not come twice, and a crash may lose it anyway.
	f.owe(topic, debt{pagedOut: t.Message, hasRecord: t.Message.Persistent})
	unread := &f.others
	if t.Message.Persistent {
		unread = &f.persistent
	}
	unread.Add(t, func(m *message.Message) {
		switch {
		case !isOwed():
		case m == nil:
			d.ForgoRetained(topic)
		default:
			d.putRetained(Target{t.Dest, m})
		}
	})
}

// ExpectRetained records that d is owed a topic's retained message, which another broker has. The
// caller must later call FeedRetained if ExpectsRetained is still true, or else ForgoRetained.
func (d *Destination) ExpectRetained(topic message.Destination) {
	d.feed().owe(topic, debt{hasRecord: d.r.rt.Persistent})
}

// ExpectsRetained reports whether d still waits for the message of ExpectRetained.
func (d *Destination) ExpectsRetained(topic message.Destination) bool {
	f := d.r.feeds[d]
	if f == nil {
		return false
	}
	x, isOwed := f.owed[topic]
	return isOwed && x.pagedOut == nil
}

// ForgoRetained records, in the open write group, that d is no longer owed a topic's retained
// message. Any message of the topic that d gets ends the debt, so that no older value follows it.
func (d *Destination) ForgoRetained(topic message.Destination) {
	if len(d.r.feeds) == 0 {
		return
	}
	if f := d.r.feeds[d]; f != nil {
		f.settle(topic)
		if len(f.owed) == 0 {
			f.wake()
		}
	}
}

// IsFilling reports whether the subscription is about to get messages from this broker's store.
func (s *Durable) IsFilling() bool {
	f := s.Dest.r.feeds[s.Dest]
	return s.Copying || (f != nil && (f.persistent.isOpen() || f.others.isOpen()))
}

func (f *queueFeed) key(topic message.Destination) string {
	return owedPrefix + strconv.FormatUint(uint64(f.dest.ID), 10) + "/" + topic.Name
}

func (f *queueFeed) owe(topic message.Destination, x debt) {
	r := f.dest.r
	f.settle(topic)
	f.owed[topic] = x
	if x.hasRecord {
		r.journal.Touch(&f.dest.State) // a queue that has never had a message may not be stored yet
		r.journal.PutRecord(f.key(topic), r.hooks.Retainer.Version(topic), nil)
	}
}

func (f *queueFeed) settle(topic message.Destination) {
	if f.owed[topic].hasRecord {
		f.dest.r.journal.DeleteRecord(f.key(topic))
	}
	delete(f.owed, topic)
}

// putRetained adds the whole of a topic's retained message to d.
func (d *Destination) putRetained(t Target) {
	r, s := d.r, d.Durable
	defer r.journal.End(r.journal.Begin())
	var w writeFirst
	if f := r.feeds[d]; f != nil && f.owed[t.Dest.Name].hasRecord {
		w.dest = d
	}
	d.ForgoRetained(t.Dest.Name)
	switch {
	case d.Gone:
		return
	case s == nil:
		m := t.Message.Clone()
		m.Destination = d.Name
		m.OriginalDestination = t.Dest.Name
		m.BrokerSequence = r.rt.NextSequence()
		m.ID = r.rt.NewMessageID() // a new id, because the queue may still have the original
		d.Put(m, w)
	case s.BindingOf(t.Dest) == nil:
	default:
		if why := s.Refuses(t.Message); why != "" {
			d.Reasons[why]++
			return
		}
		s.BindingOf(t.Dest).Put(t.Message, w)
	}
	if d.shouldEvict() {
		d.feed() // which pages the message out once it is durable
	}
}

// writeFirst is a journal.Waiter that keeps an entry of dest, unless that is nil, from clients
// until the entry is durable. A crash before that leaves the message owed, and nothing would show
// that a client has had it.
type writeFirst struct{ dest *Destination }

// Await implements journal.Waiter.
func (w writeFirst) Await(e *queue.Entry) {
	if w.dest != nil {
		e.AwaitWrite()
		w.dest.expectDelivery(e)
	}
}

// Safe implements journal.Waiter.
func (writeFirst) Safe(*queue.Entry) {}

// wake continues the feed when its last messages are durable, and so can be paged out.
func (f *queueFeed) wake() {
	if f.isWaiting {
		return
	}
	f.isWaiting = true
	r := f.dest.r
	r.rt.Soon(func() { r.journal.WhenDurable(func() { f.proceed(minFeedPause) }) })
}

// proceed begins the next reads, or ends the feed. If the queue has no space, it tries again after
// the pause.
func (f *queueFeed) proceed(pause time.Duration) {
	d, r := f.dest, f.dest.r
	f.isWaiting = false
	if d.Gone || r.rt.Stopping() || f.persistent.IsReading() || f.others.IsReading() {
		return
	}
	if d.shouldEvict() { // on a quiet broker, nothing else would start an eviction
		d.evict(0, queue.PageBytes)
	}
	next := &f.persistent
	if !next.isOpen() {
		next = &f.others
	}
	switch {
	case !next.isOpen():
		if len(f.owed) == 0 {
			delete(r.feeds, d)
		}
	case d.Queue.Len() > 0 && !r.hooks.Flow.HasSpace(d, next == &f.persistent):
		f.isWaiting = true
		r.rt.After(pause, func() { f.proceed(min(2*pause, maxFeedPause)) })
	case !next.ReadNext(): // sends have hurried all that was left
		f.wake()
	}
}

// endFeed drops what a queue is owed. It is for a queue that is being removed.
func (d *Destination) endFeed() {
	f := d.r.feeds[d]
	if f == nil {
		return
	}
	delete(d.r.feeds, d)
	byName := func(a, b message.Destination) int { return strings.Compare(a.Name, b.Name) }
	for _, topic := range slices.SortedFunc(maps.Keys(f.owed), byName) {
		f.settle(topic)
	}
	f.persistent.Cancel()
	f.others.Cancel()
}

// RestoreOwed calls resume for each owed message that is among a store's records. resume calls
// FeedRetained or ExpectRetained, unless that version is no longer the topic's retained message.
func (r *Registry) RestoreOwed(records []store.Record,
	resume func(to *Destination, topic message.Destination, version []byte)) {
	for _, rec := range records {
		rest, ok := strings.CutPrefix(rec.Key, owedPrefix)
		if !ok {
			continue
		}
		number, name, _ := strings.Cut(rest, "/")
		id, _ := strconv.ParseUint(number, 10, 64) // 0 is no destination's id
		d := r.ByID(store.DestID(id))
		if d == nil || d.Queue == nil {
			r.journal.DeleteRecord(rec.Key)
			continue
		}
		topic := message.Destination{Kind: message.Topic, Name: name}
		d.feed().owed[topic] = debt{hasRecord: true}
		resume(d, topic, rec.Value)
	}
}
