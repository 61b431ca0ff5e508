package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

// loadOf returns the figures that a list shows of a destination.
func (h *testBroker) loadOf(d message.Destination) inspect.Load {
	load := h.b.Details([]message.Destination{d})[0].Load
	h.run()
	return load
}

func (h *testBroker) wantWaiting(d message.Destination, want dest.Waiting) {
	h.t.Helper()
	got := h.loadOf(d).Waiting
	got.Oldest = got.Oldest.Round(time.Second)
	if got != want {
		h.t.Errorf("%s: %+v, want %+v", d, got, want)
	}
}

func TestTheOldestMessageIsDatedAfterARestart(t *testing.T) {
	q, topic := queueNamed("Q"), topicNamed("T")
	h := startedWithBacklog(t, q, 3)
	h.subscribe("a", "s", "T", nil).leave()
	h.publish("T", 4, 5)
	h = startBrokerAt(t, time.Hour, h.disk, nil)
	h.advance(time.Minute)
	h.connect("p2", "p2", "", nil).produce("p2", q, 1)

	for d, n := range map[message.Destination]int64{q: 4, topic: 2} {
		h.wantWaiting(d, dest.Waiting{Messages: n, Oldest: time.Minute, OldestAtLeast: true})
		h.wantWaiting(d, dest.Waiting{Messages: n, Oldest: time.Hour + time.Minute})
	}
	if n := h.b.dests.Find(q).Queue.PagedOut(); n != 3 {
		t.Errorf("%d messages are only in the store, want 3", n)
	}
}

func TestTheOldestMessageKeepsItsDateWhenItLeavesMemory(t *testing.T) {
	q := queueNamed("Q")
	h := startedWithBacklog(t, q, 2)
	h.advance(time.Minute)
	h.connect("p2", "p2", "", nil).produce("p2", q, 1)
	d := h.b.dests.Find(q)
	d.Usage.Add(-d.Queue.Evict(0, 0))
	if d.Queue.Resident() != 0 {
		t.Fatal("the messages are still in memory")
	}
	h.wantWaiting(q, dest.Waiting{Messages: 3, Oldest: time.Minute})

	c := h.connect("c", "c", "", nil)
	id := c.consumeWith("c", q, 1, "")
	for range 2 {
		c.ackFirst(id, q)
		c.delivered = c.delivered[1:]
	}
	h.advance(time.Second)
	h.wantWaiting(q, dest.Waiting{Messages: 1, Oldest: time.Second})
}

func TestATopicsBacklogIsThatOfItsSubscribers(t *testing.T) {
	h := startBroker(t, nil, nil)
	busy, calm := topicNamed("T.busy"), topicNamed("T.calm")
	h.subscribe("a", "s", "T.busy", nil).leave()
	h.subscribe("b", "s", "T.>", nil).leave()
	h.connect("c", "c", "", nil).consumeWith("c", busy, 1, "")
	h.publish("T.busy", 1, 9)
	h.publish("T.calm", 10, 10)
	h.advance(time.Minute)
	// The non-durable subscriber has one message in flight.
	h.wantWaiting(busy, dest.Waiting{Messages: 9 + 9 + 8, Oldest: time.Minute})
	h.wantWaiting(calm, dest.Waiting{Messages: 1, Oldest: time.Minute})
}

func TestRatesFollowTheTrafficAndEndWithIt(t *testing.T) {
	h := startBroker(t, nil, nil)
	topic := topicNamed("T")
	reader := h.subscribe("a", "s", "T", nil)
	h.publish("T", 1, 6)
	reader.ackAll()
	flows := func() []inspect.Flow {
		return []inspect.Flow{h.loadOf(topic).Flow, h.b.Subscriptions()[0].Load.Flow}
	}
	for _, got := range flows() {
		if got != (inspect.Flow{InPerSecond: 6, OutPerSecond: 6}) {
			t.Errorf("after a burst of 6: %+v", got)
		}
	}
	if c := h.b.Clients()[0]; c.Sent != 0 || c.Delivered != 6 || c.OutPerSecond != 6 {
		t.Errorf("the subscriber's connection: %+v", c)
	}
	h.advance(time.Minute)
	for _, got := range flows() {
		if got != (inspect.Flow{}) {
			t.Errorf("a minute later: %+v", got)
		}
	}
}
