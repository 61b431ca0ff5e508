package scale

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// pprofNumber runs go tool pprof -top on a profile, and returns the number that a pattern selects.
func pprofNumber(t *testing.T, file, pattern string, flags ...string) float64 {
	t.Helper()
	args := append([]string{"tool", "pprof", "-top", "-nodefraction=0"}, flags...)
	out, err := exec.Command("go", append(args, file)...).CombinedOutput()
	found := regexp.MustCompile(pattern).FindSubmatch(out)
	if err != nil || found == nil {
		t.Fatalf("go tool pprof: %v, and no %s in:\n%.1000s", err, pattern, out)
	}
	n, err := strconv.ParseFloat(string(found[1]), 64)
	ok(t, err)
	return n
}

// loopShare returns the share of a CPU profile's samples that have an iteration of the event loop
// on their stack, on whichever goroutine.
func loopShare(t *testing.T, dir, name string) float64 {
	t.Helper()
	return pprofNumber(t, filepath.Join(dir, name+".cpu"),
		`([\d.]+)% +hopwire/internal/base/loop\.\(\*Loop\)\.iterate\n`) / 100
}

// liveBytes returns the size of the live heap in a heap profile.
func liveBytes(t *testing.T, dir, name string) float64 {
	t.Helper()
	return pprofNumber(t, filepath.Join(dir, name+".heap"), `of (\d+)B total`, "-unit=B")
}

func openSession(t *testing.T, b *broker.Broker,
	mode client.AckMode) (*client.Conn, *client.Session) {
	t.Helper()
	ctx := t.Context()
	conn, err := client.Dial(ctx, b.URL())
	ok(t, err)
	t.Cleanup(func() { _ = conn.Close(ctx) }) // ctx has ended, so this cuts the connection
	session, err := conn.Session(ctx, mode)
	ok(t, err)
	return conn, session
}

// loopLoad is a load whose share of the event loop is measured. It has four destinations, each with
// one producer.
type loopLoad struct {
	name      string
	messages  int // in a full run
	bodyBytes int
	// subscribers is their number for each topic, or 0 for queues with one consumer each.
	subscribers int
	mode        client.AckMode // of the producers
	send        func(context.Context, *client.Session, *client.Producer, *client.Message) error
}

func sendTransient(ctx context.Context, _ *client.Session, p *client.Producer,
	m *client.Message) error {
	return p.Send(ctx, m, client.NonPersistent())
}

func loopLoads(t *testing.T) []loopLoad {
	report := func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	inFlight := func(ctx context.Context, _ *client.Session, p *client.Producer,
		m *client.Message) error {
		return p.SendAsync(ctx, m, report)
	}
	confirmed := func(ctx context.Context, _ *client.Session, p *client.Producer,
		m *client.Message) error {
		return p.Send(ctx, m)
	}
	committed := func(ctx context.Context, s *client.Session, p *client.Producer,
		m *client.Message) error {
		return errors.Join(p.Send(ctx, m), s.Commit(ctx))
	}
	return []loopLoad{
		{"non-persistent", 600_000, bodyBytes, 0, client.AutoAck, sendTransient},
		{"topics with 10 subscribers", 100_000, bodyBytes, 10, client.AutoAck, sendTransient},
		{"persistent, 100 in flight", 200_000, bodyBytes, 0, client.AutoAck, inFlight},
		{"the same with 64 KiB", 20_000, 64 << 10, 0, client.AutoAck, inFlight},
		{"each send confirmed", 40_000, bodyBytes, 0, client.AutoAck, confirmed},
		{"each send committed", 40_000, bodyBytes, 0, client.Transacted, committed},
	}
}

// pump passes some messages of a load through a broker, as fast as it can.
func pump(t *testing.T, b *broker.Broker, load loopLoad, messages int) {
	t.Helper()
	const destinations = 4
	var received atomic.Int64
	var producers sync.WaitGroup
	ctx, receivers := t.Context(), max(1, load.subscribers)
	for i := range destinations {
		to := client.Queue(fmt.Sprint("load.", i))
		if load.subscribers > 0 {
			to = client.Topic(to.PhysicalName)
		}
		for range receivers {
			_, from := openSession(t, b, client.AutoAck)
			_, err := from.Consume(ctx, to, func(context.Context, *client.Message) error {
				received.Add(1)
				return nil
			})
			ok(t, err)
		}
		_, session := openSession(t, b, load.mode)
		p, err := session.Producer(ctx, to, client.Window(100))
		ok(t, err)
		producers.Go(func() {
			m := client.NewBytes(make([]byte, load.bodyBytes))
			for range messages / destinations {
				if err := load.send(ctx, session, p, m); err != nil {
					t.Error(err)
					return
				}
			}
		})
	}
	producers.Wait()
	wait.For(t, maxWait, "all received", func() (string, bool) {
		return fmt.Sprint(received.Load()), received.Load() == int64(messages*receivers)
	})
}

// TestMeasureOneBroker prints the event loop's share of a broker's CPU time with the ceiling that
// follows from it, and the memory of a queue.
func TestMeasureOneBroker(t *testing.T) {
	need.Soak(t)
	dir := t.TempDir()
	b := broker.Start(t, profiled(t, dir), broker.Options{Persistent: true, Bench: true})

	const queues = 20_000
	conn, _ := openSession(t, b, client.AutoAck)
	saveProfile(t, b, dir, "empty")
	for i := range queues {
		ok(t, conn.AddDestination(t.Context(), client.Queue(fmt.Sprint("empty.", i))))
	}
	saveProfile(t, b, dir, "queues")
	fmt.Printf("an empty queue: %.1f kB of live heap\n",
		(liveBytes(t, dir, "queues")-liveBytes(t, dir, "empty"))/queues/1000)

	b.Kill9()
	b = broker.Start(t, b.Kind(), broker.Options{Persistent: true, Bench: true})
	for _, load := range loopLoads(t) {
		t.Run(load.name, func(t *testing.T) {
			messages := need.Shorten(load.messages, load.messages/5)
			saveProfile(t, b, dir, "before")
			before := usageOf(t, b.PID())
			pump(t, b, load, messages)
			each := (usageOf(t, b.PID()).cpu - before.cpu) / time.Duration(messages)
			saveProfile(t, b, dir, "load")
			share := loopShare(t, dir, "load")
			fmt.Printf("%s: %v of CPU a message, %.0f %% on the loop; derived: at most %.0f a second,"+
				" on %.1f cores\n", load.name, each, 100*share, 1/(share*each.Seconds()), 1/share)
		})
	}
}
