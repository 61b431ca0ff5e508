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

// withOtherGrownStacks runs f on a session whose hub counts n grown stacks already. goroutinesFor
// sends some commands, and returns on how many new goroutines they ran.
func withOtherGrownStacks(t *testing.T, n int32, f func(c *far, goroutinesFor func(int) int)) {
	var on []string
	var hub *session.Hub
	locate := func(c *session.Config, _ *transport.Options) {
		c.Handler = locating{c.Handler, &on}
		hub = c.Hub
		hub.GrownStacks().Store(n)
	}
	inBubble(t, false, locate, func(b *fixture) {
		c := b.hello(nil)
		f(c, func(commands int) int {
			before := len(slices.Compact(slices.Clone(on)))
			for range commands {
				c.write(&openwire.ControlCommand{})
			}
			return len(slices.Compact(slices.Clone(on))) - before
		})
	})
	if got := hub.GrownStacks().Load(); got != n {
		t.Errorf("grown stacks after the session = %d, want %d", got, n)
	}
}

func TestTheReaderLeavesItsStackBehindOnlyWhenALongWaitIsLikely(t *testing.T) {
	withOtherGrownStacks(t, session.MaxGrownStacks, func(c *far, goroutinesFor func(int) int) {
		if n := goroutinesFor(3); n != 3 {
			t.Errorf("the first 3 commands ran on %d goroutines", n)
		}
		goroutinesFor(session.SetupBatches)
		if n := goroutinesFor(20); n != 0 {
			t.Errorf("a busy session changed its goroutine %d times", n)
		}
		c.write(&openwire.KeepAliveInfo{})
		if n := goroutinesFor(20); n != 1 {
			t.Errorf("after a keep-alive it changed its goroutine %d times", n)
		}
	})
}

func TestAFewNewSessionsKeepTheirGoroutineUntilTheyAreIdleOrSetUp(t *testing.T) {
	for name, then := range map[string]func(*far, func(int) int){
		"closed": nil,
		"idle":   func(c *far, _ func(int) int) { c.write(&openwire.KeepAliveInfo{}) },
		"set up": func(_ *far, send func(int) int) { send(session.SetupBatches - 3) },
	} {
		withOtherGrownStacks(t, session.MaxGrownStacks-1, func(c *far, goroutinesFor func(int) int) {
			if n := goroutinesFor(3); n != 1 {
				t.Errorf("%s: the first 3 commands ran on %d goroutines, want 1", name, n)
			}
			if then == nil {
				return
			}
			then(c, goroutinesFor)
			if n := goroutinesFor(1); n != 1 {
				t.Errorf("%s: the next command ran on %d new goroutines, want 1", name, n)
			}
		})
	}
}
