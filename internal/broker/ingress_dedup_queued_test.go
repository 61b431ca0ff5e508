package broker

import (
	"fmt"
	"testing"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/test/kit/need"
)

// withTinyAudit makes destinations remember one producer, and the least number of its messages.
func withTinyAudit(o *Options) {
	withPolicy(func(e *policy.Entry) {
		e.MaxProducersToAudit = 1
		e.MaxQueueAuditDepth = 1
	})(o)
	o.Virtual = policy.Virtual{Topics: []policy.VirtualTopic{policy.BuiltInVirtualTopic()}}
}

// queuedAt are the destinations that keep a message, each with a name that it may be sent to.
var queuedAt = []string{"queue://q", "topic://T", "topic://none,queue://q",
	"topic://VirtualTopic.V"}

func startWithTinyAudit(t *testing.T, wire string) (*testBroker, message.Destination) {
	h := startBroker(t, nil, withTinyAudit)
	h.subscribe("s", "s", "T", nil).leave()
	h.connect("v", "v", "", nil).do(&message.DestinationInfo{
		Destination: queueNamed("Consumer.A.VirtualTopic.V")})
	d, _ := message.ParseDestination(wire, message.Queue)
	return h, d
}

func (h *testBroker) queuedInAll() (n int64) {
	for _, d := range h.b.dests.All() {
		if d.Queue != nil {
			n += d.Queue.Len()
		}
	}
	return n
}

func TestResendOfAQueuedMessageIsRecognisedAmongManyProducers(t *testing.T) {
	const producers = 20
	for _, wire := range queuedAt {
		for _, crash := range []bool{false, true} {
			h, d := startWithTinyAudit(t, wire)
			send := func(prefix string, again bool) {
				for i := range producers {
					name := fmt.Sprint(prefix, i)
					p := h.connectFailover(name, again)
					p.produce(name, d, 1)
					p.Gone()
				}
			}
			send("p", false)
			if crash {
				h = startBroker(t, h.disk.CrashClone(0), withTinyAudit)
			}
			send("new", false)
			send("p", true)
			if n := h.queuedInAll(); n != 2*producers {
				t.Errorf("%s, crash %v: %d are queued, want %d", wire, crash, n, 2*producers)
			}
		}
	}
}

func TestOpenProducersAreRememberedAlthoughTheirMessagesAreConsumed(t *testing.T) {
	h := startBroker(t, nil, withTinyAudit)
	for _, name := range []string{"a", "b", "c"} {
		h.connectFailover(name, false).produce(name, queueQ, 1)
		h.purge(queueQ)
	}
	h = startBroker(t, h.disk.CrashClone(0), withTinyAudit)
	for _, name := range []string{"a", "b", "c"} {
		h.connectFailover(name, true).produce(name, queueQ, 1)
	}
	h.wantQueueSize(queueQ, 0)
}

func TestVanishedProducersAreBoundedBesideABacklog(t *testing.T) {
	need.Slow(t)
	h := startUnchecked(t, withTinyAudit)
	vanish := func(name string, producers int) {
		p := h.connectFailover(name, false)
		for i := range int64(producers) {
			id := message.ProducerID{Connection: p.conn.ID, Session: 1, Value: i + 1}
			p.Handle(&message.ProducerInfo{ID: id})
			p.Handle(&message.Message{Producer: id, Destination: queueQ,
				ID: message.MessageID{Producer: id, Sequence: 1}})
		}
		p.Gone()
		h.run()
	}
	vanish("many", ingress.MaxKeptProducers-1)
	for _, name := range []string{"last", "one more"} {
		vanish(name, 1)
		if n := h.b.dests.Find(queueQ).Producers.ResenderCount(); n != ingress.MaxKeptProducers {
			t.Errorf("after %s, %d producers are remembered", name, n)
		}
	}
}

// Number 7 never arrived, so its resend is a new message.
func TestResendBelowTheWindowIsSearchedAmongTheQueuedMessages(t *testing.T) {
	const sent, missing = 200, 7
	for _, wire := range queuedAt {
		for _, how := range []string{"reconnect", "crash", "transaction", "XA"} {
			h, d := startWithTinyAudit(t, wire)
			h.skipStoreCheck = true
			p := h.connectFailover("p", false)
			for n := int64(1); n <= sent; n++ {
				if n != missing {
					p.produce("p", d, n)
				}
			}
			p.Gone()
			if how != "reconnect" {
				h = startBroker(t, h.disk.CrashClone(0), withTinyAudit)
			}
			p = h.connectFailover("p", true)
			var tx message.TransactionID
			switch how {
			case "transaction":
				tx = p.begin("p", 1)
			case "XA":
				tx = xid(1)
				p.xaSteps(tx, begin, "ok")
			}
			template := p.newMessage("p", d, 0)
			for n := int64(1); n <= sent+1; n++ {
				m := *template
				m.ID.Sequence, m.Transaction = n, tx
				p.submit(&m)
			}
			h.run()
			switch how {
			case "transaction":
				if e := p.finish(tx, message.CommitOnePhase); e != nil {
					t.Fatal(e)
				}
			case "XA":
				p.xaSteps(tx, end, "ok", prepare, "vote 0")
				h = startBroker(t, h.disk.CrashClone(0), withTinyAudit)
				h.connect("m", "m", "", nil).xaSteps(tx, commit2, "ok")
			}
			if n := h.queuedInAll(); n != sent+1 {
				t.Errorf("%s, %s: %d are queued, want %d", wire, how, n, sent+1)
			}
		}
	}
}
