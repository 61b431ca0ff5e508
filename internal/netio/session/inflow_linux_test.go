package session_test

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/openwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

var kilobyteCommand = &openwire.ControlCommand{Command: strings.Repeat("x", 1<<10)}

// awaitInflow ignores want.Bytes, and returns the actual value.
func (b *fixture) awaitInflow(want message.Inflow) (bytes uint64) {
	b.t.Helper()
	wait.For(b.t, wait.Timeout, fmt.Sprintf("%+v", want), func() (string, bool) {
		var got message.Inflow
		b.on(func() { got = b.s.Inflow() })
		want.Bytes = got.Bytes
		return fmt.Sprintf("%+v", got), got == want
	})
	return want.Bytes
}

func (b *fixture) wantHandledAtTheEnd(commands int) {
	b.t.Helper()
	wait.For(b.t, wait.Timeout, "the end of the session", func() (string, bool) {
		_, down := b.heard()
		return "it is up", len(down) > 0
	})
	if got, down := b.heard(); len(got) != commands {
		b.t.Errorf("%d of %d commands were handled before %v", len(got), commands, down)
	}
}

func TestAHeldSessionShowsItsPeersEndAndIsDrained(t *testing.T) {
	b, f := heldOverTCP(t)
	b.awaitInflow(message.Inflow{Paused: true})
	for range 20 {
		f.send(kilobyteCommand)
	}
	b.awaitInflow(message.Inflow{Paused: true, Pending: true})
	must.OK(t, b.far.(*net.TCPConn).CloseWrite())
	b.awaitInflow(message.Inflow{Paused: true, Pending: true, Ended: true})
	b.on(b.s.Drain)
	b.wantHandledAtTheEnd(1 + 20)
}

func TestDrainingAPeerThatKeepsSendingStopsAtItsLimit(t *testing.T) {
	b, f := heldOverTCP(t)
	b.on(b.s.Drain)
	b.awaitInflow(message.Inflow{})
	frame := f.Encode(&openwire.ControlCommand{Command: strings.Repeat("x", 16<<10)})
	go func() {
		for err := error(nil); err == nil; {
			_, err = b.far.Write(frame)
		}
	}()
	read := b.awaitInflow(message.Inflow{Paused: true, Pending: true})
	if read < session.DrainBytes || read > session.DrainBytes+(2<<20) {
		t.Errorf("%d bytes were read, want about %d", read, session.DrainBytes)
	}
}

func TestTheInputOfAResetConnectionOutlastsTheCloseTimeout(t *testing.T) {
	b, f := heldOverTCP(t)
	b.on(b.s.Suspend)
	// The reader stops when it has filled all its batches, and the rest stays in the socket.
	sent := 1
	b.on(func() { b.s.Hold(false) })
	wait.For(t, wait.Timeout, "a reader that has stopped", func() (string, bool) {
		stopped := b.s.AwaitsBatch()
		f.send(&openwire.ControlCommand{})
		sent++
		return "it reads", stopped
	})
	awaitArrival(t, b.far)
	b.far.Close()
	wait.For(t, wait.Timeout, "a failed write", func() (_ string, failed bool) {
		b.on(func() {
			b.s.Respond(1)
			failed = b.s.Finished()
		})
		return "none", failed
	})
	b.s.CloseOverdue()
	b.on(b.s.Resume)
	b.wantHandledAtTheEnd(sent)
}
