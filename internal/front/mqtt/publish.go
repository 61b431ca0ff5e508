package mqtt

import (
	"math"

	"hopwire/internal/domain/message"
)

// inbound is the state of the client's PUBLISH packets of QoS 1 and 2.
type inbound struct {
	// unanswered holds the pending answers in the order in which their PUBLISH packets arrived. MQTT
	// requires answers in that order, but the broker may confirm the messages in any order.
	unanswered []*answer
	// unreleased holds the QoS 2 packet ids received on this connection whose PUBREL has not arrived.
	// The value is true until the PUBREC is sent.
	unreleased map[uint16]bool
}

// answer is a pending PUBACK or PUBREC. known is set once the result of the PUBLISH is known.
type answer struct {
	reply
	known bool
}

var publishCodes = map[message.ErrorKind]code{message.Denied: notAuthorized,
	message.Limit: quotaExceeded, message.InvalidDestination: invalidTopic,
	message.NoTempDestination: invalidTopic}

func (c *connection) publish(p *publishPacket) {
	if p.qos == 0 {
		c.client.Warn(p.refused)
		return
	}
	a := &answer{kind: pubAck, id: p.id}
	if p.qos == 2 {
		if c.in.unreleased[p.id] {
			return // a retransmission; the PUBREC for the original is still pending
		}
		if c.in.unreleased == nil {
			c.in.unreleased = map[uint16]bool{}
		}
		a.kind, c.in.unreleased[p.id] = pubRec, true
	}
	// Some clients, such as MQTT.js, ignore the Receive Maximum. The packet ids bound the memory.
	if len(c.in.unanswered) > math.MaxUint16 {
		c.Frame(refuse(tooManyInFlight, "more PUBLISH packets are unfinished than there are packet ids"))
		return
	}
	c.in.unanswered = append(c.in.unanswered, a)
	if p.refused != nil {
		c.client.CountRefusal(p.refused)
		c.answer(a, p.refused)
		return
	}
	done := func(err *message.Throwable) {
		switch {
		case err == nil:
			c.answer(a, nil)
		case a.kind == pubRec && !c.closing && c.state.PacketIDs.HasReceived(a.id):
			// The original was accepted and only this retransmission was refused. An error code would make
			// the client reuse a packet id that the session still holds.
			c.state.WhenStored(func() { c.answer(a, nil) })
		case c.peer.version < v5 &&
			(err.Kind == message.Denied || err.Kind == message.NoTempDestination):
			// As in ActiveMQ, a message that can never be accepted is acknowledged and dropped. The client
			// would otherwise send it again after each reconnect, ahead of all its other messages.
			c.client.LogRefusal(refuse(notAuthorized, "a PUBLISH is dropped: %s", err.Message))
			c.answer(a, nil)
		default:
			c.answer(a, refusalOf(err, publishCodes))
		}
	}
	c.number(p.message)
	if p.qos == 1 {
		c.client.Execute(p.message, done)
		return
	}
	state, id := c.state, p.id
	if !p.dup {
		state.PacketIDs.Reuse(id)
	}
	c.client.Execute(message.ConditionalSend{Message: p.message,
		Accept: func() bool { return state.PacketIDs.Receive(id) }}, done)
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
			// Before MQTT 5, an acknowledgement cannot report a failure, and would lose the message.
			why := refuse(next.code, "PUBLISH refused: %s", next.reason)
			c.client.Refuse(why)
			c.abort(why)
			return
		}
		if next.kind == pubRec {
			in.unreleased[next.id] = false
			if next.code != success {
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
	if !c.state.PacketIDs.HasReceived(id) {
		r.code = idNotFound
	}
	delete(c.in.unreleased, id)
	c.state.PacketIDs.Forget(id)
	c.state.WhenStored(func() { c.send(r) })
}
