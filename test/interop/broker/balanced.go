package broker

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"
	"time"

	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// linkDelay is that of each link in each direction. Loopback alone hides most races.
const linkDelay = 5 * time.Millisecond

// StartBalanced starts a triangle of Hopwire brokers with roamingClients, behind a load balancer
// that gives each connection to the next broker. The addresses of the result are the balancer's. It
// must not be started or stopped, and a test that asks it for statistics is skipped.
func StartBalanced(t testing.TB, o Options) *Broker {
	t.Helper()
	brokers, _ := StartTriangle(t, o)
	front := behindBalancer(t, brokers[:])
	front.isBalanced = true
	return front
}

// StartBalancedGroup is StartBalanced for the members of StartRelayingGroup, which have statistics.
func StartBalancedGroup(t testing.TB, o Options) *Broker {
	t.Helper()
	return behindBalancer(t, StartRelayingGroup(t, o))
}

// StartRelayingGroup starts three members with relayClients, and waits until each takes clients.
// Their master keeps its role on a busy machine.
func StartRelayingGroup(t testing.TB, o Options) (members []*Broker) {
	t.Helper()
	var addresses []string
	for range 3 {
		addresses = append(addresses, fmt.Sprint("tcp://127.0.0.1:", FreePort(t)))
	}
	for _, address := range addresses {
		o.Member = &Member{Bind: address, Advertise: address, Members: addresses,
			Token: "the-token-of-the-group", Attributes: `relayClients="true" electionTimeout="10000"`}
		b := New(t, Hopwire, o)
		b.Launch()
		members = append(members, b)
	}
	for _, b := range members {
		b.AwaitGreeting()
	}
	return members
}

func behindBalancer(t testing.TB, brokers []*Broker) *Broker {
	balance := func(portOf func(*Broker) int) int {
		var targets []string
		for _, b := range brokers {
			targets = append(targets, fmt.Sprint("127.0.0.1:", portOf(b)))
		}
		balancer := proxy.Start(t, targets[0], targets[1:]...)
		return int(netip.MustParseAddrPort(balancer.Addr()).Port())
	}
	front := brokers[0].For(t)
	front.o.Port = balance((*Broker).Port)
	front.o.ports = slices.Clone(front.o.ports)
	for i := range front.o.Protocols {
		front.o.ports[i] = balance(func(b *Broker) int { return b.o.ports[i] })
	}
	return front
}

// StartTriangle starts three linked brokers with roamingClients. Each has a duplex bridge to the
// next, through the proxy with its index.
func StartTriangle(t testing.TB, o Options) (brokers [3]*Broker, links [3]*proxy.Proxy) {
	t.Helper()
	o.Attributes += ` roamingClients="true"`
	ports := [3]int{FreePort(t), FreePort(t), FreePort(t)}
	for i := range brokers {
		link := proxy.Start(t, fmt.Sprint("127.0.0.1:", ports[(i+1)%len(ports)]))
		link.Delay(linkDelay)
		links[i] = link
		o.Name = fmt.Sprint("b", i)
		o.Port = ports[i]
		o.Connectors = []Connector{{Name: "next", URI: "static:(" + link.URL() + ")",
			Attributes: `duplex="true"`}}
		brokers[i] = Start(t, Hopwire, o)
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
	return brokers, links
}
