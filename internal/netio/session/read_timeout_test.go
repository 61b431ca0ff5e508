package session_test

import (
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/netio/session"
	"hopwire/internal/netio/transport"
	"hopwire/internal/netio/wire"
	"hopwire/openwire"
	"hopwire/test/kit/must"
)

func TestAShortOfferSpeedsUpKeepAlivesMoreThanItShortensTheReadTimeout(t *testing.T) {
	for _, c := range []struct {
		option      string // is set to 2 s
		peer, limit time.Duration
	}{
		{"", 2 * time.Second, 5 * time.Second},
		{"offeredInactivityDuration", 30 * time.Second, 30 * time.Second},
		{"maxInactivityDuration", 30 * time.Second, 2 * time.Second},
	} {
		offer := must.Get(wire.OfferOf(map[string]string{c.option: "2000",
			"maxInactivityDurationInitalDelay": "0"}))(t)
		set := func(cfg *session.Config, _ *transport.Options) { cfg.Codec = wire.NewCodec(offer) }
		inBubble(t, false, set, func(b *fixture) {
			f := b.hello(func(o *openwire.HelloOptions) { o.MaxInactivityDuration = c.peer })
			f.listen()
			time.Sleep(c.limit - time.Millisecond)
			synctest.Wait()
			b.on(func() {
				if len(b.down) != 0 {
					t.Errorf("%+v: given up too early", c)
				}
			})
			time.Sleep(2 * time.Second)
			b.ended("no data received for " + c.limit.String())
			if least := int(c.limit / time.Second); len(f.heard) < least {
				t.Errorf("%+v: the peer heard only %s", c, f.kinds())
			}
		})
	}
}
