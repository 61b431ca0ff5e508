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
	groups  []string    // the brokers with a replicated store
	pairs   [][2]string // the linked brokers
	queues  []string    // the queues that consumers use
	targets []string    // the destinations that producers send to
	kept    []string    // the targets whose subscriptions must miss nothing
	ending  string      // further options of the final settle

	allInReach     bool              // each broker's messages may go to every other broker
	restricted     string            // the broker with permissions, or ""
	events         []Event           // of a mesh
	configurations map[string]string // what follows each broker's name in its command
}

// step is a command with its time.
type step struct {
	at      time.Duration
	command string
}

// Script generates the plan's script.
func (p Plan) Script() Script {
	p.reconcile()
	g := &generator{Plan: p, dice: dice{rand.New(rand.NewPCG(p.Seed, 78))},
		configurations: map[string]string{}}
	g.add("world seed=%d jitter=%v diskJitter=%v turn=%d flying=%d%s", p.Seed, g.millis(0, 1, 20),
		g.millis(0, 5, 50), pick(g.dice, 1, 3, 50, 1000), pick(g.dice, 0, 0, 3, 40),
		when(p.has(Transactions) && p.has(XA), "xa")+when(p.Given != nil, "trusted"))
	if p.Given != nil {
		p.Given.addTo(g)
	} else {
		g.network()
	}
	g.setClocks()
	g.add("run 2s")
	g.chooseEvents()
	g.loopSubscribers()
	g.applications()
	g.movingWorker()
	g.relays()
	g.lastingFaults()
	g.lostLinks()
	g.faults()
	g.relapses()
	g.memberFaults()
	g.outages()
	g.tails()
	g.requesters()
	g.slowLinks()
	g.maintenance()
	ordered := p.Given == nil && !p.has(reordering) && !p.Replicated && !p.Outages &&
		!p.Lasting && p.Consumers == 1 && g.tree()
	g.add("guarantees%s%s%s", when(ordered, "ordered"), when(p.Mesh != nil, "roaming"),
		when(len(g.kept) > 0, "kept=(%s)", strings.Join(g.kept, ",")))
	g.addSteps()
	gathers := g.ending != "" || p.Lasting || g.some(30)
	g.add("settle%s", when(gathers, "at=%s%s", g.anyBroker(), g.ending))
	return g.lines
}

// addSteps appends the scheduled commands to the script.
func (g *generator) addSteps() {
	slices.SortStableFunc(g.steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	now := time.Duration(0)
	for _, s := range g.steps {
		if s.at > now {
			g.add("run %v", s.at-now)
		}
		g.lines, now = append(g.lines, s.command), s.at
	}
}

// add appends a command to the script.
func (g *generator) add(format string, args ...any) {
	g.lines = append(g.lines, fmt.Sprintf(format, args...))
}

// at schedules a command in the phase with faults.
func (g *generator) at(at time.Duration, format string, args ...any) {
	g.steps = append(g.steps, step{at, fmt.Sprintf(format, args...)})
}

// when returns an option with a leading space if is holds, and otherwise "".
func when(is bool, format string, args ...any) string {
	if !is {
		return ""
	}
	return " " + fmt.Sprintf(format, args...)
}

func (g *generator) anyBroker() string { return pick(g.dice, g.brokers...) }

// tree reports whether there is exactly one path between any two brokers.
func (g *generator) tree() bool { return len(g.pairs) < len(g.brokers) && !g.has(ParallelLinks) }
