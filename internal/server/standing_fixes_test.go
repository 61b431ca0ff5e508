package server

import (
	"context"
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// This file applies the fixes that findings propose, as an operator would who reads nothing else.

// remedy applies the fixes that match its pattern. words has the pattern's submatches.
type remedy struct {
	pattern *regexp.Regexp
	apply   func(r *standingRun, p *plan, words []string)
}

var remedies = []remedy{
	{regexp.MustCompile(`^set (networkTTL="\d+")`), func(_ *standingRun, p *plan, words []string) {
		p.editAllLinks(func(l *plannedLink) { l.attributes = words[1] })
	}},
	{regexp.MustCompile(`^add a <networkConnector> to (\w+) on (\w+), or set duplex="true"`),
		func(_ *standingRun, p *plan, words []string) {
			p.editLinks(words[1], words[2], func(_ string, l *plannedLink) { l.duplex = true })
		}},
	{regexp.MustCompile(`^add (\S+) to dynamicallyIncludedDestinations`),
		func(_ *standingRun, p *plan, words []string) {
			p.editAllLinks(func(l *plannedLink) {
				l.lists = strings.Replace(l.lists, "</dynamic", listEntry(words[1])+"</dynamic", 1)
			})
		}},
	{regexp.MustCompile(`^remove the entry that matches`), func(_ *standingRun, p *plan, _ []string) {
		p.editAllLinks(func(l *plannedLink) { l.lists = "" })
	}},
	{regexp.MustCompile(`^run hopwire connector start --broker (\w+) ([\w-]+)`),
		func(r *standingRun, _ *plan, words []string) {
			r.await(func(ctx context.Context) error {
				return r.brokers[words[1]].StartConnector(ctx, words[2])
			})
		}},
	{regexp.MustCompile(`hopwire move --broker (\w+) (\S+) (\S+) --id=(\S+) and hopwire resume`),
		func(r *standingRun, _ *plan, words []string) {
			r.setAside(words[1], words[2], words[3], words[4])
		}},
}

func (p *plan) editAllLinks(change func(*plannedLink)) {
	for _, name := range p.names {
		p.edit(name, func(b *plannedBroker) {
			for i := range b.links {
				change(&b.links[i])
			}
		})
	}
}

// setAside moves the message that crashes its worker, which crashes once more meanwhile.
func (r *standingRun) setAside(broker, queue, to, id string) {
	b := r.brokers[broker]
	r.await(func(ctx context.Context) error { return b.Pause(ctx, queue, true) })
	r.play("kill Last\nrun 2s")
	r.await(func(ctx context.Context) error {
		done, err := b.Apply(ctx, operate.MessageRequest{Action: operate.Move, Queue: queue, To: to,
			IDs: []string{id}}, func(operate.Applied) {})
		if err == nil && done.Done != 1 {
			r.t.Errorf("the advised command has moved %d messages", done.Done)
		}
		return err
	})
	r.await(func(ctx context.Context) error { return b.Pause(ctx, queue, false) })
	r.play("sub " + broker + " " + to + " as Repair\nrun 2s\nclose Repair")
}

// followFix applies the fix of the worst finding, and requires that the finding ends.
func (r *standingRun) followFix(merged *operate.ByCause) {
	if len(merged.Findings) == 0 || merged.Findings[0].Severity == manage.Notice {
		return
	}
	f := &merged.Findings[0]
	for _, x := range remedies {
		words := x.pattern.FindStringSubmatch(f.Fix)
		if words == nil {
			continue
		}
		fixed := r.plan.clone()
		x.apply(r, fixed, words)
		r.isInFiles = slices.ContainsFunc(fixed.names, func(name string) bool {
			before, after := r.plan.brokers[name], fixed.brokers[name]
			return before.xml(name) != after.xml(name)
		})
		r.apply(fixed)
		r.sendFor(fixed, standingTime)
		_, after := r.views()
		for i := range after.Findings {
			if g := &after.Findings[i]; g.Severity != manage.Notice && g.Subject == f.Subject {
				r.t.Errorf("the fix %q has not helped:%s", f.Fix, describeFindings(after))
			}
		}
		return
	}
}
