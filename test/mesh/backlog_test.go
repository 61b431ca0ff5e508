package mesh

import (
	"fmt"
	"testing"
)

// backlog waits for the backlog of the broker's only bridge, and for its number of reconnects.
func (n *node) backlog(messages, reconnects int) {
	n.t.Helper()
	until(n.t, fmt.Sprint(messages, messages > 0, reconnects), func() string {
		b := n.Bridges()[0]
		return fmt.Sprint(b.Backlog, b.LagMs > 0, b.Reconnects)
	})
}

func TestABridgeThatIsDownHasTheBacklogOfTheQueuesThatItForwarded(t *testing.T) {
	b := plan(t, "b").start()
	a := plan(t, "a").link(static(b)).start()
	crosses(t, a.url, b.url)
	dial(t, b.url).consume("queue://orders")
	a.demanded("queue://orders", 1)
	x := dial(t, a.url)
	x.send("queue://nobody", 5)
	a.backlog(0, 0)

	b.stop()
	a.shows("down")
	x.send("queue://orders", 3)
	a.backlog(3, 0)
	if last := a.Bridges()[0].LastPeer; last != "b" {
		t.Errorf("the last peer is %q", last)
	}

	b.start()
	dial(t, b.url).consume("queue://orders")(3)
	a.backlog(0, 1)
}

func TestAStaticQueueIsABacklogBeforeTheFirstLink(t *testing.T) {
	b := plan(t, "b")
	a := plan(t, "a")
	a.networks = `<networkConnector uri="` + static(b) + `"><staticallyIncludedDestinations>
		<queue physicalName="orders.>"/></staticallyIncludedDestinations></networkConnector>`
	x := dial(t, a.start().url)
	x.send("queue://orders.eu", 2)
	x.send("queue://other", 1)
	a.backlog(2, 0)
	b.start()
	a.backlog(0, 0)
}

func TestMessagesThatThePeerHasNoSpaceForAreABacklog(t *testing.T) {
	b := plan(t, "b")
	b.elements = `<destinationPolicy><policyMap><policyEntries><policyEntry queue=">"
		memoryLimit="1"/></policyEntries></policyMap></destinationPolicy>`
	a := plan(t, "a").link(static(b.start()), `prefetchSize="2"`).start()
	take := dial(t, b.url).consume("queue://orders?consumer.prefetchSize=0")
	a.demanded("queue://orders", 1)
	dial(t, a.url).send("queue://orders", 40)
	until(t, "true", func() string {
		left := a.destination("queue://orders").Size
		return fmt.Sprint(left > 2 && a.Bridges()[0].Backlog == left)
	})
	take(40)
	a.backlog(0, 0)
}
