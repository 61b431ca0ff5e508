package upgrade

import (
	"fmt"
	"slices"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// The triangle g, h and k has a on g, and b on h. Messages from b wait on g for the link to a,
// while each broker is upgraded and then goes back to the last release.
func TestDurableBacklogsUnderATTLSurviveARollingUpgradeAndTheWayBack(t *testing.T) {
	need.Soak(t)
	t.Parallel()
	start := func(name string, peerURLs ...string) *broker.Broker {
		o := broker.Options{Name: name, Persistent: true}
		for i, url := range peerURLs {
			o.Connectors = append(o.Connectors, broker.Connector{Name: fmt.Sprint(name, i),
				URI:        "static:(" + url + ")?maxReconnectDelay=1000",
				Attributes: `duplex="true" networkTTL="3"`})
		}
		b := broker.New(t, broker.Hopwire, o)
		installRelease(t, b)
		b.Restart()
		return b
	}
	g := start("g")
	link := proxy.Start(t, g.Addr())
	h := start("h", g.URL())
	a, b := start("a", link.URL()), start("b", h.URL())
	d := jms.Start(t, jms.V5)
	subscribe := func() (*jms.Conn, *jms.Consumer) {
		c := must.Get(d.Dial(jms.ConnectOptions{URL: a.URL(), ClientID: "a"}))(t)
		must.OK(t, c.Start())
		return c, c.Session(jms.Auto).Consumer(jms.ConsumerOptions{Dest: "topic://T", Durable: "s"})
	}
	atA, _ := subscribe()
	atA.Consumer("queue://TOLD") // a marker: b learns of it after the subscription
	b.WaitConsumers("TOLD", 1, wait.Timeout)
	k := start("k", g.URL(), h.URL())
	must.OK(t, atA.Close())
	link.Cut()

	var want []string
	publish := func() {
		c := d.Connect(b.URL())
		for range 5 {
			want = append(want, fmt.Sprint("m", len(want)))
			c.Send("topic://T", 1, want[len(want)-1])
		}
		must.OK(t, c.Close())
	}
	all := []*broker.Broker{h, g, b, k, a}
	for _, x := range all {
		publish()
		installThisTree(x)
		x.Restart()
	}
	for _, x := range all {
		publish()
		x.Stop()
		installRelease(t, x)
		x.Restart()
	}
	publish()
	link.Heal()

	_, s := subscribe()
	got := jms.Bodies(s.Wait(len(want), wait.Timeout))
	slices.Sort(got)
	slices.Sort(want)
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
