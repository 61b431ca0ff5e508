package scale

import (
	"flag"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/need"
)

var (
	spokes    = flag.Int("spokes", need.Shorten(1000, 50), "the number of shops")
	connector = flag.String("connector", "routed", "the shops' connector: listed, one-hop or routed")
	ownIDs    = flag.Bool("own-ids", false, "give each shop's subscriber a client id of its own")
	outage    = flag.Duration("outage", 2*time.Second, "how long the hub stays down")
	settle    = flag.Duration("settle", 15*time.Second, "the wait before the idle hub is measured")
	rate      = flag.Int("rate", 750, "the load, in deliveries a second")
	stay      = flag.Bool("stay", false, "measure nothing; run under load until interrupted")
	profiles  = flag.String("profile", "", "an absolute directory for the hub's profiles")
)

func TestShopsGetEveryMessageOnceAcrossRestartsOfTheHub(t *testing.T) {
	for name, shops := range map[string]int{"listed": 10, "routed": 18} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newChain(t, plan{shops: shops, connector: name, kind: broker.Hopwire,
				retry: "&amp;initialReconnectDelay=100&amp;useExponentialBackOff=false"})
			c.connect()
			stop := c.startLoad(100 * time.Millisecond)
			c.useAllQueues()
			checkArchive := c.startArchive(25 * time.Millisecond)
			c.restart(c.hub.Stop, 0)
			c.restart(c.hub.Kill9, 0)
			stop()
			checkArchive()
			c.checkExactlyOnce()
		})
	}
}

// TestMeasureShops prints the figures of a hub. $HOPWIRE_BASE names another binary for it.
func TestMeasureShops(t *testing.T) {
	need.Soak(t)
	if connectors[*connector] == "" || *spokes < 1 || *rate < 1 {
		t.Fatal("-connector must be listed, one-hop or routed, and -spokes and -rate at least 1")
	}
	p := plan{shops: *spokes, connector: *connector, hasOwnIDs: *ownIDs, kind: broker.Hopwire}
	p.hub.Bench = true
	switch {
	case *profiles != "":
		p.kind = profiled(t, *profiles)
	case os.Getenv("HOPWIRE_BASE") != "":
		p.kind = broker.Base
	}
	console := fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	p.hub.Flags = []string{"--http", console}
	m := &meter{chain: newChain(t, p)}
	fmt.Printf("%d shops, connector %q; the hub is process %d, its console http://%s/\n", p.shops,
		p.connector, m.hub.PID(), console)
	m.phase("start", func() string { return "no bridge" })
	m.phase("connect", func() string { return fmt.Sprintf("bridges %.1f s", m.connect().Seconds()) })
	m.phase("first-use", func() string { m.useAllQueues(); return "a message to each destination" })
	if *stay {
		m.stay()
		return
	}
	m.measureQuiet()
	m.measureRestarts()
}

// loadPeriod is the period in which four deliveries for each shop make the load of -rate:
// three of startLoad and one of startArchive.
func (c *chain) loadPeriod() time.Duration {
	return 4 * time.Second * time.Duration(len(c.shops)) / time.Duration(*rate)
}

// stay keeps a tenth of the usual load running until the test is interrupted.
func (c *chain) stay() {
	ctx, cancel := signal.NotifyContext(c.t.Context(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	defer c.startLoad(10 * c.loadPeriod())()
	fmt.Printf("running; to end it, press Ctrl-C or run: kill %d\n", os.Getpid())
	<-ctx.Done()
}

// meter prints what the hub uses in each phase of a run.
type meter struct{ *chain }

// phase runs work, and prints its result with the hub's usage. If work starts the hub again, the
// usage is that of the new process.
func (m *meter) phase(name string, work func() string) {
	pid, logged := m.hub.PID(), m.logLines()
	before := usageOf(m.t, pid)
	result := work()
	after := usageOf(m.t, m.hub.PID())
	if m.hub.PID() != pid {
		before.cpu = 0
	}
	cpu, took := after.cpu-before.cpu, after.at.Sub(before.at)
	fmt.Printf("%-10s %5.1f s  CPU %7.3f s %5.1f %%  RSS %4d MB  files %4d  log lines %5d  %s\n",
		name, took.Seconds(), cpu.Seconds(), 100*cpu.Seconds()/max(took.Seconds(), 0.1),
		after.rssBytes/1e6, after.files, m.logLines()-logged, result)
	if *profiles != "" {
		saveProfile(m.t, m.hub, *profiles, name)
		if name == "load" {
			fmt.Printf("%.0f %% of that CPU time on the loop\n", 100*loopShare(m.t, *profiles, name))
		}
	}
}

func (m *meter) logLines() int { return strings.Count(m.hub.Log(1<<30), "\n") }

// measureQuiet measures the idle hub, and single events on it.
func (m *meter) measureQuiet() {
	const times = 10
	m.phase("settle", func() string { <-time.After(*settle); return "" })
	m.phase("idle", func() string { <-time.After(*settle * 4 / 3); return "" })
	m.phase("rejoin", func() string {
		s, ctx := m.shops[0], m.t.Context()
		for range times {
			ok(m.t, s.StopConnector(ctx, "hub"))
			ok(m.t, s.StartConnector(ctx, "hub"))
			ok(m.t, m.sendDown(s, 0))
			m.waitDelivered()
		}
		return fmt.Sprint("one shop leaves and joins ", times, " times")
	})
	m.phase("topic", func() string {
		for range times {
			ok(m.t, m.publish())
			m.waitDelivered()
		}
		return fmt.Sprint(times, " messages to all shops")
	})
}

// measureRestarts restarts the hub under load.
func (m *meter) measureRestarts() {
	stop, checkArchive := m.startLoad(m.loadPeriod()), m.startArchive(m.loadPeriod())
	m.phase("load", func() string {
		<-time.After(8 * time.Second)
		return fmt.Sprint(*rate, " deliveries a second")
	})
	restart := func(end func()) string {
		var stopping time.Duration
		r := m.restart(func() {
			began := time.Now()
			end()
			stopping = time.Since(began)
		}, *outage)
		return fmt.Sprintf("stopped in %.1f s; from the start: bridges %.1f s, messages %.1f s",
			stopping.Seconds(), r.bridges.Seconds(), r.messages.Seconds())
	}
	m.phase("restart", func() string { return restart(m.hub.Stop) })
	<-time.After(5 * time.Second) // minConnectTime: a shorter link would prolong the back-off
	m.phase("kill-9", func() string { return restart(m.hub.Kill9) })
	stop()
	if n := checkArchive() + m.checkExactlyOnce(); !m.t.Failed() {
		fmt.Printf("%d deliveries, none lost and none duplicated\n", n)
	}
	shops := usageOf(m.t, os.Getpid())
	fmt.Printf("the shops' process: CPU %.0f s, RSS %d MB, %d files\n", shops.cpu.Seconds(),
		shops.rssBytes/1e6, shops.files)
}
