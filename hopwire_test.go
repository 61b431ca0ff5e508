package hopwire

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"regexp"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func embed(ctx context.Context, t *testing.T, name string) *Broker {
	t.Helper()
	b, err := Embed(ctx, name, Options{Log: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// end stops a broker and waits for it.
func end(t *testing.T, b *Broker) {
	t.Helper()
	b.Stop()
	if err := b.Wait(); err != nil {
		t.Error(err)
	}
}

// roundTrip sends one message to an embedded broker and receives it.
func roundTrip(ctx context.Context, t *testing.T, b *Broker) {
	t.Helper()
	conn, err := client.Dial(ctx, "tcp://inside", client.WithDialer(b.Dial))
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close(ctx)
	s, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		t.Fatal(err)
	}
	p, err := s.Producer(ctx, client.Queue("Q"))
	if err == nil {
		err = p.Send(ctx, client.NewText("x"))
	}
	if err != nil {
		t.Fatal(err)
	}
	c, err := s.Consumer(ctx, client.Queue("Q"))
	if err == nil {
		_, err = c.Receive(ctx)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// Starting, using and stopping an embedded broker takes a few milliseconds, so that each test can
// have its own. The limit here is ten times the promise.
func TestAnEmbeddedBrokerStartsAndEndsAtOnceAndLeavesNothing(t *testing.T) {
	ctx := t.Context()
	end(t, embed(ctx, t, "warm"))
	before := runtime.NumGoroutine()
	const rounds = 5
	begin := time.Now()
	for range rounds {
		b := embed(ctx, t, "one")
		roundTrip(ctx, t, b)
		end(t, b)
	}
	took := time.Since(begin) / rounds
	t.Logf("start, one message, stop: %v", took)
	t.Run("in time", func(t *testing.T) {
		need.Idle(t)
		if took > 500*time.Millisecond {
			t.Errorf("start, one message and stop took %v", took)
		}
	})
	wait.For(t, wait.Timeout, fmt.Sprint("at ", before, " goroutines"), func() (string, bool) {
		n := runtime.NumGoroutine()
		return fmt.Sprint(n, " are left"), n <= before
	})
}

func TestEmbeddedBrokersShareNothing(t *testing.T) {
	ctx := t.Context()
	var all sync.WaitGroup
	for i := range 20 {
		all.Go(func() {
			b := embed(ctx, t, "same") // of one name, at the same time
			roundTrip(ctx, t, b)
			if s, err := b.Status(ctx); err != nil || s.Totals.Enqueued != 1 {
				t.Errorf("broker %d: %+v, %v", i, s, err)
			}
			end(t, b)
		})
	}
	all.Wait()
}

func TestAnEmbeddedBrokerThatEndedCannotBeDialled(t *testing.T) {
	b := embed(t.Context(), t, "gone")
	end(t, b)
	if c, err := b.Dial(t.Context(), ""); !errors.Is(err, net.ErrClosed) ||
		err.Error() != "broker gone has stopped" {
		t.Errorf("%v, %v", c, err)
	}
}

func TestAnEmbeddedBrokerNeedsAName(t *testing.T) {
	if _, err := Embed(t.Context(), "", Options{}); err == nil ||
		err.Error() != "the broker's name is empty" {
		t.Errorf("got %v", err)
	}
}

func TestAnEmbeddedBrokersNameIsSanitizedAsInAFile(t *testing.T) {
	b := embed(t.Context(), t, `a<b>&"c" 'd'`)
	defer end(t, b)
	if b.Name() != "a_b___c___d_" || b.URL() != "" || len(b.Connectors()) > 0 {
		t.Errorf("it is %q at %q, %q", b.Name(), b.URL(), b.Connectors())
	}
}

func TestAProgramThatStopsItsBrokerIsNamedInTheLog(t *testing.T) {
	var log strings.Builder
	b, err := Embed(t.Context(), "b", Options{Log: slog.New(slog.NewTextHandler(&log, nil))})
	if err != nil {
		t.Fatal(err)
	}
	end(t, b)
	if want := `msg=stopping broker=b why="asked to by the program"`; !strings.Contains(log.String(),
		want) {
		t.Errorf("no %s in\n%s", want, log.String())
	}
}

func TestAConnectionOpensNoMoreThanItsConnectorAllows(t *testing.T) {
	ctx := t.Context()
	setup, err := Parse("q.xml", `<broker persistent="false"
		xmlns="http://activemq.apache.org/schema/core" brokerName="q"><transportConnectors>
		<transportConnector uri="tcp://127.0.0.1:0" maximumProducersAllowedPerConnection="0"
			maximumConsumersAllowedPerConnection="1"/></transportConnectors></broker>`, Options{})
	must.OK(t, err)
	b, err := setup.Start(ctx)
	must.OK(t, err)
	t.Cleanup(func() { must.OK(t, b.Wait()) })
	conn, err := client.Dial(ctx, b.URL())
	must.OK(t, err)
	defer conn.Close(ctx)
	s, err := conn.Session(ctx, client.AutoAck)
	must.OK(t, err)
	first, err := s.Consumer(ctx, client.Queue("Q"))
	must.OK(t, err)
	_, ofConsumer := s.Consumer(ctx, client.Queue("Q"))
	_, ofProducer := s.Producer(ctx, client.Queue("Q"))
	for what, err := range map[string]error{"Consumers": ofConsumer, "Producers": ofProducer} {
		if err == nil || !strings.Contains(err.Error(), "maximum"+what+"AllowedPerConnection") {
			t.Errorf("one more of its %s: %v", what, err)
		}
	}
	must.OK(t, first.Close())
	_, err = s.Consumer(ctx, client.Queue("Q"))
	must.OK(t, err)
}

func dialSession(t *testing.T, b *Broker, mode client.AckMode, o ...client.Option) *client.Session {
	t.Helper()
	o = append(o, client.WithDialer(b.Dial))
	conn := must.Get(client.Dial(t.Context(), "tcp://inside", o...))(t)
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // the broker may have stopped
	return must.Get(conn.Session(t.Context(), mode))(t)
}

func sendText(t *testing.T, b *Broker, queue string, m *client.Message) {
	t.Helper()
	session := dialSession(t, b, client.AutoAck)
	producer := must.Get(session.Producer(t.Context(), client.Queue(queue)))(t)
	must.OK(t, producer.Send(t.Context(), m))
}

func TestAnEmbeddedBrokerHoldsADelayedMessage(t *testing.T) {
	b := embed(t.Context(), t, "b")
	defer end(t, b)
	m := client.NewText("tomorrow")
	must.OK(t, m.SetProperty("AMQ_SCHEDULED_DELAY", (24*time.Hour).Milliseconds()))
	sendText(t, b, "Q", m)
	if d := must.Get(b.Explain(t.Context(), "Q", ""))(t).Destination; d.Size != 0 || d.Scheduled != 1 {
		t.Errorf("%d messages wait and %d are scheduled", d.Size, d.Scheduled)
	}
}

func TestAnExplanationPrintsAsText(t *testing.T) {
	b := embed(t.Context(), t, "b")
	defer end(t, b)
	sendText(t, b, "Q", client.NewText("x"))
	x := must.Get(b.Explain(t.Context(), "Q", ""))(t)
	want := regexp.MustCompile(`^queue://Q on broker b: 1 message, 0 in flight, 0 consumers\n` +
		`  1 message: \w.* \(NO_CONSUMER\); .*to fix: \w`)
	if !want.MatchString(fmt.Sprint(x)) || fmt.Sprint(*x) != fmt.Sprint(x) {
		t.Errorf("it prints\n%v", x)
	}
}

func TestAHandlersErrorIsTheCauseOfItsDeadLetter(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	b := embed(t.Context(), t, "b")
	defer end(t, b)
	dlq := must.Get(dialSession(t, b, client.AutoAck).Consumer(ctx, client.Queue("ActiveMQ.DLQ")))(t)
	for mode, detail := range map[client.AckMode]string{
		client.AutoAck: "", client.ClientAck: "", client.DupsOKAck: "", client.Transacted: "",
		client.IndividualAck: "\xff" + strings.Repeat("ü", 70_000), // too long for OpenWire
	} {
		session := dialSession(t, b, mode,
			client.WithRedelivery(client.Redelivery{Maximum: 2, Initial: time.Millisecond}))
		must.Get(session.Consume(ctx, client.Queue(mode.String()),
			func(_ context.Context, m *client.Message) error {
				return fmt.Errorf("no stock at attempt %d%s", m.DeliveryCount, detail)
			}))(t)
		sendText(t, b, mode.String(), client.NewText("order"))
		cause, _ := must.Get(dlq.Receive(ctx))(t).Property("dlqDeliveryFailureCause")
		const want = "maximumRedeliveries=2, cause:no stock at attempt 3"
		if !strings.Contains(fmt.Sprint(cause), want) {
			t.Errorf("%v: the cause is %.200s", mode, cause)
		}
	}
}
