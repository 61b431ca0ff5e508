package generate

import "strings"

const prioritized = "policy.prioritizedMessages=true"

// priority returns the priority option of a send. A few levels are likelier than the others, so
// that several sends share one.
func (t *generator) priority() string {
	if !t.Priorities {
		return ""
	}
	return when(true, "priority=%d", pick(t.dice, 0, 4, 9, t.IntN(10)))
}

// prioritize returns the option that switches priorities on for a broker, or "". A broker that
// restarts may have them switched over, with whatever it has stored. others is the rest of its
// configuration.
func (t *generator) prioritize(broker, others string) string {
	if !t.Priorities {
		return ""
	}
	on := t.some(80)
	if t.has(Crashes|Stops) && t.some(40) {
		t.at(t.within(t.Length), "reconfigure %s later%s%s", broker, when(!on, prioritized),
			strings.Replace(others, " tempStore", "", 1)) // which is not part of the configuration
	}
	return when(on, prioritized)
}
