package mesh

import (
	"fmt"
	"strings"
	"testing"

	"hopwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
)

// group starts brokers that find each other by multicast.
func group(t *testing.T, size int, attributes ...string) (nodes []*node) {
	uri := need.MulticastURI(t)
	for i := range size {
		n := plan(t, fmt.Sprint("b", i)).link(uri, attributes...)
		n.listener = `discoveryUri="` + uri + `"`
		nodes = append(nodes, n.start())
	}
	return nodes
}

func meshed(nodes []*node) {
	for _, n := range nodes {
		want := []string{hopwire.Discovering}
		for _, other := range nodes {
			if other != n {
				want = append(want, other.name)
			}
		}
		n.shows(want...)
	}
}

func TestThreeBrokersByMulticastGiveEachSubscriberAllOnce(t *testing.T) {
	const topic = "topic://T"
	nodes := group(t, 3, `networkTTL="1"`) // otherwise the awaited demand may be a temporary detour
	meshed(nodes)
	var takes []func()
	for _, n := range nodes {
		take := dial(t, n.url).consume(topic)
		takes = append(takes, func() { take(150) })
	}
	for _, n := range nodes {
		n.demanded(topic, 2)
		dial(t, n.url).send(topic, 50)
	}
	for i, n := range nodes {
		takes[i]()
		if d := n.destination(topic); d.Enqueued != 150 || strings.Contains(n.log.String(), "SELF") {
			t.Errorf("%s has %+v and says\n%s", n.name, d, n.log.String())
		}
	}
}

func TestManyBrokersByMulticastLeaveAndComeBack(t *testing.T) {
	half := 3
	if need.Soaks() {
		half = 10
	}
	nodes := group(t, 2*half)
	meshed(nodes)
	for _, n := range nodes[half:] {
		n.stop()
	}
	meshed(nodes[:half])
	for _, n := range nodes[half:] {
		n.start()
	}
	meshed(nodes)
}

func TestDuplexConnectorsThatFindEachOtherWorkAndAreReported(t *testing.T) {
	nodes := group(t, 2, `duplex="true"`)
	nodes[0].shows(hopwire.Discovering, "b1", "b1")
	nodes[0].logs("DUPLEX_MIRROR")
	crosses(t, nodes[0].url, nodes[1].url)
}

func TestAConnectorThatFindsNobodyExplainsIt(t *testing.T) {
	a := plan(t, "a").link("multicast://default?interface=203.0.113.9")
	a.listener = `discoveryUri="multicast://default?interface=203.0.113.9"`
	a.start().logs("connector=NC reason=DISCOVERY_FAILED")
	a.logs("cannot be announced")
	dial(t, a.url).send("queue://Q", 1)
	x, err := a.Explain(t.Context(), "Q", "")
	must.OK(t, err)
	if len(x.Ways) != 1 || !strings.Contains(x.Ways[0].Error, "no network interface") {
		t.Errorf("the ways are %+v", x.Ways)
	}
}

func TestADiscoveredBridgeComesBackAfterAFrozenLink(t *testing.T) {
	uri := need.MulticastURI(t)
	b := plan(t, "b")
	link := proxy.Start(t, strings.TrimPrefix(b.url, "tcp://"))
	port := func(url string) string { return url[strings.LastIndex(url, ":")+1:] }
	b.listener = `discoveryUri="` + uri + `"`
	b.policy = `<publishedAddressPolicy><publishedAddressPolicy portMapping="` + port(b.url) + "=" +
		port(link.URL()) + `"/></publishedAddressPolicy>`
	b.start()
	a := plan(t, "a").link(uri + "&amp;discovered.wireFormat.maxInactivityDuration=500" +
		"&amp;discovered.wireFormat.maxInactivityDurationInitalDelay=0").start()
	for range 2 {
		a.shows(hopwire.Discovering, "b")
		link.Stall(proxy.Up | proxy.Down)
		a.shows(hopwire.Discovering, "down")
		link.Heal()
	}
	crosses(t, a.url, b.url)
}

func TestAConnectorByDNSStopsAndStarts(t *testing.T) {
	b := plan(t, "b").start()
	a := plan(t, "a").link(strings.Replace(b.url, "tcp://127.0.0.1", "dns://localhost", 1)).start()
	for range 2 {
		crosses(t, a.url, b.url)
		must.OK(t, a.StopConnector(t.Context(), "NC"))
		a.shows("STOPPED")
		must.OK(t, a.StartConnector(t.Context(), "NC"))
	}
}
