package interop

import (
	"testing"

	"github.com/Azure/go-amqp"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// The workers take turns, so each must get exactly half of the jobs, however busy the machine is.
func TestALateWorkerGetsHalfOfTheJobsThatABridgeHasForwarded(t *testing.T) {
	t.Parallel()
	const jobs = 16
	protocols := []string{amqpNative}
	b := broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Protocols: protocols,
		Persistent: true})
	a := broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Protocols: protocols,
		Persistent: true, Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b),
			Attributes: `duplex="true" decreaseNetworkConsumerPriority="false"`}}})
	c := dialAMQP(t, a, amqpNative)
	worker := func(at *broker.Broker) *amqp.Receiver {
		r, err := dialAMQP(t, at, amqpNative).session.NewReceiver(c.ctx, "jobs",
			&amqp.ReceiverOptions{Credit: -1}) // credit is issued by hand
		must.OK(c.t, err)
		return r
	}
	early := worker(b)
	a.WaitConsumers("jobs", 1, wait.Timeout)
	for i := range int64(jobs) {
		c.send("jobs", &amqp.Message{Header: &amqp.MessageHeader{Durable: true}, Value: i})
	}
	a.WaitDrained("jobs", jobs, wait.Timeout)

	workers, done := []*amqp.Receiver{early, worker(a)}, map[int64]bool{}
	for turn := range jobs {
		w := workers[turn%2]
		must.OK(c.t, w.IssueCredit(1))
		m, err := w.Receive(c.ctx, nil)
		must.OK(c.t, err)
		must.OK(c.t, w.AcceptMessage(c.ctx, m))
		done[m.Value.(int64)] = true
	}
	if len(done) != jobs {
		t.Errorf("the workers got %d different jobs of %d: %v", len(done), jobs, done)
	}
}
