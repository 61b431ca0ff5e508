package broker

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
)

func TestPurgeDropsAllPendingMessages(t *testing.T) {
	q := queueNamed("q")
	for name, h := range map[string]*testBroker{
		"in memory":    startedWithBacklog(t, q, 700),
		"in the store": restartedWithBacklog(t, q, 5000),
	} {
		got := h.purge(q)
		if want := (admin.Purged{Dropped: h.b.dests.Find(q).Counts.Dequeued}); got != want ||
			got.Dropped < 700 {
			t.Errorf("%s: %+v, want %+v", name, got, want)
		}
		for _, n := range []int64{h.b.rt.Counts.Reasons[message.Purged],
			h.b.dests.Find(q).Reasons[message.Purged]} {
			if n != got.Dropped {
				t.Errorf("%s: %d of %d are counted", name, n, got.Dropped)
			}
		}
		h.wantQueueSize(q, 0)
		p := h.connect("n", "n", "", nil)
		p.produce("n", q, 1)
		p.consume("n", q)
		if len(p.delivered) != 1 {
			t.Errorf("%s: %d messages are delivered after the purge, want 1", name, len(p.delivered))
		}
	}
}

// Messages in flight or in transactions stay and are reported. Messages sent during the purge stay
// too.
func TestPurgeKeepsInFlightAndTransactedMessages(t *testing.T) {
	q := queueNamed("q")
	h := startedWithBacklog(t, q, 600)
	c := h.connect("c", "c", "", nil)
	id := c.consumeWith("c", q, 10, "")
	tx := c.begin("c", 1)
	c.ack(id, q, c.delivered[0], message.StandardAck, tx)
	p := h.connect("x", "x", "", nil)
	p.xaSteps(xid(1), begin, "ok")
	p.sendTx(xid(1), q, 1)
	p.xaSteps(xid(1), prepare, "vote 0")
	var got admin.Purged
	h.b.Purge(q, "root", func(p admin.Purged, _ error) { got = p })
	p.produce("x", q, 2) // the purge has only begun
	h.run()
	if want := (admin.Purged{Dropped: 600 - 11, InFlight: 10,
		Transacted: 1}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	if n := h.b.dests.Find(q).Queue.Len(); n != 12 {
		t.Errorf("%d messages are left, want 12", n)
	}
	if e := c.finish(tx, message.Rollback); e != nil {
		t.Error(e)
	}
	p.xaSteps(xid(1), commit2, "ok")
	h.wantQueueSize(q, 13)
}

// A prepared branch still holds the messages that it acknowledged before the restart.
func TestPurgeKeepsMessagesOfRecoveredBranch(t *testing.T) {
	h, _ := startWithPreparedBranch(t)
	h = h.crashAndRestart()
	in := queueNamed("in")
	if got, want := h.purge(in), (admin.Purged{Dropped: 1,
		Transacted: 2}); got != want {
		t.Errorf("%+v, want %+v", got, want)
	}
	h.connect("m", "m", "", nil).xaSteps(xid(1), rollback, "ok")
	h.wantQueueSize(in, 2)
}

func TestPurgeKeepsInDoubtMessages(t *testing.T) {
	for _, loaded := range []bool{false, true} {
		q := queueNamed("q")
		h := startedWithBacklog(t, q, 3000)
		h.b.dests.Find(q).Forwarding.Marks = map[message.BrokerID]queue.Marks{"ID:peer": {1200}}
		h.b.journal.Touch(&h.b.dests.Find(q).State)
		h.b.peers.ForwardedTo("ID:peer")
		h.run()
		h = h.crashAndRestart()
		if loaded {
			g := h.connect("g", "g", "", nil)
			g.consumeWith("g", q, 1, "")
			h.run()
		}
		got := h.purge(q)
		want := admin.Purged{Dropped: 3000 - 1199, InDoubt: 1199}
		if loaded {
			want.Dropped, want.InFlight = want.Dropped-1, 1
		}
		if got != want {
			t.Errorf("loaded %v: %+v, want %+v", loaded, got, want)
		}
	}
}

func TestPurgeRefusesTopicsAndUnknownQueues(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("c", "s", "T", nil)
	for d, kind := range map[message.Destination]message.ErrorKind{
		queueNamed("none"): message.NotFound, topicNamed("T"): message.IllegalState,
		topicNamed("none"): message.IllegalState,
	} {
		h.b.Purge(d, "root", func(_ admin.Purged, err error) {
			if message.KindOf(err) != kind {
				t.Errorf("%s: %v", d, err)
			}
		})
	}
}

// A client may send to a name that contains a wildcard. An operator's command applies to the
// destination with exactly that name.
func TestAdminCommandsDoNotExpandWildcards(t *testing.T) {
	h := startBroker(t, nil, nil)
	g, q := h.connect("g", "g", "", nil), queueNamed("a.>")
	g.produce("g", queueNamed("a.b"), 1)
	h.b.Purge(q, "root", func(_ admin.Purged, err error) {
		if message.KindOf(err) != message.NotFound ||
			!strings.Contains(err.Error(), "exactly that name") {
			t.Errorf("purging a queue that does not exist: %v", err)
		}
	})
	g.produce("g", q, 2)
	if got := h.purge(q); got.Dropped != 1 {
		t.Errorf("the purge returned %+v", got)
	}
	h.wantQueueSize(queueNamed("a.b"), 1)
	var failed error
	h.b.Remove(q, "root", func(_ admin.Removed, err error) { failed = err })
	h.run()
	if failed != nil || h.b.dests.Find(q) != nil {
		t.Errorf("the queue was not removed: %v", failed)
	}
}

func TestPurgeRunsInSlices(t *testing.T) {
	q := queueNamed("q")
	for name, h := range map[string]*testBroker{
		"in memory": startedWithBacklog(t, q, 3000), "in the store": restartedWithBacklog(t, q, 3000),
	} {
		d, done := h.b.dests.Find(q), false
		h.b.Purge(q, "root", func(admin.Purged, error) { done = true })
		for before := d.Counts.Dequeued; !done; before = d.Counts.Dequeued {
			if !h.runOne() && !done {
				t.Fatalf("%s: the purge does not end", name)
			}
			if n := d.Counts.Dequeued - before; n > admin.ScanSlice {
				t.Fatalf("%s: one task dropped %d messages", name, n)
			}
		}
		h.wantQueueSize(q, 0)
	}
}

// Exactly the reported messages are gone after the restart.
func TestPurgeInterruptedByStopReportsItsCount(t *testing.T) {
	q := queueNamed("q")
	const all = 3000
	live := startBroker(t, nil, nil)
	p := live.connect("p", "p", "", nil)
	for n := range int64(all) {
		p.produce("p", q, n+1)
	}
	p.Gone()
	for name, h := range map[string]*testBroker{"in memory": live,
		"in the store": restartedWithBacklog(t, q, all)} {
		var out admin.Purged
		var err error
		h.b.Purge(q, "root", func(p admin.Purged, e error) { out, err = p, e })
		for h.b.dests.Find(q).Counts.Dequeued == 0 && h.runOne() {
		}
		h.events = nil
		ended := false
		for h.b.Stop(func() {}, func() { ended = true }); !ended; {
			h.b.EndIteration()
			list := &h.storeJobs // the store's answers come first
			if len(h.storeJobs) == 0 {
				list = &h.soon
			}
			f := (*list)[0]
			*list = (*list)[1:]
			f()
		}
		h.run()
		if message.KindOf(err) != message.Unavailable || out.Dropped == 0 || out.Dropped >= all {
			t.Fatalf("%s: the purge returned %+v, %v", name, out, err)
		}
		want := fmt.Sprintf("purged: %d messages discarded; the broker stopped during the purge,"+
			" and the other messages remain", out.Dropped)
		if err.Error() != "queue://q "+want {
			t.Errorf("%s: answered %v", name, err)
		}
		logged := 0
		for _, e := range h.events {
			if e.Kind == event.AdminAction && e.Text == want && e.Count == out.Dropped && e.By == "root" {
				logged++
			}
		}
		if logged != 1 || h.b.rt.Counts.Reasons[message.Purged] != out.Dropped {
			t.Errorf("%s: logged %d times, want once: %s; reasons %v", name, logged, want,
				h.b.rt.Counts.Reasons)
		}
		if n := h.crashAndRestart().b.dests.Find(q).Queue.Len(); n != all-out.Dropped {
			t.Errorf("%s: %d are left after %+v", name, n, out)
		}
		h.b.Purge(q, "root", func(_ admin.Purged, e error) { err = e })
		if message.KindOf(err) != message.Unavailable || h.b.ScanCount() > 0 {
			t.Errorf("%s: a purge after the stop is answered %v", name, err)
		}
	}
}

// Messages that are paged in during the purge are purged in memory. The consumer has none of them
// yet, because its delivery mark is not durable.
func TestPurgeIncludesMessagesPagedInMeanwhile(t *testing.T) {
	q := queueNamed("q")
	h := restartedWithBacklog(t, q, 4000)
	c := h.connect("c", "c", "", nil)
	c.submit(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "c", Session: 1},
		Destination: q, PrefetchSize: 100})
	h.b.EndIteration()
	h.b.EndIteration() // the consumer's page is being read
	if got := h.purge(q); got != (admin.Purged{Dropped: 4000}) || len(c.delivered) > 0 {
		t.Errorf("the purge returned %+v, and %d messages were delivered", got, len(c.delivered))
	}
	h.wantQueueSize(q, 0)
}

func TestSendPurgedBeforeDurableIsAnswered(t *testing.T) {
	q := queueNamed("q")
	h := startBroker(t, nil, nil)
	p := h.connect("p", "p", "", nil)
	n := p.submit(p.newMessage("p", q, 1))
	if got := h.purge(q); got.Dropped != 1 {
		t.Errorf("the purge returned %+v", got)
	}
	if p.response(n) == nil {
		t.Error("the send is not answered")
	}
	h.wantQueueSize(q, 0)
}

// Each message is either consumed or purged, never both.
func TestPurgeAndConsumerRemoveEachMessageOnce(t *testing.T) {
	for seed := range 15 {
		q := queueNamed("q")
		h := restartedWithBacklog(t, q, 4000)
		h.failingReads = seed % 3
		c := h.connect("c", "c", "", nil)
		id := c.consumeWith("c", q, 100, "")
		var got admin.Purged
		answered := false
		for range seed * 7 {
			h.runOne()
		}
		h.b.Purge(q, "root", func(p admin.Purged, _ error) { got, answered = p, true })
		acked := 0
		for i := 0; !answered; i++ {
			if i%(2+seed%5) == 0 && acked < len(c.delivered) {
				c.Handle(&message.MessageAck{Consumer: id, Destination: q, Count: 1, HasLast: true,
					Type: message.IndividualAck, First: c.delivered[acked], Last: c.delivered[acked]})
				acked++
			}
			if !h.runOne() {
				h.advance(2e9)
			}
		}
		for h.run(); acked < len(c.delivered); acked++ {
			c.ack(id, q, c.delivered[acked], message.IndividualAck, message.TransactionID{})
		}
		if n := int64(acked) + got.Dropped; n != 4000 {
			t.Errorf("seed %d: %d consumed and %d dropped of 4000", seed, acked, got.Dropped)
		}
		h.wantQueueSize(q, 0)
	}
}

func TestAdminRemovalIsCheckedAndCounted(t *testing.T) {
	q, topic := queueNamed("q"), topicNamed("T")
	h := startedWithBacklog(t, q, 5)
	remove := func(d message.Destination) (text string) {
		h.b.Remove(d, "root", func(r admin.Removed, err error) { text = fmt.Sprint(r.Dropped, " ", err) })
		h.run()
		return text
	}
	g := h.connect("g", "g", "", nil)
	id := g.consume("g", q)
	if got := remove(q); got != "0 cannot delete queue://q: it has 1 consumer and 0"+
		" subscriptions of bridges" {
		t.Error(got)
	}
	g.do(&message.RemoveInfo{Object: id, LastDelivered: message.LastDeliveredUnset})
	if got := remove(q); got != "5 <nil>" || h.b.dests.Find(q) != nil ||
		h.b.rt.Counts.Reasons[message.DestinationRemoved] != 5 {
		t.Errorf("the removal returned %s, reasons %v", got, h.b.rt.Counts.Reasons)
	}
	s := h.subscribe("c", "s", "T", nil)
	s.leave()
	h.publish("T", 1, 3)
	if got := remove(topic); got != "0 cannot delete topic://T: it has 1 durable subscription,"+
		" for example s of client c" {
		t.Error(got)
	}
	end := func(client, name string) (text string) {
		h.b.RemoveSubscription(client, name, "root", func(r admin.Removed, err error) {
			text = fmt.Sprint(r.Dropped, " ", message.KindOf(err))
		})
		h.run()
		return text
	}
	if got := end("c", "x"); got != fmt.Sprint("0 ", message.NotFound) {
		t.Error(got)
	}
	s = h.subscribe("c", "s", "T", nil)
	if got := end("c", "s"); got != fmt.Sprint("0 ", message.IllegalState) {
		t.Error(got)
	}
	s.leave()
	if got := end("c", "s"); got != fmt.Sprint("3 ", message.ErrorKind(0)) ||
		h.b.rt.Counts.Reasons[message.Unsubscribed] != 3 {
		t.Errorf("the removal returned %s, reasons %v", got, h.b.rt.Counts.Reasons)
	}
	if got := remove(topic); got != "0 <nil>" {
		t.Error(got)
	}
	if len(durableHeaders(t, h)) != 0 {
		t.Errorf("the store has %v", durableHeaders(t, h))
	}
}

func TestAdminActionIsLoggedOnceWithCountAndUser(t *testing.T) {
	q, empty := queueNamed("q"), queueNamed("empty")
	h := startedWithBacklog(t, q, 5)
	h.b.dests.Get(empty)
	s := h.subscribe("c", "s", "T", nil)
	s.leave()
	for _, x := range []struct {
		do   func()
		want string
	}{
		{func() { h.b.Purge(q, "root", func(admin.Purged, error) {}) },
			"queue://q purged: 5 messages discarded"},
		{func() { h.b.Purge(q, "root", func(admin.Purged, error) {}) },
			"queue://q purged: 0 messages discarded"},
		{func() {
			h.connect("n", "n", "", nil).produce("n", q, 1)
			h.b.Remove(q, "root", func(admin.Removed, error) {})
		}, "queue://q deleted: 1 message discarded"},
		{func() { h.b.Remove(empty, "root", func(admin.Removed, error) {}) },
			"queue://empty deleted: 0 messages discarded"},
		{func() { h.b.RemoveSubscription("c", "s", "root", func(admin.Removed, error) {}) },
			"topic://T durable subscription s of client c removed: 0 messages discarded"},
	} {
		h.events = nil
		x.do()
		h.run()
		var got []string
		for _, e := range h.events {
			if e.Kind == event.AdminAction || e.Kind == event.MessageDropped ||
				e.Kind == event.SubscriptionRemoved {
				got = append(got, e.Dest.String()+" "+e.Text+" by "+e.By)
			}
		}
		if want := x.want + " by root"; len(got) != 1 || got[0] != want {
			t.Errorf("logged as %q, want %q", got, want)
		}
	}
}

var ownedTempQueue = message.Destination{Kind: message.TempQueue, Name: "ID:g:1"}

// createTempWithReply makes the client the owner of ownedTempQueue and sends a message to it.
func (g *testClient) createTempWithReply() {
	g.do(&message.DestinationInfo{Connection: "ID:g", Destination: ownedTempQueue})
	g.produce("ID:g", ownedTempQueue, 1)
}

func TestUnconsumedDropsAreCountedAndLogged(t *testing.T) {
	advisory := dest.AdvisoryTopic("Connection")
	for _, c := range []struct {
		name string
		run  func(h *testBroker, g *testClient)
		d    message.Destination
		r    message.Reason
		want int64
	}{
		{"a queue is removed", func(_ *testBroker, g *testClient) {
			for n := range int64(3) {
				g.produce("ID:g", queueQ, n+1)
			}
			g.remove(queueQ)
		}, queueQ, message.DestinationRemoved, 3},
		{"a temporary queue's owner disconnects", func(_ *testBroker, g *testClient) {
			g.createTempWithReply()
			g.Gone()
		}, ownedTempQueue, message.NoConsumer, 1},
		{"a temporary queue's owner removes it", func(_ *testBroker, g *testClient) {
			g.createTempWithReply()
			g.remove(ownedTempQueue)
		}, ownedTempQueue, message.DestinationRemoved, 1},
		{"a remote owner disconnects", func(h *testBroker, g *testClient) {
			h.advertiseVia(tempAdded, "ID:a")
			g.produce("ID:g", tempQueue, 1)
			h.advertiseVia(tempRemoved, "ID:a")
		}, tempQueue, message.NoConsumer, 1},
		{"a topic is removed", func(h *testBroker, g *testClient) {
			h.subscribe("a", "s", "T", nil).leave()
			g.produce("ID:g", topicNamed("T"), 1)
			g.remove(topicNamed("T"))
		}, topicNamed("T"), message.Unsubscribed, 1},
		{"a client unsubscribes", func(h *testBroker, g *testClient) {
			a := h.subscribe("a", "s", "T", nil)
			a.do(&message.RemoveInfo{Object: a.id, LastDelivered: message.LastDeliveredUnset})
			g.produce("ID:g", topicNamed("T"), 1)
			if e := a.do(&message.RemoveSubscriptionInfo{SubscriptionName: "s"}); e != nil {
				t.Error(e)
			}
		}, topicNamed("T"), message.Unsubscribed, 1},
		{"an advisory topic", func(_ *testBroker, g *testClient) {
			g.produce("ID:g", advisory, 1)
		}, advisory, message.AdvisoryTopic, 1},
		{"an advisory topic, in a transaction", func(_ *testBroker, g *testClient) {
			m := g.newMessage("ID:g", advisory, 1)
			m.Transaction = g.begin("ID:g", 1)
			g.do(m)
			if e := g.finish(m.Transaction, message.CommitOnePhase); e != nil {
				t.Error(e)
			}
		}, advisory, message.AdvisoryTopic, 1},
	} {
		h := startBroker(t, nil, nil)
		c.run(h, h.connect("ID:g", "g", "", nil))
		h.run()
		h.wantRemoved(c.name, c.d, c.r, c.want)
		if all := h.b.rt.Counts.Reasons; len(all) != 1 {
			t.Errorf("%s: the reasons are %v, want only one", c.name, all)
		}
	}
}

func TestDurableRemovedWithItsTopicIsAdvertised(t *testing.T) {
	g := startBroker(t, nil, nil).connect("g", "g", "", nil)
	topic := message.Destination{Kind: message.Topic, Name: "T"}
	id := message.ConsumerID{Connection: "g", Session: 1, Value: 99}
	g.consume("g", dest.AdvisoryTopic("Consumer.>"))
	g.do(&message.ConsumerInfo{ID: id, Destination: topic, SubscriptionName: "d"})
	g.do(&message.RemoveInfo{Object: id})
	g.remove(topic)
	if _, ok := g.advisoryData[len(g.advisoryData)-1].(*message.RemoveSubscriptionInfo); !ok {
		t.Errorf("the removal of the subscription is not advertised: %v", g.advisoryData)
	}
}
