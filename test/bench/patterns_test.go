package bench

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

var bridgesFlag = flag.String("bridges", "", "0 for one broker, 1 for two, or empty for both")

// pattern is something that JMS applications commonly do. java/Patterns.java plays it.
type pattern struct{ key, title string }

var patterns = []pattern{
	{"send", "one sender waits for each confirmation"},
	{"senders", "40 such senders"},
	{"connect", "a connection for each send"},
	{"listener", "6 transacted listeners: receive, send, commit"},
	{"uncached", "the same with a new consumer for each message"},
	{"xa", "2 XA sessions: receive, send, prepare, commit"},
	{"reply", "request and reply, with a temporary queue each"},
	{"correlation", "a reply by correlation id, among 5,000 stale ones"},
	{"pick", "one of 20,000 messages, by a selector with ="},
	{"scan", "the same with BETWEEN, which has no index"},
	{"durable", "a topic with 20 durable subscribers, for each send"},
	{"virtual", "a virtual topic with 20 queues, for each send"},
	{"groups", "100 message groups, 10 listeners"},
	{"priorities", "10 priorities, 10 listeners"},
	{"scheduled", "messages with a delay, 10 listeners"},
	{"large", "bodies of 2 MiB"},
}

var operations = quantity{"rate", onePerSecond}

// maxPatternWarmUp keeps long rounds from making each run of a warm-up long too.
const maxPatternWarmUp = 1500 * time.Millisecond

// choosePatterns returns the patterns in a list with commas. An empty list selects all.
func choosePatterns(list string) (chosen []pattern, err error) {
	if list == "" {
		return patterns, nil
	}
	var keys []string
	for _, p := range patterns {
		keys = append(keys, p.key)
	}
	for key := range strings.SplitSeq(list, ",") {
		i := slices.Index(keys, key)
		if i < 0 {
			return nil, fmt.Errorf("no pattern %q; there are %s", key, strings.Join(keys, ", "))
		}
		chosen = append(chosen, patterns[i])
	}
	return chosen, nil
}

// site is one broker, or two with a duplex bridge. Messages travel from near to far.
type site struct {
	name      string
	near, far string // URLs
	pids      []int
	jvm       bool
	lacks     string // the key of a pattern that it cannot play with its default settings
}

func (l *lab) startSite(k broker.Kind, bridged bool) site {
	options := func() broker.Options {
		o := l.optionsOf(k)
		o.Attributes += ` schedulerSupport="true"`
		// By default, ActiveMQ's selectors see only the first 200 messages of a queue.
		o.Policy += `<policyEntry queue="deep.&gt;" maxPageSize="30000"/>`
		return o
	}
	near := broker.Start(l.t, k, options())
	s := site{name: titleOf(near), near: near.URL(), far: near.URL(), pids: []int{near.PID()},
		jvm: k.Real()}
	if bridged {
		o := options()
		o.Connectors = []broker.Connector{
			{Name: "hop", URI: broker.Static(near), Attributes: `duplex="true"`}}
		far := broker.Start(l.t, k, o)
		s.far = far.URL()
		s.pids = append(s.pids, far.PID())
	}
	l.pids = append(l.pids, s.pids...)
	return s
}

// sites starts Hopwire, the base binary if there is one, and the named peers. Artemis has no
// bridges of ActiveMQ's kind.
func (l *lab) sites(keys []string, bridged bool) []site {
	all := []site{l.startSite(broker.Hopwire, bridged)}
	if os.Getenv("HOPWIRE_BASE") != "" {
		all = append(all, l.startSite(broker.Base, bridged))
	}
	if slices.Contains(keys, broker.ActiveMQ.String()) {
		all = append(all, l.startSite(broker.ActiveMQ6, bridged))
	}
	p := peerOf("artemis")
	if bridged || !slices.Contains(keys, p.key) {
		return all
	}
	program, err := p.find()
	if err != nil {
		fmt.Fprintf(l.out, "Skipped: %s is not installed; run: %s\n\n", p.name, p.install)
		return all
	}
	r := l.startPeer(p, program)
	url := "tcp://" + r.addr
	return append(all, site{name: r.name, near: url, far: url, pids: []int{r.pid}, jvm: true,
		lacks: "virtual"})
}

// order gives java/Patterns.java a line, and returns its answer.
func (l *lab) order(words ...string) (float64, error) {
	c := l.player
	defer context.AfterFunc(l.step(), func() { _ = c.cmd.Cancel() })() // makes the read fail
	fmt.Fprintln(c.orders, strings.Join(words, " "))
	line, err := c.counts.ReadString('\n')
	must.OK(l.t, err)
	line = strings.TrimSpace(line)
	if why, failed := strings.CutPrefix(line, "failed "); failed {
		return 0, errors.New(why)
	}
	return strconv.ParseFloat(line, 64)
}

// playPattern measures a pattern on new destinations, after a lead of a tenth of the time. The CPU
// includes the work that the brokers have deferred.
func (l *lab) playPattern(p pattern, s site) (f figures, err error) {
	defer func() {
		_, failed := l.order("end")
		err = errors.Join(err, failed)
	}()
	if _, err := l.order("prepare", p.key, s.near, s.far, l.name(), fmt.Sprint(l.shrink)); err != nil {
		return nil, err
	}
	if _, err := l.order("run", fmt.Sprint(l.measure.Milliseconds()/10)); err != nil {
		return nil, err
	}
	l.settle(l.pids...)
	began, used := time.Now(), load.CPU(s.pids...)
	n, err := l.order("run", fmt.Sprint(l.measure.Milliseconds()))
	took := time.Since(began)
	l.settle(s.pids...)
	return figures{operations: n / took.Seconds(), cpu: micros(load.CPU(s.pids...)-used) / n}, err
}

// comparePattern warms the sites up and measures a pattern on them in alternating rounds. A peer
// that fails is left out, and named in the notes.
func (l *lab) comparePattern(p pattern, sites []site) (all []samples, notes []string) {
	all = make([]samples, len(sites))
	failed := make([]bool, len(sites))
	run := func(i int, watched []int) figures {
		if failed[i] || sites[i].lacks == p.key {
			return figures{}
		}
		return watchJIT(watched, func() figures {
			f, err := l.playPattern(p, sites[i])
			if err == nil {
				return f
			}
			if !sites[i].jvm {
				l.t.Fatalf("%s on %s: %v", p.key, sites[i].name, err)
			}
			failed[i] = true
			notes = append(notes, fmt.Sprintf("%s failed in %s: %v", sites[i].name, p.key, err))
			return figures{}
		})
	}
	for i := 0; i < len(sites) && !l.tested; i++ {
		cold := sites[i].pids
		if !sites[i].jvm {
			cold = []int{l.player.cmd.Process.Pid}
		}
		l.unread(min(l.measure, maxPatternWarmUp), func() {
			l.warmUp(true, func() figures { return run(i, cold) })
		})
	}
	for round := range l.rounds {
		for i, s := range sites {
			f := run(i, s.pids)
			fmt.Fprintf(l.log, "round %d, %-11s  %-15s  %v\n", round+1, p.key, s.name, f)
			all[i] = append(all[i], f)
			if failed[i] || s.lacks == p.key {
				all[i] = nil
			}
		}
	}
	return all, notes
}

// patternTable measures some patterns on one broker or over a bridge, and prints them.
func (l *lab) patternTable(keys []string, chosen []pattern, bridged bool) {
	if l.player == nil {
		l.player = l.startJMS(need.JMS6(l.t), "java/Patterns.java")
	}
	if bridged {
		fmt.Fprint(l.out, "Over a bridge:\n\n")
	} else {
		fmt.Fprint(l.out, "On one broker:\n\n")
	}
	sites, columns := l.sites(keys, bridged), []string{"pattern", "case", "measure"}
	for _, s := range sites {
		columns = append(columns, s.name)
	}
	l.columns(columns...)
	var notes []string
	for _, p := range chosen {
		all, failures := l.comparePattern(p, sites)
		l.printCase(p.key, p.title, all, cpu, operations)
		notes = append(notes, failures...)
	}
	fmt.Fprintln(l.out)
	for _, note := range notes {
		fmt.Fprintf(l.out, "* %s\n\n", note)
	}
}

func TestMeasurePatterns(t *testing.T) {
	l := measuring(t)
	keys, err := choosePeers(*peersFlag)
	must.OK(t, err)
	chosen, err := choosePatterns(*rowsFlag)
	must.OK(t, err)
	if !slices.Contains([]string{"", "0", "1"}, *bridgesFlag) {
		t.Fatalf("BRIDGES=%s: write 0 or 1, or leave it out for both", *bridgesFlag)
	}
	l.heading()
	if *bridgesFlag != "1" {
		l.patternTable(keys, chosen, false)
	}
	if *bridgesFlag != "0" {
		l.patternTable(keys, chosen, true)
	}
	fmt.Fprintln(l.out, factorLegend)
}

func TestEveryPatternCanBeMeasured(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	l := newLab(t, brief, &out, io.Discard)
	l.patternTable(nil, patterns, false)
	l.patternTable(nil, patterns, true)
	for _, p := range patterns {
		if n := strings.Count(out.String(), "\n| "+p.key+" |"); n != 2 {
			t.Errorf("%s has %d rows, want 2:\n%s", p.key, n, &out)
		}
	}
	if _, err := choosePatterns("xa,kafka"); err == nil {
		t.Error("there is a pattern kafka")
	}
}
