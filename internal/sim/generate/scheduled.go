package generate

// delay returns the option that schedules a send, or "". The delays end during the faults or soon
// after them.
func (g *generator) delay() string {
	if !g.Scheduled || g.some(40) {
		return ""
	}
	return when(true, "AMQ_SCHEDULED_DELAY=%d", pick(g.dice, 1, 30, 400, 400, 3000))
}

// scheduler returns the option that gives a broker a scheduler or none, or "" for the default. A
// message from a broker without one is scheduled by the next broker with schedulerSupport="true".
func (g *generator) scheduler() string {
	switch {
	case !g.Scheduled:
		return ""
	case g.some(85):
		return " schedulerSupport=true"
	}
	return when(g.Seed%2 == 0, "schedulerSupport=false")
}
