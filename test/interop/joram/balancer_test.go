package joram

import (
	"fmt"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/need"
	"hopwire/test/proxy"
	"hopwire/test/wait"
)

// linkDelay is that of each link in each direction. Loopback alone hides most races.
const linkDelay = 5 * time.Millisecond

// startTriangle starts three linked brokers with roamingClients.
func startTriangle(t *testing.T) (brokers [3]*broker.Broker) {
	ports := [3]int{broker.FreePort(t), broker.FreePort(t), broker.FreePort(t)}
	for i := range brokers {
		link := proxy.Start(t, fmt.Sprint("127.0.0.1:", ports[(i+1)%len(ports)]))
		link.Delay(linkDelay)
		brokers[i] = broker.Start(t, broker.Hopwire, broker.Options{Name: fmt.Sprint("b", i),
			Port: ports[i], Persistent: true, Attributes: `roamingClients="true"`,
			Protocols: []string{"amqp"},
			Connectors: []broker.Connector{{Name: "next", URI: "static:(" + link.URL() + ")",
				Attributes: `duplex="true"`}}})
	}
	for _, b := range brokers {
		for _, peer := range brokers {
			if peer != b {
				wait.For(t, wait.Timeout, b.Name()+" linked to "+peer.Name(), func() (string, bool) {
					return b.Log(2 << 10), b.LogHas("peer="+peer.Name(), "state=RUNNING")
				})
			}
		}
	}
	return brokers
}

func TestTheJMSConformanceTestsPassBehindALoadBalancer(t *testing.T) {
	need.Soak(t)
	s := prepare(t)
	t.Run("OpenWire", func(t *testing.T) {
		t.Parallel()
		b := startTriangle(t)
		balancer := proxy.Start(t, b[0].Addr(), b[1].Addr(), b[2].Addr())
		conform(t, s.openWire, balancer.URL(), s.jar)
	})
	t.Run("AMQP", func(t *testing.T) {
		t.Parallel()
		var addrs []string
		for _, b := range startTriangle(t) {
			addrs = append(addrs, fmt.Sprint("127.0.0.1:", b.PortOf("amqp")))
		}
		conform(t, s.amqp, "amqp://"+proxy.Start(t, addrs[0], addrs[1:]...).Addr(), s.jar)
	})
}
