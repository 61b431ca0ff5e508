package dest

import (
	"iter"
	"maps"
	"slices"

	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
)

// A new subscriber gets paged-out retained messages a few at a time, so that it needs little
// memory. No newer message of a topic may overtake them. A send to such a topic therefore starts
// the read at once, and is blocked by flow control until the subscribers have the retained message.
// In a transaction, the commit waits instead.

// feedCount is how many retained messages are read for a subscriber at a time.
const feedCount = 16

// RetainedFeed has the paged-out retained messages that one subscriber has yet to get.
type RetainedFeed struct {
	// OnRead is called when all reads that have begun have ended.
	OnRead  func()
	unread  lists.FIFO[*owedMessage]
	reading int
}

// owedMessage is a topic's retained message that one subscriber has yet to get.
type owedMessage struct {
	feed   *RetainedFeed
	target Target
	give   func(*message.Message) // nil once the read has begun, or the feed is cancelled
}

// owedMessages has the owedMessage values of one topic.
type owedMessages struct {
	unread map[*owedMessage]int // with the order of their addition
	added  int
	open   int // those that are unread or being read
	// isUrgent means that a send waits, so further reads must begin at once.
	isUrgent bool
	waits    []func() // see Registry.AwaitRetained
}

// Add arranges that give is called with the whole of a paged-out message, or with nil if that
// message is replaced, is cleared or expires first.
func (f *RetainedFeed) Add(t Target, give func(*message.Message)) {
	r := t.Dest.r
	if r.owed == nil {
		r.owed = map[*Destination]*owedMessages{}
	}
	if r.owed[t.Dest] == nil {
		r.owed[t.Dest] = &owedMessages{unread: map[*owedMessage]int{}}
	}
	all, o := r.owed[t.Dest], &owedMessage{feed: f, target: t, give: give}
	all.open++
	all.added++
	all.unread[o] = all.added
	if all.isUrgent {
		o.read()
	} else {
		f.unread.Push(o)
	}
}

// IsReading reports whether a read is in progress.
func (f *RetainedFeed) IsReading() bool { return f.reading > 0 }

// isOpen reports whether any message is unread or being read.
func (f *RetainedFeed) isOpen() bool { return f.reading > 0 || f.unread.Len() > 0 }

// ReadNext begins the next few reads. It returns false if none is left.
func (f *RetainedFeed) ReadNext() bool {
	for f.reading < feedCount && f.unread.Len() > 0 {
		f.unread.Pop().read()
	}
	return f.reading > 0
}

// Cancel drops the messages whose reads have not begun.
func (f *RetainedFeed) Cancel() {
	for f.unread.Len() > 0 {
		if o := f.unread.Pop(); o.give != nil {
			o.take()
			o.target.Dest.settleOwed()
		}
	}
}

// take removes o from the unread messages of its topic, and returns its function.
func (o *owedMessage) take() func(*message.Message) {
	give, d := o.give, o.target.Dest
	o.give = nil
	delete(d.r.owed[d].unread, o)
	return give
}

func (o *owedMessage) read() {
	if o.give == nil {
		return
	}
	give, f := o.take(), o.feed
	f.reading++
	o.target.PageIn(func(m *message.Message) {
		give(m)
		o.target.Dest.settleOwed()
		f.reading--
		if f.reading == 0 {
			f.OnRead()
		}
	})
}

func (d *Destination) settleOwed() {
	all := d.r.owed[d]
	all.open--
	if all.open > 0 {
		return
	}
	delete(d.r.owed, d)
	if all.isUrgent {
		d.r.SpaceFreed()
	}
	for _, f := range all.waits {
		d.r.rt.Soon(f)
	}
}

// OwesRetained reports whether a subscriber has yet to get the topic's paged-out retained message.
func (d *Destination) OwesRetained() bool { return len(d.r.owed) > 0 && d.r.owed[d] != nil }

// HurryRetained begins all reads for which OwesRetained is true, and calls SpaceFreed at their end.
func (d *Destination) HurryRetained() {
	all := d.r.owed[d]
	all.isUrgent = true
	byAge := func(x, y *owedMessage) int { return all.unread[x] - all.unread[y] }
	for _, o := range slices.SortedFunc(maps.Keys(all.unread), byAge) {
		o.read()
	}
}

// OwesRetained reports whether Destination.OwesRetained is true for any topic.
func (r *Registry) OwesRetained() bool { return len(r.owed) > 0 }

// AwaitRetained reports whether a message to one of some destinations could overtake a paged-out
// retained message. If so, it begins all those reads, and calls retry when one topic's have ended.
func (r *Registry) AwaitRetained(sentTo iter.Seq[message.Destination], retry func()) bool {
	var last *owedMessages
	for to := range sentTo {
		for _, name := range r.Expand(to) {
			if d := r.Find(name); d != nil && d.OwesRetained() {
				d.HurryRetained()
				last = r.owed[d]
			}
		}
	}
	if last != nil {
		last.waits = append(last.waits, retry)
	}
	return last != nil
}
