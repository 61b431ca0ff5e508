package dest

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// An expiry scan yields the loop after this many entries in memory, or index entries of the store.
const (
	ScanEntries = 2000
	scanRefs    = 400
)

// maxReadGap is how far apart two expired messages may be for one read to cover both.
const maxReadGap = 16

// expiryPeriod returns the shortest expireMessagesPeriod of any policy.
func (r *Registry) expiryPeriod() time.Duration {
	shortest := policy.Unconfigured().Expiry.Period
	for _, e := range append([]*policy.Entry{r.cfg.Policies.Default}, r.cfg.Policies.Entries...) {
		if e != nil && e.Expiry.Period > 0 {
			shortest = min(shortest, e.Expiry.Period)
		}
	}
	return shortest
}

// scheduleExpiry starts a scan once per period, unless the last one is still running. One scan
// covers all queues whose expireMessagesPeriod is not 0.
func (r *Registry) scheduleExpiry() {
	r.expiryTimer = r.rt.After(r.expiryPeriod(), func() {
		if r.rt.Stopping() {
			return
		}
		if !r.expiring {
			r.expiring = true
			s := &expiryScan{r: r, now: r.rt.Wall()}
			s.scanMemory()
		}
		r.scheduleExpiry()
	})
}

// Expiring reports whether an expiry scan is running.
func (r *Registry) Expiring() bool { return r.expiring }

// expiryScan expires the entries in memory first, then those that the store's expiry index lists.
type expiryScan struct {
	r   *Registry
	now int64

	dest store.DestID // where scanMemory resumes
	at   queue.ScanPosition

	after   *store.ExpiredRef // where readIndex resumes
	refs    []store.ExpiredRef
	last    bool         // the index has nothing after refs
	current *Destination // the destination of refs[0]
}

func (d *Destination) scansExpiry() bool {
	return d.Queue != nil && !d.Gone && d.Policy.Expiry.Period != 0 && !d.Queue.KeepsExpired
}

func (s *expiryScan) scanMemory() {
	r := s.r
	left, more := ScanEntries, false
	for i := r.index(s.dest); i < len(r.order); i++ { // a dead letter may add a destination
		d := r.order[i]
		if d.ID != s.dest {
			s.dest, s.at = d.ID, queue.ScanPosition{}
		}
		if !d.scansExpiry() {
			continue
		}
		var expired []*queue.Entry
		s.at, left, more = d.Queue.Scan(s.at, left, func(e *queue.Entry) {
			if e.Message.Expired(s.now) {
				expired = append(expired, e)
			}
		})
		for _, e := range expired {
			d.Expire(e)
		}
		if more {
			s.yield(s.scanMemory)
			return
		}
		d.Queue.KeepFirstPage()
	}
	if r.rt.Persistent {
		s.readIndex()
		return
	}
	s.end()
}

func (s *expiryScan) yield(next func()) {
	s.r.rt.Soon(func() {
		if s.r.rt.Stopping() {
			s.end()
			return
		}
		next()
	})
}

func (s *expiryScan) end() { s.r.expiring = false }

func (s *expiryScan) fail(err error) {
	s.r.rt.Emit(event.Event{Kind: event.StoreProblem,
		Text: "cannot look up expired messages in the store: " + err.Error()})
	s.end()
}

func (s *expiryScan) readIndex() {
	j := s.r.journal
	j.WhenHandedOver(func() {
		j.Storage().Expired(s.after, s.now, scanRefs, func(refs []store.ExpiredRef, err error) {
			if err != nil {
				s.fail(err)
				return
			}
			s.last = len(refs) < scanRefs
			if len(refs) > 0 {
				s.after = new(refs[len(refs)-1])
			}
			slices.SortFunc(refs, func(a, b store.ExpiredRef) int {
				return cmp.Or(cmp.Compare(a.Dest, b.Dest), cmp.Compare(a.Seq, b.Seq))
			})
			s.refs = refs
			s.next()
		})
	})
}

// next reads the next run of expired messages that are paged out. It skips entries in memory, which
// are in flight or in doubt if scanMemory has left them.
func (s *expiryScan) next() {
	for len(s.refs) > 0 {
		if d := s.switchTo(s.refs[0].Dest); d != nil && d.scansExpiry() && !s.deadLettersWouldWait(d) {
			if n := s.runLength(d); n > 0 {
				s.read(d, s.refs[0].Seq, s.refs[n-1].Seq+1)
				return
			}
		}
		s.refs = s.refs[1:]
	}
	if s.last {
		s.switchTo(0)
		s.end()
		return
	}
	s.yield(s.readIndex)
}

// deadLettersWouldWait reports whether expiring d's messages now would only move them from the full
// store into memory.
func (s *expiryScan) deadLettersWouldWait(d *Destination) bool {
	to := d.Policy.DeadLetter.Target(d.Name, "")
	return d.Policy.DeadLetter.ProcessExpired && !to.IsZero() && to != d.Name &&
		s.r.journal.Holding()
}

// switchTo finishes the current destination and returns the one with that id, or nil.
func (s *expiryScan) switchTo(id store.DestID) *Destination {
	d := s.r.ByID(id)
	if s.current != nil && s.current != d && s.current.Durable != nil {
		for b := range s.current.Queue.Bands() {
			s.current.trimPagedOut(b)
		}
	}
	s.current = d
	return d
}

// runLength returns how many references at the front one read should cover, or 0 if the first is
// not paged out.
func (s *expiryScan) runLength(d *Destination) (n int) {
	first := s.refs[0]
	if seq, ok := d.Queue.NextPagedOut(uint64(first.Seq)); !ok || seq != uint64(first.Seq) {
		return 0
	}
	for n = 1; n < len(s.refs); n++ {
		ref := s.refs[n]
		if ref.Dest != first.Dest || ref.Seq-s.refs[n-1].Seq > maxReadGap ||
			ref.Seq-first.Seq >= queue.PageEntries {
			break
		}
	}
	return n
}

// read expires the stored messages from <= sequence < to whose time has come.
func (s *expiryScan) read(d *Destination, from, to store.Seq) {
	endRead := d.Queue.BeginSideRead()
	s.r.journal.ReadPage(store.PageRequest{Dest: d.ID, From: from, To: to, Bytes: queue.PageBytes},
		func(page []store.Stored, err error) {
			defer endRead()
			if err != nil {
				s.fail(err)
				return
			}
			next := to
			if len(page) > 0 { // only an empty page means that nothing follows
				next = page[len(page)-1].Next()
			}
			if !d.Gone {
				for _, e := range d.Entries(page) {
					s.expireStored(d, e)
				}
			}
			for len(s.refs) > 0 && s.refs[0].Dest == d.ID && s.refs[0].Seq < next {
				s.refs = s.refs[1:]
			}
			s.next()
		})
}

func (s *expiryScan) expireStored(d *Destination, e *queue.Entry) {
	if !e.Message.Expired(s.now) || e.InDoubt() || !d.Queue.TakeStored(e, s) {
		return
	}
	d.Usage.Add(e.Message.Size())
	defer s.r.journal.End(s.r.journal.Begin())
	spilled := e.Spilled
	d.Expire(e)
	s.r.WhenDeleted(spilled, func() { d.Queue.RecordDeleted(e.Seq) })
}

// trimPagedOut finds the first message that a durable subscription still has in a band of the
// store. After a scan the queue does not know that, and the topic logs would retain the expired
// messages.
func (d *Destination) trimPagedOut(band int) {
	from, ok := d.Queue.NextPagedOut(message.BandStart(band))
	if !ok || d.Gone || from > d.Queue.OldestStored(band) {
		return
	}
	j := d.r.journal
	to := d.Queue.OldestResident(band) // entries evicted meanwhile have higher sequences
	j.ReadPage(store.PageRequest{Dest: d.ID, From: store.Seq(from), To: store.Seq(to), Count: 1},
		func(page []store.Stored, err error) {
			if err != nil || d.Gone {
				return // the next scan tries again
			}
			if len(page) > 0 {
				to = uint64(page[0].Seq)
			}
			d.Queue.MarkAbsent(from, to)
			j.Touch(&d.State)
			j.CheckLogsOf(&d.State)
		})
}
