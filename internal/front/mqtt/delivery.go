package mqtt

import (
	"fmt"
	"strings"

	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/domain/message"
	"hopwire/internal/front/converter"
)

const (
	// maxInFlight limits the unacknowledged PUBLISH packets of one connection. maxResumed limits those
	// that a session resumes from earlier connections. Their sum is below 65535, so a packet id is
	// always free.
	maxInFlight = 1 << 14
	maxResumed  = 1 << 15
	// maxQueuedBytes limits outbound.queue. At the limit, further messages wait in the broker.
	maxQueuedBytes = 1 << 20
)

// delivery is a PUBLISH to the client. The loop must not modify it after transmit has passed it to
// the session.
type delivery struct {
	message.Header
	converter.Delivery
	to      *subscription
	options *sessions.Subscription // to.options at the time of dispatch
	flight  *inFlight              // nil at QoS 0
	qos     uint8
	dup     bool
	// isRetained marks the retained message of a new subscription, if that subscription is durable.
	isRetained bool
	skipped    bool // nothing is sent, but the session must still count the delivery
	storing    bool // the packet id is being written to the store
}

// inFlight is a PUBLISH with a packet id that the client has not fully acknowledged.
type inFlight struct {
	ID         uint16
	state      *sessions.Flight
	receipt    converter.Receipt // zero once the message is acknowledged
	isRetained bool              // as in delivery
}

// outbound is the state of the deliveries to the client.
type outbound struct {
	// queue holds the deliveries that cannot be sent yet, in order. Those in queue[:admitted] have
	// passed admit, and have a packet id if they need one.
	queue    []*delivery
	admitted int
	bytes    int64 // total size of the messages in queue
	holds    int   // unanswered SUBSCRIBE and UNSUBSCRIBE packets; they pause deliveries
	pumping  bool

	open      int                  // packet ids that count against the client's Receive Maximum
	sent      map[uint16]*inFlight // the open packet ids that the client may have seen
	resumable map[flightKey]*sessions.Flight
	// repeatsBefore is when the client connected, in ms since the epoch, if it may have had earlier
	// messages on a broker that is out of reach. Otherwise it is 0.
	repeatsBefore int64

	count *message.MessageAck // see countDelivered
}

// flightKey identifies a message that was in flight on an earlier connection.
type flightKey struct {
	filter  string
	message message.MessageID
}

// Deliver implements converter.Protocol.
func (c *connection) Deliver(d converter.Delivery) {
	if c.closing {
		return // the session has stopped deliveries, so this one need not be counted
	}
	f, o := &delivery{Delivery: d, to: c.consumers[d.Consumer.Value]}, &c.out
	if f.to != nil {
		f.options = f.to.options
	}
	if len(o.queue) == 0 && o.holds == 0 && f.to != nil && f.options.QoS == 0 && o.resumable == nil {
		c.admit(f)
		c.transmit(f)
		return
	}
	o.queue = append(o.queue, f)
	o.bytes += d.Message.Size()
	c.pump()
}

// pump sends the queued deliveries, as far as the Receive Maximum and the store allow.
func (c *connection) pump() {
	o := &c.out
	if o.pumping { // re-entered: an acknowledgement below triggered another delivery
		return
	}
	o.pumping = true
	for !c.closing && o.holds == 0 && len(o.queue) > 0 {
		if f := o.queue[0]; o.admitted > 0 && !f.storing {
			o.queue[0] = nil
			if len(o.queue) == 1 && cap(o.queue) > 1 {
				o.queue = nil // an idle connection keeps no memory
			} else {
				o.queue = o.queue[1:]
			}
			o.admitted--
			o.bytes -= f.Message.Size()
			c.transmit(f)
		} else if o.admitted < len(o.queue) && c.admit(o.queue[o.admitted]) {
			o.admitted++
		} else {
			break
		}
	}
	o.pumping = false
	c.client.HoldDeliveries(o.bytes >= maxQueuedBytes)
}

// admit decides how a delivery is sent, and gives it a packet id if it needs one. It returns false
// if the limit on in-flight packets is reached.
func (c *connection) admit(f *delivery) bool {
	o, m := &c.out, f.Message
	if f.to == nil || f.to.closed {
		f.skipped = true
		return true
	}
	key := flightKey{f.options.Filter, m.ID}
	resumed := o.resumable[key]
	if resumed != nil {
		f.qos = resumed.QoS
	} else if f.options.QoS > 0 {
		f.qos = min(f.options.QoS, qosOf(m))
	}
	if f.qos > 0 && o.open >= min(c.peer.window, maxInFlight) {
		return false
	}
	if f.skipped = c.drop(f); f.skipped || f.qos == 0 {
		return true
	}
	state := resumed
	delete(o.resumable, key)
	if state == nil {
		state = c.state.PacketIDs.Begin(key.filter, f.qos, m)
	}
	o.open++
	f.flight = &inFlight{ID: state.ID, state: state, receipt: f.Receipt(), isRetained: f.isRetained}
	isInGap := o.repeatsBefore != 0 && m.Timestamp <= o.repeatsBefore
	mayRepeat := f.Redelivery > 0 || (isInGap && f.options.Durable != "" && !f.isRetained)
	f.dup = resumed != nil || (mayRepeat && !f.options.Shared)
	// Store the packet id before sending. After a crash the message must be resent with the same id,
	// or the client would accept it twice.
	if f.storing = f.qos == 2 && c.state.Stored(); f.storing {
		c.state.WhenStored(func() {
			f.storing = false
			c.pump()
		})
	}
	return true
}

// drop consumes a message that the client must not get, and reports whether it did.
func (c *connection) drop(f *delivery) bool {
	m := f.Message
	f.isRetained = f.options.Durable != "" && isRetained(m)
	var ack *message.MessageAck
	switch {
	case f.options.NoLocal && m.ID.Producer.Value == c.origin,
		f.to.skipDollar && strings.HasPrefix(f.sourceName(), "$"):
		ack = new(f.Receipt()).Ack(message.IndividualAck)
	case m.Expiration != 0 && m.Expired(c.client.Loop().Wall()):
		ack = new(f.Receipt()).Ack(message.ExpiredAck)
	case c.mayExceedLimit(m) && f.size() > c.peer.packetLimit:
		ack = new(f.Receipt()).Ack(message.PoisonAck)
		ack.PoisonCause = &message.Throwable{Class: "java.io.IOException", Message: fmt.Sprintf(
			"it exceeds the maximum packet size of MQTT client %s, %d bytes", c.clientID,
			c.peer.packetLimit)}
	case f.options.Durable != "" && !f.isRetained && c.state.Repeats(f.options.Filter, &m.ID, f.From):
		ack = new(f.Receipt()).Ack(message.IndividualAck)
	default:
		return false
	}
	c.client.Execute(ack, nil)
	return true
}

// isRetained reports whether a delivery is of a retained message, which each SUBSCRIBE gets again.
func isRetained(m *message.Message) bool { return !isPlain(m) && isSet(m, retainedProperty) }

// mayExceedLimit is a cheap check that returns false if a message certainly fits the client's
// maximum packet size. The loop then need not convert the message to measure it.
func (c *connection) mayExceedLimit(m *message.Message) bool {
	const growth, headers = 8, 256 // upper bounds for the conversion: a factor, and added bytes
	n := len(m.Content) + len(m.Properties) + len(m.CorrelationID) + len(m.ReplyTo.Name) +
		len(m.Destination.Name) + len(m.OriginalDestination.Name)
	if m.Compressed {
		n += converter.MaxBodyBytes / growth
	}
	return n > (c.peer.packetLimit-headers)/growth
}

// transmit passes an admitted delivery to the session.
func (c *connection) transmit(f *delivery) {
	switch o := &c.out; {
	case f.flight != nil:
		if o.sent == nil {
			o.sent = map[uint16]*inFlight{}
		}
		o.sent[f.flight.ID] = f.flight
		c.client.Deliver(f, &f.Delivery)
	case f.skipped || f.to.closed:
		f.skipped = true
		c.client.Deliver(f, &f.Delivery)
	case f.to.counted():
		c.client.Deliver(f, &f.Delivery)
		c.countDelivered(f)
	default:
		c.state.Consumed(f.options.Filter, &f.Message.ID, f.From, f.isRetained)
		c.client.DeliverAndAck(f, &f.Delivery)
	}
}

// countDelivered acknowledges a QoS 0 topic message without waiting for the client. Consecutive
// messages in one loop event share an acknowledgement. Back pressure then comes from the session's
// limit on queued output instead of the prefetch limit.
func (c *connection) countDelivered(f *delivery) {
	o := &c.out
	if a := o.count; a != nil && a.Consumer.Value == f.Consumer.Value && a.Destination == f.From {
		a.Count++
		return
	}
	ack := new(f.Receipt()).Ack(message.StandardAck)
	o.count = ack
	c.client.Defer(func() { o.count = nil })
	c.client.Execute(ack, nil)
}

// acknowledged handles a PUBACK, PUBREC or PUBCOMP. A packet that matches no delivery changes
// nothing: it may answer a PUBLISH of an earlier connection, which will be sent again.
func (c *connection) acknowledged(p *ackPacket) {
	f := c.out.sent[p.id]
	if f == nil {
		if p.kind == pubRec && p.code < unspecified && !c.state.PacketIDs.InFlight(p.id) {
			c.send(&reply{kind: pubRel, id: p.id, code: idNotFound})
		} else if p.kind == pubComp {
			c.state.Completed(p.id)
		}
		return
	}
	switch released := f.state.Released; {
	// Before MQTT 5, a PUBACK or PUBCOMP ends a delivery of either QoS, as in ActiveMQ.
	case c.peer.version == v5 &&
		((p.kind == pubAck) != (f.state.QoS == 1) || p.kind == pubComp && !released):
		c.Frame(refuse(protocolError, "invalid %s: it does not fit packet id %d", p.kind, p.id))
	case p.kind == pubRec && p.code < unspecified:
		if !released {
			c.state.Consumed(f.state.Filter, &f.receipt.ID, f.receipt.From, f.isRetained)
			c.state.PacketIDs.Release(f.state)
			c.client.Acknowledge(f.receipt, nil)
		}
		c.sendPubRel(p.id)
	default:
		delete(c.out.sent, p.id)
		c.out.open--
		c.state.PacketIDs.Finish(f.state)
		if !released {
			c.state.Consumed(f.state.Filter, &f.receipt.ID, f.receipt.From, f.isRetained)
			c.client.Acknowledge(f.receipt, nil)
		}
		c.pump()
	}
}

// sendPubRel sends a PUBREL once the release is stored. The client then forgets the packet id, so
// the broker must no longer be able to resend the message.
func (c *connection) sendPubRel(id uint16) {
	c.state.WhenStored(func() { c.send(&reply{kind: pubRel, id: id}) })
}

// resumeFlights continues the deliveries that an earlier connection left unfinished. A message
// keeps its packet id when the broker dispatches it again. If the message will not be dispatched
// again, its packet id is released.
func (c *connection) resumeFlights() {
	o, all, now := &c.out, c.state.PacketIDs.Flights(), c.client.Loop().Wall()
	if len(all) == 0 {
		return
	}
	o.sent, o.resumable = map[uint16]*inFlight{}, map[flightKey]*sessions.Flight{}
	for i, f := range all {
		switch sub := c.state.Subscription(f.Filter); {
		case !f.Released && sub != nil && sub.KeepsOwn() && len(all)-i <= maxResumed &&
			(f.Expiration == 0 || now < f.Expiration):
			o.resumable[flightKey{f.Filter, f.Message}] = f
		case f.QoS == 1:
			c.state.PacketIDs.Finish(f)
		default:
			c.state.PacketIDs.Release(f)
			o.open++
			o.sent[f.ID] = &inFlight{ID: f.ID, state: f}
			c.sendPubRel(f.ID)
		}
	}
}
