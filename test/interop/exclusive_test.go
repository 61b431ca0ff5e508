package interop

import (
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/wait"
)

// In both queues the preferred consumer is on b, and a consumer that must get nothing is on a. The
// second round swaps the brokers, so each kind of broker forwards for an exclusive consumer.
func TestExclusiveAndPriorityOfAConsumerCrossABridge(t *testing.T) {
	t.Parallel()
	mostPairs(t, func(t *testing.T, p pair) {
		b := broker.Start(t, p.b, broker.Options{Name: "b"})
		a := broker.Start(t, p.a, broker.Options{Name: "a", Connectors: []broker.Connector{{
			Name: "ab", URI: broker.Static(b),
			Attributes: `duplex="true" decreaseNetworkConsumerPriority="false"`,
		}}})
		d := jms.Start(t, jms.V5)
		for _, c := range []struct {
			queue, first, second string
			near, far            *broker.Broker
		}{
			{"exclusive.b", "exclusive=true", "exclusive=true", b, a},
			{"exclusive.a", "exclusive=true", "exclusive=true", a, b},
			{"priority.b", "priority=5", "priority=1", b, a},
			{"priority.a", "priority=5", "priority=1", a, b},
		} {
			queue, near, far := "queue://"+c.queue, d.Connect(c.near.URL()), d.Connect(c.far.URL())
			first := near.Consumer(queue + "?consumer." + c.first)
			c.far.WaitConsumers(c.queue, 1, wait.Timeout)
			second := far.Consumer(queue + "?consumer." + c.second)
			c.near.WaitConsumers(c.queue, 2, wait.Timeout)
			near.Send(queue, 20, "near{}")
			far.Send(queue, 20, "far{}")
			jms.WaitTotal(t, 40, wait.Timeout, first, second)
			if first.Count() != 40 {
				t.Errorf("%s: want 40 and 0: %s", c.queue, jms.Summary(first, second))
			}
		}
	})
}
