package interop

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// TestACleanStopLeavesNothingInDoubt stops the broker while an auto-acknowledging consumer is
// receiving. If an acknowledged message is redelivered, the client sends it to the dead letter
// queue as a duplicate. ActiveMQ gives no such guarantee.
func TestACleanStopLeavesNothingInDoubt(t *testing.T) {
	t.Parallel()
	const stops, each = 5, 400
	for _, x := range []struct {
		kind   broker.Kind
		client jms.Version
	}{{broker.Hopwire, jms.V5}, {broker.Hopwire, jms.V6}, {broker.ActiveMQ, jms.V5}} {
		t.Run(x.kind.String()+" "+x.client.String(), func(t *testing.T) {
			if x.kind.Real() {
				need.Soak(t) // its result is only logged
			}
			need.NoRepeat(t)
			b := broker.Start(t, x.kind, broker.Options{Persistent: true})
			d := jms.Start(t, x.client)
			const n = (stops + 1) * each
			s := d.Connect(b.URL()).Session(jms.Transacted)
			s.Send(jms.SendOptions{Dest: "queue://Q.IN", N: n, Body: "{}"})
			must.OK(t, s.Commit())
			c := d.Connect(failover(b)).Session(jms.Auto).Consumer(jms.ConsumerOptions{
				Dest: "queue://Q.IN?consumer.prefetchSize=100", Delay: time.Millisecond})
			for i := range stops {
				c.Wait((i+1)*each, wait.Timeout)
				b.Restart()
			}
			var twice []int
			wait.For(t, wait.Timeout, "each message", func() (string, bool) {
				var missing []int
				missing, twice = tally(t, n, c)
				return fmt.Sprint("it lacks ", few(missing)), len(missing) == 0
			})
			again := 0
			for _, m := range c.Received() {
				if m.Redelivered {
					again++
				}
			}
			dead := len(d.Connect(b.URL()).Browse("queue://ActiveMQ.DLQ", ""))
			t.Logf("%d messages, %d stops: %d twice, %d redelivered, %d dead letters", n, stops,
				len(twice), again, dead)
			t.Run("none comes again", func(t *testing.T) {
				need.Idle(t) // a stop waits 2 s for a consumer, and only 500 ms for a silent one
				if x.kind == broker.Hopwire && len(twice)+again+dead > 0 {
					t.Errorf("twice %v, %d redelivered, %d dead letters", few(twice), again, dead)
				}
			})
		})
	}
}

// TestACleanStopExecutesACommitOrNot uses a transacted producer that repeats every transaction
// reported as rolled back. ActiveMQ commits some transactions that its client sees as rolled back.
func TestACleanStopExecutesACommitOrNot(t *testing.T) {
	t.Parallel()
	const stops, each = 5, 100
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true})
	d := jms.Start(t, jms.V5)
	s := d.Connect(failover(b)).Session(jms.Transacted)
	var committed atomic.Int64
	failed := 0
	stop, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		for {
			select {
			case <-stop:
				return
			default:
			}
			_, err := s.TrySend(jms.SendOptions{Dest: "queue://Q.TX",
				From: 2 * int(committed.Load()), N: 2, Body: "{}"})
			if err == nil {
				err = s.Commit()
			}
			if err != nil {
				failed++
				t.Log(err)
				_ = s.Rollback() // the transaction may no longer exist
				continue
			}
			committed.Add(1)
		}
	}()
	for range stops {
		goal := committed.Load() + each
		wait.For(t, wait.Timeout, "committed", func() (string, bool) {
			n := committed.Load()
			return fmt.Sprintf("%d of %d", n, goal), n >= goal
		})
		b.Restart()
	}
	close(stop)
	<-ended
	n := 2 * int(committed.Load())
	c := d.Connect(b.URL()).Consumer("queue://Q.TX")
	c.Wait(n, wait.Timeout)
	c.Silent(100 * time.Millisecond)
	lost, twice := tally(t, n, c)
	t.Logf("%d committed in %d lives of the broker, %d commits failed, %d lost, %d twice", n,
		stops+1, failed, len(lost), len(twice))
	if len(lost)+len(twice) > 0 {
		t.Errorf("lost %v, twice %v", few(lost), few(twice))
	}
}

// TestACleanStopOfABridgedBrokerNeitherLosesNorDoubles stops the Hopwire end of a bridge while
// messages cross it. If both ends are Hopwire, it stops them alternately.
func TestACleanStopOfABridgedBrokerNeitherLosesNorDoubles(t *testing.T) {
	t.Parallel()
	mostPairs(t, func(t *testing.T, p pair) {
		const queue, stops, each = "Q.ON", 4, 300
		const n = (stops + 1) * each
		if p.a != broker.Hopwire && p.b != broker.Hopwire {
			return // there is no Hopwire broker to stop
		}
		b := broker.Start(t, p.b, broker.Options{Name: "b", Persistent: true})
		a := broker.Start(t, p.a, broker.Options{Name: "a", Persistent: true,
			Connectors: []broker.Connector{{Name: "ab",
				URI: broker.Static(b) + "?initialReconnectDelay=100&maxReconnectDelay=100"}}})
		d := jms.Start(t, jms.V5)
		// This consumer only creates demand. A stop does not wait for one that a busy machine holds up.
		d.Connect(failover(b)).Session(jms.Auto).Consumer(jms.ConsumerOptions{
			Dest: "queue://" + queue + "?consumer.prefetchSize=0", Pull: true})
		s, sent := d.Connect(failover(a)).Session(jms.Auto), make(chan error, 1)
		go func() {
			for i := range n {
				_, err := s.TrySend(jms.SendOptions{Dest: "queue://" + queue, From: i, N: 1, Body: "{}"})
				if err != nil {
					sent <- err
					return
				}
			}
			sent <- nil
		}()
		for i := range stops {
			b.WaitQueue(queue, wait.Timeout, "further on",
				func(s broker.Stats) bool { return s.Size >= (i+1)*each })
			if one := []*broker.Broker{a, b}[i%2]; one.Kind() == broker.Hopwire {
				one.Restart()
			}
		}
		must.OK(t, <-sent)
		a.WaitQueue(queue, wait.Timeout, "empty", empty)
		c := d.Connect(b.URL()).Consumer("queue://" + queue)
		c.Wait(n, wait.Timeout)
		b.WaitQueue(queue, wait.Timeout, "empty", empty)
		lost, twice := tally(t, n, c)
		dead := len(d.Connect(b.URL()).Browse("queue://ActiveMQ.DLQ", ""))
		t.Logf("%d messages: %d lost, %d twice, %d dead letters", n, len(lost), len(twice), dead)
		if len(lost)+len(twice)+dead > 0 {
			t.Errorf("lost %v, twice %v", few(lost), few(twice))
		}
	})
}
