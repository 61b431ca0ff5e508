package verify

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"hopwire/internal/cli/verify"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
)

// largeMesh is a full mesh with roamingClients, in which each link has a proxy of its own.
type largeMesh struct {
	*site
	links map[*node][]*proxy.Proxy // under both of their ends
}

// newLargeMesh has each broker dial the earlier ones, as hopwire init --mesh does. The brokers run
// the last release.
func newLargeMesh(t *testing.T, size int) *largeMesh {
	m := &largeMesh{site: newSite(t), links: map[*node][]*proxy.Proxy{}}
	for i := range size {
		o := broker.Options{Name: fmt.Sprint("b", i), Attributes: roaming}
		var dialled []*proxy.Proxy
		for _, peer := range m.nodes {
			link := proxy.Start(t, peer.Addr())
			dialled = append(dialled, link)
			m.links[peer] = append(m.links[peer], link)
			o.Connectors = append(o.Connectors, broker.Connector{Name: "to-" + peer.Name(),
				URI:        "static:(" + link.URL() + ")?initialReconnectDelay=100&maxReconnectDelay=500",
				Attributes: `duplex="true" routing="true"`})
		}
		m.add(o, nil)
		n := m.nodes[i]
		m.links[n] = dialled
		n.installRelease(t)
	}
	return m
}

// awaitLinks starts the brokers that are down, and waits for all links of some brokers.
func (m *largeMesh) awaitLinks(of ...*node) {
	m.recover()
	for _, n := range of {
		n.awaitBridges(m.t, len(m.nodes)-1)
	}
}

func (m *largeMesh) kill(n *node) {
	n.Kill9()
	m.awaitConfirmed(1 + rand.N(30))
}

// breakLinks breaks half of a broker's links for a while. The applications choose their brokers at
// random, so a single link would seldom be in use.
func (m *largeMesh) breakLinks(n *node, fault func(*proxy.Proxy)) {
	links := m.links[n]
	broken := rand.Perm(len(links))[:len(links)/2]
	for _, i := range broken {
		fault(links[i])
	}
	m.awaitConfirmed(30 + rand.N(120))
	for _, i := range broken {
		links[i].Heal()
	}
}

// TestTwelveBrokersKeepTheirPromisesThroughAnUpgradeAndFaults has each fault once in the middle of
// the upgrade, and then in turn until the time of the soak run is up.
func TestTwelveBrokersKeepTheirPromisesThroughAnUpgradeAndFaults(t *testing.T) {
	need.Soak(t)
	m := newLargeMesh(t, 12)
	m.options.Rate = 10
	play := func(name string, n *node, event func(*node)) {
		t.Logf("%s at %s: %s", time.Now().Format(verify.TimeFormat), n.Name(), name)
		event(n)
		m.awaitLinks(n)
		m.advance()
	}
	playFaults := func() {
		anyNode := func() *node { return m.nodes[rand.N(len(m.nodes))] }
		play("a kill", anyNode(), m.kill)
		play("cut links", anyNode(), func(n *node) { m.breakLinks(n, (*proxy.Proxy).Cut) })
		play("silent links", anyNode(), func(n *node) {
			m.breakLinks(n, func(link *proxy.Proxy) { link.Swallow(proxy.Both) })
		})
	}
	m.awaitLinks(m.nodes...)
	m.start()
	for done, i := range rand.Perm(len(m.nodes)) {
		if done == len(m.nodes)/2 {
			playFaults()
		}
		play("an upgrade", m.nodes[i], (*node).installThisTree)
	}
	for until := time.Now().Add(need.SoakTime(t)); time.Now().Before(until); {
		playFaults()
	}
	expectVerdict(t, m.finish(), verify.Passed)
}
