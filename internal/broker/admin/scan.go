package admin

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/queue"
	"hopwire/internal/broker/trace"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A scan reads pages of this size, separately from the queue's own paging, and yields the loop
// after ScanSlice entries.
const (
	scanPageEntries = 2000
	ScanPageBytes   = 4 << 20
	ScanSlice       = 250
)

// Scan is a request in progress. It needs the memory of one page, however long the queue is.
type Scan struct {
	Request
	a     *Admin
	d     *dest.Destination
	view  *queue.Browser
	out   Result
	done  func(Result, error)
	ended bool
	// wholeQueue is set if every message is selected.
	wholeQueue bool
	// satisfied is set when nothing more is to be selected.
	satisfied bool
	// failure ends the scan at its next step.
	failure error
	// screened has the results of the Screen for the entries that come next, by sequence.
	screened map[uint64]bool

	// The current page, from <= sequence < to. endRead is nil if there is none.
	page     []*queue.Entry // the entries not examined yet
	from, to uint64
	allTaken bool
	endRead  func()

	transfer
	pace
	replay
	stepping
}

// Apply starts a request, and calls done when its effect is durable. After an error the result
// still counts what was done. It returns nil if the request was refused.
func (a *Admin) Apply(r Request, done func(Result, error)) *Scan {
	err := r.check(a.dests)
	if err == nil {
		err = a.checkPosition(&r.At, r.source(a.dests))
	}
	if a.rt.Stopping() {
		err = message.Errorf(message.Unavailable, "cannot %s %s: broker %s is stopping",
			verbs[r.Action], r.Queue, a.rt.Name)
	}
	if err != nil {
		done(Result{}, err)
		return nil
	}
	d := r.source(a.dests)
	r.DryRun = r.DryRun || r.Begin
	s := &Scan{Request: r, a: a, d: d, view: r.browser(d.Queue), done: done,
		screened: map[uint64]bool{}}
	// With the index, Examined would count the matches among the messages that a Permit hides. That
	// of consumed messages would stay in memory.
	if r.Selector != nil && r.Screen == nil && r.Permit == nil && !r.Consumed {
		s.view.Select(r.Selector)
	}
	if r.isInSteps() {
		s.beginStep()
	}
	s.wholeQueue = s.selectsAll()
	s.out.Total = d.Queue.Len()
	if s.wholeQueue && r.At.IsZero() { // of the steps, the last one counts them
		s.out.Transacted = d.Queue.Withheld()
	}
	a.scans = append(a.scans, s)
	d.Pin()
	if r.Consumed {
		s.beginConsumed()
	} else {
		s.askNeighbours(s.run)
	}
	return s
}

// Progress returns the result so far, which may not be durable. It therefore has no position.
func (s *Scan) Progress() Result {
	sofar := s.out
	sofar.Next = Position{}
	return sofar
}

// Cancel ends the scan unless it has ended. Its changes so far are not undone.
func (s *Scan) Cancel() { s.abort("it was cancelled") }

func (s *Scan) abort(why string) {
	if !s.ended {
		s.fail(message.Unavailable, why+", and the other messages remain")
	}
}

// fail ends the scan with an error.
func (s *Scan) fail(kind message.ErrorKind, why string) {
	if !s.At.IsZero() { // the counts of one step would be taken for those of the whole action
		s.leave()
		s.breakStep(why, message.Errorf(kind, "%s: %s", s.d.Name, why))
		return
	}
	text := s.summary() + "; " + why
	s.end(text, message.Errorf(kind, "%s %s", s.d.Name, text))
}

// ScanCount returns the number of scans in progress.
func (a *Admin) ScanCount() int { return len(a.scans) }

// CancelScans ends the scans in progress, because the broker is stopping.
func (a *Admin) CancelScans() {
	for _, s := range slices.Clone(a.scans) {
		s.abort("the broker stopped during the " + verbs[s.Action])
	}
	a.logAllSeries()
}

// run examines one slice of entries.
func (s *Scan) run() {
	if s.ended {
		return
	}
	var stored, spilled []uint64 // the sequences taken from pages
	defer func() {
		s.reportDeleted(false, stored)
		s.reportDeleted(true, spilled)
		s.a.ingress.SpaceFreed()
	}()
	for range ScanSlice {
		switch {
		case s.d.Gone || s.satisfied || s.failure != nil:
			s.finish()
			return
		case s.mustWait() || (!s.isPlanning() && s.isAheadOfRate()):
			return
		case s.endRead != nil && len(s.page) == 0:
			s.leavePage()
		case s.endRead != nil && s.isUnscreened(s.page[0]):
			s.screen(s.page)
			return
		case s.endRead != nil:
			e, taken := s.page[0], &stored
			s.page = s.page[1:]
			if e.Spilled {
				taken = &spilled
			}
			if s.visitStored(e) {
				*taken = append(*taken, e.Seq)
			} else {
				s.allTaken = false
			}
		default:
			if _, isComplete := s.view.Skip(); !isComplete {
				s.a.rt.Soon(s.run)
				return
			}
			e, from, to := s.view.Next()
			switch {
			case e != nil && s.isUnscreened(e):
				s.screenInMemory(e)
			case e != nil:
				s.visit(e)
				continue
			case to > 0:
				s.read(from, to)
			default:
				s.finish()
			}
			return
		}
	}
	s.a.rt.Soon(s.run)
}

// reportDeleted informs the queue when the records of some sequences are gone.
func (s *Scan) reportDeleted(spilled bool, sequences []uint64) {
	if q := s.d.Queue; len(sequences) > 0 {
		s.whenDeleted(spilled, func() {
			for _, seq := range sequences {
				q.RecordDeleted(seq)
			}
		})
	}
}

// visit handles an entry in memory.
func (s *Scan) visit(e *queue.Entry) {
	if target, ok := s.admit(e); ok {
		s.execute(e, target)
	}
}

// visitStored handles an entry of the page, and reports whether it has removed it from the store.
// The entry may have been loaded or consumed since the read.
func (s *Scan) visitStored(e *queue.Entry) bool {
	q := s.d.Queue
	if !q.IsPagedOut(e.Seq) {
		if loaded := q.InMemory(e.Seq); loaded != nil {
			s.visit(loaded)
		}
		return false
	}
	target, ok := s.admit(e)
	removes := s.removes()
	if !ok || (removes && !q.TakeStored(e, s)) {
		return false
	}
	if removes {
		s.d.Usage.Add(e.Message.Size())
	}
	s.execute(e, target)
	return removes
}

// admit reports whether the action applies to an entry, and counts it if it is selected but stays.
func (s *Scan) admit(e *queue.Entry) (target *dest.Destination, ok bool) {
	s.out.Examined++
	if !s.isSelected(e) {
		return nil, false
	}
	if s.series != nil {
		if !s.isInStep(e) {
			return nil, false
		}
		defer s.passed(e)
	}
	state := stateOf(e)
	switch {
	case s.Skip > 0:
		s.Skip--
		return nil, false
	case s.Action == List:
		s.satisfied = !s.Visit(s.listed(e))
		return nil, !s.satisfied
	case state != Pending && !s.appliesToHeld(e):
		s.out.add(state)
		return nil, false
	case s.Action == Delete:
		return nil, true
	case s.Action == Retry && !s.mayRetry(e.Message):
		s.out.NotRetried++
		return nil, false
	}
	return s.targetOf(e.Message)
}

var traceKinds = [...]trace.Kind{Delete: trace.Deleted, Move: trace.Moved, Copy: trace.Copied,
	Retry: trace.Moved}

// execute applies the action to an entry, unless this is a dry run, and counts the entry.
func (s *Scan) execute(e *queue.Entry, target *dest.Destination) {
	if !s.DryRun {
		s.change(e, target)
	}
	s.out.Done++
	s.satisfied = s.out.Done == s.Limit
}

// change writes the new message and the removal as one write group.
func (s *Scan) change(e *queue.Entry, target *dest.Destination) {
	defer s.a.journal.End(s.a.journal.Begin())
	if t := s.a.rt.Trace; s.Action != List && t.Follows(e.Message) {
		t.Finish(e.Message, trace.Step{Kind: traceKinds[s.Action], Dest: s.d.Name, Party: s.By})
	}
	if target != nil {
		s.put(e, target)
		s.countTowardsRate()
	}
	if s.removes() {
		exit := traffic.Exit{How: traffic.Purged}
		if target != nil {
			exit = traffic.Exit{How: traffic.Moved, To: target.Name}
		}
		s.d.CountDeparture(exit, 1)
		s.d.Consume(e)
	}
}

// read need not wait for pending deletions, because visitStored skips entries that were removed.
func (s *Scan) read(from, to uint64) {
	rt, endRead := s.a.rt, s.d.Queue.BeginSideRead()
	s.a.journal.Storage().Page(store.PageRequest{Dest: s.d.ID, From: store.Seq(from),
		To: store.Seq(to), Count: scanPageEntries, Bytes: ScanPageBytes},
		func(page []store.Stored, err error) {
			if s.ended {
				endRead()
				return
			}
			if err != nil && !s.d.Gone {
				endRead()
				rt.Emit(event.Event{Kind: event.StoreProblem, Dest: s.d.Name, Text: "cannot read messages" +
					" from the store to " + verbs[s.Action] + " them: " + err.Error()})
				rt.After(time.Second, s.run)
				return
			}
			s.endRead, s.allTaken, s.from, s.to = endRead, true, from, to
			s.readAt = rt.Mono()
			if len(page) > 0 && !s.d.Gone { // only an empty page means that nothing follows
				s.to = uint64(page[len(page)-1].Next())
				s.page = s.entriesOf(page)
				s.view.Index(from, s.page)
			}
			s.run()
		})
}

func (s *Scan) leavePage() {
	if s.allTaken && !s.Consumed {
		s.d.Queue.MarkAbsent(s.from, s.to)
	}
	s.view.Advance(s.to)
	s.endRead()
	s.endRead = nil
}

func (s *Scan) summary() string {
	if s.Begin {
		return s.Action.summary(Result{}, s.To.String())
	}
	if s.DryRun {
		return "was not changed by this dry run"
	}
	return s.Action.summary(s.out, s.To.String())
}

func (s *Scan) finish() {
	s.leaveArchive()
	if s.failure != nil {
		s.fail(message.KindOf(s.failure), "the other messages remain, because "+s.failure.Error())
		return
	}
	// A Permit cannot cover a damaged message, because its origin is unknown.
	if s.Action == Delete && s.wholeQueue && !s.DryRun && !s.d.Gone && s.Permit == nil {
		s.out.Done += s.d.DeleteDamaged()
	}
	s.end(s.summary(), nil)
}

// leave releases all that the scan holds.
func (s *Scan) leave() {
	s.ended = true
	lists.Remove(&s.a.scans, s)
	s.d.Unpin()
	s.leaveArchive()
	if s.endRead != nil {
		s.endRead()
		s.endRead, s.page = nil, nil
	}
}

func (s *Scan) end(text string, err error) {
	s.leave()
	e := event.Event{Dest: s.d.Name, By: s.By, Count: s.out.Done, Text: text}
	report := func() { s.a.logWhenDurable(e, func() { s.done(s.out, err) }) }
	switch {
	case s.Begin:
		s.endBegin(err)
	case s.series != nil:
		s.endStep()
	case s.DryRun:
		s.removeNewTopics()
		s.done(s.out, err)
	case s.Action == List:
		s.done(s.out, err)
	case s.Action == Delete:
		e.Reason = message.Purged
		s.d.CountReason(message.Purged, s.out.Done)
		report()
	case err != nil: // a full disk may be what has stopped it
		report()
	default:
		s.a.journal.WhenAllDurable(report)
	}
}
