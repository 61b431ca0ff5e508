package bridge

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/options"
	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/openwire"
)

func TestAForwardedMessageKeepsItsIdentity(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.consume(1, "Q")
	m := text("Q", 7)
	m.BrokerPath = nil
	m.Transaction = message.TransactionID{Connection: "c", Value: 3}
	m.OriginalDestination = topic("VirtualTopic.x")
	before := *m
	w.deliver("queue://Q", 1, m)
	if m.Producer != before.Producer || m.Transaction != before.Transaction || m.BrokerPath != nil {
		t.Error("the shared message was changed")
	}
	sent := w.link.take()
	got := sent[len(sent)-1].(*message.Message)
	if got.ID != m.ID || !got.Transaction.IsZero() ||
		got.Extras().OriginalTransaction != m.Transaction ||
		got.OriginalDestination != m.OriginalDestination ||
		got.Producer != (message.ProducerID{Connection: w.link.conn, Session: 1, Value: 1}) {
		t.Errorf("forwarded %+v", got)
	}
}

func TestOneWayWithoutAlwaysSyncSend(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.AlwaysSyncSend = false })
	w.connect(Hello{})
	w.consume(1, "Q")
	w.local.take()
	m := text("Q", 1)
	m.Persistent = false
	w.deliver("queue://Q", 1, m)
	same(t, "the first shows whether the peer takes any", w.local.take(), nil)
	w.answerAll(nil)
	same(t, "local broker", w.local.take(), []string{"acked queue://Q 1"})
	m = text("Q", 2)
	m.Persistent = false
	w.deliver("queue://Q", 2, m)
	same(t, "local broker", w.local.take(), []string{"acked queue://Q 2"})
	w.deliver("queue://Q", 3, text("Q", 3))
	same(t, "a persistent one waits", w.local.take(), nil)
}

func TestRefusedOneWayForwardKeepsTheLink(t *testing.T) {
	for _, c := range []struct {
		x    message.Throwable
		want message.Reason
	}{
		{message.Throwable{Class: "java.lang.SecurityException",
			Message: "User b is not authorized to write to: queue://S"}, message.RemoteDenied},
		{message.Throwable{Class: "javax.jms.InvalidDestinationException"}, message.NoConsumer},
		{message.Throwable{Class: "javax.jms.ResourceAllocationException"},
			message.RemoteWindowFull},
	} {
		w := newWorld(t, func(o *options.Options) {
			o.AlwaysSyncSend, o.StaticBridge = false, true
			o.StaticallyIncluded = []message.Destination{queue("S")}
		})
		w.connect(Hello{})
		send := func(seq int64) (asks bool) {
			m := text("S", seq)
			m.Persistent = false
			w.deliver("queue://S", uint64(seq), m)
			return w.link.sent[len(w.link.sent)-1].Head().ResponseRequired
		}
		if !send(1) {
			t.Error("a message that asks no answer went out before the login was proven")
		}
		w.answerAll(nil)
		if send(2) {
			t.Error("alwaysSyncSend=false, and an answer is asked")
		}
		for range 3 {
			w.dial.receive(&message.ConnectionError{Exception: &c.x})
		}
		w.state(Running)
		if got := w.c.Status().Counts; !slices.Contains(got, session.Count{Reason: c.want, N: 3}) {
			t.Errorf("%s: counts %v", c.x.Class, got)
		}
		if e := w.events[len(w.events)-1]; e.Kind != session.ForwardRefused || e.Reason != c.want {
			t.Errorf("%s: event %+v", c.x.Class, e)
		}
	}
}

func TestRefusedLoginSaysSo(t *testing.T) {
	refuse := &message.ConnectionError{Exception: &message.Throwable{
		Class: "java.lang.SecurityException", Message: "no"}}
	w := newWorld(t, nil)
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.dial.receive(refuse)
	w.state(Backoff)
	if got := w.c.Status().Error; !strings.Contains(got, "refused this bridge's login: no") {
		t.Errorf("after the login: %q", got)
	}
	w.env.advance(w.waitOf())
	w.dialer.last().up(&fakeLink{}, Hello{Remote: "netB:61616"})
	w.dialer.last().receive(refuse)
	if got := w.c.Status().Error; !strings.Contains(got, "refused the connection: no") {
		t.Errorf("before BrokerInfo: %q", got)
	}
}

func TestARefusedLoginSuggestsAFix(t *testing.T) {
	for _, c := range []struct{ user, remote, class, want string }{
		{"", "", "java.lang.SecurityException",
			"no; set userName and password of network connector NC to a user of the peer"},
		{"u", "", "java.lang.SecurityException",
			"no; check userName and password of network connector NC"},
		{"u", "r", "java.lang.SecurityException",
			"no; check remoteUserName and remotePassword of network connector NC"},
		{"", "", "java.io.IOException", ": no"},
	} {
		w := newWorld(t, func(o *options.Options) {
			o.Name, o.UserName, o.RemoteUserName = "NC", c.user, c.remote
		})
		w.connect(Hello{HopwireLevel: network.OldestLevel})
		w.dial.receive(&message.ConnectionError{Exception: &message.Throwable{Class: c.class,
			Message: "no"}})
		if got := w.c.Status().Error; !strings.HasSuffix(got, c.want) {
			t.Errorf("user %q, remote user %q: %q, want %q", c.user, c.remote, got, c.want)
		}
	}
}

func TestResponsesOfOneIterationAreSettledTogether(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.PrefetchSize = 50 })
	w.connect(Hello{})
	w.consume(1, "Q")
	w.local.take()
	for n := range 5 {
		w.deliver("queue://Q", uint64(n+1), text("Q", int64(n)))
	}
	w.answerAll(nil)
	same(t, "local broker", w.local.take(), []string{"acked queue://Q 1 2 3 4 5"})
	w.dial.receive(&message.Response{Correlation: 8})
	if got := w.c.Status().Late; got != 1 {
		t.Errorf("late answers %d", got)
	}
}

func TestWindowRampsUpAfterConnect(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.consume(1, "Q")
	f := w.local.sub(t, "queue://Q").Filter
	sent := 0
	fill := func() {
		for f.Gate(w.env.Mono()).Outcome == message.Deliver && sent < 5000 {
			sent++
			w.deliver("queue://Q", uint64(sent), text("Q", int64(sent)))
		}
	}
	fill()
	if sent != initialWindow {
		t.Fatalf("%d messages at once", sent)
	}
	w.local.take()
	for range 4 {
		w.answerAll(nil)
		fill()
	}
	for _, call := range w.local.take() {
		if call == "wake queue://Q" {
			t.Fatal("responses caused a rescan")
		}
	}
	if got := f.Gate(0); got.Outcome != message.Deliver {
		t.Errorf("ramped up: gate %+v", got)
	}
}

func TestARefusedForwardSuspendsOnlyItsDestination(t *testing.T) {
	denied := &message.Throwable{Class: "javax.jms.JMSSecurityException", Message: "no"}
	full := &message.Throwable{Class: "javax.jms.ResourceAllocationException", Message: "full"}
	for _, c := range []struct {
		x    *message.Throwable
		want message.Reason
	}{{denied, message.RemoteDenied}, {full, message.RemoteWindowFull},
		{&message.Throwable{Class: "java.lang.Exception"}, message.RemoteDenied}} {
		w := newWorld(t, nil)
		w.connect(Hello{})
		w.consume(1, "Q")
		w.consume(2, "R")
		w.local.take()
		verdict := func(dest string) message.Decision {
			return w.local.sub(t, "queue://"+dest).Filter.Decide(
				candidate{m: text(dest, 1), now: w.env.Mono()})
		}
		var waits []string
		for range 8 {
			w.deliver("queue://Q", 1, text("Q", 1))
			w.answerAll(c.x)
			calls := []string{"returned queue://Q 1"}
			if c.want == message.RemoteDenied { // message groups must find other consumers
				calls = slices.Insert(calls, 0, "wake queue://Q")
			}
			same(t, "local broker", w.local.take(), calls)
			v := verdict("Q")
			if v.Reason != c.want || v.Wake != message.WakeAt {
				t.Fatalf("verdict %+v", v)
			}
			waits = append(waits, fmt.Sprint((v.At - w.env.Mono()).Seconds()))
			w.env.advance(v.At - w.env.Mono())
			if v := verdict("Q"); v.Outcome != message.Deliver {
				t.Fatalf("after the wait: %+v", v)
			}
		}
		if got := strings.Join(waits, " "); got != "1 2 4 8 16 32 60 60" {
			t.Errorf("waits %s", got)
		}
		if v := verdict("R"); v.Outcome != message.Deliver {
			t.Errorf("the other queue: %+v", v)
		}
		w.state(Running)
		w.deliver("queue://Q", 1, text("Q", 1))
		if v := verdict("Q"); v.Outcome != message.Refuse {
			t.Errorf("more than one copy tries: %+v", v)
		}
		w.answerAll(nil)
		if v := verdict("Q"); v.Outcome != message.Deliver {
			t.Errorf("after it was taken: %+v", v)
		}
		if !slices.Contains(w.local.take(), "wake queue://Q") {
			t.Error("the subscription was not woken")
		}
	}
}

func TestMessageThatCannotBeSentWaitsAlone(t *testing.T) {
	for _, want := range []message.Reason{message.FrameTooBig, message.NotEncodable} {
		w := newWorld(t, nil)
		w.connect(Hello{HopwireLevel: network.OldestLevel})
		w.consume(1, "Q")
		w.local.take()
		w.deliver("queue://Q", 1, text("Q", 1))
		w.answerAll(&message.Throwable{Class: want.Class(), Message: "no"})
		same(t, "local broker", w.local.take(), []string{"returned queue://Q 1"})
		f := w.local.sub(t, "queue://Q").Filter
		if v := f.Decide(candidate{m: text("Q", 1)}); v != message.Refused(want) {
			t.Errorf("%s: the message itself: %+v", want, v)
		}
		if v := f.Decide(candidate{m: text("Q", 2)}); v.Outcome != message.Deliver {
			t.Errorf("%s: the one behind it: %+v", want, v)
		}
		if e := w.events[len(w.events)-1]; e.Kind != session.ForwardRefused || e.Reason != want {
			t.Errorf("event %+v", e)
		}
		w.dial.receive(&message.Response{Correlation: 999,
			Exception: &message.Throwable{Class: want.Class()}})
		s := w.c.Status()
		if s.Late != 0 || !slices.Contains(s.Counts, session.Count{Reason: want, N: 2}) {
			t.Errorf("a one-way message: late %d, counts %v", s.Late, s.Counts)
		}
		w.state(Running)
	}
}

func TestSilentPeerIsTheReasonOfTheWait(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.PrefetchSize = 2 })
	w.connect(Hello{})
	w.consume(1, "Q")
	explain := func(want message.Reason) {
		t.Helper()
		if got := w.c.Explain(queue("Q")); got != want {
			t.Errorf("explain %q, want %q", got, want)
		}
	}
	explain("")
	w.deliver("queue://Q", 1, text("Q", 1))
	w.deliver("queue://Q", 2, text("Q", 2))
	explain(message.RemoteWindowFull)
	remark := func(r message.Reason, silent time.Duration, want string) {
		t.Helper()
		d := w.local.sub(t, "queue://Q").Sink.(network.Remarker)
		if got, _ := d.Remark(r, network.Replay{}, w.env.Mono()); got != want {
			t.Errorf("%s: %q, want %q", r, got, want)
		}
		if got := w.c.Status().Silent; got != silent {
			t.Errorf("silent for %v, want %v", got, silent)
		}
	}
	remark(message.RemoteWindowFull, 0, "")
	w.env.advance(12 * time.Second)
	remark(message.RemoteWindowFull, 12*time.Second, "the peer has not responded for 12s")
	remark(message.ReplayDelay, 12*time.Second, "")
	w.env.advance(19 * time.Second)
	explain(message.RemoteSilent)
	w.answerAll(nil)
	explain("")
	remark(message.RemoteWindowFull, 0, "")
}

func TestReplyToARequesterThatIsGone(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.AdvisoryForFailedForward = true })
	w.connect(Hello{})
	w.consume(1, "temp-queue://ID:c:1:1")
	w.local.take()
	w.deliver("temp-queue://ID:c:1:1", 1, text("temp-queue://ID:c:1:1", 1))
	w.answerAll(&message.Throwable{Class: "javax.jms.InvalidDestinationException"})
	if got := w.local.take()[0]; got != "poisoned temp-queue://ID:c:1:1 1" {
		t.Error(got)
	}
	if len(w.local.failure) != 1 {
		t.Error("no ForwardFailure")
	}
	w.state(Running)
}

func TestAClientMessageOfTypeAdvisoryIsSentSynchronously(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.consume(1, "Q")
	m := text("Q", 1)
	m.Type = "Advisory"
	w.local.take()
	w.deliver("queue://Q", 1, m)
	same(t, "local broker, before the peer answered", w.local.take(), nil)
	w.answerAll(nil)
	same(t, "local broker, after", w.local.take(), []string{"acked queue://Q 1"})
}

func TestBodiesAreCompressedOnceAndStaySo(t *testing.T) {
	body := bytes.Repeat([]byte("body"), 900)
	for kind := message.BytesBody; kind <= message.TextBody; kind++ {
		m := text("Q", 1)
		m.Body, m.Content = kind, body
		for hop, on := range []bool{false, true, true, false} {
			w := newWorld(t, func(o *options.Options) { o.UseCompression = on })
			w.connect(Hello{})
			w.consume(1, "Q")
			w.link.take()
			w.deliver("queue://Q", 1, m)
			m = w.link.take()[0].(*message.Message)
			read := openwire.Message{Type: byte(kind), Content: m.Content, Compressed: m.Compressed}
			got, err := read.Body(1 << 20)
			if err != nil || !bytes.Equal(got, body) || len(m.Content) < len(body) != (hop > 0) {
				t.Errorf("kind %d, hop %d: %d bytes hold %d, %v", kind, hop, len(m.Content), len(got), err)
			}
		}
	}
}

func TestALinkWhosePeerDoesNotReadTakesNoMore(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.consume(1, "Q")
	w.local.take()
	sub := w.local.sub(t, "queue://Q")
	if v := sub.Filter.Gate(0); v.Outcome != message.Deliver {
		t.Fatalf("at first: %+v", v)
	}
	w.link.full = true
	if v := sub.Filter.Gate(0); v.Reason != message.LinkFull || v.Wake != message.WakeEvent {
		t.Errorf("a full link: %+v", v)
	}
	w.deliver("queue://Q", 1, text("Q", 1))
	w.link.full = false
	w.link.onRoom()
	same(t, "when there is room", w.local.take(), []string{"ready queue://Q"})
}

func TestAMessageAboveOurLimitIsCountedAtBothEnds(t *testing.T) {
	const javas = "javax.jms.ResourceAllocationException"
	own := message.FrameTooBig.Class()
	for _, c := range []struct {
		name          string
		accepted, ask bool
		level         int
		want          string
	}{
		{"dialled", false, true, network.OldestLevel, "Response " + own},
		{"dialled, nobody waits", false, false, network.OldestLevel, "ConnectionError " + own},
		{"dialled ActiveMQ", false, true, 0, "Response " + javas},
		{"dialled ActiveMQ, nobody waits", false, false, 0, ""},
		{"accepted", true, true, network.OldestLevel, "Response " + own},
		{"accepted, nobody waits", true, false, network.OldestLevel, "ConnectionError " + own},
		{"accepted ActiveMQ", true, true, 0, "Response " + javas},
	} {
		w := newWorld(t, func(o *options.Options) { o.Duplex = true })
		receive, counts := func(c message.Command) { w.dial.receive(c) },
			func() []session.Count { return w.c.Status().Counts }
		if c.accepted {
			w.link = &fakeLink{}
			a, err := w.manager.Accept(w.link, Hello{Remote: "shop", HopwireLevel: c.level},
				&message.BrokerInfo{ID: "ID:shop", Name: "shop", NetworkProperties: "name=NC\n"})
			if err != nil {
				t.Fatal(err)
			}
			receive, counts = a.Receive, func() []session.Count { return a.Status().Counts }
		} else {
			w.connect(Hello{HopwireLevel: c.level})
		}
		w.link.take()
		m := text("Q", 1)
		m.CommandID, m.ResponseRequired = 7, c.ask
		receive(&message.Oversized{Message: m, Cause: errors.New("too big")})
		got := ""
		for _, s := range w.link.take() {
			switch s := s.(type) {
			case *message.Response:
				got = "Response " + s.Exception.Class
			case *message.ConnectionError:
				got = "ConnectionError " + s.Exception.Class
			}
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		if n := counts(); len(n) != 1 || n[0] != (session.Count{Reason: message.FrameTooBig, N: 1}) {
			t.Errorf("%s: counts %v", c.name, n)
		}
		e := w.events[len(w.events)-1]
		if e.Kind != session.ArrivalRefused || e.Reason != message.FrameTooBig || e.Text == "" {
			t.Errorf("%s: event %+v", c.name, e)
		}
	}
}

func TestALossReportedByThePeerIsCountedWithItsReason(t *testing.T) {
	w := newWorld(t, func(o *options.Options) { o.AlwaysSyncSend = false })
	w.connect(Hello{HopwireLevel: network.OldestLevel})
	w.consume(1, "Q")
	w.dial.receive(&message.ConnectionError{Exception: &message.Throwable{
		Class: message.FrameTooBig.Class(), Message: "too big"}})
	tooBig := session.Count{Reason: message.FrameTooBig, N: 1}
	if got := w.c.Status().Counts; !slices.Contains(got, tooBig) {
		t.Errorf("counts %v", got)
	}
}
