package frameworks

import (
	"slices"
	"testing"

	"hopwire/test/interop/broker"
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

func TestADuplicateWindowDropsNothingThatAConsumerSplitsOrRetries(t *testing.T) {
	classpath := compile(t, "java/CopiedIds.java", jarsIn(need.Frameworks(t)), jarsIn(need.JMS6(t)))
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
		Attributes: `schedulerSupport="true"`,
		Policy:     `<policyEntry queue="orders.&gt;" duplicateWindow="600000"/>`})
	camel := run(t, classpath, "CopiedIds", failover(b))
	var orders ledger
	orders.add(10)
	for word, bodies := range map[string][]string{
		"line":    slices.Repeat([]string{"a", "b", "a"}, 10),
		"retried": orders,
		"delayed": orders,
		"batched": {"first1", "first2", "first3", "all1", "all2", "all3"},
	} {
		want := ledger(slices.Concat(bodies, []string{"end"}))
		want.check(t, word, camel.await(word, len(want)))
	}
	if refused := camel.reported("refused"); len(refused) > 0 {
		t.Errorf("commits were refused: %q", refused)
	}
	if n := b.Queue("ActiveMQ.DLQ").Size; n > 0 {
		t.Errorf("there are %d dead letters, want none", n)
	}
}
