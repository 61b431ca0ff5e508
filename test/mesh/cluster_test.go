package mesh

import (
	"fmt"
	"slices"
	"testing"

	"hopwire/test/kit/must"
)

const balancing = `updateClusterClients="true" rebalanceClusterClients="true"
	updateClusterClientsOnRemove="true"`

// cluster plans brokers that each have a bridge to all others.
func cluster(t *testing.T, names ...string) (nodes []*node) {
	for _, name := range names {
		nodes = append(nodes, plan(t, name))
	}
	for i, n := range nodes {
		n.listener = balancing
		n.link(static(slices.Concat(nodes[:i], nodes[i+1:])...))
	}
	return nodes
}

func clients(t *testing.T, n int, known ...*node) (apps []*app) {
	for range n {
		apps = append(apps, dial(t, "failover:"+list(known...)+"?randomize=false&maxReconnectDelay=50"))
	}
	return apps
}

// spread waits until the clients are connected to exactly these brokers.
func spread(t *testing.T, apps []*app, nodes ...*node) {
	t.Helper()
	want := map[string]bool{}
	for _, n := range nodes {
		want[n.url] = true
	}
	until(t, fmt.Sprint(want), func() string {
		got := map[string]bool{}
		for _, a := range apps {
			got["tcp://"+a.Addr()] = true
		}
		return fmt.Sprint(got)
	})
}

func TestClientsSpreadToANewBrokerAndSurviveTheirOwn(t *testing.T) {
	a, b := plan(t, "a"), plan(t, "b")
	a.listener, b.listener = balancing, balancing
	apps := clients(t, 10, a.start())
	b.link(static(a), `duplex="true"`).start()
	spread(t, apps, a, b)
	a.stop()
	spread(t, apps, b)
}

func TestClientsFollowThreeBrokersThatLeaveAndRejoin(t *testing.T) {
	for _, i := range []int{2, 0} {
		nodes := cluster(t, "a", "b", "c")
		for _, n := range nodes {
			n.start()
		}
		apps := clients(t, 30, nodes[:2]...)
		spread(t, apps, nodes...)
		nodes[i].stop()
		spread(t, apps, slices.Concat(nodes[:i], nodes[i+1:])...)
		nodes[i].start()
		spread(t, apps, nodes...)
	}
}

func TestClientsAreNotSentToThePortsOfBridgesNorBeyondTheFilter(t *testing.T) {
	var nodes, bridgePorts []*node
	for _, name := range []string{"a", "b", "c", "other"} {
		nodes, bridgePorts = append(nodes, plan(t, name)), append(bridgePorts, plan(t, name))
	}
	for i, n := range nodes {
		n.listener = balancing + ` updateClusterFilter="a,[bc]"`
		n.ports = `<transportConnector name="bridges" uri="` + bridgePorts[i].url + `"/>`
		n.link(static(slices.Concat(bridgePorts[:i], bridgePorts[i+1:])...)).start()
	}
	apps := clients(t, 30, nodes[:2]...)
	spread(t, apps, nodes[:3]...)
	nodes[2].stop()
	spread(t, apps, nodes[:2]...)
	nodes[2].start()
	spread(t, apps, nodes[:3]...)
}

func TestClientsReturnToARestartedBrokerAndDrainIt(t *testing.T) {
	nodes := cluster(t, "a", "b")
	a, b := nodes[0], nodes[1].start()
	a.data = t.TempDir()
	// As in ActiveMQ, only consumers that return to a can get the messages that came from b.
	a.elements = `<destinationPolicy><policyMap><defaultEntry><policyEntry>
		<networkBridgeFilterFactory><defaultNetworkBridgeFilterFactory/></networkBridgeFilterFactory>
		</policyEntry></defaultEntry></policyMap></destinationPolicy>`
	first := dial(t, a.start().url)
	first.consume("queue://Q")
	dial(t, b.url).send("queue://Q", 50)
	until(t, "50", func() string { return fmt.Sprint(b.destination("queue://Q").Forwarded) })
	must.OK(t, first.Close(bound(t)))
	apps := clients(t, 30, a, b)
	spread(t, apps, a, b)
	a.stop()
	spread(t, apps, b)
	for _, x := range apps {
		x.consume("queue://Q")
	}
	spread(t, apps, a.start(), b)
	until(t, "50", func() string { return fmt.Sprint(a.destination("queue://Q").InFlight) })
}

func TestAClientKeepsItsOwnListBesideTheBrokers(t *testing.T) {
	a, b := plan(t, "a"), plan(t, "b")
	a.listener = balancing
	publisher := clients(t, 1, a.start(), b)[0]
	b.start()
	for _, n := range []*node{a, b} {
		publisher.send("queue://Q", 1)
		if d := n.destination("queue://Q"); d.Enqueued != 1 {
			t.Errorf("%s has %+v", n.name, d)
		}
		n.stop()
	}
}
