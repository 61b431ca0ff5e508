package session

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// The first and the longest delay before retrying something that was refused.
const (
	firstRetryDelay = time.Second
	maxRetryDelay   = time.Minute
)

// suspension is the state of a destination for which the peer refuses messages.
type suspension struct {
	reason  message.Reason
	text    string
	until   time.Duration
	wait    time.Duration
	probing bool // one message is in flight to test whether the peer accepts it now
}

// suspensions holds the suspended destinations, so that one refused destination does not block the
// others.
type suspensions map[message.Destination]*suspension

// decide lets one message through when the delay has passed. The others follow if the peer accepts
// it.
func (p suspensions) decide(d message.Destination, now time.Duration) message.Decision {
	if len(p) == 0 {
		return message.Decision{}
	}
	k := p[d]
	switch {
	case k == nil:
		return message.Decision{}
	case k.probing:
		return message.RefusedUntil(k.reason, now+firstRetryDelay)
	case now < k.until:
		return message.RefusedUntil(k.reason, k.until)
	}
	return message.Decision{}
}

// sent records that a message was sent to d.
func (p suspensions) sent(d message.Destination) {
	if k := p[d]; k != nil {
		k.probing = true
	}
}

// refuse suspends d, or extends its suspension. Refusals of messages that were sent before the
// suspension do not extend it.
func (p suspensions) refuse(d message.Destination, r message.Reason, text string,
	now time.Duration) (first bool) {
	k := p[d]
	switch {
	case k == nil:
		p[d] = &suspension{reason: r, text: text, until: now + firstRetryDelay, wait: firstRetryDelay}
		return true
	case k.probing:
		k.probing = false
		k.wait = min(2*k.wait, maxRetryDelay)
		k.until = now + k.wait
	}
	k.reason, k.text = r, text
	return false
}

// accepted ends the suspension of d after a successful test, and reports whether it did.
func (p suspensions) accepted(d message.Destination) bool {
	if len(p) == 0 || p[d] == nil || !p[d].probing {
		return false
	}
	delete(p, d)
	return true
}

// Suspended describes a destination that is not forwarded for now, because the peer refuses its
// messages.
type Suspended struct {
	Destination message.Destination
	Reason      message.Reason
	Text        string        // the peer's error
	Until       time.Duration // next retry, on the loop's monotonic clock
}

// cancelProbe stops waiting for the result of the test message of d.
func (p suspensions) cancelProbe(d message.Destination) {
	if k := p[d]; k != nil {
		k.probing = false
	}
}

func (p suspensions) rows() []Suspended {
	var out []Suspended
	for d, k := range p {
		out = append(out, Suspended{Destination: d, Reason: k.reason, Text: k.text, Until: k.until})
	}
	slices.SortFunc(out, func(a, b Suspended) int {
		return cmp.Compare(a.Destination.String(), b.Destination.String())
	})
	return out
}

// unsendable holds the messages that this link can never carry, because they are too large or
// cannot be encoded in the negotiated format. Each is skipped individually, since suspending its
// destination would block the messages behind it. The next session tries them again.
type unsendable map[message.MessageID]message.Reason

// maxUnsendable limits the remembered messages. Beyond it, their destinations are suspended.
const maxUnsendable = 10_000

// unsendableReason returns the reason if an exception means that the message itself cannot cross,
// and otherwise "".
func unsendableReason(x *message.Throwable) message.Reason {
	for _, r := range []message.Reason{message.FrameTooBig, message.NotEncodable} {
		if x != nil && x.Class == r.Class() {
			return r
		}
	}
	return ""
}

// setAside keeps an unsendable message on the local broker. It returns false if too many are
// already remembered.
func (s *Session) setAside(p pending, r message.Reason, x *message.Throwable) bool {
	if len(s.unsendable) >= maxUnsendable {
		return false
	}
	s.unsendable[p.msg.ID] = r
	s.settle(p.sub, p.ref, network.Returned)
	dest := p.destination()
	s.suspended.cancelProbe(dest)
	s.report(Event{Kind: ForwardRefused, Destination: dest, Reason: r,
		Text: p.msg.ID.String() + ": " + x.Error()})
	return true
}

// onQueueDeleted handles a message whose queue was deleted on the peer meanwhile. That is no fault,
// and this broker is about to delete the queue too. No later message would end the suspension, so
// it ends by itself.
func (s *Session) onQueueDeleted(p pending, x *message.Throwable) {
	queue := p.destination()
	s.settle(p.sub, p.ref, network.Returned)
	if !s.suspended.refuse(queue, message.NoDemand, x.Error(), s.group.env.Mono()) {
		return
	}
	s.group.env.After(firstRetryDelay, func() {
		delete(s.suspended, queue)
		if s.phase == Running {
			s.wakeAll(queue)
		}
	})
}

// onUnexpectedResponse handles a response that is late, or that concerns an asynchronous message.
func (s *Session) onUnexpectedResponse(r *message.Response) {
	reason := unsendableReason(r.Exception)
	if reason == "" {
		s.counters.late++
		return
	}
	s.report(Event{Kind: ForwardRefused, Reason: reason,
		Text: "an asynchronous message was not sent: " + r.Exception.Error()})
}
