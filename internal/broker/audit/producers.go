package audit

import (
	"container/list"
	"iter"
	"slices"

	"hopwire/internal/domain/message"
)

// Producers detects resends by local producers. For each producer it keeps a window of the most
// recent sequence numbers. A number below the window is a duplicate only if Recall says so.
//
// Producers that may resend, because their client uses failover, are kept in one LRU list and all
// others in a second. Each list has at most max producers, so ordinary producers cannot evict one
// that may resend.
type Producers struct {
	// Keeps, if not nil, reports whether a producer that may resend stays although its list is full.
	Keeps func(message.ProducerID) bool

	depth             int
	max               int
	known             map[message.ProducerID]*producerState
	last              *producerState // cache of the last lookup: producers send in bursts
	resenders, others list.List      // of *producerState, least recently used first
	evicted           []Evicted
}

type producerState struct {
	producer  message.ProducerID
	used      *message.SequenceWindow
	first     int64      // the number with which it has become known; 0 if it was read from the store
	in        *list.List // awaited or others
	at        *list.Element
	stored    bool                    // the store has some of its numbers; implies in == resenders
	failover  bool                    // it is or was in resenders
	forwarded *message.SequenceWindow // with failover, the numbers passed to a bridge; or nil
	restored  bool                    // some numbers were read from the store
	recalled  *recalled               // nil unless it is resending from below its window
}

// recalled has the numbers below a window that belong to queued messages.
type recalled struct {
	numbers []int64 // ascending
}

func (r *recalled) has(n int64) bool {
	if r == nil {
		return false
	}
	_, found := slices.BinarySearch(r.numbers, n)
	return found
}

func (r *recalled) add(n int64) {
	i, _ := slices.BinarySearch(r.numbers, n)
	r.numbers = slices.Insert(r.numbers, i, n)
}

// Evicted is a producer that might resend but was evicted to make space for others.
type Evicted struct {
	Producer message.ProducerID
	Stored   bool // the store has numbers for it
}

// NewProducers returns an audit of maxProducers producers with depth numbers each.
func NewProducers(maxProducers, depth int) *Producers {
	return &Producers{depth: depth, max: max(1, maxProducers),
		known: map[message.ProducerID]*producerState{}}
}

// Depth returns the minimum size of a producer's window.
func (p *Producers) Depth() int { return p.depth }

// Numbered reports whether an id has a producer sequence number.
func Numbered(id message.MessageID) bool { return id.Text == "" && id.Sequence >= 0 }

// Seen records a message's number and reports whether it was already there. mayResend marks the
// producer as one that may resend, and isNew reports that it was not marked before.
func (p *Producers) Seen(id message.MessageID, mayResend bool) (was, isNew bool) {
	if !Numbered(id) {
		return false, false
	}
	w := p.last
	if w == nil || w.producer != id.Producer {
		if w = p.known[id.Producer]; w == nil {
			w = &producerState{producer: id.Producer, used: message.NewSequenceWindow(p.depth),
				first: id.Sequence}
			p.known[id.Producer] = w
		}
		p.last = w
	}
	was = w.recalled.has(id.Sequence) || w.used.Add(id.Sequence)
	switch {
	case w.recalled == nil || was:
	case w.used.Passed(id.Sequence): // it had been consumed, and is now queued again
		w.recalled.add(id.Sequence)
	default: // the resends are over, and the window moves on
		w.recalled = nil
	}
	if mayResend || w.in == &p.resenders {
		return was, p.use(w, &p.resenders)
	}
	p.use(w, &p.others)
	return was, false
}

// Has reports whether a number is recorded, without recording it.
func (p *Producers) Has(id message.MessageID) bool {
	w := p.known[id.Producer]
	return w != nil && Numbered(id) && (w.used.Has(id.Sequence) || w.recalled.has(id.Sequence))
}

// MayHave reports whether a failover producer has used a number here, or may have before its window
// has moved on.
func (p *Producers) MayHave(id message.MessageID) bool {
	w := p.known[id.Producer]
	if w == nil || !w.failover || !Numbered(id) {
		return false
	}
	mayHavePassed := w.first > 0 && id.Sequence >= w.first && w.used.Passed(id.Sequence)
	return mayHavePassed || w.used.Has(id.Sequence)
}

// Forgot reports whether a number is below its producer's window, and Recall has not been called
// since the window last moved.
func (p *Producers) Forgot(id message.MessageID) bool {
	w := p.last
	if w == nil || w.producer != id.Producer {
		w = p.known[id.Producer]
	}
	return w != nil && w.recalled == nil && Numbered(id) && w.used.Passed(id.Sequence)
}

// Recall gives the audit the forgotten numbers of a producer's queued messages, in any order. It
// takes ownership of them, and keeps them until the producer sends a new message.
func (p *Producers) Recall(producer message.ProducerID, numbers []int64) {
	if w := p.known[producer]; w != nil {
		slices.Sort(numbers)
		w.recalled = &recalled{slices.Compact(numbers)}
	}
}

// MarkForwarded records that a message was passed to a bridge. This is kept only for failover
// producers, which may have sent the same message to another broker too.
func (p *Producers) MarkForwarded(id message.MessageID) {
	w := p.last
	if w == nil || w.producer != id.Producer {
		w = p.known[id.Producer]
	}
	if w == nil || !w.failover || !Numbered(id) {
		return
	}
	if w.forwarded == nil {
		w.forwarded = message.NewSequenceWindow(p.depth)
	}
	w.forwarded.Add(id.Sequence)
}

// WasForwarded reports whether MarkForwarded has recorded the message.
func (p *Producers) WasForwarded(id message.MessageID) bool {
	w := p.known[id.Producer]
	return w != nil && w.forwarded != nil && w.forwarded.Has(id.Sequence)
}

// Restored reports whether some of a producer's numbers predate this broker run.
func (p *Producers) Restored(producer message.ProducerID) bool {
	w := p.known[producer]
	return w != nil && w.restored
}

// Restore merges a producer's stored window into the audit, which takes ownership of used. The
// producer becomes the least recently used of those that may resend, or is evicted at once if that
// list is full and Keeps does not object. Restore reports whether it was added to that list.
func (p *Producers) Restore(producer message.ProducerID,
	used *message.SequenceWindow) (isNew bool) {
	w := p.known[producer]
	switch {
	case w != nil && w.in == &p.resenders:
		w.used.Join(used)
		w.stored, w.restored = true, true
		return false
	case p.resenders.Len() >= p.max && !p.keeps(producer):
		p.evicted = append(p.evicted, Evicted{producer, true})
		return false
	case w == nil:
		w = &producerState{producer: producer, used: used.Fit(p.depth)}
		p.known[producer] = w
	default:
		w.used.Join(used)
	}
	p.move(w, &p.resenders)
	p.resenders.MoveToFront(w.at)
	w.stored, w.restored = true, true
	return true
}

// MarkStored records that the latest number of a producer that may resend is being stored.
func (p *Producers) MarkStored(producer message.ProducerID) {
	if w := p.known[producer]; w != nil && w.in == &p.resenders {
		w.stored = true
	}
}

// IsStored reports whether MarkStored or Restore was called for a producer.
func (p *Producers) IsStored(producer message.ProducerID) bool {
	w := p.known[producer]
	return w != nil && w.stored
}

// Release records that a producer will not resend, and reports whether it has stored numbers, which
// can now be deleted. Its window stays in memory.
func (p *Producers) Release(producer message.ProducerID) (stored bool) {
	w := p.known[producer]
	if w == nil || w.in != &p.resenders {
		return false
	}
	stored, w.stored = w.stored, false
	p.use(w, &p.others)
	return stored
}

// Resenders iterates over the producers that may resend.
func (p *Producers) Resenders() iter.Seq[message.ProducerID] {
	return func(yield func(message.ProducerID) bool) {
		for e := p.resenders.Front(); e != nil; e = e.Next() {
			if !yield(e.Value.(*producerState).producer) {
				return
			}
		}
	}
}

// ResenderCount returns the number of producers that may resend.
func (p *Producers) ResenderCount() int { return p.resenders.Len() }

// TakeEvicted returns the evictions since its last call.
func (p *Producers) TakeEvicted() []Evicted {
	out := p.evicted
	p.evicted = nil
	return out
}

// use makes a producer the most recently used of a list, and reports whether it is new there.
func (p *Producers) use(w *producerState, l *list.List) (isNew bool) {
	if w.in == l {
		l.MoveToBack(w.at)
		return false
	}
	p.move(w, l)
	p.trim(l)
	return true
}

// move puts a producer at the end of another list.
func (p *Producers) move(w *producerState, l *list.List) {
	if w.in != nil {
		w.in.Remove(w.at)
	}
	w.in = l
	w.at = l.PushBack(w)
	w.failover = w.failover || l == &p.resenders
}

// trimLooks is how many producers a new one examines for eviction. A list that has grown beyond its
// limit shrinks step by step.
const trimLooks = 8

// trim evicts the least recently used producers of a list that has just got a new one.
func (p *Producers) trim(l *list.List) {
	newest := l.Back()
	for range trimLooks {
		if l.Len() <= p.max {
			return
		}
		w := l.Front().Value.(*producerState)
		if l == &p.resenders && p.keeps(w.producer) {
			l.MoveBefore(w.at, newest)
			continue
		}
		l.Remove(w.at)
		p.evict(w)
	}
}

func (p *Producers) keeps(producer message.ProducerID) bool {
	return p.Keeps != nil && p.Keeps(producer)
}

func (p *Producers) evict(w *producerState) {
	delete(p.known, w.producer)
	p.last = nil
	if w.in == &p.resenders {
		p.evicted = append(p.evicted, Evicted{w.producer, w.stored})
	}
}
