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
// neighbours that would look as if their clients had unsubscribed. So each list begins with the
// highest stamp that the store has ever had, and a neighbour adopts the listings above it. Until
// then it holds their messages back, because the restored broker would drop them.
//
// An MQTT session is also adopted if it has only connected since the backup, because its restored
// expiry and packet ids are wrong. That would be too much after a crash, which loses the last
// stamps too. So the store must be behind a stamp that the broker has reported as synced.

// firstMark returns the mark with which a list begins.
func (d *directory) firstMark() *listMark {
	m := &listMark{Begins: true, Relays: d.relays}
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

// noteErased keeps the stamp of a session that has ended, if no stored one may be as high.
func (d *directory) noteErased(stamp roaming.ConnectTime) {
	if d.t.outlivesBrokers() && stamp > d.erased {
		d.erased = stamp
		d.put(d.key(), directoryRecord{Erased: stamp})
	}
}

// nextMade returns the stamp of a new MQTT subscription, and stores it as the highest. The stamp of
// its connection would not do, because a backup may be taken between two of its subscribes.
func (d *directory) nextMade() roaming.ConnectTime {
	d.noteStamp(max(d.erased+1, d.t.network.NextConnectTime(0)))
	return d.erased
}

// noteStamp stores the stamp of an MQTT connect or subscribe, and then reports it as synced.
func (d *directory) noteStamp(stamp roaming.ConnectTime) {
	d.noteErased(stamp)
	if d.isSyncing || d.synced == d.erased || !d.t.rt.Persistent {
		return
	}
	d.isSyncing = true
	written := d.erased
	d.t.journal.WhenAllDurable(func() {
		d.t.rt.Soon(func() {
			d.isSyncing = false
			d.synced = written
			d.t.network.TellAll(note{Synced: written}.encode())
			d.noteStamp(d.erased)
		})
	})
}

func (d *directory) onSynced(peer message.BrokerID, stamp roaming.ConnectTime) {
	if p := d.peers[peer]; p != nil && d.t.outlivesBrokers() && stamp > p.Synced {
		p.Synced = stamp
		d.putPeer(peer)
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

// adoptForgotten handles the first mark of a neighbour's list.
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
			d.putListing(l)
		}
		hasForgotten = hasForgotten || l.Forgotten
	}
	if hasForgotten {
		d.t.adoptFrom(peer)
	}
}
