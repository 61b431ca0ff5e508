package amqp

import (
	"math"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/front/converter"
)

// window is the broker's incoming and outgoing session window. It is effectively unlimited, because
// link credit limits the client.
const window = math.MaxInt32

// amqpSession is a session of a connection.
type amqpSession struct {
	c                    *connection
	channel, peerNumber  uint16
	links                map[uint32]*link // by the client's handle
	handles              numbers
	pending              outstanding
	ending               bool // its links are released, and the client's frames are ignored
	endSent, endReceived bool

	// From the client:
	nextIncomingID uint32
	accepted       codec.Disposition // a range of accepted deliveries that has not been sent yet
	acceptedDue    bool

	// To the client:
	nextOutgoingID uint32 // counts frames
	nextDeliveryID uint32
	peerWindow     uint32
	unsettled      converter.Numbered[delivery] // by delivery id
	waiting        []waitingFrames              // frames that wait for the client's window to open
}

// waitingFrames is the unsent rest of a delivery, or a link's flow frame that must not overtake
// such a delivery.
type waitingFrames struct {
	to       *consumer
	delivery *delivery
	rest     *transfer
	flow     *codec.Flow
}

func (c *connection) begin(peerNumber uint16, p *codec.Begin) error {
	switch {
	case peerNumber > maxChannel:
		return codec.Errorf(codec.FramingError, "channel %d exceeds the channel-max %d", peerNumber,
			maxChannel)
	case c.sessions[peerNumber] != nil:
		return codec.Errorf(codec.IllegalState, "channel %d already has a session", peerNumber)
	case p.RemoteChannel.Set:
		return codec.Errorf(codec.InvalidField, "begin has a remote-channel, but the broker has begun"+
			" no session")
	}
	channel, ok := c.channels.take()
	if !ok {
		return codec.Errorf(codec.ResourceLimitExceeded, "the connection may have %d sessions",
			c.channels.highest+1)
	}
	s := &amqpSession{c: c, channel: uint16(channel), peerNumber: peerNumber,
		links: map[uint32]*link{}, handles: numbers{highest: p.HandleMax},
		nextIncomingID: p.NextOutgoingID, peerWindow: p.IncomingWindow}
	c.sessions[peerNumber] = s
	s.send(&codec.Begin{RemoteChannel: codec.Some(uint32(peerNumber)), IncomingWindow: window,
		OutgoingWindow: window, HandleMax: maxLinks - 1})
	return nil
}

// execute handles a frame. An error closes the connection.
func (s *amqpSession) execute(body codec.Performative) error {
	if end, isEnd := body.(*codec.End); isEnd {
		s.withholdOversized(end.Error, nil)
		s.endReceived = true
		delete(s.c.sessions, s.peerNumber)
		s.freeChannel()
		s.end(nil)
	}
	if s.ending {
		return nil
	}
	switch p := body.(type) {
	case *codec.Attach:
		return s.attach(p)
	case *codec.Flow:
		s.flow(p)
	case *codec.Disposition:
		if p.Receiver { // the broker keeps no state for incoming deliveries that it has answered
			s.dispose(p)
		}
	case *codec.Detach:
		if l := s.link(p.Handle); l != nil {
			l.detachedByClient(p)
		}
	}
	return nil
}

// link returns the link for a client's handle. If there is none, it ends the session with an error
// and returns nil.
func (s *amqpSession) link(handle uint32) *link {
	l := s.links[handle]
	if l == nil {
		s.refuse(codec.Errorf(codec.UnattachedHandle, "no link is attached with handle %d", handle))
	}
	return l
}

func (s *amqpSession) refuse(err *codec.Error) {
	s.c.client.Warn(err)
	s.end(err)
}

func (s *amqpSession) arrive(a *arrival) {
	if s.ending {
		s.c.discard(a)
		return
	}
	s.nextIncomingID += a.frames
	l := s.link(a.handle)
	if l == nil || l.released {
		s.c.discard(a)
		return
	}
	if p, ok := l.role.(*producer); ok {
		p.arrive(a)
	} else {
		s.c.discard(a)
		s.refuse(codec.Errorf(codec.IllegalState, "a transfer came on link %.80q, on which the client"+
			" is the receiver", l.name))
	}
}

// end releases the session's links, and sends its end frame after their last outcomes.
func (s *amqpSession) end(err *codec.Error) {
	if s.ending {
		return
	}
	s.release()
	s.c.whenDoneOrTimeout(&s.pending, func() {
		s.send(&codec.End{Error: err})
		s.endSent = true
		s.freeChannel()
	})
}

func (s *amqpSession) freeChannel() {
	if s.endSent && s.endReceived {
		s.c.channels.put(uint32(s.channel))
	}
}

// release closes the producers and consumers of all the session's links.
func (s *amqpSession) release() {
	s.ending = true
	s.unsettled = converter.Numbered[delivery]{} // saves each consumer from scanning it
	for _, l := range inOrder(s.links) {
		l.release(false)
	}
	s.c.links -= len(s.links)
	clear(s.links)
}

// send queues a frame other than a transfer.
func (s *amqpSession) send(p codec.Performative) {
	s.flushAccepted()
	if !s.endSent {
		s.c.send(s.channel, p)
	}
}

// answer sends the outcome of a delivery from the client. Consecutive deliveries that are accepted
// in one loop iteration share a disposition frame.
func (s *amqpSession) answer(id uint32, settled bool, state codec.State) {
	a := &s.accepted
	if s.acceptedDue && id == a.Last+1 && id != 0 && settled == a.Settled && state == a.State {
		a.Last = id
		return
	}
	p := codec.Disposition{Receiver: true, First: id, Last: id, Settled: settled, State: state}
	if state.Outcome != codec.Accepted {
		s.send(new(p))
		return
	}
	s.flushAccepted()
	s.accepted, s.acceptedDue = p, true
	s.c.client.Loop().Soon(s.flushAccepted)
}

func (s *amqpSession) flushAccepted() {
	if s.acceptedDue {
		s.acceptedDue = false
		s.send(&s.accepted)
	}
}

func (s *amqpSession) flow(p *codec.Flow) {
	wasBlocked := s.blocked()
	// Frames that were still in transit when the client sent this flow count against its window.
	unseen := s.nextOutgoingID - p.NextIncomingID.N
	s.peerWindow = p.IncomingWindow - min(unseen, p.IncomingWindow)
	if p.Handle.Set {
		// An unknown handle is no error here: go-amqp may send a link's flow after its detach.
		if l := s.links[p.Handle.N]; l != nil && !l.released {
			l.role.flow(p)
		}
	} else if p.Echo {
		s.sendFlow(&codec.Flow{})
	}
	s.sendWaiting()
	if wasBlocked != s.blocked() {
		s.grantAll()
	}
}

// sendFlow adds the session's state to a flow frame, and queues it.
func (s *amqpSession) sendFlow(p *codec.Flow) {
	p.NextIncomingID, p.IncomingWindow = codec.Some(s.nextIncomingID), window
	p.NextOutgoingID, p.OutgoingWindow = s.nextOutgoingID, window
	s.send(p)
}

// blocked reports whether the client's window keeps further deliveries from being sent.
func (s *amqpSession) blocked() bool { return s.peerWindow == 0 || len(s.waiting) > 0 }

// grantAll updates the credit that the broker sees for each of the session's consumers.
func (s *amqpSession) grantAll() {
	for _, l := range s.links {
		if k, ok := l.role.(*consumer); ok {
			k.grant()
		}
	}
}

// transmit sets t.frames to the number of frames, starting at t.first, that fit the client's
// window, and updates the session's counters. The caller queues t.
func (s *amqpSession) transmit(t *transfer, d *delivery) {
	if t.first == 0 {
		t.id = s.nextDeliveryID
		s.nextDeliveryID++
		if !t.settled {
			d.id = t.id
			s.unsettled.Put(uint64(t.id), d)
		}
	}
	t.frames = int(min(int64(t.total()-t.first), int64(s.peerWindow)))
	s.nextOutgoingID += uint32(t.frames)
	s.peerWindow -= uint32(t.frames)
}

// sendWaiting sends the frames that have waited for the window, as far as it has opened.
func (s *amqpSession) sendWaiting() {
	for len(s.waiting) > 0 && (s.peerWindow > 0 || s.waiting[0].flow != nil) {
		w := s.waiting[0]
		if w.flow == nil && !s.sendPart(w.rest, w.delivery) {
			return
		}
		s.waiting[0], s.waiting = waitingFrames{}, s.waiting[1:]
		if w.flow != nil {
			s.sendFlow(w.flow)
		} else if w.rest.settled {
			w.delivery.forget()
		}
	}
}

// sendPart sends the next frames of a delivery that has waited for the window, and reports whether
// the delivery is complete. Each part is queued as a delivery of its own, so that it is treated
// like other queued deliveries when the connection ends. At worst, the broker then marks an unsent
// message as redelivered.
func (s *amqpSession) sendPart(rest *transfer, d *delivery) (complete bool) {
	s.transmit(rest, d)
	part := new(*rest)
	rest.first += rest.frames
	complete = rest.first == rest.total()
	// The message's size was counted when it was dispatched.
	of := &converter.Delivery{Consumer: d.Consumer, From: d.From, Message: &message.Message{ID: d.ID}}
	if complete && rest.settled {
		s.c.client.DeliverAndAck(part, of)
	} else {
		s.c.client.Deliver(part, of)
	}
	return complete
}

// dropWaiting gives back the deliveries of a consumer that the client has not received completely.
func (s *amqpSession) dropWaiting(k *consumer) {
	var back []*delivery
	wasBlocked := s.blocked()
	s.waiting = slices.DeleteFunc(s.waiting, func(w waitingFrames) bool {
		if w.to == k && w.delivery != nil {
			back = append(back, w.delivery)
		}
		return w.to == k
	})
	for _, d := range back {
		d.giveBack(false, nil)
	}
	if !s.ending {
		s.sendWaiting()
		if wasBlocked != s.blocked() {
			s.grantAll()
		}
	}
}
