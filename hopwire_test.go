package hopwire

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/must"
	"hopwire/test/need"
	"hopwire/test/wait"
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
