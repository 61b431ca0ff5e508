package hostile

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// killRounds returns the minimum number of kills. A soak run continues until its time is up.
func killRounds() int {
	if need.FullSoak() {
		return 200
	}
	return 25
}

// lane is one workload: clients that run until the broker is killed, and a record of the
// confirmations that they received.
type lane interface {
	// begin prepares the broker for the clients. On the first call the broker's store is empty.
	begin(t *testing.T, p *process)
	// clients returns the workers of a round. Each gets its own connection.
	clients(round int) []worker
	// check consumes all messages after the restart and compares them with the record.
	check(t *testing.T, p *process)
	// told returns a progress summary for the log, and the number of completed operations.
	told() (text string, done int)
}

// worker is a client that returns without an error when the broker dies.
type worker struct {
	id  string // client id, or "" for none
	run func(context.Context, *client.Conn) error
}

func TestKilledAtAnyMomentNothingConfirmedIsLostOrDoubled(t *testing.T) {
	p := newProcess(t, setup{unborn: true, attrs: withScheduler, body: prioritizedPolicy})
	lanes := []lane{&flow{queue: "PLAIN"}, &flow{queue: "FLOW", taken: true}, &sends{}, &moves{},
		&branches{}, &jobs{}, &priorities{}}
	random := rand.New(rand.NewPCG(uint64(time.Now().UnixNano()), 5))
	until := time.Now().Add(need.SoakTime(t))
	slowest, round := time.Duration(0), 0
	for ; round < killRounds() || time.Now().Before(until); round++ {
		slowest = max(slowest, p.start())
		for _, l := range lanes {
			l.begin(t, p)
		}
		work(t, p, lanes, round, 20*time.Millisecond+time.Duration(random.IntN(350))*time.Millisecond)
		slowest = max(slowest, p.start())
		for _, l := range lanes {
			l.check(t, p)
		}
		p.stop() // a clean stop persists the acknowledgements of the checks
		if t.Failed() {
			t.Fatalf("round %d", round)
		}
	}
	t.Logf("%d kills, slowest start %v", round, slowest)
	for _, l := range lanes {
		text, done := l.told()
		t.Log(text)
		if done == 0 {
			t.Error("nothing was done there")
		}
	}
}

// dial connects a client that does not reconnect.
func dial(ctx context.Context, t testing.TB, addr string, o ...client.Option) *client.Conn {
	t.Helper()
	conn, err := client.Dial(ctx, "tcp://"+addr, o...)
	if err != nil {
		t.Fatal(err)
	}
	return conn
}

// work runs all clients and kills the broker after the given time.
func work(t *testing.T, p *process, lanes []lane, round int, after time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	defer cancel()
	var all sync.WaitGroup
	for _, l := range lanes {
		for _, w := range l.clients(round) {
			conn := dial(ctx, t, p.addr(), client.WithClientID(w.id))
			all.Go(func() {
				if err := w.run(ctx, conn); err != nil && conn.Err() == nil {
					t.Error(err)
				}
				_ = conn.Close(ctx) // the broker is gone
			})
		}
	}
	timer := time.NewTimer(after)
	<-timer.C
	p.kill()
	all.Wait()
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		t.Error("the clients did not notice that the broker is gone")
	}
}
