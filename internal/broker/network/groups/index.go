package groups

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/RaduBerinde/btreemap"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// index has the queue.Place of each grouped message of a queue, in memory or only in the store. A
// place takes about 50 bytes, so most of a deep backlog is left out, and summarized in blocks.
type index struct {
	blocks
	places *tree
	// forwards has the places of the messages that a bridge has taken. Some may be pending again.
	forwards *tree
	// lastLate has, for each band, the sequence of the last entry that came out of its group's order.
	lastLate [message.Bands]uint64
	// skips remembers where each search may resume, past the messages that no consumer wants. It is
	// valid while the queue's Changes equal skipsAt.
	skips   map[queue.Place]map[search]queue.Place
	skipsAt uint64
	// leftovers counts the indexed messages from before the last change of consumers or routes.
	leftovers int
	// awaited has the sequences of entries that a bridge waits for before it takes later entries of
	// their groups. Those later entries may not be indexed.
	awaited map[uint64]bool
	// scan is not nil while the messages of a short queue are being indexed.
	scan *queue.Browser
}

// tree is a set of places, sorted by group, band and order time.
type tree = btreemap.BTreeMap[queue.Place, struct{}]

// scanSlice is how many entries in memory one event indexes.
const scanSlice = 10_000

// state says where the message of a held or pending entry is.
type state uint8

const (
	queued    state = iota // in this queue, or about to be added by a commit
	delivered              // to a local consumer
	forwarded              // sent or claimed by a bridge, or in doubt
)

// stateOf returns where an entry's message is. e is nil for an entry that is paged out.
func stateOf(e *queue.Entry) state {
	if e == nil {
		return queued
	}
	switch e.Owner.(type) {
	case dest.Consumer:
		return delivered
	case Route, *queue.Cursor:
		return forwarded
	}
	switch {
	case e.Tx != nil:
		return delivered
	case e.InDoubt():
		return forwarded
	}
	return queued
}

// isIndexed reports whether an entry belongs in the index. In a queue without owners, messages that
// have never left their first broker do not: they are in order, and follow those that have left.
func (o *order) isIndexed(e *queue.Entry) bool {
	return o.hasOwners || len(e.Message.BrokerPath) > 0 || stateOf(e) == forwarded
}

func (o *order) buildIndex() {
	const degree = 32
	byGroup := func(a, b queue.Place) int {
		if a.Group != b.Group {
			return cmp.Compare(a.Group, b.Group)
		}
		return a.Compare(b)
	}
	o.index = index{places: btreemap.New[queue.Place, struct{}](degree, byGroup),
		forwards: btreemap.New[queue.Place, struct{}](degree, byGroup),
		skips:    map[queue.Place]map[search]queue.Place{},
		awaited:  map[uint64]bool{}}
	if o.hasOwners && o.dest.Queue.Len() > int64(o.BlockSize()) {
		o.divideBacklog()
		return
	}
	o.scan = o.dest.Queue.Browse()
	o.continueScan(o.scan)
}

func (o *order) continueScan(view *queue.Browser) {
	if o.scan != view || o.dest.Gone {
		return
	}
	for range scanSlice {
		switch e, from, to := view.Next(); {
		case e != nil:
			o.enterStored(e)
		case to == 0:
			o.scan = nil
			o.dest.Queue.RetryDeferred()
			return
		case !o.hasOwners: // no order is promised across a restart, so skip the stored messages
			view.Advance(to)
		default:
			o.scanStored(view, from, to)
			return
		}
	}
	o.t.Runtime.Soon(func() { o.continueScan(view) })
}

func (o *order) scanStored(view *queue.Browser, from, to uint64) {
	o.dest.ReadStored(from, to, func(page []*queue.Entry, next uint64) {
		if next == from { // the read has failed; the queue will load those messages when it can
			next = to
		}
		for _, e := range page {
			o.enterStored(e)
		}
		view.Advance(next)
		o.continueScan(view)
	})
}

// loaded indexes an entry that has been paged in, unless it is still queued and in an unread block.
func (o *order) loaded(e *queue.Entry) {
	if b := o.blockAt(e.Seq); b == nil || !b.mayHave(o.PlaceOf(e).Group) || stateOf(e) != queued {
		o.enterStored(e)
	}
}

// enterStored indexes an entry that may be in the index already, or may have left the queue.
func (o *order) enterStored(e *queue.Entry) {
	if p := o.PlaceOf(e); p.Group != noGroup && o.isIndexed(e) && !o.hasLeft(p) {
		o.t.clock.observe(p.OrderTime, true)
		o.enter(e, p)
		if stateOf(e) == forwarded {
			o.forwards.ReplaceOrInsert(p, struct{}{})
		}
	}
}

func (o *order) enter(e *queue.Entry, p queue.Place) {
	if _, _, had := o.places.ReplaceOrInsert(p, struct{}{}); had {
		return
	}
	if p.OrderTime < o.changedAt {
		o.leftovers++
	}
	o.rewindSkips(p)
	late := &o.lastLate[p.Band()]
	if path := e.Message.BrokerPath; !o.hasOwners && len(path) > 0 {
		o.entrances[path[len(path)-1]] = true
		if path[0] == o.self() { // the message has returned to its first broker
			*late = max(*late, p.Seq)
		}
	}
	for next := range after(o.places, p) {
		if next.Seq < p.Seq {
			*late = max(*late, p.Seq)
		}
		break
	}
	if p.Seq+1 == o.dest.Queue.NextSeq(p.Band()) {
		return
	}
	for earlier := range o.before(p) { // earlier may have arrived while p was only in the store
		if earlier.Seq > p.Seq {
			*late = max(*late, o.dest.Queue.NextSeq(p.Band())-1)
		}
		break
	}
}

func (o *order) leave(p queue.Place) (had bool) {
	o.forwards.Delete(p)
	if _, _, had = o.places.Delete(p); had && p.OrderTime < o.changedAt {
		o.leftovers--
	}
	if o.places.Len() > 0 && o.dest.Queue.Len() == 0 { // the store has lost the indexed messages
		o.places.Clear(false)
		o.leftovers = 0
	}
	return had
}

// hasLeftovers reports whether the index or a block may have messages from before the last change
// of consumers or routes.
func (o *order) hasLeftovers() bool {
	return o.leftovers > 0 ||
		slices.ContainsFunc(o.unread, func(b *block) bool { return b.Oldest < o.changedAt })
}

// startOf returns a place before all entries of a group in a band.
func startOf(k key, band int) queue.Place {
	return queue.Place{Group: k, OrderTime: math.MinInt64, Seq: message.BandStart(band)}
}

func areComparable(a, b queue.Place) bool { return a.Group == b.Group && a.Band() == b.Band() }

func after(places *tree, p queue.Place) iter.Seq[queue.Place] {
	return func(yield func(queue.Place) bool) {
		places.AscendFunc(btreemap.GT(p), btreemap.Max[queue.Place](),
			func(x queue.Place, _ struct{}) bool { return areComparable(p, x) && yield(x) })
	}
}

func (o *order) before(p queue.Place) iter.Seq[queue.Place] {
	return func(yield func(queue.Place) bool) {
		o.places.DescendFunc(btreemap.LT(p), btreemap.Min[queue.Place](),
			func(x queue.Place, _ struct{}) bool { return areComparable(p, x) && yield(x) })
	}
}

func (o *order) hasEntries(k key) bool {
	for band := range o.dest.Queue.Bands() {
		for range after(o.places, startOf(k, band)) {
			return true
		}
	}
	return false
}

// offerAgain lets the subscribers reconsider a group's messages, because its owner may have
// changed.
func (o *order) offerAgain(k key) {
	if !o.hasOwners { // its messages were deferred rather than refused, and are retried anyway
		return
	}
	o.offerBlocksAgain(k)
	q := o.dest.Queue
	for band := range q.Bands() {
		for p := range after(o.places, startOf(k, band)) {
			_, isPending := q.PendingEntry(p.Seq)
			if isPending && !q.OfferAgain(p) && p.Seq > o.lastLate[band] {
				break // the group's later messages are even further back in the queue
			}
		}
	}
}

// offerFirstAgain lets the subscribers reconsider the group's first pending entry after gone.
func (o *order) offerFirstAgain(gone queue.Place) {
	for p := range after(o.places, gone) {
		if _, isPending := o.dest.Queue.PendingEntry(p.Seq); isPending {
			o.dest.Queue.OfferAgain(p)
			return
		}
	}
}

// endWaitFor wakes the bridges that wait for the entry at p, which has been taken or removed.
func (o *order) endWaitFor(p queue.Place) {
	if o.awaited[p.Seq] {
		clear(o.awaited)
		o.dest.ConsumersChanged()
	}
}
