package joram

import (
	"fmt"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
)

func TestTheJMSConformanceTestsPassBehindALoadBalancer(t *testing.T) {
	need.Soak(t)
	conformBehind(t, broker.StartBalanced)
}

func TestTheJMSConformanceTestsPassInAGroupBehindALoadBalancer(t *testing.T) {
	need.Soak(t)
	conformBehind(t, broker.StartBalancedGroup)
}

func conformBehind(t *testing.T, start func(testing.TB, broker.Options) *broker.Broker) {
	s := prepare(t)
	o := broker.Options{Persistent: true, Protocols: []string{"amqp"}}
	t.Run("OpenWire", func(t *testing.T) {
		t.Parallel()
		conform(t, s.openWire, start(t, o).URL(), s.jar)
	})
	t.Run("AMQP", func(t *testing.T) {
		t.Parallel()
		port := start(t, o).PortOf("amqp")
		conform(t, s.amqp, fmt.Sprint("amqp://127.0.0.1:", port), s.jar)
	})
}
