package eventlog

import (
	"bytes"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"hopwire/internal/base/loop/looptest"
	"hopwire/internal/bridge"
	"hopwire/internal/bridge/session"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

func logged() (*Log, *looptest.Clock, func() []string) {
	var buf bytes.Buffer
	clock := &looptest.Clock{}
	l := New(slog.New(slog.NewTextHandler(&buf, &slog.HandlerOptions{
		ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
			if a.Key == slog.TimeKey {
				return slog.Attr{}
			}
			return a
		}})), clock)
	return l, clock, func() []string {
		text := strings.TrimSpace(buf.String())
		buf.Reset()
		if text == "" {
			return nil
		}
		return strings.Split(text, "\n")
	}
}

func state(s bridge.State, text string) bridge.Event {
	return bridge.Event{Kind: session.StateChanged, Connector: "nc", URI: "tcp://b", State: s,
		Text: text}
}

func TestADeadPeerIsLoggedLessAndLess(t *testing.T) {
	l, clock, lines := logged()
	for range 60 * 12 { // twelve hours, a try each minute
		l.Bridge(state(bridge.Connecting, ""))
		l.Bridge(state(bridge.Backoff, "refused"))
		clock.Advance(time.Minute)
	}
	if n := len(lines()); n < 12*5 || n > 12*8 {
		t.Errorf("%d lines in twelve hours", n)
	}
	l.Bridge(state(bridge.Running, ""))
	if got := lines(); len(got) != 1 || !strings.Contains(got[0], "state=RUNNING") {
		t.Errorf("it came back: %q", got)
	}
	l.Bridge(state(bridge.Degraded, "no advisories"))
	if got := lines(); len(got) != 1 || !strings.Contains(got[0], "level=WARN") {
		t.Errorf("and is degraded: %q", got)
	}
}

func TestABridgeThatGoesUpOrDownIsLoggedAtOnce(t *testing.T) {
	l, clock, lines := logged()
	for n := range 300 {
		for _, s := range []bridge.State{bridge.Running, bridge.Backoff, bridge.Degraded,
			bridge.Running, bridge.Stopped} {
			l.Bridge(state(s, fmt.Sprint("cause ", n)))
			if got := lines(); len(got) != 1 || !strings.Contains(got[0], "state="+s.String()) {
				t.Fatalf("%s is told as %q", s, got)
			}
			clock.Advance(time.Second)
		}
		clock.Advance(4 * time.Minute)
		if got := lines(); len(got) != 0 {
			t.Fatalf("in peace: %q", got)
		}
	}
	clock.Advance(time.Hour)
	if got := lines(); len(got) != 0 || len(l.held) != 0 {
		t.Errorf("in peace: %q, %d held", got, len(l.held))
	}
}

// A link that flaps for days must not fill the disk, yet every event is counted. When the flapping
// ends, the final state is logged soon, and later changes at once again.
func TestABridgeThatFlapsIsLoggedLessAndLess(t *testing.T) {
	for _, cycle := range []time.Duration{2 * time.Second, 20 * time.Second, 80 * time.Second} {
		l, clock, lines := logged()
		began := clock.Now
		flaps := 0
		var all []string
		for clock.Now-began < 24*time.Hour {
			l.Bridge(state(bridge.Running, ""))
			clock.Advance(cycle / 2)
			l.Bridge(state(bridge.Backoff, fmt.Sprint("reset ", flaps)))
			clock.Advance(cycle / 2)
			flaps++
			all = append(all, lines()...)
		}
		if n := len(all); n < 140 || n > 170 {
			t.Errorf("%v: %d lines of %d flaps in a day", cycle, n, flaps)
		}
		clock.Advance(maxQuiet / 4)
		last := lines()
		if n := len(last); n > 1 {
			t.Errorf("%v: it ended, and it is told %d times", cycle, n)
		}
		all = append(all, last...)
		if got := all[len(all)-1]; !strings.Contains(got, fmt.Sprintf("reset %d", flaps-1)) {
			t.Errorf("%v: the last line is %s", cycle, got)
		}
		if reported := countEvents(t, all); reported != 2*flaps {
			t.Errorf("%v: %d of %d events are logged", cycle, reported, 2*flaps)
		}
		clock.Advance(time.Hour)
		l.Bridge(state(bridge.Running, ""))
		if got := lines(); len(got) != 1 || len(l.held) != 1 {
			t.Errorf("%v: after an hour in peace: %q, %d held", cycle, got, len(l.held))
		}
	}
}

// countEvents returns the number of events that the lines stand for.
func countEvents(t *testing.T, lines []string) int {
	t.Helper()
	reported := len(lines)
	for _, x := range lines {
		held := 0
		if _, n, ok := strings.Cut(x, "sinceLastLine="); ok {
			if _, err := fmt.Sscan(n, &held); err != nil {
				t.Errorf("%s: %v", x, err)
			}
		}
		reported += held
	}
	return reported
}

func TestALineThatWasHeldBackHasTheTimeOfItsEvent(t *testing.T) {
	l, clock, lines := logged()
	for range 3 {
		l.Broker(event.Event{Kind: event.DuplicateDetected})
		clock.Advance(time.Second)
	}
	if got := lines(); len(got) != 1 || strings.Contains(got[0], " at=") {
		t.Errorf("the first: %q", got)
	}
	clock.Advance(time.Minute)
	at := time.UnixMilli(2000).Format("2006-01-02T15:04:05.000Z07:00")
	if got := lines(); len(got) != 1 || !strings.Contains(got[0], "at="+at+" sinceLastLine=1") {
		t.Errorf("the others: %q, want the time %s", got, at)
	}
}

func TestEveryLineAboutABridgeSaysWhatHappened(t *testing.T) {
	for kind := session.StateChanged; kind <= session.SameName; kind++ {
		if bridgeEvents[kind].text == "" {
			t.Errorf("kind %d has no text", kind)
		}
	}
}

func TestBridgesOfOneConnectorAreLoggedSeparately(t *testing.T) {
	l, _, lines := logged()
	other := state(bridge.Backoff, "refused")
	other.URI = "tcp://c"
	l.Bridge(state(bridge.Backoff, "refused"))
	l.Bridge(other)
	if got := lines(); len(got) != 2 {
		t.Errorf("%q", got)
	}
}

func TestAStoppedBridgeIsLoggedWithItsAddress(t *testing.T) {
	l, _, lines := logged()
	l.Bridge(bridge.Event{Kind: session.StateChanged, State: bridge.Stopped, Connector: "c",
		URI: "tcp://u:p@a:1?x=y"})
	if got := lines(); len(got) != 1 || !strings.Contains(got[0], "address=tcp://...@a:1") &&
		!strings.Contains(got[0], "address=tcp://a:1") || strings.Contains(got[0], "u:p") {
		t.Errorf("%q", got)
	}
}

// Every event appears as a line or in a line's count, however many there are.
func TestHeldLinesAreCountedAndNoneIsForgotten(t *testing.T) {
	queue := func(n int) message.Destination {
		return message.Destination{Kind: message.Queue, Name: fmt.Sprint("q", n)}
	}
	for _, c := range []struct {
		name string
		tell func(l *Log, n int)
	}{
		{"dead letters", func(l *Log, n int) {
			l.Broker(event.Event{Kind: event.DeadLettered, Dest: queue(n % 3)})
		}},
		{"without a reason", func(l *Log, n int) {
			l.Broker(event.Event{Kind: event.ConnectionRefused, Text: fmt.Sprint("from ", n)})
		}},
		{"without a reason, on destinations", func(l *Log, n int) {
			l.Broker(event.Event{Kind: event.ConsumerWarning, Dest: queue(n % 100)})
		}},
		{"more destinations than are kept apart", func(l *Log, n int) {
			l.Broker(event.Event{Kind: event.MessageDropped, Reason: message.Expired,
				Dest: queue(n % 3000)})
		}},
		{"refused demand", func(l *Log, n int) {
			l.Bridge(bridge.Event{Kind: session.DemandRefused, Connector: "nc",
				Destination: queue(n % 3), Reason: message.DemandRefused, Text: "no"})
		}},
	} {
		l, clock, lines := logged()
		const events = 6000
		for n := range events {
			c.tell(l, n)
		}
		at := lines()
		clock.Advance(quietTime)
		after := lines()
		if len(at) > maxKeys+1 || len(after) > maxKeys+1 {
			t.Errorf("%s: %d lines, then %d", c.name, len(at), len(after))
		}
		if reported := countEvents(t, append(at, after...)); reported != events {
			t.Errorf("%s: %d of %d events are logged", c.name, reported, events)
		}
		clock.Advance(quietTime)
		if got := lines(); len(got) != 0 || len(l.held) != 0 {
			t.Errorf("%s: %d lines about nothing, %d kept", c.name, len(got), len(l.held))
		}
	}
}

func TestOperatorActionsAreNeverHeldBack(t *testing.T) {
	l, clock, lines := logged()
	for range 3 {
		l.Broker(event.Event{Kind: event.AdminAction, Reason: message.Purged, By: "user root, pid 7",
			Dest: message.Destination{Kind: message.Queue, Name: "Q"}, Text: "purged: 0 messages dropped"})
	}
	want := `level=WARN msg="operator action" reason=PURGED destination=queue://Q what="purged: 0` +
		` messages dropped" by="user root, pid 7"`
	if got := lines(); len(got) != 3 || got[2] != want {
		t.Errorf("told as %q", got)
	}
	clock.Advance(time.Hour)
	if len(lines()) > 0 {
		t.Error("it is told again")
	}
}

func refusal(of string, n int) event.Event {
	return event.Event{Kind: event.ConnectionRefused, Reason: message.LoginRefused, Of: of,
		Text: fmt.Sprint(of, ", try ", n)}
}

func TestOneRefusedUserDoesNotHideAnother(t *testing.T) {
	l, clock, lines := logged()
	for n := range 5 {
		for _, of := range []string{"admin", "shop", "link"} {
			l.Broker(refusal(of, n))
		}
	}
	if got := strings.Join(lines(), "\n"); strings.Count(got, "try 0") != 3 ||
		strings.Contains(got, "try 1") {
		t.Errorf("told as %s", got)
	}
	clock.Advance(quietTime)
	if got := strings.Join(lines(), "\n"); strings.Count(got, "try 4") != 3 ||
		strings.Count(got, "sinceLastLine=3") != 3 {
		t.Errorf("and later as %s", got)
	}
	clock.Advance(quietTime)
	for n := range 5 * maxSubjects { // names without end are a sum
		l.Broker(refusal(fmt.Sprint("user ", n), 0))
	}
	got := lines()
	clock.Advance(quietTime)
	late := lines()
	if len(got) != maxSubjects+1 || len(late) != 1 ||
		!strings.Contains(late[0], fmt.Sprintf("sinceLastLine=%d", 4*maxSubjects-2)) {
		t.Errorf("%d lines, then %q", len(got), late)
	}
	clock.Advance(quietTime)
	if len(l.held) != 0 || l.subjects[int(event.ConnectionRefused)] != 0 {
		t.Errorf("kept: %d, %v", len(l.held), l.subjects)
	}
}

func TestFlushWritesTheHeldLines(t *testing.T) {
	l, clock, lines := logged()
	for n := range 3 {
		for _, of := range []string{"b", "a"} {
			l.Broker(refusal(of, n))
			clock.Advance(time.Millisecond)
		}
	}
	lines()
	l.Flush()
	got := lines()
	if len(got) != 2 || !strings.Contains(got[0], "b, try 2") ||
		!strings.Contains(got[1], "a, try 2") || !strings.Contains(got[1], "sinceLastLine=1") {
		t.Errorf("at the end: %q", got)
	}
	l.Flush()
	if got := lines(); len(got) != 0 {
		t.Errorf("and again: %q", got)
	}
}

func TestABridgeThatWaitsAfterAFailureIsAWarning(t *testing.T) {
	for state, want := range map[bridge.State]slog.Level{bridge.Backoff: slog.LevelWarn,
		bridge.Degraded: slog.LevelWarn, bridge.Gone: slog.LevelWarn, bridge.Running: slog.LevelInfo,
		bridge.Stopped: slog.LevelInfo, bridge.Connecting: slog.LevelDebug} {
		if got := levelOf(bridge.Event{Kind: session.StateChanged, State: state}); got != want {
			t.Errorf("%s is told at %s, want %s", state, got, want)
		}
	}
}

func TestADelayedLineHasTheTimeOfItsEvent(t *testing.T) {
	var buf bytes.Buffer
	clock := &looptest.Clock{}
	l := New(slog.New(slog.NewTextHandler(&buf, nil)), clock)
	for range 2 {
		clock.Advance(time.Second)
		l.Broker(event.Event{Kind: event.SendRefused})
	}
	buf.Reset()
	clock.Advance(quietTime)
	want := "time=" + time.UnixMilli(2000).Format("2006-01-02T15:04:05.000Z07:00")
	if !strings.HasPrefix(buf.String(), want) {
		t.Errorf("%q does not begin with %s", buf.String(), want)
	}
}
