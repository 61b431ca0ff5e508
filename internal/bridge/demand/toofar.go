package demand

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// maxTooFar limits the consumers that are remembered as too far away.
const maxTooFar = 10_000

// consumerKey identifies a remote consumer: by its durable subscription if it has one, since that
// outlives consumer ids, and otherwise by its id.
type consumerKey struct {
	id                message.ConsumerID
	clientID, durable string
}

func keyOf(c *message.ConsumerInfo) consumerKey {
	if c.SubscriptionName != "" {
		return consumerKey{clientID: c.ClientID, durable: c.SubscriptionName}
	}
	return consumerKey{id: c.ID}
}

// tooFar remembers the remote consumers that consumerTTL rules out. It serves only to explain why
// messages wait.
type tooFar struct {
	destinations map[consumerKey][]message.Destination
	hops         map[message.Destination]map[consumerKey]distance
	patterns     map[message.Destination]bool // the keys of hops that are patterns
}

type distance struct {
	hops   int
	origin message.BrokerID // the broker that has it
}

func newTooFar() tooFar {
	return tooFar{destinations: map[consumerKey][]message.Destination{},
		hops:     map[message.Destination]map[consumerKey]distance{},
		patterns: map[message.Destination]bool{}}
}

func (f *tooFar) add(c *message.ConsumerInfo, dests []message.Destination) {
	k := keyOf(c)
	f.remove(k)
	if len(f.destinations) >= maxTooFar || len(dests) == 0 {
		return
	}
	f.destinations[k] = dests
	for _, d := range dests {
		if f.hops[d] == nil {
			f.hops[d] = map[consumerKey]distance{}
			if d.IsPattern() {
				f.patterns[d] = true
			}
		}
		f.hops[d][k] = distance{len(c.BrokerPath) + 1, c.BrokerPath[0]}
	}
}

func (f *tooFar) remove(k consumerKey) {
	for _, d := range f.destinations[k] {
		delete(f.hops[d], k)
		if len(f.hops[d]) == 0 {
			delete(f.hops, d)
			delete(f.patterns, d)
		}
	}
	delete(f.destinations, k)
}

func (f *tooFar) nearest(d message.Destination, served []message.BrokerID) (hops int) {
	check := func(at message.Destination) {
		for _, x := range f.hops[at] {
			if (hops == 0 || x.hops < hops) && !slices.Contains(served, x.origin) {
				hops = x.hops
			}
		}
	}
	check(d)
	for p := range f.patterns { // the order has no effect
		if p != d && policy.Covers(p, d) {
			check(p)
		}
	}
	return hops
}

// NearestTooFar returns the distance in hops of the nearest consumer of d that consumerTTL rules
// out, or 0 if there is none. It leaves out the consumers on the served brokers.
func (t *Table[E]) NearestTooFar(d message.Destination, served ...message.BrokerID) int {
	return t.tooFar.nearest(d, served)
}

// ForgetTooFar removes a consumer from those that NearestTooFar considers.
func (t *Table[E]) ForgetTooFar(c *message.ConsumerInfo) { t.tooFar.remove(keyOf(c)) }

// rememberTooFar records a consumer that consumerTTL rules out, unless a higher TTL would not help:
// its path leads through this broker, or the destination lists exclude it.
func (t *Table[E]) rememberTooFar(c *message.ConsumerInfo) {
	if message.Visited(c.BrokerPath, t.Self) {
		return
	}
	var dests []message.Destination
	for _, part := range c.Destination.Split() {
		if _, refusal := t.Rules.Permit(part); refusal == "" && !slices.Contains(dests, part) {
			dests = append(dests, part)
		}
	}
	t.tooFar.add(c, dests)
}
