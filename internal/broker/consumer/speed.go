package consumer

import (
	"time"

	"hopwire/internal/broker/dest"
)

const (
	// idleGap is how long a consumer must be without work to count as having been idle.
	idleGap = 2 * time.Millisecond
	// speed.busy and speed.finished are halved whenever they exceed these, so old measurements fade.
	speedMemory  = time.Second
	speedSamples = 4
	// capacityScan is how many pending messages Capacity examines.
	capacityScan = 64
)

// speed measures how fast a consumer finishes queue messages while it has work. Bridges need that
// figure, and not the throughput, which would only reflect what they have sent.
type speed struct {
	working bool
	// measuring is false for the first message after an idle period. An application that waits in
	// receive() acknowledges that message at once, before it does the work.
	measuring bool
	since     time.Duration // when the work began, or was last measured
	busy      time.Duration
	finished  int64 // the messages finished in the time busy

	idleUntil time.Duration // when the consumer's last idle period ended
	recent    recentCount
}

// start records that the consumer has received a message, which the queue offered at offered. A
// wait for the broker's disk after that time does not count as idle.
func (s *speed) start(now, offered time.Duration) {
	if s.working {
		return
	}
	s.working = true
	if offered-s.since >= idleGap {
		s.measuring = false
		s.idleUntil = now
	}
	s.since = now
}

// advance records that the consumer has finished n messages, and whether it now waits for more.
func (s *speed) advance(now time.Duration, n int, idle bool) {
	if !s.working {
		return
	}
	s.recent.add(now, n)
	if s.measuring {
		s.busy, s.finished = s.busy+now-s.since, s.finished+int64(n)
		for s.busy > speedMemory && s.finished > speedSamples && s.finished%2 == 0 {
			s.busy, s.finished = s.busy/2, s.finished/2
		}
	}
	s.working, s.measuring, s.since = !idle, s.measuring || n > 0, now
}

// perHour returns the speed, which falls while the consumer is stalled.
func (s *speed) perHour(now time.Duration) int64 {
	busy := s.busy
	if s.working {
		busy += now - s.since
	}
	return int64(float64(s.finished) / max(busy, time.Millisecond).Hours())
}

// measure updates the consumer's speed after an acknowledgement or a request for messages.
func (c *Consumer) measure(finished int) {
	c.countFinished(finished)
	c.speed.advance(c.m.rt.Mono(), finished, c.window.Len() == 0 && c.window.Capacity() > 0)
}

// Capacity implements dest.Consumer.
func (c *Consumer) Capacity(d *dest.Destination) dest.Capacity {
	now := c.m.rt.Mono()
	k := dest.Capacity{Free: c.window.Capacity(), PerHour: c.speed.perHour(now),
		SlowStart: c.InSlowStart(), Asked: c.request == requested}
	k.Room = k.Free + 1
	if k.SlowStart {
		k.Excess = int(max(0, c.dispatched-c.slowStart.allowance(now)))
		// A new consumer gets a second spare message, because a bridge gives no spare credit to consumers
		// in slow start.
		allowed := c.slowStart.room(now, c.dispatched)
		k.Room = min(k.Room+1, int(allowed))
		k.ForJob = max(0, k.Room-int(max(0, allowed-c.slowStart.extraForJob(now))))
		k.Free = min(k.Free, k.Room)
		k.PerHour = 0
	}
	if i := c.cursorIndex(d); i >= 0 {
		found, pagedOut := c.cursors[i].HasPending(capacityScan)
		k.Dry = !found && !pagedOut
		// The next message waits only for answers from other brokers, and may be the only message that
		// this consumer takes.
		if k.SlowStart && c.cursors[i].AwaitsAnswer() {
			k.Room = 0
			k.Free = 0
		}
	}
	// A consumer that pulls without waiting has no capacity between two pulls.
	k.Starved = k.Dry && k.Room > 0 && (k.Free > 0 || c.window.Len() == 0)
	return k
}
