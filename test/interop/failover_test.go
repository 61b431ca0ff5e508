package interop

import (
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// failover returns a failover: URL with which a client reconnects quickly.
func failover(b *broker.Broker) string {
	return "failover:(" + b.URL() + ")?initialReconnectDelay=50&useExponentialBackOff=false"
}

// sending is a producer that sends numbered messages one at a time.
type sending struct {
	confirmed atomic.Int64
	stop      chan struct{}
	ended     chan error
}

func sendOn(s *jms.Session, dest string) *sending {
	x := &sending{stop: make(chan struct{}), ended: make(chan error, 1)}
	go func() {
		for {
			select {
			case <-x.stop:
				x.ended <- nil
				return
			default:
			}
			_, err := s.TrySend(jms.SendOptions{Dest: dest, From: int(x.confirmed.Load()), N: 1,
				Body: "{}"})
			if err != nil {
				x.ended <- err
				return
			}
			x.confirmed.Add(1)
		}
	}()
	return x
}

// more waits for the given number of additional confirmations.
func (x *sending) more(t *testing.T, least int64) {
	t.Helper()
	goal := x.confirmed.Load() + least
	wait.For(t, wait.Timeout, "confirmed", func() (string, bool) {
		n := x.confirmed.Load()
		return fmt.Sprintf("%d of %d", n, goal), n >= goal
	})
}

// end stops the producer and returns the number of confirmed messages.
func (x *sending) end(t *testing.T) int {
	t.Helper()
	close(x.stop)
	must.OK(t, <-x.ended)
	return int(x.confirmed.Load())
}

// TestNothingConfirmedIsLostWhenTheBrokerIsKilled uses a producer and a consumer from which
// failover hides the broker's crashes.
func TestNothingConfirmedIsLostWhenTheBrokerIsKilled(t *testing.T) {
	for _, v := range []jms.Version{jms.V5, jms.V6} {
		t.Run(v.String(), func(t *testing.T) {
			const kills, least = 3, 300
			b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true})
			d := jms.Start(t, v)
			c := d.Connect(failover(b)).Session(jms.Client).Consumer(
				jms.ConsumerOptions{Dest: "queue://Q.IN", Pull: true})
			out := d.Connect(failover(b))
			s := out.Session(jms.Auto)
			sent := sendOn(s, "queue://Q.IN")
			for i := range kills {
				c.Receive(50, wait.Timeout) // left unacknowledged at the kill
				sent.more(t, least)
				b.Kill9()
				b.Restart()
				out.WaitResumed(i+1, wait.Timeout)
			}
			n := sent.end(t)
			rest := d.Connect(b.URL()).Session(jms.Auto)
			must.OK(t, c.Close())
			last := rest.Consumer(jms.ConsumerOptions{Dest: "queue://Q.IN"})
			wait.For(t, wait.Timeout, "all at the last consumer", func() (string, bool) {
				return fmt.Sprintf("%d of %d", last.Count(), n), last.Count() >= n
			})
			last.Silent(100 * time.Millisecond)
			lost, twice := tally(t, n, last)
			t.Logf("%d confirmed in %d lives of the broker, %d lost, %d twice", n, kills+1, len(lost),
				len(twice))
			if len(lost)+len(twice) > 0 {
				t.Errorf("lost %v, twice %v", few(lost), few(twice))
			}
		})
	}
}

// taking is a transacted consumer. Messages in a confirmed commit are consumed permanently. Those
// in an unconfirmed commit are in doubt and may be redelivered.
type taking struct {
	committed map[string]int // number of commits, by message number
	doubted   map[string]bool
	complete  atomic.Bool // the end marker has come
	stop      chan struct{}
	ended     chan struct{}
}

const endMarker = "end"

// takeOn starts consuming on a new connection's session, and keeps the counts so far.
func (x *taking) takeOn(s *jms.Session, o jms.ConsumerOptions) {
	c := s.Consumer(o)
	x.stop, x.ended = make(chan struct{}), make(chan struct{})
	go func() {
		defer close(x.ended)
		for {
			got, err := c.TryReceive(5, 20*time.Millisecond)
			if err == nil && len(got) > 0 {
				err = s.Commit()
			}
			for _, m := range got {
				if m.Body == endMarker {
					x.complete.Store(true)
				}
				if err == nil {
					x.committed[m.Body]++
				} else {
					x.doubted[m.Body] = true
				}
			}
			select {
			case <-x.stop:
				return
			default:
			}
			if err != nil {
				return
			}
		}
	}()
}

func (x *taking) end() {
	close(x.stop)
	<-x.ended
}

// TestWhatAProducerSendsAgainAfterAKillIsConsumedOnce has a queue producer and a topic producer
// fail over while consumers receive their messages immediately.
func TestWhatAProducerSendsAgainAfterAKillIsConsumedOnce(t *testing.T) {
	for _, v := range []jms.Version{jms.V5, jms.V6} {
		t.Run(v.String(), func(t *testing.T) {
			const kills, least = 6, 200
			b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true})
			d := jms.Start(t, v)
			wants := []jms.ConsumerOptions{{Dest: "queue://Q", Pull: true},
				{Dest: "topic://T", Durable: "s", Pull: true}}
			var takes []*taking
			for range wants {
				takes = append(takes, &taking{committed: map[string]int{}, doubted: map[string]bool{}})
			}
			consume := func() {
				// Do not use failover: a failover client would filter out duplicates itself.
				conn, err := d.Dial(jms.ConnectOptions{URL: b.URL(), ClientID: "reader"})
				must.OK(t, err)
				for i, o := range wants {
					takes[i].takeOn(conn.Session(jms.Transacted), o)
				}
			}
			consume()
			var conns []*jms.Conn
			var sent []*sending
			for _, o := range wants {
				conn := d.Connect(failover(b))
				conns = append(conns, conn)
				sent = append(sent, sendOn(conn.Session(jms.Auto), o.Dest))
			}
			for i := range kills {
				for _, x := range sent {
					x.more(t, least)
				}
				b.Kill9()
				for _, x := range takes {
					x.end()
				}
				b.Restart()
				consume()
				for _, conn := range conns {
					conn.WaitResumed(i+1, wait.Timeout)
				}
			}
			for i, x := range sent {
				n, o := x.end(t), wants[i]
				// The marker is behind every message and every copy that was sent again.
				d.Connect(b.URL()).Send(o.Dest, 1, endMarker)
				wait.For(t, wait.Timeout, "at the end of "+o.Dest, func() (string, bool) {
					return "no marker", takes[i].complete.Load()
				})
				takes[i].end()
				takes[i].check(t, o.Dest, n)
			}
		})
	}
}

// check verifies that each of the n messages was consumed exactly once.
func (x *taking) check(t *testing.T, dest string, n int) {
	t.Helper()
	var lost, twice []int
	for i := range n {
		switch body := strconv.Itoa(i); {
		case x.committed[body] > 1:
			twice = append(twice, i)
		case x.committed[body] == 0 && !x.doubted[body]:
			lost = append(lost, i)
		}
	}
	t.Logf("%s: %d confirmed, %d in doubt, %d lost, %d twice", dest, n, len(x.doubted), len(lost),
		len(twice))
	if len(lost)+len(twice) > 0 {
		t.Errorf("%s: lost %v, twice %v", dest, few(lost), few(twice))
	}
}
