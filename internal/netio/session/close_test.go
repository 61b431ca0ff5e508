package session_test

import (
	"context"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/openwire"
)

// finishing runs f with a session that has one queued response and is finished, on a connection
// that supports half-close.
func finishing(t *testing.T, f func(b *fixture, far *far)) {
	t.Helper()
	inBubbleOver(t, &atomic.Bool{}, false, nil, func(b *fixture) {
		far := b.hello(nil)
		b.on(func() {
			b.s.Hold(true)
			b.s.Respond(1)
			b.s.Finish()
			b.s.Finish()
			b.s.Respond(2)
			b.s.Hold(true) // too late: what comes is to be read
		})
		f(b, far)
	})
}

// heard returns the received commands and the errors passed to Down.
func (b *fixture) heard() (got []message.Command, down []error) {
	b.on(func() { got, down = slices.Clone(b.got), slices.Clone(b.down) })
	return got, down
}

// acknowledge sends a command that needs no response.
func (f *far) acknowledge() { f.send(&openwire.MessageAck{}) }

func TestAFinishedSessionHalfClosesAndStillReceives(t *testing.T) {
	finishing(t, func(b *fixture, f *far) {
		synctest.Wait()
		if b.half.Load() {
			t.Error("the end was said before the answer was written")
		}
		f.listen()
		synctest.Wait()
		if got := f.kinds(); got != "Response" || !b.half.Load() {
			t.Errorf("the peer heard %q, and the end: %v", got, b.half.Load())
		}
		for range 2 * session.ReadAhead {
			f.acknowledge()
		}
		time.Sleep(session.CloseLinger - time.Millisecond)
		f.acknowledge()
		synctest.Wait()
		if got, down := b.heard(); len(got) != 2*session.ReadAhead+1 || len(down) != 0 {
			t.Errorf("%d commands of %d came behind the end; it is down: %v", len(got),
				2*session.ReadAhead+1, down)
		}
		b.far.Close()
		synctest.Wait()
		if _, down := b.heard(); len(down) != 1 {
			t.Error("the peer has closed, and nobody is told")
		}
		if err := b.s.Hub().Flushed(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

// A peer has closeTimeout to read the remaining output, and then closeLinger to close.
func TestAFinishedSessionWaitsForItsPeerOnlySoLong(t *testing.T) {
	for reads, timeout := range map[bool]time.Duration{true: session.CloseLinger,
		false: session.CloseTimeout} {
		finishing(t, func(b *fixture, f *far) {
			if reads {
				f.listen()
			}
			time.Sleep(timeout - time.Millisecond)
			synctest.Wait()
			if _, down := b.heard(); len(down) != 0 || b.half.Load() != reads {
				t.Fatalf("reads %v: down too early: %v; the end was said: %v", reads, down, b.half.Load())
			}
			time.Sleep(2 * time.Millisecond)
			synctest.Wait()
			if _, down := b.heard(); len(down) != 1 {
				t.Errorf("a peer keeps the session that does no more (reads %v)", reads)
			}
		})
	}
}

// A running timer would keep the session in memory. With a connection for each send, thousands of
// sessions end within closeTimeout.
func TestASessionThatHasEndedLeavesNoCloseTimerRunning(t *testing.T) {
	finishing(t, func(b *fixture, f *far) {
		f.listen()
		synctest.Wait()
		b.far.Close()
		synctest.Wait()
		for name, timer := range b.s.CloseTimers() {
			if timer.Stop() {
				t.Errorf("the timer of %s was still running", name)
			}
		}
	})
}

func TestACloseAfterAFinishEndsAtOnce(t *testing.T) {
	finishing(t, func(b *fixture, f *far) {
		f.listen()
		b.on(func() { b.s.Close("enough") })
		b.ended("enough")
		f.acknowledge()
		synctest.Wait()
		if got, _ := b.heard(); len(got) != 0 {
			t.Errorf("a closed session received %v", got)
		}
		b.far.Close()
		if err := b.s.Hub().Flushed(context.Background()); err != nil {
			t.Error(err)
		}
	})
}

func TestAFinishedSessionClosesIfItCannotHalfClose(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		b.on(func() {
			b.s.Send(&message.KeepAliveInfo{})
			b.s.Finish()
		})
		synctest.Wait()
		if _, down := b.heard(); len(down) != 1 || f.kinds() != "KeepAliveInfo" {
			t.Errorf("ended %v, the peer heard %q", down, f.kinds())
		}
	})
}

func TestTheHubWaitsForTheOutputOfClosedSessions(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(nil)
		ctx, cancel := context.WithCancel(context.Background()) // that of the test is of no bubble
		defer cancel()
		if err := b.s.Hub().Flushed(ctx); err != nil {
			t.Errorf("with no session closed: %v", err)
		}
		b.on(func() {
			b.s.Respond(1)
			b.s.Close("enough")
		})
		flushed := make(chan error, 1)
		go func() { flushed <- b.s.Hub().Flushed(ctx) }()
		synctest.Wait()
		if len(flushed) > 0 {
			t.Error("it did not wait for a peer that does not read")
		}
		f.listen()
		if err := <-flushed; err != nil {
			t.Error(err)
		}
		synctest.Wait()
		if got := f.kinds(); got != "Response" {
			t.Errorf("the peer heard %q by then", got)
		}
	})
}
