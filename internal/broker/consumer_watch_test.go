package broker

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/broker/consumer"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// watch opens a watcher on the connection with that id.
func (g *testClient) watch(id string, d message.Destination) message.ConsumerID {
	g.h.t.Helper()
	k := message.ConsumerID{Connection: g.cid(id), Session: 1, Value: 900}
	if refusal := g.do(&message.ConsumerInfo{ID: k, Destination: d, Browser: true,
		DestinationOptions: consumer.WatchOption}); refusal != nil {
		g.h.t.Fatal(refusal)
	}
	return k
}

// watched returns how many messages a watcher was shown, and the gaps that it was told of.
func (g *testClient) watched() string {
	var gaps []int32
	for _, c := range g.received {
		if gap, ok := c.(*message.MessageDispatch); ok {
			gaps = append(gaps, gap.RedeliveryCounter)
		}
	}
	return fmt.Sprint(len(g.delivered), gaps)
}

func TestAWatcherSkipsFromAFullWindowUntilHalfOfItIsRead(t *testing.T) {
	h := startBroker(t, nil, nil)
	topic := topicNamed("T")
	producer, g := h.connect("p", "p", "", nil), h.connect("w", "w", "", nil)
	id := g.watch("w", topic)
	sequence := int64(0)
	send := func(n int) {
		for range n {
			sequence++
			m := producer.newMessage("p", topic, sequence)
			m.Content, m.Properties = nil, nil
			m.Content = make([]byte, consumer.WatchWindowBytes/8-m.Size())
			producer.do(m)
		}
	}
	ack := func(n int32) {
		g.do(&message.MessageAck{Consumer: id, Destination: topic, Type: message.StandardAck, Count: n})
	}
	want := func(state string) {
		t.Helper()
		if got := g.watched(); got != state {
			t.Fatalf("shown and gaps: %s, want %s", got, state)
		}
	}
	send(10)
	want("8 []")

	g.unsent = 8
	ack(8) // without reading
	send(1)
	want("8 []")

	g.unsent = 0
	ack(3)
	send(1)
	want("8 []")
	ack(1)
	want("8 [4]")
	send(1)
	want("9 [4]")

	g.do(&message.RemoveInfo{Object: id})
	send(1)
	want("9 [4]")
}

func TestWatchersShareABudgetThatAClosedWatcherFrees(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.MemoryLimitBytes = 32 << 20 })
	topic := topicNamed("T")
	producer := h.connect("p", "p", "", nil)
	var all []*testClient
	for i := range 20 {
		id := fmt.Sprint("w", i)
		all = append(all, h.connect(id, id, "", nil))
		all[i].watch(id, topic)
	}
	for i := range int64(3) {
		m := producer.newMessage("p", topic, i+1)
		m.Content = make([]byte, 1<<20)
		producer.do(m)
	}
	if got := h.b.consumers.WatchBytes(); got < 12<<20 || got > 16<<20 {
		t.Errorf("the watchers hold %d bytes, want 12 to 16 MiB", got)
	}
	h.advance(time.Second)
	if got := all[19].watched(); got != "0 [3]" {
		t.Errorf("shown and gaps: %s, want 0 [3]", got)
	}
	for i, g := range all {
		g.do(&message.RemoveInfo{Object: g.cid(fmt.Sprint("w", i))})
	}
	if got := h.b.consumers.WatchBytes(); got != 0 {
		t.Errorf("closed watchers hold %d bytes", got)
	}
}

func TestOnlyThePolicyOpensATemporaryDestinationToOtherWatchers(t *testing.T) {
	temp := message.Destination{Kind: message.TempQueue, Name: "ID:o:1"}
	for _, allowed := range []bool{false, true} {
		h := startBroker(t, nil, nil)
		owner := h.connect("ID:o", "o", "", nil)
		owner.do(&message.DestinationInfo{Connection: "ID:o", Destination: temp})
		owner.watch("ID:o", temp)
		d := h.b.dests.Find(temp)
		d.Policy = policy.NewEntry()
		d.Policy.AllowTempDestinationStealing = allowed
		g := h.connect("g", "g", "", nil)
		g.watch("g", message.Destination{Kind: temp.Kind, Name: ">"})
		g.produce("g", temp, 1)
		if len(owner.delivered) != 1 || (len(g.delivered) == 1) != allowed {
			t.Errorf("allowed %v: the owner saw %s, the other %s", allowed, owner.watched(), g.watched())
		}
		if _, err := h.b.Watch(consumer.WatchInfo{Destination: temp}, nil, nil); (err == nil) != allowed {
			t.Errorf("allowed %v: an operator's watch returns %v", allowed, err)
		}
	}
}
