package consumer

import (
	"slices"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
)

// An expendable consumer collects topic messages for a client that may never return, such as an
// HTTP client that ignores its cookie. It may use memory that nobody else needs. Before its backlog
// would be spilled or would block a producer, its connection is closed.

type expendables struct {
	list    []*Consumer // oldest first
	listens bool        // keepProducersGoing has been added to Events.Enqueued
}

// SetExpendable sets whether a connection's present consumers are closed when their backlogs'
// memory is needed. It returns false if one of them is already being closed.
func (m *Manager) SetExpendable(of *conn.Conn, on bool) bool {
	x := &m.expendables
	if !x.listens {
		x.listens = true
		m.dests.Events.Enqueued.Add(m.keepProducersGoing)
	}
	for _, c := range m.Of(of) {
		if c.slow.aborting {
			return false
		}
		lists.Remove(&x.list, c)
		if on {
			x.list = append(x.list, c)
		}
	}
	return true
}

// keepProducersGoing drops the backlogs of expendable consumers while a destination's memory is
// full. It acts at once, because the next message may come in the same event.
func (m *Manager) keepProducersGoing(e dest.Enqueued) {
	for _, c := range m.expendables.list {
		if !e.Dest.MemoryFull() {
			return
		}
		if m.dests.Memory.Beyond(0) || slices.Contains(c.topics, e.Dest) {
			c.giveUp()
		}
	}
}

// ShedExpendable drops the oldest consumers of SetExpendable while memory is short. Call it after
// evicting durable messages, which loses nothing, and before writing to the temp store.
func (m *Manager) ShedExpendable() {
	for _, c := range m.expendables.list {
		if !m.dests.Temp.MemoryShort() {
			return
		}
		c.giveUp()
	}
}

// giveUp frees the consumer's backlog at once, if it has one. The connection is closed in a later
// event, because the caller may be in the middle of a send.
func (c *Consumer) giveUp() {
	if c.backlog.Len() == 0 {
		return
	}
	c.backlog.Clear()
	c.slow.aborting = true
	c.m.dests.SpaceFreed()
	c.m.rt.Soon(func() {
		c.conn.CloseFor(message.SlowConsumer, "memory is short, and the HTTP client for which it keeps "+
			c.info.Destination.String()+" has not returned its cookie; let the client keep cookies,"+
			" or add clientId or oneShot=true to its requests")
	})
}
