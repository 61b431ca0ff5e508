package consumer

import (
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
)

// The end-of-browse marker reports in its RedeliveryCounter whether maxBrowsePageSize has cut the
// result. Hopwire's client reads this; other clients ignore the field.
const (
	BrowseCut      = 1 // more messages match
	BrowseMaybeCut = 2 // none of the next BrowseLookahead entries matches, but there are more
)

// BrowseLookahead is how many entries a browser examines after its limit for one more match.
const BrowseLookahead = 1000

// BrowseSlice is how many entries a browser examines before it yields the loop.
const BrowseSlice = 1000

// browser iterates over the queues of a queue browser, as fast as its prefetch allows. It takes no
// entries, so others may consume a message after it has been browsed.
type browser struct {
	c       *Consumer
	queues  []*dest.Destination // queues[0] is being browsed
	counted []*dest.Destination // whose BrowserCount includes it
	view    *queue.Browser
	next    []*queue.Entry // to be sent before the view continues
	sent    int
	limit   int   // 0 for none
	beyond  int   // entries examined since the limit was reached
	cut     int32 // for the end marker
	pulls   int   // outstanding, with prefetch 0
	reading bool
	yielded bool
	done    bool
}

func (c *Consumer) startBrowser() {
	m := c.m
	b := &browser{c: c, limit: m.dests.Policies().Find(c.members[0]).MaxBrowsePageSize}
	c.browser = b
	m.browsers = append(m.browsers, b)
	for _, name := range c.members {
		if name.IsPattern() {
			for d := range m.dests.Named() {
				if d.Queue != nil && c.wildcardMatches(d.Name) {
					b.queues = append(b.queues, d)
				}
			}
			continue
		}
		if name.IsAdvisory() || !c.conn.Rights.MayAutoCreate(name) {
			continue
		}
		if d := m.dests.Get(name); d.Queue != nil {
			b.queues, b.counted = append(b.queues, d), append(b.counted, d)
			d.BrowserCount++
			d.MarkUsed()
		}
	}
	b.run()
}

func (b *browser) stop() {
	b.done = true
	lists.Remove(&b.c.m.browsers, b)
	for _, d := range b.counted {
		d.BrowserCount--
		d.MarkUsed()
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
	b.done, b.queues, b.view, b.next = true, nil, nil, nil
	b.c.conn.Out.Send(&message.MessageDispatch{Consumer: b.c.info.ID, RedeliveryCounter: b.cut})
}

func (b *browser) hasCapacity() bool {
	if b.c.topicPrefetch == 0 {
		return b.pulls > 0 && b.c.socketHasRoom()
	}
	return b.c.topicInFlight < b.c.topicPrefetch && b.c.socketHasRoom()
}

// run sends messages until the browser has no capacity, needs a read, or is done.
func (b *browser) run() {
	for n := 0; !b.done && !b.reading; n++ {
		switch {
		case n == BrowseSlice:
			b.yield()
			return
		case len(b.queues) == 0:
			b.sendEnd()
		case len(b.next) > 0:
			if !b.offerNext() {
				return
			}
		default:
			b.advance()
		}
	}
}

// offerNext sends or skips next[0], and reports whether to continue.
func (b *browser) offerNext() bool {
	c, e := b.c, b.next[0]
	atLimit := b.limit > 0 && b.sent >= b.limit
	if atLimit {
		if b.beyond == BrowseLookahead {
			b.cut = BrowseMaybeCut
			b.sendEnd()
			return false
		}
		b.beyond++
	}
	switch {
	case !b.wants(e):
		b.next = b.next[1:]
		return true
	case atLimit:
		b.cut = BrowseCut
		b.sendEnd()
		return false
	case !b.hasCapacity():
		return false
	}
	b.next = b.next[1:]
	b.sent++
	if c.topicPrefetch == 0 {
		b.pulls--
	} else {
		c.topicInFlight++
	}
	c.conn.Deliver(c.info.ID, b.queues[0].Name, e.Message, e.RedeliveryCount())
	return true
}

// wants hides expired entries and those that an unfinished transaction has sent or acknowledged.
func (b *browser) wants(e *queue.Entry) bool {
	_, inTransaction := e.Owner.(dest.Transaction)
	return !inTransaction && e.Tx == nil && !e.Message.Expired(b.c.m.rt.Wall()) &&
		b.c.Decide(e.Message, e.RedeliveryCount()).Outcome == message.Deliver
}

// advance fetches the next entry, starts a read, or moves on to the next queue.
func (b *browser) advance() {
	d := b.queues[0]
	if b.view == nil {
		b.view = d.Queue.Browse()
	}
	switch e, from, to := b.view.Next(); {
	case e != nil:
		b.next = append(b.next[:0], e)
	case to > 0:
		b.read(d, from, to)
	default:
		b.queues, b.view = b.queues[1:], nil
	}
}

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
	view := b.view
	b.c.m.dests.Temp.WhenHandedOver(func() {
		d.ReadStored(from, to, func(page []*queue.Entry, next uint64) {
			if b.done || b.view != view {
				return
			}
			b.reading = false
			if next == from {
				next = to // skip what cannot be read
			}
			b.view.Advance(next)
			b.next = page
			b.run()
		})
	})
}

// forget skips a queue that has been removed.
func (b *browser) forget(d *dest.Destination) {
	i := slices.Index(b.queues, d)
	if i < 0 {
		return
	}
	b.queues = slices.Delete(b.queues, i, i+1)
	if i == 0 {
		b.view, b.next, b.reading = nil, nil, false
	}
	b.run()
}
