package broker

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/message"
	"hopwire/internal/store"
)

// overflow is what a large transaction sends beyond transactionBytes. It is written ahead in
// pieces, each of which is kept as a prepared branch is, under an id that is no xid. The commit is
// the one batch of any transaction, with a seal in it: a piece without messages. From there on the
// pieces go to their destinations one after another, each in the batch that drops it, and the seal
// goes last. So no batch, and nothing in memory, grows with the transaction.
//
// A start goes on with pieces that have a seal, leaves those of a prepared branch to it, and drops
// all others. Of a transaction that is not large the overflow is nil.
type overflow struct {
	b       *Broker
	id      store.DestID // names the pieces; a branch is prepared under it
	count   int64        // of all its sends
	next    []*arrival   // that go into the next piece
	bytes   int64        // of next
	pieces  []*transaction
	writing int // pieces that are not durable
	dropped bool

	seal    *transaction
	sealed  bool        // durably
	damaged bool        // a piece could not be read: it stays, with the seal, for a repair
	by      *Connection // that asked for the commit; nil is no client
	done    func()      // answers the commit; nil when it has
}

const (
	// pieceBytes of messages are written, and read back, at once.
	pieceBytes = 4 << 20
	// piecePrefix and the id of the overflow are the connection in the ids of pieces. Their values
	// count from 1; that of the seal is 0.
	piecePrefix = "large-"
)

// goesAhead reports whether a send of a transaction is one of its overflow. That begins with a
// message that is stored anyway, and takes all behind it, which keeps their order.
func (a *arrival) goesAhead(d *destination) bool {
	tx := a.tx
	return tx.overflow != nil ||
		tx.bytes > 0 && tx.bytes+a.m.Size() > transactionBytes && a.b.isStored(d, a.m)
}

// beginOverflow has all sends go ahead from here on.
func (tx *transaction) beginOverflow() {
	if tx.overflow == nil {
		tx.overflow = &overflow{b: tx.b, id: tx.b.nextDest}
		tx.b.nextDest++
	}
}

// takeAhead adds a send, which is charged, to the overflow.
func (tx *transaction) takeAhead(a *arrival) {
	tx.beginOverflow()
	o := tx.overflow
	o.next = append(o.next, a)
	o.count++
	if o.bytes += a.m.Size(); o.bytes >= pieceBytes {
		tx.writeAhead()
	}
}

// writeAhead makes a piece of what the overflow has in memory.
func (tx *transaction) writeAhead() {
	o, j := tx.overflow, &tx.b.journal
	if o == nil || len(o.next) == 0 {
		return
	}
	j.apart(func() {
		p := o.put(int64(len(o.pieces)+1), o.next)
		o.pieces = append(o.pieces, p)
		o.writing++
		j.onItsWay(j.open, o.bytes)
		j.whenDurable(func() {
			p.branch.state = branchPrepared
			o.writing--
			if o.dropped {
				p.branch.drop(o.b)
			}
			tx.goOn()
		})
	})
	o.release()
}

// put stores piece number n in the open unit.
func (o *overflow) put(n int64, sends []*arrival) *transaction {
	b := o.b
	p := b.newTransaction(nil, message.TransactionID{Value: n,
		Connection: message.ConnectionID(fmt.Sprint(piecePrefix, o.id))})
	p.branch = &branch{state: branchPreparing, dest: b.nextDest, stored: int64(len(sends))}
	b.nextDest++
	p.branch.awaitSends(sends)
	b.journal.putBranch(p.branch, &store.Prepared{ID: p.id, Time: b.env.Wall()}, sends)
	return p
}

// release lets go of what is in memory.
func (o *overflow) release() {
	for _, a := range o.next {
		a.release()
	}
	o.next, o.bytes = nil, 0
}

// len is how many sends it has taken.
func (o *overflow) len() int64 {
	if o == nil {
		return 0
	}
	return o.count
}

// writes reports whether pieces are on their way to the disk.
func (o *overflow) writes() bool { return o != nil && o.writing > 0 }

// drop ends the overflow of a transaction that is rolled back. A piece that is on its way is
// dropped when it is there.
func (o *overflow) drop() {
	if o == nil {
		return
	}
	o.release()
	for _, p := range o.pieces {
		if p.branch.isPrepared() {
			p.branch.drop(o.b)
		}
	}
	o.pieces, o.dropped = nil, true
}

// commit puts the seal into the open unit, and gives what is to run when that is durable. done runs
// behind the last piece, so that what the client sends next passes none.
func (o *overflow) commit(by *Connection, done func()) func() {
	o.seal, o.by, o.done = o.put(0, nil), by, done
	o.b.overflows = append(o.b.overflows, o)
	return func() {
		o.sealed = true
		o.goOn()
	}
}

// goOn takes the next piece to its destinations.
func (o *overflow) goOn() {
	b := o.b
	switch {
	case len(o.pieces) == 0:
		if !o.damaged {
			o.seal.branch.drop(b)
		}
		drop(&b.overflows, o)
		o.answer()
	case b.stopping():
		o.answerEarly()
	default:
		p := o.pieces[0]
		o.pieces = o.pieces[1:]
		p.readBack(func(sends []*arrival, err error) {
			if err != nil { // it was told
				o.damaged = true
				o.goOn()
				return
			}
			o.deliver(p, sends)
		})
	}
}

// deliver lets a piece take effect when there is memory for those of its messages that stay there.
func (o *overflow) deliver(p *transaction, sends []*arrival) {
	b := o.b
	if b.stopping() {
		o.answerEarly()
		return
	}
	if p.branch.again == nil { // of before the start, which ended all that is not persistent
		sends = slices.DeleteFunc(sends, func(a *arrival) bool { return !a.m.Persistent })
	}
	if slices.ContainsFunc(sends, b.lacksMemory) {
		b.spool.again()
		b.eviction.next = b.eviction.target
		b.env.After(retryFirst, func() { o.deliver(p, sends) })
		return
	}
	for _, a := range sends {
		a.resent = o.by != nil && o.by.info.FailoverReconnect
	}
	p.enact(sends, o.goOn)
}

// lacksMemory reports whether a message would wait for memory if it were sent now.
func (b *Broker) lacksMemory(a *arrival) bool {
	d := b.find(firstOf(a.wire))
	return d != nil && d.usage.Used() > 0 && (d.queue == nil || !b.isStored(d, a.m)) &&
		b.lacks(d, 0) != ""
}

// answerEarly answers a commit whose pieces a stop leaves to the next start, as soon as its client
// can send nothing more.
func (o *overflow) answerEarly() {
	if o.sealed && (o.by == nil || o.by.finished || o.by.closed) {
		o.answer()
	}
}

func (o *overflow) answer() {
	if done := o.done; done != nil {
		o.done = nil
		done()
	}
}

// overflowOf gives the id of the overflow that a header is a piece or the seal of; 0 is none.
func overflowOf(h *store.Header) store.DestID {
	if h.Prepared == nil || h.Prepared.ID.XA {
		return 0
	}
	id, _ := strconv.ParseUint(strings.TrimPrefix(string(h.Prepared.ID.Connection), piecePrefix),
		10, 64) // 0 with an error
	return store.DestID(id)
}

// storedOverflows gives those of before the broker's start.
func (b *Broker) storedOverflows(headers []store.Header) (all []*overflow) {
	byID := map[store.DestID]*overflow{}
	for i := range headers {
		h := &headers[i]
		id := overflowOf(h)
		if id == 0 {
			continue
		}
		o := byID[id]
		if o == nil {
			o = &overflow{b: b, id: id}
			byID[id], all = o, append(all, o)
		}
		if p := b.storedBranch(h); p.id.Value == 0 {
			o.seal, o.sealed = p, true
		} else {
			o.pieces = append(o.pieces, p)
			o.count += h.Count
		}
	}
	return all
}

// restoreOverflows decides about what large transactions left in the store.
func (b *Broker) restoreOverflows(headers []store.Header, prepared []*transaction) {
	for _, o := range b.storedOverflows(headers) {
		i := slices.IndexFunc(prepared, func(tx *transaction) bool { return tx.branch.dest == o.id })
		switch {
		case o.sealed:
			b.env.Soon(o.goOn)
		case i >= 0:
			prepared[i].overflow = o
			for _, p := range o.pieces {
				prepared[i].branch.lost += p.branch.lost
			}
		default:
			o.drop()
		}
	}
}
