package broker

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/network/peering"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// windowedBridge is a testBridge whose own window is smaller than the prefetch, as during ramp-up.
type windowedBridge struct {
	testBridge
	window, inFlight int
}

func (n *windowedBridge) Gate(time.Duration) message.Decision {
	if n.inFlight >= n.window {
		return message.Decision{Outcome: message.Refuse, Wake: message.WakeEvent,
			Reason: message.RemoteWindowFull}
	}
	return message.Decision{}
}
func (n *windowedBridge) Took(message.Destination, network.Replay, time.Duration) { n.inFlight++ }

// A peer must not create a destination that nobody could send to.
func TestBridgeSubscriptionToInvalidNameIsRefused(t *testing.T) {
	h := startBroker(t, nil, nil)
	for _, d := range []message.Destination{{}, {Kind: message.Queue}, {Name: "x"},
		{Kind: message.Queue, Name: ","}, {Kind: 99, Name: "x"}} {
		id := message.ConsumerID{Connection: "b", Session: 1, Value: 1}
		err := h.b.Subscribe(&network.Subscription{Peer: "b", Info: &message.ConsumerInfo{ID: id,
			Destination: d, PrefetchSize: 10, NetworkSubscription: true}})
		if message.KindOf(err) != message.InvalidDestination || h.b.Subscribed(id) ||
			h.b.dests.Find(d) != nil {
			t.Errorf("%+v: %v", d, err)
		}
	}
}

func TestSettleResumesBridgeWithoutRescan(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	g := h.connect("c", "c", "", nil)
	const many = 1000
	for n := range int64(many) {
		g.produce("c", q, n)
	}
	e := &windowedBridge{window: 10}
	e.decide = func(c network.Candidate) message.Decision {
		if c.Message().ID.Sequence < many/2 {
			return message.Refused(message.SelectorNoMatch)
		}
		return message.Decision{}
	}
	id := message.ConsumerID{Connection: "n", Value: 1}
	if err := h.b.Subscribe(&network.Subscription{Peer: "ID:p", Filter: e, Sink: e,
		Info: &message.ConsumerInfo{ID: id, Destination: q, PrefetchSize: 1000}}); err != nil {
		t.Fatal(err)
	}
	h.run()
	for len(e.forwarded) < many/2 && e.inFlight > 0 {
		answered := e.forwarded[len(e.forwarded)-e.inFlight:]
		e.inFlight = 0
		h.b.Settle(id, answered, network.Acked)
		h.run()
	}
	if len(e.forwarded) != many/2 || e.decisions > many+many/10 {
		t.Errorf("%d of %d were forwarded after %d decisions on %d entries", len(e.forwarded), many/2,
			e.decisions,
			many)
	}
}

func TestInboundBridgeIsListedAndLogged(t *testing.T) {
	var events []event.Kind
	h := startBroker(t, nil, func(o *Options) {
		o.Observe = func(e event.Event) {
			if e.Peer == "a" {
				events = append(events, e.Kind)
			}
		}
	})
	g := h.connect("l1", "nc_a_outbound", "u", peerNamed("a", "1"))
	h.connect("c1", "client", "u", nil)
	in := h.b.Status().Incoming
	if len(in) != 1 || in[0].Peer.Name != "a" || in[0].ClientID != "nc_a_outbound" {
		t.Fatalf("the inbound bridges are %+v", in)
	}
	g.close("")
	if in := h.b.Status().Incoming; len(in) != 0 || len(events) != 2 ||
		events[0] != event.BridgeConnected ||
		events[1] != event.BridgeDisconnected {
		t.Errorf("after the close: inbound bridges %+v, events %v", in, events)
	}
}

// A one-way bridge whose connection broke is shown as away until its connector reconnects.
func TestLostInboundBridgeIsShownAsAway(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(h *testBroker, g *testClient)
		want int
	}{
		{"connection broken", func(_ *testBroker, g *testClient) { g.Gone() }, 1},
		{"clean shutdown", func(_ *testBroker, g *testClient) {
			g.Handle(&message.ShutdownInfo{})
			g.Gone()
		}, 0},
		{"reconnected", func(h *testBroker, g *testClient) {
			g.Gone()
			h.connect("l2", "nc_a_outbound", "u", peerNamed("a", "2"))
		}, 0},
		{"reconnected before the break", func(h *testBroker, g *testClient) {
			h.connect("l2", "nc_a_other", "u", peerNamed("a", "2"))
			g.Gone()
		}, 0},
		{"another peer connected", func(h *testBroker, g *testClient) {
			g.Gone()
			h.connect("l2", "nc_b_outbound", "u", peerNamed("b", "2"))
		}, 1},
		{"reconnected as duplex", func(h *testBroker, g *testClient) {
			g.Gone()
			connectDuplexPeer(h, "l2", "nc_a_outbound", peerNamed("a", "2"))
		}, 0},
		{"reconnected as duplex before the break", func(h *testBroker, g *testClient) {
			connectDuplexPeer(h, "l2", "nc_a_other", peerNamed("a", "2"))
			g.Gone()
		}, 0},
		{"broken long ago", func(h *testBroker, g *testClient) {
			g.Gone()
			h.advance(peering.LostBridgeTime + time.Second)
		}, 0},
	} {
		h := startBroker(t, nil, nil)
		c.end(h, h.connect("l1", "nc_a_outbound", "u", peerNamed("a", "1")))
		h.advance(time.Minute)
		away := 0
		for _, x := range h.b.Status().Incoming {
			if x.Away {
				away++
			}
			if x.Away && (x.Peer.Name != "a" || x.Since != time.Minute) {
				t.Errorf("%s: %+v", c.name, x)
			}
		}
		if away != c.want {
			t.Errorf("%s: %d are away", c.name, away)
		}
	}
	h := startBroker(t, nil, nil)
	for n := range peering.MaxLostBridges + 5 {
		name := fmt.Sprint("a", n)
		h.connect("l"+name, "nc_"+name, "u", peerNamed(name, "1")).Gone()
	}
	if in := h.b.Status().Incoming; len(in) != peering.MaxLostBridges || in[0].Peer.Name != "a5" {
		t.Errorf("%d are away", len(in))
	}
}

// connectDuplexPeer connects a peer's duplex bridge.
func connectDuplexPeer(h *testBroker, id message.ConnectionID, clientID string,
	p *message.BrokerInfo) {
	g := &testClient{h: h}
	g.Connection = h.b.Connect(g, Remote{Address: "test", HopwireLevel: network.OldestLevel},
		func(*message.BrokerInfo) {})
	p.Duplex = true
	g.do(p)
	g.do(&message.ConnectionInfo{ID: id, ClientID: clientID, UserName: "u"})
}

// A peer resends refused messages, so counting them would inflate the total.
func TestReceivedCountsOnlyAcceptedMessages(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("l1", "nc_a_outbound", "u", peerNamed("a", "1"))
	want := func(when string, n int64) {
		t.Helper()
		s := h.b.Status()
		if s.Counts.Received != n || s.Incoming[0].Received != n {
			t.Errorf("%s: received %d, the bridge %d; want %d", when, s.Counts.Received,
				s.Incoming[0].Received, n)
		}
	}
	unregistered := message.ProducerID{Connection: "l1", Session: 1, Value: 9}
	for n := range int64(3) {
		m := &message.Message{Producer: unregistered, Destination: queueNamed("q"), Persistent: true,
			BrokerPath: []message.BrokerID{"a"},
			ID:         message.MessageID{Producer: unregistered, Sequence: n}}
		if g.do(m) == nil {
			t.Fatal("a message of an unregistered producer was accepted")
		}
	}
	want("after refusals", 0)
	if e := g.produce("l1", queueNamed("q"), 1, "a"); e != nil {
		t.Fatal(e)
	}
	want("after one that was taken", 1)
}

// Duplicate-detection records, marks and in-doubt messages are kept under the peer's id.
func TestPeerWithEmptyOrOwnBrokerIDIsRefused(t *testing.T) {
	for _, id := range []message.BrokerID{"", "ID:b"} {
		h := startBroker(t, nil, nil)
		g := &testClient{h: h}
		g.Connection = h.b.Connect(g, Remote{Address: "test", HopwireLevel: network.OldestLevel}, nil)
		if e := g.do(&message.BrokerInfo{ID: id, Name: "p", NetworkConnection: true}); e == nil {
			t.Errorf("broker id %q is accepted as a peer", id)
		}
		if h.b.rt.Counts.Reasons[message.LoginRefused] == 0 {
			t.Errorf("broker id %q: the refusal is not counted", id)
		}
		e := g.do(&message.ConnectionInfo{ID: "p", ClientID: "p"})
		if e == nil || len(h.b.conns.All()) != 0 {
			t.Errorf("broker id %q: the refused peer can still log in", id)
		}
		h.advance(2 * refusedDelay)
		if g.closeReason == "" {
			t.Errorf("broker id %q: the connection stays open", id)
		}
	}
}

// noSuchUser is an Authenticator that knows no user.
type noSuchUser struct{}

func (noSuchUser) Authenticate(access.Login) (message.Principal, error) {
	return message.Principal{}, message.Errorf(message.Denied, "no such user")
}

func TestRefusedBridgeIsLoggedWithItsName(t *testing.T) {
	for properties, want := range map[string]string{
		"duplex=false\nname=up\nprefetchSize=5": "bridge up of shop1 (test): no such user",
		"name=a\\:b":                            "bridge a:b of shop1 (test): no such user",
		"":                                      "bridge of shop1 (test): no such user",
	} {
		h := startBroker(t, nil, func(o *Options) { o.Authenticator = noSuchUser{} })
		h.connect("l", "l", "", &message.BrokerInfo{ID: "ID:shop1", Name: "shop1",
			NetworkConnection: true, NetworkProperties: properties})
		e := h.events[len(h.events)-1]
		for _, x := range h.events {
			if x.Kind == event.ConnectionRefused {
				e = x
			}
		}
		if e.Text != want {
			t.Errorf("%q: logged as %q, want %q", properties, e.Text, want)
		}
	}
}

func TestDenialLogMentionsMissingUserName(t *testing.T) {
	_, change := withRules("boss all >")
	h := startBroker(t, nil, change)
	g := h.connect("g", "g", "", nil)
	g.produce("g", queueNamed("Q"), 1)
	for _, e := range h.events {
		if e.Kind == event.AccessDenied && !strings.HasSuffix(e.Text, ", which has no user name)") {
			t.Errorf("logged as %q", e.Text)
		}
	}
	if h.b.Status().Counts.Reasons[message.AccessDenied] == 0 {
		t.Error("nothing is refused")
	}
}

// startWithTopicBridge publishes five messages to a topic whose bridge has a window of two. The
// last message has a time to live.
func startWithTopicBridge(t *testing.T) (*testBroker, *testBridge, message.ConsumerID) {
	h := startBroker(t, nil, nil)
	e, tp := &testBridge{}, topicNamed("t")
	id := message.ConsumerID{Connection: "n", Value: 1}
	if err := h.b.Subscribe(&network.Subscription{Peer: "ID:a", Filter: e, Sink: e,
		Info: &message.ConsumerInfo{ID: id, Destination: tp, PrefetchSize: 2}}); err != nil {
		t.Fatal(err)
	}
	g := h.connect("g", "g", "", nil)
	for n := range int64(5) {
		m := g.newMessage("g", tp, n+1)
		if n == 4 {
			m.Expiration = h.Wall() + 1000
		}
		g.do(m)
	}
	if len(e.forwarded) != 2 {
		t.Fatalf("%d messages are in flight, want 2", len(e.forwarded))
	}
	return h, e, id
}

func TestTopicMessagesExpireInBridgeBacklog(t *testing.T) {
	h, e, id := startWithTopicBridge(t)
	h.advance(2_000_000_000)
	for i := 0; i < len(e.forwarded); i++ {
		h.b.Settle(id, e.forwarded[i:i+1], network.Acked)
		h.run()
	}
	if len(e.forwarded) != 4 || h.b.rt.Counts.Expired != 1 {
		t.Errorf("%d forwarded, %d expired; want 4 and 1", len(e.forwarded), h.b.rt.Counts.Expired)
	}
	h.wantTopicDrops(message.Expired, 1)
	h.b.Unsubscribe(id)
	h.wantTopicDrops(message.BridgeDown, 0)
}

func TestTopicMessagesLostWithLinkAreCounted(t *testing.T) {
	h, _, id := startWithTopicBridge(t)
	h.b.Unsubscribe(id) // the peer has confirmed nothing
	h.wantTopicDrops(message.BridgeDown, 5)

	h, e, id := startWithTopicBridge(t)
	h.b.Settle(id, e.forwarded[:1], network.Acked)        // frees the window for the third
	h.b.Settle(id, e.forwarded[1:2], network.Redelivered) // the link breaks
	h.b.Unsubscribe(id)
	h.wantTopicDrops(message.BridgeDown, 4)
	if f := h.b.dests.Find(topicNamed("t")).Counts.Forwarded; f != 1 || h.b.rt.Counts.Forwarded != 1 {
		t.Errorf("%d count as forwarded at the topic, %d at the broker, want 1", f,
			h.b.rt.Counts.Forwarded)
	}

	h, e, id = startWithTopicBridge(t)
	for i := 0; i < len(e.forwarded); i++ {
		h.b.Settle(id, e.forwarded[i:i+1], network.Acked)
	}
	h.b.Unsubscribe(id)
	h.wantTopicDrops(message.BridgeDown, 0)
}

// The lists are twice as long as the wire allows: a cost that grows with their square is over 10 s.
func TestLongBrokerListsFromPeerDoNotHoldLoop(t *testing.T) {
	many := make([]message.BrokerID, 64_000)
	for i := range many {
		many[i] = message.BrokerID("ID:" + strconv.Itoa(i))
	}
	for name, c := range map[string]struct{ path, targets []message.BrokerID }{
		"targets": {many[:1], slices.Concat(many, many[:5])},
		"path":    {many, many[:1]},
	} {
		h, e, topic := startBroker(t, nil, nil), &testBridge{}, topicNamed("T")
		if err := h.b.Subscribe(&network.Subscription{Peer: "ID:p", Filter: e, Sink: e, Hopwire: true,
			Durable: &network.DurableMetadata{Peer: "ID:p", MessageTTL: 1 << 20, Relays: true},
			Info: &message.ConsumerInfo{ID: message.ConsumerID{Connection: "n", Value: 1},
				Destination: topic, PrefetchSize: 10, ClientID: "n",
				SubscriptionName: network.DurablePrefix + "T"}}); err != nil {
			t.Fatal(err)
		}
		m := &message.Message{Destination: topic, BrokerPath: c.path}
		network.SetTargets(m, append(slices.Clip(c.targets), network.TransitOnly))
		withinCPUTime(t, name, 2*time.Second, func() {
			h.b.Receive(m, network.Peer{ID: "ID:liar", Hopwire: true}, func(error) {})
			h.run()
		})
		if len(e.forwarded) != 1 {
			t.Fatalf("%s: %d were forwarded", name, len(e.forwarded))
		}
		kept := h.b.dests.Durables()[0].Dest.Queue.HeldEntry(e.forwarded[0].Seq).Message
		if got, want := len(network.StoredTargets(kept)), min(len(c.targets), len(many))+1; got != want {
			t.Errorf("%s: the message is relayed with %d targets, want %d", name, got, want)
		}
	}
}

func TestShortcutWithoutKnownOriginalReachesNoSubscriber(t *testing.T) {
	h := startBroker(t, nil, nil)
	a, answers := h.subscribe("a", "s", "T", nil), 0
	for n, targets := range [][]message.BrokerID{{network.Shortcut(3), network.TransitOnly}, nil} {
		m := &message.Message{Destination: topicNamed("T"), Persistent: true,
			BrokerPath: []message.BrokerID{"ID:o", "ID:p"}, ID: message.MessageID{Sequence: int64(n)}}
		network.SetTargets(m, targets)
		h.b.Receive(m, network.Peer{ID: "ID:p", Hopwire: true}, func(error) { answers++ })
		h.run()
	}
	if answers != 2 || len(a.delivered) != 1 || a.delivered[0].Sequence != 1 {
		t.Errorf("%d of 2 are answered, and the subscriber got %v; want the second", answers, a.delivered)
	}
}

func TestClientCannotSendHandoverMessage(t *testing.T) {
	for target, accepted := range map[message.ConnectionID]bool{"c2": true,
		ingress.SuccessorConnection: false} {
		h := startBroker(t, nil, func(*Options) {})
		g := h.connect("c1", "client", "u", nil)
		p := message.ProducerID{Connection: "c1", Session: 1, Value: 1}
		g.do(&message.ProducerInfo{ID: p})
		m := &message.Message{Producer: p, Destination: queueNamed("q"),
			ID: message.MessageID{Producer: p, Sequence: 1}}
		extra := m.Extras()
		extra.TargetConsumer = message.ConsumerID{Connection: target}
		m.SetExtra(extra)
		x := g.do(m)
		if (x == nil) != accepted {
			t.Errorf("a message for %s is answered with %v", target, x)
		}
	}
}

// If two spokes list the same consumer id, an ActiveMQ hub keeps messages for only one of them.
func TestOfflineSubscriberIDsDifferBetweenBrokers(t *testing.T) {
	listed := func(id message.BrokerID) message.ConsumerID {
		h := startBroker(t, nil, func(o *Options) { o.ID = id })
		g := h.connect("c", "c", "", nil)
		c := message.ConsumerID{Connection: "c", Session: 1, Value: 1}
		g.do(&message.ConsumerInfo{ID: c, Destination: topicNamed("T"), SubscriptionName: "s"})
		g.do(&message.RemoveInfo{Object: c})
		return h.b.Subscribers(network.Peer{Name: "hub"}).Subscriptions[0].ID
	}
	if a, b := listed("ID:a"), listed("ID:b"); a == b || a.Connection != network.Offline {
		t.Errorf("the consumer ids are %v and %v", a, b)
	}
}
