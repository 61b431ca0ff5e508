package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

func TestPeerLabelHasNameAndID(t *testing.T) {
	h := startBroker(t, nil, nil)
	if got := h.b.peers.Label("ID:x"); got != "ID:x" {
		t.Errorf("the label of an unknown peer is %q", got)
	}
	h.b.Advise(network.Event{Peer: message.BrokerInfo{ID: "ID:x", Name: "hub"}, Started: true})
	if got := h.b.peers.Label("ID:x"); got != "hub (ID:x)" {
		t.Errorf("the label of a linked peer is %q", got)
	}
	h.b.Advise(network.Event{Peer: message.BrokerInfo{ID: "ID:x", Name: "hub"}})
	if got := h.b.peers.Label("ID:x"); got != "hub (ID:x)" {
		t.Errorf("the label of a formerly linked peer is %q", got)
	}
}

func TestStoreFullRemedyNamesLimit(t *testing.T) {
	const mark = ", or raise the storeUsageHighWaterMark of its policyEntry (50%)"
	for _, c := range []struct {
		limit, pending int64
		percent        int
		space          store.Space
		want           string
	}{
		{1 << 20, 0, 100, store.Space{UsedBytes: 2 << 20, FreeBytes: 9 << 30},
			"raise storeUsage (1.0 MiB, of which 2.0 MiB are used)"},
		{1 << 20, 1 << 20, 50, store.Space{FreeBytes: -1},
			"raise storeUsage (1.0 MiB, of which 1.0 MiB are used)" + mark},
		{1 << 20, 0, 100, store.Space{FreeBytes: 10, ReserveBytes: 20},
			"consume messages, or free disk space (10 B are free, and 20 B must stay free)"},
		{0, 0, 100, store.Space{UsedBytes: 2 << 20, FreeBytes: -1, Full: true},
			"consume messages, raise storeUsage, or free disk space"},
	} {
		h := startBroker(t, nil, func(o *Options) {
			o.StoreLimitBytes = c.limit
			e := policy.NewEntry()
			e.Destination, e.Memory.StoreHighWaterPercent = queueNamed("Q"), c.percent
			o.Policies = &policy.Map{Entries: []*policy.Entry{e}}
		})
		h.space = func() store.Space { return c.space }
		h.setPendingBytes(c.pending)
		g := h.connect("g", "g", "", nil)
		g.Handle(g.newMessage("g", queueNamed("Q"), 1))
		row := h.explain(queueNamed("Q")).Rows[0]
		if row.Reason != message.StoreFull || !strings.HasSuffix(row.Remedy, c.want) {
			t.Errorf("%+v: %s has the remedy %s, want %s", c, row.Reason, row.Remedy, c.want)
		}
		if s := h.b.Status(); s.StoreLimitBytes != c.limit {
			t.Errorf("the status shows a limit of %d, want %d", s.StoreLimitBytes, c.limit)
		}
	}
}

// Nothing reaches the disk within one loop iteration, so the disk's usage is not enough.
func TestPendingBytesCountAgainstStoreLimit(t *testing.T) {
	const limit, each = 1 << 20, 100_000
	h := startBroker(t, nil, func(o *Options) { o.StoreLimitBytes = limit })
	h.space = func() store.Space { return store.Space{FreeBytes: -1} }
	g := h.connect("g", "g", "", nil)
	q := queueNamed("Q")
	var sends []*message.Message
	for n := range int64(30) {
		sends = append(sends, g.newLargeMessage("g", q, n+1, each, true))
	}
	for _, m := range sends {
		g.Handle(m)
	}
	if pending := h.b.journal.PendingBytes(); pending < limit || pending > limit+2*each {
		t.Errorf("%d bytes are pending, the limit is %d", pending, limit)
	}
	list := h.b.ingress.Waiting(h.b.dests.Find(q), nil)
	if len(list) == 0 || list[0].Kind != ingress.ForSpace || list[0].Reason != message.StoreFull {
		t.Errorf("the waiting sends are %+v", list)
	}
}

func TestExplainFindsOldestMessageAfterRestart(t *testing.T) {
	q := queueNamed("q")
	pause := func(old int64) *testBroker {
		h := restartedWithBacklog(t, q, old)
		return startBrokerAt(t, time.Hour, h.disk, nil)
	}
	first := message.MessageID{Sequence: 1, Producer: message.ProducerID{Connection: "p",
		Session: 1, Value: 1}}
	for _, fresh := range []int64{0, 1} {
		h := pause(2)
		if p := h.connect("n", "n", "", nil); fresh > 0 {
			p.produce("n", q, 1)
		}
		row := h.explain(q).Rows[0]
		if row.Count != 2+fresh || row.Oldest != (inspect.Oldest{ID: first, Age: time.Hour}) {
			t.Errorf("with %d new messages: %+v", fresh, row)
		}
	}
	h := pause(2)
	h.connect("n", "n", "", nil).produce("n", q, 1)
	h.failingReads = 1
	if o := h.explain(q).Rows[0].Oldest; o.ID == first || !o.Unknown {
		t.Errorf("the store cannot be read, and the oldest is %+v", o)
	}
	h = pause(900)
	g := h.connect("g", "g", "", nil)
	id := message.ConsumerID{Connection: "g", Session: 1, Value: 1}
	g.do(&message.ConsumerInfo{ID: id, Destination: q, PrefetchSize: 10})
	x := h.explain(q)
	if x.Stored == 0 || x.StoredOldest.Age != time.Hour || len(g.delivered) != 10 {
		t.Errorf("with a consumer whose window is full: %+v", x)
	}
}

// The range that could not be read may have an older message.
func TestExplainMarksOldestUnknownAfterFailedRead(t *testing.T) {
	q := queueNamed("q")
	h := restartedWithBacklog(t, q, 3)
	g := h.connect("g", "g", "", nil)
	id := g.consume("g", q)
	g.xaSteps(xid(1), begin, "ok") // holds the second message, so that two ranges are read
	g.ack(id, q, g.delivered[1], message.IndividualAck, xid(1))
	g.xaSteps(xid(1), end, "ok", prepare, "vote 0")
	for broken, want := range []int64{1, 3} {
		h = h.crashAndRestart()
		h.failingReads = broken
		row := h.explain(q).Rows[0]
		if row.Reason != message.NoConsumer || row.Count != 2 ||
			row.Oldest.ID.Sequence != want || row.Oldest.Unknown != (broken > 0) {
			t.Errorf("%d reads fail: %+v, want number %d", broken, row, want)
		}
	}
}

// A page is loaded while explain searches for the oldest paged-out message.
func TestStoredOldestSkipsMessagesPagedInMeanwhile(t *testing.T) {
	q := queueNamed("q")
	const entriesPerRead = 512 // as in package dest
	h := startBrokerAt(t, time.Hour, restartedWithBacklog(t, q, 3*entriesPerRead).disk, nil)
	g := h.connect("g", "g", "", nil)
	g.Handle(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1, Value: 1},
		Destination: q, PrefetchSize: entriesPerRead + 50})
	for len(g.delivered) == 0 {
		h.runOne()
	}
	for h.b.EndIteration(); len(h.storeJobs) == 0; h.b.EndIteration() {
		h.runOne()
	}
	had := h.b.dests.Find(q).Queue.PagedOut()
	var x *inspect.Explanation
	h.b.Explain(q, nil, func(e *inspect.Explanation) { x = e })
	h.run()
	o := x.StoredOldest
	if has := h.b.dests.Find(q).Queue.PagedOut(); has >= had || o.Unknown ||
		o.ID.Sequence != 3*entriesPerRead-has+1 {
		t.Errorf("%d messages were paged out, now %d, and the oldest is %+v", had, has, o)
	}
}

func TestExplainOfOneMessageOmitsOthers(t *testing.T) {
	q := queueNamed("q")
	for _, n := range []int64{1, 900} {
		for _, consumed := range []bool{false, true} {
			h := restartedWithBacklog(t, q, n)
			if consumed {
				h.connect("g", "g", "", nil).consume("g", q)
			}
			id := message.MessageID{Sequence: n, Producer: message.ProducerID{Connection: "p",
				Session: 1, Value: 1}}
			var x *inspect.Explanation
			h.b.Explain(q, &id, func(e *inspect.Explanation) { x = e })
			h.run()
			if !x.Found || len(x.Rows) != 1 || x.Rows[0].Count != 1 || x.Stored != 0 {
				t.Errorf("the last of %d, consumed %v: %+v", n, consumed, x)
			}
		}
	}
}

// A blocked send can also be found by its id.
func TestExplainOfOneMessageOmitsOtherBlockedSends(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		e := policy.NewEntry()
		e.Memory.LimitBytes = 2000
		o.Policies = &policy.Map{Default: e}
	})
	g := h.connect("p", "p", "", nil)
	p := message.ProducerID{Connection: "p", Session: 1, Value: 1}
	g.do(&message.ProducerInfo{ID: p})
	const sends = 10
	id := func(n int) *message.MessageID { return &message.MessageID{Producer: p, Sequence: int64(n)} }
	for n := range sends {
		g.submit(&message.Message{Producer: p, Destination: queueQ, ID: *id(n),
			Content: make([]byte, 500)})
		h.run()
	}
	d := h.b.dests.Find(queueQ)
	if h.b.ingress.BlockedCount(d) < 2 || d.Queue.Len() < 2 {
		t.Fatalf("%d sends are blocked, %d messages are in the queue", h.b.ingress.BlockedCount(d),
			d.Queue.Len())
	}
	for n := range sends + 1 {
		var x *inspect.Explanation
		h.b.Explain(queueQ, id(n), func(e *inspect.Explanation) { x = e })
		h.run()
		want := message.NoConsumer
		if int64(n) >= d.Queue.Len() {
			want = message.MemoryFull
		}
		if n == sends {
			if x.Found || len(x.Rows) != 0 {
				t.Errorf("an unknown message is explained as %+v", x)
			}
		} else if !x.Found || len(x.Rows) != 1 || x.Rows[0].Count != 1 || x.Rows[0].Reason != want {
			t.Errorf("message %d: %+v, want one row with %s", n, x, want)
		}
	}
}

func TestExplainRowHasConsumerAddressAndSelector(t *testing.T) {
	q := queueNamed("q")
	h := startBroker(t, nil, nil)
	h.connect("p", "p", "", nil).produce("p", q, 1)
	g := h.connect("g", "g", "", nil)
	g.conn.Remote.Address = "tcp://10.0.0.7:50312"
	id := message.ConsumerID{Connection: g.cid("g"), Session: 1, Value: 1}
	if e := g.do(&message.ConsumerInfo{ID: id, Destination: q, PrefetchSize: 1,
		Selector: "kind='a'"}); e != nil {
		t.Fatal(e)
	}
	x := h.explain(q)
	if len(x.Rows) != 1 || x.Rows[0].Reason != message.SelectorNoMatch ||
		x.Rows[0].Selector != "kind='a'" || x.Rows[0].Address != g.conn.Remote.Address {
		t.Errorf("explained as %+v", x.Rows)
	}
}

// A message that the selector rejects is not waiting for the consumer's full prefetch window.
func TestExplainPrefersSelectorMismatchToFullWindow(t *testing.T) {
	q := queueNamed("q")
	h := startBroker(t, nil, nil)
	p, g := h.connect("p", "p", "", nil), h.connect("g", "g", "", nil)
	if e := g.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: g.cid("g"), Session: 1,
		Value: 1}, Destination: q, PrefetchSize: 2, Selector: "kind='a'"}); e != nil {
		t.Fatal(e)
	}
	for n := range int64(20) {
		m := p.newMessage("p", q, n+1)
		if n%2 == 0 {
			if err := m.SetProperties(message.Property{Name: "kind", Value: "a"}); err != nil {
				t.Fatal(err)
			}
		}
		p.do(m)
	}
	counts := map[message.Reason]int64{}
	for _, row := range h.explain(q).Rows {
		counts[row.Reason] += row.Count
	}
	if counts[message.SelectorNoMatch] != 10 || counts[message.WindowFull] != 8 ||
		counts[message.InFlight] != 2 {
		t.Errorf("explained as %v", counts)
	}
	id := message.MessageID{Producer: message.ProducerID{Connection: "p", Session: 1, Value: 1},
		Sequence: 2}
	var x *inspect.Explanation
	h.b.Explain(q, &id, func(e *inspect.Explanation) { x = e })
	h.run()
	if len(x.Rows) != 1 || x.Rows[0].Reason != message.SelectorNoMatch {
		t.Errorf("message 2 is explained as %+v", x.Rows)
	}
}

// Of messages that arrived at the same time the first is the oldest, although the clock advances
// while they are examined.
func TestExplainBreaksAgeTiesByOrder(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connect("p", "p", "", nil)
	for i := range int64(5) {
		p.produce("p", queueQ, i+1)
	}
	at := h.Now
	h.mono = func() time.Duration { at++; return at }
	if x := h.explain(queueQ); len(x.Rows) != 1 || x.Rows[0].Oldest.ID.Sequence != 1 {
		t.Errorf("%+v", x.Rows)
	}
}

// explainBurstMessage explains message n of sendBurst on a topic.
func (h *testBroker) explainBurstMessage(topic message.Destination, g *testClient,
	n int64) *inspect.Explanation {
	h.t.Helper()
	id := g.newLargeMessage("burst", topic, n, 0, false).ID
	var x *inspect.Explanation
	h.b.Explain(topic, &id, func(found *inspect.Explanation) { x = found })
	for range 50 {
		h.run()
	}
	if x == nil {
		h.t.Fatalf("the explanation of message %d does not end", n)
	}
	return x
}

// A message is found in the head of a backlog, in its spilled part, and in its tail. If it is not
// found, the remark says whether a part could not be read.
func TestExplainFindsMessageInSpilledBacklog(t *testing.T) {
	h, topic := startBroker(t, nil, withTempStore), topicNamed("t")
	r := h.slowSubscriber(1, 400)
	q := h.backlogOf(topic)
	last := int64(q.Ready()) + q.Spilled() + 1 // the last spilled; one has been delivered
	for _, n := range []int64{2, last - q.Spilled(), last - q.Spilled() + 1, last, last + 1, 400} {
		x := h.explainBurstMessage(topic, r.testClient, n)
		spilled := int64(0)
		if n > last-q.Spilled() && n <= last {
			spilled = 1
		}
		if !x.Found || len(x.Rows) != 1 || x.Rows[0].Count != 1 || x.Spilled != spilled ||
			x.Rows[0].Oldest.ID.Sequence != n || x.Rows[0].Reason != message.WindowFull {
			t.Errorf("message %d, with %d to %d spilled: %+v", n, last-q.Spilled()+1, last, x)
		}
	}
	for _, n := range []int64{1, 401} {
		if x := h.explainBurstMessage(topic, r.testClient, n); x.Found || len(x.Rows) != 0 {
			t.Errorf("message %d: %+v", n, x)
		}
	}
	spilled, first, _ := q.SpillRange()
	h.tempStore.Damage(spilled.ID, first+300, first+320)
	h.skipStoreCheck = true
	if x := h.explainBurstMessage(topic, r.testClient, 401); x.Found || !strings.Contains(x.Remark,
		"cannot be read") {
		t.Errorf("with a damaged range: %+v", x)
	}
	h.failingReads = 1
	if x := h.explainBurstMessage(topic, r.testClient, last); x.Found || !strings.Contains(x.Remark,
		"cannot be read") {
		t.Errorf("with a failed read: %+v", x)
	}
}

// A message that is paged in during the search is found in memory. The explanation also ends if the
// consumer closes meanwhile.
func TestExplainFindsMessageBeingPagedIn(t *testing.T) {
	for _, gone := range []bool{false, true} {
		h, topic := startBroker(t, nil, withTempStore), topicNamed("t")
		r := h.slowSubscriber(1, 400)
		q := h.backlogOf(topic)
		n := int64(q.Ready()) + 2 // the first spilled message; one has been delivered
		id := r.newLargeMessage("burst", topic, n, 0, false).ID
		for len(h.storeJobs) == 0 { // consume until the first page is being read
			r.Handle(&message.MessageAck{Consumer: r.id, Destination: topic, Type: message.StandardAck,
				Last: r.delivered[len(r.delivered)-1], HasLast: true, Count: 1})
			h.b.EndIteration()
		}
		if _, first, _ := q.SpillRange(); first != 1 || q.Ready() == 0 {
			t.Fatalf("%d messages are in memory, and the spilled ones begin at %d", q.Ready(), first)
		}
		var x *inspect.Explanation
		h.b.Explain(topic, &id, func(found *inspect.Explanation) { x = found })
		if gone {
			r.Gone()
		}
		for range 50 {
			h.run()
		}
		_, first, _ := q.SpillRange()
		if x == nil || x.Found == gone || x.Spilled > 0 || !gone && first < 3 {
			t.Fatalf("consumer gone %t, spilled messages begin at %d: %+v", gone, first, x)
		}
	}
}

func TestExplainCoversTopicBacklogOfBridge(t *testing.T) {
	h, topic := startBroker(t, nil, withTempStore), topicNamed("t")
	e := &testBridge{}
	if err := h.b.Subscribe(&network.Subscription{Peer: "ID:a", Filter: e, Sink: e,
		Info: &message.ConsumerInfo{ID: message.ConsumerID{Connection: "n", Value: 1}, Destination: topic,
			PrefetchSize: 2}}); err != nil {
		t.Fatal(err)
	}
	h.sendBurst(topic, 1, 400, 0)
	x := h.explain(topic)
	if len(x.Rows) != 1 || x.Rows[0].Count != 398 || x.Rows[0].Reason != message.RemoteWindowFull ||
		x.Rows[0].Who != "bridge to ID:a" || x.Spilled < 100 {
		t.Errorf("explained as %+v", x)
	}
}

// One backlog has messages of two topics. Each topic is shown with its own part.
func TestExplainSplitsBacklogMemoryByTopic(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.MemoryLimitBytes = 195_000 })
	g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
	both, _ := message.ParseDestination("topic://A,topic://B", message.Topic)
	g.consumeWith("g", both, 1, "")
	for n := range int64(10) {
		p.Handle(p.newLargeMessage("p", topicNamed("A"), n+1, 20_000, false))
	}
	p.Handle(p.newLargeMessage("p", topicNamed("B"), 11, 20_000, false))
	p.doBlocked(p.newLargeMessage("p", queueQ, 12, 100, false))
	got := h.explain(queueQ).Rows[0].Remark
	for _, name := range []string{"A", "B"} {
		d := h.b.dests.Find(topicNamed(name))
		want := fmt.Sprintf("topic://%s (%s, of which %[2]s for ", name, plural.Bytes(d.Usage.Used()))
		if d.Usage.Used() == 0 || !strings.Contains(got, want) {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

// The memory may be used by another destination than the one whose sends are blocked.
func TestExplainNamesUsersOfMemory(t *testing.T) {
	topic := topicNamed("T")
	for _, c := range []struct {
		holds, to message.Destination
		limit     int64 // of the destination
		want      []string
	}{
		{queueQ, queueNamed("empty"), 0, []string{"used by queue://" + queueQ.Name + " (",
			"of client g at test"}},
		{queueQ, topic, 0, []string{"used by queue://" + queueQ.Name + " ("}},
		{topic, queueNamed("empty"), 0, []string{"used by topic://T (",
			"of client g at test"}},
		{queueQ, queueQ, 1 << 19, []string{"used by queue://" + queueQ.Name + " (",
			"of client g at test"}},
	} {
		h := startBroker(t, nil, func(o *Options) {
			o.MemoryLimitBytes = 1 << 20
			e := policy.NewEntry()
			e.Memory.LimitBytes = c.limit
			o.Policies = &policy.Map{Default: e}
		})
		g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
		prefetch := int32(1000)
		if c.holds.IsTopic() {
			prefetch = 1
		}
		g.consumeWith("g", c.holds, prefetch, "")
		n := int64(0)
		for full := false; !full; full = h.blockedAt(c.holds) > 0 {
			n++
			p.submit(p.newLargeMessage("p", c.holds, n, 20_000, false))
			h.run()
		}
		other := h.connect("o", "o", "", nil)
		other.submit(other.newLargeMessage("o", c.to, 1, 20_000, false))
		h.run()
		for _, row := range h.explain(c.to).Rows {
			if row.Reason != message.MemoryFull {
				continue
			}
			for _, want := range c.want {
				if !strings.Contains(row.Remark, want) || strings.Contains(row.Remark, ";") {
					t.Errorf("%s is blocked by %s: %q, want %q", c.to, c.holds, row.Remark, want)
				}
			}
			c.want = nil
		}
		if c.want != nil {
			t.Errorf("no send to %s is blocked: %+v", c.to, h.explain(c.to).Rows)
		}
	}
}

func TestStatusShowsWhyOldestMessagesWait(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	p := h.connect("p", "p", "", nil)
	for i := range int64(2 * inspect.SamplePerQueue) {
		p.produce("p", q, i+1)
	}
	if got := h.waitsOf(q); !slices.Equal(got, []message.Reason{message.NoConsumer}) {
		t.Errorf("without a consumer: %v", got)
	}
	short := p.newMessage("p", queueNamed("short"), 1)
	short.Expiration = h.Wall() + 1000
	p.do(short)
	h.advance(2 * time.Second)
	if got := h.waitsOf(queueNamed("short")); !slices.Equal(got, []message.Reason{message.Expired}) {
		t.Errorf("with an expired message: %v", got)
	}
	g := h.connect("g", "g", "", nil)
	c := message.ConsumerID{Connection: g.cid("g"), Session: 1, Value: 1}
	if e := g.do(&message.ConsumerInfo{ID: c, Destination: q, PrefetchSize: 1,
		Selector: "a = 1"}); e != nil {
		t.Fatal(e)
	}
	if got := h.waitsOf(q); !slices.Equal(got, []message.Reason{message.SelectorNoMatch}) {
		t.Errorf("with a selector: %v", got)
	}
	g = h.connect("f", "f", "", nil)
	if e := g.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: g.cid("f"), Session: 1,
		Value: 1}, Destination: q, PrefetchSize: 1}); e != nil {
		t.Fatal(e)
	}
	want := []message.Reason{message.SelectorNoMatch, message.WindowFull}
	if got := h.waitsOf(q); !slices.Equal(got, want) {
		t.Errorf("with a second consumer whose window is full: %v, want %v", got, want)
	}
}

// A topic holds no messages itself, but sends are blocked there as at a queue.
func TestStatusShowsWhySendsAreBlocked(t *testing.T) {
	for _, d := range []message.Destination{queueQ, topicNamed("T")} {
		h := startBroker(t, nil, func(o *Options) {
			e := policy.NewEntry()
			e.Memory.LimitBytes = 2000
			o.Policies = &policy.Map{Default: e}
		})
		g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
		g.consumeWith("g", d, 1, "")
		if got := h.waitsOf(d); len(got) != 0 {
			t.Errorf("%s: the reasons are %v although nothing waits", d, got)
		}
		for n := range int64(10) {
			p.submit(p.newLargeMessage("p", d, n+1, 500, false))
			h.run()
		}
		if x := h.b.dests.Find(d); h.b.ingress.BlockedCount(x) == 0 {
			t.Fatalf("%s: no send is blocked", d)
		}
		if got := h.waitsOf(d); !slices.Contains(got, message.MemoryFull) {
			t.Errorf("%s: the reasons are %v", d, got)
		}
	}
}
