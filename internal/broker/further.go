package broker

import (
	"slices"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// Under a TTL, a topic's message that comes by a detour first has fewer hops left than it should.
// They may run out here or at any broker behind, so a copy that comes by fewer follows the first
// from proxy to proxy, as a shortcut (network.Shortcut), and takes its place where that has ended.

// takeShortcut reports whether an arrival only follows a copy that came by more hops, and sees to
// it. It is for nobody here, also when the receipt of that copy is long gone.
func (b *Broker) takeShortcut(d *destination, a *arrival) bool {
	hops := network.ShortcutOf(a.m)
	if hops == 0 || !d.name.IsTopic() {
		return false
	}
	var to []message.BrokerID
	if slices.Contains(network.Targets(a.m), network.AllBrokers) {
		to = everybody
	}
	a.key = message.NewDedupKey(a.m, a.wire, a.m.BrokerPath, b.opt.ID)
	b.duplicate(d, a)
	b.goFurther(d, a, hops, to)
	b.journal.whenDurableOf(b.keepersOf(a.wire), func() { a.answer(nil) })
	return true
}

// goFurther gives a topic's message that was here before to the proxies, if it has come by fewer
// hops now. told are the hops of the earlier copy if no receipt knows them; to are its targets for
// proxies that route.
func (b *Broker) goFurther(d *destination, a *arrival, told int, to []message.BrokerID) {
	if len(d.shares) == 0 {
		return
	}
	hops := len(a.m.BrokerPath)
	first, before := d.receipts.ArrivedAgain(a.key, hops)
	if first == 0 {
		first, before = told, told
	}
	if before <= hops || !slices.Contains(b.places(a.wire), d.name) {
		return
	}
	defer b.journal.leave(b.journal.enter())
	m := unmarked(a.m).Clone()
	network.SetTargets(m, nil)
	b.stamp(&arrival{m: m})
	b.recallFed(d, m, first-hops)
	it := b.plan(d, mailing{m: m, to: to, published: true})
	for i := range it.legs {
		it.legs[i].shorten(hops, before)
	}
	k := deposit{m: m}
	k.keepLegs(it, b.addLogged)
}

// shorten makes the leg of a message that came by so many hops one of a shortcut, if the TTL let
// the copy pass that came before.
func (l *leg) shorten(hops, before int) {
	t := &l.by.sub.terms
	ttl := int(t.MessageTTL)
	if t.Routed || !l.stops || ttl > -1 && ttl <= before {
		return
	}
	if l.stops = false; !t.Relays {
		return
	}
	l.to = []message.BrokerID{network.Shortcut(before + 1)}
	if ttl == before+1 { // the other was not for them (keptTargets)
		l.to = append(l.to, network.AllBrokers)
	}
}
