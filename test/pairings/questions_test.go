package pairings

import (
	"fmt"
	"maps"
	"slices"
	"strings"
)

// answer is a number of real brokers, beside that of the simulation.
type answer struct {
	what      string
	got, want int
}

func (a answer) distance() int { return max(a.got-a.want, a.want-a.got) }

// compare waits for a number, and notes what it has come to.
func (p *play) compare(what string, want int, look func() int) {
	got := look()
	if got != want {
		p.until(func() bool { got = look(); return got == want })
	}
	p.answers = append(p.answers, answer{fmt.Sprint("command ", p.place, ", ", what), got, want})
}

// simulated gives the number behind a word in the simulation's answer; 0 without that word.
func (p *play) simulated(question, word string) (n int) {
	out, err := p.sim.Play(question)
	ok(p.t, err)
	if _, rest, found := strings.Cut(out, word); found {
		_, err = fmt.Sscanf(rest, "%d", &n)
		ok(p.t, err)
	}
	return n
}

// got compares what the applications got that a command names, or all.
func (p *play) got(c command) {
	groups := map[string][]string{}
	for name, a := range p.applications {
		if _, watches := p.watched[name]; !watches && !a.hasty {
			groups[a.group] = append(groups[a.group], name)
		}
	}
	for _, group := range slices.Sorted(maps.Keys(groups)) {
		names := groups[group]
		if len(c.Words) > 0 && !slices.ContainsFunc(names, c.has) {
			continue
		}
		slow := func(name string) bool { return p.applications[name].slow }
		if c.Verb != "" && slices.ContainsFunc(names, slow) {
			continue // how far it is depends on the clock: the end tells
		}
		var all, different int
		for _, name := range names {
			all += p.simulated("count "+name, " got ")
			different += p.simulated("count "+name, ", ")
		}
		p.compare("got by "+group, different, func() int { n, _ := p.tally(names); return n })
		p.compare("twice by "+group, all-different, func() int { _, n := p.tally(names); return n })
	}
}

func (p *play) tally(names []string) (different, twice int) {
	for _, name := range names {
		seen, all := map[string]bool{}, p.applications[name].messages()
		for _, m := range all {
			seen[m.ID] = true
		}
		different, twice = different+len(seen), twice+len(all)-len(seen)
	}
	return different, twice
}

func (p *play) watch(c command) {
	p.watched[c.as()] = 0
	p.sub(c)
}

// watchers compares how much each has seen by the end.
func (p *play) watchers() {
	for _, name := range slices.Sorted(maps.Keys(p.watched)) {
		p.compare("seen by "+name, p.watched[name],
			func() int { return len(p.applications[name].messages()) })
	}
}

func (p *play) size(c command) {
	n, where := p.nodes[c.Words[0]], c.Words[0]+" "+c.Words[1]
	if kind, name := kindOf(c.Words[1]); kind == "queue" && n.up {
		p.compare("size of "+where, p.simulated("state "+where, "size="),
			func() int { return p.ask(n, "size", name) })
	}
}

// ofEach makes a verb that compares a count of each broker.
func ofEach(what string) func(*play, command) {
	return func(p *play, _ command) {
		for _, name := range slices.Sorted(maps.Keys(p.nodes)) {
			if n := p.nodes[name]; n.up {
				p.compare(what+" of "+name, p.simulated(what, " "+name+"="),
					func() int { return p.ask(n, what, "") })
			}
		}
	}
}
