package scheduler

import (
	"encoding/json"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// With roamingClients, a client cannot know which broker has its job. So its broker executes a
// request and then passes it on to all others, which send their answers to a BROWSE themselves.
// A broker that is away gets a removal when it returns.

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
	return job.Message.ID.String() + ":" + numberInID(job)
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
	return s.host.Roaming && !r.exports() && len(r.m.BrokerPath) == 0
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
	case len(text) > roaming.MaxPayloadBytes:
		done(formatError("the %s request is too long for other brokers", r.action))
	case r.action == browse:
		// A broker drops the answers unless it knows the way to their consumer.
		network.WhenKnown(func(bool) { network.Spread(text, as, 0, func(bool) {}) })
		done(nil)
	default:
		network.Spread(text, as, r.m.BrokerInTime, func(doubt bool) {
			if !doubt {
				done(nil)
				return
			}
			done(message.Errorf(message.Unavailable, "another broker has refused the %s request or has"+
				" not confirmed it in time: see its log, or send the request again", r.action))
		})
	}
}

// onPassed implements roaming.RequestHandler.
func (s *Scheduler) onPassed(from roaming.Request, done func(failed bool)) {
	r := &request{m: &message.Message{BrokerSequence: s.host.Sequence(),
		Destination: message.Destination{Kind: message.Topic, Name: ManagementName}}}
	r.done = func(err error) { done(err != nil) }
	if from.IsLate {
		r.madeAt = &from.MadeAt
		s.requests.late++
		r.done = func(err error) {
			s.requests.late--
			// A failure makes the peer repeat the request, which cannot help against a lack of permissions.
			done(err != nil && message.KindOf(err) != message.Denied)
		}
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
	return r.checkAll(func(by *access.Permissions) error {
		if r.action == browse {
			if err := s.host.Ingress.CheckSend(r.m.ReplyTo, by); err != nil {
				return err
			}
		}
		return by.Check(access.Send, r.m.Destination)
	})
}

// precedes reports whether a job is newer than a request, which then ignores it.
func (r *request) precedes(job *store.Job) bool {
	if int64(job.ID) > r.m.BrokerSequence && job.Kind == store.JobSent {
		return true
	}
	if r.madeAt == nil {
		return false
	}
	created := job.Message.BrokerInTime
	if job.Kind == store.JobRedelivery { // its message was in a queue until then
		delay, _, _ := number(job.Message, ingress.DelayProperty)
		created = job.Due - delay
	}
	return created >= *r.madeAt
}

// awaitsRemovals reports whether jobs of an earlier run must wait, because clients may have removed
// them on other brokers meanwhile. A peer sends the first removals before its subscriptions.
func (s *Scheduler) awaitsRemovals() bool {
	network := s.host.Network
	return s.requests.late > 0 || network.AwaitsRequests() || network.AwaitedPeer() != ""
}

// checkAll returns the first error for any of the users whose permissions limit a request.
func (r *request) checkAll(check func(*access.Permissions) error) error {
	for _, by := range r.via {
		if err := check(by); err != nil {
			return err
		}
	}
	return check(r.by)
}
