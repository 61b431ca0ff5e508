package channels

import (
	"testing"
	"time"

	"hopwire/internal/base/loop/looptest"
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// testLink is a link whose time and input the test controls. It is its own loop and output.
type testLink struct {
	looptest.Clock
	link *Link

	hasInput      bool
	answersProbes bool
}

func newTestLink() *testLink {
	x := &testLink{}
	rt := &core.Runtime{Env: x, ID: "a", Observe: func(event.Event) {}}
	rt.ResetCounts()
	table := New(rt, nil, peers.New(rt, nil, nil), Config{})
	table.Open(&network.Channel{Peer: "b", PeerName: "b", Dialled: true, Out: x}, nil)
	x.link = table.All()[0]
	return x
}

func (x *testLink) Soon(f func())        { x.After(0, f) }
func (*testLink) Rand() uint64           { return 0 }
func (x *testLink) Send(message.Command) { x.hasInput = x.hasInput || x.answersProbes }
func (*testLink) Room() bool             { return true }

func (x *testLink) WatchInput() func() bool {
	return func() bool {
		heard := x.hasInput
		x.hasInput = false
		return heard
	}
}

func (x *testLink) every(period time.Duration, f func()) {
	x.After(period, func() {
		f()
		x.every(period, f)
	})
}

// wantWait asks a question that is never answered, and checks when the link gives up.
func (x *testLink) wantWait(t *testing.T, want time.Duration) {
	t.Helper()
	began := x.Now
	isOver := false
	x.link.AwaitForOthers("a test", func() { isOver = true })
	for !isOver {
		x.Step()
	}
	if took := x.Now - began; took != want {
		t.Errorf("the question has waited for %v, want %v", took, want)
	}
}

func TestASilentLinkIsAwaitedOnceUntilItIsHeard(t *testing.T) {
	x := newTestLink()
	x.wantWait(t, MaxSilence)
	x.wantWait(t, 0)
	x.hasInput = true
	x.wantWait(t, MaxSilence)
	if got := x.link.table.rt.Counts.Reasons["NO_ANSWER"]; got != 3 {
		t.Errorf("%d abandoned questions are counted, want 3", got)
	}
}

func TestALinkIsAliveWhileBytesArrive(t *testing.T) {
	for pause, want := range map[time.Duration]time.Duration{
		MaxSilence - checkPeriod: MaxWait,
		MaxSilence + checkPeriod: MaxSilence,
	} {
		x := newTestLink()
		x.every(pause, func() { x.hasInput = true })
		x.wantWait(t, want)
	}
}

func TestAPeerThatSendsOnlyKeepAlivesIsAwaitedOnceUntilItSendsACommand(t *testing.T) {
	x := newTestLink()
	x.answersProbes = true
	x.wantWait(t, MaxWait)
	x.hasInput = true
	x.wantWait(t, 0)
	x.link.NoteCommand()
	x.wantWait(t, MaxWait)
}

func TestOneLostAnswerDoesNotSilenceAWorkingPeer(t *testing.T) {
	x := newTestLink()
	x.every(time.Second, x.link.NoteCommand)
	x.wantWait(t, MaxWait)
	x.wantWait(t, MaxWait)
}

func TestAPeerThatIsNotTrustedDelaysOtherUsersOnlyBriefly(t *testing.T) {
	x := newTestLink()
	x.link.Trusted = false
	x.every(time.Second, x.link.NoteCommand)
	x.wantWait(t, maxUntrustedWait)
}

func TestABrokersOwnPauseIsNotItsPeersSilence(t *testing.T) {
	const pause = 10 * time.Second
	x := newTestLink()
	x.After(checkPeriod, func() { x.Now += pause })
	x.wantWait(t, pause+MaxSilence)
}

func TestTheEndOfALinkEndsItsWaits(t *testing.T) {
	x := newTestLink()
	x.After(time.Second, func() {
		x.link.Closed = true
		x.link.table.Close(x.link.Channel)
	})
	x.wantWait(t, time.Second)
	x.wantWait(t, 0)
}
