package scheduler

import (
	"encoding/json"
	"strconv"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// With roamingClients, a client cannot know which broker has its job. So its broker executes a
// request and then passes it on to all others, which send their answers to a BROWSE themselves.

// passedRequest is the JSON of a request on its way to other brokers.
type passedRequest struct {
	Action  string `json:"action"`
	ID      string `json:"id"` // of the client's message, for the log
	JobID   string `json:"jobId,omitempty"`
	Start   int64  `json:"start,omitempty"`
	End     int64  `json:"end,omitempty"`
	ReplyTo string `json:"replyTo,omitempty"`
}

// networkID is JobID for a network. Each broker numbers its own jobs, so a producer that has failed
// over may have two with the same number. Their messages have different ids.
func networkID(job *store.Job) string {
	return job.Message.ID.String() + ":" + strconv.FormatUint(uint64(job.ID), 10)
}

// shownID returns the scheduledJobId that clients see.
func (s *Scheduler) shownID(job *store.Job) string {
	if s.host.Roaming {
		return networkID(job)
	}
	return JobID(job)
}

// HasID reports whether a job has a scheduledJobId. It accepts the form with roamingClients and the
// one without, because clients keep ids while the configuration changes.
func HasID(job *store.Job, id string) bool { return id == JobID(job) || id == networkID(job) }

// isForNetwork reports whether other brokers must execute a request too. One that a bridge has
// forwarded as a message has reached the brokers for which that was configured.
func (s *Scheduler) isForNetwork(r *request) bool {
	return s.host.Roaming && r.action != export && len(r.m.BrokerPath) == 0
}

// passOn gives the other brokers a request that has succeeded here, and then calls done.
func (s *Scheduler) passOn(r *request, done func(error)) {
	if !r.removedFrom.IsZero() { // the job was here
		done(nil)
		return
	}
	passed := passedRequest{Action: r.action, ID: r.id, JobID: r.jobID, Start: r.start, End: r.end}
	if r.action == browse {
		passed.ReplyTo = r.m.ReplyTo.String()
	}
	text, _ := json.Marshal(passed) // strings and numbers cannot fail
	network, as := s.host.Network, r.by.Principal()
	switch {
	case len(text) > roaming.MaxNoteBytes:
		done(formatError("the %s request is too long for other brokers", r.action))
	case r.action == browse:
		// A broker drops the answers unless it knows the way to their consumer.
		network.WhenKnown(func(bool) { network.Spread(text, as, func(roaming.Outcome) {}) })
		done(nil)
	default:
		network.Spread(text, as, func(o roaming.Outcome) { done(resultOf(r, o)) })
	}
}

// resultOf returns the answer to a removal that the other brokers have had.
func resultOf(r *request, o roaming.Outcome) error {
	switch {
	case o.IsSettled: // one of them had the job
		return nil
	case o.Absent != "":
		return message.Errorf(message.Unavailable, "broker %.200s is away, and the %s request has not"+
			" reached its jobs: repeat it when the broker is back or retired", o.Absent, r.action)
	case o.Doubt:
		return message.Errorf(message.Unavailable, "another broker has refused the %s request or has"+
			" not confirmed it in time: see its log, or send the request again", r.action)
	}
	return nil
}

// onPassed implements roaming.RequestHandler.
func (s *Scheduler) onPassed(from roaming.Request, done func(failed bool)) {
	r := &request{m: &message.Message{BrokerSequence: s.host.Sequence(),
		Destination: message.Destination{Kind: message.Topic, Name: ManagementName}}}
	r.done = func(err error) {
		if err == nil && r.action == remove && !r.removedFrom.IsZero() {
			from.Settle()
		}
		done(err != nil)
	}
	err := s.parsePassed(r, from)
	if err == nil {
		err = s.checkSpace(r)
	}
	if err != nil {
		s.refuse(r, err)
		return
	}
	s.enqueue(r)
}

func (s *Scheduler) parsePassed(r *request, from roaming.Request) error {
	var passed passedRequest
	if err := json.Unmarshal(from.Text, &passed); err != nil {
		return formatError("another broker's request is invalid: %v", err)
	}
	r.action = passed.Action
	r.id = passed.ID
	r.jobID = passed.JobID
	r.start = max(0, passed.Start)
	r.end = passed.End
	r.from.Due = r.start
	r.m.ReplyTo, _ = message.ParseDestination(passed.ReplyTo, message.Queue)
	r.m.Content = from.Text // so that it counts against MaxRequestBytes
	switch hasReplyTo := passed.ReplyTo != "" && !r.m.ReplyTo.IsComposite(); {
	case r.action != remove && r.action != removeAll && (r.action != browse || !hasReplyTo):
		return formatError("another broker's request has the action %.40q, or no JMSReplyTo", r.action)
	case len(from.Users) > 0 && !s.host.Access.Enabled():
		return message.Errorf(message.Denied, "the request comes from a broker with authorization, and"+
			" this one cannot tell what its user may do; give all brokers the same authorizationPlugin")
	}
	for _, user := range from.Users {
		r.via = append(r.via, s.host.Access.For(user, "a request from another broker"))
	}
	return r.checkAll(func(by *access.Rights) error {
		if r.action == browse {
			if err := s.host.Ingress.CheckSend(r.m.ReplyTo, by); err != nil {
				return err
			}
		}
		return by.Check(access.Send, r.m.Destination)
	})
}

// checkAll returns the first error for any of the users whose rights limit a request.
func (r *request) checkAll(check func(*access.Rights) error) error {
	for _, by := range r.via {
		if err := check(by); err != nil {
			return err
		}
	}
	return check(r.by)
}
