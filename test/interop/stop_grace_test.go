package interop

import (
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/wait"
)

func TestAListenerFinishesItsJobWithinTheStopGracePeriod(t *testing.T) {
	t.Parallel()
	t.Run("alone", func(t *testing.T) { stopDuringAJob(t) })
	t.Run("with a peer", func(t *testing.T) {
		peer := broker.Start(t, broker.Hopwire, broker.Options{Name: "peer"})
		stopDuringAJob(t, broker.Connector{Name: "up", URI: broker.Static(peer)})
	})
}

func stopDuringAJob(t *testing.T, connectors ...broker.Connector) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true, Connectors: connectors,
		Attributes: `stopGracePeriod="60000"`})
	d := jms.Start(t, jms.V5)
	// The job lasts longer than the server waits for one phase of a stop.
	d.Connect("failover:(" + b.URL() + ")").Session(jms.Auto).
		Consumer(jms.ConsumerOptions{Dest: "queue://jobs", Delay: 12 * time.Second})
	d.Connect(b.URL()).Send("queue://jobs", 1, "job")
	b.WaitQueue("jobs", wait.Timeout, "a job in flight",
		func(s broker.Stats) bool { return s.Flying == 1 })
	b.Stop()
	b.Restart()
	if s := b.Queue("jobs"); s.Size != 0 || b.Queue("ActiveMQ.DLQ").Size != 0 {
		t.Errorf("after the restart the job is back, or a dead letter: %+v", s)
	}
}
