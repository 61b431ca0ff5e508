package sim

import (
	"fmt"
	"strconv"
	"time"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

// delayOf returns the AMQ_SCHEDULED_DELAY of a message, or 0.
func delayOf(m *message.Message) time.Duration {
	value, ok := m.Property(ingress.DelayProperty)
	if !ok {
		return 0
	}
	ms, _ := strconv.ParseInt(fmt.Sprint(value), 10, 64) // the broker refuses anything else
	return time.Duration(ms) * time.Millisecond
}

// Schedules reports whether the broker schedules the messages of its own clients.
func (n *Node) Schedules() bool { return n.options.Scheduler != nil }

// ClockJumps returns the sum of all jumps of the broker's wall clock, in either direction.
func (n *Node) ClockJumps() time.Duration { return n.jumps }
