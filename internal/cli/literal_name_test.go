package cli

import (
	"testing"

	"hopwire/test/interop/broker"
)

func TestAQueueThatIsReallyNamedLikeSTOMPsIsPurgedInsteadOfAnother(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	for _, name := range []string{"orders", "queue:///queue/orders"} {
		expect(t, exitDone, `sent`, "send", "--brokerUrl="+b.URL(), name, "x")
	}
	expect(t, exitDone, `queue:///queue/orders: 1 message deleted`, "purge", "/queue/orders", "-f")
	expect(t, exitDone, `queue:///queue/orders was deleted`, "delete", "/queue/orders", "-f")
	expect(t, exitDone, `queue://orders: 1 message deleted`, "purge", "/queue/orders", "-f")
}
