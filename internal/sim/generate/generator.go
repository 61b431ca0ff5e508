package generate

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Script is a generated network script, one command per element.
type Script []string

func (s Script) String() string { return strings.Join(s, "\n") + "\n" }

// generator writes the script of a plan.
type generator struct {
	Plan
	dice
	lines Script
	steps []step // the commands of the phase with faults

	brokers []string
	pairs   [][2]string // the linked brokers
	queues  []string    // the queues that consumers use
	targets []string    // the destinations that producers send to
	kept    []string    // the targets whose subscriptions must miss nothing
	ending  string      // further options of the final settle
}

// step is a command with its time.
type step struct {
	at      time.Duration
	command string
}

// Script generates the plan's script.
func (p Plan) Script() Script {
	p.reconcile()
	t := &generator{Plan: p, dice: dice{rand.New(rand.NewPCG(p.Seed, 78))}}
	t.add("world seed=%d jitter=%v diskJitter=%v turn=%d flying=%d%s", p.Seed, t.millis(0, 1, 20),
		t.millis(0, 5, 50), pick(t.dice, 1, 3, 50, 1000), pick(t.dice, 0, 0, 3, 40),
		when(p.has(Transactions) && p.has(XA), "xa")+when(p.Given != nil, "trusted"))
	if p.Given != nil {
		p.Given.addTo(t)
	} else {
		t.network()
	}
	t.add("run 2s")
	t.applications()
	t.faults()
	ordered := p.Given == nil && !p.has(reordering) && p.Consumers == 1 && t.tree()
	t.add("guarantees%s%s", when(ordered, "ordered"),
		when(len(t.kept) > 0, "kept=(%s)", strings.Join(t.kept, ",")))
	slices.SortStableFunc(t.steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	now := time.Duration(0)
	for _, s := range t.steps {
		if s.at > now {
			t.add("run %v", s.at-now)
		}
		t.lines, now = append(t.lines, s.command), s.at
	}
	t.add("settle%s", when(t.ending != "" || t.some(30), "at=%s%s", t.anyBroker(), t.ending))
	return t.lines
}

// add appends a command to the script.
func (t *generator) add(format string, args ...any) {
	t.lines = append(t.lines, fmt.Sprintf(format, args...))
}

// at schedules a command in the phase with faults.
func (t *generator) at(at time.Duration, format string, args ...any) {
	t.steps = append(t.steps, step{at, fmt.Sprintf(format, args...)})
}

// when returns an option with a leading space if is holds, and otherwise "".
func when(is bool, format string, args ...any) string {
	if !is {
		return ""
	}
	return " " + fmt.Sprintf(format, args...)
}

func (t *generator) anyBroker() string { return pick(t.dice, t.brokers...) }

// tree reports whether there is exactly one path between any two brokers.
func (t *generator) tree() bool { return len(t.pairs) < len(t.brokers) && !t.has(ParallelLinks) }
