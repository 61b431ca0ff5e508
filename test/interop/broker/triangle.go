package broker

import (
	"testing"
	"time"

	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// StartRoamingTriangle starts the Hopwire brokers a, b and c with roamingClients, and waits for
// their links. Each link has the delay in each direction.
func StartRoamingTriangle(t *testing.T, o Options, delay time.Duration) (brokers []*Broker) {
	t.Helper()
	o.Attributes += ` roamingClients="true"`
	for _, name := range []string{"a", "b", "c"} {
		o.Name = name
		o.Connectors = nil
		for _, peer := range brokers {
			link := proxy.Start(t, peer.Addr())
			link.Delay(delay)
			o.Connectors = append(o.Connectors, Connector{Name: "to-" + peer.Name(),
				URI: "static:(" + link.URL() + ")", Attributes: `duplex="true"`})
		}
		b := Start(t, Hopwire, o)
		for _, peer := range brokers {
			wait.For(t, wait.Timeout, "a link to "+peer.Name(), func() (string, bool) {
				return b.Log(2 << 10), b.LogHas("peer="+peer.Name(), "state=RUNNING") &&
					peer.LogHas("peer="+name, "state=RUNNING")
			})
		}
		brokers = append(brokers, b)
	}
	return brokers
}
