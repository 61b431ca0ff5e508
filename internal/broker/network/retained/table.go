package retained

import (
	"cmp"
	"container/list"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// recordPrefix and a topic's name are the key of its record. The value is the header, which
// the records of early releases lack. A tombstone has no message.
const recordPrefix = "retained/"

const sweepPeriod = time.Minute

// Deps are the parts of the broker that a Table uses.
type Deps struct {
	Runtime   *core.Runtime
	Journal   *journal.Journal
	Dests     *dest.Registry
	Peers     *peers.Directory
	Channels  *channels.Table
	Consumers *consumer.Manager
	Ingress   *ingress.Ingress
}

// Table has an entry for each topic that has a retained message or a tombstone.
type Table struct {
	Deps

	entries map[string]*entry
	order   []*entry
	index   nameindex.Index[*entry] // empty unless linked is set
	numbers uint64                  // the last number of an entry, interest, want or live message
	linked  bool                    // the broker has had a link, so tombstones are worth storing

	links     []*link
	byChannel map[*channels.Link]*link
	wants     nameindex.Index[*want] // the filters that the peers have asked for
	hubLinks  []*link                // the links that forward to a hub
	role      role                   // this broker's role, as the peers know it
	mayPair   bool                   // the peer that stated its role last is no hub

	copies         list.List // the entries that have a copy in memory, oldest first
	evicted        int       // the number of evicted entries
	fetching       []*entry  // includes all entries whose evicted message is being fetched
	warnedOfMemory bool
	pageIns        pageIns

	restoredUpTo uint64                      // the number of the last entry that came from the store
	leftAt       map[message.BrokerID]uint64 // the value of numbers when each peer's link closed

	interests     map[string]*interest
	interestOrder []*interest
	interestIndex nameindex.Index[*interest]

	subscribers      map[uint64]*subscriber // by Consumer.Number; nil before the first
	queueSubscribers int                    // the total length of all interests' onQueues
	lastLive         dest.Attachment[lastLive]
	sweeping         bool
}

// entry is the state of one topic.
type entry struct {
	header
	name    message.Destination
	number  uint64
	message *message.Message // also in the topic's recovery buffer; nil if cleared or evicted
	// clearing is what subscribers need of the message that has cleared the topic. It is not stored.
	clearing *message.Message
	cached   bool // a spoke has the entry only for its subscribers, and does not store it
	stored   bool
	// isMessageStored means that the record has the message too, which may therefore be paged out.
	isMessageStored bool
	since           time.Duration // when the entry got its version; monotonic
	holders         []*link       // the links to the spokes that store this version
	given           *given        // nil if no subscriber has got a version ahead of its live copy

	inCopies  *list.Element // the entry's element of Table.copies, if message is a copy
	evictedAt uint64        // Table.numbers when the copy was evicted, or 0
	fetch     *fetch        // nil unless somebody waits for the evicted copy
	// outdatedElsewhere means that a peer holds an older version, and no link can bring it this one.
	outdatedElsewhere bool
}

// Number implements lists.Numbered.
func (e *entry) Number() uint64 { return e.number }

// published returns the retained message, or else the message that has cleared the topic, or nil.
func (e *entry) published() *message.Message {
	return cmp.Or(e.message, e.clearing)
}

// New creates the table. Call Restore next.
func New(d Deps) *Table {
	t := &Table{Deps: d, entries: map[string]*entry{}, byChannel: map[*channels.Link]*link{},
		interests: map[string]*interest{}, leftAt: map[message.BrokerID]uint64{},
		lastLive: dest.NewAttachment[lastLive](d.Dests)}
	d.Dests.Events.RetainedChanged.Add(t.changedHere)
	d.Dests.Events.Removed.Add(t.topicRemoved)
	d.Consumers.Events.Opened.Add(t.consumerOpened)
	d.Consumers.Events.Closed.Add(t.consumerClosed)
	d.Consumers.Events.RetainedSent.Add(t.retainedSent)
	d.Channels.Opened.Add(t.linkOpened)
	d.Channels.Closed.Add(t.linkClosed)
	d.Channels.Clock.ShareDue.Add(t.sendTime)
	d.Channels.Handle(commandKind, t.receive)
	d.Channels.SetUnsent(t.hasUnsent)
	return t
}

// Restore gives the topics the retained messages that are among a store's records.
func (t *Table) Restore(records []store.Record) {
	t.linked = t.Peers.Count() > 0 || t.Channels.Clock.IsStored()
	for _, rec := range records {
		if name, ok := strings.CutPrefix(rec.Key, recordPrefix); ok {
			t.restore(topicNamed(name), rec)
		}
	}
	for _, rec := range records {
		if strings.HasPrefix(rec.Key, stagedPrefix) {
			t.restoreStaged(rec)
		}
	}
	t.restoredUpTo = t.numbers
	t.updateRole()
}

func (t *Table) reportDamage(topic message.Destination, rec store.Record) {
	if rec.Damage != nil {
		t.Runtime.Report(event.Event{Kind: event.StoreProblem, Reason: message.Unreadable, Dest: topic,
			Count: 1, Text: "the topic's retained message is lost: " + rec.Damage.Error()})
	}
}

func (t *Table) restore(topic message.Destination, rec store.Record) {
	t.reportDamage(topic, rec)
	m := rec.Message
	h, hasHeader := decodeHeader(rec.Value)
	if !hasHeader && m == nil {
		t.Journal.DeleteRecord(rec.Key)
		return
	}
	if !hasHeader {
		// An earlier release stored the record. The message counts as published here, when it arrived.
		v := version{max(0, m.BrokerInTime) * microsPerMs, t.Runtime.ID}
		h = newHeader(v, m.BrokerInTime, noCopies)
	}
	e := t.entry(topic)
	e.header = h
	e.stored = true
	e.since = -sweepPeriod // so old that no live copy is expected any more
	switch {
	case m == nil: // only a broker in a network stores tombstones
		t.joinNetwork()
	case m.Expired(t.Runtime.Wall()):
		t.store(e)
	default:
		e.isMessageStored = true
		t.setMessage(e, m)
		t.Dests.Get(topic).SetRetained(m)
	}
}

func topicNamed(name string) message.Destination {
	return message.Destination{Kind: message.Topic, Name: name}
}

func (t *Table) nextNumber() uint64 {
	t.numbers++
	return t.numbers
}

func (t *Table) entry(topic message.Destination) *entry {
	e := t.entries[topic.Name]
	if e == nil {
		e = &entry{name: topic, number: t.nextNumber()}
		t.entries[topic.Name] = e
		t.order = append(t.order, e)
		if t.linked {
			nameindex.Add(&t.index, topic, e)
		}
		t.scheduleSweep()
	}
	return e
}

// has reports whether e is still in the table. Lists may still point to a forgotten entry.
func (t *Table) has(e *entry) bool { return t.entries[e.name.Name] == e }

// maxSorted is the number of matches above which a scan examines all entries, a few at a time,
// rather than collecting and sorting the matches at once.
const maxSorted = 4096

// candidates returns the entries that a filter may match.
func (t *Table) candidates(filter message.Destination) []*entry {
	if few, ok := nameindex.Few(&t.index, filter, maxSorted); ok {
		return few
	}
	return slices.Clip(t.order) // safe to share: the list is only replaced or appended to
}

// joinNetwork builds the name index when the first link opens. A lone broker needs none.
func (t *Table) joinNetwork() {
	if t.linked {
		return
	}
	t.linked = true
	for _, e := range t.order {
		if t.has(e) {
			nameindex.Add(&t.index, e.name, e)
		}
	}
}

var everything = topicNamed(">")

// changedHere handles dest.Events.RetainedChanged.
func (t *Table) changedHere(x dest.Target) {
	d := x.Dest
	if d.Name.Kind != message.Topic {
		return
	}
	if x.Message == nil { // the topic has dropped its message, which makes no new version
		if e := t.entries[d.Name.Name]; e != nil && e.message != nil {
			t.setMessage(e, nil)
			t.store(e)
			if !e.isCopy() { // tell the brokers that have evicted it, as they can no longer fetch it
				t.share(e, missed)
			}
		}
		return
	}
	t.publish(d.Name, d.Retained(), x.Message, liveCopiesOf(d))
}

// liveCopiesOf says how a message that is published to a topic now would reach other brokers.
func liveCopiesOf(d *dest.Destination) liveCopies {
	switch {
	case len(d.PeerBindings) > 0:
		return storedCopies
	case len(d.Bridges) > 0:
		return sentCopies
	}
	return noCopies
}

// topicRemoved clears the retained message of a topic that is deleted, which would otherwise come
// back from the peers.
func (t *Table) topicRemoved(d *dest.Destination) {
	e := t.entries[d.Name.Name]
	if e == nil || e.name != d.Name {
		return
	}
	// A topic whose copy is evicted looks unused, so its removal as inactive must clear nothing.
	deletedWhileEvicted := e.isEvicted() && d.RemovedFor != message.Inactive
	if e.message != nil || deletedWhileEvicted {
		t.publish(d.Name, nil, nil, noCopies)
	}
}

// RetainedTime implements dest.Retainer.
func (t *Table) RetainedTime(topic message.Destination, age int64) int64 {
	if !t.linked || topic.Kind != message.Topic {
		return 0
	}
	return t.nextTime(topic, age)
}

// nextTime returns the time for a new version, which is age µs ago if no known one is later.
func (t *Table) nextTime(topic message.Destination, age int64) int64 {
	at := max(1, t.now()-age)
	if e := t.entries[topic.Name]; e != nil {
		return max(at, e.time+1)
	}
	return at
}

// publish gives a topic a new version with the retained message m, which is nil if the topic is
// cleared. sent is the message as the client has sent it, or nil.
func (t *Table) publish(topic message.Destination, m, sent *message.Message, live liveCopies) {
	e := t.entry(topic)
	v := version{t.nextTime(topic, 0), t.Runtime.ID}
	if t.linked && sent != nil && sent.Arrival > e.time {
		v.time = sent.Arrival // keep the time of the send, as no later version has come since
	}
	t.replace(e, newHeader(v, t.Runtime.Wall(), live), m)
	e.cached = false
	if m == nil && sent != nil {
		e.clearing = clearingOf(sent)
	}
	t.store(e)
	t.share(e, changed)
}

// replace gives an entry another version. m is nil for a tombstone.
func (t *Table) replace(e *entry, h header, m *message.Message) {
	var source message.BrokerID
	if e.isCopy() && !e.isTombstone() {
		source = e.source()
	}
	e.header = h
	e.clearing = nil
	e.since = t.Runtime.Mono()
	t.setMessage(e, m)
	if source != "" {
		t.noteReplaced(e, source)
	}
}

// clearingOf keeps as little of a clearing message as subscribers need.
func clearingOf(m *message.Message) *message.Message {
	return &message.Message{ID: m.ID, Producer: m.ID.Producer, Destination: m.Destination,
		Body: m.Body, Priority: m.Priority, Timestamp: m.Timestamp}
}

// store brings the entry's record up to date.
//
// The journal writes only the last of several unwritten changes to a record. If a full store could
// hold that change back with its sender's other writes, the sender of the previous version would be
// confirmed although neither version is stored.
func (t *Table) store(e *entry) {
	if t.Runtime.Persistent {
		t.Journal.Unheld(func() { t.changeRecord(e) })
	}
}

// nonPersistentStorePercent is the part of storeUsage up to which non-persistent messages are
// stored.
const nonPersistentStorePercent = 50

func (t *Table) changeRecord(e *entry) {
	if e.isPagedOut() { // only the header's path can have changed, and the older one still holds
		return
	}
	m := e.message
	key := recordPrefix + e.name.Name
	// Flow control has checked the disk only for the persistent messages of this broker's clients.
	admitted := m != nil && m.Persistent && !e.isCopy()
	replacesMessage := e.isMessageStored
	e.isMessageStored = false
	messageFits := func() bool {
		if admitted || t.Journal.DiskFullWith(0) {
			return admitted
		}
		// The memory bounds the copies, but nothing else bounds the messages that are paged out. Nobody
		// consumes them, so they must leave space for persistent sends.
		return replacesMessage || e.isCopy() || !t.Ingress.OverStorePercent(nonPersistentStorePercent)
	}
	// A tombstone that replaces a record needs no more space.
	tombstoneFits := func() bool { return e.stored || !t.Journal.DiskFullWith(0) }
	switch {
	case e.cached || e.isEvicted() || !t.has(e): // not stored; the next run gets it from the peers
	case m != nil && messageFits():
		t.Journal.PutRecord(key, e.encode(), m)
		e.stored = true
		e.isMessageStored = true
		return
	case t.linked && tombstoneFits():
		t.Journal.PutRecord(key, e.encode(), nil)
		e.stored = true
		return
	}
	if e.stored {
		t.Journal.DeleteRecord(key)
		e.stored = false
	}
}

// forget removes an entry and its message, and leaves no tombstone.
func (t *Table) forget(e *entry) {
	delete(t.entries, e.name.Name)
	nameindex.Remove(&t.index, e.name, e)
	had := e.message != nil
	t.setMessage(e, nil)
	t.store(e)
	if d := t.Dests.Find(e.name); d != nil && had {
		d.ClearRetained()
	}
	t.forgetGiven(e)
}

func (t *Table) scheduleSweep() {
	if !t.sweeping {
		t.sweeping = true
		t.Runtime.After(sweepPeriod, t.sweep)
	}
}

// sweep drops unused interests with their cached entries, and old tombstones.
func (t *Table) sweep() {
	t.sweeping = false
	if t.Runtime.Stopping() {
		return
	}
	t.updateRole()
	t.pruneFetches()
	fewerInterests := t.sweepInterests()
	tombstones := t.newTombstoneSweep()
	kept := make([]*entry, 0, len(t.entries))
	for _, e := range t.order {
		switch {
		case !t.has(e):
		case e.isTombstone() && tombstones.drops(e):
			t.forget(e)
		case e.cached && fewerInterests && !t.interestedIn(e.name) && !e.isOwed():
			t.forget(e)
		default:
			kept = append(kept, e)
			t.sweepGiven(e)
		}
	}
	t.order = kept
	if len(t.order) > 0 {
		t.Channels.Clock.Share() // clocks drift apart on a quiet link
	}
	if len(t.order)+len(t.interests) > 0 {
		t.scheduleSweep()
	}
}

// interestedIn reports whether a spoke has asked its peer for a topic.
func (t *Table) interestedIn(topic message.Destination) bool {
	return t.interests[topic.Name] != nil ||
		slices.ContainsFunc(nameindex.Overlapping(&t.interestIndex, topic), func(i *interest) bool {
			return policy.Matches(i.filter, topic)
		})
}
