package broker

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Prefixes of the error texts for the test users.
const (
	amyDenied = "User amy is not authorized to "
	netDenied = "User net is not authorized to "
)

// wantDenied checks that an exception is a SecurityException with the given text.
func wantDenied(t *testing.T, e *message.Throwable, text string) {
	t.Helper()
	if e == nil || e.Class != "java.lang.SecurityException" || e.Message != text {
		t.Errorf("got %v, want a SecurityException %q", e, text)
	}
}

func (h *testBroker) explained(d message.Destination) (x inspect.Explanation) {
	h.b.Explain(d, nil, func(found *inspect.Explanation) {
		if found != nil {
			x = *found
		}
	})
	h.run()
	return x
}

func TestDeniedSendIsCountedLoggedAndExplained(t *testing.T) {
	l, change := withRules("boss all >", "amy write OPEN", "amy write OLD")
	h := startBroker(t, nil, change)
	boss := h.connect("b", "b", "boss", nil)
	amy := h.connect("a", "amys", "amy", nil)
	secret := queueNamed("SECRET")
	wantDenied(t, amy.do(&message.ProducerInfo{Destination: secret, ID: message.ProducerID{
		Connection: "a", Session: 1, Value: 9}}), amyDenied+"write to: queue://SECRET")
	wantDenied(t, amy.produce("a", secret, 1), amyDenied+"write to: queue://SECRET")
	wantDenied(t, amy.produce("a", queueNamed("OPEN"), 2), amyDenied+"create: queue://OPEN")
	wantDenied(t, amy.produce("a", queueNamed("OPEN,SECRET"), 3),
		amyDenied+"write to: OPEN,SECRET")
	if h.b.dests.Find(secret) != nil || h.b.dests.Find(queueNamed("OPEN")) != nil {
		t.Error("a denied send created its destination")
	}
	if n := h.b.Status().Counts.Reasons[message.AccessDenied]; n != 4 {
		t.Errorf("%d refusals are counted", n)
	}
	logged := h.events[len(h.events)-1]
	if logged.Kind != event.AccessDenied || logged.Reason != message.AccessDenied ||
		logged.Dest != secret ||
		!strings.Contains(logged.Text, "User amy") || !strings.Contains(logged.Text, "client amys") {
		t.Errorf("logged as %+v", logged)
	}
	x := h.explained(secret)
	if len(x.Rows) != 0 || len(x.Refused) != 1 || x.Refused[0].Count != 3 ||
		x.Refused[0].User != "amy" || x.Refused[0].What != "write to queue://SECRET" {
		t.Errorf("explained as %+v", x)
	}
	boss.do(&message.DestinationInfo{Destination: queueNamed("OPEN")})
	l.calls = 0
	for n := range int64(20) {
		if e := amy.produce("a", queueNamed("OPEN"), 10+n); e != nil {
			t.Fatal(e)
		}
	}
	if l.calls > 1 {
		t.Errorf("20 sends called the authorizer %d times", l.calls)
	}
	boss.do(&message.DestinationInfo{Destination: queueNamed("OPEN"), Op: message.RemoveDestination})
	wantDenied(t, amy.produce("a", queueNamed("OPEN"), 40), amyDenied+"create: queue://OPEN")
}

func TestSendsAreAuthorizedOnlyWithAuthorizer(t *testing.T) {
	l, change := withRules("amy all Q")
	for _, transacted := range []bool{false, true} {
		for _, enabled := range []bool{false, true} {
			h := startBroker(t, nil, func(o *Options) {
				change(o)
				if !enabled {
					o.Authorizer = nil
				}
			})
			amy, tx := h.connect("a", "a", "amy", nil), noTx
			if transacted {
				tx = amy.begin("a", 1)
			}
			l.calls = 0
			e := amy.trySendTx(tx, queueNamed("SECRET"), 1)
			if (e != nil) != enabled || (l.calls > 0) != enabled ||
				(amy.conn.Permissions != nil) != enabled {
				t.Errorf("transacted %v, authorizer %v: the send returned %v after %d checks; permissions: %v",
					transacted, enabled, e, l.calls, amy.conn.Permissions)
			}
		}
	}
}

func TestAuthorizerWithoutAuthenticatorDeniesEverything(t *testing.T) {
	l, change := withRules("amy all >")
	h := startBroker(t, nil, func(o *Options) { change(o); o.Authenticator = nil })
	wantDenied(t, h.connect("a", "a", "amy", nil).produce("a", queueNamed("Q"), 1),
		"User is not authenticated.")
	if l.calls > 0 {
		t.Error("the authorizer was called")
	}
}

func TestDeniedSendRollsBackItsTransaction(t *testing.T) {
	_, change := withRules("amy all OPEN")
	h := startBroker(t, nil, change)
	amy := h.connect("a", "a", "amy", nil)
	tx := amy.begin("a", 1)
	m := amy.newMessage("a", queueNamed("SECRET"), 1)
	m.Transaction = tx
	amy.Handle(m) // asks no answer
	if e := amy.finish(tx, message.CommitOnePhase); e == nil ||
		!strings.Contains(e.Message, "not authorized") {
		t.Errorf("the commit returned %v", e)
	}
	if h.b.dests.Find(queueNamed("SECRET")) != nil {
		t.Error("the denied send created its destination")
	}
}

func TestReadCreateAndRemoveNeedTheirPermissions(t *testing.T) {
	_, change := withRules("boss all >", "amy read READ", "amy read NEW", "amy all MINE",
		"amy read topic://READ", "amy all temp-queue://>")
	h := startBroker(t, nil, change)
	boss, amy := h.connect("b", "b", "boss", nil), h.connect("a", "a", "amy", nil)
	for _, name := range []string{"READ", "SECRET"} {
		boss.produce("b", queueNamed(name), 1)
	}
	n := int64(0)
	try := func(d message.Destination, browser bool) *message.Throwable {
		n++
		return amy.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "a", Session: 1,
			Value: 100 + n}, Destination: d, PrefetchSize: 10, Browser: browser})
	}
	for _, browser := range []bool{false, true} {
		wantDenied(t, try(queueNamed("SECRET"), browser), amyDenied+"read from: queue://SECRET")
		wantDenied(t, try(queueNamed("NEW"), browser), amyDenied+"create: queue://NEW")
		if e := try(queueNamed("READ"), browser); e != nil {
			t.Error(e)
		}
	}
	wantDenied(t, try(topicNamed("ActiveMQ.Advisory.Queue"), false),
		amyDenied+"read from: topic://ActiveMQ.Advisory.Queue")
	del := func(name string) *message.Throwable {
		return amy.do(&message.DestinationInfo{Destination: queueNamed(name),
			Op: message.RemoveDestination})
	}
	wantDenied(t, amy.do(&message.DestinationInfo{Destination: queueNamed("X")}),
		amyDenied+"create: queue://X")
	wantDenied(t, del("SECRET"), amyDenied+"remove: queue://SECRET")
	wantDenied(t, amy.do(&message.DestinationInfo{Destination: message.Destination{
		Kind: message.TempTopic, Name: "a:1"}}), amyDenied+"create: temp-topic://a:1")
	wantDenied(t, try(message.Destination{Kind: message.TempTopic, Name: "a:2"}, false),
		amyDenied+"read from: temp-topic://a:2")
	if e := amy.do(&message.DestinationInfo{Destination: message.Destination{
		Kind: message.TempQueue, Name: "a:1"}}); e != nil {
		t.Error(e)
	}
	if e := amy.produce("a", queueNamed("MINE"), 1); e != nil {
		t.Error(e)
	}
	if e := del("MINE"); e != nil {
		t.Error(e)
	}
}

func TestWildcardConsumerReceivesOnlyFromReadableQueues(t *testing.T) {
	_, change := withRules("boss all >", "amy pattern *.X", "amy read A.X", "amy read C.X")
	h := startBroker(t, nil, change)
	boss, amy := h.connect("b", "b", "boss", nil), h.connect("a", "a", "amy", nil)
	boss.produce("b", queueNamed("A.X"), 1)
	boss.produce("b", queueNamed("B.X"), 2)
	amy.consume("a", queueNamed("*.X"))
	for i, name := range []string{"C.X", "D.X", "B.X"} {
		boss.produce("b", queueNamed(name), int64(3+i))
	}
	amy.wantReceivedFrom(t, "A.X", "C.X")
	for _, name := range []string{"B.X", "D.X"} {
		x := h.explained(queueNamed(name))
		if !slices.ContainsFunc(x.Refused, func(r access.Refusal) bool { return r.User == "amy" }) {
			t.Errorf("%s is explained as %+v", name, x)
		}
	}
	isDenial := func(e event.Event) bool { return e.Kind == event.AccessDenied }
	if slices.ContainsFunc(h.events, isDenial) {
		t.Error("a destination that the wildcard skips is logged as a denial")
	}
}

func TestWildcardBrowserSeesOnlyReadableQueues(t *testing.T) {
	_, change := withRules("boss all >", "amy pattern *.X", "amy read A.X")
	h := startBroker(t, nil, change)
	boss, amy := h.connect("b", "b", "boss", nil), h.connect("a", "a", "amy", nil)
	boss.produce("b", queueNamed("A.X"), 1)
	boss.produce("b", queueNamed("B.X"), 2)
	amy.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "a", Session: 1, Value: 5},
		Destination: queueNamed("*.X"), PrefetchSize: 10, Browser: true})
	amy.wantReceivedFrom(t, "A.X")
}

// wantReceivedFrom checks that the client has received one message from each named destination.
func (g *testClient) wantReceivedFrom(t *testing.T, names ...string) {
	t.Helper()
	var from []string
	for _, id := range g.delivered {
		from = append(from, g.from[id].Name)
	}
	slices.Sort(from)
	if !slices.Equal(from, names) {
		t.Errorf("received from %v, want %v", from, names)
	}
}

// A consumer of a composite creates no member that its user may not create. It is attached to such
// a member when another user creates it.
func TestCompositeConsumerJoinsMemberCreatedLater(t *testing.T) {
	_, change := withRules("boss all >", "amy read >")
	h := startBroker(t, nil, change)
	boss, amy := h.connect("b", "b", "boss", nil), h.connect("a", "a", "amy", nil)
	boss.produce("b", queueNamed("OLD"), 1)
	amy.consume("a", queueNamed("OLD,NEW"))
	if h.b.dests.Find(queueNamed("NEW")) != nil {
		t.Error("the consumer created a queue without the right to do so")
	}
	boss.produce("b", queueNamed("NEW"), 2)
	amy.wantReceivedFrom(t, "NEW", "OLD")
}

func TestDurableSubscriptionReceivesOnlyFromReadableTopics(t *testing.T) {
	_, change := withRules("boss all topic://>", "amy pattern topic://*", "amy read topic://A")
	h := startBroker(t, nil, change)
	sub := &message.ConsumerInfo{ID: message.ConsumerID{Connection: "a", Session: 1, Value: 5},
		Destination: topicNamed("*"), PrefetchSize: 10, SubscriptionName: "s"}
	boss, amy := h.connect("b", "b", "boss", nil), h.connect("a", "a", "amy", nil)
	if e := amy.do(sub); e != nil {
		t.Fatal(e)
	}
	boss.produce("b", topicNamed("A"), 1)
	boss.produce("b", topicNamed("B"), 2)
	amy.wantReceivedFrom(t, "A")
	amy.do(&message.RemoveInfo{Object: sub.ID})
	boss.produce("b", topicNamed("B"), 3)
	if n := h.b.dests.Durables()[0].Dest.Queue.Len(); n != 1 {
		t.Errorf("%d messages are kept", n)
	}

	h.run()
	h = startBroker(t, h.disk, change)
	boss = h.connect("b", "b", "boss", nil)
	boss.produce("b", topicNamed("A"), 4)
	boss.produce("b", topicNamed("B"), 5)
	amy = h.connect("a", "a", "amy", nil)
	sub.ID.Value++
	if e := amy.do(sub); e != nil {
		t.Fatal(e)
	}
	boss.produce("b", topicNamed("A"), 6)
	boss.produce("b", topicNamed("B"), 7)
	amy.wantReceivedFrom(t, "A", "A", "A")
	amy.do(&message.MessageAck{Consumer: sub.ID, Destination: topicNamed("A"), Count: 3,
		Type: message.StandardAck, Last: amy.delivered[2], HasLast: true})
	if n := h.b.dests.Durables()[0].Size(); n != 0 {
		t.Errorf("%d messages of the denied topic are kept after a restart", n)
	}
}

func TestAdvisoryNeedsReadPermissionOnItsTopic(t *testing.T) {
	l, change := withRules("boss all >", "amy pattern topic://ActiveMQ.Advisory.*",
		"amy read topic://ActiveMQ.Advisory.Topic")
	h := startBroker(t, nil, change)
	boss, amy := h.connect("b", "b", "boss", nil), h.connect("a", "a", "amy", nil)
	boss.do(&message.DestinationInfo{Destination: queueNamed("BEFORE")})
	amy.consume("a", topicNamed("ActiveMQ.Advisory.*"))
	boss.do(&message.DestinationInfo{Destination: queueNamed("Q")})
	if len(amy.delivered) > 0 {
		t.Errorf("received %d advisories, want none", len(amy.delivered))
	}
	l.rules = append(l.rules, "boss all topic://>")
	boss.do(&message.DestinationInfo{Destination: topicNamed("T")})
	amy.wantReceivedFrom(t, "ActiveMQ.Advisory.Topic")
}

// destinationRecorder is a bridge's sink that records the destination of each delivery.
type destinationRecorder []string

func (n *destinationRecorder) Deliver(d network.Delivery) bool {
	*n = append(*n, d.Ref.Destination.Name)
	return true
}

func TestBridgeReceivesOnlyReadableAdvisories(t *testing.T) {
	_, change := withRules("boss all >", "boss all topic://>",
		"net pattern topic://ActiveMQ.Advisory.*",
		"net read topic://ActiveMQ.Advisory.Topic")
	h := startBroker(t, nil, change)
	boss := h.connect("b", "b", "boss", nil)
	var got destinationRecorder
	err := h.b.Subscribe(&network.Subscription{As: &message.Principal{User: "net"}, Peer: "ID:p",
		Filter: openBridge{}, Sink: &got, Info: &message.ConsumerInfo{PrefetchSize: 100,
			Destination: topicNamed("ActiveMQ.Advisory.*"), NetworkSubscription: true,
			ID: message.ConsumerID{Connection: "n", Value: 1}}})
	if err != nil {
		t.Fatal(err)
	}
	boss.do(&message.DestinationInfo{Destination: queueNamed("SECRET")})
	boss.do(&message.DestinationInfo{Destination: topicNamed("T")})
	if !slices.Equal(got, destinationRecorder{"ActiveMQ.Advisory.Topic"}) {
		t.Errorf("the bridge received from %v", got)
	}
}

func TestBridgeIsLimitedToItsUsersPermissions(t *testing.T) {
	_, change := withRules("boss all >", "net read READ", "net write WRITE", "net pattern *.X",
		"net read A.X")
	h := startBroker(t, nil, change)
	boss := h.connect("b", "b", "boss", nil)
	for i, name := range []string{"READ", "WRITE", "A.X", "B.X"} {
		boss.produce("b", queueNamed(name), int64(i))
	}
	net := &message.Principal{User: "net"}
	var subscriptions int64
	subscribe := func(d message.Destination) error {
		subscriptions++
		return h.b.Subscribe(&network.Subscription{As: net, Peer: "ID:p",
			Filter: openBridge{}, Sink: openBridge{}, Info: &message.ConsumerInfo{
				Destination: d, PrefetchSize: 10, NetworkSubscription: true,
				ID: message.ConsumerID{Connection: "n", Value: subscriptions}}})
	}
	refused := func(err error, text string) {
		t.Helper()
		if message.KindOf(err) != message.Denied || err.Error() != text {
			t.Errorf("got %v, want %s", err, text)
		}
	}
	refused(subscribe(queueNamed("WRITE")), netDenied+"read from: queue://WRITE")
	refused(subscribe(queueNamed("NONE")), netDenied+"read from: queue://NONE")
	for _, name := range []string{"READ", "*.X"} {
		if err := subscribe(queueNamed(name)); err != nil {
			t.Error(err)
		}
	}
	boss.produce("b", queueNamed("C.X"), 9)
	for name, n := range map[string]int{"READ": 1, "WRITE": 0, "A.X": 1, "B.X": 0, "C.X": 0} {
		if got := len(h.b.dests.Find(queueNamed(name)).Bridges); got != n {
			t.Errorf("%d bridges on %s", got, name)
		}
	}
	send := func(name string, n int64) (err error) {
		m := &message.Message{Destination: queueNamed(name), ID: message.MessageID{Sequence: n},
			BrokerPath: []message.BrokerID{"ID:p"}}
		h.b.Receive(m, network.Peer{ID: "ID:p", As: net}, func(e error) { err = e })
		h.run()
		return err
	}
	refused(send("READ", 1), netDenied+"write to: queue://READ")
	if err := send("WRITE", 2); err != nil {
		t.Error(err)
	}
	refused(h.b.Temp(network.Peer{ID: "ID:p", As: net}, &message.DestinationInfo{
		Destination: message.Destination{Kind: message.TempQueue, Name: "x:1"}}, ""),
		netDenied+"create: temp-queue://x:1")
}

// openBridge is a bridge's filter and sink that accepts every message.
type openBridge struct{}

func (openBridge) Gate(time.Duration) message.Decision { return message.Decision{} }

func (openBridge) Decide(network.Candidate) message.Decision { return message.Decision{} }

func (openBridge) Took(message.Destination, network.Replay, time.Duration) {}

func (openBridge) Deliver(network.Delivery) bool { return true }

// BenchmarkSend measures the steps of a send, with a topic that has no subscribers.
func BenchmarkSend(b *testing.B) {
	for name, change := range map[string]func(*Options){
		"without an authorizer": func(*Options) {},
		"with one": func(o *Options) {
			o.Authorizer, o.Authenticator = &testAuthorizer{rules: []string{"amy all topic://>"}},
				acceptAll{}
		},
	} {
		b.Run(name, func(b *testing.B) {
			h := startBroker(&testing.T{}, nil, change)
			amy := h.connect("a", "a", "amy", nil)
			m := amy.newMessage("a", topicNamed("T"), 0)
			m.Persistent = false
			b.ReportAllocs()
			for b.Loop() {
				m.ID.Sequence++
				amy.Handle(m)
			}
		})
	}
}

// Denials are ordered by their last occurrence, so one that keeps recurring is not displaced by
// newer ones.
func TestLatestDenialsAreKeptAndListedFirst(t *testing.T) {
	_, change := withRules("bob read Q")
	h := startBroker(t, nil, change)
	amy := h.connect("a", "a", "amy", nil)
	q := queueNamed("Q")
	_ = amy.conn.Permissions.Check(access.Consume, q)
	_ = amy.conn.Permissions.Check(access.Send, q)
	for n := range access.MaxDenials - 2 {
		_ = amy.conn.Permissions.Check(access.Consume, queueNamed(strconv.Itoa(n)))
	}
	_ = amy.conn.Permissions.Check(access.Consume, q) // at the same time as all the others
	var logged []string
	for _, r := range h.explained(q).Refused {
		logged = append(logged, r.What+" "+strconv.FormatInt(r.Count, 10))
	}
	if want := []string{"read from queue://Q 2", "write to queue://Q 1"}; !slices.Equal(logged, want) {
		t.Errorf("the denials are %q, want %q", logged, want)
	}
	if r := h.explained(q).Refused[0]; !slices.Equal(r.Given, []string{"bob"}) || r.NoAuthenticator {
		t.Errorf("%v have the right, want bob", r.Given)
	}
	_ = amy.conn.Permissions.Check(access.Create, q)
	logged = nil
	for _, r := range h.explained(q).Refused {
		logged = append(logged, r.What)
	}
	if want := []string{"create queue://Q", "read from queue://Q"}; !slices.Equal(logged, want) {
		t.Errorf("the denials are %q, want %q", logged, want)
	}
}

func TestAStatisticsRequestNeedsThePermissionToSendToItsReplyTo(t *testing.T) {
	_, rules := withRules("eve all own", "eve all ActiveMQ.>", "eve all topic://ActiveMQ.>")
	h := startBroker(t, nil, func(o *Options) { rules(o); o.Statistics = true })
	eve := h.connect("e", "e", "eve", nil)
	for i, c := range []struct {
		to, replyTo string
		allowed     bool
	}{
		{"ActiveMQ.Statistics.Broker", "secret", false},
		{"own,ActiveMQ.Statistics.Broker", "secret", false},
		{"ActiveMQ.Statistics.Broker", "own", true},
	} {
		m := eve.newMessage("e", queueNamed(c.to), int64(i+1))
		m.ReplyTo = queueNamed(c.replyTo)
		e := eve.do(m)
		replied := h.b.dests.Find(m.ReplyTo) != nil
		if replied != c.allowed || c.allowed != (e == nil) || e != nil && e.Kind != message.Denied {
			t.Errorf("%+v: error %v, replied %v", c, e, replied)
		}
	}
}
