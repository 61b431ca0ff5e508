package converter

import "hopwire/internal/domain/message"

// task is a function among a Client's deferred commands.
type task struct {
	message.Header
	run func()
}

// Later calls f in order with the commands of Execute, at a time when the broker is not calling the
// Client. That may be at once. f may call the broker directly.
func (c *Client) Later(f func()) { c.Execute(&task{run: f}, nil) }

// HoldDeliveries asks the broker to deliver nothing more while on is true. It is for a Protocol
// that keeps deliveries back, where the Session's limit does not count them.
func (c *Client) HoldDeliveries(on bool) {
	if c.holding != on {
		c.holding = on
		if !on {
			c.Later(c.onRoom)
		}
	}
}

// Room implements conn.Outbox.
func (o outbox) Room() bool { return !o.c.holding && o.Session.Room() }

// OnRoom implements conn.Outbox.
func (o outbox) OnRoom(f func()) {
	o.c.onRoom = f
	o.Session.OnRoom(f)
}

// Stopper is a Protocol that tells its client when the broker stops.
type Stopper interface {
	// Stopping is called before the last output of the connection is sent, possibly more than once.
	Stopping()
}

// Finish implements conn.Outbox.
func (o outbox) Finish() {
	if s, ok := o.c.protocol.(Stopper); ok {
		s.Stopping()
	}
	o.Session.Finish()
}
