package txn

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A branch of the previous run withholds the messages that it has acknowledged. Its record has only
// their sequences, which is enough to delete them.

// identifyEntries is the page size for reading withheld messages.
const identifyEntries = 256

// identifyWithheld reads the branch's messages of durable subscriptions. A subscriber that has
// moved may get copies of them from other brokers, and must recognise those.
func (tx *Tx) identifyWithheld() {
	x := tx.branch
	x.identifying = true
	isDurable := func(d *dest.Destination) bool { return d.Durable != nil }
	// A rollback waits for this too, so an unreadable disk must not hold it up.
	tx.readWithheld(tx.withheldIn(isDurable), skipOnError, tx.identified, func(error) {
		x.identifying = false
		if x.whenIdentified != nil {
			x.whenIdentified()
		}
	})
}

// withheldIn returns the sorted references to the withheld messages of some destinations.
func (tx *Tx) withheldIn(selects func(*dest.Destination) bool) []store.AckRef {
	refs := slices.DeleteFunc(slices.Clone(tx.branch.withheld), func(ref store.AckRef) bool {
		d := tx.m.dests.ByID(ref.Dest)
		return d == nil || !selects(d)
	})
	slices.SortFunc(refs, func(a, b store.AckRef) int {
		return cmp.Or(cmp.Compare(a.Dest, b.Dest), cmp.Compare(a.Seq, b.Seq))
	})
	return refs
}

// onError says what readWithheld does if the store cannot be read.
type onError bool

const (
	skipOnError  onError = false
	retryOnError onError = true // unless the broker is stopping
)

// readWithheld reads the messages of sorted references, a page at a time. It calls visit with each
// that is readable, and then done. done gets an error only if a stop has ended the retries.
func (tx *Tx) readWithheld(refs []store.AckRef, how onError,
	visit func(store.AckRef, *message.Message), done func(error)) {
	if len(refs) == 0 {
		done(nil)
		return
	}
	m, first := tx.m, refs[0]
	n := 1 // the references to the same destination
	for n < len(refs) && refs[n].Dest == first.Dest {
		n++
	}
	request := store.PageRequest{Dest: first.Dest, From: first.Seq, To: refs[n-1].Seq + 1,
		Count: identifyEntries, Bytes: readBytes}
	m.journal.ReadPage(request, func(page []store.Stored, err error) {
		if err != nil {
			m.rt.Emit(event.Event{Kind: event.StoreProblem, Text: "cannot read the messages that " +
				tx.id.String() + " has acknowledged: " + err.Error()})
		}
		if err != nil && how == retryOnError {
			tx.retryRead(err, func() { tx.readWithheld(refs, how, visit, done) }, done)
			return
		}
		if err != nil || len(page) == 0 {
			tx.readWithheld(refs[n:], how, visit, done)
			return
		}
		read := 0
		for i := range page {
			for ; read < n && refs[read].Seq < page[i].Next(); read++ {
				if refs[read].Seq == page[i].Seq && page[i].Message != nil {
					visit(refs[read], page[i].Message)
				}
			}
		}
		tx.readWithheld(refs[read:], how, visit, done)
	})
}

func (tx *Tx) identified(ref store.AckRef, m *message.Message) {
	if d := tx.m.dests.ByID(ref.Dest); d != nil {
		w := dest.Withheld{Sub: d.Durable, Seq: ref.Seq, ID: m.ID, Topic: m.Destination}
		tx.branch.identified = append(tx.branch.identified, w)
		tx.m.dests.Events.Withheld.Notify(w)
	}
}

// deleteStored adds to a commit the deletion of the withheld messages and of the branch itself.
func (tx *Tx) deleteStored() {
	for _, ref := range tx.branch.withheld {
		if d := tx.m.dests.ByID(ref.Dest); d != nil {
			tx.m.journal.Delete(&d.State, ref.Seq, ref.Expiration, ref.Size)
		}
	}
	tx.keepWithheld()
	for _, w := range tx.branch.identified {
		tx.m.dests.Events.WithheldConsumed.Notify(w)
	}
	tx.dropStored()
}

// removeWithheld removes the withheld messages from their queues after a durable commit.
func (tx *Tx) removeWithheld() {
	for _, ref := range tx.branch.withheld {
		d := tx.m.dests.ByID(ref.Dest)
		if d == nil || !d.Queue.RemoveWithheld(uint64(ref.Seq)) {
			continue
		}
		d.CountDequeued(1)
		d.CountDeparture(traffic.Exit{How: traffic.Consumed}, 1)
		if d.Durable != nil {
			tx.m.journal.Touch(&d.State) // the heads of its topic logs may advance
		}
	}
}
