package swarm

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// Story is a network script, command by command.
type Story []string

func (s Story) String() string { return strings.Join(s, "\n") + "\n" }

// teller writes the story of a plan.
type teller struct {
	Plan
	dice
	story Story
	steps []step // of the time with faults

	brokers []string
	pairs   [][2]string // that are linked
	queues  []string    // that consumers take from
	targets []string    // that producers send to
	kept    []string    // of them, those whose subscriptions miss nothing
	ending  string      // what the network promises of the end
}

// step is a command, and when it happens.
type step struct {
	at      time.Duration
	command string
}

// Story gives what happens by a plan.
func (p Plan) Story() Story {
	p.reconcile()
	t := &teller{Plan: p, dice: dice{rand.New(rand.NewPCG(p.Seed, 78))}}
	t.say("world seed=%d jitter=%v diskJitter=%v turn=%d flying=%d%s", p.Seed, t.millis(0, 1, 20),
		t.millis(0, 5, 50), pick(t.dice, 1, 3, 50, 1000), pick(t.dice, 0, 0, 3, 40),
		when(p.has(Transactions) && p.has(Branches), "xa")+when(p.Given != nil, "trusted"))
	if p.Given != nil {
		p.Given.tell(t)
	} else {
		t.network()
	}
	t.say("run 2s")
	t.applications()
	t.faults()
	ordered := p.Given == nil && !p.has(disorderly) && p.Consumers == 1 && t.tree()
	t.say("promises%s%s", when(ordered, "ordered"),
		when(len(t.kept) > 0, "kept=(%s)", strings.Join(t.kept, ",")))
	slices.SortStableFunc(t.steps, func(a, b step) int { return cmp.Compare(a.at, b.at) })
	now := time.Duration(0)
	for _, s := range t.steps {
		if s.at > now {
			t.say("run %v", s.at-now)
		}
		t.story, now = append(t.story, s.command), s.at
	}
	t.say("settle%s", when(t.ending != "" || t.some(30), "at=%s%s", t.anyBroker(), t.ending))
	return t.story
}

// say adds a command to the story.
func (t *teller) say(format string, args ...any) {
	t.story = append(t.story, fmt.Sprintf(format, args...))
}

// at has a command happen in the time with faults.
func (t *teller) at(at time.Duration, format string, args ...any) {
	t.steps = append(t.steps, step{at, fmt.Sprintf(format, args...)})
}

// when gives an option with a blank before it, or nothing.
func when(is bool, format string, args ...any) string {
	if !is {
		return ""
	}
	return " " + fmt.Sprintf(format, args...)
}

func (t *teller) anyBroker() string { return pick(t.dice, t.brokers...) }

// tree reports whether there is one way between any two brokers.
func (t *teller) tree() bool { return len(t.pairs) < len(t.brokers) && !t.has(Twins) }
