package interop

import (
	"slices"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/interop/membership"
	"hopwire/test/kit/must"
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

func TestAMasterServesOtherClientsWhileOneUsesItsGracePeriod(t *testing.T) {
	t.Parallel()
	t.Run("transfer", func(t *testing.T) {
		switchDuringAJob(t, "handing over", func(master *broker.Broker) error {
			_, err := master.Members("transfer")
			return err
		})
	})
	t.Run("stop", func(t *testing.T) {
		switchDuringAJob(t, "msg=stopping", func(master *broker.Broker) error {
			master.Stop()
			return nil
		})
	})
}

// switchDuringAJob calls leave, with which the master logs a text and gives up its role.
func switchDuringAJob(t *testing.T, logged string, leave func(master *broker.Broker) error) {
	t.Parallel()
	members := broker.StartRelayingGroup(t, broker.Options{Name: "group",
		Attributes: `stopGracePeriod="600000"`})
	address := must.Get(membership.View(t.Context(), members[0]))(t).Master
	isMaster := func(b *broker.Broker) bool { return b.Member() == address }
	master := members[slices.IndexFunc(members, isMaster)]
	d := jms.Start(t, jms.V5)
	holder := d.Connect(master.URL())
	holder.Send("queue://held", 1, "job")
	held := holder.Session(jms.Client).Consumer(jms.ConsumerOptions{Dest: "queue://held"})
	held.Wait(1, wait.Timeout)

	hasLeft := make(chan error)
	go func() { hasLeft <- leave(master) }()
	wait.For(t, wait.Timeout, "the switch to begin", func() (string, bool) {
		return master.Log(5), master.LogHas(logged)
	})
	other := d.Connect(master.URL())
	other.Send("queue://other", 100, "m{}")
	other.Consumer("queue://other").Wait(100, wait.Timeout)

	must.OK(t, held.Ack())
	must.OK(t, <-hasLeft)
	successor := members[slices.IndexFunc(members, func(b *broker.Broker) bool { return b != master })]
	if left := d.Connect("failover:("+successor.URL()+")").Browse("queue://held", ""); len(left) > 0 {
		t.Errorf("the job is back after the switch: %v", left)
	}
}
