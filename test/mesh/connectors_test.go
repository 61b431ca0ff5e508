package mesh

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"hopwire"
	"hopwire/client"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

func TestAStoppedConnectorHoldsMessages(t *testing.T) {
	b := plan(t, "b").start()
	a := plan(t, "a").link(static(b), `autoStart="false"`).start()
	take := dial(t, b.url).consume("queue://Q")
	for range 2 {
		a.shows("STOPPED")
		dial(t, a.url).send("queue://Q", 1)
		if d := a.destination("queue://Q"); d.Size != 1 || d.Networks != 0 {
			t.Errorf("while it is stopped: %+v", d)
		}
		must.OK(t, a.StartConnector(t.Context(), "NC"))
		take(1)
		a.shows("b")
		must.OK(t, a.StopConnector(t.Context(), "NC"))
	}
}

func TestConnectorsComeAndGoWhileOthersRun(t *testing.T) {
	b, c := plan(t, "b").start(), plan(t, "c").start()
	a := plan(t, "a").link(static(c)).start()
	for _, name := range []string{"NC1", "NC2"} {
		_, err := a.AddConnector(t.Context(), element(static(b), `name="`+name+`"`))
		must.OK(t, err)
		crosses(t, a.url, b.url)
		must.OK(t, a.RemoveConnector(t.Context(), name))
		a.shows("c")
		if a.StartConnector(t.Context(), name) == nil {
			t.Errorf("%s is still known", name)
		}
	}
	if n := strings.Count(c.log.String(), "inbound bridge connected"); n != 1 {
		t.Errorf("the other connector has connected %d times", n)
	}
}

func TestAnInvalidConnectorIsRefusedWithItsReason(t *testing.T) {
	a := plan(t, "a").link(static(plan(t, "b"))).start()
	for text, want := range map[string]string{
		element("static:(tcp://h:1)"):          "already has a network connector NC",
		element("static:(vm://a)"):             "bridges over vm are not supported",
		element("http://h:1/registry"):         "http is not supported",
		element("zeroconf://g"):                "zeroconf is not supported",
		element("dns://h?backOffMultiplier=0"): "backOffMultiplier must be at least 1",
		"":                                     "found 0",

		element(strings.Repeat("static:(", 6) + "tcp://h:1))))))"): "more than 5 deep",
	} {
		if _, err := a.AddConnector(t.Context(), text); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", text, err, want)
		}
	}
	a.shows("down")
}

func TestOneBridgeFollowsWhicheverAddressAnswers(t *testing.T) {
	for _, form := range []string{"static:(failover:%s?maxReconnectAttempts=0)", "masterslave:%s"} {
		x, y := plan(t, "Pair"), plan(t, "Pair")
		x.data = t.TempDir()
		y.data = x.data
		b := plan(t, "b").link(fmt.Sprintf(form, list(x, y)) + quickly).start()
		for _, master := range []*node{x, x, y, x, y} {
			crosses(t, b.url, master.start().url)
			if all := b.Bridges(); len(all) != 1 || all[0].URI != master.url {
				t.Errorf("%s: the bridges to %s are %+v", form, master.url, all)
			}
			master.stop()
		}
	}
}

func TestTheLongestTimeoutAndAColonInANameDoNoHarm(t *testing.T) {
	b := plan(t, "BrokerB").start()
	a := plan(t, "BrokerA:Colon").link("static:(" + b.url + "?connectionTimeout=2147483647)").start()
	crosses(t, a.url, b.url)
}

func TestADuplexBridgeIsShownOnceOverRestarts(t *testing.T) {
	b := plan(t, "b").start()
	a := plan(t, "a").link(static(b), `duplex="true"`).start()
	for _, n := range []*node{a, b, a, b, a, b} {
		crosses(t, a.url, b.url)
		crosses(t, b.url, a.url)
		a.shows("b")
		b.shows("a")
		n.stop()
		if n == b {
			a.shows("down")
		}
		n.start()
	}
}

func TestAConnectorToItsOwnBrokerRests(t *testing.T) {
	a := plan(t, "a")
	a.link(static(a) + "&amp;maxReconnectDelay=3600000").start().logs("SELF_CONNECT")
	wait.For(t, wait.Timeout, "at rest", func() (string, bool) {
		s := a.status()
		return fmt.Sprintf("bridges %+v, incoming %+v", s.Bridges, s.Incoming),
			s.Bridges[0].NextTryMs > 1_800_000 && len(s.Incoming) == 0
	})
}

func TestABridgeThroughAForwarderComesBack200Times(t *testing.T) {
	t.Run("nio", func(t *testing.T) { comesBack200Times(t, "nio") })
	t.Run("nio+ssl", func(t *testing.T) {
		need.Slow(t)
		comesBack200Times(t, "nio+ssl")
	})
}

func comesBack200Times(t *testing.T, scheme string) {
	id := certs.SelfSigned(t, "CN=n", certs.Loopback)
	a, b := plan(t, "a"), plan(t, "b")
	link := proxy.Start(t, strings.TrimPrefix(b.url, "tcp://"))
	if scheme == "nio+ssl" {
		a.elements = b.secure(id, id).elements
	}
	b.start()
	a.link("static:(" + scheme + "://" + link.Addr() +
		")?initialReconnectDelay=1&amp;maxReconnectDelay=1").start()
	take, sender := dialTLS(t, b.url, id.ClientConfig()).consume("queue://Q"), dial(t, a.url)
	before := runtime.NumGoroutine()
	for range 200 {
		sender.send("queue://Q", 1)
		take(1)
		link.Break()
	}
	a.demanded("queue://Q", 1)
	noMoreThan(t, before+20)
	if d := b.destination("queue://Q"); d.Enqueued != 200 || link.Connections() < 200 {
		t.Errorf("over %d connections came %+v", link.Connections(), d)
	}
}

func noMoreThan(t *testing.T, goroutines int) {
	t.Helper()
	wait.For(t, wait.Timeout, fmt.Sprint(goroutines, " goroutines"), func() (string, bool) {
		return fmt.Sprint(runtime.NumGoroutine()), runtime.NumGoroutine() <= goroutines
	})
}

func TestPeersThatCannotBeResolvedLeaveNothingBehind(t *testing.T) {
	a := plan(t, "a").link("static:(tcp://x..invalid:1,tcp://y..invalid:1)?initialReconnectDelay=1"+
		"&amp;useExponentialBackOff=false", `duplex="true"`).start()
	before := runtime.NumGoroutine()
	until(t, "100", func() string { return fmt.Sprint(min(100, a.Bridges()[0].Attempt)) })
	noMoreThan(t, before+10)
}

func TestPeersComeInAnyOrderAndNoneWaitsForOneThatHangs(t *testing.T) {
	a, b, c := plan(t, "a"), plan(t, "b"), plan(t, "c")
	hanging := proxy.Start(t, strings.TrimPrefix(plan(t, "d").start().url, "tcp://"))
	hanging.Stall(proxy.Up | proxy.Down)
	for i := range 7 {
		a.link("static:("+hanging.URL()+")", fmt.Sprintf(`name="n%d"`, i))
	}
	a.link(strings.Replace(static(b, c), "tcp", "nio", 1)).start()
	crosses(t, a.url, c.start().url)
	crosses(t, a.url, b.start().url)
	a.shows(strings.Fields("b c" + strings.Repeat(" down", 7))...)
}

func TestABridgeHasAUserAtEachEnd(t *testing.T) {
	a, b := plan(t, "a"), plan(t, "b")
	as := func(n *node) string { return n.url + "?jms.password=p&jms.userName=" + n.name }
	for _, n := range []*node{a, b} {
		n.elements = `<plugins><simpleAuthenticationPlugin><users><authenticationUser username="` +
			n.name + `" password="p" groups="g"/></users></simpleAuthenticationPlugin></plugins>`
	}
	const users = `userName="a" password="p" remoteUserName="b"`
	a.link(static(b.start()), users, `remotePassword="wrong"`).start()
	a.logs("check remoteUserName and remotePassword")
	if x := a.Bridges()[0]; !strings.Contains(fmt.Sprint(x.Reasons), "LOGIN_REFUSED") {
		t.Errorf("nothing is counted: %+v", x)
	}
	a.stop()
	a.networks = element(static(b), users, `remotePassword="p"`)
	if user, has := crosses(t, as(a.start()), as(b)).Property("JMSXUserID"); has {
		t.Errorf("the message is of %v", user)
	}
	if x := a.Bridges()[0]; len(x.Reasons) > 0 {
		t.Errorf("something is counted: %+v", x)
	}
}

func TestAProgramSeesABridgeStartForwardAndStop(t *testing.T) {
	b := plan(t, "b").start()
	a := plan(t, "a").link(static(b)).start()
	crosses(t, a.url, b.url)
	until(t, "1", func() string { return fmt.Sprint(a.Bridges()[0].Forwarded) })
	must.OK(t, a.StopConnector(t.Context(), "NC"))
	a.stop()
	for _, state := range []string{"state=RUNNING", "state=STOPPED"} {
		if strings.Count(a.log.String(), state) != 1 {
			t.Errorf("%s is not once in\n%s", state, a.log.String())
		}
	}
}

func TestABridgeGivesUpAfterMaxReconnectAttemptsUntilItIsStarted(t *testing.T) {
	b := plan(t, "b")
	a := plan(t, "a").link(static(b) + "&amp;maxReconnectAttempts=3").start()
	a.shows("STOPPED")
	x := a.Bridges()[0]
	if fmt.Sprint(x.Reasons) != "[{BRIDGE_DOWN 3} {GAVE_UP 1}]" ||
		!strings.Contains(x.Error, "hopwire connector start NC") {
		t.Errorf("%+v", x)
	}
	b.start()
	must.OK(t, a.StartConnector(t.Context(), "NC"))
	crosses(t, a.url, b.url)
}

func TestAnAcceptorCountsBothDirectionsAndCannotBeStoppedLocally(t *testing.T) {
	hub := plan(t, "hub").start()
	shop := plan(t, "shop").link(static(hub), `duplex="true"`).start()
	dial(t, hub.url).consume("queue://UP")
	dial(t, shop.url).consume("queue://DOWN")
	dial(t, shop.url).send("queue://UP", 3)
	dial(t, hub.url).send("queue://DOWN", 2)
	hub.shows("shop")
	until(t, "2 3 3", func() string {
		x := hub.Bridges()[0]
		return fmt.Sprint(x.Forwarded, x.Received, hub.destination("queue://UP").Received)
	})
	if err := hub.StopConnector(t.Context(), "NC"); !strings.Contains(fmt.Sprint(err),
		"belongs to shop") {
		t.Errorf("stopping it at the hub: %v", err)
	}
}

func TestACompressedMessageStaysSoBothWaysOfADuplexBridge(t *testing.T) {
	hub := plan(t, "hub").start()
	link := proxy.Start(t, strings.TrimPrefix(hub.url, "tcp://"))
	shop := plan(t, "shop").link("static:("+link.URL()+")", `duplex="true"`).start()
	body := strings.Repeat("long", 100_000)
	for from, to := range map[*node]*node{hub: shop, shop: hub} {
		p, err := dial(t, from.url+"?jms.useCompression=true").session.Producer(bound(t),
			client.Queue(to.name))
		must.OK(t, err)
		must.OK(t, p.Send(bound(t), client.NewText(body)))
		if got, err := dial(t, to.url).consume("queue://" + to.name)(1).Text(); got != body {
			t.Errorf("%s got %d bytes, %v", to.name, len(got), err)
		}
	}
	if n := link.Passed(proxy.Up) + link.Passed(proxy.Down); n > int64(len(body)) {
		t.Errorf("%d bytes have crossed", n)
	}
}

func TestUnsupportedConnectorsAreNamedAndTheRestRuns(t *testing.T) {
	a, b := plan(t, "a"), plan(t, "b").start()
	a.networks = `<ldapNetworkConnector name="directory" uri="ldap://h:389"/>`
	a.elements = `<jmsBridgeConnectors><jmsQueueConnector/></jmsBridgeConnectors>`
	crosses(t, a.link(static(b)).start().url, b.url)
	s, err := hopwire.Load(a.file, hopwire.Options{})
	must.OK(t, err)
	for _, name := range []string{"ldapNetworkConnector", "jmsBridgeConnectors"} {
		if told := fmt.Sprint(s.Notices()); !strings.Contains(told, name) {
			t.Errorf("nothing of %s in %s", name, told)
		}
	}
	_, err = a.AddConnector(t.Context(), element("static:(https://h:1)", `name="web"`))
	if !strings.Contains(fmt.Sprint(err), "https") {
		t.Errorf("a connector over HTTPS: %v", err)
	}
}
