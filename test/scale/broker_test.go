package scale

import (
	"context"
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

func openSession(t *testing.T, b *broker.Broker) (*client.Conn, *client.Session) {
	t.Helper()
	ctx := t.Context()
	conn, err := client.Dial(ctx, b.URL())
	ok(t, err)
	t.Cleanup(func() { _ = conn.Close(ctx) }) // ctx has ended, so this cuts the connection
	session, err := conn.Session(ctx, client.AutoAck)
	ok(t, err)
	return conn, session
}

// pump passes messages of 1 KiB through four queues, each with a producer and a consumer, as fast
// as it can. A persistent producer has up to 100 unconfirmed.
func pump(t *testing.T, b *broker.Broker, messages int, persistent bool) {
	t.Helper()
	const pairs = 4
	var received atomic.Int64
	var producers sync.WaitGroup
	ctx := t.Context()
	report := func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	for i := range pairs {
		queue := client.Queue(fmt.Sprint("Q.", persistent, ".", i))
		_, from := openSession(t, b)
		_, err := from.Consume(ctx, queue, func(context.Context, *client.Message) error {
			received.Add(1)
			return nil
		})
		ok(t, err)
		_, to := openSession(t, b)
		p, err := to.Producer(ctx, queue, client.Window(100))
		ok(t, err)
		producers.Go(func() {
			m := client.NewBytes(make([]byte, bodyBytes))
			for range messages / pairs {
				if persistent {
					report(p.SendAsync(ctx, m, report))
				} else {
					report(p.Send(ctx, m, client.NonPersistent()))
				}
			}
		})
	}
	producers.Wait()
	wait.For(t, maxWait, "all received", func() (string, bool) {
		return fmt.Sprint(received.Load()), received.Load() == int64(messages)
	})
}

// TestMeasureOneBroker prints the event loop's share of a broker's CPU time with the ceiling that
// follows from it, and the memory of a queue.
func TestMeasureOneBroker(t *testing.T) {
	need.Soak(t)
	dir := t.TempDir()
	b := broker.Start(t, profiled(t, dir), broker.Options{Persistent: true, Bench: true})

	const queues = 20_000
	conn, _ := openSession(t, b)
	saveProfile(t, b, dir, "empty")
	for i := range queues {
		ok(t, conn.AddDestination(t.Context(), client.Queue(fmt.Sprint("empty.", i))))
	}
	saveProfile(t, b, dir, "queues")
	fmt.Printf("an empty queue: %.1f kB of live heap\n",
		(liveBytes(t, dir, "queues")-liveBytes(t, dir, "empty"))/queues/1000)

	b.Kill9()
	b = broker.Start(t, b.Kind(), broker.Options{Persistent: true, Bench: true})
	for _, load := range []struct {
		name     string
		messages int
	}{
		{"non-persistent", need.Shorten(600_000, 120_000)},
		{"persistent", need.Shorten(200_000, 40_000)},
	} {
		saveProfile(t, b, dir, "before")
		before := usageOf(t, b.PID())
		pump(t, b, load.messages, load.name == "persistent")
		each := (usageOf(t, b.PID()).cpu - before.cpu) / time.Duration(load.messages)
		saveProfile(t, b, dir, load.name)
		share := loopShare(t, dir, load.name)
		fmt.Printf("%s: %v of CPU a message, %.0f %% on the loop; derived: at most %.0f a second,"+
			" on %.1f cores\n", load.name, each, 100*share, 1/(share*each.Seconds()), 1/share)
	}
}
