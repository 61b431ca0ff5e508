package cli

import (
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/wait"
)

func TestTheHistoryOutlivesAKillAndItsQueue(t *testing.T) {
	t.Parallel()
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true})
	broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	expect(t, exitDone, `sent 7`, "producer", "--brokerUrl="+a.URL(), "--messageCount", "7", "ORDERS")
	// A sample is stored before the next one is taken.
	wait.For(t, wait.Timeout, "two samples", func() (string, bool) {
		var out strings.Builder
		runMain(t, []string{"history", "ORDERS", "--json"}, nil, &out, &out)
		return out.String(), strings.Count(out.String(), `"messages": 7`) >= 2
	})
	a.Kill9()
	a.Restart()
	expect(t, exitDone, `7 messages`, "delete", "ORDERS", "-f")
	expect(t, exitDone, `(?s)^broker a  queue://ORDERS  since .* consumers\n.* 7 .* 0  #{20}\n.*`+
		`broker crashed.*broker started.*operator action +queue://ORDERS`, "history", "ORDERS")
	expect(t, exitDone, `(?s)^broker a .* temp\n.*largest backlogs\n  queue://ORDERS  7 messages`+
		`.*\nbroker b `, "history", "--since", "1h")
	expect(t, exitDone, `^broker a  queue://ORDERS `, "history", "/queue/ORDERS")
	expect(t, exitDone, `sent 1`, "producer", "--brokerUrl="+a.URL(), "--messageCount", "1",
		"topic://site.hall")
	expect(t, exitDone, `^broker a  topic://site.hall `, "history", "site/hall")
	expect(t, exitFailed, `broker a has no queue://site/yard`, "history", "site/yard")
	expect(t, exitFailed, `broker a has no queue://NONE`, "history", "NONE")
	expect(t, exitFailed, `no bridge to c`, "history", "--bridge", "c", "-b", "a")
	expect(t, exitUsage, `from 1s to 24h`, "history", "--since", "25h")
	expect(t, exitUsage, `not both`, "history", "ORDERS", "--bridge", "c")
}
