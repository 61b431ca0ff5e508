package dest

import (
	"hopwire/internal/message"
	"hopwire/internal/policy"
	"hopwire/internal/selector"
)

// minIndexed is the number of consumers from which a topic looks their selectors up in an index.
const minIndexed = 4

// selectorIndex is a topic's non-durable consumers, by their selectors. It is built for the first
// message after they have changed, which takes about as long as a few messages would without it.
type selectorIndex struct {
	consumers []Consumer
	index     *selector.Index
}

func newSelectorIndex(all []Consumer) *selectorIndex {
	x := &selectorIndex{}
	var selectors []*selector.Selector
	for _, c := range all {
		if s, durable := c.TopicSelector(); !durable {
			x.consumers, selectors = append(x.consumers, c), append(selectors, s)
		}
	}
	x.index = selector.NewIndex(selectors)
	return x
}

// offerToConsumers offers a message to a topic's consumers, and reports whether one has taken it.
func (d *Destination) offerToConsumers(m *message.Message) (taken bool) {
	if !d.usesIndex(m) {
		for _, c := range d.dispatchOrder() {
			taken = c.Publish(d, m) || taken
		}
		return taken
	}
	if d.bySelector == nil {
		d.bySelector = newSelectorIndex(d.Consumers)
	}
	x := d.bySelector // a delivery may change the consumers
	candidates := x.index.Candidates(message.View{Message: m, Redelivery: m.RedeliveryCounter})
	if skipped := len(x.consumers) - len(candidates); skipped > 0 {
		d.Reasons[message.SelectorNoMatch] += int64(skipped)
	}
	for _, i := range candidates {
		taken = x.consumers[i].Publish(d, m) || taken
	}
	return taken
}

// usesIndex is false if the consumers are few, if the dispatchPolicy has to see them all, or if the
// message is traced, because a trace names each consumer that refuses it.
func (d *Destination) usesIndex(m *message.Message) bool {
	switch d.Policy.DispatchPolicy.Kind {
	case policy.DispatchRoundRobin, policy.DispatchPriority, policy.DispatchClientIDFilter:
		return false
	default:
		return len(d.Consumers) >= minIndexed && !d.r.rt.Trace.Wants(m)
	}
}
