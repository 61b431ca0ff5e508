package drain

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// ActiveMQ stores a job only after the transaction that has sent it, so a receipt could list a job
// that a crash has lost. Each job is marked instead, and a repeated drain looks for the marks.

// The properties of ActiveMQ's scheduler, and the mark.
const (
	actionProperty = "AMQ_SCHEDULER_ACTION"
	delayProperty  = "AMQ_SCHEDULED_DELAY"
	jobIDProperty  = "scheduledJobId"
	markProperty   = "hopwireJobId"
)

// jobWindow is the most jobs that are on both brokers at a time.
const jobWindow = 50

var schedulerTopic = message.Destination{Kind: message.Topic, Name: "ActiveMQ.Scheduler.Management"}

// Jobs is a count of the Hopwire broker's scheduled messages.
type Jobs struct {
	Movable map[message.Destination]int
	// Staying are for one durable subscription or a temporary destination.
	Staying int
	// NoScheduler is set if some are movable, but ActiveMQ would deliver them at once.
	NoScheduler bool
}

// scheduler sends requests to a broker's scheduler.
type scheduler struct {
	*conn
	replyTo  message.Destination
	consumer message.ConsumerID
}

// openScheduler returns nil if the broker has no scheduler.
func openScheduler(ctx context.Context, c *conn) (s *scheduler, err error) {
	s = &scheduler{conn: c, // ActiveMQ finds the owner of a temporary queue by its name
		replyTo: message.Destination{Kind: message.TempQueue, Name: string(c.id) + ":1"}}
	if _, err := c.ask(ctx, &message.DestinationInfo{Connection: c.id, Destination: s.replyTo,
		Op: message.AddDestination}); err != nil {
		return nil, err
	}
	s.consumer, err = c.consume(ctx, &message.ConsumerInfo{Destination: s.replyTo,
		PrefetchSize: window})
	if err != nil {
		return nil, err
	}
	probe := c.newMessage(s.replyTo)
	_ = probe.SetProperties(message.Property{Name: delayProperty, Value: int64(1)}) // it has no others
	if _, err := c.ask(ctx, probe); err != nil {
		return nil, err
	}
	scheduled := false
	err = s.replies(ctx, func(m *message.Message) (bool, error) {
		_, scheduled = m.Property(jobIDProperty)
		return true, nil
	})
	if !scheduled {
		return nil, err
	}
	return s, err
}

// action returns a request.
func (s *scheduler) action(name string, more ...message.Property) *message.Message {
	m := s.newMessage(schedulerTopic)
	m.ReplyTo = s.replyTo
	// These are strings.
	_ = m.SetProperties(append(more, message.Property{Name: actionProperty, Value: name})...)
	return m
}

// replies passes the replies to each, until it reports the last.
func (s *scheduler) replies(ctx context.Context,
	each func(*message.Message) (last bool, err error)) error {
	for {
		batch, err := s.dispatchesSoon(ctx, s.consumer)
		if err != nil {
			return err
		}
		for _, x := range batch {
			s.send(ackOf(x))
			if last, err := each(x.Message); last || err != nil {
				return err
			}
		}
	}
}

// export passes each job of a Hopwire broker to each. They do not fire until the drain has ended.
func (s *scheduler) export(ctx context.Context, action string,
	each func(*message.Message, network.ExportedJob) error) error {
	if _, err := s.ask(ctx, s.action(action)); err != nil {
		return err
	}
	return s.replies(ctx, func(m *message.Message) (bool, error) {
		var job network.ExportedJob
		value, _ := m.Property(network.ExportProperty)
		text, _ := value.(string)
		if err := json.Unmarshal([]byte(text), &job); err != nil || job.ID == "" {
			return true, err
		}
		return false, each(m, job)
	})
}

// marks returns the marks of ActiveMQ's jobs. It has sent them all when it answers the request.
func (s *scheduler) marks(ctx context.Context) (map[string]bool, error) {
	end := s.newMessage(s.replyTo)
	if err := s.answers(ctx, s.request(s.action("BROWSE")), s.request(end)); err != nil {
		return nil, err
	}
	found := map[string]bool{}
	return found, s.replies(ctx, func(m *message.Message) (bool, error) {
		value, _ := m.Property(markProperty)
		if mark, ok := value.(string); ok {
			found[mark] = true
		}
		return m.ID == end.ID, nil
	})
}

func isMovable(job network.ExportedJob) bool {
	return !job.ForSubscription && !job.Destination.IsTemp()
}

// Jobs counts the scheduled messages. From now on they do not fire, so that nothing arrives behind
// the drain in a queue or a subscription.
func (d *Drain) Jobs(ctx context.Context) (jobs Jobs, err error) {
	jobs.Movable = map[message.Destination]int{}
	b := d.back
	b.fromJobs, err = openScheduler(ctx, d.from)
	if b.fromJobs == nil {
		return jobs, err
	}
	count := func(_ *message.Message, job network.ExportedJob) error {
		if isMovable(job) {
			jobs.Movable[job.Destination]++
		} else {
			jobs.Staying++
		}
		return nil
	}
	err = b.fromJobs.export(ctx, network.ExportAction, count)
	if err == nil && len(jobs.Movable) > 0 {
		b.toJobs, err = openScheduler(ctx, d.to)
		jobs.NoScheduler = err == nil && b.toJobs == nil
	}
	return jobs, err
}

// MoveJobs moves the scheduled messages that Jobs has found movable, and calls moved for each.
func (d *Drain) MoveJobs(ctx context.Context, moved func(to message.Destination)) error {
	from, to := d.back.fromJobs, d.back.toJobs
	if to == nil {
		return nil
	}
	arrived, err := to.marks(ctx)
	if err != nil {
		return err
	}
	mover := jobMover{from: from, to: to, moved: moved}
	move := func(m *message.Message, job network.ExportedJob) error {
		if !isMovable(job) {
			return nil
		}
		sent := sentJob{ExportedJob: job}
		if !arrived[job.ID] {
			sent.request = to.request(d.jobMessage(m, job))
		}
		return mover.add(ctx, sent)
	}
	if err := from.export(ctx, network.ExportAction, move); err != nil {
		return errors.Join(err, mover.refusal)
	}
	return mover.finish(ctx)
}

// sentJob is a job that is on its way to the new broker. request is 0 if an earlier run sent it.
type sentJob struct {
	network.ExportedJob
	request int32
}

// jobMover removes jobs from the old broker, in batches, once the new broker has accepted them.
type jobMover struct {
	from, to *scheduler
	moved    func(message.Destination)

	batch   []sentJob
	refusal error // of the last job that stays; the other jobs still move
}

func (j *jobMover) add(ctx context.Context, job sentJob) error {
	j.batch = append(j.batch, job)
	if len(j.batch) < jobWindow {
		return nil
	}
	return j.flush(ctx)
}

// finish completes the last batch, and returns the refusal of any job.
func (j *jobMover) finish(ctx context.Context) error {
	if err := j.flush(ctx); err != nil {
		return err
	}
	return j.refusal
}

func (j *jobMover) flush(ctx context.Context) error {
	var removals []int32
	var failure error
	for _, job := range j.batch {
		var err error
		if job.request != 0 {
			err = j.to.answers(ctx, job.request)
		}
		switch {
		case IsRefusal(err):
			j.refusal = err
		case err != nil:
			failure = err
		default:
			j.moved(job.Destination)
			removals = append(removals, j.from.request(j.from.action("REMOVE",
				message.Property{Name: jobIDProperty, Value: job.ID})))
		}
	}
	j.batch = nil
	err := j.from.answers(ctx, removals...)
	if IsRefusal(err) {
		j.refusal = err
		return failure
	}
	return cmp.Or(err, failure)
}

// jobMessage returns the message that schedules an exported job on ActiveMQ.
func (d *Drain) jobMessage(exported *message.Message, job network.ExportedJob) *message.Message {
	m := exported.Clone()
	m.Producer, m.Destination = d.to.producer(), job.Destination
	m.Persistent, m.Expiration = job.Persistent, job.Expiration
	// The properties can be changed, because one has just been read.
	_ = m.RemoveProperty(network.ExportProperty)
	_ = m.RemoveProperty(jobIDProperty)
	_ = m.SetProperties(message.Property{Name: markProperty, Value: job.ID})
	if job.Due != 0 {
		// Without a delay ActiveMQ would wait for the period.
		_ = m.SetProperties(message.Property{Name: delayProperty,
			Value: max(1, job.Due-time.Now().UnixMilli())})
	}
	return m
}
