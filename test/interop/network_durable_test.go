package interop

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// eachMixedWay runs a scenario with Hopwire and ActiveMQ in both roles. Either the publishers'
// broker a has the connector, or the subscribers' broker b has a duplex one. Only soak runs include
// the cases other than usual.
func eachMixedWay(t *testing.T, usual string, o broker.Connector,
	play func(t *testing.T, a, b *broker.Broker, link *proxy.Proxy)) {
	for _, p := range pairs[2:] {
		for _, way := range []string{"one-way", "duplex", "duplex back"} {
			name := p.String() + " " + way
			t.Run(name, func(t *testing.T) {
				if name != usual {
					need.Soak(t)
				}
				need.NoRepeat(t)
				kinds, names, c := []broker.Kind{p.a, p.b}, []string{"a", "b"}, o
				if way != "one-way" {
					c.Attributes += ` duplex="true"`
				}
				caller := 0
				if way == "duplex back" {
					caller = 1
				}
				var both [2]*broker.Broker
				both[1-caller] = broker.Start(t, kinds[1-caller],
					broker.Options{Name: names[1-caller], Persistent: true})
				link := proxy.Start(t, both[1-caller].Addr())
				c.Name, c.URI = "nc", "static:("+link.URL()+")?useExponentialBackOff=false"
				both[caller] = broker.Start(t, kinds[caller], broker.Options{Name: names[caller],
					Persistent: true, Connectors: []broker.Connector{c}})
				play(t, both[0], both[1], link)
			})
		}
	}
}

func subscriberAt(t *testing.T, d *jms.Driver, b *broker.Broker) *jms.Session {
	t.Helper()
	conn, err := d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: "till"})
	must.OK(t, err)
	return conn.Session(jms.Auto)
}

func durableOf(s *jms.Session, topic string) *jms.Consumer {
	return s.Consumer(jms.ConsumerOptions{Dest: "topic://" + topic, Durable: topic})
}

func waitSubscribed(t *testing.T, b *broker.Broker, topic string, n int) {
	t.Helper()
	wait.For(t, wait.Timeout, fmt.Sprint(n, " subscriptions of ", topic), func() (string, bool) {
		s := b.Topic(topic)
		return fmt.Sprintf("%+v", s), s.Consumers == n
	})
}

func TestWhatIsPublishedDuringACutReachesADurableSubscriberAfterAKill(t *testing.T) {
	t.Parallel()
	eachMixedWay(t, "hopwire to activemq one-way", broker.Connector{},
		func(t *testing.T, a, b *broker.Broker, link *proxy.Proxy) {
			d := jms.Start(t, jms.V5)
			s := subscriberAt(t, d, b)
			c := durableOf(s, "T")
			waitSubscribed(t, a, "T", 1)
			must.OK(t, c.Close())
			link.Cut()
			d.Connect(a.URL()).Send("topic://T", 3, "m{}")
			a.Kill9()
			a.Restart()
			link.Heal()
			wait.For(t, wait.Timeout, "all at b while the subscriber is away", func() (string, bool) {
				s := b.Topic("T")
				return fmt.Sprintf("%+v", s), s.Enqueued >= 3
			})
			c = durableOf(s, "T")
			d.Connect(a.URL()).Send("topic://T", 1, "last")
			want := []string{"m0", "m1", "m2", "last"}
			if got := jms.Bodies(c.Wait(4, wait.Timeout)); !slices.Equal(got, want) {
				t.Errorf("got %v, want %v", got, want)
			}
			must.OK(t, c.Close())
			must.OK(t, s.Unsubscribe("T"))
			waitSubscribed(t, a, "T", 0)
		})
}

func TestSubscribersThatCameAndWentDuringACutAreSynced(t *testing.T) {
	t.Parallel()
	eachMixedWay(t, "activemq to hopwire duplex", broker.Connector{
		Attributes: `syncDurableSubs="true"`,
		Elements: `<dynamicallyIncludedDestinations><topic physicalName="T.&gt;"/>` +
			`<topic physicalName="F?forceDurable=true"/></dynamicallyIncludedDestinations>`,
	}, func(t *testing.T, a, b *broker.Broker, link *proxy.Proxy) {
		d := jms.Start(t, jms.V5)
		s := subscriberAt(t, d, b)
		old, plain := durableOf(s, "T.old"), s.Consumer(jms.ConsumerOptions{Dest: "topic://F"})
		waitSubscribed(t, a, "T.old", 1)
		waitSubscribed(t, a, "F", 1)
		link.Cut()
		must.OK(t, old.Close())
		must.OK(t, s.Unsubscribe("T.old"))
		must.OK(t, durableOf(s, "T.new").Close())
		a.Stop() // ActiveMQ only manages network durable subscriptions that existed at its start
		a.Restart()
		publisher := d.Connect(a.URL())
		publisher.Send("topic://F", 3, "m{}")
		link.Heal()
		plain.Wait(3, wait.Timeout)
		waitSubscribed(t, a, "T.new", 1)
		waitSubscribed(t, a, "T.old", 0)
		publisher.Send("topic://T.new", 1, "m")
		durableOf(s, "T.new").Wait(1, wait.Timeout)
	})
}

func TestALongListOfSubscribersIsSynced(t *testing.T) {
	t.Parallel()
	eachMixedWay(t, "", broker.Connector{Attributes: `syncDurableSubs="true"`,
		Elements: `<dynamicallyIncludedDestinations><topic physicalName="T"/>` +
			`</dynamicallyIncludedDestinations>`,
	}, func(t *testing.T, a, b *broker.Broker, link *proxy.Proxy) {
		link.Cut()
		const each = 100
		for _, at := range []*broker.Broker{a, b} {
			s := subscriberAt(t, jms.Start(t, jms.V5), at)
			for n := range each {
				must.OK(t, s.Consumer(jms.ConsumerOptions{Dest: "topic://T",
					Durable: fmt.Sprint(strings.Repeat(at.Name(), 1000), n)}).Close())
			}
		}
		link.Heal()
		waitSubscribed(t, a, "T", each+1) // its own offline subscribers, and the bridge
	})
}

func TestAProxyForAProxyOfActiveMQEndsWithIt(t *testing.T) {
	need.Soak(t)
	t.Parallel()
	for _, k := range []broker.Kind{broker.ActiveMQ, broker.ActiveMQ6} {
		t.Run(k.String(), func(t *testing.T) {
			to := func(name string, peer *broker.Broker) broker.Options {
				return broker.Options{Name: name, Persistent: true, Connectors: []broker.Connector{
					{Name: "of_" + name, URI: broker.Static(peer), Attributes: `networkTTL="3"`}}}
			}
			c := broker.Start(t, broker.Hopwire, broker.Options{Name: "c"})
			a := broker.Start(t, broker.Hopwire, to("a", broker.Start(t, k, to("b", c))))
			d := jms.Start(t, jms.V5)
			s := subscriberAt(t, d, c)
			far := durableOf(s, "T")
			waitSubscribed(t, a, "T", 1)
			d.Connect(a.URL()).Send("topic://T", 3, "m{}")
			far.Wait(3, wait.Timeout)
			must.OK(t, far.Close())
			must.OK(t, s.Unsubscribe("T"))
			waitSubscribed(t, a, "T", 0)
		})
	}
}
