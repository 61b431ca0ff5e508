package compare

import (
	"context"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"hopwire/internal/sim/generate"
	"hopwire/internal/sim/script"
)

// Search is a range of seeds to play.
type Search struct {
	First, Seeds uint64
	Features     []Feature
	// NoRoaming leaves roamingClients off.
	NoRoaming bool
	// AllowsCopies gives the network of each program the option copies.
	AllowsCopies bool
}

// Report is the result of a search. It does not depend on the number of processors.
type Report struct {
	Played, Steps, Delivered int
	Findings                 []Finding // one for each kind of difference, sorted
}

// Finding is one kind of difference.
type Finding struct {
	Kind       string
	Seeds      []uint64 // of all programs that showed it, ascending
	Transcript string   // of the first of them, shrunk
}

// Program returns the program of a seed.
func (s Search) Program(seed uint64) Program {
	p := Generate(seed, s.Features)
	if s.NoRoaming {
		p[0] += " roaming=false"
	}
	if s.AllowsCopies {
		p[0] += " copies"
	}
	return p
}

// Run plays the seeds, or as many as it can before ctx ends.
func (s Search) Run(ctx context.Context) (r Report) {
	var mu sync.Mutex
	seeds := map[string][]uint64{} // by kind of difference
	generate.Sweep(ctx, s.First, s.Seeds, func(seed uint64) {
		out := Play(s.Program(seed), script.Options{})
		mu.Lock()
		defer mu.Unlock()
		r.Played++
		r.Steps += len(out.Played)
		r.Delivered += out.Delivered
		if d := out.Difference; d != nil {
			seeds[d.Kind] = append(seeds[d.Kind], seed)
		}
	})
	for _, kind := range slices.Sorted(maps.Keys(seeds)) {
		slices.Sort(seeds[kind])
		short := Shrink(ctx, s.Program(seeds[kind][0]))
		r.Findings = append(r.Findings, Finding{kind, seeds[kind], short.Transcript})
	}
	return r
}

// Shrink returns the outcome of a short program that differs in the same way as p. It removes steps
// and options, and reduces numbers, until nothing more can go or ctx ends.
func Shrink(ctx context.Context, p Program) Outcome {
	best := Play(p, script.Options{})
	if best.Difference == nil {
		return best
	}
	try := func(shorter Program) bool {
		if ctx.Err() != nil {
			return false
		}
		out := Play(shorter, script.Options{})
		differsAlike := out.Difference != nil && out.Difference.Kind == best.Difference.Kind
		if differsAlike {
			best = out
		}
		return differsAlike
	}
	for before := Program(nil); !slices.Equal(before, best.Played); {
		before = best.Played
		for size := len(before) / 2; size > 0; size /= 2 {
			for end := len(best.Played); end > 1; end = min(end-size, len(best.Played)) {
				try(slices.Concat(best.Played[:max(1, end-size)], best.Played[end:]))
			}
		}
		for i := 0; i < len(best.Played); i++ {
			for _, line := range simpler(strings.Fields(best.Played[i])) {
				if try(slices.Concat(best.Played[:i], Program{line}, best.Played[i+1:])) {
					break
				}
			}
		}
	}
	return best
}

// optional lists the flags and options that shrinking may remove.
var optional = []string{"ttl", "delays", "jitter", "seed", "id", "silent", "color", "prefetch", "n",
	"groups", "scheduled", "kill", "late", "file", "rules", "rights", "lists", "expires", "commit",
	"transacted", "rejectsMarked", "early", "empty", "restored", "delay", "clock", "clocks",
	"buffer"}

// simpler returns the variants of a step that are a little simpler.
func simpler(s step) (lines []string) {
	with := func(i int, instead ...string) {
		lines = append(lines, strings.Join(slices.Concat(s[:i], instead, s[i+1:]), " "))
	}
	for i, word := range s {
		name, value, _ := strings.Cut(word, "=")
		if slices.Contains(optional, name) {
			with(i)
		}
		if n, _ := strconv.Atoi(value); n > 1 && (name == "n" || name == "groups") {
			with(i, name+"="+strconv.Itoa((n+1)/2))
		}
		if word == "line" || word == "triangle" || word == "hub" {
			with(i, "pair")
		}
		if word == "hub" {
			with(i, "line")
		}
		if name == "on" && value != "a" {
			with(i, "on=a")
		}
	}
	return lines
}
