package cli

import (
	"testing"

	"hopwire/test/interop/broker"
)

func TestDeadLettersReadsTheQueuesOfEveryStrategy(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Policy: `<policyEntry queue=">"
		expireMessagesPeriod="50"><deadLetterStrategy><individualDeadLetterStrategy queuePrefix="failed."
		processNonPersistent="true"/></deadLetterStrategy></policyEntry>`})
	const none = `there are no dead letters: no running broker has a dead letter queue`
	expect(t, exitFailed, none, "dead-letters")
	expect(t, exitFailed, none, "dead-letters", "--json")
	sendTo(t, b.URL(), "sound")
	for _, queue := range []string{"pay", "ship"} {
		expect(t, exitDone, `sent`, "producer", "--brokerUrl="+b.URL(), queue, "--messageCount=2",
			"--msgTTL=1")
	}
	const both = `\Abroker b: queue://failed.pay: 2 messages.*: queue://failed.ship: 2 messages`
	eventually(t, both, "dead-letters")
	expect(t, exitDone, both, "dead-letters", "failed.>")
	expect(t, exitFailed, `has a queue that matches queue://other.>`, "dead-letters", "other.>")
}

func TestTheDefaultDeadLetterQueueComesFirst(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b"})
	sendTo(t, b.URL(), "Accounts.DLQ")
	sendTo(t, b.URL(), "ActiveMQ.DLQ")
	expect(t, exitDone, `"queue://ActiveMQ.DLQ".*"queue://Accounts.DLQ"`, "dead-letters", "--json")
}
