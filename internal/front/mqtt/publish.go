package mqtt

import (
	"math"

	"hopwire/internal/message"
)

// inbound is the state of the client's PUBLISH packets of QoS 1 and 2.
type inbound struct {
	// unanswered are in the order of arrival, which MQTT demands of the answers too. The broker may
	// confirm them in any order.
	unanswered []*answer
	// unreleased has the ids of QoS 2 that have arrived on this connection, until their PUBREL. The
	// value is true until the PUBREC is sent.
	unreleased map[uint16]bool
}

// answer is a PUBACK or PUBREC, which may be sent once it is known.
type answer struct {
	reply
	known bool
}

var publishCodes = map[message.ErrorKind]code{message.Denied: notAuthorized,
	message.Limit: quotaExceeded, message.InvalidDestination: invalidTopic,
	message.NoTempDestination: invalidTopic}

func (c *connection) publish(p *publishPacket) {
	a := &answer{reply: reply{kind: pubAck, id: p.id}}
	if p.qos == 2 {
		if c.in.unreleased[p.id] {
			return // a repetition, whose answer is on its way
		}
		if c.in.unreleased == nil {
			c.in.unreleased = map[uint16]bool{}
		}
		a.kind, c.in.unreleased[p.id] = pubRec, true
	}
	// Some clients ignore the Receive Maximum. At QoS 1 that does no harm.
	if len(c.in.unanswered) == math.MaxUint16 ||
		c.peer.version == v5 && len(c.in.unreleased) > receiveMaximum {
		c.Frame(refuse(tooManyInFlight, "too many PUBLISH packets are unfinished: the Receive Maximum"+
			" is %d", receiveMaximum))
		return
	}
	c.in.unanswered = append(c.in.unanswered, a)
	if p.refused != nil {
		c.answer(a, p.refused)
		return
	}
	done := func(err *message.Throwable) {
		switch {
		case err == nil:
			c.answer(a, nil)
		case a.kind == pubRec && !c.closing && c.state.HasReceived(a.id):
			// Only the repetition was refused. An error would free an id that the session still has.
			c.state.WhenStored(func() { c.answer(a, nil) })
		default:
			c.answer(a, refusalOf(err, publishCodes))
		}
	}
	if c.number(p.message); p.qos == 1 {
		c.client.Execute(p.message, done)
		return
	}
	state, id := c.state, p.id
	c.client.Execute(message.ConditionalSend{Message: p.message,
		Accept: func() bool { return state.Receive(id) }}, done)
}

// answer records the result of a PUBLISH, and sends the answers that are due.
func (c *connection) answer(a *answer, refused *refusal) {
	switch a.known = true; {
	case refused == errDollarTopic: // before MQTT 5 it is acknowledged and dropped, as in ActiveMQ
		if c.peer.version == v5 {
			a.code = refused.code
		}
	case refused != nil:
		a.code, a.details = refused.code, &details{reason: refused.text}
	}
	in := &c.in
	for len(in.unanswered) > 0 && in.unanswered[0].known {
		next := in.unanswered[0]
		in.unanswered[0], in.unanswered = nil, in.unanswered[1:]
		if next.code != success && c.peer.version < v5 {
			// Its acknowledgement could only say that the message is safe.
			why := refuse(next.code, "PUBLISH refused: %s", next.reason)
			c.client.Refuse(why)
			c.abort(why)
			return
		}
		if next.kind == pubRec {
			if in.unreleased[next.id] = false; next.code != success {
				delete(in.unreleased, next.id)
			}
		}
		c.send(&next.reply)
	}
	if len(in.unanswered) == 0 {
		in.unanswered = nil // an idle connection keeps no memory
	}
}

// release executes a PUBREL.
func (c *connection) release(id uint16) {
	r := &reply{kind: pubComp, id: id}
	if !c.state.HasReceived(id) {
		r.code = idNotFound
	}
	delete(c.in.unreleased, id)
	c.state.Forget(id)
	c.state.WhenStored(func() { c.send(r) })
}
