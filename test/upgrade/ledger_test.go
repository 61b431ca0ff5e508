package upgrade

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"sync"
	"testing"

	"hopwire/client"
	"hopwire/openwire"
	"hopwire/test/must"
	"hopwire/test/wait"
)

// ledger compares the messages that a broker has confirmed with those that have arrived. Their
// bodies are the numbers from 0.
type ledger struct {
	name string

	mu        sync.Mutex
	confirmed int
	arrivals  []int
	err       error // of the first send or delivery that has failed
}

// confirm records the outcome of a send.
func (l *ledger) confirm(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if err == nil {
		l.confirmed++
	} else if l.err == nil {
		l.err = err
	}
}

func (l *ledger) arrive(body string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	n, err := strconv.Atoi(body)
	if err == nil {
		l.arrivals = append(l.arrivals, n)
	} else if l.err == nil {
		l.err = err
	}
}

// snapshot returns the entries so far. It ends the test if a send or a delivery has failed.
func (l *ledger) snapshot(t *testing.T) (confirmed int, arrivals []int) {
	t.Helper()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		t.Fatalf("%s: %v", l.name, l.err)
	}
	return l.confirmed, slices.Clone(l.arrivals)
}

// audit waits for the last confirmed message, and returns the numbers that have not arrived before
// it and those that have arrived more than once.
func (l *ledger) audit(t *testing.T) (lost, doubled []int) {
	t.Helper()
	wait.For(t, wait.Timeout, "at the end of "+l.name, func() (string, bool) {
		confirmed, arrivals := l.snapshot(t)
		return fmt.Sprintf("%d of %d", len(arrivals), confirmed), slices.Contains(arrivals, confirmed-1)
	})
	confirmed, arrivals := l.snapshot(t)
	times := map[int]int{}
	for _, n := range arrivals {
		times[n]++
	}
	for n := range confirmed {
		switch {
		case times[n] == 0:
			lost = append(lost, n)
		case times[n] > 1:
			doubled = append(doubled, n)
		}
	}
	return lost, doubled
}

// expectEachOnce checks that every confirmed message arrives once, and in order.
func (l *ledger) expectEachOnce(t *testing.T) {
	t.Helper()
	if lost, doubled := l.audit(t); len(lost)+len(doubled) > 0 {
		t.Fatalf("%s has lost %v and doubled %v", l.name, lost, doubled)
	}
	if _, arrivals := l.snapshot(t); !slices.IsSorted(arrivals) {
		t.Fatalf("%s is out of order: %v", l.name, arrivals)
	}
}

// connect opens a session. It lasts until leave is called or the test ends.
func connect(t *testing.T, url string, options ...client.Option) (_ *client.Session, leave func()) {
	t.Helper()
	ctx := deadline(t)
	redelivery := client.DefaultRedelivery()
	redelivery.Maximum = -1 // each broken link counts as a delivery
	conn, err := client.Dial(ctx, url, append(options, client.WithRedelivery(redelivery))...)
	must.OK(t, err)
	t.Cleanup(func() { _ = conn.Close(t.Context()) }) // the context has ended, so it does not wait
	session, err := conn.Session(ctx, client.AutoAck)
	must.OK(t, err)
	return session, func() { must.OK(t, conn.Close(deadline(t))) }
}

// deadline returns the context for one step of a test.
func deadline(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	return ctx
}

// batch is the number of messages that a step of a test sends to each destination.
const batch = 20

// send sends the next batch, and waits until it is confirmed.
func (l *ledger) send(t *testing.T, url string, to *client.Destination) {
	t.Helper()
	ctx := deadline(t)
	session, leave := connect(t, url)
	producer, err := session.Producer(ctx, to)
	must.OK(t, err)
	first, _ := l.snapshot(t)
	for n := range batch {
		l.confirm(producer.Send(ctx, client.NewText(strconv.Itoa(first+n))))
	}
	leave()
}

// receive records the messages of a queue or a durable subscription until leave is called. With a
// failover: URL, the client hides duplicates.
func (l *ledger) receive(t *testing.T, url string, from *client.Destination) (leave func()) {
	t.Helper()
	var options []client.ConsumerOption
	if from.Type == openwire.TypeTopic {
		options = append(options, client.WithDurable("ledger"))
	}
	session, leave := connect(t, url, client.WithClientID(l.name))
	_, err := session.Consume(t.Context(), from, func(_ context.Context, m *client.Message) error {
		body, _ := m.Text() // arrive refuses an empty text
		l.arrive(body)
		return nil
	}, options...)
	must.OK(t, err)
	return leave
}

// A store that is set back lacks the messages since then, and has the consumed ones again.
func TestTheLedgerNoticesLostAndDoubledMessages(t *testing.T) {
	t.Parallel()
	b := newBroker(t, releases[0], "a")
	data := filepath.Join(b.Dir(), "data")
	l := &ledger{name: "orders"}
	queue := client.Queue(l.name)
	b.Restart()
	l.send(t, b.URL(), queue)
	b.Stop()
	run(t, b.Dir(), "cp", "-a", data, data+".old")

	b.Restart()
	leave := l.receive(t, b.URL(), queue)
	l.expectEachOnce(t)
	leave()
	l.send(t, b.URL(), queue)
	b.Stop()
	must.OK(t, os.RemoveAll(data))
	must.OK(t, os.Rename(data+".old", data))

	b.Restart()
	l.send(t, b.URL(), queue)
	l.receive(t, b.URL(), queue)
	if lost, doubled := l.audit(t); len(lost) != batch || len(doubled) != batch {
		t.Errorf("it reports %v as lost and %v as doubled", lost, doubled)
	}
}
