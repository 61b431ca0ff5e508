package broker

import (
	"fmt"
	"testing"

	"hopwire/internal/domain/message"
)

// comparisons returns the work of f; see dest.Stats.
func (h *testBroker) comparisons(f func()) int64 {
	before := h.b.dests.Stats().Comparisons
	f()
	return h.b.dests.Stats().Comparisons - before
}

func TestAWildcardAndADestinationAreComparedOnlyIfTheyMayMatch(t *testing.T) {
	const n = 100
	for _, kind := range []string{"queue", "topic", "durable", "bridge", "browser"} {
		h := startUnchecked(t, nil)
		g, link := &durableClient{testClient: h.connect("g", "g", "", nil)}, &testBridge{}
		name := func(i int64, last string) message.Destination {
			if kind == "topic" || kind == "durable" {
				return topicNamed(fmt.Sprint("dev.", i, ".", last))
			}
			return queueNamed(fmt.Sprint("dev.", i, ".", last))
		}
		work := h.comparisons(func() {
			for i := range int64(n) {
				g.produce("g", name(i, "old"), 2*i+1)
				switch pattern := name(i, ">"); kind {
				case "durable":
					_ = g.subscribe(fmt.Sprint(i), pattern.Name, nil) // the deliveries show a failure
				case "bridge":
					h.subscribeBridge("ID:p", pattern, link)
				case "browser":
					g.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1, Value: i},
						Destination: pattern, PrefetchSize: 10, Browser: true})
				default:
					g.consume("g", pattern)
				}
				g.produce("g", name(i, "new"), 2*i+2)
			}
		})
		if got := len(g.delivered) + len(link.forwarded); got < n || work < n || work > 5*n {
			t.Errorf("%s: %d wildcards got %d messages after %d comparisons", kind, n, got, work)
		}
	}
}

func TestAMessageIsComparedOnlyWithTheDurableSelectorsThatMayMatch(t *testing.T) {
	const n = 100
	h := startUnchecked(t, nil)
	g := &durableClient{testClient: h.connect("g", "g", "", nil)}
	subscribe := func(i int) {
		e := g.subscribe(fmt.Sprint(i), []string{"T", "*"}[i%2], func(c *message.ConsumerInfo) {
			c.Selector = fmt.Sprintf([]string{"JMSType = '%d'", "JMSType IN ('%d', 'x')",
				"JMSPriority = 0 AND JMSType = '%d'"}[i%3], i)
		})
		if e != nil {
			t.Fatal(e)
		}
	}
	sent := int64(0)
	sendToAll := func(state string, wantEach int64) {
		t.Helper()
		p := h.connect("p", "p", "", nil)
		defer p.Gone()
		work := h.comparisons(func() {
			for i := range n {
				sent++
				m := p.newMessage("p", topicNamed("T"), sent)
				m.Type, m.Priority = fmt.Sprint(i), 0
				p.mustDo(m)
			}
		})
		if work > 2*n {
			t.Errorf("%s: %d comparisons for %d messages", state, work, n)
		}
		if size := h.b.dests.FindDurable("g", "7").Size(); size != wantEach {
			t.Errorf("%s: a subscription has %d messages, want %d", state, size, wantEach)
		}
	}
	for i := range n - 1 {
		subscribe(i)
	}
	sendToAll("connected", 1)
	subscribe(n - 1)
	g.Gone()
	h.connect("g2", "g", "", nil).mustDo(&message.RemoveSubscriptionInfo{SubscriptionName: "0"})
	sendToAll("offline", 2)
	for _, s := range h.b.Subscriptions() {
		if refused := s.Reasons[message.SelectorNoMatch]; s.Size == 0 || refused != s.Size*(n-1) {
			t.Errorf("subscription %s has %d messages and has refused %d", s.Name, s.Size, refused)
		}
	}
	h = h.crashAndRestart()
	h.skipStoreCheck = true
	sendToAll("restarted", 3)
}

// BenchmarkDurableSelectors sends messages of which each matches one of many durable subscribers.
func BenchmarkDurableSelectors(b *testing.B) {
	for _, n := range []int{1, 100, 1000} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			h, topic := startUnchecked(&testing.T{}, nil), topicNamed("T")
			all := make([]*durableClient, n)
			for i := range all {
				all[i] = h.subscribe(fmt.Sprint(i), "s", topic.Name, func(c *message.ConsumerInfo) {
					c.Selector = fmt.Sprintf("JMSType = '%d'", i)
				})
			}
			p := h.connect("p", "p", "", nil)
			for i := 0; b.Loop(); i++ {
				m := p.newMessage("p", topic, int64(i+1))
				m.Type, m.Persistent = fmt.Sprint(i%n), false
				p.Handle(m)
				h.run()
				all[i%n].ackAll()
			}
		})
	}
}
