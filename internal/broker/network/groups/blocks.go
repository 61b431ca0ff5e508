package groups

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"time"

	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// This file keeps the index of a deep queue small. The index has only the messages that are due
// next. The rest of the backlog is divided into blocks, of which only the oldest order time is
// known. A message waits until the blocks that may have an earlier message of its group have been
// read, and a census reports a block's order time as if it were that of a message.

const (
	// indexedBlocks is the size of the index, in multiples of BlockSize, above which only the messages
	// that are needed soon are indexed.
	indexedBlocks = 4
	// maxListed is the most groups that a block lists.
	maxListed = 256
	// rereadPause is the time between two attempts to read a block.
	rereadPause = time.Second
)

// block is a range of sequences with queued messages that are not in the index.
type block struct {
	journal.Span
	// groups has the groups of the block's messages, sorted. It is nil if they may be of any group.
	groups []key
	// hasManyGroups means that groups is nil because there were too many to list.
	hasManyGroups bool
	// isUnknown means that no journal.Span is stored for the range, which may then be of any length.
	isUnknown bool
	// isPassed means that a subscriber has gone past the block, which must be read to learn its
	// groups.
	isPassed bool
}

func (b *block) band() int { return message.BandOf(b.From) }

func (b *block) mayHave(k key) bool {
	_, isListed := slices.BinarySearch(b.groups, k)
	return isListed || b.groups == nil
}

// blocks is the part of an index that stands for the messages which it does not contain.
type blocks struct {
	unread []*block // by sequence
	// oldestBlocks caches the results of oldestBlock. The key is startOf(group, band).
	oldestBlocks map[queue.Place]*block
	// newest has, for each band, the most recently added entries, which will form the next block.
	newest  [message.Bands][]queue.Place
	reading *reading // nil if no block is being read
	// requests are the places before which idle subscribers on other brokers wait for a message.
	requests []queue.Place
}

// reading is the progress of reading one block from the store.
type reading struct {
	block *block
	view  *queue.Browser
	next  uint64
	found []queue.Place
}

// BlockSize implements queue.Order.
func (o *order) BlockSize() int { return o.dest.GroupBlockSize() }

// divideBacklog divides a deep queue into blocks by its stored spans, without reading its messages.
func (o *order) divideBacklog() {
	q := o.dest.Queue
	o.t.pruneSpans(o.dest) // without an order, the queue keeps the spans of consumed messages
	spans := slices.SortedFunc(slices.Values(o.dest.Spans()), func(a, b journal.Span) int {
		return cmp.Compare(a.From, b.From)
	})
	for band := range q.Bands() {
		from := message.BandStart(band)
		for _, s := range spans {
			if message.BandOf(s.From) == band && s.From >= from {
				o.addUnknown(from, s.From)
				o.addBlock(&block{Span: s})
				from = s.To
			}
		}
		o.addUnknown(from, q.NextSeq(band))
	}
	q.EachHeld(o.enterStored)
	o.t.Runtime.Soon(o.readAhead)
}

// addUnknown adds a block for a range without a stored span. Its messages may lack order times, so
// the block's oldest time is derived from its first sequence, as PlaceOf does for such messages.
func (o *order) addUnknown(from, to uint64) {
	if o.dest.Queue.MayHaveIn(from, to) {
		oldest := o.t.clock.timeOf(int64(message.Position(from)))
		o.addBlock(&block{From: from, To: to, Oldest: oldest, isUnknown: true})
	}
}

func (o *order) addBlock(b *block) {
	o.unread = slices.Insert(o.unread, o.blockIndex(b.From), b)
	clear(o.oldestBlocks)
}

func (o *order) blockIndex(seq uint64) int {
	return sort.Search(len(o.unread), func(i int) bool { return o.unread[i].To > seq })
}

func (o *order) blockAt(seq uint64) *block {
	if i := o.blockIndex(seq); i < len(o.unread) && o.unread[i].From <= seq {
		return o.unread[i]
	}
	return nil
}

// EarliestFrom implements queue.Order.
func (o *order) EarliestFrom(seq uint64) (earliest queue.Place, to uint64) {
	if b := o.blockAt(seq); b != nil {
		return queue.Place{OrderTime: b.Oldest, Seq: seq}, b.To
	}
	return earliest, seq
}

// oldestBlock returns the oldest block that may have messages of a group, or nil. noGroup stands
// for any group.
func (o *order) oldestBlock(k key, band int) *block {
	if len(o.unread) == 0 {
		return nil
	}
	if k != noGroup {
		if b := o.oldestBlock(noGroup, band); b == nil || b.mayHave(k) {
			return b
		}
	}
	oldest, isCached := o.oldestBlocks[startOf(k, band)]
	if isCached {
		return oldest
	}
	for _, b := range o.unread {
		isOlder := b.band() == band && (oldest == nil || b.Oldest < oldest.Oldest)
		if isOlder && (k == noGroup || b.mayHave(k)) {
			oldest = b
		}
	}
	if o.oldestBlocks == nil || len(o.oldestBlocks) >= minSweep {
		o.oldestBlocks = map[queue.Place]*block{}
	}
	o.oldestBlocks[startOf(k, band)] = oldest
	return oldest
}

// blockBefore returns an unread block that may contain p or an earlier entry of its group, or nil.
func (o *order) blockBefore(p queue.Place) *block {
	if b := o.oldestBlock(p.Group, p.Band()); b != nil && b.Oldest <= p.OrderTime {
		return b
	}
	if b := o.blockAt(p.Seq); b != nil && b.mayHave(p.Group) {
		return b // p's order time was derived from its sequence on another broker
	}
	return nil
}

func (o *order) mayHaveUnread(k key) bool {
	for band := range o.dest.Queue.Bands() {
		if o.oldestBlock(k, band) != nil {
			return true
		}
	}
	return false
}

// noteNewest is called before a new entry is indexed. In a deep queue, it makes a block of the
// preceding entries once there are BlockSize of them.
func (o *order) noteNewest(p queue.Place) {
	size, newest := o.BlockSize(), &o.newest[p.Band()]
	if o.dest.Queue.Len() < int64(size) || o.scan != nil {
		*newest = nil
		return
	}
	if len(*newest) >= size {
		*newest = slices.DeleteFunc(*newest, o.hasLeft)
		if len(*newest) > size/2 { // else keep collecting, so that no block is nearly empty
			span := spanOf((*newest)[0].Seq, p.Seq, *newest)
			o.storeSpan(span)
			if o.isIndexFull() || len(o.unread) > 0 {
				o.leaveOut(&block{Span: span}, *newest)
			}
			*newest = (*newest)[:0]
		}
	}
	*newest = append(*newest, p)
}

func (o *order) isIndexFull() bool { return o.places.Len() > indexedBlocks*o.BlockSize() }

func (o *order) hasLeft(p queue.Place) bool {
	return !o.dest.Queue.IsPagedOut(p.Seq) && o.dest.Queue.InMemory(p.Seq) == nil
}

func spanOf(from, to uint64, entries []queue.Place) journal.Span {
	s := journal.Span{From: from, To: to, Oldest: never}
	for _, p := range entries {
		s.Oldest = min(s.Oldest, p.OrderTime)
	}
	return s
}

func (o *order) storeSpan(s journal.Span) {
	if o.hasOwners { // otherwise no order is promised across a restart
		o.t.storeSpan(o.dest, s)
	}
}

func (o *order) forgetBlocks(isEmpty func(journal.Span) bool) {
	o.unread = slices.DeleteFunc(o.unread, func(b *block) bool { return isEmpty(b.Span) })
	clear(o.oldestBlocks)
}

// leaveOut removes a block's entries from the index, and adds the block in their place. The groups
// that a subscriber is about to need stay in the index.
func (o *order) leaveOut(b *block, entries []queue.Place) {
	isNeeded := o.groupsNeededFrom(b)
	groups := map[key]bool{}
	entries = slices.DeleteFunc(entries, func(p queue.Place) bool {
		return isNeeded[p.Group] || stateOf(o.dest.Queue.InMemory(p.Seq)) != queued || !o.places.Has(p)
	})
	for _, p := range entries {
		groups[p.Group] = true
	}
	switch {
	case len(groups) == 0:
		return
	case len(groups) <= min(maxListed, o.BlockSize()/2):
		b.groups = slices.Sorted(maps.Keys(groups))
	case len(isNeeded) > 0 || b.isPassed:
		return // without a list of its groups, the block would have to be read again at once
	default:
		b.hasManyGroups = true
	}
	for _, p := range entries {
		o.leave(p)
	}
	o.addBlock(b)
}

// groupsNeededFrom returns the groups whose next messages would have to wait for a block.
func (o *order) groupsNeededFrom(b *block) map[key]bool {
	isNeeded := map[key]bool{}
	note := func(p queue.Place) {
		if p.Band() == b.band() && p.OrderTime >= b.Oldest {
			isNeeded[p.Group] = true
		}
	}
	o.eachNextDeferred(o.BlockSize(), note)
	for _, p := range o.requests {
		note(p)
	}
	return isNeeded
}

// readAhead reads a block that will soon be needed, if there is one.
func (o *order) readAhead() {
	o.requests = slices.DeleteFunc(o.requests, func(p queue.Place) bool {
		b := o.reportedBlock(p.Group, p.Band())
		return b == nil || b.Oldest > p.OrderTime
	})
	if len(o.requests) > 0 {
		o.read(o.oldestBlock(o.requests[0].Group, o.requests[0].Band()))
	}
	if i := slices.IndexFunc(o.unread, func(b *block) bool { return b.isPassed }); i >= 0 {
		o.read(o.unread[i])
	}
	o.refill()
	if b := o.blockToList(); b != nil {
		o.read(b)
	}
}

// refill reads the oldest block when the index is running out.
func (o *order) refill() {
	if len(o.unread) > 0 && o.places.Len() < o.BlockSize() && len(o.dest.Queue.Cursors()) > 0 {
		o.read(o.oldestBlock(noGroup, o.unread[0].band()))
	}
}

// read begins to add the messages of a block to the index, unless another block is being read.
func (o *order) read(b *block) {
	if o.reading != nil {
		return
	}
	r := &reading{block: b, view: o.dest.Queue.Browse(), next: b.From}
	o.reading = r
	o.t.Runtime.Soon(func() { o.continueReading(r) })
}

func (o *order) continueReading(r *reading) {
	if o.reading != r || o.dest.Gone {
		return
	}
	b := r.block
	for r.next < b.To && (!b.isUnknown || len(r.found) < o.BlockSize()) {
		r.view.Advance(r.next)
		switch e, from, to := r.view.Next(); {
		case e != nil && e.Seq < b.To:
			o.noteFound(r, e)
			r.next = e.Seq + 1
		case to > 0 && from < b.To:
			o.readPage(r, from)
			return
		default:
			r.next = b.To
		}
	}
	o.endReading(r)
}

func (o *order) readPage(r *reading, from uint64) {
	q := o.dest.Queue
	endRead := q.BeginSideRead()
	_, to := r.view.NextStored()
	o.dest.ReadStored(from, min(to, r.block.To), func(page []*queue.Entry, next uint64) {
		defer endRead()
		switch {
		case o.reading != r:
		case next == from: // the read has failed
			o.t.Runtime.After(rereadPause, func() { o.continueReading(r) })
		default:
			for _, e := range page {
				o.noteFound(r, e)
			}
			r.next = min(next, r.block.To)
			o.continueReading(r)
		}
	})
}

func (o *order) noteFound(r *reading, e *queue.Entry) {
	o.enterStored(e)
	r.found = append(r.found, o.PlaceOf(e))
}

func (o *order) endReading(r *reading) {
	o.reading = nil
	lists.Remove(&o.unread, r.block)
	clear(o.oldestBlocks)
	span := spanOf(r.block.From, r.next, r.found)
	if r.block.isUnknown {
		o.addUnknown(r.next, r.block.To)
		if len(r.found) > 0 {
			o.storeSpan(span)
		}
	}
	if o.isIndexFull() {
		o.leaveOut(&block{Span: span, isPassed: r.block.isPassed}, slices.Clone(r.found))
	}
	if b := o.blockAt(span.From); b != nil {
		b.isPassed = false
	} else if slices.ContainsFunc(r.found, o.places.Has) {
		// The index has gained messages, which may satisfy the requests of other brokers. A broker
		// whose subscribers are still idle repeats its request for a message.
		o.requests = nil
	}
	o.dest.Queue.RetryDeferred()
	o.t.Runtime.Soon(o.readAhead)
}

// offerBlocksAgain lets the subscribers reconsider those messages of a group that are in blocks.
func (o *order) offerBlocksAgain(k key) {
	if !o.mayHaveUnread(k) {
		return
	}
	for _, c := range o.dest.Queue.Cursors() {
		for band := range o.dest.Queue.Bands() {
			o.rewindToBlocks(c, k, band)
		}
	}
}

// rewindToBlocks moves a subscriber back to the first block of a group that it has gone past.
func (o *order) rewindToBlocks(c *queue.Cursor, k key, band int) {
	var first *block
	for _, b := range o.unread[o.blockIndex(message.BandStart(band)):] {
		if b.band() != band || !c.IsBeyond(b.From) {
			break
		}
		if !b.mayHave(k) {
			continue
		}
		first = cmp.Or(first, b)
		if b.groups == nil { // read it, or each new group would rewind the subscriber to this block
			b.isPassed = true
			o.read(b)
		}
	}
	if first != nil {
		c.RescanFrom(first.From)
	}
}
