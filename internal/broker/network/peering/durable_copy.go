package peering

import (
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// copySlice is how many entries a copy examines before it yields the loop.
const copySlice = 1000

// durableCopy sends copies of a durable subscription's messages as a handover does, but browses the
// subscription, and so leaves it and its consumer alone. It implements roaming.Copier.
type durableCopy struct {
	p      *Peering
	from   *dest.Durable
	via    *roaming.Network
	path   []message.BrokerID
	to     message.ConsumerID
	wanted func(*message.Message) bool

	start               roaming.CopyPosition
	hasSent, hasRefused bool // since start; the links' lists or permissions refuse messages

	next     roaming.CopyPosition // the entries before it have been sent or left out
	ends     queue.Ends           // where each band ended when the round began
	band     int                  // the band that is being browsed
	view     *queue.Browser
	page     []*queue.Entry // entries from the store that are still to be sent
	isPaused bool           // a read or a later event will continue the round

	unconfirmed []uint64    // the sequences of the messages that are in flight, or have failed
	bytes       int64       // the size of the messages in flight
	done        func(error) // nil between rounds
}

// Copy implements sessions.Handovers.
func (p *Peering) Copy(from *dest.Durable, via *roaming.Network, path []message.BrokerID,
	id store.DestID, key int64, start roaming.CopyPosition,
	wanted func(*message.Message) bool) roaming.Copier {
	if !via.Forwards(path[0]) {
		path = p.forwardPath(path)
	}
	return &durableCopy{p: p, from: from, via: via, path: path, wanted: wanted,
		start: start, next: start,
		to: message.ConsumerID{Connection: ingress.SuccessorConnection, Session: key, Value: int64(id)}}
}

// Round implements roaming.Copier.
func (c *durableCopy) Round(done func(error)) {
	c.done = done
	c.ends = c.from.Dest.Queue.Ends()
	c.band = 0
	c.isPaused = true
	// Nobody may receive a message before its transaction is durable.
	c.p.journal.WhenAllDurable(func() { c.p.rt.Soon(c.resume) })
}

// Stop implements roaming.Copier.
func (c *durableCopy) Stop() { c.done = nil }

// Position implements roaming.Copier.
func (c *durableCopy) Position() roaming.CopyPosition {
	confirmed := c.next
	for _, seq := range c.unconfirmed {
		band := message.BandOf(seq)
		confirmed[band] = min(confirmed[band], seq)
	}
	return confirmed
}

func (c *durableCopy) resume() {
	c.isPaused = false
	c.run()
}

func (c *durableCopy) run() {
	for n := 0; c.done != nil && !c.isPaused && c.hasRoom(); n++ {
		switch {
		case c.from.Dest.Gone:
			c.end(message.Errorf(message.NotFound, "the durable subscription has been deleted"))
		case n == copySlice:
			c.isPaused = true
			c.p.rt.Soon(c.resume)
		case len(c.page) > 0:
			c.send(c.page[0])
			c.page = c.page[1:]
		case c.band < len(c.ends):
			c.advance()
		case len(c.unconfirmed) > 0:
			return
		case c.hasRefused && !c.hasSent:
			// The connector for this topic may not have linked yet. A copy that has sent nothing can
			// begin again without repeats.
			c.next = c.start
			c.end(roaming.ErrNoCarrier)
		default:
			c.end(nil)
		}
	}
}

func (c *durableCopy) hasRoom() bool {
	return len(c.unconfirmed) < handoverMessages && c.bytes < handoverBytes
}

// advance sends the next entry in memory, starts a read, or goes on to the next band.
func (c *durableCopy) advance() {
	first, end := max(c.next[c.band], message.BandStart(c.band)), c.ends[c.band]
	if c.view == nil {
		if first >= end {
			c.band++
			return
		}
		c.view = c.from.Dest.Queue.Browse()
		c.view.Between(first, end-1)
	}
	switch e, from, to := c.view.Next(); {
	case e != nil:
		c.send(e)
	case to > 0:
		c.read(from, to)
	default:
		c.view = nil
		c.next[c.band] = end
		c.band++
	}
}

func (c *durableCopy) read(from, to uint64) {
	c.isPaused = true
	c.from.Dest.ReadStored(from, to, func(page []*queue.Entry, next uint64) {
		if next == from {
			c.end(message.Errorf(message.Unavailable, "the store cannot be read"))
			return
		}
		c.view.Advance(next)
		c.page = page
		c.p.rt.Soon(c.resume)
	})
}

func (c *durableCopy) send(e *queue.Entry) {
	m, size, seq := e.Message, e.Message.Size(), e.Seq
	c.next[message.BandOf(seq)] = seq + 1
	if !c.wanted(m) || m.Expired(c.p.rt.Wall()) {
		return
	}
	if c.via.Refuses(c.path[0], m) != "" {
		c.hasRefused = true
		return
	}
	c.hasSent = true
	m = withTargetConsumer(c.from.Dest.WithFailureMark(e), c.to)
	m.RedeliveryCounter = max(1, e.RedeliveryCount())
	c.unconfirmed = append(c.unconfirmed, seq)
	c.bytes += size
	err := c.via.Carry(c.path, m, func(err error) {
		if err != nil {
			c.end(err)
			return
		}
		lists.Remove(&c.unconfirmed, seq)
		c.bytes -= size
		c.run()
	})
	if err != nil {
		c.end(err)
	}
}

func (c *durableCopy) end(err error) {
	if done := c.done; done != nil {
		c.done = nil
		done(err)
	}
}
