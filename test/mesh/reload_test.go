package mesh

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"hopwire"
	"hopwire/client"
	"hopwire/test/kit/must"
)

const follows = `<plugins><runtimeConfigurationPlugin checkPeriod="100"/></plugins>`

func TestConnectorsFollowTheFile(t *testing.T) {
	a, b, c, d := plan(t, "a"), plan(t, "b").start(), plan(t, "c").start(), plan(t, "d").start()
	a.elements = follows
	a.start()
	stays := element(static(b), `name="stays"`)
	for _, step := range []struct{ networks, peers string }{
		{stays, "b"},
		{element(static(c), `name="moves"`) + "\n" + stays, "b c"},
		{stays + element(static(d), `name="moves"`), "b d"},
		{stays, "b"},
		{stays + element(static(c)), "b c"},
	} {
		a.networks = step.networks
		a.write()
		a.shows(strings.Fields(step.peers)...)
	}
	crosses(t, a.url, c.url)
	if n := strings.Count(b.log.String(), "inbound bridge connected"); n != 1 {
		t.Errorf("the connector that did not change has connected %d times", n)
	}
}

func TestAConnectorThatIsRenamedInTheFileLeavesOrphansThatLoseNothing(t *testing.T) {
	a, b := plan(t, "a"), plan(t, "b").start()
	a.elements = follows
	a.link(static(b), `name="old" duplex="true"`).start()
	nodes, takes := []*node{a, b}, []func(int) *client.Message{}
	for _, n := range nodes {
		takes = append(takes, dial(t, n.url, client.WithClientID("app")).consume("topic://"+n.name,
			client.WithDurable("s")))
	}
	a.demanded("topic://b", 1)
	b.demanded("topic://a", 1)
	must.OK(t, a.StopConnector(t.Context(), "old"))
	b.demanded("topic://a", 0)
	send := func(n int) {
		dial(t, a.url).send("topic://b", n)
		dial(t, b.url).send("topic://a", n)
	}
	send(5)
	a.networks = element(static(b), `name="new" duplex="true"`)
	a.write()
	send(3) // while the connectors change
	a.demanded("topic://b", 1)
	b.demanded("topic://a", 1)
	for _, n := range nodes {
		o := n.orphans()
		if len(o) != 1 || o[0].Size < 5 {
			t.Fatalf("%s has the orphans %+v, want one with 5 messages or more", n.name, o)
		}
		_, err := n.AdoptDurable(t.Context(), o[0].ClientID, o[0].Name, "")
		must.OK(t, err)
	}
	for i, n := range nodes {
		takes[i](8)
		until(t, "[]", func() string { return fmt.Sprint(n.orphans()) })
	}
}

func (n *node) orphans() (all []hopwire.Subscription) {
	for _, s := range n.status().Subscriptions {
		if s.Orphaned != "" {
			all = append(all, s)
		}
	}
	return all
}

func TestAConnectorAddedByHandStaysUntilTheFileHasItsName(t *testing.T) {
	a, b, c, d := plan(t, "a"), plan(t, "b").start(), plan(t, "c").start(), plan(t, "d").start()
	a.elements = follows
	_, err := a.start().AddConnector(t.Context(), element(static(b), `name="x"`))
	must.OK(t, err)
	a.link(static(c)).write()
	a.shows("b", "c")
	a.link(static(d), `name="x"`).write()
	a.shows("c", "d")
}

func TestAFailedReloadIsLoggedAndChangesNothing(t *testing.T) {
	a, b := plan(t, "a"), plan(t, "b").start()
	a.elements = follows
	good := a.link(static(b)).start().networks
	a.networks = "<networkConector/>"
	a.write()
	a.logs("networkConector")
	must.OK(t, os.Remove(a.file))
	a.logs("no such file")
	a.name, a.networks = "other", ""
	a.write()
	a.logs("now configures another broker, other")
	a.name, a.networks, a.listener = "a", good, `name="new"`
	a.write()
	a.logs("restart the broker to apply the change of transportConnectors")
	crosses(t, a.url, b.url)
	if got := fmt.Sprint(a.status().Reasons); !strings.Contains(got, "NOT_RELOADED 4") {
		t.Errorf("counted are %s, want 4 of NOT_RELOADED", got)
	}
}

func TestVirtualDestinationsFollowTheFile(t *testing.T) {
	a := plan(t, "a")
	a.elements = follows
	sender := dial(t, a.start().url)
	sender.send("queue://IN", 1)
	a.elements += `<destinationInterceptors><virtualDestinationInterceptor><virtualDestinations>
		<compositeQueue name="IN"><forwardTo><queue physicalName="OUT"/></forwardTo></compositeQueue>
		</virtualDestinations></virtualDestinationInterceptor></destinationInterceptors>`
	a.write()
	a.logs("virtual destinations changed")
	sender.send("queue://IN", 2)
	if in, out := a.destination("queue://IN"), a.destination("queue://OUT"); in.Size != 1 ||
		out.Size != 2 {
		t.Errorf("IN has %d and OUT %d, want 1 and 2", in.Size, out.Size)
	}
}

func policies(entries string) string {
	return follows + `<destinationPolicy><policyMap><policyEntries>` + entries +
		`</policyEntries></policyMap></destinationPolicy>`
}

func TestPoliciesAndTheDestinationListFollowTheFile(t *testing.T) {
	const limited = `<policyEntry queue="orders.>" memoryLimit="1"><pendingQueuePolicy>
		<vmQueueCursor/></pendingQueuePolicy></policyEntry>`
	declared := func(name string) string {
		return `<destinations><queue physicalName="` + name + `"/></destinations>`
	}
	a := plan(t, "a")
	a.elements = policies(limited) + declared("old")
	sender, sent := dial(t, a.start().url), make(chan error, 1)
	sender.send("queue://orders.eu", 1)
	p, err := sender.session.Producer(bound(t), client.Queue("orders.eu"))
	must.OK(t, err)
	go func() { sent <- p.Send(bound(t), client.NewText("blocked")) }()
	a.logs("MEMORY_FULL")

	raised := strings.Replace(limited, `"1"`, `"1mb" queuePrefetch="5" prioritizedMessages="true"`, 1)
	a.elements = policies(raised+`<policyEntry topic=">" memoryLimit="much"/>`) + declared("new")
	a.write()
	a.logs("the broker runs on unchanged")
	if a.destination("queue://orders.eu").Size != 1 || a.destination("queue://new").Name != "" {
		t.Fatalf("a part of an invalid file was applied: %+v", a.status().Destinations)
	}

	a.elements = policies(raised) + declared("new")
	a.write()
	must.OK(t, <-sent)
	a.logs("only new consumers get queuePrefetch")
	a.logs("restart the broker to apply the change of prioritizedMessages of queue://orders.eu")
	for _, name := range []string{"queue://old", "queue://new"} {
		if a.destination(name).Name != name {
			t.Errorf("%s does not exist", name)
		}
	}
}
