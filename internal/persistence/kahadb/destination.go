package kahadb

import (
	"cmp"
	"hash/maphash"
	"maps"
	"slices"

	"hopwire/internal/domain/message"
)

// Destination is a queue or a topic of one store.
type Destination struct {
	Name message.Destination
	// Messages are in the order of arrival, and Subscriptions by client id and name.
	Messages      []*Entry
	Subscriptions []*Subscription

	journal *journal

	// These are used while the store is read.
	entries       map[idKey]*Entry
	next          int64 // Entry.order of the next message
	subscriptions map[string]*Subscription
	slots         bitSet // the slots in use by subscriptions
	// unknown holds the subscriptions that appear in acknowledgements, but whose subscription record
	// was deleted by journal clean-up.
	unknown map[string]bool
}

// Entry is a stored message; see [Content.Load].
type Entry struct {
	at      location
	order   int64
	id      idKey
	waiting bitSet // the slots of the subscriptions that have not acknowledged it
}

// Subscription is a durable subscription. One with a wildcard or several topics is listed in each
// of its topics.
type Subscription struct {
	ClientID, Name string
	Destination    message.Destination // as subscribed; may be a wildcard or a composite
	Selector       string
	NoLocal        bool

	slot  int
	since location // location of the subscription record
}

// Awaits reports whether the subscription has not acknowledged a message of its topic. KahaDB does
// not apply the selector.
func (s *Subscription) Awaits(e *Entry) bool { return e.waiting.has(s.slot) }

// idKey replaces a message id, in a quarter of the memory. It is a 128-bit hash with random seeds,
// so a sender cannot construct two ids that collide.
type idKey [2]uint64

var idSeeds = [2]maphash.Seed{maphash.MakeSeed(), maphash.MakeSeed()}

func keyOf(id []byte) idKey {
	return idKey{maphash.Bytes(idSeeds[0], id), maphash.Bytes(idSeeds[1], id)}
}

// Dir returns the directory of the destination's journal.
func (d *Destination) Dir() string { return d.journal.dir }

// Files returns the numbers of the journal files that hold the destination's messages and
// subscriptions, and that ActiveMQ therefore cannot delete.
func (d *Destination) Files() []uint32 {
	files := map[uint32]bool{}
	for _, e := range d.Messages {
		files[e.at.file()] = true
	}
	for _, s := range d.Subscriptions {
		if s.since != 0 {
			files[s.since.file()] = true
		}
	}
	return slices.Sorted(maps.Keys(files))
}

// add adds the message whose record is at the location at. now is the location where it takes
// effect: that of the commit, if it was sent in a transaction. As in ActiveMQ, a message with a
// duplicate id is ignored.
func (d *Destination) add(id idKey, at, now location) {
	if d.entries[id] != nil {
		return
	}
	e := &Entry{at: at, order: d.next, id: id}
	for _, s := range d.subscriptions {
		if s.since < now { // the index may hold subscriptions that are newer than now
			e.waiting.add(s.slot)
		}
	}
	d.entries[id] = e
	d.next++
	d.release(e)
}

// acknowledge removes a message from a queue, or from a subscription of a topic.
func (d *Destination) acknowledge(id idKey, subscription string) {
	e := d.entries[id]
	switch s := d.subscriptions[subscription]; {
	case subscription == "":
		delete(d.entries, id)
	case s == nil:
		d.unknown[subscription] = true
	case e != nil:
		e.waiting.remove(s.slot)
		d.release(e)
	}
}

// release drops a topic's message if no subscription awaits it.
func (d *Destination) release(e *Entry) {
	if d.Name.IsTopic() && e.waiting.empty() {
		delete(d.entries, e.id)
	}
}

// subscribe creates a subscription from its OpenWire definition. The subscription may already
// exist, because ActiveMQ rewrites the record so that it can delete an old journal file.
func (d *Destination) subscribe(key string, definition []byte, at location) error {
	s, err := decodeSubscription(definition, d.Name)
	if err != nil {
		return err
	}
	switch old := d.subscriptions[key]; {
	case old == nil:
		for d.slots.has(s.slot) {
			s.slot++
		}
		d.slots.add(s.slot)
	case old.since >= at:
		return nil
	default:
		s.slot = old.slot
	}
	s.since, d.subscriptions[key] = at, s
	return nil
}

// unsubscribe removes a subscription, unless the index has a later one of the same name.
func (d *Destination) unsubscribe(key string, at location) {
	delete(d.unknown, key)
	s := d.subscriptions[key]
	if s == nil || s.since > at {
		return
	}
	delete(d.subscriptions, key)
	d.slots.remove(s.slot)
	for _, e := range d.entries {
		e.waiting.remove(s.slot)
		d.release(e)
	}
}

func (d *Destination) sorted() []*Entry {
	entries := slices.AppendSeq(make([]*Entry, 0, len(d.entries)), maps.Values(d.entries))
	slices.SortFunc(entries, func(a, b *Entry) int {
		return cmp.Or(cmp.Compare(a.order, b.order), cmp.Compare(a.at, b.at))
	})
	return entries
}

// finish fills in the exported lists, and frees what only the replay needs.
func (d *Destination) finish() {
	d.Messages = d.sorted()
	d.Subscriptions = slices.SortedFunc(maps.Values(d.subscriptions), func(a, b *Subscription) int {
		return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.Name, b.Name))
	})
	d.entries, d.subscriptions, d.unknown = nil, nil, nil
}

// needsImport reports whether a destination has anything to import; call it after finish. An empty
// queue is imported because a virtual topic may feed it, unless its name is a consumer's wildcard.
func (d *Destination) needsImport() bool {
	return !d.Name.IsTemp() && (len(d.Messages) > 0 || len(d.Subscriptions) > 0 ||
		d.Name.IsQueue() && !d.Name.IsPattern())
}

// bitSet is a set of small numbers.
type bitSet []uint64

func (b bitSet) has(n int) bool { return n/64 < len(b) && b[n/64]&(1<<(n%64)) != 0 }

func (b bitSet) empty() bool {
	return !slices.ContainsFunc(b, func(word uint64) bool { return word != 0 })
}

func (b *bitSet) add(n int) {
	for n/64 >= len(*b) {
		*b = append(*b, 0)
	}
	(*b)[n/64] |= 1 << (n % 64)
}

func (b bitSet) remove(n int) {
	if n/64 < len(b) {
		b[n/64] &^= 1 << (n % 64)
	}
}
