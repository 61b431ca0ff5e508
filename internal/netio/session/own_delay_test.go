package session_test

import (
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/openwire"
)

// dawdling is a handler that blocks the loop for two minutes with each command.
type dawdling struct{ session.Handler }

func (dawdling) Receive(message.Command) { time.Sleep(2 * time.Minute) }

func TestABlockedLoopIsNotThePeersSilence(t *testing.T) {
	dawdle := func(c *session.Config, _ *transport.Options) { c.Handler = dawdling{c.Handler} }
	inBubble(t, false, dawdle, func(b *fixture) {
		f := b.hello(nil)
		f.listen()
		synctest.Wait() // the loop is idle, so the reader runs it
		f.send(&openwire.ShutdownInfo{})
		time.Sleep(2*time.Minute + time.Second)
		b.on(func() {
			if len(b.down) != 0 {
				t.Errorf("given up while nobody was reading: %v", b.down)
			}
		})
		time.Sleep(40 * time.Second)
		b.ended("no data received for 30s")
	})
}
