package client

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"hopwire/openwire/primitive"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/proxy"
	"hopwire/test/kit/wait"
)

// TestFailoverAgainstRealBrokers loses connections to a real broker, and the broker itself.
func TestFailoverAgainstRealBrokers(t *testing.T) {
	need.Slow(t)
	for _, kind := range kinds {
		t.Run(kind.String(), func(t *testing.T) { playFailover(t, kind) })
	}
}

func playFailover(t *testing.T, kind broker.Kind) {
	b := broker.Start(t, kind, broker.Options{Name: "real", Persistent: true})
	link := proxy.Start(t, b.Addr())
	const options = ")?initialReconnectDelay=5&maxReconnectDelay=100"
	broken := "failover:(" + link.URL() + options
	t.Run("nothing is lost or seen twice", func(t *testing.T) {
		exactlyOnce(t, broken, func() { interrupt(t, b, link, "ONCE") })
	})
	t.Run("transactions hold or fail as a whole", func(t *testing.T) {
		transactions(t, broken, func() { interrupt(t, b, link, "FROM") })
	})
	t.Run("temporary queues and requests come back", func(t *testing.T) {
		requestsAfterBreak(t, broken, func() { interrupt(t, b, link, "ASK") })
	})
	t.Run("a broker that crashed is found again", func(t *testing.T) {
		s := session(t, open(t, "failover:("+b.URL()+options), AutoAck)
		p := producer(t, s, Queue("CRASH"))
		send(t, p, "before")
		b.Kill9()
		err := during(t, func() error { return p.Send(bound(t), NewText("after")) }, b.Restart)
		must.OK(t, err)
		k := consumer(t, s, Queue("CRASH"))
		if got := texts(t, k, 2); got[0] != "before" || got[1] != "after" {
			t.Fatal(got)
		}
	})
}

// interrupt cuts the connections over a link. ActiveMQ gets time to remove the queue's consumer,
// because its handling of an earlier reconnect depends on thread timing.
func interrupt(t *testing.T, b *broker.Broker, link *proxy.Proxy, queue string) {
	if !b.Kind().Real() {
		link.Break()
		return
	}
	link.Cut()
	r := must.Get(open(t, b.URL()).Requester(bound(t)))(t)
	statistics := Queue("ActiveMQ.Statistics.Destination." + queue)
	wait.For(t, wait.Timeout, "without consumers", func() (string, bool) {
		answer := must.Get(r.Do(bound(t), statistics, NewText("")))(t)
		count, _ := must.Get(answer.Body())(t).(primitive.Map).Get("consumerCount")
		return fmt.Sprint(count), count == int64(0)
	})
	link.Heal()
}

func exactlyOnce(t *testing.T, uri string, interrupt func()) {
	const count = 400
	k := consumer(t, session(t, open(t, uri), AutoAck), Queue("ONCE"), WithPrefetchSize(50))
	p := producer(t, session(t, open(t, uri), AutoAck), Queue("ONCE"), Window(20))
	refused := make(chan error, count)
	err := during(t, func() error {
		for i := range count {
			err := p.SendAsync(bound(t), NewText(fmt.Sprint(i)), func(err error) {
				if err != nil {
					refused <- err
				}
			})
			if err != nil {
				return err
			}
		}
		return p.Flush(bound(t))
	}, func() {
		seen := map[string]int{}
		for i := range count {
			text := texts(t, k, 1)[0]
			if seen[text]++; seen[text] > 1 {
				t.Errorf("message %s came %d times", text, seen[text])
			}
			if i%60 == 30 {
				interrupt()
			}
		}
	})
	must.OK(t, err)
	select {
	case err := <-refused:
		t.Error(err)
	default:
	}
}

// transactions moves messages from one queue to another while connections break.
func transactions(t *testing.T, uri string, interrupt func()) {
	const count = 60
	direct := session(t, open(t, uri), AutoAck)
	p := producer(t, direct, Queue("FROM"))
	for i := range count {
		send(t, p, fmt.Sprint(i))
	}
	s := session(t, open(t, uri, WithRedelivery(Redelivery{Maximum: -1})), Transacted)
	k := consumer(t, s, Queue("FROM"), WithPrefetchSize(10))
	to := producer(t, s, Queue("TO"))
	out := consumer(t, direct, Queue("TO"))
	var moved []string
	limit := bound(t)
	for batch := 0; len(moved) < count; batch++ {
		if limit.Err() != nil {
			t.Fatalf("only %v were moved", moved)
		}
		n := 0
		for ; n < 3; n++ {
			ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
			m, err := k.Receive(ctx)
			cancel()
			if errors.Is(err, context.DeadlineExceeded) {
				break
			}
			must.OK(t, err)
			send(t, to, must.Get(m.Text())(t))
		}
		if batch%4 == 1 {
			interrupt()
		}
		err := s.Commit(bound(t))
		if err != nil && !errors.Is(err, ErrInDoubt) && !errors.Is(err, ErrRolledBack) {
			t.Fatal(err)
		}
		if err == nil && n == 0 {
			moved = append(moved, arrived(t, out)...)
		}
	}
	seen := map[string]int{}
	for _, text := range moved {
		if seen[text]++; seen[text] > 1 {
			t.Errorf("message %s was moved %d times", text, seen[text])
		}
	}
	none(t, out, 100*time.Millisecond)
}

// arrived returns the texts that have come so far.
func arrived(t *testing.T, k *Consumer) (all []string) {
	t.Helper()
	for {
		ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
		m, err := k.Receive(ctx)
		cancel()
		if errors.Is(err, context.DeadlineExceeded) {
			return all
		}
		must.OK(t, err)
		all = append(all, must.Get(m.Text())(t))
	}
}

func requestsAfterBreak(t *testing.T, uri string, interrupt func()) {
	server := session(t, open(t, uri), AutoAck)
	answers := producer(t, server, nil)
	_, err := server.Consume(bound(t), Queue("ASK"), func(ctx context.Context, m *Message) error {
		text, err := m.Text()
		if err != nil {
			return err
		}
		return answers.Reply(ctx, m, NewText(text+"!"))
	})
	must.OK(t, err)
	r := must.Get(open(t, uri).Requester(bound(t)))(t)
	for range 3 {
		m := must.Get(r.Do(bound(t), Queue("ASK"), NewText("x")))(t)
		if text, _ := m.Text(); text != "x!" {
			t.Fatalf("the reply is %s", text)
		}
		interrupt()
	}
}
