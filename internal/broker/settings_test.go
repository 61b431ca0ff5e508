package broker

import (
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

func TestAStoreThatIsNotConcurrentDeliversOnlyWhatIsDurable(t *testing.T) {
	for _, storesFirst := range []bool{false, true} {
		h := startBroker(t, nil, func(o *Options) {
			o.StoresQueuesFirst = storesFirst
			o.StoresTopicsFirst = storesFirst
		})
		worker, subscriber := h.connect("w", "w", "", nil), h.subscribe("s", "s", "T", nil)
		worker.consume("w", queueQ)
		p := h.connect("p", "p", "", nil)
		job, news := p.newMessage("p", queueQ, 1), p.newMessage("p", topicNamed("T"), 2)
		p.submit(job)
		p.submit(news)
		h.b.EndIteration()
		if early := len(worker.delivered) + len(subscriber.delivered); (early == 0) != storesFirst {
			t.Errorf("storesFirst=%v: %d messages were delivered before the write", storesFirst, early)
		}
		h.run()
		if len(worker.delivered) != 1 || len(subscriber.delivered) != 1 {
			t.Fatalf("delivered %v and %v, want one message each", worker.delivered, subscriber.delivered)
		}
		if counts := h.crashAndRestart().redeliveryCounts(queueQ); len(counts) != 1 || counts[0] != 1 {
			t.Errorf("after a crash the redelivery counts are %v, want 1", counts)
		}
	}
}

func TestALongGracePeriodReportsProgressAndASickBrokerDropsIt(t *testing.T) {
	for _, isSick := range []bool{false, true} {
		h := startBroker(t, nil, func(o *Options) { o.StopGracePeriod = 20 * time.Second })
		c := h.connect("c", "c", "", nil)
		c.consume("c", queueQ)
		c.produce("c", queueQ, 1)
		if isSick {
			h.b.DropGracePeriod()
		}
		reports := 0
		h.b.StopForSuccessor(func() { reports++ }, func() {})
		h.advance(20*time.Second - 2*settleTick)
		if c.sawEOF != isSick || (!isSick && reports != 3) {
			t.Errorf("sick=%v: EOF: %v, after %d reports of progress", isSick, c.sawEOF, reports)
		}
		h.advance(4 * settleTick)
		if !c.sawEOF {
			t.Error("the client is still connected after the period")
		}
	}
}

func TestATopicCountsWhatExpiresInItsDurableSubscriptions(t *testing.T) {
	h, topic := startBroker(t, nil, nil), topicNamed("T")
	h.subscribe("one", "s", "T", nil).leave()
	h.subscribe("all", "s", ">", nil).leave()
	p := h.connect("p", "p", "", nil)
	for n := range int64(3) {
		m := p.newMessage("p", topic, n+1)
		m.Expiration = h.Wall() + 500
		p.mustDo(m)
	}
	h.advance(time.Minute)
	if got := h.explain(topic).Status.Counts.Expired; got != 6 {
		t.Errorf("the topic counts %d expired messages, want 3 for each subscription", got)
	}
}

func TestAConsumerThatDoesNotAcknowledgeRaisesOneAdvisory(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		withSlowStrategy(policy.AbortSlowAck,
			func(s *policy.SlowConsumer) { s.IgnoreIdleConsumers = false })(o)
		o.Advisories = true
		o.Policies.Default.Advisory.SlowConsumers = true
	})
	watcher, g := h.connect("w", "w", "", nil), h.connect("g", "g", "", nil)
	watcher.consume("w", topicNamed("ActiveMQ.Advisory.SlowConsumer.Queue.work"))
	id := g.consume("g", queueNamed("work"))
	h.advance(time.Minute)
	if len(watcher.delivered) != 1 || g.closeRequests(id) != 1 {
		t.Errorf("%d advisories and %d aborts, want one of each", len(watcher.delivered),
			g.closeRequests(id))
	}
}

// A failover client opens its consumers with prefetch 0, and then restores their own.
func TestAClientThatRestoresItsPrefetchIsToldToPull(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		o.Policies = &policy.Map{Default: policy.NewEntry()}
		o.Policies.Default.Prefetch.Queue = 0
	})
	g := h.connect("g", "g", "", nil)
	id := g.consumeWith("g", queueQ, 0, "")
	g.received = nil
	g.Handle(&message.ConsumerControl{Consumer: id, Prefetch: policy.DefaultQueuePrefetch})
	h.run()
	if len(g.received) != 1 {
		t.Fatalf("received %v, want one command", g.received)
	}
	if x, ok := g.received[0].(*message.ConsumerControl); !ok || x.Prefetch != 0 || x.Close {
		t.Errorf("received %+v, want the prefetch 0", g.received[0])
	}
}
