package broker

import (
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// A rejected message that no dead letter queue takes is dropped with the reason POISONED.
func TestPoisonWithoutDeadLetterQueueIsCounted(t *testing.T) {
	for name, d := range map[string]message.Destination{"a non-persistent message": queueNamed("q"),
		"a dead letter": queueNamed("ActiveMQ.DLQ")} {
		h := startBroker(t, nil, nil)
		c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
		id := c.consume("c", d)
		m := p.newMessage("p", d, 1)
		m.Persistent = d.Name != "q"
		p.do(m)
		c.ack(id, d, m.ID, message.PoisonAck, message.TransactionID{})
		at := h.b.dests.Find(d)
		if at.Queue.Len() != 0 || at.Reasons["POISONED"] != 1 || h.b.rt.Counts.Reasons["POISONED"] != 1 ||
			at.Reasons[message.NoConsumer] != 0 || h.b.rt.Counts.DeadLetters != 0 {
			t.Errorf("%s: %d left, reasons %v and %v", name, at.Queue.Len(), at.Reasons,
				h.b.rt.Counts.Reasons)
		}
		last := h.events[len(h.events)-1]
		if last.Kind != event.MessageDropped || last.Reason != "POISONED" {
			t.Errorf("%s: the last event is %+v", name, last)
		}
	}
}

// A topic without subscribers drops a dead letter like any other message.
func TestDeadLetterToTopicWithoutSubscribersIsCounted(t *testing.T) {
	dlt := topicNamed("DEAD.q")
	for name, subscribe := range map[string]func(*testBroker){
		"nobody": func(*testBroker) {}, "a consumer": func(h *testBroker) {
			h.connect("s", "s", "", nil).consume("s", dlt)
		}, "a durable": func(h *testBroker) { h.subscribe("s", "s", dlt.Name, nil).leave() },
		"a bridge": func(h *testBroker) { h.subscribeBridge("ID:a", dlt, &testBridge{}) },
		"a recovery buffer": func(h *testBroker) { // a retained message gives the topic a recovery buffer
			p := h.connect("r", "r", "", nil)
			m := p.newMessage("r", dlt, 1)
			if err := m.SetProperties(message.Property{Name: "ActiveMQ.Retain", Value: true}); err != nil {
				t.Fatal(err)
			}
			p.do(m)
		},
	} {
		h := startBroker(t, nil, func(o *Options) {
			e := individualDeadLetters(">", func(l *policy.DeadLetter) {
				l.UseQueueForQueueMessages, l.QueuePrefix, l.Expiration = false, "DEAD.", 0
			})
			o.Policies = &policy.Map{Entries: []*policy.Entry{e}}
		})
		subscribe(h)
		c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
		id := c.consume("c", queueNamed("q"))
		m := p.newMessage("p", queueNamed("q"), 1)
		p.do(m)
		c.ack(id, queueNamed("q"), m.ID, message.PoisonAck, noTx)
		want := int64(0)
		if name == "nobody" {
			want = 1
		}
		logged := int64(0)
		for _, e := range h.events {
			if e.Kind == event.MessageDropped && e.Reason == message.NoConsumer && e.Dest == dlt {
				logged++
			}
		}
		at := h.b.dests.Find(dlt)
		if at == nil || at.Reasons[message.NoConsumer] != want || logged != want ||
			h.b.rt.Counts.Reasons[message.NoConsumer] != want || h.b.rt.Counts.DeadLetters != 1 {
			t.Errorf("%s: %d drops logged, want %d; %d dead letters, reasons %v", name, logged, want,
				h.b.rt.Counts.DeadLetters, h.b.rt.Counts.Reasons)
		}
	}
}

// individualDeadLetters returns an individualDeadLetterStrategy whose dead letters expire after a
// second.
func individualDeadLetters(pattern string, change func(*policy.DeadLetter)) *policy.Entry {
	e := policy.NewEntry()
	e.Destination = queueNamed(pattern)
	e.DeadLetter = policy.NewDeadLetter(policy.DeadLetterIndividual)
	e.DeadLetter.Expiration = time.Second
	if change != nil {
		change(&e.DeadLetter)
	}
	return e
}

// A dead letter that expires in its dead letter queue is not dead-lettered again.
func TestExpiringDeadLettersFormNoChain(t *testing.T) {
	to := func(name string) func(*policy.DeadLetter) {
		return func(l *policy.DeadLetter) {
			l.Kind, l.Queue = policy.DeadLetterShared, queueNamed(name)
		}
	}
	for name, c := range map[string]struct {
		entries   []*policy.Entry
		maxQueues int // queues
	}{
		"one strategy for all": {[]*policy.Entry{individualDeadLetters(">", nil)}, 2},
		"a strategy for its targets": {[]*policy.Entry{individualDeadLetters("q", nil),
			individualDeadLetters(">", nil)}, 3},
		"two that name each other": {[]*policy.Entry{individualDeadLetters("q", to("x")),
			individualDeadLetters("x", to("y")),
			individualDeadLetters("y", to("x"))}, 3},
		"a prefix that grows": {[]*policy.Entry{individualDeadLetters(">", func(l *policy.DeadLetter) {
			l.QueuePrefix, l.QueueSuffix = "", ".dead"
		})}, 2},
	} {
		h := startBroker(t, nil, func(o *Options) { o.Policies = &policy.Map{Entries: c.entries} })
		g := h.connect("g", "g", "", nil)
		m := g.newMessage("g", queueNamed("q"), 1)
		m.Expiration = 1
		g.do(m)
		h.advance(10 * time.Minute)
		left := int64(0)
		for _, d := range h.b.dests.All() {
			left += d.Queue.Len()
		}
		if len(h.b.dests.All()) > c.maxQueues || left != 0 ||
			h.b.rt.Counts.Reasons[message.Expired] != 1 {
			t.Errorf("%s: %d destinations, %d messages left, reasons %v", name,
				len(h.b.dests.All()), left, h.b.rt.Counts.Reasons)
		}
	}
}

// The message has an OriginalDestination, as if a client had taken it from a dead letter queue.
func TestResentDeadLetterCanBeDeadLetteredAgain(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		o.Policies = &policy.Map{Entries: []*policy.Entry{individualDeadLetters(">", nil)}}
	})
	g := h.connect("g", "g", "", nil)
	m := g.newMessage("g", queueNamed("q"), 1)
	m.OriginalDestination, m.Expiration = queueNamed("q"), 1
	g.do(m)
	h.run()
	if h.b.rt.Counts.DeadLetters != 1 {
		t.Errorf("%d dead letters, reasons %v", h.b.rt.Counts.DeadLetters, h.b.rt.Counts.Reasons)
	}
}

func TestDeadLetterQueueWithOverlongNameIsNotCreated(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		o.Policies = &policy.Map{Entries: []*policy.Entry{individualDeadLetters(">", nil)}}
	})
	g := h.connect("g", "g", "", nil)
	m := g.newMessage("g", queueNamed(strings.Repeat("q", dest.MaxNameBytes)), 1)
	m.Expiration = 1
	if e := g.do(m); e != nil {
		t.Fatal(e)
	}
	if n := len(h.b.dests.All()); n != 1 || h.b.rt.Counts.Reasons[message.Expired] != 1 {
		t.Errorf("%d destinations, reasons %v", n, h.b.rt.Counts.Reasons)
	}
}

func TestExpiringDeadLetterHasNoOriginalExpiration(t *testing.T) {
	for _, ttl := range []time.Duration{0, time.Hour} {
		e := policy.NewEntry()
		e.DeadLetter.Expiration = ttl
		h := startBroker(t, nil, func(o *Options) { o.Policies = &policy.Map{Default: e} })
		c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
		id := c.consume("c", queueNamed("q"))
		m := p.newMessage("p", queueNamed("q"), 1)
		m.Persistent = true
		p.do(m)
		c.ack(id, queueNamed("q"), m.ID, message.PoisonAck, message.TransactionID{})
		var dead *message.Message
		h.b.dests.Find(queueNamed("ActiveMQ.DLQ")).Queue.Walk(0, 9,
			func(c *queue.Entry) { dead = c.Message })
		if _, hasOriginal := dead.Property("originalExpiration"); hasOriginal != (ttl == 0) ||
			(dead.Expiration != 0) != (ttl != 0) {
			t.Errorf("ttl %v: has originalExpiration %v, expires at %d", ttl, hasOriginal, dead.Expiration)
		}
	}
}

// sendExpiring sends n persistent messages that expire in ten seconds.
func (h *testBroker) sendExpiring(d message.Destination, n int) {
	g := h.connect("short"+d.Name, "short"+d.Name, "", nil)
	p := message.ProducerID{Connection: message.ConnectionID("short" + d.Name), Session: 1, Value: 1}
	g.do(&message.ProducerInfo{ID: p})
	for i := range n {
		g.Handle(&message.Message{Producer: p, Destination: d, Persistent: true,
			Expiration: h.Wall() + 10_000 + int64(i%7),
			ID:         message.MessageID{Producer: p, Sequence: int64(i)}})
	}
	h.run()
}

func TestPagedOutMessagesExpireWithinOnePeriod(t *testing.T) {
	never := policy.NewEntry()
	never.Destination, never.Expiry.Period = queueNamed("never"), 0
	policies := func(o *Options) { o.Policies = &policy.Map{Entries: []*policy.Entry{never}} }
	h := startBroker(t, nil, policies)
	// These expire first but stay in the store. The scan must get past them.
	h.sendExpiring(queueNamed("never"), 900)
	h.sendExpiring(queueNamed("doubt"), 500)
	h.subscribeBridge("ID:p", queueNamed("doubt"), &testBridge{})
	h.sendExpiring(queueNamed("q"), 3000)
	g := h.connect("long", "long", "", nil)
	g.produce("long", queueNamed("q"), 1)
	now := h.Now
	h = startBroker(t, h.disk, policies)
	h.Now = now
	h.b.InDoubt("ID:p", message.EntryRef{}, 1000, func([]network.InDoubtEntry) {})
	h.run()
	h.advance(31 * time.Second)
	for _, x := range []struct {
		name                  string
		size, expired, stored int64
	}{{"never", 900, 0, 900}, {"doubt", 500, 0, 500}, {"q", 1, 3000, 1}} {
		d := h.b.dests.Find(queueNamed(x.name))
		if n := d.Queue.Len(); n != x.size || d.Counts.Expired != x.expired ||
			d.StoredCount() != x.stored {
			t.Errorf("%s: %d messages, %d expired, %d stored; want %d, %d, %d", x.name, n,
				d.Counts.Expired, d.StoredCount(), x.size, x.expired, x.stored)
		}
	}
	if n := h.b.dests.Find(queueNamed("q")).Queue.Resident(); n != 0 {
		t.Errorf("%d unexpired messages were paged in", n)
	}
	if h.b.dests.Expiring() {
		t.Error("the expiry scan does not end")
	}
}

func TestFailedExpiryScanIsRepeated(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.sendExpiring(queueNamed("q"), 10)
	h = startBroker(t, h.disk, nil)
	h.failingReads = 1
	h.advance(31 * time.Second)
	if n := h.b.dests.Find(queueNamed("q")).Queue.Len(); n != 10 {
		t.Fatalf("%d are left though nothing could be read", n)
	}
	h.advance(30 * time.Second)
	if n := h.b.dests.Find(queueNamed("q")).Queue.Len(); n != 0 {
		t.Errorf("%d messages are left after the second scan", n)
	}
}

func TestExpiryScanOfMemoryRunsInSlices(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.sendExpiring(queueNamed("q"), 2*dest.ScanEntries+100)
	h.sendExpiring(queueNamed("r"), 100)
	h.Now += policy.Unconfigured().Expiry.Period
	h.RunDue()
	q := h.b.dests.Find(queueNamed("q")).Queue
	if n := q.Len(); n != dest.ScanEntries+100 {
		t.Errorf("%d are left after one slice, want %d", n, dest.ScanEntries+100)
	}
	h.run()
	if n := q.Len() + h.b.dests.Find(queueNamed("r")).Queue.Len(); n != 0 {
		t.Errorf("%d messages are left after the scan", n)
	}
}

func TestExpiryOnFullStoreDeadLettersOnce(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.sendExpiring(queueNamed("q"), 50)
	h.sendExpiring(queueNamed("r"), 9*queue.PageEntries)
	now := h.Now
	h = startBroker(t, h.disk, nil)
	h.Now = now
	h.disk.SetCapacity(1, 1000)
	const all = 50 + 9*queue.PageEntries
	for range 6 {
		h.advance(time.Minute)
		if err := h.b.Check(); err != nil {
			t.Fatal(err)
		}
	}
	q, r := h.b.dests.Find(queueNamed("q")), h.b.dests.Find(queueNamed("r"))
	d := h.b.dests.Find(queueNamed("ActiveMQ.DLQ"))
	if n := d.Queue.Len(); n != h.b.rt.Counts.Expired || n+q.Queue.Len()+r.Queue.Len() != all {
		t.Errorf("%d dead letters, %d expired, %d and %d left", n, h.b.rt.Counts.Expired,
			q.Queue.Len(), r.Queue.Len())
	}
	if n := d.Queue.Len(); n < 50 || n > 3*queue.PageEntries {
		t.Errorf("%d dead letters wait for the store", n)
	}
	// A new consumer must not get the expired messages, although they are still stored.
	c := h.connect("c", "c", "", nil)
	c.consume("c", q.Name)
	h.advance(time.Second)
	if err := h.b.Check(); err != nil || len(c.delivered) > 0 || q.Queue.Len() != 0 {
		t.Errorf("check: %v; %d delivered, %d left", err, len(c.delivered), q.Queue.Len())
	}
	h.disk.SetCapacity(0, 0)
	h.advance(time.Minute)
	if n := len(h.storedMessages(d.Name)); n != all || d.Queue.Len() != all ||
		h.b.rt.Counts.Expired != all {
		t.Errorf("%d dead letters stored, %d queued, %d expired; want %d", n, d.Queue.Len(),
			h.b.rt.Counts.Expired, all)
	}
	if n := len(h.storedMessages(q.Name)) + len(h.storedMessages(r.Name)); n != 0 ||
		q.StoredCount()+r.StoredCount() != 0 {
		t.Errorf("%d stay stored, counted %d", n, q.StoredCount()+r.StoredCount())
	}
}

// hopwire dead-letters shows this time, by which an operator sees whether the failures go on.
func TestADeadLetterArrivesWhenItIsDeadLettered(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	id := c.consume("c", q)
	m := p.newMessage("p", q, 1)
	m.Persistent = true
	p.do(m)
	h.advance(time.Minute)
	rejected := h.Wall()
	c.ack(id, q, m.ID, message.PoisonAck, message.TransactionID{})
	h.advance(time.Minute)
	stored := h.storedMessages(queueNamed("ActiveMQ.DLQ"))
	if len(stored) != 1 || stored[0].Message.BrokerInTime != rejected {
		t.Errorf("the dead letters are %+v, want one that arrived at %d", stored, rejected)
	}
}
