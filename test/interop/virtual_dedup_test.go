package interop

import (
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestABridgeThatCarriesAVirtualTopicAndItsQueueDoublesNothing(t *testing.T) {
	need.Soak(t)
	eachPair(t, func(t *testing.T, p pair) {
		const queue, topic = "Consumer.G.VirtualTopic.T", "VirtualTopic.T"
		b := broker.Start(t, p.b, broker.Options{Name: "b", Persistent: true})
		a := broker.Start(t, p.a, broker.Options{Name: "a", Persistent: true,
			Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b)}}})
		d := jms.Start(t, jms.V5)
		conn := d.Connect(b.URL())
		subscriber, group := conn.Consumer("topic://"+topic), conn.Consumer("queue://"+queue)
		a.WaitConsumers(queue, 1, wait.Timeout)
		d.Connect(a.URL()).Send("topic://"+topic, 20, "m{}")
		subscriber.Wait(20, wait.Timeout)
		a.WaitDrained(queue, 20, wait.Timeout)
		conn.Send("queue://"+queue, 1, "last")
		if got := jms.Bodies(group.Wait(21, wait.Timeout)); got[20] != "last" {
			t.Errorf("the group got %q", got)
		}
		t.Logf("the queue at b: %+v", b.Queue(queue))
	})
}
