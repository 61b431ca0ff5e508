package broker

import (
	"testing"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/test/kit/need"
)

// An acknowledgement of an unknown type consumes nothing and fails its transaction.
func TestUnknownAckTypeIsRefused(t *testing.T) {
	for _, c := range []struct {
		d       message.Destination
		durable string
	}{{queueNamed("q"), ""}, {topicNamed("t"), ""}, {topicNamed("t"), "s"}} {
		for kind := range message.AckType(10) {
			for _, transacted := range []bool{false, true} {
				h := startBroker(t, nil, nil)
				g := h.connect("c", "c", "", nil)
				id := message.ConsumerID{Connection: "c", Session: 1, Value: 1}
				if e := g.do(&message.ConsumerInfo{ID: id, Destination: c.d, PrefetchSize: 10,
					SubscriptionName: c.durable}); e != nil {
					t.Fatal(e)
				}
				g.produce("c", c.d, 1)
				a := &message.MessageAck{Destination: c.d, Consumer: id, Type: kind,
					Last: g.delivered[0], HasLast: true, Count: 1}
				if transacted && kind == message.PoisonAck {
					continue
				}
				if transacted {
					a.Transaction = g.begin("c", 1)
				}
				e := g.do(a)
				if known := kind != message.UnmatchedAck && kind <= message.ExpiredAck; known != (e == nil) {
					t.Errorf("%v, type %d: answered with %v", c, kind, e)
				}
				if e == nil {
					continue
				}
				if n := h.b.rt.Counts.Dequeued; n != 0 {
					t.Errorf("%v, type %d: %d are consumed", c, kind, n)
				}
				if transacted && g.finish(a.Transaction, message.CommitOnePhase) == nil {
					t.Errorf("%v, type %d: the transaction commits despite the refused acknowledgement", c, kind)
				}
			}
		}
	}
}

// After a failover, a consumer may acknowledge a message of its previous connection. Outside a
// transaction that is ignored. A commit must fail, or the client would take the message as
// consumed.
func TestAckFromBeforeFailoverFailsCommit(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	g := h.connect("c", "c", "", nil)
	last := message.MessageID{Producer: message.ProducerID{Connection: "p", Session: 1, Value: 1},
		Sequence: 1}
	a := &message.MessageAck{Destination: q, Consumer: g.consume("c", q), Last: last, HasLast: true,
		Type: message.StandardAck, Count: 1}
	if e := g.do(a); e != nil {
		t.Error("outside of a transaction:", e)
	}
	a.Transaction = g.begin("c", 1)
	g.do(a)
	if g.finish(a.Transaction, message.CommitOnePhase) == nil {
		t.Error("the commit succeeded, although it consumed nothing")
	}
}

func TestExpiredAckWithoutFirstIDKeepsEarlierMessages(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("c", "c", "", nil)
	id := g.consume("c", queueQ)
	for n := range int64(3) {
		g.produce("c", queueQ, n+1)
	}
	for _, a := range []*message.MessageAck{
		{Type: message.ExpiredAck, Last: g.delivered[1], Count: 1},
		{Type: message.StandardAck, First: g.delivered[0], HasFirst: true, Last: g.delivered[2],
			Count: 2},
	} {
		a.Destination, a.Consumer, a.HasLast = queueQ, id, true
		if e := g.do(a); e != nil || h.b.rt.Counts.Expired != 1 {
			t.Fatalf("type %d: %v, and %d expired; want 1", a.Type, e, h.b.rt.Counts.Expired)
		}
	}
	h.wantQueueSize(queueQ, 0)
}

// A topic message that a non-durable consumer rejects is counted, but not dead-lettered.
func TestPoisonedTopicMessageIsCounted(t *testing.T) {
	topic := topicNamed("t")
	mixed := topic
	mixed.Name = "t,queue://q"
	for _, d := range []message.Destination{topic, mixed} {
		h := startBroker(t, nil, nil)
		g := h.connect("g", "g", "", nil)
		id := g.consume("g", d)
		g.produce("g", topic, 1)
		if e := g.do(&message.MessageAck{Consumer: id, Destination: topic, Type: message.PoisonAck,
			HasFirst: true, HasLast: true, First: g.delivered[0], Last: g.delivered[0],
			Count: 1}); e != nil {
			t.Fatal(e)
		}
		if n := h.b.dests.Find(topic).Reasons[message.Poisoned]; n != 1 ||
			h.b.rt.Counts.DeadLetters != 0 {
			t.Errorf("%s: POISONED %d, dead letters %d", d, n, h.b.rt.Counts.DeadLetters)
		}
	}
}

func TestBrowserRespectsPrefetch(t *testing.T) {
	for _, how := range []message.AckType{message.IndividualAck, message.StandardAck,
		message.DeliveredAck} {
		q := queueNamed("q")
		h := restartedWithBacklog(t, q, 450)
		g := h.connect("g", "g", "", nil)
		id := g.browse("g", q, 10)
		if len(g.delivered) != 10 || g.endOfBrowseCount() != 0 {
			t.Fatalf("%d messages and %d end markers without an acknowledgement", len(g.delivered),
				g.endOfBrowseCount())
		}
		for n := 0; n < len(g.delivered); n++ {
			g.ack(id, q, g.delivered[n], how, message.TransactionID{})
			if have := len(g.delivered) - n - 1; have > 10 {
				t.Fatalf("%d messages are unacknowledged", have)
			}
		}
		if len(g.delivered) != 450 || g.endOfBrowseCount() != 1 || h.b.dests.Find(q).Queue.Len() != 450 {
			t.Errorf("browsed %d of 450, %d end markers, %d left", len(g.delivered), g.endOfBrowseCount(),
				h.b.dests.Find(q).Queue.Len())
		}
	}
}

func TestBrowserWithoutPrefetchPulls(t *testing.T) {
	q := queueNamed("q")
	h := restartedWithBacklog(t, q, 3)
	g := h.connect("g", "g", "", nil)
	id := g.browse("g", q, 0)
	for n := range 5 {
		if want := min(n, 3); len(g.delivered) != want {
			t.Errorf("%d messages for %d pulls", len(g.delivered), n)
		}
		g.do(&message.MessagePull{Consumer: id, Destination: q, Timeout: 100})
	}
	if g.endOfBrowseCount() == 0 {
		t.Error("there is no end marker")
	}
}

func TestBrowserOfRemovedQueueGetsEndMarker(t *testing.T) {
	for _, reading := range []bool{true, false} {
		q := queueNamed("q")
		h := restartedWithBacklog(t, q, 450)
		g := h.connect("g", "g", "", nil)
		if reading {
			g.Handle(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1},
				Destination: q, PrefetchSize: 1000, Browser: true})
		} else {
			g.browse("g", q, 10)
		}
		g.do(&message.DestinationInfo{Destination: q, Op: message.RemoveDestination})
		if g.endOfBrowseCount() != 1 {
			t.Errorf("reading %v: %d end markers, want 1", reading, g.endOfBrowseCount())
		}
	}
}

func TestPullWaitsForPageWithoutPolling(t *testing.T) {
	q := queueNamed("q")
	h := restartedWithBacklog(t, q, 3)
	g := h.connect("g", "g", "", nil)
	id := message.ConsumerID{Connection: "g", Session: 1}
	g.do(&message.ConsumerInfo{ID: id, Destination: q})
	timers := h.unfiredTimers()
	g.Handle(&message.MessagePull{Consumer: id, Destination: q, Timeout: -1})
	h.b.EndIteration()
	if h.unfiredTimers() != timers {
		t.Error("the pull has set a timer")
	}
	h.run()
	if len(g.delivered) != 1 || g.endOfBrowseCount() != 0 {
		t.Errorf("%d messages, %d empty dispatches; want 1 and 0", len(g.delivered), g.endOfBrowseCount())
	}
	g.do(&message.MessagePull{Consumer: id, Destination: q, Timeout: 1 << 62})
	if len(g.delivered) != 2 {
		t.Errorf("%d messages for two pulls", len(g.delivered))
	}
}

func TestPullOfRemovedQueueIsAnswered(t *testing.T) {
	q := queueNamed("q")
	h := restartedWithBacklog(t, q, 3)
	g := h.connect("g", "g", "", nil)
	id := message.ConsumerID{Connection: "g", Session: 1}
	g.do(&message.ConsumerInfo{ID: id, Destination: q})
	g.Handle(&message.MessagePull{Consumer: id, Destination: q, Timeout: -1})
	g.Handle(&message.DestinationInfo{Destination: q, Op: message.RemoveDestination, Timeout: 1})
	h.run()
	h.advance(time.Minute)
	if len(g.delivered) != 0 || g.endOfBrowseCount() != 1 {
		t.Errorf("%d messages, %d empty dispatches; want 0 and 1", len(g.delivered), g.endOfBrowseCount())
	}
}

func TestBrowserWithoutMatchesYieldsLoop(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	g := h.connect("g", "g", "", nil)
	for n := range int64(3 * consumer.BrowseSlice) {
		g.Handle(g.newMessage("g", q, n+1))
	}
	before := len(g.received)
	g.Handle(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1, Value: 1},
		Destination: q, PrefetchSize: 10, Browser: true, NoLocal: true})
	if len(g.received) != before {
		t.Error("the browser scanned the whole queue without yielding")
	}
	h.run()
	if len(g.received) != before+1 {
		t.Errorf("received %d commands, want only the end marker", len(g.received)-before)
	}
}

// Like a consumer, a browser sees a transaction's messages only when the commit is durable.
func TestBrowserSkipsCommitInProgress(t *testing.T) {
	for _, how := range []message.TransactionType{message.CommitOnePhase, message.CommitTwoPhase} {
		q := queueNamed("q")
		h := startBroker(t, nil, nil)
		g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
		p.produce("p", q, 1)
		tx := p.begin("p", 1)
		if how == message.CommitTwoPhase {
			tx = xid(1)
			p.xaSteps(tx, begin, "ok")
		}
		p.sendTx(tx, q, 2)
		if how == message.CommitTwoPhase {
			p.xaSteps(tx, prepare, "vote 0")
		}
		p.submit(&message.TransactionInfo{Connection: "p", ID: tx, Type: how})
		for h.b.dests.Find(q).Queue.HeldCount() == 0 && h.runOne() {
		}
		g.submit(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1},
			Destination: q, PrefetchSize: 10, Browser: true})
		if got := deliveredSequences(g); got != "1" || g.endOfBrowseCount() != 1 {
			t.Errorf("commit %d: the browser gets %q and %d end markers", how, got, g.endOfBrowseCount())
		}
		h.run()
		g.browse("g", q, 10)
		if got := deliveredSequences(g); got != "1 1 2" {
			t.Errorf("commit %d: after it, the browser gets %q", how, got)
		}
	}
}

// The end-of-browse marker says whether maxBrowsePageSize has cut the result.
func TestEndMarkerReportsTruncatedBrowse(t *testing.T) {
	for _, c := range []struct {
		limit, have int64
		cut         int32
	}{{0, 5, 0}, {5, 5, 0}, {5, 6, 1}, {400, 401, 1}} {
		q := queueNamed("q")
		h := startBroker(t, restartedWithBacklog(t, q, c.have).disk, func(o *Options) {
			e := policy.NewEntry()
			e.MaxBrowsePageSize = int(c.limit)
			o.Policies = &policy.Map{Default: e}
		})
		g := h.connect("g", "g", "", nil)
		g.browse("g", q, 1000)
		last, _ := g.received[len(g.received)-1].(*message.MessageDispatch)
		want := c.have
		if c.limit > 0 {
			want = min(want, c.limit)
		}
		if int64(len(g.delivered)) != want || last == nil || last.Message != nil ||
			last.RedeliveryCounter != c.cut {
			t.Errorf("limit %d of %d: %d delivered, the end marker is %+v", c.limit, c.have,
				len(g.delivered), last)
		}
	}
}

// At its limit, a browser looks for one more match, but does not scan the whole queue for it.
func TestBrowserLookaheadIsBounded(t *testing.T) {
	need.Long(t)
	for _, c := range []struct {
		between int64 // messages after the limit that do not match
		more    bool  // a matching message follows them
		cut     int32
	}{{0, false, 0}, {0, true, consumer.BrowseCut}, {consumer.BrowseLookahead - 1, true,
		consumer.BrowseCut}, {consumer.BrowseLookahead, false, 0},
		{consumer.BrowseLookahead, true, consumer.BrowseMaybeCut}, {5 * consumer.BrowseLookahead, false,
			consumer.BrowseMaybeCut}} {
		for _, restarted := range []bool{false, true} {
			q := queueNamed("q")
			limited := func(o *Options) {
				e := policy.NewEntry()
				e.MaxBrowsePageSize = 2
				o.Policies = &policy.Map{Default: e}
			}
			h := startBroker(t, nil, limited)
			p, own := h.connect("p", "p", "", nil), h.connect("g", "g", "", nil)
			p.produce("p", q, 1)
			p.produce("p", q, 2)
			for n := range c.between {
				own.produce("g", q, n+1)
			}
			if c.more {
				p.produce("p", q, 3)
			}
			if restarted { // the messages are now paged out
				h = startBroker(t, h.disk, limited)
				own = h.connect("g", "g", "", nil)
			}
			own.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1, Value: 99},
				Destination: q, PrefetchSize: 1000, Browser: true, NoLocal: true})
			end, _ := own.received[len(own.received)-1].(*message.MessageDispatch)
			if len(own.delivered) != 2 || end == nil || end.Message != nil ||
				end.RedeliveryCounter != c.cut {
				t.Errorf("%d between, one more %v, restarted %v: %d delivered, the end marker is %+v",
					c.between,
					c.more, restarted, len(own.delivered), end)
			}
		}
	}
}

func TestATopicCountsTheMessagesThatExpireInAClientsPrefetch(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("c", "c", "", nil)
	topic := topicNamed("t")
	id := g.consume("c", topic)
	for n := range int64(3) {
		g.produce("c", topic, n+1)
	}
	g.mustDo(&message.MessageAck{Type: message.ExpiredAck, Destination: topic, Consumer: id,
		Last: g.delivered[1], HasLast: true, Count: 2})
	if got := h.b.dests.Find(topic).Counts.Expired; got != 2 || h.b.rt.Counts.Expired != 2 {
		t.Errorf("the topic counts %d and the broker %d expired messages, want 2", got,
			h.b.rt.Counts.Expired)
	}
}
