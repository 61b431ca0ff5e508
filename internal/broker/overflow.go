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
	claim   claim        // of next
	pieces  []*transaction
	writing int // pieces that are not durable

	unstoredBytes int64                        // of sends that the commit leaves in memory
	passingBytes  int64                        // the most of the claims of its pieces
	logged        map[message.Destination]bool // topics that stored what was sent to them

	seal    *transaction
	sealed  bool         // durably
	damaged bool         // a piece could not be read: it stays, with the seal, for a repair
	missing int64        // messages that the commit could not read
	waited  *destination // for whose memory it was last told to wait
	by      *Connection  // that asked for the commit; nil is no client
	done    func()       // answers the commit; nil when it has
}

const (
	// pieceBytes of messages, with all their copies, are written and read back at once.
	pieceBytes = 4 << 20
	// piecePrefix and the id of the overflow are the connection in the ids of pieces. Their values
	// count from 1; that of the seal is 0.
	piecePrefix = "large-"
)

// goesAhead reports whether a send of a transaction is one of its overflow. That begins with a
// message that is stored anyway, and takes all behind it, which keeps their order.
func (a *arrival) goesAhead(d *destination) bool {
	tx := a.tx
	return tx.overflow != nil || tx.bytes > 0 && a.b.isStored(d, a.m) &&
		max(tx.bytes, tx.claim.storedBytes)+a.m.Size() > transactionBytes
}

// beginOverflow has all sends go ahead from here on.
func (tx *transaction) beginOverflow() {
	if tx.overflow == nil {
		tx.overflow = &overflow{b: tx.b, id: tx.b.nextDest, logged: map[message.Destination]bool{}}
		tx.b.nextDest++
	}
}

// takeAhead adds a send, which is charged, to the overflow.
func (tx *transaction) takeAhead(a *arrival) {
	tx.beginOverflow()
	o := tx.overflow
	o.next = append(o.next, a)
	o.count++
	o.b.setClaim(&o.claim, o.claim.with(a))
	if d := a.charged; !o.b.isStored(d, a.m) {
		o.expect(a.m.Size())
	} else if d.queue == nil {
		o.logged[d.name] = true
	}
	if o.bytes += a.m.Size(); max(o.bytes, o.claim.storedBytes) >= pieceBytes {
		tx.writeAhead()
	}
}

// expect counts bytes in or out that the commit brings into memory without waiting.
func (o *overflow) expect(bytes int64) {
	o.unstoredBytes += bytes
	o.b.unstoredBytes += bytes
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
		o.b.setClaim(&p.claim, o.claim.asWritten())
		o.passingBytes = max(o.passingBytes, p.claim.passingBytes())
		p.branch.unit = j.open
		o.writing++
		j.onItsWay(j.open, o.bytes)
		j.whenDurable(func() {
			p.branch.state, p.branch.unit = branchPrepared, nil
			o.writing--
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
	o.b.setClaim(&o.claim, claim{})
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
// dropped behind that, which cancels it if it comes back for lack of room.
func (o *overflow) drop() {
	if o == nil {
		return
	}
	o.release()
	for _, p := range o.pieces {
		p.release()
		if u := p.branch.unit; u != nil && u.place != handedOver {
			o.b.journal.withdraw(u)
		} else {
			p.branch.drop(o.b)
		}
	}
	o.pieces = nil
	o.expect(-o.unstoredBytes)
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
			b.overflows = append(b.overflows, o)
			b.env.Soon(o.goOn)
		case i >= 0 && prepared[i].overflow != nil:
			prepared[i].overflow.pieces = o.pieces
			for _, p := range o.pieces {
				prepared[i].branch.lost -= p.sendsLeft()
			}
		default:
			o.drop()
		}
	}
}
