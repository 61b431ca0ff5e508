package interop

import (
	"fmt"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// TestRoutesEndAtActiveMQ uses a line of duplex bridges without TTLs, a=b=c=x, where x is ActiveMQ.
func TestRoutesEndAtActiveMQ(t *testing.T) {
	t.Parallel()
	for _, kind := range []broker.Kind{broker.ActiveMQ, broker.ActiveMQ6} {
		t.Run(fmt.Sprint(kind), func(t *testing.T) {
			if kind == broker.ActiveMQ6 {
				need.Soak(t)
			}
			need.NoRepeat(t)
			before := func(name string, next *broker.Broker) *broker.Broker {
				return broker.Start(t, broker.Hopwire, broker.Options{Name: name, Persistent: true,
					Connectors: []broker.Connector{{Name: name, URI: broker.Static(next) + quick,
						Attributes: `duplex="true" conduitWeight="consumers"`}}})
			}
			x := broker.Start(t, kind, broker.Options{Name: "x"})
			c := before("c", x)
			a := before("a", before("b", c))
			d := jms.Start(t, jms.V5)
			atA, atC, atX := d.Connect(a.URL()), d.Connect(c.URL()), d.Connect(x.URL())
			far := []*jms.Consumer{atX.Consumer("queue://Q"), atX.Consumer("queue://Q")}
			atX.Consumer("queue://TOLD") // a marker: c learns of it after both consumers of Q
			c.WaitConsumers("TOLD", 1, wait.Timeout)
			near := atC.Consumer("queue://Q")
			a.WaitConsumers("Q", 1, wait.Timeout)

			atC.Send("queue://Q", 30, "c{}")
			for _, s := range append(far, near) {
				s.Wait(10, wait.Timeout)
			}
			atA.Send("queue://Q", 30, "a{}") // these have used up the one hop allowed toward x
			near.Wait(40, wait.Timeout)
		})
	}
}
