package broker

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/inflight"
	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/store"
)

// committing is a copy of a transaction whose batch is on the way.
type committing struct {
	dest *destination
	copy *queue.Entry
}

// commit lets an open transaction take effect. It waits for sends that are parked or being written
// ahead, and for its turn.
func (tx *transaction) commit(done func(error)) {
	again := func(err error) {
		if err != nil {
			done(err)
			return
		}
		tx.commit(done)
	}
	if tx.wait(again) {
		return
	}
	if tx.broken != nil {
		tx.rollback()
		done(tx.spoiled())
		return
	}
	if tx.awaitsTurn(tx.sends, tx.goOn) {
		tx.then = again
		return
	}
	tx.forget()
	tx.enact(tx.sends, func() { done(tx.partial()) })
}

// enact makes sends and the transaction's acknowledgements durable in one batch; they take effect
// when it is.
func (tx *transaction) enact(sends []*arrival, done func()) {
	b := tx.b
	defer b.journal.leave(b.journal.enter())
	tx.committing = true
	var copies []committing
	var rest []target
	tx.release()
	var known []store.DestID // that have what was here before; it may not be durable yet
	for _, a := range sends {
		a.tx = nil
		if b.testReceipt(a) != proceed {
			known = append(known, b.keepersOf(a.wire)...)
			continue
		}
		b.stamp(a)
		before := b.journal.puts
		b.resolve(a.m, a.before, func(t target) {
			if b.late(t.dest, t.m, nil) {
				return
			}
			if t.dest.queue == nil || b.isRequest(t.dest, t.m) {
				rest = append(rest, t)
				t.dest.commits++
				b.retain(t.dest, unmarked(t.m), nil, func(d *destination, m *message.Message,
					seq uint64) *queue.Entry {
					c := d.queue.AddHeldAt(seq, m, b.env.Mono(), tx)
					copies = append(copies, committing{d, c})
					return c
				})
				return
			}
			t.dest.reserve(b)
			reserved := t.dest.queue.AddHeld(t.m, b.env.Mono(), tx)
			b.enqueued(t.dest, reserved, nil)
			copies = append(copies, committing{t.dest, reserved})
		})
		if b.journal.puts > before {
			b.keepNumber(a)
		}
	}
	acked := tx.takeAcked()
	tx.branch.end(b)
	if tx.overflow != nil {
		done = tx.overflow.commit(cmp.Or(tx.by, tx.conn), done)
	}
	b.journal.whenDurableWith(known, func() {
		tx.committed(copies, acked, rest)
		done()
	})
}

// release gives back what the sends are charged and claim; when they are enqueued their copies
// count.
func (tx *transaction) release() {
	tx.b.setClaim(&tx.claim, claim{})
	for _, a := range tx.sends {
		a.release()
	}
}

func (a *arrival) release() {
	a.b.openBytes -= a.m.Size()
	if !a.charged.gone {
		a.charged.usage.Add(-a.m.Size())
	}
}

// takeAcked takes what the transaction acknowledged out of the consumers' windows: the consumers
// may close before the commit is durable, and must not give it back.
func (tx *transaction) takeAcked() []committing {
	b := tx.b
	var acked []committing
	for _, s := range tx.acks {
		s.window.Commit(tx.id, func(e *inflight.Entry[*queue.Entry]) {
			s.counts.acked++
			s.heard(e)
			d := s.home(e.Destination, e.Ref)
			if d == nil || e.Ref.Owner != any(s) && e.Ref.Owner != any(tx) {
				return
			}
			b.journal.remove(d, e.Ref)
			e.Ref.Stored, e.Ref.Owner = false, tx
			acked = append(acked, committing{d, e.Ref})
		})
		s.ready()
		s.drainBacklog()
	}
	return acked
}

// committed lets the transaction take effect.
func (tx *transaction) committed(copies, acked []committing, rest []target) {
	b := tx.b
	b.placeCommitted(copies)
	for _, t := range rest {
		t.dest.commits--
		b.publishCommitted(t)
	}
	for _, t := range acked {
		if !t.dest.gone && t.copy.Owner == any(tx) {
			b.settle(t.dest, t.copy)
		}
	}
	tx.branch.settleStored(b)
	b.evictAgain()
	b.relieve()
}

// placeCommitted lets committed copies wait, queue by queue, as there may be many for one.
func (b *Broker) placeCommitted(copies []committing) {
	wait := map[*destination][]*queue.Entry{}
	var order []*destination
	for _, t := range copies {
		if t.dest.gone {
			continue
		}
		if t.copy.Message.Expired(b.env.Wall()) {
			b.expire(t.dest, t.copy)
			continue
		}
		if wait[t.dest] == nil {
			order = append(order, t.dest)
		}
		wait[t.dest] = append(wait[t.dest], t.copy)
	}
	for _, d := range order {
		d.queue.PlaceAll(wait[d])
		if d.sub == nil {
			for _, c := range wait[d] {
				b.tellDelivered(d, c.Message, false)
			}
		}
	}
}

// publishCommitted gives a committed message to a topic, or to who answers for the destination. One
// that was removed while the commit waited for the disk is made again, as by a send.
func (b *Broker) publishCommitted(t target) {
	d := t.dest
	if d.gone {
		if b.mayReach(d.name) != nil {
			b.unreachable(d.name, t.m)
			return
		}
		d = b.destination(d.name)
	}
	switch {
	case t.m.Expired(b.env.Wall()) && d.keeps(t.m): // the copies are buried
	case t.m.Expired(b.env.Wall()):
		b.countExpired(d, t.m)
		b.deadLetterOf(nil, d, t.m, expiredCause(t.m), true)
	case !b.answerStatistics(d, t.m):
		b.publish(d, t.m)
	}
}

// keeps reports whether a durable subscription has a copy of a topic's message.
func (d *destination) keeps(m *message.Message) bool {
	return slices.ContainsFunc(d.shares, func(h *share) bool { return h.sub.refuses(m) == "" })
}
