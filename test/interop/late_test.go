package interop

import (
	"fmt"
	"slices"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

func TestASpokesBacklogReachesTheSubscribersThatCameDuringItsOutage(t *testing.T) {
	t.Parallel()
	hub := broker.Start(t, broker.Hopwire, broker.Options{Name: "hub", Persistent: true})
	spoke := func(name, url string) *broker.Broker {
		return broker.Start(t, broker.Hopwire, broker.Options{Name: name, Persistent: true,
			Connectors: []broker.Connector{{Name: name, URI: "static:(" + url + ")" + quick,
				Attributes: `duplex="true"`}}})
	}
	link := proxy.Start(t, hub.Addr())
	a, b, p := spoke("a", hub.URL()), spoke("b", hub.URL()), spoke("p", link.URL())
	d := jms.Start(t, jms.V5)
	atA, publisher := durableOf(subscriberAt(t, d, a), "T"), d.Connect(p.URL())
	waitSubscribed(t, p, "T", 2) // the route to a, and the network durable subscription
	publisher.Send("topic://T", 1, "first")
	atA.Wait(1, wait.Timeout)

	link.Cut()
	atHub, atB := durableOf(subscriberAt(t, d, hub), "T"), durableOf(subscriberAt(t, d, b), "T")
	waitSubscribed(t, hub, "T", 3)
	publisher.Send("topic://T", 20, "m{}")
	link.Heal()
	atA.Wait(21, wait.Timeout)
	publisher.Send("topic://T", 1, "last")

	var want []string
	for i := range 20 {
		want = append(want, fmt.Sprint("m", i))
	}
	want = append(want, "last")
	for name, c := range map[string]*jms.Consumer{"hub": atHub, "b": atB} {
		if got := jms.Bodies(c.Wait(len(want), wait.Timeout)); !slices.Equal(got, want) {
			t.Errorf("the subscriber on %s got %v, want %v", name, got, want)
		}
	}
}
