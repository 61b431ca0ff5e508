package upgrade

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"hopwire/client"
	"hopwire/internal/cli/verify/ledger"
	"hopwire/openwire"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// stream is the messages to one destination. Their bodies are their numbers in the ledger.
type stream struct {
	ledger.Ledger
	name string
}

// sendNext sends the next message with a function that waits for its confirmation.
func (s *stream) sendNext(send func(body string) error) error {
	number := s.Send(ledger.Ordered)
	err := send(strconv.Itoa(number))
	if err == nil {
		s.Confirm(number, ledger.Confirmation{})
	}
	return err
}

// audit waits for the last confirmed message, and returns those that have not arrived before it and
// those that have arrived more than once.
func (s *stream) audit(t *testing.T) (lost, doubled []ledger.Anomaly) {
	t.Helper()
	wait.For(t, wait.Timeout, "at the end of "+s.name, func() (string, bool) {
		c := s.Counts()
		return fmt.Sprintf("%+v", c), s.HasArrived(c.Confirmed - 1)
	})
	if unexpected := s.Anomalies(ledger.Unexpected); len(unexpected) > 0 {
		t.Fatalf("%s has messages that were never sent: %v", s.name, unexpected)
	}
	return s.Anomalies(ledger.Lost), s.Anomalies(ledger.DoubledUnmarked)
}

// expectEachOnce checks that every confirmed message arrives once, and in order.
func (s *stream) expectEachOnce(t *testing.T) {
	t.Helper()
	s.audit(t)
	if anomalies := s.Anomalies(); len(anomalies) > 0 {
		t.Fatalf("anomalies of %s = %v, want none", s.name, anomalies)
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
func (s *stream) send(t *testing.T, url string, to *client.Destination) {
	t.Helper()
	ctx := deadline(t)
	session, leave := connect(t, url)
	producer, err := session.Producer(ctx, to)
	must.OK(t, err)
	send := func(body string) error { return producer.Send(ctx, client.NewText(body)) }
	for range batch {
		must.OK(t, s.sendNext(send))
	}
	leave()
}

// receive records the messages of a queue or a durable subscription until leave is called. With a
// failover: URL, the client hides duplicates.
func (s *stream) receive(t *testing.T, url string, from *client.Destination) (leave func()) {
	t.Helper()
	var options []client.ConsumerOption
	if from.Type == openwire.TypeTopic {
		options = append(options, client.WithDurable("ledger"))
	}
	session, leave := connect(t, url, client.WithClientID(s.name))
	_, err := session.Consume(t.Context(), from, func(_ context.Context, m *client.Message) error {
		body, _ := m.Text() // the ledger reports an empty text
		s.ArriveText(body)
		return nil
	}, options...)
	must.OK(t, err)
	return leave
}

// A store that is set back lacks the messages since then, and has the consumed ones again.
func TestTheLedgerNoticesLostAndDoubledMessages(t *testing.T) {
	t.Parallel()
	b := newBroker(t, settings{}, "a")
	data := filepath.Join(b.Dir(), "data")
	s := &stream{name: "orders"}
	queue := client.Queue(s.name)
	b.Restart()
	s.send(t, b.URL(), queue)
	b.Stop()
	run(t, b.Dir(), "cp", "-a", data, data+".old")

	b.Restart()
	leave := s.receive(t, b.URL(), queue)
	s.expectEachOnce(t)
	leave()
	s.send(t, b.URL(), queue)
	b.Stop()
	must.OK(t, os.RemoveAll(data))
	must.OK(t, os.Rename(data+".old", data))

	b.Restart()
	s.send(t, b.URL(), queue)
	s.receive(t, b.URL(), queue)
	if lost, doubled := s.audit(t); len(lost) != batch || len(doubled) != batch {
		t.Errorf("it reports %v as lost and %v as doubled", lost, doubled)
	}
}
