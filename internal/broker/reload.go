package broker

import (
	"slices"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Declare creates those of the named destinations that do not exist.
func (b *Broker) Declare(names []message.Destination) {
	for _, name := range names {
		d := b.dests.Get(b.separator.Convert(name))
		d.Expected = true
		b.dests.Events.Declared.Notify(d.Name)
	}
}

// Postponed describes the changed settings of policies that do not apply at once.
type Postponed struct {
	// ForNewConsumers names settings that existing consumers do not get.
	ForNewConsumers []string
	// UntilRestart has one text for each setting, with the destinations that keep its old value.
	UntilRestart []string
}

// ChangePolicies replaces the destination policies of a broker that has Options.Reloads, and gives
// each destination its new entry. It drops no message: under a lower limit, producers are blocked
// until the usage has fallen below it.
func (b *Broker) ChangePolicies(written *policy.Map) (p Postponed) {
	old := b.dests.Policies()
	written = written.Indexed()
	now := written.Replacing(old)
	var waiting keptSettings
	for _, name := range slices.Concat(old.Probes(), now.Probes()) {
		e := now.Find(name)
		waiting.add(policy.Delayed(policy.AfterRestart, e, e.Written()), "")
	}
	// Most destinations share a few pairs of entries, so each pair is compared once.
	type change struct {
		next *policy.Entry
		kept []string
	}
	changes := map[[2]*policy.Entry]change{}
	for _, d := range b.dests.All() {
		e := written.Find(dest.First(d.Name))
		c, known := changes[[2]*policy.Entry{d.Policy, e}]
		if !known {
			c.next = e.Keeping(policy.AfterRestart, d.Policy).Keeping(policy.NewDestinations, d.Policy)
			c.kept = policy.Delayed(policy.NewDestinations, c.next, e)
			changes[[2]*policy.Entry{d.Policy, e}] = c
			waiting.add(policy.Delayed(policy.AfterRestart, c.next, e), "")
			p.ForNewConsumers = append(p.ForNewConsumers,
				policy.Delayed(policy.NewConsumers, d.Policy, e)...)
		}
		waiting.add(c.kept, d.Name.String())
		d.SetPolicy(c.next)
	}
	b.dests.SetPolicies(now)
	b.ingress.SpaceFreed()
	slices.Sort(p.ForNewConsumers)
	return Postponed{slices.Compact(p.ForNewConsumers), waiting.texts()}
}

// keptSettings collects the settings that keep their old values, in the order of their discovery.
type keptSettings []keptSetting

type keptSetting struct {
	name   string
	first  string // the first destination, or "" for a setting that all destinations keep
	others int
}

func (k *keptSettings) add(names []string, destination string) {
	for _, name := range names {
		i := slices.IndexFunc(*k, func(s keptSetting) bool { return s.name == name })
		if i < 0 {
			*k = append(*k, keptSetting{name: name, first: destination})
		} else {
			(*k)[i].others++
		}
	}
}

func (k *keptSettings) texts() (all []string) {
	for _, s := range *k {
		text := s.name
		if s.first != "" {
			text += " of " + s.first
		}
		if s.first != "" && s.others > 0 {
			text += " and " + plural.Of(s.others, "other destination")
		}
		all = append(all, text)
	}
	return all
}
