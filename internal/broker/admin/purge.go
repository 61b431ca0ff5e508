package admin

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/plural"
	"hopwire/internal/store"
)

// A purge reads pages of this size, separately from the queue's own paging, and yields the loop
// after PurgeSlice entries.
const (
	purgePageEntries = 2000
	purgePageBytes   = 4 << 20
	PurgeSlice       = 250
)

// Purged is the result of a purge.
type Purged struct {
	Dropped int64
	// The messages that were not purged because somebody holds them.
	InFlight   int64
	Transacted int64 // sent or acknowledged in an unfinished transaction
	InDoubt    int64
	Scheduled  int64 // they are not in the queue yet, and stay
	// BlockedSends is the number of sends that flow control had blocked. They may proceed now.
	BlockedSends int
}

func (p *Purged) text() string {
	text := "purged: " + plural.Of(p.Dropped, "message") + " discarded"
	if p.InFlight+p.Transacted+p.InDoubt > 0 {
		text += fmt.Sprintf("; not purged: %d in flight, %d in transactions, %d in doubt", p.InFlight,
			p.Transacted, p.InDoubt)
	}
	return text
}

// Purge deletes the messages that are pending in a queue when it starts. For a topic it deletes
// only the damaged messages of durable subscriptions. An error of kind Unavailable means that the
// broker is stopping; the result then has what was deleted so far.
func (a *Admin) Purge(name message.Destination, by string, done func(Purged, error)) {
	switch d := a.dests.Find(name); {
	case a.rt.Stopping():
		done(Purged{}, message.Errorf(message.Unavailable, "cannot purge %s: broker %s is stopping",
			name, a.rt.Name))
	case name.IsTopic():
		a.purgeTopic(name, d, by, done)
	case d == nil || d.Queue == nil:
		done(Purged{}, a.dests.NotFound(name))
	default:
		p := &purge{a: a, d: d, view: d.Queue.Browse(), by: by, done: done,
			out: Purged{Transacted: d.Queue.Withheld(), BlockedSends: a.ingress.BlockedCount(d),
				Scheduled: a.journal.JobCount(name)}}
		a.purges = append(a.purges, p)
		d.Pins++
		p.run()
	}
}

// purgeTopic accepts a nil topic.
func (a *Admin) purgeTopic(name message.Destination, topic *dest.Destination, by string,
	done func(Purged, error)) {
	var out Purged
	damaged := false
	if topic != nil {
		for _, h := range topic.Shares {
			if d := h.Sub.Dest; d.Queue.Damage().Ranges > 0 {
				n := d.DeleteDamaged()
				d.CountReason(message.Purged, n)
				out.Dropped, damaged = out.Dropped+n, true
			}
		}
	}
	if !damaged {
		done(Purged{}, message.Errorf(message.IllegalState, "%s is a topic, which stores messages"+
			" only for its durable subscriptions; purge deletes only those that hopwire explain has"+
			" found damaged, and hopwire remove-durable deletes a subscription with its messages", name))
		return
	}
	a.logWhenDurable(event.Event{Reason: message.Purged, Dest: name, By: by, Count: out.Dropped,
		Text: out.text()}, func() { done(out, nil) })
}

// PurgeCount returns the number of purges in progress.
func (a *Admin) PurgeCount() int { return len(a.purges) }

// CancelPurges ends the purges in progress, because the broker is stopping.
func (a *Admin) CancelPurges() {
	for _, p := range slices.Clone(a.purges) {
		text := p.out.text() + "; the broker stopped during the purge, and the other messages remain"
		p.end(text, message.Errorf(message.Unavailable, "%s %s", p.d.Name, text))
	}
}

// purge is one purge in progress.
type purge struct {
	a     *Admin
	d     *dest.Destination
	view  *queue.Browser
	out   Purged
	by    string
	done  func(Purged, error)
	ended bool

	// The current page, from <= sequence < to. endRead is nil if there is none.
	page     []*queue.Entry // the entries not examined yet
	from, to uint64
	allTaken bool
	endRead  func()
}

// run examines one slice of entries.
func (p *purge) run() {
	if p.ended {
		return
	}
	var stored, spilled []uint64 // the sequences taken from pages
	defer func() {
		p.reportDeleted(false, stored)
		p.reportDeleted(true, spilled)
		p.a.ingress.SpaceFreed()
	}()
	for range PurgeSlice {
		switch {
		case p.d.Gone:
			p.finish()
			return
		case p.endRead != nil && len(p.page) == 0:
			p.leavePage()
		case p.endRead != nil:
			e, taken := p.page[0], &stored
			if p.page = p.page[1:]; e.Spilled {
				taken = &spilled
			}
			if p.dropStored(e) {
				*taken = append(*taken, e.Seq)
			}
		default:
			e, from, to := p.view.Next()
			if e != nil {
				p.drop(e)
				continue
			}
			if to > 0 {
				p.read(from, to)
			} else {
				p.finish()
			}
			return
		}
	}
	p.a.rt.Soon(p.run)
}

// reportDeleted tells the queue when the records of some sequences are gone.
func (p *purge) reportDeleted(spilled bool, sequences []uint64) {
	if q := p.d.Queue; len(sequences) > 0 {
		p.a.dests.WhenDeleted(spilled, func() {
			for _, seq := range sequences {
				q.RecordDeleted(seq)
			}
		})
	}
}

// drop removes an entry in memory, or counts who holds it.
func (p *purge) drop(e *queue.Entry) {
	switch _, inTransaction := e.Owner.(dest.Transaction); {
	case !e.Held():
		p.d.Consume(e)
		p.out.Dropped++
	case len(e.InDoubtPeers) > 0:
		p.out.InDoubt++
	case inTransaction || e.Tx != nil:
		p.out.Transacted++
	default:
		p.out.InFlight++
	}
}

// dropStored removes an entry of the page and reports whether it was still paged out. It may have
// been loaded or consumed since the read.
func (p *purge) dropStored(e *queue.Entry) bool {
	q := p.d.Queue
	if len(e.InDoubtPeers) > 0 && q.IsPagedOut(e.Seq) {
		p.out.InDoubt++
		p.allTaken = false
		return false
	}
	if q.TakeStored(e, p) {
		p.d.Usage.Add(e.Message.Size())
		p.d.Consume(e)
		p.out.Dropped++
		return true
	}
	p.allTaken = false // it may be paged out again
	if loaded := q.InMemory(e.Seq); loaded != nil {
		p.drop(loaded)
	}
	return false
}

// read need not wait for pending deletions, because TakeStored rejects entries that were removed.
func (p *purge) read(from, to uint64) {
	rt, endRead := p.a.rt, p.d.Queue.BeginSideRead()
	p.a.journal.Storage().Page(store.PageRequest{Dest: p.d.ID, From: store.Seq(from),
		To: store.Seq(to), Count: purgePageEntries, Bytes: purgePageBytes},
		func(page []store.Stored, err error) {
			if p.ended {
				endRead()
				return
			}
			if err != nil && !p.d.Gone {
				endRead()
				rt.Emit(event.Event{Kind: event.StoreProblem, Dest: p.d.Name,
					Text: "cannot read messages from the store to purge them: " + err.Error()})
				rt.After(time.Second, p.run)
				return
			}
			p.endRead, p.allTaken, p.from, p.to = endRead, true, from, to
			if len(page) > 0 && !p.d.Gone { // only an empty page means that nothing follows
				p.to = uint64(page[len(page)-1].Next())
				p.page = p.d.Entries(page)
			}
			p.run()
		})
}

func (p *purge) leavePage() {
	if p.allTaken {
		p.d.Queue.MarkAbsent(p.from, p.to)
	}
	p.view.Advance(p.to)
	p.endRead()
	p.endRead = nil
}

func (p *purge) finish() {
	if !p.d.Gone {
		p.out.Dropped += p.d.DeleteDamaged()
	}
	p.end(p.out.text(), nil)
}

func (p *purge) end(text string, err error) {
	p.ended = true
	lists.Remove(&p.a.purges, p)
	p.d.Pins--
	if p.endRead != nil {
		p.endRead()
		p.endRead, p.page = nil, nil
	}
	p.d.CountReason(message.Purged, p.out.Dropped)
	p.a.logWhenDurable(event.Event{Reason: message.Purged, Dest: p.d.Name, By: p.by,
		Count: p.out.Dropped, Text: text}, func() { p.done(p.out, err) })
}
