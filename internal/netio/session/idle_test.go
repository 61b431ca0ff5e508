package session_test

import (
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/openwire"
)

// write sends one command, and waits until the session has handled it.
func (f *far) write(x openwire.DataStructure) {
	f.Send(x)
	synctest.Wait()
}

func TestAnIdleSessionHasOneGoroutine(t *testing.T) {
	inBubble(t, false, nil, func(b *fixture) {
		f := b.hello(func(o *openwire.HelloOptions) { o.MaxInactivityDuration = 0 })
		f.listen()
		for answers := 1; answers <= 2; answers++ {
			b.on(func() { b.s.Respond(1) })
			time.Sleep(time.Minute)
			synctest.Wait()
			if running := b.group.Running(); len(f.heard) != answers ||
				!slices.Equal(running, []string{"test"}) {
				t.Errorf("%d of %d answers arrived, and these run: %v", len(f.heard), answers, running)
			}
		}
	})
}

// locating is a handler that records the goroutine of each command. While the loop is idle, that
// is the reader's.
type locating struct {
	session.Handler
	goroutines *[]string
}

func (h locating) Receive(message.Command) {
	trace := make([]byte, 64)
	trace = trace[:runtime.Stack(trace, false)] // "goroutine 7 [running]: ..."
	*h.goroutines = append(*h.goroutines, strings.Fields(string(trace))[1])
}

func TestTheReaderLeavesItsStackBehindOnlyWhenALongWaitIsLikely(t *testing.T) {
	var on []string
	locate := func(c *session.Config, _ *transport.Options) { c.Handler = locating{c.Handler, &on} }
	inBubble(t, false, locate, func(b *fixture) {
		f := b.hello(nil)
		goroutinesFor := func(commands int) int {
			before := len(slices.Compact(slices.Clone(on)))
			for range commands {
				f.write(&openwire.ControlCommand{})
			}
			return len(slices.Compact(slices.Clone(on))) - before
		}
		if n := goroutinesFor(3); n != 3 {
			t.Errorf("the first 3 commands ran on %d goroutines", n)
		}
		goroutinesFor(session.SetupBatches)
		if n := goroutinesFor(20); n != 0 {
			t.Errorf("a busy session changed its goroutine %d times", n)
		}
		f.write(&openwire.KeepAliveInfo{})
		if n := goroutinesFor(20); n != 1 {
			t.Errorf("after a keep-alive it changed its goroutine %d times", n)
		}
	})
}
