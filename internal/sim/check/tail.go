package check

// tailChecker requires that a watcher is shown each message that has passed its queues.
type tailChecker struct{ baseChecker }

func (c tailChecker) end() {
	for _, t := range c.w.Tails() {
		if d := t.Missed(); d != nil {
			c.violate(Misbehave, "%s was not shown %s, which %s got from %s on %s", t.Client().Name(),
				d.History.ID, d.Client, d.History.Dest, d.Node.Name())
		}
	}
}
