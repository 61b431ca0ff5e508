package bridge

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// The initiator's side of a duplex bridge, as captured between two ActiveMQ 5.17.2.
func TestDuplexConversationIsThatOfActiveMQ(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.Duplex, o.Name = true, "ncdup" })
	w.connect(Hello{})
	if got := w.link.sent[1].(*message.ConnectionInfo).ID; !strings.HasPrefix(string(got),
		"netA->netB-") || !strings.HasSuffix(string(got), ":3") {
		t.Errorf("connection id %s", got)
	}
	same(t, "set-up", shorts(w.link.take()), []string{
		"1 BrokerInfo netA network=true duplex=true",
		"2 ConnectionInfo ncdup_netA_outbound master=true manageable=false",
		"3 SessionInfo 1",
		"4 ProducerInfo 1:1 ",
		"5 ConsumerInfo 1:1 topic://ActiveMQ.Advisory.Consumer.>," +
			"ActiveMQ.Advisory.TempQueue,ActiveMQ.Advisory.TempTopic prefetch=1000 async=true",
	})
	there := message.ConnectionID("netD->netC-1-2-4:3")
	for _, c := range []message.Command{
		&message.ConnectionInfo{ID: there},
		&message.SessionInfo{ID: message.SessionID{Connection: there, Value: 1}},
		&message.ProducerInfo{ID: message.ProducerID{Connection: there, Session: 1, Value: 1}},
		&message.ConsumerInfo{ID: message.ConsumerID{Connection: there, Session: 1, Value: 1},
			Destination: topic("ActiveMQ.Advisory.Consumer.>")},
	} {
		w.dial.receive(c)
	}
	w.demands("topic://ActiveMQ.Advisory.Consumer.>")

	// Consumer advisories travel as plain messages in both directions, without a response.
	c := consumer(1, "NET.Q")
	m := advisoryMessage("Consumer.Queue.NET.Q", c)
	m.Producer = message.ProducerID{Connection: there, Session: 1, Value: 1}
	w.dial.receive(m)
	w.env.settle()
	w.demands("queue://NET.Q", "topic://ActiveMQ.Advisory.Consumer.>")
	w.deliver("queue://NET.Q", 1, text("NET.Q", 1))
	w.local.take()
	w.deliver("topic://ActiveMQ.Advisory.Consumer.>", 1,
		advisoryMessage("Consumer.Queue.NET.R", consumer(9, "NET.R")))
	same(t, "sent", shorts(w.link.take()), []string{
		"6 Message queue://NET.Q 1 path=[ID:netA] producer=1:1 ask",
		"7 Message topic://ActiveMQ.Advisory.Consumer.Queue.NET.R 1 path=[ID:netA] producer=1:1",
	})
	if got := w.local.take()[0]; got != "acked topic://ActiveMQ.Advisory.Consumer.> 1" {
		t.Error(got)
	}

	// The reverse direction: the response follows only when the message is safe.
	w.local.hold = true
	in := text("NET.R", 5)
	in.CommandID, in.ResponseRequired = 10, true
	w.dial.receive(in)
	same(t, "before it is safe", shorts(w.link.take()), nil)
	w.local.dones[0](nil)
	same(t, "answer", shorts(w.link.take()), []string{"8 Response to=10"})
	got := w.local.got[0]
	inbound := message.ConnectionID(strings.TrimSuffix(string(w.link.conn), ":3") + ":2")
	if got.Producer.Connection != inbound || got.ID != text("NET.R", 5).ID {
		t.Errorf("received %+v", got)
	}
	w.dial.receive(&message.MessageAck{Consumer: message.ConsumerID{Connection: there}})
	w.state(Running)
}

// accept simulates an initiator that sends its BrokerInfo to the local broker.
func accept(t *testing.T, w *world, hello Hello,
	edit func(*options.Options)) (*Acceptor, *fakeLink) {
	t.Helper()
	o := options.Default(5)
	o.Name, o.Duplex = "ncdup", true
	if edit != nil {
		edit(&o)
	}
	info := peerInfo
	info.NetworkConnection, info.Duplex = true, true
	info.NetworkProperties = o.Properties(info)
	l := &fakeLink{}
	a, err := w.manager.Accept(l, hello, &info)
	if err != nil {
		t.Fatal(err)
	}
	w.env.settle()
	return a, l
}

func TestAcceptorStartsItsHalfWithTheInitiatorsSettings(t *testing.T) {
	w := newWorld(t, nil)
	a, l := accept(t, w, Hello{}, func(o *options.Options) {
		o.ConsumerTTL, o.MessageTTL, o.PrefetchSize = 3, 4, 77
		o.StaticallyIncluded = []message.Destination{queue("S")}
	})
	same(t, "set-up", shorts(l.take()), []string{
		"1 ConnectionInfo ncdup_netA_outbound master=true manageable=false",
		"2 SessionInfo 1",
		"3 ProducerInfo 1:1 ",
		"4 ConsumerInfo 1:1 topic://ActiveMQ.Advisory.Consumer.>," +
			"ActiveMQ.Advisory.TempQueue,ActiveMQ.Advisory.TempTopic prefetch=1000 async=true",
	})
	if a.opts.ConsumerTTL != 3 || a.opts.MessageTTL != 4 || a.Status().State != Running {
		t.Errorf("options %+v, state %v", a.opts, a.Status().State)
	}
	s := w.local.sub(t, "queue://S")
	if s.Info.ClientID != "ncdup_netB_inbound_netA" {
		t.Errorf("client id %s", s.Info.ClientID)
	}
	a.Receive(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "x", Session: 1, Value: 1},
		Destination: topic("ActiveMQ.Advisory.Connection")})
	w.demands("queue://S", "topic://ActiveMQ.Advisory.Connection")
	a.Receive(&message.RemoveInfo{Object: message.ConsumerID{Connection: "x", Session: 1, Value: 1}})
	w.demands("queue://S")
	a.Down(nil)
	w.demands()
	if len(w.manager.Accepted()) != 0 || a.Status().State != Gone {
		t.Error("the half outlives its connection")
	}
}

func TestNewDuplexConnectionReplacesTheOld(t *testing.T) {
	w := newWorld(t, nil)
	old, link := accept(t, w, Hello{}, nil)
	accept(t, w, Hello{}, func(o *options.Options) { o.Name = "other" })
	accept(t, w, Hello{}, nil)
	if link.closed == "" || old.Status().State != Stopped || len(w.manager.Accepted()) != 2 {
		t.Errorf("the old link: %q; %d halves", link.closed, len(w.manager.Accepted()))
	}
}

func TestADuplexLinkThatThePeerAbandonedIsClosed(t *testing.T) {
	gone := []message.ConnectionID{"other"}
	for _, c := range []struct {
		name  string
		from  network.Asker
		links []message.ConnectionID
		ends  bool
		left  int
	}{
		{"another peer", network.Asker{Peer: "ID:z", Ours: true}, gone, false, 0},
		{"it has the link", network.Asker{Peer: "ID:a", Ours: true}, append(gone, "theirs"), false, 0},
		{"over a link of ours", network.Asker{Peer: "ID:a", Ours: true}, gone, true, 0},
		{"as our user", network.Asker{Peer: "ID:a", User: "bridges"}, gone, true, 0},
		{"as another user", network.Asker{Peer: "ID:a", User: "guest"}, gone, false, 1},
		{"as nobody", network.Asker{Peer: "ID:a"}, gone, false, 1},
	} {
		w := newWorld(t, func(o *options.Options) { o.Duplex, o.RemoteUserName = true, "bridges" })
		w.connect(Hello{HopwireLevel: network.OldestLevel})
		w.confirmLogin()
		w.dial.receive(&message.ConnectionInfo{ID: "theirs"})
		c.from.Peer = message.BrokerID(strings.Replace(string(c.from.Peer), "ID:a",
			string(w.c.session.Peer().ID), 1))
		left := w.manager.EndOthers(c.from, c.links)
		if up := w.c.Status().State == Running; up == c.ends || left != c.left {
			t.Errorf("%s: the link is up: %v; %d stay", c.name, up, left)
		}
	}
}

func TestAQueryListsAllLinksToThePeer(t *testing.T) {
	w := newWorld(t, nil)
	w.local.inDoubt = inDoubtEntries(1)
	_, l := accept(t, w, Hello{HopwireLevel: network.OldestLevel}, nil)
	sent := l.take()
	ask, err := network.ParseControl(sent[len(sent)-1].(*message.ControlCommand).Command)
	if err != nil || len(ask.Links) != 1 || ask.Links[0] != sent[0].(*message.ConnectionInfo).ID {
		t.Errorf("%+v %v", ask, err)
	}
}

func TestAnAcceptorAnswersQueriesAndSendsItsOwn(t *testing.T) {
	w := newWorld(t, nil)
	mine := inDoubtEntries(2)
	w.local.inDoubt = mine[:1]
	w.local.known[mine[1].Key.Key] = true
	a, l := accept(t, w, Hello{HopwireLevel: network.OldestLevel,
		As: message.Principal{User: "u"}}, nil)
	sent := l.take()
	ask, err := network.ParseControl(sent[len(sent)-1].(*message.ControlCommand).Command)
	if err != nil || len(ask.Keys) != 1 || a.Status().State != Resolving {
		t.Fatalf("%+v %v", ask, err)
	}
	their := network.Control{Kind: network.Ask, ID: 5, Keys: []network.InDoubtKey{mine[0].Key,
		mine[1].Key}}
	a.Receive(&message.ControlCommand{Command: their.Encode()})
	same(t, "answer", shorts(l.take()), []string{"6 ControlCommand hopwire/1 known 5 01"})
	if from := w.local.asker; from.User != "u" || from.Ours || from.Peer != a.session.Peer().ID {
		t.Errorf("asked by %+v", from)
	}
	a.Receive(&message.ControlCommand{Command: network.Control{Kind: network.Known, ID: ask.ID,
		Known: []bool{true}}.Encode()})
	if a.Status().State != Running {
		t.Errorf("state %v", a.Status().State)
	}
	a.Receive(&message.ControlCommand{Command: "hopwire/1 nonsense 1"})
	if a.Status().State != Gone {
		t.Error("talk that makes no sense ends the link")
	}
}

func TestExcludedDestinationsAreAlsoRefusedInbound(t *testing.T) {
	w := newWorld(t, nil)
	a, l := accept(t, w, Hello{HopwireLevel: network.OldestLevel}, func(o *options.Options) {
		o.Excluded = []message.Destination{queue("no")}
	})
	l.take()
	in := text("no", 1)
	in.CommandID, in.ResponseRequired = 9, true
	a.Receive(in)
	same(t, "answer", shorts(l.take()), []string{
		"5 Response to=9 java.lang.SecurityException"})
	if len(w.local.got) != 0 {
		t.Error("it was taken")
	}
}

func TestBridgesThatMirrorEachOtherAreReported(t *testing.T) {
	mirrored := func(w *world) (n int) {
		for _, e := range w.events {
			if e.Kind == session.DuplexMirror && e.Reason == message.DuplexMirror {
				n++
			}
		}
		return n
	}
	w := newWorld(t, func(o *options.Options) { o.Duplex = true })
	w.connect(Hello{})
	if mirrored(w) != 0 {
		t.Error("one bridge mirrors nothing")
	}
	a, _ := accept(t, w, Hello{}, nil)
	if got := a.Status().Counts; mirrored(w) != 1 || len(got) != 1 ||
		got[0] != (session.Count{Reason: message.DuplexMirror, N: 1}) {
		t.Errorf("the peer's came second: %d warnings, %v", mirrored(w), got)
	}
	w.dial.down(nil)
	w.env.advance(w.waitOf())
	w.connect(Hello{})
	if got := w.events[len(w.events)-1]; mirrored(w) != 2 ||
		!strings.Contains(got.Text, "connector nc1 connects to netB, whose duplex connector ncdup") {
		t.Errorf("ours came second: %+v", got)
	}

	w = newWorld(t, nil)
	w.connect(Hello{})
	o := w.c.opts
	o.Name = "nc2"
	w.c, _ = w.manager.Connector(o)
	w.connect(Hello{})
	if mirrored(w) != 0 {
		t.Error("two connectors of our own to one peer are meant")
	}
}

func TestADuplexLinkOfAnotherUserStays(t *testing.T) {
	for _, c := range []struct {
		user string
		ends bool
	}{{"bridge", true}, {"mallory", false}} {
		w := newWorld(t, nil)
		info := message.BrokerInfo{ID: "ID:shop", Name: "shop", NetworkProperties: "name=NC\n"}
		old := &fakeLink{}
		by := func(user string) Hello {
			return Hello{Remote: "at " + user, HopwireLevel: network.OldestLevel,
				As: message.Principal{User: user}}
		}
		a, err := w.manager.Accept(old, by("bridge"), &info)
		if err != nil {
			t.Fatal(err)
		}
		_, err = w.manager.Accept(&fakeLink{}, by(c.user), &info)
		if ended := old.closed != ""; ended != c.ends || (err == nil) != c.ends {
			t.Errorf("a link of %s: the old one ended %v, %v", c.user, ended, err)
		}
		if !c.ends && (message.KindOf(err) != message.Denied ||
			!slices.Contains(a.Status().Counts, session.Count{Reason: message.LoginRefused, N: 1})) {
			t.Errorf("%v, counts %v", err, a.Status().Counts)
		}
	}
}

// The record is matched by connector and peer name, whatever id the peer returns with.
func TestALostInboundBridgeIsAwayUntilItReconnects(t *testing.T) {
	w := newWorld(t, nil)
	a, _ := accept(t, w, Hello{Remote: "tcp://10.0.0.7:4711"}, func(o *options.Options) {
		o.Excluded = []message.Destination{queue("no")}
	})
	w.env.advance(time.Minute)
	a.Down(message.Errorf(message.Unavailable, "the peer reset the connection"))
	if e := w.events[len(w.events)-1]; e.State != Gone {
		t.Errorf("the last event is %+v", e)
	}
	away := w.manager.Away()
	if len(away) != 1 {
		t.Fatalf("%d are away", len(away))
	}
	s := away[0].Status()
	if s.State != Gone || s.Peer.Name != "netB" || s.URI != "tcp://10.0.0.7:4711" ||
		s.Error != "the peer reset the connection" || s.Since != w.env.Mono() || !s.Duplex {
		t.Errorf("it is %+v", s)
	}
	if got := away[0].Explain(queue("no")); got != message.Excluded {
		t.Errorf("what it leaves out is explained as %s", got)
	}
	if got := away[0].Explain(queue("q")); got != message.BridgeDown {
		t.Errorf("what it would take is explained as %s", got)
	}
	accept(t, w, Hello{}, func(o *options.Options) { o.Name = "other" })
	if len(w.manager.Away()) != 1 {
		t.Error("another connector of the peer made it forgotten")
	}
	accept(t, w, Hello{}, nil)
	if len(w.manager.Away()) != 0 {
		t.Error("it is back and still away")
	}
}

func TestAnInboundBridgeThatEndedCleanlyIsNotAway(t *testing.T) {
	for _, c := range []struct {
		name string
		end  func(w *world, a *Acceptor)
		want int
	}{
		{"it says good-bye", func(_ *world, a *Acceptor) { a.Receive(&message.ShutdownInfo{}) }, 0},
		{"this broker stops", func(_ *world, a *Acceptor) { a.Stop(nil) }, 0},
		{"a new link takes its place", func(w *world, _ *Acceptor) { accept(t, w, Hello{}, nil) }, 0},
		{"a new link was there before", func(w *world, a *Acceptor) {
			w.manager.accepted = append(w.manager.accepted, &Acceptor{opts: a.opts, session: a.session})
			a.Down(nil)
		}, 0},
		{"it is cut", func(_ *world, a *Acceptor) { a.Down(nil) }, 1},
	} {
		w := newWorld(t, nil)
		a, _ := accept(t, w, Hello{}, nil)
		c.end(w, a)
		if got := len(w.manager.Away()); got != c.want || (a.Status().State == Gone) != (c.want > 0) {
			t.Errorf("%s: %d are away, and it is %s", c.name, got, a.Status().State)
		}
	}
}

func TestAwayRecordsAreLimitedInNumberAndAge(t *testing.T) {
	w := newWorld(t, nil)
	for n := range maxAway + 5 {
		a, _ := accept(t, w, Hello{}, func(o *options.Options) { o.Name = fmt.Sprint("nc", n) })
		a.Down(nil)
		w.env.advance(time.Second)
	}
	if got := w.manager.Away(); len(got) != maxAway || got[0].Status().Name != "nc5" {
		t.Errorf("%d are away, the first %s", len(got), got[0].Status().Name)
	}
	w.env.advance(maxAwayAge - 10*time.Second)
	if got := len(w.manager.Away()); got != 10 {
		t.Errorf("%d are away for so long", got)
	}
}
