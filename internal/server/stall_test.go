package server

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/config"
)

func TestTheProbesFailForAStalledLoopButNotForABusyOrIdleOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, port := &Broker{loop: loop.New(), config: &config.Broker{Name: "b"}}, &httpPort{}
		port.markReady()
		group := rungroup.New(t.Context())
		group.Go("loop", func(ctx context.Context) error { b.loop.Run(ctx); return nil })
		expect := func(after time.Duration, ready, live bool) {
			t.Helper()
			time.Sleep(after)
			p := controlSubject{b}.Presence()
			if (p.NotReady == "") != ready || (p.NotLive == "") != live ||
				port.notReady(b, nil) != p.NotReady || port.notLive(b) != p.NotLive ||
				!ready && !strings.Contains(p.NotReady, "stalled") {
				t.Errorf("after %v more: %+v", after, p)
			}
		}
		expect(time.Hour, true, true)
		for range 1000 {
			b.loop.Post(func() { time.Sleep(time.Second) })
		}
		expect(500*time.Second+time.Second/2, true, true)
		time.Sleep(time.Hour)
		b.loop.Post(func() { time.Sleep(2 * stallNotLive) })
		expect(stallNotReady-time.Second, true, true)
		expect(2*time.Second, false, true)
		expect(stallNotLive, false, false)
		expect(stallNotLive, true, true)
		group.Stop()
		if err := group.Wait(); err != nil {
			t.Error(err)
		}
	})
}
