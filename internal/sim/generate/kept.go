package generate

// keepConsumed returns the options with which a broker keeps consumed messages, or "". Most keep
// all of them, which can be checked exactly. The others delete some during the faults.
func (g *generator) keepConsumed() string {
	switch {
	case !g.Keeps:
		return ""
	case g.some(70):
		return " policy.keepConsumed=31536000000"
	}
	return when(true, "policy.keepConsumed=%d policy.keepConsumedLimit=%d",
		pick(g.dice, 500, 3000, 3_600_000), pick(g.dice, 0, 1000, 5000))
}
