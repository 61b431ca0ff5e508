package scheduler

import (
	"fmt"
	"hash/fnv"
	"math"
	"slices"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// hopwire hand-over moves jobs with three requests, which package network describes. It reads the
// stored records from the broker that leaves, gives each to another broker, and then removes it.
// The broker that leaves fires no job meanwhile, and the other recognises a job that it has had.

// Encoding is the store's encoding of a job, in which a job moves. A scheduler without it moves
// no jobs.
type Encoding struct {
	Append func(buf, scratch []byte, job *store.Job) (rec, scratchAfter []byte)
	Decode func(id store.JobID, rec []byte) (store.Job, error)
}

// numberProperty is the number in the id of a moved job. No consumer sees the property.
const numberProperty = "hopwireJobNumber"

// firstNumber returns the number that a job had on the broker that created it.
func firstNumber(job *store.Job) (number store.JobID, hasMoved bool) {
	value, _ := job.Message.Property(numberProperty)
	if n, ok := value.(int64); ok && n > 0 {
		return store.JobID(n), true
	}
	return job.ID, false
}

// end must be called when a job has been deleted and does not fire again.
func (s *Scheduler) end(job *store.Job) {
	if first, hasMoved := firstNumber(job); hasMoved {
		s.host.Journal.EndMovedJob(first, job.ID)
	}
}

// holdsForMove reports whether a hand-over keeps the jobs of a timetable from firing. The command
// uses a new job for a temporary queue to find out whether there is a scheduler.
func (s *Scheduler) holdsForMove(t *timetable) bool {
	return s.isLeaving && (t.isRestored || !t.to.IsTemp())
}

// returnRetries fires the retries of durable subscriptions at once. Such a job cannot move, because
// its subscription may go to any broker. Its message can follow the subscription instead.
func (s *Scheduler) returnRetries() {
	r := &request{action: returnRetries, m: &message.Message{BrokerSequence: s.host.Sequence()},
		end: math.MaxInt64}
	r.done = func(err error) {
		if err == nil {
			s.host.Dests.NotePostponedReturned()
		}
	}
	s.enqueue(r)
}

// returnRetry is returnRetries for one job.
func (s *Scheduler) returnRetry(job *store.Job, staged *dest.Staged) {
	// If the subscription stays on this broker, the retry keeps its time.
	if job.Subscription != 0 && dest.FollowsSubscription(job.Message) {
		s.fire(job, staged)
	}
}

// sendRecord answers network.ExportRecordsAction with one job.
func (s *Scheduler) sendRecord(r *request, job *store.Job) {
	if job.Subscription != 0 {
		return
	}
	moved := *job
	moved.Message = job.Message.Clone()
	m := moved.Message
	first, _ := firstNumber(job)
	// Properties that cannot be parsed are discarded by SetProperties, and others can be written.
	_ = m.SetProperties(message.Property{Name: numberProperty, Value: int64(first)})
	if job.Kind == store.JobRedelivery {
		// As for a queue's messages, the path tells a broker that a message returns and is no resend.
		m.BrokerPath = message.AppendPath(m.BrokerPath, s.host.ID)
	}
	content, _ := s.encoding.Append(nil, nil, &moved)
	id := s.newMessageID()
	reply := &message.Message{ID: id, Producer: id.Producer, Body: message.BytesBody,
		Content: slices.Concat(content, m.Properties, m.Content)}
	_ = reply.SetProperties(message.Property{Name: network.JobOriginProperty,
		Value: fmt.Sprintf("%s %d %s", s.host.ID, job.ID, m.ID)})
	s.sendExported(r, reply, network.ExportedJob{ID: networkID(job), Destination: m.Destination})
}

// importJob executes network.ImportAction.
func (s *Scheduler) importJob(r *request, from ingress.Origin) error {
	h := s.host
	if err := s.checkImporter(from); err != nil {
		return err
	}
	job, key, err := s.decodeImport(r.m)
	if err != nil {
		return err
	}
	m := job.Message
	if err := r.by.CheckSend(m.Destination); err != nil {
		return err
	}
	if h.Journal.HasMovedJob(key) {
		h.Journal.WhenAllDurable(func() { r.answer(nil) }) // the first copy may not be durable yet
		return nil
	}
	if s.Full() {
		return message.Errorf(message.Limit, "jobSchedulerUsage is reached; raise it, or hand over to"+
			" another broker")
	}
	created := m.BrokerInTime // a late REMOVEALL compares it with its own time
	h.Ingress.Stamp(m, false)
	m.BrokerInTime = created
	network.SetTargets(m, nil)
	defer h.Journal.End(h.Journal.Begin())
	job.ID = h.Journal.NewJobID()
	s.put(&job)
	h.Journal.AddMovedJob(key, job.ID)
	h.Journal.WhenDurable(func() { r.answer(nil) })
	return nil
}

// checkImporter admits the users who could connect as a bridge. Like a bridge, an import chooses
// headers that a client cannot, such as JMSXUserID.
func (s *Scheduler) checkImporter(from ingress.Origin) error {
	if from.Conn == nil || from.Peer != nil {
		return formatError("%s cannot cross a bridge", importJob)
	}
	as, groups := &from.Conn.Principal, s.host.PeerGroups
	isPeerGroup := func(group string) bool { return slices.Contains(groups, group) }
	if groups != nil && !slices.ContainsFunc(as.Groups, isPeerGroup) {
		return message.Errorf(message.Denied, "user %.100q may not hand over scheduled messages: it is"+
			" in none of the broker's peerGroups", as.User)
	}
	return nil
}

// decodeImport returns the job of an import, if a scheduler can have written it.
func (s *Scheduler) decodeImport(request *message.Message,
) (job store.Job, key journal.MovedJobKey, err error) {
	value, _ := request.Property(network.JobOriginProperty)
	origin, _ := value.(string)
	job, err = s.encoding.Decode(0, request.Content)
	if err != nil || origin == "" {
		return job, key, formatError("%s has no job that this release can read", importJob)
	}
	to := job.Message.Destination
	first, hasNumber := firstNumber(&job)
	isPlain := !to.IsComposite() && !to.IsAdvisory() && !isManagement(to) && dest.CheckName(to) == nil
	if !hasNumber || !isPlain || job.Due < 0 || job.Fired < 0 || job.Subscription != 0 {
		return job, key, formatError("%s has an invalid job", importJob)
	}
	// maxSchedulerRepeatAllowed does not apply. The job's first broker has confirmed it, and a refusal
	// would leave it on a broker that is about to be removed.
	if job.Kind != store.JobRedelivery {
		_, err = parseSchedule(job.Message)
	}
	hash := fnv.New64a()
	_, _ = hash.Write([]byte(origin)) // a hash never fails
	return job, journal.MovedJobKey{First: first, Origin: hash.Sum64()}, err
}
