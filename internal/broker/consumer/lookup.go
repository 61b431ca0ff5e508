package consumer

import (
	"slices"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
)

// Find returns one consumer of a connection, or nil.
func (m *Manager) Find(c *conn.Conn, id message.ConsumerID) *Consumer {
	if set := m.sets[c]; set != nil {
		return set.byID[id]
	}
	return nil
}

// BrowsersOf returns the browsers of a queue, which are not among its Consumers.
func (m *Manager) BrowsersOf(d *dest.Destination) (list []*Consumer) {
	if d.BrowserCount == 0 {
		return nil
	}
	for _, b := range m.browsers {
		if slices.Contains(b.counted, d) {
			list = append(list, b.c)
		}
	}
	return list
}
