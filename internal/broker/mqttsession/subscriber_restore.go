package mqttsession

import (
	"math"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/roaming"
	"hopwire/internal/domain/message"
)

// A broker that is restored from a backup has forgotten the subscriptions that came later. To its
// neighbours that would look as if their clients had unsubscribed. So each list begins with the
// highest stamp that the store has ever had, and a neighbour adopts the listings above it. Until
// then it holds their messages back, because the restored broker would drop them.

// firstMark returns the mark with which a list begins.
func (d *directory) firstMark() *listMark {
	m := &listMark{Begins: true, Relays: d.relays}
	if d.t.network.Scope() != roaming.Clients {
		return m
	}
	if d.run == 0 {
		d.run = d.t.rt.Rand() | 1
	}
	m.Run = d.run
	m.Stored = max(d.stored, d.erased)
	if d.wasEmptied {
		m.Stored = math.MaxInt64
	}
	return m
}

// noteErased keeps the stamp of a session that has ended, if no stored one may be as high.
func (d *directory) noteErased(stamp roaming.Stamp) {
	if d.t.network.Scope() == roaming.Clients && stamp > d.erased {
		d.erased = stamp
		d.put(d.key(), directoryRecord{Erased: stamp})
	}
}

// holdUntilListed holds the messages for a neighbour whose link has opened.
func (d *directory) holdUntilListed(peer message.BrokerID) {
	p := d.peers[peer]
	if p == nil || p.Run == 0 || p.release != nil {
		return
	}
	var held []*dest.Durable
	isHeld := map[string]bool{}
	for _, l := range d.listingsOf(peer) {
		if !isHeld[l.Topic] {
			isHeld[l.Topic] = true
			held = append(held, d.keptFor(l)...)
		}
	}
	for _, kept := range held {
		kept.Hold()
	}
	// The neighbour answers this broker's list with its own, unless a setting keeps it from that.
	timer := d.t.rt.After(sourceTimeout, p.endHold)
	p.release = func() {
		timer.Stop()
		for _, kept := range held {
			kept.Release()
		}
	}
}

func (p *peerEntry) endHold() {
	if release := p.release; release != nil {
		p.release = nil
		release()
	}
}

// adoptForgotten handles the first mark of a neighbour's list.
func (d *directory) adoptForgotten(peer message.BrokerID, m *listMark) {
	p := d.peer(peer)
	defer p.endHold()
	hasRestarted := m.Run != 0 && p.Run != 0 && m.Run != p.Run
	p.Run = m.Run
	var hasForgotten bool
	for _, l := range d.listingsOf(peer) {
		if hasRestarted && l.Listed > m.Stored && !l.Forgotten {
			l.Forgotten = true
			d.putListing(l)
		}
		hasForgotten = hasForgotten || l.Forgotten
	}
	if hasForgotten {
		d.t.adoptFrom(peer)
	}
}
