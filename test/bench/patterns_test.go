package bench

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"hopwire/test/bench/load"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

var setupsFlag = flag.String("setups", "one", "names of setups for the patterns, with commas")

// pattern is something that JMS applications commonly do. java/Patterns.java plays it.
type pattern struct{ key, title string }

var patterns = []pattern{
	{"send", "one sender waits for each confirmation"},
	{"senders", "40 such senders"},
	{"kept", "40 such senders, with keepConsumed in Hopwire"},
	{"connect", "a connection for each send"},
	{"listener", "6 transacted listeners: receive, send, commit"},
	{"uncached", "the same with a new consumer for each message"},
	{"xa", "2 XA sessions: receive, send, prepare, commit"},
	{"reply", "request and reply, with a temporary queue each"},
	{"correlation", "a reply by correlation id, among 5,000 stale ones"},
	{"pick", "one of 10,000 messages, by a selector with ="},
	{"range", "the same with BETWEEN"},
	{"prefix", "the same with LIKE"},
	{"sum", "the same with a sum of four properties"},
	{"or", "the same with an OR of five fields"},
	{"scan", "the same with JMSXDeliveryCount, which has no index"},
	{"browse", "a browser with =, on such a queue"},
	{"poll", "a new consumer with <, which finds nothing there"},
	{"ranges", "a topic with 500 subscribers, each with its own range"},
	{"durable", "a topic with 20 durable subscribers, for each send"},
	{"virtual", "a virtual topic with 20 queues, for each send"},
	{"groups", "100 message groups, 10 listeners"},
	{"priorities", "10 priorities, 10 listeners"},
	{"scheduled", "messages with a delay, 10 listeners"},
	{"large", "bodies of 2 MiB"},
	{"stored", "bodies of 2 MiB are stored, and consumed later"},
	{"lone", "one sender waits for each confirmation, without a consumer"},
	{"acks", "one consumer waits for each acknowledgement"},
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
		// The client's JVM warms up on the first site, and runs the same code for the others.
		l.unread(min(l.measure, maxPatternWarmUp), func() {
			l.warmUp(i == 0 || sites[i].jvm, func() figures { return run(i, cold) })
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

// patternTable measures some patterns in some setups, and prints them.
func (l *lab) patternTable(chosenSetups, peerKeys []string, chosen []pattern) {
	sites := l.sites(chosenSetups, peerKeys)
	l.player = l.startJMS(need.JMS6(l.t), append(l.trustOptions(sites), "java/Patterns.java")...)
	columns := []string{"pattern", "case", "measure"}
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
	chosenSetups := strings.Split(*setupsFlag, ",")
	for _, setup := range chosenSetups {
		if !slices.Contains(setups, setup) {
			t.Fatalf("no setup %q; there are %s", setup, strings.Join(setups, ", "))
		}
	}
	l.heading()
	l.patternTable(chosenSetups, keys, chosen)
	fmt.Fprintln(l.out, factorLegend)
}

func TestEveryPatternCanBeMeasured(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	l := newLab(t, brief, &out, io.Discard)
	l.patternTable([]string{"plain", "bridge"}, nil, patterns)
	for _, p := range patterns {
		if n := strings.Count(out.String(), "\n| "+p.key+" |"); n != 1 {
			t.Errorf("%s has %d rows, want 1:\n%s", p.key, n, &out)
		}
	}
	if _, err := choosePatterns("xa,kafka"); err == nil {
		t.Error("there is a pattern kafka")
	}
}

func TestAPatternCanBeMeasuredInTheRecommendedSetups(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	l := newLab(t, brief, &out, io.Discard)
	l.patternTable([]string{"one", "group", "mesh"}, nil, patterns[:1])
	if !strings.Contains(out.String(), "| Hopwire, one | Hopwire, group | Hopwire, mesh |") ||
		strings.Count(out.String(), operations.unit) != 3 {
		t.Errorf("want a rate for each setup:\n%s", &out)
	}
}
