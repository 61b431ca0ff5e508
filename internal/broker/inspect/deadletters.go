package inspect

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// DeadLetterTargets knows the destinations that the dead letter strategies feed. It is derived from
// the policies for one query, so a queue is known as such before its first dead letter and after a
// restart. It may be used outside the loop.
type DeadLetterTargets struct {
	policies   *policy.Map
	shared     map[message.Destination][]message.Destination // the sources of each target
	individual []policy.DeadLetter
}

// DeadLetterTargets returns those of the present policies.
func (in *Inspector) DeadLetterTargets() *DeadLetterTargets {
	t := &DeadLetterTargets{policies: in.Dests.Policies(),
		shared: map[message.Destination][]message.Destination{}}
	t.add(cmp.Or(t.policies.Default, policy.Unconfigured()).DeadLetter,
		message.Destination{Kind: message.Queue, Name: ">,topic://>"})
	for _, e := range t.policies.Entries {
		t.add(e.DeadLetter, e.Destination)
	}
	for name, sources := range maps.Clone(t.shared) {
		if in.Dests.Virtual().Forwards(name) {
			for _, to := range in.Dests.Expand(name) {
				t.shared[to] = slices.Concat(t.shared[to], sources)
			}
		}
	}
	return t
}

func (t *DeadLetterTargets) add(l policy.DeadLetter, of message.Destination) {
	switch {
	case l.Kind == policy.DeadLetterShared:
		t.shared[l.Queue] = append(t.shared[l.Queue], of.Split()...)
	case l.Kind == policy.DeadLetterIndividual && !slices.Contains(t.individual, l):
		t.individual = append(t.individual, l)
	}
}

// Sources returns names and wildcards that cover the destinations whose dead letters go to a
// destination. It returns none if that gets no dead letters.
func (t *DeadLetterTargets) Sources(name message.Destination) []message.Destination {
	sources := slices.Clip(t.shared[name])
	for i := range t.individual {
		for _, source := range t.individual[i].Sources(name) {
			// The name fits, but the strategy counts only if it is that of the source.
			if source != name && t.policies.Find(source).DeadLetter.Puts(source, name) {
				sources = append(sources, source)
			}
		}
	}
	return sources
}

// SharedIn returns the shared dead letter queues that a name, a wildcard or a list covers.
func (t *DeadLetterTargets) SharedIn(d message.Destination) (targets []message.Destination) {
	for target := range t.shared {
		if policy.List(d.Split()).Matches(target) {
			targets = append(targets, target)
		}
	}
	return targets
}

// deadLetterQueuesOf returns the other queues in which the dead letters of a queue arrive.
func (in *Inspector) deadLetterQueuesOf(d *dest.Destination) []message.Destination {
	target := d.Policy.DeadLetter.Target(d.Name, "")
	if !d.IsPlainQueue() || target.IsZero() {
		return nil
	}
	all := []message.Destination{target}
	if in.Dests.Virtual().Forwards(target) {
		all = in.Dests.Expand(target)
	}
	return slices.DeleteFunc(all,
		func(name message.Destination) bool { return name.Kind != message.Queue || name == d.Name })
}
