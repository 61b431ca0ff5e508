package generate

import "strings"

const prioritized = "policy.prioritizedMessages=true"

// priority returns the priority option of a send. A few levels are likelier than the others, so
// that several sends share one.
func (g *generator) priority() string {
	if !g.Priorities {
		return ""
	}
	return when(true, "priority=%d", pick(g.dice, 0, 4, 9, g.IntN(10)))
}

// prioritize returns the option that switches priorities on for a broker, or "". A broker that
// restarts may get the opposite setting for the messages that it has stored. others is the
// rest of its configuration.
func (g *generator) prioritize(broker, others string) string {
	if !g.Priorities {
		return ""
	}
	on := g.some(80)
	if g.has(Crashes|Stops) && g.some(40) {
		g.at(g.within(g.Length), "reconfigure %s later%s%s", broker, when(!on, prioritized),
			strings.Replace(others, " tempStore", "", 1)) // reconfigure has no such option
	}
	return when(on, prioritized)
}
