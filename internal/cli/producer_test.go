package cli

import (
	"strconv"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
)

const perms = `<simpleAuthenticationPlugin anonymousAccessAllowed="true"><users>` +
	`<authenticationUser username="boss" password="b" groups="admins"/>` +
	`</users></simpleAuthenticationPlugin><authorizationPlugin><map><authorizationMap>` +
	`<authorizationEntries>` +
	`<authorizationEntry queue=">" read="admins" write="admins" admin="admins"/>` +
	`<authorizationEntry topic=">" read="anonymous,admins" write="anonymous,admins"` +
	` admin="anonymous,admins"/>` +
	`<authorizationEntry topic="ActiveMQ.Advisory.>" read="anonymous,admins"` +
	` write="anonymous,admins" admin="anonymous,admins"/>` +
	`</authorizationEntries></authorizationMap></map></authorizationPlugin>`

// A consumer that was refused has made no queue.
func TestARefusedConsumerReportsOnlyTheRefusal(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Plugins: perms})
	out, code := play(t, "consumer", "LOCAL.X", "--brokerUrl", b.URL(), "--wait", "100ms")
	if code != exitFailed || !strings.Contains(out, "is not authorized") ||
		strings.Contains(out, "did not exist") {
		t.Errorf("exit %d\n%s", code, out)
	}
	expect(t, exitDone, `queue://LOCAL.X did not exist until`, "consumer", "LOCAL.X",
		"--user", "boss", "--password", "b", "--brokerUrl", b.URL(), "--wait", "100ms")
}

// The refusal of a send is reported, and not the error of the commit that follows.
func TestARefusedTransactionReportsWhy(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b",
		Attributes: `maxUncommittedCount="50"`})
	out, code := play(t, "producer", "Q", "--brokerUrl", b.URL(), "--messageCount", "120",
		"--transactionBatchSize", "60")
	if lines := strings.Split(strings.TrimSpace(out), "\n"); code != exitFailed || len(lines) != 2 ||
		!strings.Contains(lines[0], "sent 0 messages") ||
		!strings.Contains(lines[1], "maximum allowed number") {
		t.Errorf("exit %d\n%s", code, out)
	}
	expect(t, exitDone, `sent 120 messages`, "producer", "Q", "--brokerUrl", b.URL(),
		"--messageCount", "120", "--transactionBatchSize", "50")
	expect(t, exitDone, `received 120 messages`, "consumer", "Q", "--brokerUrl", b.URL(),
		patiently, "--messageCount", "120")
}

// The largest --messageSize fits into a default frame, with its headers. The test is not parallel,
// because a garbage collection stops the whole process until a copy of the body has ended.
func TestTheLargestMessageIsTaken(t *testing.T) {
	need.Long(t)
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	queue := strings.Repeat("Q", 1000)
	for _, size := range []string{"--messageSize", "--textMessageSize"} {
		expect(t, exitDone, `sent 1 message `, "producer", queue, "--brokerUrl", b.URL(), size,
			strconv.Itoa((100<<20 - 64<<10)), "--messageCount", "1", "--persistent=false", "--msgGroupID",
			queue)
	}
}
