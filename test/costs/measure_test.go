package costs

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/rundir"
	"hopwire/test/kit/wait"
)

var (
	out          = flag.String("out", "", "measure the requests, and write their table to this file")
	chosen       = flag.String("rows", "", "a regular expression for the names of the requests")
	withTenfold  = flag.Bool("tenfold", true, "measure the large broker too")
	withActiveMQ = flag.Bool("activemq", true, "measure ActiveMQ too")
)

const (
	usualSize size = 10_000
	// longestPause is for how long a request may hold the loop at a time.
	longestPause = 20 * time.Millisecond
	// warmUps are the runs of a cheap request before it is measured on ActiveMQ, whose JVM compiles.
	warmUps = 10
	// noise is the CPU time below which a difference says nothing.
	noise = time.Millisecond
)

// cost is the median CPU time that the broker needs for a request, and the least of the longest
// pauses in each run. A pause is the CPU time that passes while another client waits for a receipt.
type cost struct{ cpu, pause time.Duration }

// TestMeasureRequests marks the figures that miss a target. No figure fails it.
func TestMeasureRequests(t *testing.T) {
	need.Request(t, *out != "", "make bench-requests")
	rundir.Use(t)
	var requests []request
	column := func(name string, kind broker.Kind, n size) map[string]cost {
		costs := map[string]cost{}
		t.Run(name, func(t *testing.T) {
			s, pid := startProcess(t, kind, n)
			if requests == nil {
				isChosen := regexp.MustCompile(*chosen).MatchString
				requests = slices.DeleteFunc(allRequests(s), func(r request) bool { return !isChosen(r.name) })
			}
			for i := range requests {
				if r := &requests[i]; r.inActiveMQ || !kind.Real() {
					costs[r.name] = s.costOf(r, pid, kind)
					t.Logf("%s: %v", r.name, costs[r.name])
				}
			}
		})
		return costs
	}
	usual := column("usual", broker.Hopwire, usualSize)
	var tenfold, theirs map[string]cost
	if *withTenfold {
		tenfold = column("tenfold", broker.Hopwire, 10*usualSize)
	}
	if *withActiveMQ {
		theirs = column("ActiveMQ", broker.ActiveMQ6, usualSize)
	}
	var table strings.Builder
	table.WriteString("| request | CPU in ms | tenfold | its pause | ActiveMQ | misses |\n" +
		"|---|---:|---:|---:|---:|---|\n")
	for _, r := range requests {
		small, large, other := usual[r.name], tenfold[r.name], theirs[r.name]
		fmt.Fprintf(&table, "| `%s` | %s | %s | %s | %s | %s |\n", r.name, millis(small.cpu),
			millis(large.cpu), millis(large.pause), millis(other.cpu), misses(r.growth, small, large, other))
	}
	must.OK(t, os.WriteFile(*out, []byte(table.String()), 0o600))
}

func millis(d time.Duration) string {
	if d == 0 {
		return ""
	}
	return fmt.Sprintf("%.2f", d.Seconds()*1000)
}

func misses(g growth, small, large, activeMQ cost) string {
	var all []string
	if float64(large.cpu-noise) > g.limit()*float64(small.cpu) {
		all = append(all, "growth")
	}
	if large.pause > longestPause {
		all = append(all, "pause")
	}
	if activeMQ.cpu > 0 && small.cpu > activeMQ.cpu/2 {
		all = append(all, "ActiveMQ")
	}
	return strings.Join(all, ", ")
}

func startProcess(t *testing.T, kind broker.Kind, n size) (s *site, pid int) {
	peer := inproc.Start(t, peerConfiguration, server.Options{})
	port := broker.FreePort(t)
	o := broker.Options{Name: "a", Config: configuration(n, peer.URL()), Bench: true}
	if kind.Real() {
		agents := must.Get(filepath.Glob(filepath.Join(need.Jolokia(t), "*-javaagent.jar")))(t)
		o.JVM = []string{fmt.Sprintf("-javaagent:%s=host=127.0.0.1,port=%d,"+
			"agentContext=/api/jolokia,discoveryEnabled=false", agents[0], port)}
	} else {
		o.Compat = 6
		o.Flags = []string{"--http", fmt.Sprint("127.0.0.1:", port)}
	}
	b := broker.Start(t, kind, o)
	wait.For(t, wait.Timeout, "Jolokia's start", func() (string, bool) {
		return b.Log(1000), !kind.Real() || b.LogHas("Jolokia: Agent", "started")
	})
	s = furnish(t, n, b.URL(), fmt.Sprint("http://127.0.0.1:", port))
	load.Settle(time.Minute, b.PID())
	return s, b.PID()
}

func (s *site) costOf(r *request, pid int, kind broker.Kind) (c cost) {
	const runs = 5
	for i := 0; i < warmUps && kind.Real() && r.growth == flat; i++ {
		s.measure(r, func(run func()) { run() })
	}
	var times []time.Duration
	for range runs {
		s.measure(r, func(run func()) {
			before := load.CPU(pid)
			run()
			times = append(times, load.CPU(pid)-before)
		})
	}
	slices.Sort(times)
	c.cpu = times[runs/2]
	if kind.Real() || c.cpu < longestPause/2 {
		return c
	}
	// The other client costs CPU too, so the pauses have runs of their own.
	other := must.Get(s.session(s.newName("other")).Producer(s.t.Context(), client.Topic("beat")))(s.t)
	var pauses []time.Duration
	for range 3 {
		s.measure(r, func(run func()) { pauses = append(pauses, s.pauseDuring(run, other, pid)) })
	}
	c.pause = slices.Min(pauses)
	return c
}

// pauseDuring returns the longest pause. It includes the work of the broker's other threads, so the
// loop has been held for at most that long.
func (s *site) pauseDuring(run func(), other *client.Producer, pid int) (longest time.Duration) {
	var isOver atomic.Bool
	var sender sync.WaitGroup
	sender.Go(func() {
		for !isOver.Load() {
			before := load.CPU(pid)
			if err := other.Send(s.t.Context(), client.NewText("")); err != nil {
				s.t.Error(err)
				return
			}
			longest = max(longest, load.CPU(pid)-before)
		}
	})
	run()
	isOver.Store(true)
	sender.Wait()
	return longest
}
