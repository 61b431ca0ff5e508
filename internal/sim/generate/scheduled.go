package generate

// delay returns the option that schedules a send, or "". The delays end during the faults or soon
// after them.
func (t *generator) delay() string {
	if !t.Scheduled || t.some(40) {
		return ""
	}
	return when(true, "AMQ_SCHEDULED_DELAY=%d", pick(t.dice, 1, 30, 400, 400, 3000))
}

// scheduler returns the option that gives a broker a scheduler, or "". A message from a broker
// without one is scheduled by the next broker that has one.
func (t *generator) scheduler() string {
	return when(t.Scheduled && t.some(85), "schedulerSupport=true")
}
