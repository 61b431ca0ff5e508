package broker

import "slices"

// goFurther gives a topic's message that came by a detour first, and now by fewer hops, to the
// proxies whose messageTTL the detour had used up. Else the subscribers behind them would never get
// it, as this copy is a duplicate.
func (b *Broker) goFurther(d *destination, a *arrival) {
	if len(d.shares) == 0 {
		return
	}
	hops := len(a.m.BrokerPath)
	before := d.receipts.Came(a.peer.ID, a.key, hops)
	var missed []*share
	for _, h := range d.shares {
		t := &h.sub.terms
		if ttl := int(t.MessageTTL); t.Peer != "" && !t.Routed && hops < ttl && ttl <= before {
			missed = append(missed, h)
		}
	}
	if missed == nil || !slices.Contains(b.places(a.wire), d.name) {
		return
	}
	defer b.journal.leave(b.journal.enter())
	m := unmarked(a.m).Clone()
	b.stamp(&arrival{m: m})
	k, it := deposit{m: m}, b.plan(d, publishing(m))
	for _, h := range missed {
		if l := it.toward(h.sub.terms.Peer); l != nil && l.by == h {
			k.keep(h, b.addLogged)
		}
	}
}
