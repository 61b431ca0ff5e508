package platforms

import (
	"context"
	"fmt"
	"strconv"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/cli/verify/ledger"
	"hopwire/test/kit/must"
)

const (
	// sendPause is the least time between two sends.
	sendPause = 25 * time.Millisecond
	// steadyTime is how long a sender sends before and after an event.
	steadyTime = 100 * sendPause
	// lastText follows the numbered messages, so that a reader knows when it has all.
	lastText = "last"
	user     = "app"
	password = "password-of-the-test"
)

// sender sends numbered persistent messages to a queue, each after the last has been confirmed. Its
// connection fails over, so a send is under way at each kill.
type sender struct {
	t         *testing.T
	queue     *client.Destination
	pause     time.Duration
	ledger    ledger.Ledger
	finishing atomic.Bool
	ended     chan error
	// longestPause is the longest time that a send has taken. It is read after ended.
	longestPause time.Duration
}

// connect opens a session with failover between some addresses.
func connect(ctx context.Context, t *testing.T, addresses string) (*client.Conn, *client.Session) {
	t.Helper()
	url := "failover:(" + addresses + ")?maxReconnectDelay=500&randomize=false" +
		"&nested.connectionTimeout=5000"
	conn := must.Get(client.Dial(ctx, url, client.WithLogin(user, password)))(t)
	return conn, must.Get(conn.Session(ctx, client.AutoAck))(t)
}

// startSender begins to send, and returns when some messages are confirmed.
func startSender(t *testing.T, addresses, queue string) *sender {
	t.Helper()
	return startPacedSender(t, sendPause, addresses, queue)
}

// startPacedSender is startSender with another pause between two sends.
func startPacedSender(t *testing.T, pause time.Duration, addresses, queue string) *sender {
	t.Helper()
	s := &sender{t: t, pause: pause, queue: client.Queue(queue), ended: make(chan error, 1)}
	ctx, cancel := context.WithTimeout(t.Context(), waitLimit)
	defer cancel()
	conn, session := connect(ctx, t, addresses)
	producer := must.Get(session.Producer(ctx, s.queue))(t)
	go func() {
		err := s.send(t.Context(), producer)
		_ = conn.Close(t.Context()) // each send has had its answer
		s.ended <- err
	}()
	s.awaitMore(int64(steadyTime / s.pause))
	return s
}

func (s *sender) send(ctx context.Context, producer *client.Producer) error {
	for pace := time.Tick(s.pause); !s.finishing.Load(); <-pace {
		began := time.Now()
		number := s.ledger.Send(ledger.Ordered)
		err := producer.Send(ctx, client.NewText(strconv.Itoa(number)))
		if err != nil {
			return err
		}
		s.longestPause = max(s.longestPause, time.Since(began))
		s.ledger.Confirm(number, ledger.Confirmation{})
	}
	return producer.Send(ctx, client.NewText(lastText))
}

// awaitMore waits for n more confirmations.
func (s *sender) awaitMore(n int64) {
	s.t.Helper()
	want := s.ledger.Counts().Confirmed + int(n)
	await(s.t, fmt.Sprint(n, " more confirmed"), func() (string, bool) {
		if len(s.ended) > 0 {
			s.t.Fatalf("the sender has failed: %v", <-s.ended)
		}
		confirmed := s.ledger.Counts().Confirmed
		return fmt.Sprint(confirmed, " of ", want), confirmed >= want
	})
}

// finish ends the sending, after a hundred more messages.
func (s *sender) finish() {
	s.t.Helper()
	s.awaitMore(int64(steadyTime / s.pause))
	s.finishing.Store(true)
	await(s.t, "the last one confirmed", func() (string, bool) { return "", len(s.ended) > 0 })
	must.OK(s.t, <-s.ended)
}

// audit receives the messages of a finished sender.
func (s *sender) audit(addresses string) ledger.Counts {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), waitLimit)
	defer cancel()
	conn, session := connect(ctx, s.t, addresses)
	defer conn.Close(ctx)
	consumer := must.Get(session.Consumer(ctx, s.queue))(s.t)
	for {
		text := must.Get(must.Get(consumer.Receive(ctx))(s.t).Text())(s.t)
		if text == lastText {
			return s.ledger.Counts()
		}
		s.ledger.ArriveText(text)
	}
}

// check fails the test unless each message of a finished sender arrives once, and in order.
func (s *sender) check(addresses string) {
	s.t.Helper()
	s.t.Logf("ledger: %d confirmed, longest pause %v", s.audit(addresses).Confirmed,
		s.longestPause.Round(100*time.Millisecond))
	if anomalies := s.ledger.Anomalies(); len(anomalies) > 0 {
		s.t.Errorf("anomalies = %v, want none", anomalies)
	}
}
