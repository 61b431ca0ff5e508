package temps

import (
	"slices"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A failover client may have moved to another broker while its connection here still seems open.
// That connection would take replies until the inactivity monitor ends it. The client's consumer on
// another broker is evidence of a move, but no proof, because that consumer may be the dead one. So
// the broker asks the client for a keep-alive, and closes the connection only if nothing arrives.
// A living client that is closed by mistake reconnects, and keeps its temporary queue.

// The owner has ownerChecks periods to answer. A broker that stands still misses checks, not input.
const (
	ownerChecks      = 10
	ownerCheckPeriod = 100 * time.Millisecond
)

// inputWatcher is a conn.Outbox that can report whether the client has sent anything.
type inputWatcher interface{ WatchInput() (heard func() bool) }

// CheckOwner is called when a bridge's subscription has a new consumer of a destination. It closes
// the connection that owns the destination, if that client has moved to another broker.
func (t *Table) CheckOwner(d *dest.Destination, s *network.Subscription) {
	c := d.Temp.Owner
	if c == nil || t.checked[c] || c.ID != d.Name.TempOwner() || !c.FailsOver() {
		return
	}
	if input, ok := c.Out.(inputWatcher); ok && LeadsToOwner(s, d.Name) && t.isTrusted(s) {
		t.checked[c] = true
		heard := input.WatchInput()
		c.Out.Send(&message.KeepAliveInfo{ResponseRequired: true})
		t.awaitInput(c, heard, ownerChecks)
	}
}

// isTrusted reports whether the subscription's link is trusted. Anyone can read the owner's
// connection id in a ReplyTo, and can claim a neighbour's broker id, so the login must match too.
func (t *Table) isTrusted(s *network.Subscription) bool {
	return slices.ContainsFunc(t.channels.All(), func(l *channels.Link) bool {
		return l.Trusted && l.Peer == s.Peer && l.As == s.As
	})
}

func (t *Table) awaitInput(c *conn.Conn, heard func() bool, checksLeft int) {
	t.rt.After(ownerCheckPeriod, func() {
		switch {
		case c.Closed || heard():
			delete(t.checked, c)
		case checksLeft > 1:
			t.awaitInput(c, heard, checksLeft-1)
		default:
			delete(t.checked, c)
			c.Lost = true
			c.Close("replaced by a new connection of the same client on another broker")
		}
	})
}
