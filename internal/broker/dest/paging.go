package dest

import (
	"fmt"
	"strconv"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// maxPageEntries is high enough that a page of ordinary messages is limited by its bytes. Each read
// forces a batch to be written first.
const maxPageEntries = 512

// pageIn loads the paged-out entries from <= sequence < to into the queue.
func (d *Destination) pageIn(from, to uint64) {
	d.ReadStored(from, to, func(entries []*queue.Entry, next uint64) {
		if d.Gone {
			return
		}
		if entries == nil && (next == from || d.awaitsMissing(from, to)) {
			d.Queue.LoadFailed(d.pageLoaded)
			return
		}
		d.emptyReads = 0
		before := d.Queue.ResidentBytes()
		d.Queue.Loaded(from, next, entries)
		d.Usage.Add(d.Queue.ResidentBytes() - before)
		d.writeOffMissing()
		if d.Durable != nil {
			d.r.hooks.Sharing.Loaded(d.Durable, entries)
		} else if d.ordersGroups() {
			d.r.hooks.MessageGroups.Loaded(d, entries)
		}
		d.pageLoaded()
	})
}

// awaitsMissing reports whether a read that has found nothing is to be repeated; see
// Config.MissingRereads.
func (d *Destination) awaitsMissing(from, to uint64) bool {
	if d.emptyReads >= d.r.cfg.MissingRereads || !d.Queue.ExpectsStored(from, to) {
		return false
	}
	d.emptyReads++
	d.r.rt.Emit(event.Event{Kind: event.StoreProblem, Dest: d.Name,
		Text: "the database does not return messages that it has stored; they are read again"})
	return true
}

// WhenPageLoaded calls f once: when the queue has loaded its next page, has failed to for a second,
// or has been removed.
func (d *Destination) WhenPageLoaded(f func()) { d.pageWaits = append(d.pageWaits, f) }

// PageWaiters returns the number of WhenPageLoaded callbacks that have not run yet.
func (d *Destination) PageWaiters() int { return len(d.pageWaits) }

func (d *Destination) pageLoaded() {
	waits := d.pageWaits
	d.pageWaits = nil
	for _, f := range waits {
		f()
	}
}

// ReadStored reads one page of the stored entries from <= sequence < to without adding them to the
// queue. next is the sequence at which to continue; it equals from if the read failed.
func (d *Destination) ReadStored(from, to uint64, done func(page []*queue.Entry, next uint64)) {
	d.r.journal.ReadPage(store.PageRequest{Dest: d.ID, From: store.Seq(from), To: store.Seq(to),
		Count: maxPageEntries, Bytes: queue.PageBytes}, func(page []store.Stored, err error) {
		switch {
		case d.Gone:
			done(nil, to)
		case err != nil:
			d.r.rt.Emit(event.Event{Kind: event.StoreProblem, Dest: d.Name,
				Text: "cannot read messages from the store: " + err.Error()})
			done(nil, from)
		case len(page) == 0: // only an empty page means that nothing follows
			done(nil, to)
		default:
			done(d.Entries(page), uint64(page[len(page)-1].Next()))
		}
	})
}

// Entries converts a page from the store. A message that cannot be decoded is deleted. A range that
// cannot be read stays in the store and is skipped.
func (d *Destination) Entries(page []store.Stored) []*queue.Entry {
	entries := make([]*queue.Entry, 0, len(page))
	for i := range page {
		s := &page[i]
		switch {
		case s.To > 0:
			d.skipUnreadable(s)
			continue
		case s.Message == nil:
			d.deleteUndecodable(s)
			continue
		}
		e := &queue.Entry{Seq: uint64(s.Seq), Message: s.Message, Spilled: s.Spilled,
			Redelivery: max(s.Redelivery, s.Message.RedeliveryCounter),
			Arrived:    d.r.ArrivalTime(s.Message)}
		if !s.Spilled { // the temp store has nothing from the previous run
			e.InDoubtPeers = d.Forwarding.InDoubtPeers(e.Seq)
			e.MaybeDelivered = !d.Policy.ForgetsDeliveries && d.DeliveredBeforeStart(e.Seq)
		}
		entries = append(entries, e)
	}
	return entries
}

// ArrivalTime converts a message's brokerInTime to the monotonic clock. The result is never in the
// future, even if the wall clock has jumped.
func (r *Registry) ArrivalTime(m *message.Message) time.Duration {
	age := max(0, r.rt.Wall()-m.BrokerInTime)
	return r.rt.Mono() - time.Duration(age)*time.Millisecond
}

// WhenDeleted calls f when the deletions collected so far have taken effect in the store, or in the
// temp store if spilled is set. Until then a read would still find the records.
func (r *Registry) WhenDeleted(spilled bool, f func()) {
	if spilled {
		r.Temp.whenDone(f)
	} else {
		r.journal.WhenDurable(f)
	}
}

// deleteUndecodable deletes a damaged message, once, even if several readers find it.
func (d *Destination) deleteUndecodable(s *store.Stored) {
	r := d.r
	if !d.Queue.DropUnreadable(uint64(s.Seq), s.Spilled) {
		return
	}
	defer r.journal.End(r.journal.Begin())
	kind, seq := "stored", uint64(s.Seq)
	if s.Spilled {
		kind = "non-persistent"
		r.Temp.delete(d, s.Seq, s.Expiration, d.spilled.meanSize())
	} else {
		r.journal.DeleteUnreadable(&d.State, s)
	}
	r.WhenDeleted(s.Spilled, func() { d.Queue.RecordDeleted(seq) })
	d.ReportStoreProblem(message.Unreadable, 1, "a "+kind+" message is lost: "+s.Damage.Error())
}

// skipUnreadable records a range that the disk does not return. It is not deleted, because a later
// read or a backup of the directory may recover it.
func (d *Destination) skipUnreadable(s *store.Stored) {
	if !d.Queue.MarkUnreadable(uint64(s.Seq), uint64(s.To)) {
		return
	}
	d.ReportStoreProblem(message.Unreadable, 1, fmt.Sprintf("the stored messages at %s cannot be"+
		" read and are skipped; they stay on disk until they are purged or become readable: %v",
		SequenceRange(uint64(s.Seq), uint64(s.To)), s.Damage))
}

// SequenceRange formats from <= sequence < to for a log line.
func SequenceRange(from, to uint64) string {
	if to-from == 1 {
		return "sequence " + sequenceText(from)
	}
	return "sequences " + sequenceText(from) + " to " + sequenceText(to-1)
}

func sequenceText(seq uint64) string {
	if b := message.BandOf(seq); b > 0 {
		return fmt.Sprintf("%d of priority %d", message.Position(seq), message.BandPriority(b))
	}
	return strconv.FormatUint(seq, 10)
}

// writeOffMissing corrects the counts when the store turns out to have fewer messages than its
// header said, for example after damaged files were deleted by hand.
func (d *Destination) writeOffMissing() {
	stored, spilled := d.Queue.TakeMissing()
	if stored > 0 {
		d.r.journal.WriteOff(&d.State, stored)
	}
	d.r.Temp.writeOff(d, spilled)
	if n := max(0, stored) + spilled; n > 0 {
		d.ReportStoreProblem(message.Unreadable, n, plural.Of(n, "stored message")+" that could not"+
			" be read "+plural.Form(n, "is", "are")+" no longer in the store")
	}
}

// DeleteDamaged deletes the unreadable ranges of a queue and returns how many messages they held.
func (d *Destination) DeleteDamaged() int64 {
	j := d.r.journal
	defer j.End(j.Begin())
	stored, spilled := d.Queue.DropDamage(func(from, to uint64) {
		j.Add(store.Op{Kind: store.DeleteRange, Dest: d.ID, Seq: store.Seq(from), To: store.Seq(to)})
		d.r.Temp.deleteRange(d, from, to)
	})
	j.WriteOff(&d.State, stored)
	d.r.Temp.writeOff(d, spilled)
	return stored + spilled
}
