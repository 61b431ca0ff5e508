package interop

import (
	"slices"
	"strconv"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

func TestCutsOfTheLinkNeitherLoseNorDouble(t *testing.T) {
	t.Parallel()
	mostPairs(t, func(t *testing.T, p pair) {
		const queue, batch, cuts = "Q.CUT", 200, 3
		b := broker.Start(t, p.b, broker.Options{Name: "b"})
		link := proxy.Start(t, b.Addr())
		a := broker.Start(t, p.a, broker.Options{Name: "a", Connectors: []broker.Connector{{
			Name: "ab",
			URI:  "static:(" + link.URL() + ")?initialReconnectDelay=200&maxReconnectDelay=200",
		}}})
		d := jms.Start(t, jms.V5)
		c := d.Connect(b.URL()).Consumer("queue://" + queue)
		a.WaitConsumers(queue, 1, wait.Timeout)
		s := d.Connect(a.URL()).Session(jms.Auto)
		for i := range cuts + 1 {
			if i < cuts {
				link.CutAfterBytes(proxy.Up, 20_000) // a third of the batch, within a frame
			}
			s.Send(jms.SendOptions{Dest: "queue://" + queue, From: i * batch, N: batch, Body: "{}"})
			if i < cuts {
				a.WaitConsumers(queue, 0, wait.Timeout)
				link.Heal()
				a.WaitConsumers(queue, 1, wait.Timeout)
			}
		}
		const n = batch * (cuts + 1)
		c.Wait(n, wait.Timeout)
		a.WaitDrained(queue, n, wait.Timeout)
		got := jms.Bodies(c.Received())
		slices.SortFunc(got, func(x, y string) int { return number(t, x) - number(t, y) })
		if unique := slices.Compact(slices.Clone(got)); len(got) != n || len(unique) != n {
			t.Errorf("%d messages, %d of them unique; want %d", len(got), len(unique), n)
		}
		if link.Connections() < cuts+1 {
			t.Errorf("%d connections with %d cuts", link.Connections(), cuts)
		}
	})
}

func TestABridgeComesBackWithItsPeer(t *testing.T) {
	t.Parallel()
	mostPairs(t, func(t *testing.T, p pair) {
		const queue = "Q.BACK"
		b := broker.Start(t, p.b, broker.Options{Name: "b"})
		a := broker.Start(t, p.a, broker.Options{Name: "a", Connectors: []broker.Connector{{
			// Without the inactivity monitor, only the closed socket can end the bridge.
			Name: "ab", URI: "static:(" + b.URL() + "?wireFormat.maxInactivityDuration=0)" +
				"?initialReconnectDelay=1000&maxReconnectDelay=1000",
		}}})
		d := jms.Start(t, jms.V5)
		d.Connect(b.URL()).Consumer("queue://" + queue)
		a.WaitConsumers(queue, 1, wait.Timeout)
		b.Kill9()
		a.WaitConsumers(queue, 0, wait.Timeout)
		b.Restart()
		c := d.Connect(b.URL()).Consumer("queue://" + queue)
		a.WaitConsumers(queue, 1, wait.Timeout)
		d.Connect(a.URL()).Send("queue://"+queue, 10, "m{}")
		c.Wait(10, wait.Timeout)
	})
}

func number(t *testing.T, text string) int {
	t.Helper()
	n, err := strconv.Atoi(text)
	if err != nil {
		t.Fatal(err)
	}
	return n
}
