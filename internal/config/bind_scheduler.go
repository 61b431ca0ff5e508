package config

import (
	"slices"

	"hopwire/internal/domain/policy"
)

// scheduler binds schedulerSupport and the redeliveryPlugin. It returns nil if the attribute is
// false. Package settings fills in the limit, and the time zone unless user.timezone sets it.
func (b *builder) scheduler(n *bean) *policy.Scheduler {
	s := &policy.Scheduler{MaxRepeat: n.int("maxSchedulerRepeatAllowed"),
		IsImplicit: !n.has("schedulerSupport")}
	for _, p := range n.many("plugins") {
		switch {
		case p.el.Name != "redeliveryPlugin":
		case !n.bool("schedulerSupport"):
			b.Risk(p.pos, "<redeliveryPlugin> has no effect without the scheduler").
				So("failed messages go straight to the dead letter queue").
				Fix(`set schedulerSupport="true" on <broker>`)
		case s.Redelivery != nil:
			b.Risk(p.pos, "there is a second <redeliveryPlugin>").So("only this one counts").
				Fix("merge them into one")
			fallthrough
		default:
			s.Redelivery = b.redelivery(p)
		}
	}
	if !s.IsImplicit && !n.bool("schedulerSupport") {
		return nil
	}
	s.Zone = b.timeZone(n.pos)
	return s
}

func (b *builder) redelivery(n *bean) *policy.Redelivery {
	r := &policy.Redelivery{DeadLetterIfExceeded: n.bool("sendToDlqIfMaxRetriesExceeded"),
		DeadLetterIfNoPolicy: n.bool("fallbackToDeadLetter")}
	m := n.one("redeliveryPolicyMap")
	if m == nil {
		return r
	}
	for _, e := range slices.Concat(m.many("redeliveryPolicyEntries"), m.many("entries")) {
		p := redeliveryPolicy(e)
		p.Destination = b.subject(e)
		r.Entries = append(r.Entries, p)
	}
	if e := m.one("defaultEntry"); e != nil {
		r.Default = redeliveryPolicy(e)
	}
	return r
}

func redeliveryPolicy(n *bean) *policy.RedeliveryPolicy {
	p := &policy.RedeliveryPolicy{MaximumRedeliveries: n.int("maximumRedeliveries"),
		InitialDelay: max(0, n.millis("initialRedeliveryDelay")),
		Delay:        max(0, n.millis("redeliveryDelay")),
		MaximumDelay: n.millis("maximumRedeliveryDelay"),
		Exponential:  n.bool("useExponentialBackOff"), Multiplier: n.float("backOffMultiplier")}
	if n.bool("useCollisionAvoidance") {
		p.Spread = float64(n.int("collisionAvoidancePercent")) / 100
	}
	return p
}
