package swarm

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"hopwire/internal/sim/check"
	"hopwire/internal/sim/script"
)

// Search is a range of seeds to play.
type Search struct {
	First, Seeds uint64
	Given        *Topology // nil has networks drawn
	Options      script.Options
}

// Report is what a search found. It is the same on any number of processors.
type Report struct {
	Played, Messages int
	Spooled          int64
	Time             time.Duration // that passed in all worlds
	Findings         []Finding     // one of each kind and reason, the shortest first
	Mistake          error         // of a story that could not be played as it was drawn
}

// Finding is a way in which stories broke a promise.
type Finding struct {
	check.Violation
	Seeds   []uint64 // of such stories, rising
	Seed    uint64   // of the shortest
	Story   Story    // that one, shrunk
	Printed string   // by it
}

// Story gives that of a seed.
func (s Search) Story(seed uint64) Story {
	p := Draw(seed)
	p.Given = s.Given
	return p.Story()
}

// Run plays the seeds, or as many as it can before ctx ends.
func (s Search) Run(ctx context.Context) (r Report) {
	var mu sync.Mutex
	Sweep(ctx, s.First, s.Seeds, func(seed uint64) {
		story := s.Story(seed)
		out := Play(story, s.Options)
		mu.Lock()
		defer mu.Unlock()
		r.add(seed, story, out)
	})
	for i := range r.Findings {
		f := &r.Findings[i]
		slices.Sort(f.Seeds)
		f.Story = Shrink(ctx, f.Story, f.Violation, s.Options)
		f.Printed = Play(f.Story, s.Options).Printed
	}
	slices.SortFunc(r.Findings, byLength)
	return r
}

func byLength(a, b Finding) int {
	return cmp.Or(len(a.Story)-len(b.Story), cmp.Compare(a.Seed, b.Seed))
}

func (r *Report) add(seed uint64, story Story, out Outcome) {
	r.Played++
	r.Messages += out.Messages
	r.Spooled += out.Spooled
	r.Time += out.Time
	if out.Mistake != nil {
		r.Mistake = fmt.Errorf("seed %d: %w", seed, out.Mistake)
	}
	if len(out.Violations) == 0 {
		return
	}
	f := Finding{Violation: out.Violations[0], Seeds: []uint64{seed}, Seed: seed, Story: story}
	for i, old := range r.Findings {
		if old.Kind == f.Kind && old.Reason == f.Reason {
			r.Findings[i] = slices.MinFunc([]Finding{old, f}, byLength)
			r.Findings[i].Seeds = slices.Concat(old.Seeds, f.Seeds)
			return
		}
	}
	r.Findings = append(r.Findings, f)
}
