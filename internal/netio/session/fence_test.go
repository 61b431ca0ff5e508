package session_test

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
)

func TestAClosedFenceLetsOnlyKeepAlivesPass(t *testing.T) {
	var closed atomic.Bool
	fence := &session.Fence{Open: func(time.Time) bool { return !closed.Load() }}
	inBubble(t, false, func(c *session.Config, _ *transport.Options) { c.Hub.SetFence(fence) },
		func(b *fixture) {
			f := b.hello(nil)
			f.listen()
			closed.Store(true)
			b.on(func() { b.s.Respond(1) })
			time.Sleep(25 * time.Second)
			fence.Release() // a renewal that came too late
			synctest.Wait()
			got := f.kinds()
			if !strings.Contains(got, "KeepAliveInfo") || strings.Contains(got, "Response") {
				t.Errorf("behind the fence the peer heard %q", got)
			}
			closed.Store(false)
			fence.Release()
			synctest.Wait()
			if got := f.kinds(); !strings.HasSuffix(got, "Response") {
				t.Errorf("after Release the peer heard %q", got)
			}
		})
}
