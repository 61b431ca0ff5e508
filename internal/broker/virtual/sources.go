package virtual

import (
	"slices"

	"hopwire/internal/message"
	"hopwire/internal/policy"
)

// Sources gives the virtual destinations from which a peer's messages can come to a name, by one
// rule or several. The name may be a pattern or a composite, and a source a pattern.
func (t *Table) Sources(name message.Destination) []message.Destination {
	found := slices.Clone(name.Split())
	own := len(found)
	note := func(sources ...message.Destination) {
		for _, s := range sources {
			if !s.IsAdvisory() && !slices.Contains(found, s) {
				found = append(found, s)
			}
		}
	}
	for i := 0; i < len(found); i++ {
		for _, c := range t.all {
			if c.leadsTo(found[i]) {
				note(c.Name.Split()...)
			}
		}
		for _, r := range t.topics {
			if s, ok := r.source(found[i]); ok && !r.Local {
				note(s)
			}
		}
	}
	return found[own:]
}

func (c *composite) leadsTo(name message.Destination) bool {
	return slices.ContainsFunc(c.ForwardTo, func(f policy.Forward) bool {
		return policy.Matches(name, f.To)
	})
}
