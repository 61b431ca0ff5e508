package mainjob

import (
	"slices"
	"strconv"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestJMSMessagesCrossABridgeInBothDirections(t *testing.T) {
	for _, other := range []broker.Kind{broker.Hopwire, broker.ActiveMQ, broker.ActiveMQ6} {
		t.Run("hopwire to "+other.String(), func(t *testing.T) { exchange(t, broker.Hopwire, other) })
		if other.Real() {
			t.Run(other.String()+" to hopwire", func(t *testing.T) { exchange(t, other, broker.Hopwire) })
		}
	}
	t.Run("activemq to activemq", func(t *testing.T) {
		need.Soak(t) // it checks only the scenario and the harness
		exchange(t, broker.ActiveMQ, broker.ActiveMQ)
	})
}

// exchange opens a duplex bridge from one broker to the other, and sends messages each way.
func exchange(t *testing.T, from, to broker.Kind) {
	need.NoRepeat(t)
	const n = 50
	o, version := broker.Options{Name: "b", Persistent: true}, jms.V5
	if from == broker.ActiveMQ6 || to == broker.ActiveMQ6 {
		o.Compat, version = 6, jms.V6
	}
	d := jms.Start(t, version)
	b := broker.Start(t, to, o)
	o.Name = "a"
	o.Connectors = []broker.Connector{{Name: "ab", URI: broker.Static(b), Attributes: `duplex="true"`}}
	onA, onB := d.Connect(broker.Start(t, from, o).URL()), d.Connect(b.URL())
	onA.Send("queue://TO.B", n, "{}")
	onB.Send("queue://TO.A", n, "{}")

	var want []string
	for i := range n {
		want = append(want, strconv.Itoa(i))
	}
	slices.Sort(want)
	for _, c := range []*jms.Consumer{onB.Consumer("queue://TO.B"), onA.Consumer("queue://TO.A")} {
		c.Wait(n, wait.Timeout)
		got := jms.Bodies(c.Received())
		slices.Sort(got)
		if !slices.Equal(got, want) {
			t.Errorf("got %v, want each of %d messages once", got, n)
		}
	}
}
