package broker

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// sendKeyed sends a non-persistent message with a priority and, unless k is nil, a property "k".
func (g *testClient) sendKeyed(id string, d message.Destination, n int64, priority uint8, k any) {
	g.h.t.Helper()
	m := g.newMessage(id, d, n)
	m.Priority, m.Timestamp, m.Persistent = priority, n, false
	m.Content = fmt.Append(nil, n)
	if k != nil {
		if err := m.SetProperties(message.Property{Name: "k", Value: k}); err != nil {
			g.h.t.Fatal(err)
		}
	}
	g.do(m)
}

func TestPendingLimitBoundsTopicBacklog(t *testing.T) {
	none := []any{nil, nil, nil, nil, nil, nil, nil, nil, nil}
	for _, c := range []struct {
		name          string
		limit         int
		kind          policy.EvictionKind
		consumerLimit int32
		k             []any
		want          string
		discarded     int64
	}{
		{"no limit", -1, policy.EvictOldest, 0, none, "1 2 3 4 5 6 7 8 9", 0},
		{"constant limit", 3, policy.EvictOldest, 0, none, "1 2 7 8 9", 4},
		{"lower consumer limit", 3, policy.EvictOldest, 2, none, "1 2 8 9", 5},
		{"higher consumer limit", 3, policy.EvictOldest, 4, none, "1 2 7 8 9", 4},
		{"consumer limit only", -1, policy.EvictOldest, 4, none, "1 2 6 7 8 9", 3},
		{"limit 0", 0, policy.EvictOldest, 0, none, "1 2", 7},
		// The priority of a message is its number modulo 5.
		{"by priority", 3, policy.EvictLowestPriority, 0, none, "1 2 4 8 9", 4},
		{"by a missing property", 3, policy.EvictUniqueProperty, 0, none, "1 2 7 8 9", 4},
		{"by a property", 3, policy.EvictUniqueProperty, 0,
			[]any{"x", "x", "a", "b", "a", "a", "b", nil, "c"}, "1 2 6 7 9", 4},
		{"by a property of values that cannot be compared", 3, policy.EvictUniqueProperty, 0,
			[]any{"x", "x", []byte("a"), []byte("a"), []byte("a"), []byte("a"), nil, nil, nil}, "1 2 7 8 9",
			4},
	} {
		h := startBroker(t, nil, withPendingLimit(c.limit, c.kind))
		d := topicNamed("t")
		r := &durableClient{testClient: h.connect("c", "c", "", nil)}
		if e := r.subscribe("", "t", func(i *message.ConsumerInfo) {
			i.PrefetchSize, i.MaximumPendingMessageLimit = 2, c.consumerLimit
		}); e != nil {
			t.Fatal(e)
		}
		p := h.connect("p", "p", "", nil)
		for i, k := range c.k {
			p.sendKeyed("p", d, int64(i+1), uint8((i+1)%5), k)
		}
		h.wantTopicDrops(message.PendingLimit, c.discarded)
		pending := int64(0)
		if x := h.explain(d); len(x.Rows) > 0 {
			pending = x.Rows[0].Count
			if x.Rows[0].Reason != message.WindowFull || !strings.Contains(x.Rows[0].Who, "client c") {
				t.Errorf("%s: explained as %+v", c.name, x.Rows[0])
			}
		}
		if want := 7 - c.discarded; pending != want {
			t.Errorf("%s: explain shows %d pending, want %d", c.name, pending, want)
		}
		if got := r.drain(); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		for _, e := range h.events {
			if e.Reason == message.PendingLimit && !strings.Contains(e.Text, "client c") {
				t.Errorf("%s: the discard is logged as %q", c.name, e.Text)
			}
		}
		if used := h.b.dests.Memory.Used(); used != 0 {
			t.Errorf("%s: %d bytes stay charged", c.name, used)
		}
	}
}

// Expired messages are dropped first when the backlog exceeds the limit or the high-water mark.
func TestPendingLimitDropsExpiredMessagesFirst(t *testing.T) {
	for _, c := range []struct {
		highWater          int
		expired, discarded int64
	}{{1000, 2, 1}, {2, 2, 1}, {0, 2, 1}} {
		h := startBroker(t, nil, func(o *Options) {
			withPendingLimit(4, policy.EvictOldest)(o)
			o.Policies.Default.Eviction.ExpiredHighWater = c.highWater
		})
		r := &durableClient{testClient: h.connect("c", "c", "", nil)}
		if e := r.subscribe("", "t", func(i *message.ConsumerInfo) { i.PrefetchSize = 1 }); e != nil {
			t.Fatal(e)
		}
		p := h.connect("p", "p", "", nil)
		for n := range int64(8) {
			m := p.newMessage("p", topicNamed("t"), n+1)
			switch n {
			case 2, 3:
				m.Expiration = h.Wall() + 1000
			case 4:
				m.Expiration = h.Wall() + 100_000
			case 5: // the fifth pending message
				h.advance(2 * time.Second)
			}
			p.do(m)
		}
		if got := r.drain(); got != "1 5 6 7 8" {
			t.Errorf("high water %d: got %q", c.highWater, got)
		}
		h.wantTopicDrops(message.PendingLimit, c.discarded)
		if n := h.b.rt.Counts.Expired; n != c.expired {
			t.Errorf("high water %d: %d expired, want %d", c.highWater, n, c.expired)
		}
	}
}

// Expired messages in the middle of a long backlog are found before many others are discarded.
func TestPendingLimitFindsExpiredMessagesInLongBacklog(t *testing.T) {
	h := startBroker(t, nil, withPendingLimit(160, policy.EvictOldest))
	g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
	g.consumeWith("g", topicNamed("t"), 1, "")
	for n := range int64(190) {
		m := p.newMessage("p", topicNamed("t"), n+1)
		if n >= 80 && n < 110 {
			m.Expiration = h.Wall() + 1000
		}
		if n == 161 {
			h.advance(2 * time.Second)
		}
		p.do(m)
	}
	if discarded := h.b.rt.Counts.Reasons[message.PendingLimit]; h.b.rt.Counts.Expired != 30 ||
		discarded > 10 {
		t.Errorf("%d expired, %d discarded; want 30 and at most 10", h.b.rt.Counts.Expired, discarded)
	}
}

// Discarded and expired messages each have their own advisory. A limit of 0 keeps no backlog and
// publishes none.
func TestPendingLimitPublishesAdvisories(t *testing.T) {
	for _, c := range []struct {
		limit             int
		discards, expired int
	}{{4, 1, 2}, {0, 0, 0}} {
		h := startBroker(t, nil, func(o *Options) {
			withPendingLimit(c.limit, policy.EvictOldest)(o)
			o.Policies.Default.Advisory.Discarding = true
		})
		l := h.listenToAdvisories()
		l.consume("l", topicNamed("ActiveMQ.Advisory.Expired.>"))
		g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
		g.consumeWith("g", topicNamed("t"), 1, "")
		for n := range int64(8) {
			m := p.newMessage("p", topicNamed("t"), n+1)
			switch n {
			case 2, 3:
				m.Expiration = h.Wall() + 1000
			case 5:
				h.advance(2 * time.Second)
			}
			p.do(m)
		}
		advisories := map[string]int{}
		for _, kind := range l.advisoryKinds() {
			advisories[kind]++
		}
		if len(advisories) > 2 || advisories["MessageDiscarded"] != c.discards ||
			advisories["Expired"] != c.expired {
			t.Errorf("limit %d: the advisories are %v", c.limit, advisories)
		}
	}
}

// A new message does not cause a scan of the whole backlog. A discarded message that has expired is
// counted as expired.
func TestPendingLimitCostIsIndependentOfBacklog(t *testing.T) {
	const limit, more = 50_000, 2000
	for _, c := range []struct {
		name    string
		kind    policy.EvictionKind
		ttl     func(n int64) int64 // time to live in ms; 0 for unlimited
		expired int64               // at least
	}{
		{"one expires each ms", policy.EvictOldest, func(int64) int64 { return limit - 10 }, more - 10},
		{"few expire each ms", policy.EvictOldest, func(n int64) int64 {
			return (n%2 + 1) * limit * 9 / 10
		}, 1},
		{"a property", policy.EvictUniqueProperty, func(int64) int64 { return 0 }, 0},
	} {
		h := startUnchecked(t, withPendingLimit(limit, c.kind))
		g, p := h.connect("g", "g", "", nil), h.connect("p", "p", "", nil)
		g.consumeWith("g", topicNamed("t"), 1, "")
		d := h.b.dests.Find(topicNamed("t"))
		first := p.newMessage("p", topicNamed("t"), 0)
		send := func(n int64) {
			h.Now += time.Millisecond
			m := first.Clone()
			m.Persistent, m.BrokerSequence = false, n
			if ms := c.ttl(n); ms > 0 {
				m.Expiration = h.Wall() + ms
			}
			if err := m.SetProperties(message.Property{Name: "k", Value: n % 40_000}); err != nil {
				t.Fatal(err)
			}
			d.Put(m, nil)
		}
		for n := range int64(limit + 1) {
			send(n + 1)
		}
		withinCPUTime(t, c.name, 2*time.Second, func() {
			for n := range int64(more) {
				send(limit + n + 2)
			}
		})
		if n := h.b.rt.Counts.Expired; n < c.expired {
			t.Errorf("%s: %d are expired", c.name, n)
		}
	}
}

// The limit is meant for slow consumers, and a full bridge does not mean that a remote one is slow.
func TestBridgeHasNoPendingLimit(t *testing.T) {
	h := startBroker(t, nil, withPendingLimit(1, policy.EvictOldest))
	b := h.connect("b", "b", "", &message.BrokerInfo{ID: "ID:peer", Name: "peer",
		NetworkConnection: true})
	b.consumeWith("b", topicNamed("t"), 2, "")
	h.publish("t", 1, 9)
	h.wantTopicDrops(message.PendingLimit, 0)
	if n := h.b.dests.Memory.Used(); n == 0 {
		t.Error("the bridge has no backlog")
	}
}

// Dead letters go to a topic that the slow consumer also subscribes to, so some are discarded
// again.
func TestSlowConsumerCanReceiveItsOwnDeadLetters(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		withPendingLimit(3, policy.EvictOldest)(o)
		e := o.Policies.Default
		e.DeadLetter = policy.NewDeadLetter(policy.DeadLetterIndividual)
		e.DeadLetter.UseQueueForTopicMessages = false
	})
	r := &durableClient{testClient: h.connect("c", "c", "", nil)}
	if e := r.subscribe("", ">", func(i *message.ConsumerInfo) { i.PrefetchSize = 2 }); e != nil {
		t.Fatal(e)
	}
	h.publish("t", 1, 30)
	r.drain()
	if used := h.b.dests.Memory.Used(); used != 0 {
		t.Errorf("%d bytes stay charged", used)
	}
	if n := h.b.rt.Counts.DeadLetters; n < 20 || n > 60 {
		t.Errorf("%d dead letters", n)
	}
}
