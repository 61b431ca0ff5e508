package scheduler

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// Scheduler is the scheduler of one broker. It implements plugin.Plugin and ingress.Scheduler.
type Scheduler struct {
	cfg  policy.Scheduler
	host *plugin.Host
	// lastID is the id of the latest message that needed a new one. Its producer is new in each run,
	// so that no peer takes such a message for one of an earlier run.
	lastID message.MessageID

	timetables map[message.Destination]*timetable
	due        []*timetable // wait for a round, in this order
	requests   requests
	exports    []*request // may have ended; see isHeld

	encoding  *Encoding
	isLeaving bool // the jobs wait to be moved; see move.go

	pending int  // reads and writes of the current round; 0 between rounds
	managed bool // the last round served requests
}

// New creates the scheduler. encoding may be nil.
func New(c *policy.Scheduler, encoding *Encoding) *Scheduler {
	s := &Scheduler{cfg: *c, encoding: encoding, timetables: map[message.Destination]*timetable{}}
	s.cfg.Zone = cmp.Or(c.Zone, time.UTC)
	return s
}

// Start implements plugin.Plugin.
func (s *Scheduler) Start(h *plugin.Host) {
	s.host = h
	h.Ingress.SetScheduler(s)
	h.Network.HandleRequests(s.onPassed)
	for _, to := range h.Journal.JobDestinations() {
		t := &timetable{to: to, isRestored: true}
		s.timetables[to] = t
		s.wait(t)
	}
	if s.cfg.IsLeaving {
		s.isLeaving = true
		s.returnRetries()
	}
}

// Classify implements ingress.Scheduler.
func (s *Scheduler) Classify(m *message.Message, fromClient bool) (ingress.Purpose, error) {
	if s.cfg.IsImplicit && !fromClient {
		return ingress.Now, nil
	}
	if isManagement(m.Destination) {
		return ingress.Management, nil
	}
	if !ingress.HasSchedule(m) || m.Destination.IsAdvisory() {
		return ingress.Now, nil
	}
	if id, _ := m.Property(jobIDProperty); id != nil && !fromClient {
		return ingress.Now, nil
	}
	when, err := parseSchedule(m)
	switch {
	case err != nil:
		return ingress.Now, err
	case when.repeat > int64(s.cfg.MaxRepeat):
		return ingress.Now, formatError("The scheduled repeat value is too large: %s is %d, and"+
			" maxSchedulerRepeatAllowed is %d", repeatProperty, when.repeat, s.cfg.MaxRepeat)
	}
	return ingress.Later, nil
}

// IsImplicit implements ingress.Scheduler.
func (s *Scheduler) IsImplicit() bool { return s.cfg.IsImplicit }

// Full implements ingress.Scheduler.
func (s *Scheduler) Full() bool {
	return s.cfg.LimitBytes > 0 && s.host.Journal.JobBytes() >= s.cfg.LimitBytes
}

// LimitBytes implements ingress.Scheduler.
func (s *Scheduler) LimitBytes() int64 { return s.cfg.LimitBytes }

// Schedule implements ingress.Scheduler. As in ActiveMQ, each member of a composite gets a job.
func (s *Scheduler) Schedule(m *message.Message) int64 {
	when, _ := parseSchedule(m)             // Classify has checked it
	_ = removeProperties(m, numberProperty) // only an import may set it
	due := when.first(s.host.Wall(), s.cfg.Zone)
	if !m.Destination.IsComposite() {
		s.add(store.Job{Due: due, Message: m})
		return due
	}
	for _, to := range m.Destination.Split() {
		own := m.Clone()
		own.Destination, own.OriginalDestination = to, cmp.Or(m.OriginalDestination, m.Destination)
		s.add(store.Job{Due: due, Message: own})
	}
	return due
}

// Redeliver stores a job in the open write group that returns a message to the queue or the durable
// subscription that it is taken from. It takes ownership of m.
func (s *Scheduler) Redeliver(m *message.Message, from *dest.Destination,
	delay time.Duration) error {
	m.Destination = from.Source(m)
	if err := removeProperties(m, jobIDProperty, numberProperty); err != nil {
		return err
	}
	if err := m.SetProperties(message.Property{Name: ingress.DelayProperty,
		Value: delay.Milliseconds()}); err != nil {
		return err
	}
	job := store.Job{Due: s.host.Wall() + delay.Milliseconds(),
		Kind: store.JobRedelivery, Message: m}
	if from.Durable != nil {
		job.Subscription = from.ID
	}
	s.add(job)
	return nil
}

// add stores a new job.
func (s *Scheduler) add(job store.Job) {
	job.ID = s.host.Journal.NewJobID()
	s.put(&job)
}

// put stores a job. The timetable learns of it when it is durable, because only then is a read
// certain to find it.
func (s *Scheduler) put(job *store.Job) {
	j, to, key := s.host.Journal, job.Message.Destination, job.JobKey
	j.PutJob(job)
	j.WhenDurable(func() { s.expect(to, key) })
}

// JobID returns a job's scheduledJobId. As in ActiveMQ, it looks like an id of the job's producer.
func JobID(job *store.Job) string {
	return job.Message.ID.Producer.String() + ":" + numberInID(job)
}

func numberInID(job *store.Job) string {
	number, _ := firstNumber(job)
	return strconv.FormatUint(uint64(number), 10)
}

// ParseJobID returns the number in a scheduledJobId, or 0.
func ParseJobID(text string) store.JobID {
	n, err := strconv.ParseUint(text[strings.LastIndexByte(text, ':')+1:], 10, 64)
	if err != nil {
		return 0
	}
	return store.JobID(n)
}

func (s *Scheduler) newMessageID() message.MessageID {
	if h := s.host; s.lastID.Sequence == 0 {
		s.lastID.Producer = message.ProducerID{Connection: h.ConnectionID(), Session: h.Wall(),
			Value: int64(h.Rand() >> 33)}
	}
	s.lastID.Sequence++
	return s.lastID
}

// removeProperties removes those of the named properties that a message has.
func removeProperties(m *message.Message, names ...string) error {
	for _, name := range names {
		if _, ok := m.Property(name); ok {
			if err := m.RemoveProperty(name); err != nil {
				return err
			}
		}
	}
	return nil
}

// nextRound starts a round if none is running and there is work. A stopping broker fires nothing,
// but still answers the requests that it has accepted.
func (s *Scheduler) nextRound() {
	fire := len(s.due) > 0 && !s.host.Stopping()
	if s.pending > 0 || !fire && len(s.requests.waiting) == 0 {
		return
	}
	s.managed = len(s.requests.waiting) > 0 && (!fire || !s.managed)
	s.pending++
	s.host.Journal.WhenHandedOver(func() { // so that a request sees the jobs sent before it
		if s.managed {
			s.manageRound()
		} else {
			s.fireRound()
		}
		s.stepDone()
	})
}

func (s *Scheduler) stepDone() {
	if s.pending--; s.pending == 0 {
		s.host.Soon(s.nextRound)
	}
}

// retryRead is the time after which a failed read is repeated.
const retryRead = time.Second

// step reads jobs as a part of the current round. change runs in a write group, and returns the
// function to call when that is durable. If the read fails, failed is called instead.
func (s *Scheduler) step(r store.JobRequest, change func(*store.JobPage) func(), failed func()) {
	j := s.host.Journal
	s.pending++
	j.Storage().Jobs(r, func(page store.JobPage, err error) {
		if err != nil {
			s.reportReadError(r.Destination, err)
			failed()
			s.stepDone()
			return
		}
		if n := len(page.Damaged); n > 0 {
			s.host.Counts.Reasons[message.Unreadable] += int64(n)
			s.reportReadError(r.Destination, message.Errorf(message.Corrupt, "%s skipped: %w",
				plural.Of(n, "job"), page.Damaged[0]))
		}
		defer j.End(j.Begin())
		durable := change(&page)
		j.WhenDurable(func() {
			durable()
			s.stepDone()
		})
	})
}

func (s *Scheduler) reportReadError(to message.Destination, err error) {
	if s.host.Stopping() {
		return
	}
	e := event.Event{Kind: event.StoreProblem, Dest: to,
		Text: "cannot read scheduled messages: " + err.Error()}
	if message.KindOf(err) == message.Corrupt {
		e.Reason, e.Text = message.Unreadable, e.Text+"; stop the broker and run hopwire repair FILE"
	}
	s.host.Emit(e)
}

// Off is the plugin of a broker with schedulerSupport="false". It reports the jobs that an earlier
// run has stored. They stay in the store.
type Off struct{}

// Start implements plugin.Plugin.
func (Off) Start(h *plugin.Host) {
	for _, to := range h.Journal.JobDestinations() {
		l := h.Journal.JobsOf(to)
		l.Delayed = message.SchedulerOff
		h.Emit(event.Event{Kind: event.SendWarning, Reason: message.SchedulerOff, Dest: to,
			Count: l.Count, Text: "the store has " + plural.Of(l.Count, "scheduled message") +
				`, kept but not delivered until the broker has schedulerSupport="true"`})
	}
}
