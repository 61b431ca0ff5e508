package config

import (
	"slices"
	"time"

	"hopwire/internal/domain/policy"
)

// keepConsumed binds the attributes of a policyEntry that keep consumed messages.
func (b *builder) keepConsumed(n *bean, e *policy.Entry) {
	const attribute, limit = "keepConsumed", "keepConsumedLimit"
	e.KeepConsumed = n.millis(attribute)
	e.KeepConsumedLimitBytes = n.size(limit)
	switch {
	case e.KeepConsumedLimitBytes > 0 && !n.has(attribute):
		b.Risk(n.at(limit), "this policyEntry has a keepConsumedLimit, but no keepConsumed").
			So("no consumed message is kept").
			Fix(`add keepConsumed="86400000" to keep each for a day`)
	case e.KeepConsumed == 0:
	case n.has("topic") || n.has("tempTopic") || n.has("tempQueue"):
		b.Risk(n.at(attribute), "this policyEntry has keepConsumed, but is not for ordinary queues").
			So("no consumed message is kept").
			Fix(`give it to queues; for a virtual topic, write queue="Consumer.*.VirtualTopic.>"`)
	case e.KeepConsumed <= shortKeep:
		b.Risk(n.at(attribute), "keepConsumed is only %v", e.KeepConsumed).
			So("a consumed message is gone before anybody can look for it").
			Fix("write milliseconds, such as 86400000 for a day")
	}
}

func (b *builder) warnKeptWithoutStore(n *bean, broker *Broker) {
	keeps := func(e *policy.Entry) bool { return e != nil && e.KeepConsumed > 0 }
	m := &broker.Policy
	if broker.Persistence.Memory && (keeps(m.Default) || slices.ContainsFunc(m.Entries, keeps)) {
		b.Risk(n.at("persistent"), "a policyEntry has keepConsumed, but the broker has no store").
			So("no consumed message is kept").
			Fix("give the broker a persistent store, or remove keepConsumed")
	}
}

// shortKeep is a keepConsumed that was probably meant as seconds: at most a day of them.
const shortKeep = 86400 * time.Millisecond
