package broker

import (
	"testing"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/policy"
)

// The store has space for 50 messages, and 500 are published behind one that stays.
func TestOneOldMessageOfADurableSubscriptionDoesNotFillTheStore(t *testing.T) {
	const count, size = 500, 20_000
	ack := func(r *reader, id message.MessageID, tx message.TransactionID) {
		r.ack(r.id, topicNamed("T"), id, message.IndividualAck, tx)
	}
	for how, keep := range map[string]func(h *house) (afterEach func()){
		"unacknowledged": func(h *house) func() {
			a := h.subscribe("a", "s", "T", nil)
			return func() {
				if n := len(a.got); n > 1 {
					ack(a, a.got[n-1], message.TransactionID{})
				}
			}
		},
		"offline with a rare selector": func(h *house) func() {
			h.subscribe("a", "s", "T", rare).leave()
			return h.subscribe("b", "s", "T", nil).ackAll
		},
		"offline while the others expire": func(h *house) func() {
			h.subscribe("a", "s", "T", nil).leave()
			return func() { h.pass(3 * time.Second) }
		},
	} {
		entry := policy.NewEntry()
		entry.DeadLetter.ProcessExpired = false
		limit := func(o *Options) {
			o.StoreLimitBytes, o.Policies = 50*size, &policy.Map{Default: entry}
		}
		h := open(t, nil, limit)
		afterEach := keep(h)
		p := h.connect("p", "p", "", nil)
		for n := int64(1); n <= count; n++ {
			m := p.big("p", topicNamed("T"), n, size, true)
			if n == 1 {
				m.Priority = 9
			} else {
				m.Expiration = h.Wall() + 1000
			}
			p.Handle(m)
			if h.turn(); len(h.b.parked) > 0 {
				t.Fatalf("%s: message %d is blocked; %d are stored", how, n, h.loggedOf("T"))
			}
			afterEach()
		}
		h.pass(time.Minute)
		if h.whole(how); h.loggedOf("T") != 1 {
			t.Errorf("%s: %d messages are stored, want 1", how, h.loggedOf("T"))
		}
		again := open(t, h.disk.CrashClone(0), limit)
		var selector func(*message.ConsumerInfo)
		if again.b.subscriptions[subscriptionKey{"a", "s"}].text != "" {
			selector = rare
		}
		if got := again.subscribe("a", "s", "T", selector).bodies(); got != "1" {
			t.Errorf("%s: after a crash the subscriber gets %q, want 1", how, got)
		}
	}
}

func rare(c *message.ConsumerInfo) { c.Selector = "JMSPriority = 9" }

func TestATopicMessageThatAPreparedBranchAcknowledgedStaysStored(t *testing.T) {
	h, s := branched(t) // it acknowledged 21
	s.ack(s.id, topicNamed("T"), s.got[1], message.IndividualAck, noTx)
	if h.pass(time.Second); h.loggedOf("T") != 1 {
		t.Errorf("%d messages are stored, want 1", h.loggedOf("T"))
	}
	h = open(t, h.disk.CrashClone(0), nil)
	h.connect("tm", "tm", "", nil).walk(xid(1), rollback, "ok")
	if got := h.subscribe("c", "s", "T", nil).bodies(); got != "21" {
		t.Errorf("after a crash and a rollback the subscriber gets %q, want 21", got)
	}
}
