package pairings

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/test/kit/must"
)

// answer is a number measured on real brokers, with the simulation's value.
type answer struct {
	what      string
	got, want int
}

func (a answer) distance() int { return max(a.got-a.want, a.want-a.got) }

// compare waits for a number to reach the wanted value, and records where it ends up.
func (p *play) compare(what string, want int, look func() int) {
	got := look()
	if got != want {
		p.until(func() bool { got = look(); return got == want })
	}
	p.answers = append(p.answers, answer{fmt.Sprint("command ", p.place, ", ", what), got, want})
}

// simulated returns the number that follows a word in the simulation's output, or 0.
func (p *play) simulated(question, word string) (n int) {
	out, err := p.sim.Play(question)
	must.OK(p.t, err)
	if _, rest, found := strings.Cut(out, word); found {
		_, err = fmt.Sscanf(rest, "%d", &n)
		must.OK(p.t, err)
	}
	return n
}

// got compares the messages received by the applications that a command names, or by all.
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
			continue // its progress depends on real time, so only the final count is compared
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

// watchers compares how many messages each watcher has seen by the end.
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

// ofEach returns a verb that compares one count for each broker.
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
