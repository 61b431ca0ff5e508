package mqtt

import "hopwire/internal/domain/message"

// maxHeldBytes limits the packets that wait behind a SUBSCRIBE, by Message.Size.
const maxHeldBytes = 256 << 10

// held is a SUBSCRIBE that waits while a spoke fetches retained messages from its hub, and the
// packets that have followed it. So the subscription begins with the retained messages, as on a
// single broker. If the wait ends early, it gets them when they arrive.
type held struct {
	frames []message.Command
	bytes  int64
	waits  int
}

// executeOrHold executes a packet of a session now, or in order after the held ones.
func (c *connection) executeOrHold(frame message.Command) {
	if _, isAck := frame.(*ackPacket); isAck {
		c.execute(frame)
		return
	}
	if p, ok := frame.(*subscribePacket); ok && p.kind == subscribe {
		c.awaitRetained(p)
	}
	h := c.held
	if h == nil {
		c.execute(frame)
		return
	}
	h.frames, h.bytes = append(h.frames, frame), h.bytes+heldSize(frame)
	if _, leaves := frame.(*disconnectPacket); leaves || h.bytes > maxHeldBytes {
		c.executeHeld()
	}
}

func heldSize(frame message.Command) int64 {
	size := int64(1 << 10)
	switch f := frame.(type) {
	case *message.Message:
		return f.Size()
	case *publishPacket:
		if f.message != nil {
			return f.message.Size()
		}
	case *subscribePacket:
		for _, q := range f.requests {
			size += int64(len(q.Filter))
		}
	}
	return size
}

func (c *connection) awaitRetained(p *subscribePacket) {
	var topics []message.Destination
	for _, q := range p.requests {
		_, shared := cutShare(q.Filter)
		if !shared && q.retained != retainedNever && len(q.Filter) <= maxName && validFilter(q.Filter) {
			topics = append(topics, c.destination(q.Filter))
		}
	}
	h := c.held
	if h == nil {
		h = &held{}
	}
	waits := c.client.Core.AwaitRetained(topics, func() {
		h.waits--
		if h.waits == 0 && c.held == h {
			c.executeHeld()
		}
	})
	if waits {
		c.held = h
		h.waits++
	}
}

// executeHeld ends the wait, if there is one.
func (c *connection) executeHeld() {
	h := c.held
	if h == nil {
		return
	}
	c.held = nil
	for _, frame := range h.frames {
		if !c.closing {
			c.execute(frame)
		}
	}
}
