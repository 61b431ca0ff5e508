package broker

import (
	"slices"
	"strings"
	"testing"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

func TestDispatchStopsWhileClientDoesNotRead(t *testing.T) {
	h := startBroker(t, nil, nil)
	q, topic := queueNamed("q"), topicNamed("t")
	c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	c.consume("c", q)
	c.consume("c", topic)
	c.full = true
	p.produce("p", q, 1)
	p.produce("p", topic, 2)
	if e := c.do(&message.ConsumerInfo{Destination: q, Browser: true, PrefetchSize: 10,
		ID: message.ConsumerID{Connection: "c", Session: 1, Value: 99}}); e != nil {
		t.Fatal(e)
	}
	if len(c.delivered) != 0 {
		t.Fatalf("the client got %v", c.delivered)
	}
	if row := h.explain(q).Rows; len(row) != 1 || row[0].Reason != message.LinkFull {
		t.Errorf("explained as %+v", row)
	}
	c.full = false
	c.onRoom()
	h.run()
	if len(c.delivered) != 3 { // including the browser's copy
		t.Errorf("the client got %v", c.delivered)
	}
}

func TestUnwrittenDeliveriesDoNotCountAsRedelivered(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	c.consume("c", q)
	for n := range int64(5) {
		p.produce("p", q, n+1)
	}
	c.unsent = 2
	c.Gone()
	again := h.connect("d", "d", "", nil)
	again.consume("d", q)
	for i, want := range []int32{1, 1, 1, 0, 0} {
		if got := again.redeliveries[i]; got != want {
			t.Errorf("message %d has redelivery count %d, want %d", i+1, got, want)
		}
	}
}

// The socket writer runs concurrently, so its count is final only after it has been cut off.
func TestWriterIsCutOffBeforeItsCountIsRead(t *testing.T) {
	for name, end := range map[string]func(h *testBroker, c *testClient){
		"the socket is gone":    func(_ *testBroker, c *testClient) { c.Gone() },
		"the broker closes":     func(_ *testBroker, c *testClient) { c.close("enough") },
		"the client shuts down": func(_ *testBroker, c *testClient) { c.Handle(&message.ShutdownInfo{}) },
	} {
		h := startBroker(t, nil, nil)
		q := queueNamed("q")
		c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
		c.consume("c", q)
		for n := range int64(3) {
			p.produce("p", q, n+1)
		}
		c.unsent = 3
		c.onCut = func() { c.unsent = 1 } // it has written two more meanwhile
		end(h, c)
		again := h.connect("d", "d", "", nil)
		again.consume("d", q)
		for i, want := range []int32{1, 1, 0} {
			if got := again.redeliveries[i]; got != want {
				t.Errorf("%s: message %d has redelivery count %d, want %d", name, i+1, got, want)
			}
		}
	}
}

func TestFullBridgeGetsMoreOnlyWhenReady(t *testing.T) {
	for _, d := range []message.Destination{queueNamed("q"), topicNamed("t")} {
		h := startBroker(t, nil, nil)
		e := &testBridge{full: true}
		id := h.subscribeBridge("ID:p", d, e)
		p := h.connect("p", "p", "", nil)
		for n := range int64(5) {
			p.produce("p", d, n+1)
		}
		if len(e.forwarded) != 1 {
			t.Errorf("%s: the full bridge got %v", d, e.forwarded)
		}
		h.b.Ready(id)
		h.run()
		h.b.Settle(id, e.forwarded[:1], network.Acked)
		h.run()
		if len(e.forwarded) != 3 {
			t.Errorf("%s: the bridge got %v after it was ready and settled one", d, e.forwarded)
		}
		e.full = false
		h.b.Ready(id)
		h.run()
		if len(e.forwarded) != 5 {
			t.Errorf("%s: the bridge got %v, want 5", d, e.forwarded)
		}
	}
}

type rejectAll struct{}

func (rejectAll) Authenticate(l access.Login) (message.Principal, error) {
	return message.Principal{}, message.Errorf(message.Denied, "%s may not", l.UserName)
}

func TestRefusedLoginsAreGroupedByUserAndHost(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.Authenticator = rejectAll{} })
	try := func(address, user, client string) string {
		g := &testClient{h: h}
		g.Connection = h.b.Connect(g, Remote{Address: address}, nil)
		g.do(&message.ConnectionInfo{ID: message.ConnectionID(client), ClientID: client, UserName: user})
		return h.events[len(h.events)-1].Of
	}
	first := try("tcp://10.0.0.7:1", "shop", "c1")
	if first != "user shop at tcp://10.0.0.7" || first != try("tcp://10.0.0.7:2", "shop", "c2") {
		t.Errorf("the logins of one user from one host have the key %q", first)
	}
	if first == try("tcp://10.0.0.7:3", "till", "c3") ||
		first == try("tcp://10.0.0.8:3", "shop", "c4") {
		t.Error("another user or host has the same key")
	}
}

func TestLinkStealingIsReported(t *testing.T) {
	h := startBroker(t, nil, nil)
	join := func(id string) *testClient {
		g := &testClient{h: h}
		g.Connection = h.b.Connect(g, Remote{Address: "at " + id, LinkStealing: true}, nil)
		g.do(&message.ConnectionInfo{ID: message.ConnectionID(id), ClientID: "same"})
		return g
	}
	first := join("1")
	join("2")
	if !slices.ContainsFunc(first.received, func(c message.Command) bool {
		e, ok := c.(*message.ConnectionError)
		return ok && strings.Contains(e.Exception.Message, "at 2")
	}) {
		t.Errorf("the replaced connection received %v", first.received)
	}
	if n := h.b.rt.Counts.Reasons[message.LinkStolen]; n != 1 {
		t.Errorf("the stolen link is counted %d times", n)
	}
	if !slices.ContainsFunc(h.events, func(e event.Event) bool {
		return e.Kind == event.ConnectionDropped && strings.Contains(e.Text, "client same at at 2") &&
			strings.Contains(e.Text, "client same at at 1")
	}) {
		t.Errorf("the stolen link is not logged: %v", h.events)
	}
}
