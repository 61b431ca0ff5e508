package interop

import (
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// TestAWeekOfReconnectsNeitherLosesNorDoubles breaks a link 10,000 times, about a week's worth at
// one per minute. Each break comes just after the first of a batch of persistent messages has
// crossed.
func TestAWeekOfReconnectsNeitherLosesNorDoubles(t *testing.T) {
	need.Soak(t)
	const each, queue = 5, "Q.WEEK"
	cuts := need.Shorten(10_000, 100)
	eachPair(t, func(t *testing.T, p pair) {
		if p.a.Real() && p.b.Real() {
			need.NotApplicable(t, "what two real brokers do to each other is not ours to promise")
		}
		b := broker.Start(t, p.b, broker.Options{Name: "b", Persistent: true})
		link := proxy.Start(t, b.Addr())
		a := broker.Start(t, p.a, broker.Options{Name: "a", Persistent: true,
			Connectors: []broker.Connector{{Name: "ab", URI: "static:(" + link.URL() +
				")?initialReconnectDelay=10&maxReconnectDelay=10&useExponentialBackOff=false"}}})
		d := jms.Start(t, jms.V5)
		c := d.Connect(b.URL()).Consumer("queue://" + queue)
		out := d.Connect(a.URL()).Session(jms.Transacted)
		for i := range cuts {
			out.Send(jms.SendOptions{Dest: "queue://" + queue, From: i * each, N: each, Body: "{} x"})
			must.OK(t, out.Commit())
			jms.WaitTotal(t, i*each+1, wait.Timeout, c)
			link.Break()
		}
		c.Wait(cuts*each, wait.Timeout)
		a.WaitQueue(queue, wait.Timeout, "empty", empty)
		b.WaitQueue(queue, wait.Timeout, "empty", empty)
		lost, twice := tally(t, cuts*each, c)
		t.Logf("%d connections, %d dead letters", link.Connections(), b.Queue("ActiveMQ.DLQ").Size)
		if len(lost)+len(twice) > 0 {
			t.Errorf("%d lost %v, %d twice %v", len(lost), few(lost), len(twice), few(twice))
		}
	})
}
