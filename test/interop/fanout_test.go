package interop

import (
	"fmt"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestAFanoutProducersMessageArrivesOnceOnLinkedBrokers(t *testing.T) {
	t.Parallel()
	const count = 30
	n := startPlainNetwork(t, "", []string{"--one-hop"}, "ab", "ac", "ba", "bc", "ca", "cb")
	d := jms.Start(t, jms.V5)
	subscribers := map[string]*jms.Consumer{}
	for _, b := range n.brokers {
		subscribers["the subscriber on "+b.Name()] = d.Connect(b.URL()).Consumer("topic://news")
		conn := must.Get(d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: b.Name()}))(t)
		subscribers["the durable subscriber on "+b.Name()] = durableOf(conn.Session(jms.Auto), "news")
	}
	producer := d.Connect("fanout:(" + broker.Static(n.brokers[0], n.brokers[1]) + ")")
	producer.Send("topic://news", count, "m")
	// Each link keeps its order, so a repeat would come before the last of these.
	for _, b := range n.brokers {
		d.Connect(b.URL()).Send("topic://news", 1, "end")
	}
	for name, c := range subscribers {
		bodies := map[string]int{}
		wait.For(t, wait.Timeout, "the last messages of "+name, func() (string, bool) {
			clear(bodies)
			for _, m := range c.Received() {
				bodies[m.Body]++
			}
			return fmt.Sprint(bodies), bodies["end"] == len(n.brokers)
		})
		if bodies["m"] != count {
			t.Errorf("%s has received %d messages, want %d", name, bodies["m"], count)
		}
	}
}
