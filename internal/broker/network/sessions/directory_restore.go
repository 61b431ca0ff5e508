package sessions

import (
	"math"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// A broker that is restored from a backup has forgotten the subscriptions that came later. To its
// neighbours that would look as if their clients had unsubscribed. So each list of sessions begins
// with the highest connect time that the store has ever had, and a neighbour adopts the listings
// above it. Until then it holds their messages back, because the restored broker would drop them.
//
// An MQTT session is also adopted if it has only connected since the backup, because its restored
// expiry and packet ids are wrong. A mere crash loses the last connect times too, but must cause no
// adoption. So the store must lack a connect time that the broker has reported to be on disk.

func (d *directory) firstMark() *listMark {
	m := &listMark{Begins: true, Relays: d.relays, Peers: d.toldPeers}
	if !d.t.outlivesBrokers() {
		return m
	}
	if d.run == 0 {
		d.run = d.t.rt.Rand() | 1
	}
	m.Run = d.run
	d.listsBegun++
	m.Number = d.listsBegun
	if d.t.isMQTT() {
		m.Stored = d.stored
		m.Synced = d.synced
	} else {
		m.Stored = max(d.stored, d.erased)
	}
	if d.wasEmptied {
		m.Stored = math.MaxInt64
	}
	return m
}

// noteErased stores the highest connect time so far, so that it outlasts its session's record.
func (d *directory) noteErased(at roaming.ConnectTime) {
	if d.t.outlivesBrokers() && at > d.erased {
		d.erased = at
		d.put(d.key(), directoryRecord{Erased: at})
	}
}

// nextMade returns the time at which a new MQTT subscription is made, and stores it as the highest
// time. The time of the connect would not do, because a backup may be taken between two subscribes.
func (d *directory) nextMade() roaming.ConnectTime {
	d.noteTime(max(d.erased+1, d.t.network.NextConnectTime(0)))
	return d.erased
}

// noteTime stores the time of an MQTT connect or subscribe, and tells the neighbours once that time
// is on disk.
func (d *directory) noteTime(at roaming.ConnectTime) {
	d.noteErased(at)
	if d.isSyncing || d.synced == d.erased || !d.t.rt.Persistent {
		return
	}
	d.isSyncing = true
	written := d.erased
	d.t.journal.WhenAllDurable(func() {
		d.t.rt.Soon(func() {
			d.isSyncing = false
			d.synced = written
			d.t.network.TellAll(sessionMessage{Synced: written}.encode())
			d.noteTime(d.erased)
		})
	})
}

func (d *directory) onSynced(peer message.BrokerID, at roaming.ConnectTime) {
	if p := d.peers[peer]; p != nil && d.t.outlivesBrokers() && at > p.Synced {
		p.Synced = at
		d.putPeer(peer)
	}
}

// holdUntilListed holds back the kept messages for a neighbour whose link has opened, until its
// list of sessions shows whether it has forgotten any subscription.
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
	// A neighbour that was absent lists its sessions or declines, however long that takes. One that
	// has stayed linked may not have noticed the change of a parallel link.
	var timer loop.Timer
	if p.Lost == 0 {
		timer = d.t.rt.After(channels.MaxSilence, p.endHold)
	}
	p.release = func() {
		loop.Stop(&timer)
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

// adoptForgotten adopts the subscriptions that a neighbour has forgotten because it was restored
// from a backup. m begins the neighbour's list of sessions.
func (d *directory) adoptForgotten(peer message.BrokerID, m *listMark) {
	p := d.peer(peer)
	defer p.endHold()
	hasRestarted := m.Run != 0 && p.Run != 0 && m.Run != p.Run
	isBehind := m.Stored < p.Synced
	p.Run = m.Run
	p.Synced = m.Synced
	var hasForgotten bool
	for _, l := range d.listingsOf(peer) {
		isNewer := l.Listed > m.Stored
		if d.t.isMQTT() {
			isNewer = isBehind && max(l.Listed, l.ConnectTime) > m.Stored
		}
		if hasRestarted && isNewer && !l.Forgotten {
			l.Forgotten = true
			l.lastReached = p.lastReached
			d.putListing(l)
		}
		hasForgotten = hasForgotten || l.Forgotten
	}
	if hasForgotten {
		d.t.adoptFrom(peer)
	}
}
