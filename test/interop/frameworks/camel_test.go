package frameworks

import (
	"slices"
	"testing"

	"hopwire/test/kit/need"
)

func TestCamelRoutesWorkAcrossABridgeAndAKill(t *testing.T) {
	need.Soak(t)
	classpath := compile(t, "java/Routes.java", jarsIn(need.Frameworks(t)), jarsIn(need.JMS6(t)))
	a, b := startPair(t)
	camel := run(t, classpath, "Routes", failover(a), failover(b))
	camel.await("started", 1)

	var orders ledger
	settle := func() {
		camel.await("done", len(orders))
		for _, queue := range []string{"orders", "Consumer.audit.VirtualTopic.done"} {
			awaitSize(t, a, queue, 0)
			awaitSize(t, b, queue, 0)
		}
	}
	order := func(n int) {
		for _, body := range orders.add(n) {
			camel.enter("order " + body)
		}
	}
	ask := func(body string) {
		t.Helper()
		before := len(camel.reported("answer"))
		camel.enter("ask " + body)
		want := []string{"temporary " + body + "!", "shared " + body + "!", "exclusive " + body + "!"}
		if got := camel.await("answer", before+len(want))[before:]; !slices.Equal(got, want) {
			t.Errorf("the answers are %q, want %q", got, want)
		}
	}
	order(100)
	ask("before")
	settle()

	b.Kill9()
	order(100)
	camel.await("ordered", len(orders))
	a.Kill9()
	b.Restart()
	a.Restart()
	order(100)
	ask("after")
	settle()
	orders.check(t, "done", camel.reported("done"))
	if failed := camel.reported("failed"); len(failed) != len(orders)/10 {
		t.Errorf("one order in ten fails once, but these have: %v", failed)
	}
}
