package bridge

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

func inDoubtEntries(n int) []network.InDoubtEntry {
	var out []network.InDoubtEntry
	for i := range n {
		d := network.InDoubtEntry{Ref: message.EntryRef{Destination: queue("Q"), Seq: uint64(i + 1)}}
		d.Key.Destination = queue("Q")
		d.Key.Key[0], d.Key.Key[1] = byte(i), byte(i>>8)
		out = append(out, d)
	}
	return out
}

func TestAHopwirePeerIsQueriedBeforeForwardingResumes(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.consume(1, "Q")
	w.deliver("queue://Q", 1, text("Q", 1))
	w.deliver("queue://Q", 2, text("Q", 2))
	plain := text("Q", 3)
	plain.Persistent = false
	w.deliver("queue://Q", 3, plain)
	w.local.take()
	w.dial.down(nil)
	same(t, "local broker", w.local.take(), []string{"doubted queue://Q 1 2 3",
		"unsubscribe queue://Q", "peer netB started=false"})
	w.local.inDoubt = inDoubtEntries(700)
	w.env.advance(time.Second)
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.state(Resolving)
	w.consume(1, "Q")
	w.demands()
	rounds := 0
	for w.c.Status().State == Resolving && rounds < 10 {
		rounds++
		sent := w.link.take()
		ask, err := network.ParseControl(sent[len(sent)-1].(*message.ControlCommand).Command)
		if err != nil || ask.Kind != network.Ask {
			t.Fatalf("round %d: %v %v", rounds, ask, err)
		}
		known := make([]bool, len(ask.Keys))
		for i := range known {
			known[i] = rounds == 1 && i < 2
		}
		reply := network.Control{Kind: network.Known, ID: ask.ID, Known: known}
		w.dial.receive(&message.ControlCommand{Command: reply.Encode()})
	}
	w.state(Running)
	w.demands("queue://Q")
	log := w.local.take()
	if rounds != 2 || len(w.local.inDoubt) != 0 || log[1] != "was-taken 1 2" ||
		!strings.HasPrefix(log[2], "was-not-taken 3 4 ") {
		t.Errorf("%d rounds, %d left, %.200q", rounds, len(w.local.inDoubt), log)
	}
	w.env.advance(10 * time.Minute)
	for _, l := range w.local.take() {
		if strings.HasPrefix(l, "never-learned") {
			t.Error("the timeout kept running after the resolution")
		}
	}
}

func TestMessagesThatAKilledPeerMayHaveDeliveredReturnAsSeen(t *testing.T) {
	w := newWorld(t, nil)
	w.lose()
	w.env.advance(2 * time.Second)
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.state(Resolving)
	sent := w.link.take()
	ask, err := network.ParseControl(sent[len(sent)-1].(*message.ControlCommand).Command)
	if err != nil || !ask.Seen {
		t.Fatalf("%+v %v, want a question that says it reads the word", ask, err)
	}
	w.local.take()
	w.dial.receive(&message.ControlCommand{Command: network.Control{Kind: network.Known, ID: ask.ID,
		Known: []bool{false}, Seen: true}.Encode()})
	if log := w.local.take(); len(log) == 0 || log[0] != "maybe-seen 1" {
		t.Errorf("%q", log)
	}
}

// The peer learns of its own restart from the first link that forwards again. It then no longer
// reports that clients may have seen the messages that another link queries.
func TestMessagesSentToAnEarlierRunOfThePeerReturnAsSeen(t *testing.T) {
	for _, c := range []struct {
		before, now int64
		want        string
	}{{7, 8, "maybe-seen 1"}, {7, 7, "was-not-taken 1"}, {0, 8, "was-not-taken 1"}} {
		w := newWorld(t, nil)
		w.connect(Hello{HopwireLevel: network.OldestLevel, HopwireRun: c.before})
		w.consume(1, "Q")
		w.deliver("queue://Q", 1, text("Q", 1))
		w.dial.down(nil)
		w.local.inDoubt = inDoubtEntries(1)
		w.env.advance(2 * time.Second)
		w.connect(Hello{HopwireLevel: network.OldestLevel, HopwireRun: c.now})
		w.local.take()
		w.answerQuery(false)
		if log := w.local.take(); len(log) == 0 || log[0] != c.want {
			t.Errorf("run %d, then %d: %q", c.before, c.now, log)
		}
	}
}

// A link that has not noticed the peer's restart puts messages in doubt alongside those of a link
// to the peer's next run. Which run had which message is unknown, so all may have been seen.
func TestMessagesSentToSeveralRunsOfThePeerReturnAsSeen(t *testing.T) {
	for _, c := range []struct {
		first, second, now int64
		want               string
	}{{7, 8, 8, "maybe-seen 1"}, {8, 7, 8, "maybe-seen 1"}, {7, 8, 7, "maybe-seen 1"},
		{8, 8, 8, "was-not-taken 1"}} {
		w := newWorld(t, nil)
		w.connect(Hello{HopwireLevel: network.OldestLevel, HopwireRun: c.first})
		w.consume(1, "Q")
		w.deliver("queue://Q", 1, text("Q", 1))
		other := w.second(c.second, func(*options.Options) {})
		w.dial.down(nil)
		other.down(nil)
		w.local.inDoubt = inDoubtEntries(1)
		w.env.advance(2 * time.Second)
		w.connect(Hello{HopwireLevel: network.OldestLevel, HopwireRun: c.now})
		w.local.take()
		w.answerQuery(false)
		if log := w.local.take(); len(log) == 0 || log[0] != c.want {
			t.Errorf("runs %d and %d, then %d: %q", c.first, c.second, c.now, log)
		}
	}
}

func TestTheSeenFlagIsSentOnlyToPeersThatUnderstandIt(t *testing.T) {
	for _, reads := range []bool{true, false} {
		w := newWorld(t, nil)
		w.connect(Hello{HopwireLevel: network.OldestLevel})
		w.local.restarted = true
		w.link.take()
		w.dial.receive(&message.ControlCommand{Command: network.Control{Kind: network.Ask, ID: 5,
			Keys: []network.InDoubtKey{{Destination: queue("Q")}}, Seen: reads}.Encode()})
		want := "known 5 0"
		if reads {
			want += " seen"
		}
		if got := shorts(w.link.take()); len(got) != 1 || !strings.HasSuffix(got[0], want) {
			t.Errorf("it reads it: %v, got %q", reads, got)
		}
	}
}

func TestMessagesInDoubtAreReleasedWhenThePeerStaysDown(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.InDoubtTimeout = 5 * time.Minute })
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.consume(1, "Q")
	w.deliver("queue://Q", 1, text("Q", 1))
	w.dial.down(nil)
	w.local.inDoubt = inDoubtEntries(1)
	w.local.take()
	w.env.advance(5*time.Minute - time.Millisecond)
	same(t, "before", w.local.take(), nil)
	w.env.advance(time.Millisecond)
	same(t, "after", w.local.take(), []string{"never-learned 1"})
	last := w.events[len(w.events)-1]
	if last.Kind != session.InDoubtReleased || last.Count != 1 {
		t.Errorf("event %+v", last)
	}
}

// lose leaves one message in doubt toward the peer.
func (w *world) lose() {
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.consume(1, "Q")
	w.deliver("queue://Q", 1, text("Q", 1))
	w.dial.down(nil)
	w.local.inDoubt = inDoubtEntries(1)
	w.local.take()
}

// answerUnknown answers the last query: the peer has none of the messages.
func (w *world) answerUnknown() {
	sent := w.link.take()
	ask, err := network.ParseControl(sent[len(sent)-1].(*message.ControlCommand).Command)
	if err != nil {
		w.t.Fatal(err)
	}
	w.dial.receive(&message.ControlCommand{Command: network.Control{Kind: network.Known, ID: ask.ID,
		Known: make([]bool, len(ask.Keys))}.Encode()})
}

func (w *world) answerQuery(known bool) {
	sent := w.link.take()
	ask, err := network.ParseControl(sent[len(sent)-1].(*message.ControlCommand).Command)
	if err != nil {
		w.t.Fatal(err)
	}
	w.dial.receive(&message.ControlCommand{Command: network.Control{Kind: network.Known, ID: ask.ID,
		Known: []bool{known}}.Encode()})
}

func TestTheInDoubtTimeoutWaitsForARunningQuery(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.InDoubtTimeout = 10 * time.Second })
	w.lose()
	w.env.advance(2 * time.Second)
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.env.advance(15 * time.Second)
	w.state(Resolving)
	w.answerQuery(true)
	w.state(Running)
	w.env.advance(time.Hour)
	got := w.local.take()
	if len(got) != 2 || got[1] != "was-taken 1" {
		t.Errorf("local broker: %q", got)
	}
}

func TestTheInDoubtTimeoutCountsFromThePeersLastAnswer(t *testing.T) {
	for _, c := range []struct {
		name   string
		linked time.Duration // how long the second link lives
		answer bool          // the peer first answers for one of two messages
		wait   time.Duration // the remaining timeout when the link ends
	}{
		{"a cut link", 3 * time.Second, false, 5001 * time.Millisecond},
		{"a cut link, beyond the time", 15 * time.Second, false, 0},
		{"a silent peer", queryTimeout, false, 0},
		{"a peer that told of some", 15 * time.Second, true, 10 * time.Second},
	} {
		w := newWorld(t, func(o *options.Options) {
			o.InDoubtTimeout, o.InitialReconnectDelay = 10*time.Second, time.Second
			o.MaxReconnectDelay = time.Hour
		})
		w.lose()
		w.env.advance(2 * time.Second)
		w.local.inDoubt = inDoubtEntries(1)
		if c.answer {
			w.local.inDoubt = inDoubtEntries(network.MaxControlKeys + 1)
		}
		w.connect(Hello{HopwireLevel: network.OldestLevel})
		w.env.advance(c.linked - time.Millisecond)
		if c.answer {
			w.answerUnknown()
		}
		released := func() bool {
			return slices.ContainsFunc(w.local.take(), func(l string) bool {
				return strings.HasPrefix(l, "never-learned")
			})
		}
		if released() {
			t.Errorf("%s: released while a link asks", c.name)
		}
		if c.linked < queryTimeout {
			w.dial.down(nil)
		}
		if c.wait > 0 {
			w.env.advance(c.wait - time.Millisecond)
			if released() {
				t.Errorf("%s: released too early", c.name)
			}
		}
		w.env.advance(time.Millisecond)
		if !released() {
			t.Errorf("%s: not released in time", c.name)
		}
	}
}

// refuse simulates a peer that refuses the bridge's login.
func (w *world) refuse() {
	w.dial.receive(&message.ConnectionError{Exception: &message.Throwable{
		Class: "java.lang.SecurityException", Message: "User name [x] or password is invalid."}})
	w.env.settle()
}

func TestAPeerThatRefusesTheLoginTookNothing(t *testing.T) {
	for _, level := range []int{0, network.OldestLevel} {
		w := newWorld(t, func(o *options.Options) {
			o.StaticallyIncluded = []message.Destination{queue("Q")}
		})
		w.connect(Hello{HopwireLevel: level})
		w.deliver("queue://Q", 1, text("Q", 1))
		w.deliver("queue://Q", 2, text("Q", 2))
		w.local.take()
		w.refuse()
		w.state(Backoff)
		if got := w.local.take(); got[0] != "returned queue://Q 1 2" {
			t.Errorf("level %d: %q", level, got)
		}
	}
}

func TestARefusedLoginDoesNotEndAPeerOutage(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.InDoubtTimeout = 5 * time.Minute })
	w.lose()
	for w.env.Now < 2*w.c.opts.InDoubtTimeout {
		w.env.advance(w.waitOf())
		w.connect(Hello{HopwireLevel: network.OldestLevel})
		w.env.advance(10 * time.Millisecond)
		w.refuse()
		w.local.take()
		if len(w.local.inDoubt) == 0 {
			break
		}
	}
	if w.env.Now < w.c.opts.InDoubtTimeout ||
		w.env.Now > w.c.opts.InDoubtTimeout+w.c.opts.MaxReconnectDelay {
		t.Errorf("%d messages are in doubt after %v", len(w.local.inDoubt), w.env.Now)
	}
}

// connector adds another connector to the peer.
func (w *world) connector(change func(*options.Options)) *Connector {
	o := options.Default(5)
	o.Name, o.URIs = "nc2", []string{"tcp://netB:61617"}
	change(&o)
	c, err := w.manager.Connector(o)
	if err != nil {
		w.t.Fatal(err)
	}
	return c
}

// linked simulates one run of the peer for another connector, up to its BrokerInfo.
func (w *world) linked(c *Connector, run int64) *fakeDial {
	c.Start()
	d := w.dialer.last()
	d.link = &fakeLink{}
	d.up(d.link, Hello{Remote: "netB:61617", HopwireLevel: network.OldestLevel, HopwireRun: run})
	info := peerInfo
	d.receive(&info)
	w.env.settle()
	return d
}

// second links another connector to the peer, with one message of Z in flight.
func (w *world) second(run int64, change func(*options.Options)) *fakeDial {
	c := w.connector(change)
	d := w.linked(c, run)
	m := advisoryMessage("Consumer.Queue.Z", consumer(7, "queue://Z"))
	d.receive(&message.MessageDispatch{Consumer: d.link.advisories,
		Destination: m.Destination, Message: m})
	w.env.settle()
	w.deliver("queue://Z", 2, text("queue://Z", 6))
	return d
}

func TestTheLongestInDoubtTimeoutOfTheLostLinksApplies(t *testing.T) {
	for _, c := range []struct{ first, second, want time.Duration }{
		{options.NeverTimeout, time.Minute, 0}, {time.Minute, options.NeverTimeout, 0},
		{time.Minute, time.Hour, time.Hour}, {time.Hour, time.Minute, time.Hour},
	} {
		w := newWorld(t, func(o *options.Options) { o.InDoubtTimeout = c.first })
		w.connect(Hello{HopwireLevel: network.OldestLevel})
		w.consume(1, "Q")
		w.deliver("queue://Q", 1, text("Q", 1))
		d := w.second(0, func(o *options.Options) { o.InDoubtTimeout = c.second })
		w.dial.down(nil)
		d.down(nil)
		w.local.inDoubt = inDoubtEntries(2)
		limit := c.want
		if limit == 0 {
			limit = 3 * time.Hour
		}
		w.env.advance(limit - time.Millisecond)
		if len(w.local.inDoubt) != 2 {
			t.Errorf("%v and %v: released early", c.first, c.second)
		}
		w.env.advance(time.Millisecond)
		if c.want > 0 && len(w.local.inDoubt) != 0 {
			t.Errorf("%v and %v: not released after %v", c.first, c.second, c.want)
		}
	}
}

func TestALinkThatOnlyQueriedDoesNotExtendTheTimeout(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.InDoubtTimeout = time.Minute })
	w.lose()
	c := w.connector(func(o *options.Options) { o.InDoubtTimeout = options.NeverTimeout })
	w.linked(c, 0).down(nil)
	w.env.advance(time.Minute)
	if len(w.local.inDoubt) != 0 {
		t.Error("the messages are still in doubt")
	}
}

func TestAnInboundPeerNeverReplacesAnother(t *testing.T) {
	w := newWorld(t, nil)
	shop := func(id message.BrokerID, remote string) *Acceptor {
		a, err := w.manager.Accept(&fakeLink{}, Hello{Remote: remote, HopwireLevel: network.OldestLevel},
			&message.BrokerInfo{ID: id, Name: "localhost",
				NetworkProperties: "name=NC\ninDoubtTimeout=300000\n"})
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	a := shop("ID:shop1", "10.0.0.1")
	a.Receive(advisoryMessage("Consumer.Queue.Q", consumer(1, "Q")))
	w.env.settle()
	w.deliver("queue://Q", 1, text("Q", 1))
	a.Down(nil)
	w.local.inDoubt, w.local.inDoubtPeer = inDoubtEntries(1), "ID:shop1"
	shop("ID:shop2", "10.0.0.2")
	w.env.settle()
	if len(w.local.inDoubt) != 1 {
		t.Error("another peer of that name released the messages")
	}
	w.env.advance(5 * time.Minute)
	if len(w.local.inDoubt) != 0 {
		t.Error("they are held beyond the time")
	}
}

func TestMessagesInDoubtAreReleasedWhenThePeerLostItsStore(t *testing.T) {
	for _, c := range []struct {
		name string
		edit func(*options.Options)
		info message.BrokerInfo
		want bool
	}{
		{"same name, another id", nil, message.BrokerInfo{ID: "ID:new", Name: "netB"}, true},
		{"another broker took the address", nil,
			message.BrokerInfo{ID: "ID:new", Name: "netX"}, false},
		{"another address of a list", func(o *options.Options) {
			o.URIs = append(o.URIs, "tcp://netB2:61616")
		}, message.BrokerInfo{ID: "ID:new", Name: "netB"}, false},
		{"strict", func(o *options.Options) { o.InDoubtTimeout = options.NeverTimeout },
			message.BrokerInfo{ID: "ID:new", Name: "netB"}, false},
	} {
		w := newWorld(t, c.edit)
		w.lose()
		w.env.advance(time.Second)
		w.local.inDoubtPeer = netB
		w.dial, w.link = w.dialer.last(), &fakeLink{}
		w.dial.up(w.link, Hello{Remote: "netB:61616"})
		w.dial.receive(&c.info)
		w.confirmLogin()
		w.state(Running)
		got := slices.Contains(w.local.take(), "never-learned 1")
		if got != c.want {
			t.Errorf("%s: released %v, want %v", c.name, got, c.want)
		}
	}
}

func TestAfterARestartTheLongestKnownInDoubtTimeoutApplies(t *testing.T) {
	for _, c := range []struct {
		connectors []time.Duration
		told, want time.Duration // 0 means for ever
	}{
		{nil, 0, network.UnretirableTimeout}, // the table of peers lacks this peer
		{nil, time.Second, time.Second},
		{nil, options.NeverTimeout, 0},
		{[]time.Duration{time.Minute}, 0, time.Minute},
		{[]time.Duration{time.Minute, time.Second}, 0, time.Minute},
		{[]time.Duration{time.Minute}, time.Hour, time.Hour},
		{[]time.Duration{time.Hour}, time.Minute, time.Hour},
		{[]time.Duration{options.NeverTimeout, time.Hour}, time.Minute, 0},
		{[]time.Duration{time.Hour}, options.NeverTimeout, 0},
	} {
		w := newWorld(t, nil)
		w.manager = NewManager(Config{Local: w.local, Env: w.env, Dialer: w.dialer})
		for _, d := range c.connectors {
			o := w.c.opts
			o.InDoubtTimeout = d
			if _, err := w.manager.Connector(o); err != nil {
				t.Fatal(err)
			}
		}
		w.local.inDoubt = inDoubtEntries(3)
		w.manager.WatchInDoubt(netB, c.told)
		limit := c.want
		if limit == 0 {
			limit = 3 * time.Hour
		}
		w.env.advance(limit - time.Millisecond)
		if len(w.local.inDoubt) != 3 {
			t.Errorf("%+v: released early", c)
		}
		w.env.advance(time.Millisecond)
		if c.want > 0 && len(w.local.inDoubt) != 0 {
			t.Errorf("%+v: not released", c)
		}
	}
}

func TestAnActiveMQPeerIsNotQueried(t *testing.T) {
	w := newWorld(t, nil)
	w.local.inDoubt = inDoubtEntries(2)
	w.connect(Hello{})
	w.confirmLogin()
	w.state(Running)
	same(t, "local broker", w.local.take(), []string{"peer netB started=true", "never-learned 1 2"})
	for _, c := range w.link.take() {
		if _, ok := c.(*message.ControlCommand); ok {
			t.Error("it was talked to")
		}
	}
}

// reclaiming returns a forwarded message whose consumer has left, and the query about it.
func reclaiming(t *testing.T) (w *world, m *message.Message, ask network.Control) {
	w = newWorld(t, func(o *options.Options) { o.MessageTTL = 5 })
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.consume(1, "queue://Q")
	w.link.take()
	w.deliver("queue://Q", 1, pathed("queue://Q", "ID:far"))
	m = w.link.take()[0].(*message.Message)
	w.unconsume(1)
	w.env.advance(reclaimWait)
	for _, c := range w.link.take() {
		if c, is := c.(*message.ControlCommand); is {
			if talk, err := network.ParseControl(c.Command); err == nil && talk.Kind == network.Ask {
				return w, m, talk
			}
		}
	}
	t.Fatal("the peer is not asked")
	return
}

// Without the path hash, the peer would answer for any multipath duplicate, including one that it
// has forwarded and that will be dropped in favour of this one.
func TestAReclaimQueryCarriesThePathHash(t *testing.T) {
	w, m, ask := reclaiming(t)
	want := []network.InDoubtKey{{Destination: m.Destination,
		Key:      message.NewDedupKey(m, m.Destination, m.BrokerPath, peerInfo.ID),
		PathHash: message.PathHash(m.BrokerPath[:1], string(w.local.info.ID))}}
	if !slices.Equal(ask.Keys, want) {
		t.Errorf("asked about %v, want %v", ask.Keys, want)
	}
}

func TestARefusedForwardStaysPendingUntilItsReclaimQueryIsAnswered(t *testing.T) {
	w, m, ask := reclaiming(t)
	settles := func(c message.Command) bool {
		w.local.take()
		w.dial.receive(c)
		w.env.settle()
		return slices.ContainsFunc(w.local.take(), func(s string) bool {
			return strings.HasPrefix(s, settlementNames[network.Returned])
		})
	}
	if settles(&message.Response{Correlation: m.CommandID,
		Exception: &message.Throwable{Class: "javax.jms.ResourceAllocationException"}}) {
		t.Error("it is free by the refusal")
	}
	known := network.Control{Kind: network.Known, ID: ask.ID, Known: []bool{false}}
	if !settles(&message.ControlCommand{Command: known.Encode()}) {
		t.Error("it is not free by the answer")
	}
}
