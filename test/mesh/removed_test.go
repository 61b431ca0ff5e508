package mesh

import (
	"fmt"
	"testing"

	"hopwire/test/kit/must"
)

func TestAConnectorThatIsRemovedFromARunningBrokerLetsNoMessagePassATTL(t *testing.T) {
	const oneHop = `networkTTL="1"`
	c := plan(t, "c").start()
	b := plan(t, "b").link(static(c), oneHop).start()
	a := plan(t, "a").link(static(c), oneHop, `name="ac"`)
	a.networks += `<networkConnector name="ab" ` + oneHop + ` uri="` + static(b) + `">
		<staticallyIncludedDestinations><queue physicalName="pay"/><queue physicalName="before"/>
		</staticallyIncludedDestinations></networkConnector>`
	a.start().shows("b", "c")
	sendToB := func(queue string) {
		dial(t, a.url).send(queue, 20)
		until(t, "20", func() string { return fmt.Sprint(b.destination(queue).Size) })
	}
	sendToB("queue://before")
	dial(t, c.url).consume("queue://before")(20)

	must.OK(t, a.RemoveConnector(t.Context(), "ac"))
	sendToB("queue://pay")
	take := dial(t, c.url).consume("queue://pay")
	// b's own messages may cross. By the second, b has long had the answer about a's.
	for range 2 {
		dial(t, b.url).send("queue://pay", 1)
		take(1)
	}
	until(t, "20", func() string { return fmt.Sprint(b.destination("queue://pay").Size) })
	if got := c.destination("queue://pay").Enqueued; got != 2 {
		t.Errorf("c has got %d messages, want only the 2 that were sent to b", got)
	}
}
