package protocols

import (
	"slices"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

func TestEachProtocolAndABridgeWorkThroughTheSlavesOfAGroup(t *testing.T) {
	need.Slow(t)
	const jms = "?transport.transformer=jms"
	members := broker.StartRelayingGroup(t, broker.Options{Name: "group",
		Protocols: []string{"stomp", "mqtt", "amqp" + jms, "ws" + jms, "auto" + jms}})
	master := must.Get(membership.View(t.Context(), members[0]))(t).Master
	slaves := slices.DeleteFunc(members, func(b *broker.Broker) bool { return b.Member() == master })
	edge := site{broker.Start(t, broker.Hopwire, broker.Options{Name: "edge", Persistent: true,
		Protocols: []string{"auto" + jms}, Connectors: []broker.Connector{
			{Name: "up", URI: broker.Static(slaves[0]), Attributes: `duplex="true"`}}}), "auto"}
	for _, r := range []route{
		{site{slaves[0], ""}, site{slaves[1], "ws"}},
		{site{slaves[1], "ws"}, edge},
		{edge, site{slaves[1], "auto"}},
	} {
		r.subscribe(t)
		r.send(t)
		r.receive(t)
	}
}
