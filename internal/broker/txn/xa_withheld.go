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
	refs := slices.DeleteFunc(slices.Clone(tx.branch.withheld), func(ref store.AckRef) bool {
		return tx.m.dests.ByID(ref.Dest).Durable == nil
	})
	slices.SortFunc(refs, func(a, b store.AckRef) int {
		return cmp.Or(cmp.Compare(a.Dest, b.Dest), cmp.Compare(a.Seq, b.Seq))
	})
	tx.identify(refs)
}

// identify reads the messages of sorted references, a page at a time.
func (tx *Tx) identify(refs []store.AckRef) {
	x, m := tx.branch, tx.m
	x.identifying = len(refs) > 0
	if !x.identifying {
		if x.whenIdentified != nil {
			x.whenIdentified()
		}
		return
	}
	first := refs[0]
	n := 1 // the references to the same subscription
	for n < len(refs) && refs[n].Dest == first.Dest {
		n++
	}
	request := store.PageRequest{Dest: first.Dest, From: first.Seq, To: refs[n-1].Seq + 1,
		Count: identifyEntries, Bytes: readBytes}
	m.journal.ReadPage(request, func(page []store.Stored, err error) {
		if err != nil { // the branch can be completed all the same
			m.rt.Emit(event.Event{Kind: event.StoreProblem, Text: "cannot read the messages that " +
				tx.id.String() + " has acknowledged: " + err.Error()})
		}
		if err != nil || len(page) == 0 {
			tx.identify(refs[n:])
			return
		}
		done := 0
		for i := range page {
			for ; done < n && refs[done].Seq < page[i].Next(); done++ {
				if refs[done].Seq == page[i].Seq && page[i].Message != nil {
					tx.identified(refs[done], page[i].Message)
				}
			}
		}
		tx.identify(refs[done:])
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
