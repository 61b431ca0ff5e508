package bridge

import (
	"math"
	"slices"
)

// consumerOptions are the options of a remote consumer that its network subscription takes over,
// as in ActiveMQ. They are fixed for the life of a subscription: when they change, the demand gets
// a new subscription, which is the only change that every kind of peer understands.
type consumerOptions struct {
	exclusive bool
	priority  int8
	since     int64 // network.Behind.Since; 0 unless it competes for a queue
}

// outranks reports whether a queue prefers a consumer with o to one with other.
func (o consumerOptions) outranks(other consumerOptions) bool {
	switch {
	case (o.since != 0) != (other.since != 0):
		return o.since != 0
	case o.priority != other.priority:
		return o.priority > other.priority
	case o.priority == math.MaxInt8: // the newest takes the queue over
		return o.since > other.since
	}
	return o.since < other.since
}

// leader gives the options of the member that the peer serves first. Only members on the path that
// the subscription advertises count. Otherwise, in a ring, conduits would pass the options of a
// consumer around after it has closed.
func (r *roster) leader() (best consumerOptions) {
	if r.optioned == 0 {
		return best
	}
	path, found := r.shortest(), false
	for i := range r.members {
		m := &r.members[i]
		if !m.static && slices.Equal(m.path, path) && (!found || m.options.outranks(best)) {
			best, found = m.options, true
		}
	}
	return best
}

// optionsOf gives the options that the subscription of a demand should have now.
func (t *table) optionsOf(d *demand) consumerOptions {
	o := d.leader()
	if t.opts.DecreaseNetworkConsumerPriority {
		o.priority = t.opts.priority(len(d.shortest()) + 1)
	}
	return o
}

// outdated reports whether the subscription to a queue has other options than its consumers. On a
// topic the options do not decide who gets a message, so its subscription stays.
func (t *table) outdated(d *demand) bool {
	return d.state == active && len(d.members) > 0 && d.dest.IsQueue() && t.optionsOf(d) != d.options
}
