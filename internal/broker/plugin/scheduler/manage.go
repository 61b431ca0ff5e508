package scheduler

import (
	"math"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// ManagementName is the topic or queue that takes requests. As in ActiveMQ, its case does not
// matter, and a name that begins with it is the same.
const ManagementName = "ActiveMQ.Scheduler.Management"

// The properties of a request, and its actions.
const (
	actionProperty = "AMQ_SCHEDULER_ACTION"
	startProperty  = "ACTION_START_TIME"
	endProperty    = "ACTION_END_TIME"

	browse    = "BROWSE"
	remove    = "REMOVE"
	removeAll = "REMOVEALL"
	export    = network.ExportAction

	exportRecords = network.ExportRecordsAction
	importJob     = network.ImportAction
	resume        = network.ResumeAction
	returnRetries = "return retries" // no client can ask for it
)

const (
	// MaxRequestBytes limits the messages of unfinished requests, of which each counts at least 1 KiB.
	MaxRequestBytes = 128 << 20
	// roundRemoves is how many REMOVE requests share a round.
	roundRemoves = 256
	// BrowseTimeout is how long a BROWSE waits for space at its reply destination.
	BrowseTimeout = time.Minute
)

func isManagement(to message.Destination) bool {
	n := len(ManagementName)
	return len(to.Name) >= n && strings.EqualFold(to.Name[:n], ManagementName) && !to.IsComposite()
}

// requests are the management requests that are not finished.
type requests struct {
	waiting []*request // for a round, in this order
	bytes   int64
	late    int // how many have waited on another broker
}

// request is one message to the management destination.
type request struct {
	action string
	m      *message.Message
	id     string // of the client's message
	by     *access.Permissions
	via    []*access.Permissions // in place of by, if another broker has passed the request on
	done   func(error)           // nil once it has been called

	// For REMOVE:
	jobID       string
	removedFrom message.Destination

	// For BROWSE and REMOVEALL:
	start, end int64                 // the times of the jobs, inclusive
	todo       []message.Destination // whose jobs are still to be read
	from       store.JobKey          // where todo[0] continues
	stalled    time.Duration         // how long it has waited for space
	removed    int64
	madeAt     *int64 // roaming.Request.MadeAt, if the request is late
}

// Manage implements ingress.Scheduler.
func (s *Scheduler) Manage(m *message.Message, from ingress.Origin, done func(error)) {
	r := &request{m: m, id: m.ID.String(), by: s.host.Ingress.PermissionsOf(from), done: done}
	if err := s.accept(r, from); err != nil {
		s.refuse(r, err)
	}
}

// accept executes a request, or lets it wait for a round.
func (s *Scheduler) accept(r *request, from ingress.Origin) error {
	if err := s.parseRequest(r); err != nil {
		return err
	}
	if err := s.checkSpace(r); err != nil {
		return err
	}
	if s.encoding == nil && (r.action == importJob || r.action == exportRecords) {
		return formatError("this broker does not support %s", r.action)
	}
	switch r.action {
	case importJob:
		return s.importJob(r, from)
	case resume:
		s.isLeaving = false
		r.answer(nil)
		return nil
	case exportRecords:
		s.isLeaving = true
	case export:
		if err := s.hold(r); err != nil {
			return err
		}
	}
	if done := r.done; s.isForNetwork(r) {
		r.done = func(err error) {
			if err != nil {
				done(err)
				return
			}
			s.passOn(r, done)
		}
	}
	s.enqueue(r)
	return nil
}

func (s *Scheduler) checkSpace(r *request) error {
	if s.requests.bytes > 0 && s.requests.bytes+r.m.Size() > MaxRequestBytes {
		return message.Errorf(message.Limit, "too many requests to %s are waiting: send them"+
			" synchronously", ManagementName)
	}
	return nil
}

func (s *Scheduler) refuse(r *request, err error) {
	s.host.Emit(event.Event{Kind: event.SendRefused, Dest: r.m.Destination, Count: 1,
		Text: r.id + ": " + err.Error()})
	r.answer(err)
}

// Remove implements ingress.Scheduler.
func (s *Scheduler) Remove(jobID string, done func(message.Destination, error)) {
	r := &request{action: remove, m: &message.Message{}, jobID: jobID}
	r.done = func(err error) { done(r.removedFrom, err) }
	s.enqueue(r)
}

// RemoveAll implements ingress.Scheduler.
func (s *Scheduler) RemoveAll(fromMs, toMs int64, done func(int64, error)) {
	r := &request{action: removeAll, m: &message.Message{BrokerSequence: s.host.Sequence()},
		start: max(0, fromMs), end: toMs}
	r.from.Due, r.done = r.start, func(err error) { done(r.removed, err) }
	s.enqueue(r)
}

func (s *Scheduler) enqueue(r *request) {
	s.requests.bytes += r.m.Size()
	s.requests.waiting = append(s.requests.waiting, r)
	s.nextRound()
}

func (s *Scheduler) parseRequest(r *request) (err error) {
	value, _ := r.m.Property(actionProperty)
	r.action, _ = value.(string)
	if (r.action == exportRecords || r.action == resume) && !s.cfg.IsLeaving {
		return formatError("%s is only for hopwire hand-over", r.action)
	}
	switch r.action {
	case importJob, resume:
		return nil
	case remove:
		value, _ = r.m.Property(jobIDProperty)
		if r.jobID, _ = value.(string); r.jobID == "" {
			return formatError("%s needs the property %s", remove, jobIDProperty)
		}
		return nil
	case browse, export, exportRecords:
		if r.m.ReplyTo.IsZero() || r.m.ReplyTo.IsComposite() {
			return formatError("%s needs one destination in JMSReplyTo", r.action)
		}
		if err := s.host.Ingress.CheckSend(r.m.ReplyTo, r.by); err != nil {
			return err
		}
	case removeAll:
	default:
		return formatError("%s must be %s, %s or %s", actionProperty, browse, remove, removeAll)
	}
	start, hasStart, err := number(r.m, startProperty)
	if err != nil {
		return err
	}
	end, hasEnd, err := number(r.m, endProperty)
	if !hasEnd {
		end = math.MaxInt64
	}
	if !hasStart {
		start = 0
	}
	r.start, r.end = max(0, start), end
	r.from.Due = r.start
	return err
}

// may reports whether the sender of a request may apply it to the jobs of a destination. Browsing
// shows messages, as consuming does. Removing is also for the users that may have sent them.
func (r *request) may(to message.Destination) bool {
	mayNot := func(by *access.Permissions) bool {
		return !by.Has(access.Read, to) && (r.lists() || !by.Has(access.Write, to))
	}
	return !mayNot(r.by) && !slices.ContainsFunc(r.via, mayNot)
}

// hidesReplies reports whether a request would list the jobs of another user's temporary
// destination. A user with all permissions may, because hopwire drain has to move those jobs.
func (s *Scheduler) hidesReplies(r *request, to message.Destination) bool {
	mayNot := func(by *access.Permissions) bool {
		return s.host.Dests.IsHiddenFrom(by.User(), to, dest.ByWildcard) && !by.HasEverything()
	}
	return r.lists() && (mayNot(r.by) || slices.ContainsFunc(r.via, mayNot))
}

// concerns reports whether a scan must read the jobs of a destination.
func (r *request) concerns(to message.Destination) bool {
	return r.may(to) && (r.action != returnRetries || to.IsTopic())
}

// lists reports whether a request is answered with copies of the jobs.
func (r *request) lists() bool { return r.action == browse || r.exports() }

// exports reports whether a request's copies are for another broker.
func (r *request) exports() bool { return r.action == export || r.action == exportRecords }

func (r *request) answer(err error) {
	if done := r.done; done != nil {
		r.done = nil
		done(err)
	}
}

func (s *Scheduler) finish(r *request, err error) {
	s.requests.bytes -= r.m.Size()
	if r.action == removeAll && r.removed > 0 && isManagement(r.m.Destination) { // else admin logs it
		s.host.Emit(event.Event{Kind: event.AdminAction, Reason: message.Purged, Dest: r.m.Destination,
			Count: r.removed, Text: plural.Of(r.removed, "scheduled message") + " removed by request " +
				r.id})
	}
	r.answer(err)
}

// manageRound serves a run of REMOVE requests, or one page of another request.
func (s *Scheduler) manageRound() {
	q := &s.requests
	take := func() *request {
		r := q.waiting[0]
		q.waiting[0], q.waiting = nil, q.waiting[1:]
		return r
	}
	if q.waiting[0].action != remove {
		s.scan(take())
		return
	}
	removed := map[store.JobID]bool{}
	for n := 0; n < roundRemoves && len(q.waiting) > 0 && q.waiting[0].action == remove; n++ {
		s.removeOne(take(), removed)
	}
}

// removeOne executes a REMOVE. A job that does not exist is no error: it may just have fired.
// removed has the jobs that this round has deleted, which its reads may still return.
func (s *Scheduler) removeOne(r *request, removed map[store.JobID]bool) {
	s.removeAmong(s.host.Journal.JobNumbers(ParseJobID(r.jobID)), r, removed)
}

// removeAmong is removeOne for the numbers that the job may have in the store.
func (s *Scheduler) removeAmong(numbers []store.JobID, r *request, removed map[store.JobID]bool) {
	if len(numbers) == 0 {
		s.finish(r, nil)
		return
	}
	s.step(store.JobRequest{ID: numbers[0]}, func(page *store.JobPage) func() {
		if len(page.Jobs) == 0 || !HasID(&page.Jobs[0], r.jobID) || removed[numbers[0]] {
			return func() { s.removeAmong(numbers[1:], r, removed) }
		}
		job := &page.Jobs[0]
		if !r.may(job.Message.Destination) {
			err := r.checkAll(func(by *access.Permissions) error {
				return by.Check(access.Send, job.Message.Destination)
			})
			return func() { s.finish(r, err) }
		}
		removed[job.ID] = true
		r.removedFrom = job.Message.Destination
		s.host.Journal.DeleteJob(job)
		s.end(job)
		return func() { s.finish(r, nil) }
	}, func() { s.readFailed(r) })
}

func (s *Scheduler) readFailed(r *request) {
	s.finish(r, message.Errorf(message.Unavailable, "%s is incomplete: the scheduled messages cannot"+
		" be read; see the broker's log", r.action))
}

// scan reads the next page for a BROWSE or a REMOVEALL. These ignore jobs that were sent later.
func (s *Scheduler) scan(r *request) {
	// A job that a client has removed while this broker was away must not move.
	if r.action == exportRecords && s.awaitsRemovals() && !s.host.Stopping() {
		s.repeatLater(r)
		return
	}
	// This comes first, so that the many requests that may wait do not each keep a list of names.
	unfinished := len(r.todo) > 0 || r.todo == nil && s.host.Journal.JobBytes() > 0
	if r.lists() && unfinished && !s.canReply(r) {
		return
	}
	if r.todo == nil {
		r.todo = s.host.Journal.JobDestinations()
	}
	for len(r.todo) > 0 && (!r.concerns(r.todo[0]) || s.hidesReplies(r, r.todo[0])) {
		r.todo = r.todo[1:]
	}
	if len(r.todo) == 0 {
		if r.exports() {
			s.endExport(r)
		}
		s.finish(r, nil)
		return
	}
	s.step(store.JobRequest{Destination: r.todo[0], From: r.from, Until: r.end, Count: pageJobs,
		Bytes: pageBytes >> s.host.Shrink}, func(page *store.JobPage) func() {
		staged := s.host.Dests.Stage(firing{})
		for i := range page.Jobs {
			switch job := &page.Jobs[i]; {
			case r.precedes(job):
			case r.action == browse:
				s.reply(r, job)
			case r.action == export:
				s.exportJob(r, job)
			case r.action == exportRecords:
				s.sendRecord(r, job)
			case r.action == returnRetries:
				s.returnRetry(job, staged)
			default:
				s.host.Journal.DeleteJob(job)
				s.end(job)
				r.removed++
			}
		}
		if r.from = page.Next; r.from.ID == 0 || r.from.Due > r.end {
			r.todo, r.from = r.todo[1:], store.JobKey{Due: r.start}
		}
		return func() {
			staged.Release()
			s.requests.waiting = append([]*request{r}, s.requests.waiting...)
		}
	}, func() { s.readFailed(r) })
}

// canReply reports whether the reply destination of a BROWSE has space. If not, the request is
// repeated later or ended. Its sender is confirmed then, since it may consume only afterwards.
func (s *Scheduler) canReply(r *request) bool {
	h, to := s.host, r.m.ReplyTo
	if h.Dests.CheckReachable(to) != nil || h.Stopping() {
		s.finish(r, nil)
		return false
	}
	_, reason := h.Ingress.Shortage(h.Dests.Get(to), false)
	switch {
	case reason == "":
		r.stalled = 0
		return true
	case r.stalled >= BrowseTimeout:
		h.Emit(event.Event{Kind: event.SendRefused, Reason: reason, Dest: to, Count: 1,
			Text: "the rest of the answer to " + browse + " request " + r.id +
				": nobody has consumed it for a minute"})
		s.finish(r, nil)
	default:
		r.answer(nil)
		r.stalled += spacePoll
		s.repeatLater(r)
	}
	return false
}

func (s *Scheduler) repeatLater(r *request) {
	s.host.After(spacePoll, func() {
		s.requests.waiting = append(s.requests.waiting, r)
		s.nextRound()
	})
}

// reply sends a copy of a job's message, with the fields that ActiveMQ sets.
func (s *Scheduler) reply(r *request, job *store.Job) {
	m := job.Message.Clone()
	m.ID = s.newMessageID()
	m.Producer, m.Persistent, m.Type, m.BrokerPath = m.ID.Producer, false, "Advisory", nil
	m.OriginalDestination, m.Destination = m.Destination, r.m.ReplyTo
	m.Expiration = 0 // its time to live has not begun
	m.SetExtra(message.Extra{Blob: m.Extras().Blob})
	// See messageOf for the errors.
	_ = removeProperties(m, numberProperty)
	_ = m.SetProperties(message.Property{Name: jobIDProperty, Value: s.shownID(job)})
	s.host.Ingress.SendInternal(m)
}
