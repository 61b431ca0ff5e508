package consumer

import (
	"slices"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

// The end-of-browse marker reports in its RedeliveryCounter whether maxBrowsePageSize has cut the
// result. Hopwire's client reads this; other clients ignore the field.
const (
	BrowseCut      = 1 // more messages match
	BrowseMaybeCut = 2 // none of the next BrowseLookahead entries matches, but more follow
)

// BrowseLookahead is how many entries a browser at its limit searches for one more match.
const BrowseLookahead = 1000

// BrowseSlice is how many entries a browser examines before it yields the loop.
const BrowseSlice = 1000

// browser iterates over the queues of a queue browser, as fast as its prefetch allows. It takes no
// entries, so others may consume a message after it has been browsed.
//
// A message counts against the ReadBudget from its read until it has been written to the socket.
type browser struct {
	c       *Consumer
	queues  []*dest.Destination // queues[0] is being browsed
	counted []*dest.Destination // the queues whose BrowserCount includes this browser
	view    *queue.Browser
	next    []*queue.Entry // entries to send before more are taken from view
	sent    int
	limit   int   // the most messages to send; 0 for no limit
	beyond  int   // entries examined since the limit was reached
	cut     int32 // 0, BrowseCut or BrowseMaybeCut, for the end-of-browse marker
	pulls   int   // the unanswered pulls of a browser with prefetch 0
	reading bool
	yielded bool
	done    bool

	paged    bool      // next was read from the store, and counts against the ReadBudget
	unsent   int64     // bytes in the ReadBudget that the current run has sent
	blocked  bool      // the next message is found, but the client has no room for it
	wait     *ReadWait // set while the browser waits for the ReadBudget
	admitted bool      // the ReadBudget has just given the browser its turn
}

func (c *Consumer) startBrowser() {
	m := c.m
	b := &browser{c: c, limit: m.dests.Policies().Find(c.members[0]).MaxBrowsePageSize}
	c.browser = b
	m.browsers = append(m.browsers, b)
	if b.adaptToDrain() {
		b.run()
		return
	}
	for _, name := range c.members {
		if name.IsPattern() {
			for _, d := range m.dests.Candidates(name) {
				if d.Queue != nil && c.wildcardMatches(d.Name) {
					b.queues = append(b.queues, d)
				}
			}
			continue
		}
		if name.IsAdvisory() || !c.conn.Permissions.MayAutoCreate(name) {
			continue
		}
		if d := m.dests.Get(name); d.Queue != nil {
			b.queues, b.counted = append(b.queues, d), append(b.counted, d)
			d.CountBrowser(1)
		}
	}
	b.run()
}

func (b *browser) stop() {
	b.done = true
	b.dropNext()
	b.c.m.reads.Cancel(b.wait)
	lists.Remove(&b.c.m.browsers, b)
	for _, d := range b.counted {
		d.CountBrowser(-1)
	}
	b.counted = nil
}

// pull sends one more message, or repeats the end marker.
func (b *browser) pull() {
	if b.done {
		b.sendEnd()
		return
	}
	b.pulls++
	b.run()
}

func (b *browser) sendEnd() {
	b.dropNext()
	b.done, b.queues, b.view = true, nil, nil
	b.c.conn.Out.Send(&message.MessageDispatch{Consumer: b.c.info.ID, RedeliveryCounter: b.cut})
}

func (b *browser) hasCapacity() bool {
	if b.c.topicPrefetch == 0 {
		return b.pulls > 0 && b.c.socketHasRoom()
	}
	return b.c.topicInFlight < b.c.topicPrefetch && b.c.socketHasRoom()
}

// run sends messages until the browser has no capacity, needs a read or memory, or is done.
func (b *browser) run() {
	if b.blocked && !b.hasCapacity() {
		return
	}
	b.blocked = false
	defer b.freeWhenSent()
	for n := 0; !b.done && !b.reading && !b.blocked && b.wait == nil; n++ {
		switch {
		case n >= BrowseSlice:
			b.yield()
			return
		case len(b.queues) == 0:
			b.sendEnd()
		case len(b.next) > 0:
			b.offerNext()
		default:
			n += b.advance()
		}
	}
}

// offerNext sends or skips next[0], unless the browser must wait or has reached its limit.
func (b *browser) offerNext() {
	e, reads := b.next[0], &b.c.m.reads
	atLimit := b.isAtLimit()
	if atLimit {
		if b.beyond == BrowseLookahead {
			b.cut = BrowseMaybeCut
			b.sendEnd()
			return
		}
		b.beyond++
	}
	switch {
	case !b.wants(e):
		b.pop()
	case atLimit:
		b.cut = BrowseCut
		b.sendEnd()
	case !b.hasCapacity():
		b.blocked = true
		if !b.paged {
			b.putBack() // the queue may evict the entry meanwhile
		}
		reads.wake()
	case b.paged || b.takeTurn():
		b.pop()
		b.send(e)
	default:
		b.putBack()
	}
}

func (b *browser) send(e *queue.Entry) {
	c, size := b.c, e.Message.Size()
	if out, ok := c.conn.Out.(conn.Converter); ok {
		size = out.ConvertedBytes(e.Message)
	}
	c.m.reads.Add(size)
	b.unsent += size
	b.sent++
	if c.topicPrefetch == 0 {
		b.pulls--
	} else {
		c.topicInFlight++
	}
	from := b.queues[0].Name
	c.conn.Deliver(c.info.ID, from, c.withDeliveryID(e.Message, from), e.RedeliveryCount())
}

// freeWhenSent frees the ReadBudget of the messages just sent, once they are written to the socket.
func (b *browser) freeWhenSent() {
	bytes, reads := b.unsent, &b.c.m.reads
	if bytes == 0 {
		return
	}
	b.unsent = 0
	if out, ok := b.c.conn.Out.(conn.Buffered); ok {
		out.WhenSent(func() { reads.Add(-bytes) })
	} else {
		reads.Add(-bytes)
	}
}

// takeTurn reports whether the browser may take more memory. If not, it waits in the ReadBudget.
func (b *browser) takeTurn() bool {
	reads := &b.c.m.reads
	if b.admitted && !reads.full() || reads.isFree() {
		return true
	}
	b.wait = reads.Wait(func() {
		b.wait, b.admitted = nil, true
		b.run()
		b.admitted = false
	})
	return false
}

func (b *browser) pop() {
	if b.paged {
		b.c.m.reads.Add(-b.next[0].Message.Size())
	}
	b.next[0], b.next = nil, b.next[1:]
}

func (b *browser) dropNext() {
	for len(b.next) > 0 {
		b.pop()
	}
}

// putBack drops the entries in next to free their memory. The view will find them again.
func (b *browser) putBack() {
	if len(b.next) > 0 {
		b.view.Rewind(b.next[0].Seq)
		b.dropNext()
	}
}

// wants reports whether the browser shows an entry. It hides expired entries, those that an open
// transaction has sent or acknowledged, and those of a durable subscription that the user may not
// read.
func (b *browser) wants(e *queue.Entry) bool {
	if b.queues[0].Durable != nil && !b.c.mayRead(e) {
		return false
	}
	_, inTransaction := e.Owner.(dest.Transaction)
	return !inTransaction && e.Tx == nil && !e.Message.Expired(b.c.m.rt.Wall()) &&
		b.c.Decide(e.Message, e.RedeliveryCount()).Outcome == message.Deliver
}

// advance fetches the next entry, starts a read, or moves on to the next queue. It returns the
// work of a search in the queue's indexes, counted in entries.
func (b *browser) advance() (work int) {
	d := b.queues[0]
	if b.view == nil {
		b.view = d.Queue.Browse()
		b.view.Select(b.c)
	}
	if b.isAtLimit() { // BrowseLookahead also counts the entries that do not match
		b.view.Select(nil)
	}
	work, isComplete := b.view.Skip()
	if !isComplete {
		return work
	}
	switch e, from, to := b.view.Next(); {
	case e != nil:
		b.next, b.paged = append(b.next, e), false
	case to == 0:
		b.queues, b.view = b.queues[1:], nil
	case b.takeTurn():
		b.read(d, from, to)
	}
	return work
}

func (b *browser) isAtLimit() bool { return b.limit > 0 && b.sent >= b.limit }

func (b *browser) yield() {
	if b.yielded {
		return
	}
	b.yielded = true
	b.c.m.rt.Soon(func() {
		b.yielded = false
		b.run()
	})
}

func (b *browser) read(d *dest.Destination, from, to uint64) {
	b.reading = true
	view, reads := b.view, &b.c.m.reads
	reads.setReading(true)
	b.c.m.dests.Temp.WhenHandedOver(func() {
		d.ReadStored(from, to, func(page []*queue.Entry, next uint64) {
			reads.setReading(false)
			if b.done || b.view != view {
				return
			}
			b.reading = false
			if next == from {
				next = to // skip what cannot be read
			}
			b.view.Advance(next)
			b.view.Index(from, page)
			b.next, b.paged = page, true
			for _, e := range page {
				reads.Add(e.Message.Size())
			}
			b.run()
		})
	})
}

func (b *browser) forget(d *dest.Destination) {
	i := slices.Index(b.queues, d)
	if i < 0 {
		return
	}
	b.queues = slices.Delete(b.queues, i, i+1)
	if i == 0 {
		b.dropNext()
		b.view, b.reading, b.blocked = nil, false, false
	}
	b.run()
}
