package interop

import (
	"fmt"
	"html"
	"os"
	"path/filepath"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/openwire"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

const balancing = `updateClusterClients="true" rebalanceClusterClients="true"` +
	` updateClusterClientsOnRemove="true"`

// onePair runs a scenario with the usual pair of brokers, and with all pairs in soak runs.
func onePair(t *testing.T, usual pair, play func(t *testing.T, p pair)) {
	t.Helper()
	pairSubtests(t, func(t *testing.T, p pair) {
		if p != usual {
			need.Soak(t)
		}
		need.NoRepeat(t)
		play(t, p)
	})
}

func TestBrokersAndClientsFindEachOtherByMulticast(t *testing.T) {
	need.Soak(t) // need.Multicast cannot predict how Java treats the interfaces and host names
	eachPair(t, func(t *testing.T, p pair) {
		uri := need.MulticastURI(t)
		o := broker.Options{Name: "a", Listener: `discoveryUri="` + uri + `"`,
			Connectors: []broker.Connector{{Name: "lan", URI: uri}}}
		a := broker.Start(t, p.a, o)
		d := jms.Start(t, jms.V5)
		found := d.Connect("discovery:(" + html.UnescapeString(uri) + ")")
		o.Name = "b"
		atB := d.Connect(broker.Start(t, p.b, o).URL())
		found.Send("queue://THERE", 10, "{}")
		atB.Send("queue://BACK", 10, "{}")
		there := atB.Consumer("queue://THERE")
		there.Wait(10, wait.Timeout)
		d.Connect(a.URL()).Consumer("queue://BACK").Wait(10, wait.Timeout)
		a.Stop()
		found.Send("queue://THERE", 1, "last")
		there.Wait(11, wait.Timeout)
	})
}

// located is a Java or Go client that can name its current broker.
type located interface{ BrokerName() string }

// spreadOver waits until each broker has at least 70 % of an equal share of the clients.
func spreadOver(t *testing.T, clients []located, brokers ...string) {
	t.Helper()
	spreadAtLeast(t, 70, clients, brokers...)
}

// spreadAtLeast waits until each broker has at least one client and percent of an equal share.
func spreadAtLeast(t *testing.T, percent int, clients []located, brokers ...string) {
	t.Helper()
	wait.For(t, wait.Timeout, fmt.Sprint("clients at ", brokers), func() (string, bool) {
		at := map[string]int{}
		for _, c := range clients {
			at[c.BrokerName()]++
		}
		even := len(at) == len(brokers)
		for _, name := range brokers {
			even = even && at[name] > 0 && at[name]*100 >= percent*len(clients)/len(brokers)
		}
		return fmt.Sprint(at), even
	})
}

func TestFailoverClientsFollowTheCluster(t *testing.T) {
	need.Soak(t)
	eachPair(t, func(t *testing.T, p pair) {
		a := broker.Start(t, p.a, broker.Options{Name: "a", Listener: balancing,
			Transport: "maximumConnections=99"})
		d, uri := jms.Start(t, jms.V5), "failover:("+a.URL()+")?randomize=false"
		var all []located
		for range 20 {
			all = append(all, d.Connect(uri))
		}
		for range 10 {
			c, err := client.Dial(t.Context(), uri)
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = c.Close(t.Context()) })
			all = append(all, c)
		}
		broker.Start(t, p.b, broker.Options{Name: "b", Listener: balancing,
			Connectors: []broker.Connector{{Name: "ba", Attributes: `duplex="true"`,
				URI: broker.Static(a) + "?useExponentialBackOff=false"}}})
		spreadOver(t, all[:20], "a", "b")
		spreadOver(t, all[20:], "a", "b")
		a.Stop()
		spreadOver(t, all, "b")
		a.Restart()
		spreadOver(t, all, "a", "b")
	})
}

// informing starts two linked Hopwire brokers. updates holds attributes of their listeners.
func informing(t *testing.T, updates string) (a, b *broker.Broker) {
	b = broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Listener: updates})
	a = broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Listener: updates,
		Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b), Attributes: `duplex="true"`}}})
	wait.For(t, wait.Timeout, "the bridge",
		func() (string, bool) { return a.Log(5), a.LogHas("RUNNING") })
	return a, b
}

func TestAClientLearnsOfASecondBrokerFromTheFirstOrFromAFile(t *testing.T) {
	a, b := informing(t, `updateClusterClients="true"`)
	file := filepath.Join(t.TempDir(), "brokers")
	write := func(list string) {
		if err := os.WriteFile(file, []byte(list), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(a.URL())
	d := jms.Start(t, jms.V5)
	conns := []*jms.Conn{d.Connect("failover:(" + a.URL() + ")"),
		d.Connect("failover:()?updateURIsURL=file://" + file)}
	write(a.URL() + "," + b.URL())
	a.Stop()
	for _, c := range conns {
		c.Send("queue://Q", 1, "m")
	}
	conns[0].Consumer("queue://Q").Wait(2, wait.Timeout)
}

func TestJavaClientsFollowThreeBrokersInEachVariant(t *testing.T) {
	need.Soak(t)
	for name, v := range map[string]struct{ client, transport, listener, connector string }{
		"backup":            {client: "?backup=true&backupPoolSize=2&useExponentialBackOff=false"},
		"closeAsync":        {transport: "transport.closeAsync=false"},
		"filter":            {listener: ` updateClusterFilter="a,[bc]"`},
		"destinationFilter": {connector: `destinationFilter="Queue.TEST.FOO.&gt;"`},
	} {
		t.Run(name, func(t *testing.T) {
			var three []*broker.Broker
			for _, name := range []string{"a", "b", "c"} {
				o := broker.Options{Name: name, Listener: balancing + v.listener, Transport: v.transport}
				if three != nil {
					o.Connectors = []broker.Connector{{Name: name, URI: broker.Static(three...),
						Attributes: `duplex="true" ` + v.connector}}
				}
				three = append(three, broker.Start(t, broker.Hopwire, o))
			}
			d := jms.Start(t, jms.V5)
			var all []located
			for range 30 {
				all = append(all, d.Connect("failover:("+three[0].URL()+","+three[1].URL()+")"+v.client))
			}
			spreadAtLeast(t, 0, all, "a", "b", "c")
			three[2].Stop()
			spreadAtLeast(t, 0, all, "a", "b")
			three[2].Restart()
			spreadAtLeast(t, 0, all, "a", "b", "c")
		})
	}
}

func TestClientsGoBackToTheBrokerTheyPrefer(t *testing.T) {
	need.Soak(t)
	for _, variant := range []string{"plain", "priorityURIs", "three", "updates"} {
		t.Run(variant, func(t *testing.T) {
			a, b := informing(t, fmt.Sprintf(`updateClusterClients="%t"`, variant == "updates"))
			list, option := a.URL()+","+b.URL(), ""
			switch variant {
			case "priorityURIs":
				option, a, b = "&priorityURIs="+b.URL(), b, a
			case "three":
				list += "," + broker.Start(t, broker.Hopwire, broker.Options{Name: "c"}).URL()
			}
			d := jms.Start(t, jms.V5)
			var all []*jms.Conn
			for range 5 {
				c := d.Connect("failover:(" + list + ")?randomize=false" +
					"&priorityBackup=true&initialReconnectDelay=200&useExponentialBackOff=false" + option)
				c.Consumer("queue://Q")
				if variant != "priorityURIs" { // in that variant the client reaches a as a backup
					spreadOver(t, []located{c}, a.Name())
				}
				all = append(all, c)
			}
			// A client that switches to a backup connection may miss its BrokerInfo, so count the consumers
			// at the brokers instead.
			home := func() {
				a.WaitConsumers("Q", len(all), wait.Timeout)
				b.WaitConsumers("Q", 1, wait.Timeout) // the bridge
			}
			home()
			for range 3 {
				a.Stop()
				for _, c := range all {
					c.Send("queue://elsewhere", 1, "m")
				}
				a.Restart()
				home()
				b.Stop()
				b.Restart()
				home()
			}
		})
	}
}

func TestAFanoutClientSendsToAllBrokers(t *testing.T) {
	need.Soak(t)
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a"})
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Persistent: true})
	d := jms.StartOwn(t, jms.V5)
	s := d.Connect("fanout:(" + broker.Static(a, b) + ")?fanOutQueues=true").Session(jms.Auto)
	s.Send(jms.SendOptions{Dest: "queue://Q"})
	b.Stop()
	sent := make(chan error, 1)
	go func() {
		_, err := s.TrySend(jms.SendOptions{Dest: "queue://Q"})
		sent <- err
	}()
	select {
	case err := <-sent:
		t.Fatalf("the send did not wait for the second broker: %v", err)
	case <-time.After(3 * time.Second):
	}
	b.Restart()
	must.OK(t, <-sent)
	for _, x := range []*broker.Broker{a, b} {
		d.Connect(x.URL()).Consumer("queue://Q").Wait(2, wait.Timeout)
	}
}

// No broker sends reconnectTo on its own, so the proxy injects it.
func TestAJavaClientThatIsToldToReconnectGoesOnWithWhatItHad(t *testing.T) {
	need.Soak(t)
	link := proxy.Start(t, broker.Start(t, broker.Hopwire, broker.Options{}).Addr())
	conn := jms.Start(t, jms.V5).Connect("failover:(" + link.URL() + ")?randomize=false")
	c := conn.Consumer("queue://Q")
	frame, err := openwire.NewEncoder(openwire.Format{Version: openwire.MaxVersion}).Append(nil,
		&openwire.ConnectionControl{ReconnectTo: "tcp://localhost" + link.Addr()[len("127.0.0.1"):]})
	must.OK(t, err)
	link.Say(frame)
	wait.For(t, wait.Timeout, "a new socket",
		func() (string, bool) { return "", link.Connections() > 1 })
	conn.Send("queue://Q", 1, "m")
	c.Wait(1, wait.Timeout)
}
