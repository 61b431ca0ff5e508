package dest

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/domain/selector"
)

// minIndexed is the number of consumers, or of durable subscriptions, from which a topic looks
// their selectors up in an index.
const minIndexed = 4

// selectorIndex is a *selector.Index. The interface keeps Go from compiling that generic type again
// in every package that can reach a Destination.
type selectorIndex[T selector.Subscriber] interface {
	Add(s *selector.Selector, subscriber T)
	Remove(s *selector.Selector, subscriber T)
	Candidates(m message.View) []T
}

// selectorIndexes are a topic's subscribers by their selectors. Each index is built for the first
// message that needs it, and then follows the subscribers.
type selectorIndexes struct {
	consumers selectorIndex[Consumer] // the non-durable ones
	offering  int                     // messages that are being offered to those
	bindings  selectorIndex[*Binding] // those that are not in PeerBindings
	lookups   int64                   // messages that were looked up in bindings
}

// indexConsumer updates the index for a non-durable consumer that has come or gone.
func (x *selectorIndexes) indexConsumer(c Consumer, come bool) {
	switch s, _ := c.TopicSelector(); {
	case x.consumers == nil:
	case x.offering > 0: // a delivery has changed the consumers, and its candidates must stay intact
		x.consumers = nil
	case come:
		x.consumers.Add(s, c)
	default:
		x.consumers.Remove(s, c)
	}
}

// offerToConsumers offers a message to a topic's consumers, and reports whether one has taken it.
func (d *Destination) offerToConsumers(m *message.Message) (taken bool) {
	if len(d.Consumers) == d.durableConsumers { // those read from their subscriptions
		return false
	}
	if !d.usesIndex(m) {
		for _, c := range d.dispatchOrder() {
			taken = c.Publish(d, m) || taken
		}
		return taken
	}
	x := &d.bySelector
	if x.consumers == nil {
		x.consumers = &selector.Index[Consumer]{}
		for _, c := range d.Consumers {
			if s, durable := c.TopicSelector(); !durable {
				x.consumers.Add(s, c)
			}
		}
	}
	candidates := x.consumers.Candidates(message.View{Message: m, Redelivery: m.RedeliveryCounter})
	if skipped := len(d.Consumers) - d.durableConsumers - len(candidates); skipped > 0 {
		d.Reasons[message.SelectorNoMatch] += int64(skipped)
	}
	x.offering++
	for _, c := range candidates {
		taken = c.Publish(d, m) || taken
	}
	x.offering--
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

// candidateBindings returns the clients' durable subscriptions whose selectors may match a message.
// The caller must offer it to each.
func (d *Destination) candidateBindings(m *message.Message) []*Binding {
	x := &d.bySelector
	if x.bindings == nil {
		if len(d.PeerBindings) == len(d.Bindings) {
			return nil
		}
		if len(d.Bindings) < minIndexed && len(d.PeerBindings) == 0 {
			return d.Bindings
		}
		x.bindings = &selector.Index[*Binding]{}
		for _, h := range d.Bindings {
			x.addBinding(h)
		}
	}
	x.lookups++
	candidates := x.bindings.Candidates(message.View{Message: m})
	for _, h := range candidates {
		h.counted++
	}
	return candidates
}

func (x *selectorIndexes) addBinding(h *Binding) {
	if x.bindings != nil && !h.Sub.Key.IsProxy() {
		x.bindings.Add(h.Sub.selector, h)
		h.counted = x.lookups
	}
}

func (x *selectorIndexes) removeBinding(h *Binding) {
	if x.bindings != nil {
		h.countSkipped()
		x.bindings.Remove(h.Sub.selector, h)
	}
}

// countSkipped counts the messages for which the index has passed over the subscription. Doing
// that for each message would cost what the index saves.
func (h *Binding) countSkipped() {
	if n := h.Topic.bySelector.lookups - h.counted; n > 0 && !h.Sub.Key.IsProxy() {
		h.Sub.Dest.Reasons[message.SelectorNoMatch] += n
		h.counted += n
	}
}

// Reasons returns the subscription's totals by reason, including the refusals by its selector.
func (s *Durable) Reasons() map[message.Reason]int64 {
	for _, h := range s.bindings {
		h.countSkipped()
	}
	return s.Dest.Reasons
}

// DurableWants reports whether any durable subscription of the topic wants a message.
func (d *Destination) DurableWants(m *message.Message) bool {
	wants := func(h *Binding) bool { return h.Sub.Refuses(m) == "" }
	if x := d.bySelector.bindings; x != nil {
		return slices.ContainsFunc(x.Candidates(message.View{Message: m}), wants) ||
			slices.ContainsFunc(d.PeerBindings, wants)
	}
	return slices.ContainsFunc(d.Bindings, wants)
}
