package cli

import (
	"path/filepath"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
)

// startRoamingPair starts a, and b with a bridge to it.
func startRoamingPair(t *testing.T) (a, b *broker.Broker) {
	t.Helper()
	const roaming = `roamingClients="true"`
	a = broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true,
		Attributes: roaming})
	b = broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Persistent: true,
		Attributes: roaming, Connectors: []broker.Connector{
			{Name: "mesh", URI: broker.Static(a), Attributes: `duplex="true"`}}})
	eventually(t, `\n  b +linked`, "peers", "-b", "a")
	return a, b
}

func TestADeadPeerIsRetiredAndALinkedOneIsNot(t *testing.T) {
	t.Parallel()
	a, b := startRoamingPair(t)
	expect(t, exitFailed, `broker b is linked with a; .* hopwire hand-over`, "retire", "b")
	expect(t, exitFailed, `no running broker has had a Hopwire peer c;`, "retire", "c")
	expect(t, exitDone, `received 0`, "consumer", "--brokerUrl="+b.URL(), "topic://T", "--durable",
		"--clientId", "me", "--wait", "10ms")
	b.Stop()
	eventually(t, `\n  b +away`, "peers", "-b", "a")
	expect(t, exitDone, `sent 3`, "producer", "--brokerUrl="+a.URL(), "topic://T", "--messageCount=3")

	const waiting = `broker b is away.* 3 messages for its durable subscribers.*hopwire retire b`
	eventually(t, `\AOn broker a: 1 critical\..* b (has not answered for [^\n]*|does not answer),`+
		` and 3 messages wait for it.*hopwire retire b`, "explain", "-b", "a")
	eventually(t, waiting, "explain", "-b", "a", "--json")
	eventually(t, waiting, "explain", "-b", "a", "topic://T")
	expect(t, exitDone, `is running`, "health", "-b", "a") // it is b that dials
	expect(t, exitFailed, `critical: [^\n]*\n[^\n]*if b is gone for good, run hopwire retire b`,
		"health", "--strict", "-b", "a")
	expect(t, exitUsage, `retire broker b on all brokers: nothing was changed`, "retire", "b")
	expect(t, exitDone, `broker a has retired b.*3 messages on a for its durable subscribers: kept`,
		"retire", "-f", "b")
	expect(t, exitDone, `"state": ?"retired"`, "peers", "--json", "-b", "a")
	if log := a.Log(1 << 16); !strings.Contains(log, "retired broker b") {
		t.Errorf("the log does not have the operator's action:\n%s", log)
	}

	b.Restart()
	eventually(t, `\n  b +linked`, "peers", "-b", "a")
}

func TestABrokerThatHasHandedOverIsRetired(t *testing.T) {
	t.Parallel()
	a, b := startRoamingPair(t)
	sendTo(t, b.URL(), "Q")
	expect(t, exitDone, `received 0`, "consumer", "--brokerUrl="+b.URL(), "topic://T", "--durable",
		"--clientId", "me", "--wait", "10ms")
	b.Stop()
	file := filepath.Join(b.Dir(), "activemq.xml")
	expect(t, exitDone, `1 moved to a.*handed over 1 durable subscription\n.*peers will retire it`,
		"hand-over", file)
	eventually(t, `\n  b +retired .*handed over`, "peers", "-b", a.Name())
	eventually(t, `waits because there is no consumer`, "explain", "-b", a.Name(), "Q")
}

func TestAConnectorThatDialsARetiredBrokerIsPointedOut(t *testing.T) {
	t.Parallel()
	a, b := startRoamingPair(t)
	sendTo(t, b.URL(), "Q")
	a.Stop()
	eventually(t, `\n  a +away`, "peers", "-b", "b")
	eventually(t, `if a is gone for good, run hopwire retire a`, "explain", "-b", "b")
	expect(t, exitDone, `has retired a`, "retire", "-f", "a")
	const advice = `broker a is retired; .*host\.peers`
	eventually(t, advice, "explain", "-b", "b")
	eventually(t, `waits because there is no consumer`, "explain", "-b", "b", "Q")
	b.Stop()
	b.Restart()
	eventually(t, advice, "explain", "-b", "b", "Q")
	expect(t, exitFailed, advice, "health", "-b", "b")
}

func TestAHandOverWithoutAConnectorSaysWhereToAddAPeer(t *testing.T) {
	t.Parallel()
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true})
	a.Stop()
	expect(t, exitUsage, `broker a dials no peer; .*host\.peers`, "hand-over",
		filepath.Join(a.Dir(), "activemq.xml"))
}
