package sim

import (
	"slices"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// TailSpec describes a watcher.
type TailSpec struct {
	From     message.Destination
	Selector string
	Stalled  bool // it acknowledges nothing until Tail.Resume
}

// Tail is an application that watches messages, as hopwire tail does.
type Tail struct {
	Seen    []*message.MessageDispatch
	Skipped int64
	Refusal error

	s       *Consumer
	spec    TailSpec
	acked   int
	process *process      // of the broker that has accepted it
	since   time.Duration // when it learnt of that
}

// Tail opens a watcher. The client must be connected.
func (c *Client) Tail(spec TailSpec) *Tail {
	c.numbers++
	id := message.ConsumerID{Connection: c.id, Session: 1, Value: c.numbers}
	t := &Tail{spec: spec}
	t.s = &Consumer{c: c, id: id, spec: ConsumerSpec{From: spec.From}, tail: t}
	c.consumers[id] = t.s
	c.order = append(c.order, t.s)
	c.w.tails = append(c.w.tails, t)
	process := c.node.process
	c.request(&message.ConsumerInfo{ID: id, Destination: spec.From, Selector: spec.Selector,
		Browser: true, DestinationOptions: consumer.WatchOption}, func(err error) {
		t.Refusal = err
		if err == nil {
			t.process = process
			t.since = c.w.now
		}
	})
	return t
}

// Client returns the watcher's application.
func (t *Tail) Client() *Client { return t.s.c }

func (t *Tail) onDispatch(d *message.MessageDispatch) {
	if d.Message == nil {
		t.Skipped += int64(d.RedeliveryCounter)
		return
	}
	t.Seen = append(t.Seen, d)
	c := t.s.c
	if h := c.w.ledger.sends[d.Message.ID]; h != nil && h.RolledBack {
		c.w.note("%s is shown %s, which was rolled back", c.name, h.ID)
	}
	if !t.covers(d.Destination) {
		c.w.note("%s watches %s, and is shown a message of %s", c.name, t.spec.From, d.Destination)
	}
	if !t.spec.Stalled {
		t.Resume()
	}
}

func (t *Tail) covers(d message.Destination) bool {
	return policy.List(t.spec.From.Split()).Matches(d)
}

// Resume acknowledges all that the watcher has seen, and from now on each message.
func (t *Tail) Resume() {
	t.spec.Stalled = false
	if n := len(t.Seen) - t.acked; n > 0 && !t.s.closed {
		t.acked += n
		t.s.c.send(&message.MessageAck{Consumer: t.s.id, Destination: t.spec.From,
			Type: message.StandardAck, Count: int32(n)})
	}
}

// Missed returns a delivery from a queue of the watcher's broker that proves that the watcher has
// missed a message without being told, or nil.
func (t *Tail) Missed() *Delivery {
	c := t.s.c
	unbroken := !t.s.closed && t.process != nil && t.process == c.node.process
	wantsAll := t.spec.Selector == "" && c.User == ""
	if !unbroken || !wantsAll || t.spec.Stalled || t.Skipped > 0 {
		return nil
	}
	seen := map[historyKey]bool{}
	for _, d := range t.Seen {
		seen[historyKey{d.Message.ID, d.Destination}] = true
	}
	for _, sent := range c.w.ledger.Order {
		for _, h := range append([]*History{sent}, sent.Copies...) {
			due := sent.Sent > t.since && h.Dest.IsQueue() && t.covers(h.Dest)
			if !due || seen[historyKey{h.ID, h.Dest}] {
				continue
			}
			for _, d := range h.Deliveries {
				if d.Node == c.node && d.At < c.w.now-tailLatency {
					return d
				}
			}
		}
	}
	return nil
}

// tailLatency is far more than a message takes to reach a watcher.
const tailLatency = time.Second

// Tails returns all watchers that were ever opened.
func (w *World) Tails() []*Tail { return w.tails }

func (w *World) isTail(id message.ConsumerID) bool {
	return slices.ContainsFunc(w.tails, func(t *Tail) bool { return t.s.id == id })
}
