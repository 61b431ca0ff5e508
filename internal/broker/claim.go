package broker

import (
	"hopwire/internal/message"
	"hopwire/internal/plural"
)

// claim is the room on the disk for one batch of a commit: the sends of a transaction, or a piece.
// They are counted as they come; what was stored before the broker's start claims nothing.
type claim struct {
	sentBytes   int64 // of the sends that are stored, once each
	storedBytes int64 // of all their records
	written     bool  // the sends are in the store, ahead or prepared, and go with the batch
}

// with gives the claim with one more send.
func (c claim) with(a *arrival) claim {
	n, size := a.records(), a.m.Size()
	c.sentBytes += min(1, n) * size
	c.storedBytes += n * size
	return c
}

// asWritten gives the claim of sends that the store has.
func (c claim) asWritten() claim {
	c.written = true
	return c
}

// lastingBytes is by how much the store is still to grow.
func (c claim) lastingBytes() int64 {
	if c.written {
		return c.storedBytes - c.sentBytes
	}
	return c.storedBytes
}

// passingBytes is what the batch needs beside that for a while: its log, and the sends as they were
// written before, with theirs.
func (c claim) passingBytes() int64 { return c.storedBytes + 2*c.sentBytes }

// setClaim changes a claim, and the sum of all.
func (b *Broker) setClaim(c *claim, to claim) {
	b.claimedBytes += to.lastingBytes() - c.lastingBytes()
	*c = to
}

// overclaims reports whether the disk lacks room for the commit when the send joins a claim of its
// transaction: for all that is claimed, and for the largest of its batches, since they take turns.
func (a *arrival) overclaims(c claim) bool {
	to := c.with(a)
	passing := max(to.passingBytes(), a.tx.claim.passingBytes())
	if o := a.tx.overflow; o != nil {
		passing = max(passing, o.passingBytes)
	}
	if to == c { // it is not stored, but written ahead all the same
		passing += 2 * a.m.Size()
	}
	lasting := a.b.claimedBytes + to.lastingBytes() - c.lastingBytes()
	return a.b.diskLacks((lasting + passing) / 2) // which counts them twice
}

// testCopies refuses a send whose copies make a small transaction a large batch without room: that
// would be held, and all sends behind it. What is written ahead has passed commitLacks.
func (a *arrival) testCopies() outcome {
	if a.records() <= 1 {
		return proceed
	}
	tx, d := a.tx, a.b.wireDestination(a.wire)
	bytes := tx.claim.with(a).storedBytes
	if a.goesAhead(d) || bytes <= transactionBytes ||
		bytes <= a.b.batchMost() && !a.overclaims(tx.claim) {
		return proceed
	}
	return a.b.turnDown(d, a, message.StoreFull, message.Errorf(message.Limit,
		"the messages of transaction %s need %s in all their destinations, more than the store can"+
			" hold (%s): commit smaller transactions", tx.id, plural.Bytes(bytes), message.StoreFull))
}

// batchMost is what the records of one send, or of commits together, may take: a batch is in
// memory.
func (b *Broker) batchMost() int64 { return 1 << 30 >> b.opt.Shrink }

// testWidth refuses a send whose copies would not fit into an empty store. Their batch would be
// held for ever, and all sends behind it.
func (a *arrival) testWidth() error {
	most := a.b.batchMost()
	if space := a.b.journal.storage.Space(); space.FreeBytes >= 0 {
		room := (space.FreeBytes + space.UsedBytes - space.ReserveBytes) / 2 // for the log, too
		most = min(most, max(room, transactionBytes))
	}
	n := a.records()
	if n <= 1 || n*a.m.Size() <= most {
		return nil
	}
	err := message.Errorf(message.Limit, "the message goes to %d queues and needs %s, but the"+
		" store accepts %s in one write (%s): send smaller messages, or use a topic with durable"+
		" subscriptions, which stores each message once",
		n, plural.Bytes(n*a.m.Size()), plural.Bytes(most), message.StoreFull)
	if a.peer != nil && a.peer.Hopwire { // which keeps this one back, and goes on with others
		return &message.Throwable{Class: message.FrameTooBig.Class(), Message: err.Error()}
	}
	return err
}
