package interop

import (
	"fmt"
	"slices"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestConsumersBehindVirtualDestinationsAreDemand(t *testing.T) {
	t.Parallel()
	pairSubtests(t, func(t *testing.T, p pair) {
		for _, w := range []way{oneWay, duplexB} {
			t.Run(w.String(), func(t *testing.T) {
				if p.a == p.b || p.newer() || w != oneWay {
					need.Soak(t)
				}
				need.NoRepeat(t)
				virtualDemand(t, p, w)
			})
		}
	})
}

func virtualDemand(t *testing.T, p pair, w way) {
	oa, ob := broker.Options{Name: "a"}, broker.Options{Name: "b",
		Attributes: `useVirtualDestSubs="true" useVirtualDestSubsOnCreation="true"`,
		Elements: `<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
			<virtualTopic name="VirtualTopic.>"/>
			<compositeTopic name="T"><forwardTo><topic physicalName="U"/></forwardTo></compositeTopic>
			</virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>`}
	a, b := joined(t, p, w, oa, ob, broker.Connector{Name: "link",
		Attributes: `useVirtualDestSubs="true"`,
		Elements: `<dynamicallyIncludedDestinations><topic physicalName="T"/>
			<topic physicalName="VirtualTopic.>"/></dynamicallyIncludedDestinations>`})
	demand := func(topic string, some bool) {
		t.Helper()
		wait.For(t, wait.Timeout, "demand for "+topic, func() (string, bool) {
			s := a.Topic(topic)
			return fmt.Sprintf("%+v", s), s.Consumers > 0 == some
		})
	}
	gets := func(c *jms.Consumer, want ...string) {
		t.Helper()
		if got := jms.Bodies(c.Wait(len(want), wait.Timeout)); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	d := jms.Start(t, jms.V5)
	onA, onB := d.Connect(a.URL()), d.Connect(b.URL())

	const group = "Consumer.G.VirtualTopic.V"
	onB.Send("queue://"+group, 1, "made")
	demand("VirtualTopic.V", true)
	onA.Send("topic://VirtualTopic.V", 2, "v{}")
	gets(onB.Consumer("queue://"+group), "made", "v0", "v1")
	b.WaitDrained(group, 3, wait.Timeout)

	c := onB.Consumer("topic://U")
	demand("T", true)
	onA.Send("topic://T", 2, "t{}")
	gets(c, "t0", "t1")
	must.OK(t, c.Close())
	demand("T", false)
}

// ActiveMQ 5.17 cannot create the queue "Consumer.typo.", and its bridge would fail on the demand.
func TestAMistypedVirtualTopicQueueDoesNotBreakTheBridgeOfActiveMQ(t *testing.T) {
	t.Parallel()
	const rule = `<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
		<virtualTopic name="&gt;" prefix="Consumer.*."/>
		</virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>`
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Elements: rule})
	d := jms.Start(t, jms.V5)
	onB := d.Connect(b.URL())
	onB.Consumer("queue://Consumer.typo.")
	onB.Consumer("queue://Consumer.other.,composite")
	plain := onB.Consumer("queue://plain")
	a := broker.Start(t, broker.ActiveMQ, broker.Options{Name: "a", Elements: rule,
		Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b)}}})
	a.WaitConsumers("composite", 1, wait.Timeout)
	d.Connect(a.URL()).Send("queue://plain", 5, "m{}")
	plain.Wait(5, wait.Timeout)
	if !b.LogHas("WARN", "not advertised", "Consumer.typo.") || b.LogHas("bridge disconnected") {
		t.Errorf("want a warning, and a bridge that stays:\n%s", b.Log(4<<10))
	}
}
