package broker

import (
	"slices"
	"strings"
	"testing"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

func TestAdvisoryBacklogIsChargedAndBounded(t *testing.T) {
	for _, peer := range []*message.BrokerInfo{nil, peerNamed("x", "10")} {
		h := startBroker(t, nil, nil)
		g := h.connect("g", "g", "", peer)
		if e := g.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1},
			Destination: topicNamed("ActiveMQ.Advisory.Queue"), PrefetchSize: 1}); e != nil {
			t.Fatal(e)
		}
		data := &message.DestinationInfo{Destination: queueNamed("q")}
		h.b.advisories.Publish("Queue", data)
		h.b.advisories.Publish("Queue", data)
		one := h.b.dests.Memory.Used()
		if one == 0 {
			t.Fatal("a pending advisory is not charged")
		}
		for range dest.MaxAdvisoryBacklogBytes/one + 10 {
			h.b.advisories.Publish("Queue", data)
		}
		h.run()
		if used := h.b.dests.Memory.Used(); used > dest.MaxAdvisoryBacklogBytes {
			t.Errorf("%d bytes of advisories are pending", used)
		}
		if g.gone != (peer != nil) {
			t.Errorf("peer %v: closed is %v", peer != nil, g.gone)
		}
		g.Gone()
		h.run()
		if used := h.b.dests.Memory.Used(); used != 0 {
			t.Errorf("%d bytes are charged at the end", used)
		}
	}
}

func TestBridgeWithFullAdvisoryBacklogIsClosed(t *testing.T) {
	h := startBroker(t, nil, nil)
	e := &testBridge{}
	id := h.subscribeBridge("ID:p", topicNamed("ActiveMQ.Advisory.Queue"), e)
	data := &message.DestinationInfo{Destination: queueNamed("q")}
	for range 1000 { // the prefetch of the bridge
		h.b.advisories.Publish("Queue", data)
	}
	h.b.advisories.Publish("Queue", data)
	one := h.b.dests.Memory.Used()
	if one == 0 {
		t.Fatal("a pending advisory is not charged")
	}
	for range dest.MaxAdvisoryBacklogBytes/one + 1 {
		h.b.advisories.Publish("Queue", data)
	}
	h.run()
	if e.closeReason == "" || h.b.Subscribed(id) {
		t.Errorf("the bridge is still open; %d bytes of advisories are pending", h.b.dests.Memory.Used())
	}
	if used := h.b.dests.Memory.Used(); used != 0 {
		t.Errorf("%d bytes are charged at the end", used)
	}
}

func TestSelectorChangesAreAdvertisedOnlyToHopwirePeers(t *testing.T) {
	h := startBroker(t, nil, nil)
	all := topicNamed("ActiveMQ.Advisory.Consumer.>")
	listener, peer := h.connect("l", "l", "", nil), h.connect("p", "p", "", peerNamed("p", "10"))
	listener.consume("l", all)
	peer.consume("p", all)
	duplex := &testBridge{}
	h.subscribeBridge("ID:d", all, duplex)
	activemq := &testBridge{}
	if err := h.b.Subscribe(&network.Subscription{Peer: "ID:a", Filter: activemq, Sink: activemq,
		Info: &message.ConsumerInfo{ID: message.ConsumerID{Connection: "a"}, Destination: all,
			PrefetchSize: 1000}}); err != nil {
		t.Fatal(err)
	}
	q := h.subscribeBridge("ID:x", queueNamed("q"), &testBridge{})
	counts := func() [4]int {
		h.run()
		return [4]int{len(listener.delivered), len(peer.delivered), len(duplex.forwarded),
			len(activemq.forwarded)}
	}
	before := counts()
	h.b.Describe(q, network.RemoteDemand{Selectors: `"a=1"`})
	h.b.Describe(q, network.RemoteDemand{Selectors: `"a=1"`})
	after := counts()
	for i, want := range [4]int{0, 1, 1, 0} {
		if got := after[i] - before[i]; got != want {
			t.Errorf("listener %d got %d advisories, want %d", i, got, want)
		}
	}
	late := h.connect("late", "late", "", peerNamed("z", "10"))
	late.consume("late", all)
	h.run()
	if len(late.delivered) == 0 {
		t.Error("a late listener got no advisories")
	}
}

// consumerCounts returns the consumerCount properties of the client's advisories.
func (g *testClient) consumerCounts() []int32 {
	var out []int32
	for _, m := range g.advisories {
		if n, ok := m.Property("consumerCount"); ok {
			out = append(out, n.(int32))
		}
	}
	return out
}

func TestConsumerCountIncludesBrowsersAndOfflineDurables(t *testing.T) {
	h := startBroker(t, nil, nil)
	l := h.connect("l", "l", "", nil)
	l.consume("l", topicNamed("ActiveMQ.Advisory.Consumer.>"))
	g := h.connect("g", "g", "", nil)
	id := g.browse("g", queueNamed("q"), 10)
	g.do(&message.RemoveInfo{Object: id, LastDelivered: message.LastDeliveredUnset})
	if got := l.consumerCounts(); !slices.Equal(got, []int32{1, 0}) {
		t.Errorf("the counts for a browser are %v", got)
	}
	l.advisories = nil
	a := h.subscribe("a", "s", "T", nil)
	a.leave()
	b := h.subscribe("b", "s", "T", nil)
	b.leave()
	h.connect("a", "a", "", nil).do(&message.RemoveSubscriptionInfo{SubscriptionName: "s",
		ClientID: "a"})
	if got := l.consumerCounts(); !slices.Equal(got, []int32{1, 1, 2, 2, 1}) {
		t.Errorf("the counts for durable subscriptions are %v", got)
	}
}

// withAllAdvisories enables all optional advisories in the default policy. change may be nil.
func withAllAdvisories(change func(*policy.Entry)) func(*Options) {
	return func(o *Options) {
		e := policy.NewEntry()
		e.Advisory = policy.Advisory{Consumed: true, Delivery: true, Discarding: true,
			SlowConsumers: true, FastProducers: true, WhenFull: true, NoConsumers: true,
			Dispatched: true}
		if change != nil {
			change(e)
		}
		o.Policies = &policy.Map{Default: e}
	}
}

// advisoryKinds lists the kinds of the client's advisories, such as "MessageConsumed".
func (g *testClient) advisoryKinds() (kinds []string) {
	for _, m := range g.advisories {
		kind, _, _ := strings.Cut(strings.TrimPrefix(m.Destination.Name, message.AdvisoryPrefix), ".")
		kinds = append(kinds, kind)
	}
	return kinds
}

// listenToAdvisories connects a client that subscribes to the optional advisories.
func (h *testBroker) listenToAdvisories() *testClient {
	l := h.connect("l", "l", "", nil)
	for _, kind := range []string{"Message", "Slow", "Fast", "FULL", "NoConsumer"} {
		for _, rest := range []string{"Delivered", "Consumed", "Dispatched", "Discarded", "Consumer",
			"Producer", ""} {
			l.consume("l", topicNamed("ActiveMQ.Advisory."+kind+rest+".>"))
		}
	}
	return l
}

// advisoryCase is a scenario and the kinds of advisories that it must cause, in order.
type advisoryCase struct {
	name   string
	change func(*policy.Entry)
	run    func(h *testBroker, g *testClient)
	want   string
}

var messageAdvisoryCases = []advisoryCase{
	{"sent and consumed", nil, func(_ *testBroker, g *testClient) {
		c := g.consume("g", queueQ)
		g.produce("g", queueQ, 1)
		g.ackFirst(c, queueQ)
	}, "MessageDelivered MessageDispatched MessageConsumed"},
	{"purged", nil, func(h *testBroker, g *testClient) {
		g.produce("g", queueQ, 1)
		h.b.Purge(queueQ, "", func(admin.Purged, error) {})
	}, "MessageDelivered MessageConsumed"},
	{"forwarded", nil, func(h *testBroker, g *testClient) {
		e := &testBridge{}
		id := h.subscribeBridge("ID:p", queueQ, e)
		g.produce("g", queueQ, 1)
		h.run()
		h.b.Settle(id, e.forwarded, 0)
	}, "MessageDelivered MessageDispatched MessageConsumed"},
	{"durable subscription", nil, func(h *testBroker, g *testClient) {
		a := h.subscribe("a", "s", "T.>", nil)
		g.produce("g", topicNamed("T.x"), 1)
		a.ackFirst(a.id, topicNamed("T.x"))
	}, "MessageDelivered MessageDispatched MessageConsumed"},
	{"rolled back", nil, sendInTransaction(message.Rollback), ""},
	{"committed", nil, sendInTransaction(message.CommitOnePhase), "MessageDelivered"},
	{"all switched off", func(e *policy.Entry) { e.Advisory = policy.Advisory{} },
		func(h *testBroker, g *testClient) {
			g.produce("g", queueQ, 1)
			h.b.Purge(queueQ, "", func(admin.Purged, error) {})
		}, ""},
	{"full", func(e *policy.Entry) { e.Memory.LimitBytes = 1 }, func(h *testBroker, g *testClient) {
		for n := range int64(2) {
			m := g.newMessage("g", queueQ, n+1)
			m.Persistent = false
			g.submit(m)
			h.run()
		}
	}, "MessageDelivered FULL FastProducer"},
	{"slow", nil, func(h *testBroker, g *testClient) {
		g.consumeWith("g", queueQ, 1, "")
		for n := range int64(3) {
			g.produce("g", queueQ, n+1)
		}
		h.run()
	}, "MessageDelivered MessageDispatched MessageDelivered SlowConsumer MessageDelivered"},
}

// sendInTransaction returns a scenario that sends one message and then commits or rolls back.
func sendInTransaction(end message.TransactionType) func(*testBroker, *testClient) {
	return func(_ *testBroker, g *testClient) {
		m := g.newMessage("g", queueQ, 1)
		m.Transaction = g.begin("g", 1)
		g.do(m)
		_ = g.finish(m.Transaction, end)
	}
}

// dispatchAdvisoryCases are the scenarios for MessageDispatched.
var dispatchAdvisoryCases = []advisoryCase{
	{"returned and redelivered", nil, func(h *testBroker, g *testClient) {
		c := g.consumeWith("g", queueQ, 10, "")
		g.produce("g", queueQ, 1)
		g.consumeWith("g", queueQ, 10, "")
		h.run()
		g.do(&message.RemoveInfo{Object: c, LastDelivered: message.LastDeliveredUnset})
	}, "MessageDelivered MessageDispatched MessageDispatched"},
	{"two topic consumers", nil, func(_ *testBroker, g *testClient) {
		g.consume("g", topicNamed("T"))
		g.consume("g", topicNamed(">"))
		g.produce("g", topicNamed("T"), 1)
	}, "MessageDispatched MessageDispatched MessageDelivered"},
	{"forwarded from a topic", nil, func(h *testBroker, g *testClient) {
		h.subscribeBridge("ID:p", topicNamed("T"), &testBridge{})
		g.produce("g", topicNamed("T"), 1)
	}, "MessageDispatched MessageDelivered"},
	{"browsed", nil, func(_ *testBroker, g *testClient) {
		g.produce("g", queueQ, 1)
		g.browse("g", queueQ, 10)
	}, "MessageDelivered"},
}

func TestPolicyEnablesMessageAdvisories(t *testing.T) {
	for _, c := range slices.Concat(messageAdvisoryCases, dispatchAdvisoryCases) {
		h := startBroker(t, nil, withAllAdvisories(c.change))
		l := h.listenToAdvisories()
		c.run(h, h.connect("g", "g", "", nil))
		h.run()
		if got := strings.Join(l.advisoryKinds(), " "); got != c.want {
			t.Errorf("%s: the advisories are %q, want %q", c.name, got, c.want)
		}
	}
}

func TestAdvisoryIncludesBodyOnlyIfConfigured(t *testing.T) {
	for _, includeBody := range []bool{false, true} {
		h := startBroker(t, nil, withAllAdvisories(func(e *policy.Entry) {
			e.Advisory.IncludeBody = includeBody
		}))
		l := h.listenToAdvisories()
		h.connect("g", "g", "", nil).produce("g", queueQ, 1)
		m := l.advisories[0].Data.(*message.Message)
		id, _ := l.advisories[0].Property("orignalMessageId")
		of, _ := l.advisories[0].Property("orignalDestination")
		if (m.Content != nil) != includeBody || id != m.ID.String() || of != "queue://q" {
			t.Errorf("includeBody %t: body %q, message id %v, destination %v", includeBody, m.Content, id,
				of)
		}
	}
}

// The consumer may be a client's or a bridge's.
func TestDispatchAdvisoryNamesConsumer(t *testing.T) {
	for _, d := range []message.Destination{queueQ, topicNamed("T")} {
		for _, bridge := range []bool{false, true} {
			h := startBroker(t, nil, withAllAdvisories(nil))
			l := h.connect("l", "l", "", nil)
			l.consume("l", topicNamed("ActiveMQ.Advisory.MessageDispatched.>"))
			g := h.connect("g", "g", "", nil)
			var id message.ConsumerID
			if bridge {
				id = h.subscribeBridge("ID:p", d, &testBridge{})
			} else {
				id = g.consume("g", d)
			}
			g.produce("g", d, 1)
			h.run()
			if len(l.advisories) != 1 {
				t.Fatalf("%v, bridge %t: %d advisories, want 1", d, bridge, len(l.advisories))
			}
			who, _ := l.advisories[0].Property("consumerId")
			messageID, _ := l.advisories[0].Property("orignalMessageId")
			destination, _ := l.advisories[0].Property("orignalDestination")
			of := l.advisories[0].Data.(*message.Message)
			if who != id.String() || messageID != of.ID.String() || destination != d.String() ||
				of.Content != nil {
				t.Errorf("%v, bridge %t: consumer %v, message id %v, destination %v, body %q", d, bridge, who,
					messageID, destination, of.Content)
			}
		}
	}
}

// One consumer subscribes to a queue and to its dispatch advisories. With prefetch 0 it pulls.
func TestConsumerReceivesItsOwnDispatchAdvisories(t *testing.T) {
	for _, prefetch := range []int32{0, 1, 10} {
		h := startBroker(t, nil, withAllAdvisories(nil))
		g := h.connect("g", "g", "", nil)
		both := message.Destination{Kind: message.Queue,
			Name: "q,topic://ActiveMQ.Advisory.MessageDispatched.Queue.q"}
		c := g.consumeWith("g", both, prefetch, "")
		for n := range int64(3) {
			g.produce("g", queueQ, n+1)
		}
		for acked := 0; acked < 6; {
			if prefetch == 0 {
				g.do(&message.MessagePull{Consumer: c, Destination: both, Timeout: -1})
			}
			h.run()
			count := len(g.delivered) - acked
			if count == 0 {
				t.Fatalf("prefetch %d: only %d of 6 were delivered", prefetch, acked)
			}
			acked += count
			last := g.delivered[acked-1]
			g.do(&message.MessageAck{Consumer: c, Destination: g.from[last], Last: last,
				HasLast: true, Count: int32(count), Type: message.StandardAck})
		}
		if len(g.delivered) != 6 || len(g.advisories) != 3 {
			t.Errorf("prefetch %d: %d delivered, %d of them advisories; want 6 and 3", prefetch,
				len(g.delivered), len(g.advisories))
		}
	}
}

// A non-persistent message without consumers goes to the NoConsumer advisory topic unchanged.
func TestNoConsumerAdvisoryCarriesOriginalMessage(t *testing.T) {
	for _, d := range []message.Destination{queueQ, topicNamed("T")} {
		for _, persistent := range []bool{false, true} {
			for who, subscribe := range map[string]func(h *testBroker){
				"nobody":     func(*testBroker) {},
				"a consumer": func(h *testBroker) { h.connect("c", "c", "", nil).consume("c", d) },
				"a bridge":   func(h *testBroker) { h.subscribeBridge("ID:p", d, &testBridge{}) },
			} {
				h := startBroker(t, nil, withAllAdvisories(nil))
				l := h.connect("l", "l", "", nil)
				l.consume("l", topicNamed("ActiveMQ.Advisory.NoConsumer.>"))
				subscribe(h)
				g := h.connect("g", "g", "", nil)
				m := g.newMessage("g", d, 1)
				m.Persistent, m.Type = persistent, "type"
				g.do(m)
				received := slices.Contains(l.delivered, m.ID)
				if want := !persistent && who == "nobody"; received != want || len(l.advisories) > 0 {
					t.Errorf("%v, persistent %t, with %s: sent to the advisory topic: %t", d, persistent, who,
						received)
				}
			}
		}
	}
}

func TestVirtualQueueWithoutTopicNameIsHiddenFromActiveMQ(t *testing.T) {
	names := []string{"Consumer.typo.", "VT.a..in", "Consumer.a.T", "plain.", "ok,Consumer.b."}
	for level, want := range [][]string{{"Consumer.a.T", "plain.", "ok"}, names} {
		h := startBroker(t, nil, func(o *Options) {
			o.Virtual.Topics = []policy.VirtualTopic{{Name: ">", Prefix: "VT.*.", Postfix: ".in"}}
		})
		g, peer := h.connect("c", "c", "", nil), &testClient{h: h}
		g.consume("c", queueNamed(names[0]))
		peer.Connection = h.b.Connect(peer,
			Remote{Address: "test", HopwireLevel: level * network.OldestLevel}, nil)
		peer.do(&message.BrokerInfo{ID: "ID:p", Name: "p", NetworkConnection: true})
		peer.do(&message.ConnectionInfo{ID: "p", ClientID: "p"})
		peer.do(&message.SessionInfo{ID: message.SessionID{Connection: "p", Value: 1}})
		peer.consume("p", dest.AdvisoryTopic("Consumer.>"))
		for _, name := range names[1:] {
			g.consume("c", queueNamed(name))
		}
		var got []string
		for _, data := range peer.advisoryData {
			if info, ok := data.(*message.ConsumerInfo); ok {
				got = append(got, info.Destination.Name)
			}
		}
		warned := slices.ContainsFunc(h.events,
			func(e event.Event) bool { return e.Kind == event.DemandWithheld })
		if !slices.Equal(got, want) || warned != (level == 0) {
			t.Errorf("level %d: advertised %q, want %q; warned: %t", level, got, want, warned)
		}
	}
}
