package broker

import (
	"slices"

	"hopwire/internal/message"
)

// What the store has no room for is tried again as a whole, and nobody can consume what a commit
// holds. So commits that fit one by one must not meet in a batch that never fits: on a disk that is
// nearly full they take turns.

// turn is a commit, or a piece of one, that waits until what is on its way is durable. Sends that
// are stored wait behind it, or it might never be.
type turn struct {
	tx    *transaction
	bytes int64 // that it stores
	run   func()
}

// awaitsTurn reports whether the commit of sends has to wait; again runs when it need not any more.
func (tx *transaction) awaitsTurn(sends []*arrival, again func()) bool {
	b := tx.b
	if i := slices.IndexFunc(b.turns, tx.owns); i >= 0 {
		b.turns[i].run = again
		return i > 0 || !b.turning
	}
	var bytes int64
	for _, a := range sends {
		bytes += a.records() * a.m.Size()
	}
	if bytes == 0 || len(b.turns) == 0 && !b.crowds(bytes) {
		return false
	}
	if len(b.turns) == 0 {
		b.tell(Event{Kind: SendParked, Reason: message.StoreFull, Text: "commits are too large to be" +
			" written together, so they are written one at a time and sends wait behind them; check" +
			" whether the disk is nearly full"})
	}
	b.counts.Reasons[message.StoreFull]++
	b.turns = append(b.turns, turn{tx, bytes, again})
	return true
}

func (tx *transaction) owns(t turn) bool { return t.tx == tx }

func (tx *transaction) leaveTurns() { tx.b.turns = slices.DeleteFunc(tx.b.turns, tx.owns) }

// takeTurns lets the commits go on, in their order, that nothing is in the way of any more.
func (b *Broker) takeTurns() {
	b.turning = true
	for len(b.turns) > 0 && !b.crowds(b.turns[0].bytes) {
		t := b.turns[0]
		t.run()
		t.tx.leaveTurns()
	}
	b.turning = false
}

// crowds reports whether so many bytes must not join what is on its way. A batch that is smaller
// than a piece is left to the store's reserve.
func (b *Broker) crowds(bytes int64) bool {
	way := b.journal.undurable
	return way > 0 && way+bytes >= pieceBytes && (way+bytes > b.batchMost() || b.diskLacks(bytes))
}

// records is how often a send is stored: once for each of its places that stores it.
func (a *arrival) records() (n int64) {
	b := a.b
	if !a.m.Persistent || !b.opt.Persistent {
		return 0
	}
	if d := b.find(a.wire); d != nil && d.fanOut == nil && d.stores() {
		return 1 // the usual one, without a list
	}
	for _, name := range b.places(a.wire) {
		if b.storesAt(name) {
			n++
		}
	}
	return n
}
