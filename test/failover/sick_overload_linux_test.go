package failover

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/manage"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// The producers send as fast as the group confirms. In the second half, all disks are slow too.
func TestOverloadCausesNoElection(t *testing.T) {
	need.Soak(t)
	need.Idle(t)
	if !isolated(t) {
		return
	}
	half := need.Shorten(10*time.Minute, time.Minute) / 2
	c := newCluster(t, false)
	master := c.awaitHealth()
	anyView := func(*manage.Group) bool { return true }
	before := master.awaitView("a view", anyView)
	var confirmed atomic.Int64
	for _, h := range c.first {
		c.overload(h, &confirmed)
	}
	endure := func(what string) {
		from := confirmed.Load()
		<-time.After(half)
		now := confirmed.Load()
		t.Logf("%s: %d messages in %v", what, now-from, half)
		wait.For(t, wait.Timeout, "still confirming", func() (string, bool) {
			return what, confirmed.Load() > now
		})
		if after := master.awaitView("a view", anyView); after.Term != before.Term {
			t.Fatalf("%s: the term has risen from %d to %d", what, before.Term, after.Term)
		}
	}
	endure("full speed")
	for _, h := range c.first {
		delaySyncs(t, h.process.PID(), 500*time.Millisecond)
	}
	endure("equally slow disks")
}

// overload gives a host a producer with a thousand sends in flight, and a consumer.
func (c *cluster) overload(h *host, confirmed *atomic.Int64) {
	ctx, queue, order := c.t.Context(), client.Queue("overload."+h.name), c.orderFrom(h, h)
	must.Get(c.connect(order).Consume(ctx, queue,
		func(context.Context, *client.Message) error { return nil }))(c.t)
	producer := must.Get(c.connect(order).Producer(ctx, queue, client.Window(1000)))(c.t)
	body := noise(1, 10_000)
	count := func(err error) {
		if err == nil {
			confirmed.Add(1)
		}
	}
	go func() {
		for err := error(nil); err == nil; {
			err = producer.SendAsync(ctx, client.NewBytes(body), count)
		}
	}()
}
