package broker

import (
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/store"
)

// What a queue has to know so that it drops no fork of a message that may be the last: which of its
// copies have left it. The rule is in package audit.

// exit is how copies may have left a queue, ever. A start knows no more than this of any of them.
type exit store.Seq

const (
	noExit    exit = iota
	exitAfter      // by a bridge, when they were durable
	exitAhead      // also before: what comes as new after a kill may have been here, and left
)

// anyPeer stands for a peer in Header.ForwardedBelow, with the queue's exit for a sequence.
const anyPeer message.BrokerID = "(any)"

// openExit notes that a bridge may take the copies of a queue.
func (b *Broker) openExit(d *destination, to *network.Subscription) {
	x := exitAfter
	if to.ForwardAhead {
		x = exitAhead
	}
	if x > d.exit && d.stores() {
		if d.exit = x; d.headed {
			b.journal.touch(d)
		}
	}
}

// keptOwn reports whether a local producer sent a message here itself, and its copy stands for one
// that a peer brings: that of a queue does not when it may have left.
func (d *destination) keptOwn(id message.MessageID) bool {
	p := d.producers
	return p != nil && p.Has(id) && !p.WasForwarded(id) &&
		(d.bootExit == noExit || d.bootExit == exitAfter && !p.Restored(id.Producer))
}

// wayOf tells what a peer forwards from other forks of its message. ActiveMQ, which has a new id
// after a restart and then sends again, counts by its name.
func wayOf(path []message.BrokerID, peer *network.Peer) uint32 {
	last := len(path) - 1
	if last < 0 || !peer.Hopwire {
		return message.PathHash(path[:max(0, last)], peer.Name)
	}
	return message.PathHash(path[:last], string(path[last]))
}

// forwarded remembers that a copy is handed to a bridge. After a restart the receipts are read for
// it first.
func (b *Broker) forwarded(d *destination, m *message.Message, to *network.Subscription) {
	switch {
	case d.sub != nil:
	case len(m.BrokerPath) == 0:
		if d.producers != nil {
			d.producers.MarkForwarded(m.ID)
		}
	case d.receipts != nil:
		b.left(d, m, to)
	default:
		d.loads.went = append(d.loads.went, func() { b.left(d, m, to) })
		if !d.loads.reading {
			b.haveReceipts(d, func() {})
		}
	}
}

// revokedVisits is of how many of a message's last visits here the receipts are revoked.
const revokedVisits = 16

// left tells the receipts of a copy that is handed to a bridge. One that goes back to ActiveMQ
// takes them along: that broker drops it if it still has the message, which it then sends again.
func (b *Broker) left(d *destination, m *message.Message, to *network.Subscription) {
	visits := message.Visits(m.BrokerPath, b.opt.ID)
	d.receipts.MarkForwarded(message.DedupKeyAfter(m, d.name, visits))
	if to.Hopwire || d.gone || !message.Visited(m.BrokerPath, to.Peer) {
		return
	}
	defer b.journal.leave(b.journal.enter())
	for n := max(0, visits-revokedVisits); n <= visits; n++ {
		d.receipts.Revoke(message.DedupKeyAfter(m, d.name, n),
			func(peer message.BrokerID, key message.DedupKey) {
				b.putReceipt(d, peer, key)
				b.journal.whenDurable(func() { d.receipts.Confirm(key) })
			})
	}
}
