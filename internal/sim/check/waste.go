package check

import (
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// The kinds of violation that Extras.Thrifty adds.
const (
	Wasteful Kind = "wasteful" // messages crossed more links than their consumers needed
	Starved  Kind = "starved"  // a free consumer waited although the network had work for it
)

const (
	// maxWait is how long a free consumer may wait beside a backlog.
	maxWait = 2 * time.Second
	// crossingsPerHop is how often a message may cross on average, for each hop that it may need.
	crossingsPerHop = 1.2
	// spareMessages is how many messages each application may draw in vain, however few there are.
	spareMessages = 2
)

// wasteChecker verifies that a network without faults brings work to free consumers, soon and
// without detours, and that each message group is handled in order. It assumes one queue without
// selectors.
type wasteChecker struct {
	baseChecker
	hops      int
	crossings int
	waiting   map[string]time.Duration // since when each application has been free beside work
	lastOf    map[string]message.MessageID
}

func newWasteChecker(x baseChecker, hops int) *wasteChecker {
	return &wasteChecker{baseChecker: x, hops: hops, waiting: map[string]time.Duration{},
		lastOf: map[string]message.MessageID{}}
}

func (c *wasteChecker) crossed(sim.Crossing) {
	if !c.settling {
		c.crossings++
	}
}

func (c *wasteChecker) delivered(d *sim.Delivery) {
	delete(c.waiting, d.Client)
	h := d.History
	if h.Group == "" || c.settling {
		return
	}
	if last := c.lastOf[h.Group]; last.Producer == h.ID.Producer && last.Sequence > h.ID.Sequence {
		c.violate(Disorder, "in group %s, after number %d came %s", h.Group, last.Sequence, h)
	}
	c.lastOf[h.Group] = h.ID
}

func (c *wasteChecker) poll() {
	if c.settling {
		return
	}
	waiting := map[string]time.Duration{}
	jobs := c.openJobs()
	for _, s := range c.w.Consumers() {
		if jobs <= 0 || !s.Free() {
			continue
		}
		name := s.Client().Name()
		since, known := c.waiting[name]
		if !known {
			since = c.w.Now()
		}
		waiting[name] = since
		if c.w.Now()-since > maxWait {
			c.violate(Starved, "%s on %s has been free since %.3fs, and jobs wait: %d", name,
				s.Client().Node().Name(), since.Seconds(), jobs)
		}
	}
	c.waiting = waiting
}

// openJobs returns the number of messages that any free consumer could work on. A message of a
// group does not count, because it may have to wait for the one before it.
func (c *wasteChecker) openJobs() (n int) {
	for _, h := range c.w.Ledger().Order {
		if h.Confirmed && len(h.Deliveries) == 0 && h.Group == "" {
			n++
		}
	}
	for _, s := range c.w.Consumers() {
		n -= s.Reserved()
	}
	return n
}

func (c *wasteChecker) end() {
	messages, applications := c.w.Ledger().Order, map[string]bool{}
	for _, h := range messages {
		for _, d := range h.Deliveries {
			applications[d.Client] = true
		}
	}
	needed := crossingsPerHop*float64(len(messages)) + float64(spareMessages*len(applications))
	if float64(c.crossings) > needed*float64(c.hops) {
		c.violate(Wasteful, "%d messages have crossed %d times", len(messages), c.crossings)
	}
}
