package server

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"

	"hopwire/internal/manage/operate"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func interceptors(rules string) string {
	return `<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>` + rules +
		`</virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>`
}

var (
	virtualEvents = interceptors(`<virtualTopic name="Events.>"/>`)
	splitOrders   = interceptors(`<compositeQueue name="orders"><forwardTo>
		<filteredDestination selector="card = 'secret'" queue="audit"/><queue physicalName="work"/>
		</forwardTo></compositeQueue>`)
)

const billing = "Consumer.billing.Events.Paid"

func (m linked) located(name string) *operate.Location {
	return must.Get(m.Locate(m.t.Context(), name, ""))(m.t)
}

func TestAMissingVirtualTopicIsTheCauseUntilItIsAdded(t *testing.T) {
	t.Parallel()
	a, c := startFiled(t, "a", virtualEvents), startFiled(t, "c", "<!--rules-->")
	a.bridgeTo(c.linked, `duplex="true"`, "")
	k := a.consume(billing)
	if l := a.located(billing); l.Cause != nil || len(l.Differences) != 1 {
		t.Errorf("before any message: the cause %+v, and the differences %+v", l.Cause, l.Differences)
	}
	publish := operate.SendRequest{Destination: "topic://Events.Paid"}
	c.send(publish)
	for _, asked := range []*filed{a, c} {
		for _, name := range []string{billing, publish.Destination} {
			asked.shows(`"broker":"c","count":0,"reason":"RULE_MISSING"`, asked.locate(name))
		}
	}

	c.edit("<!--rules-->", virtualEvents).restart()
	c.bridgeTo(a.linked, `duplex="true"`, "")
	c.shows(`"networkConsumers":1`, c.locate(billing))
	c.send(publish)
	receive(t, k)
	if l := a.located(billing); l.Differences != nil {
		t.Errorf("with equal files, the differences are %+v", l.Differences)
	}
}

func TestAVirtualTopicIsNoCauseIfABridgeBringsItsMessages(t *testing.T) {
	t.Parallel()
	a, c := startLinked(t, "a", virtualEvents, Options{}), startLinked(t, "c", "", Options{})
	c.bridgeTo(a, "", `<staticallyIncludedDestinations><topic physicalName="Events.Paid"/>
		</staticallyIncludedDestinations>`)
	k := a.consume(billing)
	c.send(operate.SendRequest{Destination: "topic://Events.Paid"})
	receive(t, k)
	for _, name := range []string{billing, "topic://Events.Paid"} {
		if l := c.located(name); l.Cause != nil || len(l.Differences) != 1 {
			t.Errorf("%s has the cause %+v, and the differences %+v", name, l.Cause, l.Differences)
		}
	}
}

func TestAMissingCompositeIsTheCauseOfWaitingMessages(t *testing.T) {
	t.Parallel()
	a, c := startLinked(t, "a", splitOrders, Options{}), startLinked(t, "c", "", Options{})
	a.bridgeTo(c, `duplex="true"`, "")
	c.send(operate.SendRequest{Destination: "orders"})
	text := c.shows(`"broker":"c","count":1,"reason":"RULE_MISSING"`, c.locate("orders"))
	hasTarget := strings.Contains(text, "to queue://audit with selector #")
	if !hasTarget || strings.Contains(text, "secret") {
		t.Errorf("the answer must name the targets without their selectors: %s", text)
	}
}

func TestDifferencesNameTheSettingsAndBrokersAndRespectSharing(t *testing.T) {
	t.Parallel()
	const special = `<plugins><timeStampingBrokerPlugin ttlCeiling="1000"/></plugins>
		<destinationPolicy><policyMap><policyEntries><policyEntry queue=">" queuePrefetch="1"/>
		</policyEntries></policyMap></destinationPolicy>`
	const usual = `<destinationPolicy><policyMap><policyEntries><policyEntry queue=">"/>
		</policyEntries></policyMap></destinationPolicy>`
	hub := startLinked(t, "hub", usual, Options{})
	startLinked(t, "same", usual, Options{}).bridgeTo(hub, `duplex="true"`, "")
	startLinked(t, "other", special, Options{}).bridgeTo(hub, `duplex="true"`, "")
	startLinked(t, "private", special+splitOrders, Options{NoSharing: true}).
		bridgeTo(hub, `duplex="true"`, "")
	// A connector with a list does not reveal the names of other destinations.
	startLinked(t, "listed", usual+splitOrders, Options{}).bridgeTo(hub, `duplex="true"`,
		`<excludedDestinations><queue physicalName="audit"/></excludedDestinations>`)
	hub.consume("orders")
	hub.shows(`"brokers":["hub","listed","same"]`, hub.locate("orders"))

	l := hub.located("orders")
	const want = "[{queuePrefetch [{the default [hub listed same]} {1 [other]}]}" +
		" {timeStampingBrokerPlugin [{none [hub listed same]} {on, ttlCeiling 1s [other]}]}]"
	if got := fmt.Sprint(l.Differences); got != want || l.Cause != nil {
		t.Errorf("differences = %s, with the cause %+v; want %s and none", got, l.Cause, want)
	}
}

// tap relays one connection to a broker, and records what that broker sends.
func (m linked) tap() (url string, sent *wait.Output) {
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))(m.t)
	m.t.Cleanup(func() { _ = listener.Close() })
	far := must.Get(net.Dial("tcp", strings.TrimPrefix(m.url(), "tcp://")))(m.t)
	m.t.Cleanup(func() { _ = far.Close() })
	sent = &wait.Output{}
	go func() {
		near, err := listener.Accept()
		if err != nil {
			return
		}
		defer near.Close()
		go func() { _, _ = io.Copy(far, near) }() // both copies end with the test
		_, _ = io.Copy(io.MultiWriter(sent, near), far)
	}()
	return "tcp://" + listener.Addr().String(), sent
}

func TestALinkCarriesNoSecretAndWithoutSharingNoSetting(t *testing.T) {
	t.Parallel()
	const plugins = `<plugins><timeStampingBrokerPlugin ttlCeiling="1000"/>
		<simpleAuthenticationPlugin anonymousAccessAllowed="true"><users>
		<authenticationUser username="app" password="secret" groups="users"/>
		</users></simpleAuthenticationPlugin></plugins>`
	for _, shares := range []bool{true, false} {
		asker := startLinked(t, "asker", "", Options{})
		url, sent := startLinked(t, "peer", plugins+splitOrders, Options{NoSharing: !shares}).tap()
		must.Get(asker.AddConnector(t.Context(),
			`<networkConnector duplex="true" uri="static:(`+url+`)"/>`))(t)
		answer := "it was started with --no-sharing"
		if shares {
			answer = "ttlCeiling 1s"
		}
		asker.consume("orders")
		asker.shows(answer, asker.locate("orders"))
		for text, want := range map[string]bool{"ttlCeiling": shares, "queue://audit": shares,
			"secret": false, "card =": false} {
			if got := strings.Contains(sent.String(), text); got != want {
				t.Errorf("with sharing %v, %q has crossed the link: %v", shares, text, got)
			}
		}
	}
}
