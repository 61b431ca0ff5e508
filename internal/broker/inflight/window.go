package inflight

import (
	"slices"

	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// Entry is one message in flight. Ref is its queue's entry, or nil if it has none.
type Entry struct {
	Ref         *queue.Entry
	Message     *message.Message
	Destination message.Destination // the concrete destination it came from
	Number      uint64              // number of the delivery on its connection

	tx       message.TransactionID // the uncommitted transaction that acknowledged it
	extended bool                  // delivered or held, so it no longer counts against the prefetch
	exempt   bool                  // added by AddExempt
	sameID   int32                 // see idIndex
}

// removed reports whether the entry is a gap that an acknowledgement has left.
func (e *Entry) removed() bool { return e.Message == nil }

// open reports whether the entry is in flight and belongs to no transaction.
func (e *Entry) open() bool { return !e.removed() && e.tx.IsZero() }

// Transaction returns the transaction that acknowledged the entry, or the zero value.
func (e *Entry) Transaction() message.TransactionID { return e.tx }

// Window holds the in-flight messages of one subscription in dispatch order.
//
// Its capacity is prefetch + extension - the number of entries that are not exempt, where 0 <=
// extension <= the number of entries. With a prefetch of 0, the capacity is the number of
// unanswered pulls.
//
// An individual acknowledgement and a commit take constant time for each of their messages, in any
// order: a removed entry leaves a gap, and the gaps are closed when they outnumber the entries.
type Window struct {
	entries []Entry // in dispatch order, with gaps
	start   int     // the position of the oldest entry
	count   int     // entries that are not gaps
	next    int     // the position after the entry that was last taken or held
	byID    idIndex
	held    map[message.TransactionID][]int // the positions of each transaction's entries

	prefetch        int
	extension       int
	exempt          int  // number of exempt entries
	exemptDelivered int  // those of them that reached the client
	pulled          int  // unanswered pulls
	extends         bool // usePrefetchExtension
}

// New returns a window with the given prefetch, where 0 means that the consumer pulls. extends is
// ActiveMQ's usePrefetchExtension: messages that have reached the client do not count against the
// prefetch.
func New(prefetch int, extends bool) *Window {
	return &Window{prefetch: max(0, prefetch), extends: extends}
}

// Len returns the number of messages in flight.
func (w *Window) Len() int { return w.count }

// Prefetch returns the size of the window.
func (w *Window) Prefetch() int { return w.prefetch }

// SetPrefetch changes the size of the window.
func (w *Window) SetPrefetch(n int) { w.prefetch = max(0, n) }

// Pull allows one more message if the prefetch is 0.
func (w *Window) Pull() {
	if w.prefetch == 0 {
		w.pulled++
	}
}

// SetPulls replaces the unanswered pulls with n, for a consumer with link credit.
func (w *Window) SetPulls(n int) { w.pulled = n }

// CancelPull withdraws a pull that timed out. It returns false if the pull was already answered.
func (w *Window) CancelPull() bool {
	if w.pulled == 0 {
		return false
	}
	w.pulled--
	return true
}

// Capacity returns how many more messages may be dispatched.
func (w *Window) Capacity() int {
	if w.prefetch == 0 {
		return w.pulled
	}
	return max(0, w.prefetch+w.extension-(w.Len()-w.exempt))
}

// Exempt returns the number of exempt entries that the client has not reported as delivered.
func (w *Window) Exempt() int { return w.exempt - w.exemptDelivered }

// AddExempt records a dispatch that does not count against the prefetch. The entry is still part of
// the ranges that the client acknowledges.
func (w *Window) AddExempt(ref *queue.Entry, m *message.Message, d message.Destination,
	number uint64) {
	w.Add(ref, m, d, number)
	w.entries[len(w.entries)-1].exempt = true
	w.exempt++
}

// Add records a dispatch and reports whether capacity is left.
func (w *Window) Add(ref *queue.Entry, m *message.Message, d message.Destination,
	number uint64) bool {
	w.count++
	w.entries = append(w.entries, Entry{Ref: ref, Message: m, Destination: d,
		Number: number})
	if w.prefetch == 0 && w.pulled > 0 {
		w.pulled--
	}
	return w.Capacity() > 0
}

// Range is the run of entries that an acknowledgement covers. It is valid until entries are added
// or removed.
type Range struct{ from, to int }

// Len returns the most entries that the range can have.
func (r Range) Len() int { return r.to - r.from }

// Find returns the range that an acknowledgement covers. If the acknowledgement does not match the
// window, the error has ActiveMQ's wording.
func (w *Window) Find(a *message.MessageAck) (Range, error) {
	if w.namesOldest(a) {
		return Range{w.start, w.start + 1}, nil
	}
	if namesOne(a) {
		i := w.findOne(a.Destination, a.Last)
		if i < 0 {
			return Range{}, unmatched(a, "the message was not dispatched to this consumer")
		}
		return Range{i, i + 1}, nil
	}
	last := w.locate(a.Destination, a.Last, w.start)
	if last < 0 {
		return Range{}, unmatched(a, "its last message was not dispatched to this consumer")
	}
	if !a.HasFirst || a.Type == message.DeliveredAck { // its first message may be consumed already
		return w.checkCount(a, Range{w.start, last + 1})
	}
	first := w.locate(a.Destination, a.First, w.start)
	if first < 0 {
		return Range{}, unmatched(a, "its first message was not dispatched to this consumer")
	}
	r := Range{first, last + 1}
	if int(a.Count) != w.countOpen(r) {
		r.from = w.startByCount(a, r)
	}
	if r.from >= r.to {
		return Range{}, unmatched(a, "its last message was not dispatched to this consumer")
	}
	return w.checkCount(a, r)
}

// namesOldest recognises the most common acknowledgement: that of the oldest entry alone.
func (w *Window) namesOldest(a *message.MessageAck) bool {
	if a.Count != 1 || w.Len() == 0 {
		return false
	}
	e := &w.entries[w.start]
	return e.Message.ID == a.Last && e.Destination == a.Destination && e.tx.IsZero() &&
		(!a.HasFirst || a.First == a.Last)
}

// namesOne reports whether an acknowledgement is for its last message alone. Apache.NMS reports an
// expired message without a first id, while earlier messages may still be unacknowledged.
func namesOne(a *message.MessageAck) bool {
	return a.Type == message.IndividualAck ||
		a.Type == message.ExpiredAck && !a.HasFirst && a.Count <= 1
}

// checkCount rejects a range whose length differs from the acknowledgement's count. A JMS client
// that continues while one of its XA branches is prepared also counts that branch's messages.
func (w *Window) checkCount(a *message.MessageAck, r Range) (Range, error) {
	if a.Type == message.StandardAck && int(a.Count) != w.countOpen(r) &&
		(a.Transaction.IsZero() || int(a.Count) != w.countAll(r)) {
		return Range{}, message.Errorf(message.Protocol,
			"Unmatched acknowledge: expected message count (%d) differs from the %d"+
				" dispatched between %s and %s", a.Count, w.countOpen(r), a.First, a.Last)
	}
	return r, nil
}

// startByCount resolves an ambiguous first id, which occurs when one message was dispatched from
// several destinations. It returns the start that makes the range as long as the acknowledgement's
// count, or r.from if there is none.
func (w *Window) startByCount(a *message.MessageAck, r Range) int {
	for i := w.start; i < r.to; i++ {
		if w.entries[i].is(message.Destination{}, a.First) &&
			int(a.Count) == w.countOpen(Range{i, r.to}) {
			return i
		}
	}
	return r.from
}

// countOpen counts the entries of the range that belong to no transaction.
func (w *Window) countOpen(r Range) int {
	n := 0
	for i := r.from; i < r.to; i++ {
		if w.entries[i].open() {
			n++
		}
	}
	return n
}

// countAll counts the entries of the range.
func (w *Window) countAll(r Range) int {
	n := 0
	for i := r.from; i < r.to; i++ {
		if !w.entries[i].removed() {
			n++
		}
	}
	return n
}

func unmatched(a *message.MessageAck, why string) error {
	return message.Errorf(message.Protocol,
		"Unmatched acknowledge of %s on %s: %s", a.Last, a.Destination, why)
}

// locate finds a message, preferably with the given destination. For a consumer of several
// destinations, an acknowledgement names only the destination of its last message.
func (w *Window) locate(d message.Destination, id message.MessageID, from int) int {
	if i := w.index(d, id, from); i >= 0 {
		return i
	}
	return w.index(message.Destination{}, id, from)
}

// index returns the index of a message at or after from, or -1. A zero destination matches any.
func (w *Window) index(d message.Destination, id message.MessageID, from int) int {
	for i := from; i < len(w.entries); i++ {
		if w.entries[i].is(d, id) {
			return i
		}
	}
	return -1
}

// is reports whether the entry is that of a message. A zero destination matches any.
func (e *Entry) is(d message.Destination, id message.MessageID) bool {
	return !e.removed() && names(id, e.Message) && (d.IsZero() || e.Destination == d)
}

// names reports whether an id in an acknowledgement is that of a message. Before OpenWire version
// 10, a client does not receive the text that the id of a moved message has.
func names(id message.MessageID, m *message.Message) bool {
	return id.Sequence == m.ID.Sequence && id.Producer == m.ID.Producer &&
		(id.Text == m.ID.Text || id.Text == "" && id.Producer != message.ProducerID{})
}

// MarkDelivered records that the last count entries up to the end of the range have reached the
// client. With usePrefetchExtension they stop counting against the prefetch.
func (w *Window) MarkDelivered(r Range, count int) {
	if !w.extends || w.prefetch == 0 {
		return
	}
	for i := r.to - 1; i >= w.start && count > 0; i-- {
		if e := &w.entries[i]; !e.removed() {
			w.extend(e)
			count--
		}
	}
}

// extend stops counting an entry against the prefetch.
func (w *Window) extend(e *Entry) {
	switch {
	case e.extended:
		return
	case e.exempt:
		w.exemptDelivered++
	default:
		w.extension++
	}
	e.extended = true
}

// contract undoes extend.
func (w *Window) contract(e *Entry) {
	switch {
	case !e.extended:
		return
	case e.exempt:
		w.exemptDelivered--
	default:
		w.extension--
	}
	e.extended = false
}

// Take removes the entries of the range that belong to no transaction, and calls f for each. f must
// not modify the window or keep the pointer.
func (w *Window) Take(r Range, f func(*Entry)) {
	for i := r.from; i < r.to; i++ {
		if w.entries[i].open() {
			w.remove(i, f)
		}
	}
	w.next = r.to
	w.closeGaps()
}

// remove calls f for an entry, and leaves a gap in its place.
func (w *Window) remove(i int, f func(*Entry)) {
	e := &w.entries[i]
	w.contract(e)
	if e.exempt {
		w.exempt--
	}
	f(e)
	w.entries[i] = Entry{sameID: w.entries[i].sameID}
	w.count--
}

// closeGaps moves start to the oldest entry, and compacts the entries if most of them are gaps.
func (w *Window) closeGaps() {
	for w.start < len(w.entries) && w.entries[w.start].removed() {
		w.start++
	}
	if len(w.entries) <= 2*w.count {
		return
	}
	for tx, positions := range w.held {
		w.held[tx] = positions[:0]
	}
	kept, next := 0, 0
	for i := w.start; i < len(w.entries); i++ {
		e := &w.entries[i]
		if e.removed() {
			continue
		}
		if !e.tx.IsZero() {
			w.held[e.tx] = append(w.held[e.tx], kept)
		}
		w.entries[kept] = *e
		kept++
		if i < w.next {
			next = kept
		}
	}
	clear(w.entries[max(kept, w.start):])
	w.entries, w.start, w.next, w.byID = w.entries[:kept], 0, next, idIndex{}
}

// Hold assigns the open entries of the range to a transaction, and calls f for each. They stay in
// the window until Commit or Rollback. With usePrefetchExtension they do not count against the
// prefetch meanwhile.
func (w *Window) Hold(r Range, tx message.TransactionID, f func(*Entry)) {
	positions := w.held[tx]
	for i := r.from; i < r.to; i++ {
		e := &w.entries[i]
		if !e.open() {
			continue
		}
		e.tx, positions = tx, append(positions, i)
		f(e)
		if w.extends && w.prefetch > 0 {
			w.extend(e)
		}
	}
	if w.held == nil {
		w.held = map[message.TransactionID][]int{}
	}
	w.held[tx], w.next = positions, r.to
}

// release forgets a transaction, and returns the positions of its entries in dispatch order.
func (w *Window) release(tx message.TransactionID) []int {
	positions := w.held[tx]
	delete(w.held, tx)
	slices.Sort(positions)
	return positions
}

// Commit removes the entries of a transaction, and calls f for each.
func (w *Window) Commit(tx message.TransactionID, f func(*Entry)) {
	for _, i := range w.release(tx) {
		w.remove(i, f)
	}
	w.closeGaps()
}

// Rollback makes the entries of a transaction unacknowledged again, and calls f for each. They stay
// in the window, because the client redelivers them itself.
func (w *Window) Rollback(tx message.TransactionID, f func(*Entry)) {
	for _, i := range w.release(tx) {
		e := &w.entries[i]
		e.tx = message.TransactionID{}
		f(e)
		w.contract(e)
	}
}

// Each calls f for every entry in the order of dispatch.
func (w *Window) Each(f func(*Entry)) {
	for i := w.start; i < len(w.entries); i++ {
		if e := &w.entries[i]; !e.removed() {
			f(e)
		}
	}
}

// Any reports whether f holds for an entry.
func (w *Window) Any(f func(*Entry) bool) bool {
	for i := w.start; i < len(w.entries); i++ {
		if e := &w.entries[i]; !e.removed() && f(e) {
			return true
		}
	}
	return false
}
