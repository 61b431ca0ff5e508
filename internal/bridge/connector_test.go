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

func (w *world) waitOf() time.Duration { return w.c.Status().NextTry - w.env.Mono() }

func TestBackOffDoublesWithJitterAndIsBounded(t *testing.T) {
	w := newWorld(t, nil)
	w.c.Start()
	full := time.Second
	for range 12 {
		w.dialer.last().down(message.Errorf(message.Unavailable, "refused"))
		w.state(Backoff)
		if wait := w.waitOf(); wait > full || wait < full*3/4 {
			t.Fatalf("wait %v, want up to a quarter below %v", wait, full)
		}
		w.env.advance(w.waitOf())
		w.state(Connecting)
		full = min(2*full, 30*time.Second)
	}
}

func TestALongLivedLinkResetsTheBackOff(t *testing.T) {
	for _, c := range []struct {
		lived time.Duration
		full  time.Duration
	}{{time.Second, 8 * time.Second}, {6 * time.Second, time.Second}} {
		w := newWorld(t, nil)
		w.c.Start()
		for range 3 {
			w.dialer.last().down(message.Errorf(message.Unavailable, "refused"))
			w.env.advance(w.waitOf())
		}
		w.connect(Hello{})
		w.env.advance(c.lived)
		w.dial.down(message.Errorf(message.Unavailable, "reset"))
		if wait := w.waitOf(); wait > c.full || wait < c.full*3/4 {
			t.Errorf("lived %v: wait %v, want about %v", c.lived, wait, c.full)
		}
	}
}

func TestURIsAreTriedInTurnBeforeTheWait(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.URIs = []string{"tcp://m:1", "tcp://s:1"} })
	w.c.Start()
	for range 4 {
		w.dialer.last().down(message.Errorf(message.Unavailable, "refused"))
		w.env.advance(w.waitOf())
	}
	var uris []string
	for _, d := range w.dialer.dials {
		uris = append(uris, d.uri)
	}
	same(t, "dials", uris, []string{"tcp://m:1", "tcp://s:1", "tcp://m:1", "tcp://s:1",
		"tcp://m:1"})
	if w.c.Status().Attempt != 2 {
		t.Errorf("failed rounds %d, want 2", w.c.Status().Attempt)
	}
}

// In a master/slave pair one port is always closed. That must not hide the other's error.
func TestStatusShowsTheLastErrorOfEachAddress(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.URIs = []string{"tcp://m:1", "tcp://s:1"} })
	w.c.Start()
	for _, why := range []string{"m: old", "s: refused", "m: bad password", "s: refused"} {
		w.dialer.last().down(message.Errorf(message.Unavailable, "%s", why))
		w.env.advance(w.waitOf())
	}
	if got := w.c.Status().Error; got != "m: bad password; s: refused" {
		t.Errorf("status says %q", got)
	}
	if got := w.c.Detail(queue("Q")).Text; !strings.Contains(got, "m: bad password") {
		t.Errorf("explain says %q", got)
	}
	w.connect(Hello{})
	w.consume(1, "Q")
	w.state(Running)
	if got := w.c.Status().Error; got != "" {
		t.Errorf("linked, and status says %q", got)
	}
}

// B032: whichever part of the handshake the peer omits, the bridge retries, reports the cause and
// leaks nothing.
func TestHalfAHandshakeIsRetried(t *testing.T) {
	link := func(w *world) {
		w.link = &fakeLink{}
		w.dialer.last().up(w.link, Hello{Remote: "netB:61616"})
	}
	for _, c := range []struct {
		name  string
		play  func(w *world)
		error string
	}{
		{"never a byte", func(w *world) { w.env.advance(dialTimeout) }, "handshake within 40s"},
		{"closes after the hello", func(w *world) {
			w.dialer.last().down(message.Errorf(message.Unavailable, "closed in the hello"))
		}, "closed in the hello"},
		{"stalls before BrokerInfo", func(w *world) {
			link(w)
			w.env.advance(infoTimeout)
		}, "sent no BrokerInfo within 30s"},
		{"something else before BrokerInfo", func(w *world) {
			link(w)
			w.dialer.last().receive(&message.Response{})
		}, "before BrokerInfo"},
		{"a BrokerInfo without id", func(w *world) {
			link(w)
			w.dialer.last().receive(&message.BrokerInfo{Name: "x"})
		}, "has no id"},
		{"refuses the connection", func(w *world) {
			w.connect(Hello{})
			w.dial.receive(&message.ConnectionError{Exception: &message.Throwable{
				Class: "java.lang.SecurityException", Message: "User name is invalid"}})
		}, "User name is invalid"},
		{"shuts down", func(w *world) {
			w.connect(Hello{})
			w.dial.receive(&message.ShutdownInfo{})
		}, "shut down"},
		{"the local side is closed", func(w *world) {
			w.connect(Hello{})
			w.consume(1, "Q")
			s := w.local.sub(w.t, "queue://Q")
			s.Sink.(interface{ Closed(string) }).Closed("by an operator")
			delete(w.local.subs, s.Info.ID)
		}, "by an operator"},
		{"never answers about doubts", func(w *world) {
			w.local.inDoubt = inDoubtEntries(1)
			w.connect(Hello{HopwireLevel: network.OldestLevel})
			w.env.advance(queryTimeout)
		}, "did not answer the query about messages in doubt"},
	} {
		w := newWorld(t, func(o *options.Options) { o.InDoubtTimeout = options.NeverTimeout })
		w.c.Start()
		for range 1000 {
			c.play(w)
			w.failedFor(c.name, c.error)
		}
		w.local.inDoubt = nil
		w.connect(Hello{HopwireLevel: network.OldestLevel})
		w.confirmLogin()
		w.state(Running)
	}
}

func TestABridgeWithAWrongPasswordIsNeverRunning(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.state(Resolving)
	w.dial.receive(&message.ConnectionError{Exception: &message.Throwable{Message: "wrong password"}})
	w.state(Backoff)
	w.env.advance(w.waitOf())
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.state(Resolving)
	w.consume(1, "Q") // the first sign that the login was good
	w.state(Running)
}

// A duplex Hopwire peer answers the probe with plain messages, like everything that it forwards.
// Its half of the bridge starts once it has accepted our login.
func TestADuplexBridgeIsRunningOnceItsLoginIsAccepted(t *testing.T) {
	for name, sign := range map[string]func(w *world) message.Command{
		"its half begins": func(*world) message.Command {
			return &message.ConnectionInfo{ID: "theirs"}
		},
		"the probe is answered": func(w *world) message.Command {
			return advisoryMessage("Connection", &message.ConnectionInfo{ID: w.link.conn})
		},
		"a consumer shows": func(*world) message.Command {
			return advisoryMessage("Consumer.Queue.Q", consumer(1, "Q"))
		},
	} {
		w := newWorld(t, func(o *options.Options) { o.Duplex = true })
		w.connect(Hello{HopwireLevel: network.OldestLevel})
		w.state(Resolving)
		w.dial.receive(sign(w))
		if got := w.c.Status().State; got != Running {
			t.Errorf("%s: %v", name, got)
		}
		w.dial.down(nil)
		w.env.advance(w.waitOf())
		w.connect(Hello{HopwireLevel: network.OldestLevel})
		w.env.advance(probeTimeout)
		for range 2 { // the probe's round trip begins after that of the clock
			w.dial.receive(&message.ControlCommand{Command: network.TimeReply(w.env.Wall())})
		}
		w.state(Degraded) // without any sign, the connector does not wait for ever
	}
}

// failedFor checks that a failed link has left only its error and the retry timer, and advances to
// the retry.
func (w *world) failedFor(name, why string) {
	w.t.Helper()
	w.state(Backoff)
	if got := w.c.Status().Error; !strings.Contains(got, why) {
		w.t.Fatalf("%s: error %q", name, got)
	}
	if w.link != nil && w.link.closed == "" {
		w.t.Fatalf("%s: the link is open", name)
	}
	live := w.manager.sessions.Find(func(*session.Session) bool { return true })
	if n := w.env.Pending(); n != 1 || len(w.local.subs) != 0 || live != nil {
		w.t.Fatalf("%s: %d timers, %d subscriptions, a session left: %t", name, n,
			len(w.local.subs), live != nil)
	}
	w.env.advance(w.waitOf())
	w.state(Connecting)
}

func TestSelfConnectWaitsTheLongest(t *testing.T) {
	w := newWorld(t, nil)
	w.c.Start()
	w.link = &fakeLink{}
	w.dialer.last().up(w.link, Hello{Remote: "localhost:61616"})
	info := w.local.info
	w.dialer.last().receive(&info)
	w.state(Backoff)
	s := w.c.Status()
	if w.waitOf() < 22*time.Second || !strings.Contains(s.Error, "SELF_CONNECT") ||
		!slices.Contains(s.Counts, session.Count{Reason: message.SelfConnect, N: 1}) {
		t.Errorf("wait %v, status %+v", w.waitOf(), s)
	}
	if len(w.link.take()) != 0 {
		t.Error("the broker introduced itself to itself")
	}
	if got := w.c.Explain(queue("Q")); got != message.SelfConnect {
		t.Errorf("explain %q", got)
	}
}

func TestStopDrainsAnswersThenSaysGoodbye(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.consume(1, "Q")
	w.deliver("queue://Q", 1, text("Q", 1))
	done := 0
	w.c.Stop(func() { done++ })
	w.c.Stop(func() { done++ })
	w.state(Stopping)
	w.local.take()
	w.answerAll(nil)
	w.state(Stopped)
	same(t, "local broker", w.local.take(), []string{"acked queue://Q 1", "unsubscribe queue://Q",
		"peer netB started=false"})
	sent := shorts(w.link.take())
	if len(sent) != 1 || !strings.Contains(sent[0], "ShutdownInfo") || done != 2 {
		t.Errorf("sent %v, done %d", sent, done)
	}
	w.env.advance(time.Hour)
	if n := w.env.Pending(); n != 0 || len(w.dialer.dials) != 1 {
		t.Errorf("%d timers and %d dials after Stop", n, len(w.dialer.dials))
	}
	w.c.Start()
	w.state(Connecting)
}

func TestStartWhileStoppingIsRemembered(t *testing.T) {
	for _, c := range []struct {
		name string
		then func(*Connector)
		want State
	}{
		{"started", func(c *Connector) { c.Start() }, Connecting},
		{"started and stopped again", func(c *Connector) { c.Start(); c.Stop(nil) }, Stopped},
	} {
		w := newWorld(t, nil)
		w.connect(Hello{})
		w.consume(1, "Q")
		w.deliver("queue://Q", 1, text("Q", 1))
		w.c.Stop(nil)
		c.then(w.c)
		w.state(Stopping)
		w.answerAll(nil)
		if got := w.c.Status().State; got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestStopDoesNotWaitForEver(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.consume(1, "Q")
	w.deliver("queue://Q", 1, text("Q", 1))
	w.c.Stop(nil)
	w.env.advance(stopTimeout)
	w.state(Stopped)
}

func TestStopWhileDialling(t *testing.T) {
	w := newWorld(t, nil)
	w.c.Start()
	w.c.Stop(nil)
	w.state(Stopped)
	if !w.dialer.last().cancelled {
		t.Error("the dial goes on")
	}
	late := &fakeLink{}
	w.dialer.last().up(late, Hello{})
	if late.closed == "" || w.env.Pending() != 0 {
		t.Error("a late connection is kept")
	}
}

func TestNoDemandSignalIsDegraded(t *testing.T) {
	w := newWorld(t, func(o *options.Options) {
		o.StaticallyIncluded = []message.Destination{queue("S")}
	})
	w.connect(Hello{})
	w.env.advance(probeTimeout)
	w.state(Degraded)
	if got := w.c.Explain(queue("Q")); got != message.DemandUnseen {
		t.Errorf("explain %q", got)
	}
	if got := w.c.Explain(queue("S")); got != "" {
		t.Errorf("a static destination: %q", got)
	}
	w.consume(1, "Q")
	w.state(Running)
}

func TestStatusShowsTheNextAddressAndTheLastError(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.URIs = []string{"tcp://m:1", "tcp://s:1"} })
	w.c.Start()
	w.dialer.last().down(message.Errorf(message.Unavailable, "m refused"))
	if s := w.c.Status(); s.URI != "tcp://s:1" || s.Addresses != 2 || s.Error != "m refused" {
		t.Errorf("after a refusal: next %s of %d, last %q", s.URI, s.Addresses, s.Error)
	}
	w.env.advance(w.waitOf())
	w.connect(Hello{})
	w.env.advance(probeTimeout)
	w.state(Degraded)
	if s := w.c.Status(); s.URI != "tcp://s:1" || s.Error != "" {
		t.Errorf("linked to %s, last %q", s.URI, s.Error)
	}
}

func TestDegradedBridgeProbesAgain(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.env.advance(probeTimeout)
	w.state(Degraded)
	w.link.take()
	w.env.advance(probeAgain)
	w.dial.receive(&message.MessageDispatch{Consumer: w.link.probe,
		Message: advisoryMessage("Connection", &message.ConnectionInfo{ID: w.link.conn})})
	w.state(Running)
	same(t, "sent", shorts(w.link.take()), []string{
		"8 ConsumerInfo 1:2 topic://ActiveMQ.Advisory.Connection prefetch=1000 async=true",
		"9 RemoveInfo 2"})
}

func TestProbeSeesItsOwnConnection(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	probe := func(id message.ConnectionID) {
		w.dial.receive(&message.MessageDispatch{Consumer: w.link.probe,
			Message: advisoryMessage("Connection", &message.ConnectionInfo{ID: id})})
	}
	probe("somebody")
	w.link.take()
	probe(w.link.conn)
	same(t, "sent", shorts(w.link.take()), []string{"7 RemoveInfo 2"})
	w.env.advance(time.Minute)
	w.state(Running)
	if got := w.c.Explain(queue("Q")); got != message.NoDemand {
		t.Errorf("explain %q", got)
	}
}

func TestAdvisoriesThatMayNotBeReadDegrade(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.dial.receive(&message.ConnectionError{Exception: &message.Throwable{
		Class:   "java.lang.SecurityException",
		Message: "User b is not authorized to read from: topic://ActiveMQ.Advisory.Consumer.>"}})
	w.state(Degraded)
}

func TestAdvisoriesAreAcknowledgedByCount(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.AdvisoryPrefetchSize = 4 })
	w.connect(Hello{})
	w.link.take()
	for n := range int64(9) {
		w.consume(n, "Q")
	}
	same(t, "acks", shorts(w.link.take()), []string{"7 RemoveInfo 2",
		"8 MessageAck 1:1 type=2 count=4 first=false",
		"9 MessageAck 1:1 type=2 count=4 first=false"})
}

func TestTempDestinationsOfThePeer(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.local.take()
	temp := message.Destination{Kind: message.TempQueue, Name: "ID:c:1:1"}
	w.advise("TempQueue", &message.DestinationInfo{Destination: temp})
	w.advise("TempQueue", &message.DestinationInfo{Destination: temp,
		BrokerPath: []message.BrokerID{"ID:netA"}})
	w.advise("TempQueue", &message.DestinationInfo{Destination: temp,
		Op: message.RemoveDestination})
	same(t, "local broker", w.local.take(), []string{
		"temp temp-queue://ID:c:1:1 op 0 path [ID:netB]",
		"temp temp-queue://ID:c:1:1 op 1 path []", // the peer knows it only through us
		"temp temp-queue://ID:c:1:1 op 1 path [ID:netB]"})
}

func TestAPeerThatConnectsIsTriedAtOnce(t *testing.T) {
	w := newWorld(t, nil)
	w.c.Start()
	w.connect(Hello{})
	w.dial.down(message.Errorf(message.Unavailable, "reset"))
	for range 4 {
		w.env.advance(w.waitOf())
		w.dialer.last().down(message.Errorf(message.Unavailable, "refused"))
	}
	w.state(Backoff)
	dials := len(w.dialer.dials)
	w.c.manager.PeerConnected("ID:somebody else")
	if len(w.dialer.dials) != dials {
		t.Error("another peer's coming was taken for this one's")
	}
	w.c.manager.PeerConnected(w.c.lastPeer)
	if len(w.dialer.dials) != dials+1 {
		t.Error("the peer is back and was not tried")
	}
	w.state(Connecting)
}

func TestAPeerThatIsNotAnnouncedKeepsItsLinkAndIsNotDialledAgain(t *testing.T) {
	for _, back := range []bool{false, true} {
		w := newWorld(t, func(o *options.Options) { o.StaticBridge = true })
		w.connect(Hello{})
		removed := false
		w.c.Retire(func() { removed = true })
		w.state(Running)
		if back {
			w.c.Keep()
		}
		w.dial.down(nil)
		w.env.advance(2 * time.Second)
		if removed == back || (len(w.dialer.dials) > 1) != back ||
			(len(w.manager.connectors) > 0) != back {
			t.Errorf("announced again: %t; removed: %t, after %d dials", back, removed, len(w.dialer.dials))
		}
	}
}

func TestASecondAddressOfAPeerStandsByForTheFirst(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.StaticBridge, o.Discovered = true, true })
	w.connect(Hello{})
	first := w.dial
	w.c, _ = w.manager.Connector(w.c.opts)
	w.connect(Hello{})
	if r := w.c.Explain(text("q", 1).Destination); r != message.SamePeer || !w.c.Redundant() ||
		len(w.link.sent) > 0 {
		t.Fatalf("the second is %q and has sent %v", r, shorts(w.link.sent))
	}
	first.down(nil)
	w.state(Connecting)
	w.connect(Hello{})
	w.state(Running)
	if w.c.Redundant() {
		t.Error("the only link is called needless")
	}
}

func TestWaitsGrowByTheMultiplier(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.BackOffMultiplier = 4 })
	w.c.Start()
	for _, most := range []time.Duration{time.Second, 4 * time.Second, 16 * time.Second,
		30 * time.Second} {
		w.dialer.last().down(nil)
		wait := w.c.Status().NextTry - w.env.Mono()
		if wait > most || wait < most*3/4 {
			t.Errorf("it waits %v, want up to a quarter below %v", wait, most)
		}
		w.env.advance(wait)
	}
}

func TestTheBrokerKeepsTheInDoubtTimeoutOfADiscoveredPeer(t *testing.T) {
	w := newWorld(t, func(o *options.Options) {
		o.Discovered = true
		o.InDoubtTimeout = options.NeverTimeout
	})
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.consume(1, "Q")
	if got := w.local.sub(t, "queue://Q").InDoubtTimeout; got != options.NeverTimeout {
		t.Errorf("got %v", got)
	}
}

func TestTheNetworkDurablesOfARemovedConnectorAreReportedAsOrphans(t *testing.T) {
	w := newWorld(t, nil)
	w.local.durables = []network.NetworkDurable{{Name: "NC-DS_netA_T",
		Topic:     message.Destination{Kind: message.Topic, Name: "T"},
		Connector: "nc1", Peer: "netB"}}
	w.c.Remove(func() {})
	w.env.advance(orphanWait)
	if e := w.events[len(w.events)-1]; e.Kind != session.DurableOrphaned {
		t.Errorf("the last event is %+v", e)
	}
}

// behaviour describes what a connector does locally and on its peer, when the peer has some
// consumers and the link is lost twice.
func behaviour(t *testing.T, attributes string) string {
	w := newWorld(t, func(o *options.Options) {
		for pair := range strings.FieldsSeq(attributes) {
			name, value, _ := strings.Cut(pair, "=")
			if known, err := o.Set(name, value); !known || err != nil {
				t.Fatalf("%s: known %t, %v", pair, known, err)
			}
		}
	})
	w.connect(Hello{})
	for n := range int64(3) {
		w.consume(n+1, "Q")
	}
	s := w.local.sub(t, "queue://Q")
	calls := append(shorts(w.link.sent), fmt.Sprintf("priority=%d window=%d ahead=%t",
		s.Info.Priority,
		s.Info.PrefetchSize, s.ForwardAhead))
	login := w.link.sent[1].(*message.ConnectionInfo)
	w.dial.down(nil)
	w.env.advance(w.c.delay)
	w.connect(Hello{})
	w.dial.down(nil)
	return fmt.Sprintf("%q login=%s/%s wait=%v", calls, login.UserName, login.Password, w.c.delay)
}

// The attributes for demand, loops and messages in doubt have their own tests and scripts.
func TestAttributesHaveTheirEffects(t *testing.T) {
	const lower = "decreaseNetworkConsumerPriority=true"
	for _, c := range []struct{ beside, attribute, effect string }{
		{"", "name=x", "x_netA_outbound"},
		{"", "clientIdToken=|", "nc1|netA|outbound"},
		{"", "userName=u password=p", "login=u/p"},
		{"userName=u password=p", "remoteUserName=r remotePassword=q", "login=r/q"},
		{"", lower, "priority=-5"},
		{lower, "consumerPriorityBase=-9", "priority=-9"},
		{"", "prefetchSize=7", "window=7"},
		{"", "advisoryPrefetchSize=7", "prefetch=7"},
		{"advisoryPrefetchSize=10", "advisoryAckPercentage=20", "count=3"},
		{"", "bridgeTempDestinations=false", "Consumer.> prefetch"},
		{"", "forwardAhead=true", "ahead=true"},
		{"", "initialReconnectDelay=3000", "wait=6s"},
		{"", "maxReconnectDelay=1500", "wait=1.5s"},
		{"", "useExponentialBackOff=false", "wait=1s"},
		{"", "minConnectTime=0", "wait=1s"},
	} {
		without, with := behaviour(t, c.beside), behaviour(t, c.beside+" "+c.attribute)
		if strings.Contains(without, c.effect) || !strings.Contains(with, c.effect) {
			t.Errorf("%s should make %s:\nwithout %s\nwith    %s", c.attribute, c.effect, without, with)
		}
	}
}
