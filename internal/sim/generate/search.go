package generate

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"hopwire/internal/sim/check"
	"hopwire/internal/sim/script"
	"hopwire/internal/sim/shipped"
)

// Search is a range of seeds to play.
type Search struct {
	First, Seeds uint64
	Given        *Topology // nil means generated networks
	Hubs         bool      // see Plan
	Outages      bool      // see Plan
	Loops        bool      // see Plan
	Handwritten  bool      // see Plan
	Replicated   bool      // see Plan
	Relays       bool      // see Plan
	Keeps        bool      // see Plan
	Lasting      bool      // see Plan
	Mesh         *Mesh     // see Plan
	Workers      bool      // runs without faults, which check for waste
	Busy         bool      // runs with slow links and roamingClients, in which no broker fails
	Detours      bool      // runs in which a full mesh loses one link during a subscribe
	Options      script.Options

	// Large, if not nil, has the settings for meshes of six and twelve brokers.
	Large *shipped.Settings
}

// Report is the result of a search. It does not depend on the number of processors.
type Report struct {
	Played, Messages int
	Spilled          int64
	Time             time.Duration // total simulated time
	Allowed          check.Allowances
	Findings         []Finding // one per kind and reason, shortest first
	Mistake          error     // set if a generated script had an invalid command
}

// Finding is one kind of violation, with a minimal script that shows it.
type Finding struct {
	check.Violation
	Seeds   []uint64 // of all scripts that showed it, ascending
	Seed    uint64   // of the shortest script
	Script  Script   // that script, shrunk
	Printed string   // its output
}

// Script returns the script of a seed.
func (s Search) Script(seed uint64) Script {
	if s.Workers {
		return workersScript(seed)
	}
	if s.Detours {
		return detourScript(seed)
	}
	if s.Busy {
		return busyScript(seed)
	}
	p := Draw(seed)
	p.Given, p.Replicated = s.Given, s.Replicated
	p.Keeps = s.Keeps
	if s.Hubs {
		p.withHubs()
	}
	if s.Outages {
		p.withOutages()
	}
	if s.Loops {
		p.withLoops()
	}
	if s.Handwritten {
		p.withHandwritten()
	}
	if s.Relays {
		p.withRelays()
	}
	if s.Lasting {
		p.withLastingFaults()
	}
	if s.Large != nil {
		p.withLargeMesh(s.Large)
	}
	// A mesh's runs have no message groups, so a given network gets the ordinary runs too.
	if s.Mesh != nil && (s.Given == nil || seed%2 == 0) {
		p.withMesh(s.Mesh)
	}
	return p.Script()
}

// Run plays the seeds, or as many as it can before ctx ends.
func (s Search) Run(ctx context.Context) (r Report) {
	var mu sync.Mutex
	r.Allowed = check.Allowances{}
	Sweep(ctx, s.First, s.Seeds, func(seed uint64) {
		lines := s.Script(seed)
		out := Play(lines, s.Options)
		mu.Lock()
		defer mu.Unlock()
		r.add(seed, lines, out)
	})
	for i := range r.Findings {
		f := &r.Findings[i]
		slices.Sort(f.Seeds)
		f.Script = Shrink(ctx, f.Script, f.Violation, s.Options)
		f.Printed = Play(f.Script, s.Options).Printed
	}
	slices.SortFunc(r.Findings, byLength)
	return r
}

func byLength(a, b Finding) int {
	return cmp.Or(len(a.Script)-len(b.Script), cmp.Compare(a.Seed, b.Seed))
}

func (r *Report) add(seed uint64, lines Script, out Outcome) {
	r.Played++
	r.Messages += out.Messages
	r.Spilled += out.Spilled
	r.Time += out.Time
	r.Allowed.Add(out.Allowed)
	if out.Mistake != nil {
		r.Mistake = fmt.Errorf("seed %d: %w", seed, out.Mistake)
	}
	if len(out.Violations) == 0 {
		return
	}
	f := Finding{Violation: out.Violations[0], Seeds: []uint64{seed}, Seed: seed, Script: lines}
	for i, old := range r.Findings {
		if old.Kind == f.Kind && old.Reason == f.Reason {
			r.Findings[i] = slices.MinFunc([]Finding{old, f}, byLength)
			r.Findings[i].Seeds = slices.Concat(old.Seeds, f.Seeds)
			return
		}
	}
	r.Findings = append(r.Findings, f)
}
