package amqp

import (
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/front/amqp/codec"
	"hopwire/internal/front/amqp/mapping"
)

// role is the broker's part in a link: a *producer or a *consumer.
type role interface {
	// open creates the producer or consumer that the client's attach frame asks for.
	open(p *codec.Attach) error
	flow(p *codec.Flow)
	// close removes it from the broker. closed is the detach frame's flag: the client also wants a
	// durable subscription removed.
	close(closed bool)
}

// link is the common part of producers and consumers: the exchange of attach and detach frames.
//
//  1. The client's attach opens the role. Its result is answered with an attach.
//  2. A detach of either side, or the end of the session, releases the role.
//  3. The broker's detach follows the outcomes of the transfers that came before.
type link struct {
	s                  *amqpSession
	role               role
	name               string
	handle, peerHandle uint32
	answer             *codec.Attach       // the broker's attach frame; nil once it is sent
	dynamic            message.Destination // temporary destination that is deleted with the link
	creating           bool                // the broker has not confirmed that destination yet
	onCreated          func()              // may be set meanwhile
	pending            outstanding
	deliveryCount      uint32
	credit             uint32

	released                   bool
	failure                    error // reported in the broker's detach frame
	detachSent, detachReceived bool
}

func (s *amqpSession) attach(p *codec.Attach) error {
	c := s.c
	switch {
	case p.Handle >= maxLinks:
		return codec.Errorf(codec.FramingError, "handle %d exceeds the handle-max %d", p.Handle,
			maxLinks-1)
	case s.links[p.Handle] != nil:
		return codec.Errorf(codec.HandleInUse, "handle %d is in use by link %.80q", p.Handle,
			s.links[p.Handle].name)
	case len(p.Name) > maxName || !mapping.IsShort(p.Name):
		return codec.Errorf(codec.InvalidField, "a link's name must be UTF-8 of at most %d bytes",
			maxName)
	}
	handle, ok := s.handles.take()
	if c.links++; !ok || c.links > maxLinks {
		return codec.Errorf(codec.ResourceLimitExceeded, "a connection may have %d links, and a"+
			" session no more than its handle-max allows", maxLinks)
	}
	l := &link{s: s, name: p.Name, handle: handle, peerHandle: p.Handle,
		answer: &codec.Attach{Name: p.Name, Handle: handle, Receiver: !p.Receiver,
			SenderMode: p.SenderMode, SettleSecond: p.SettleSecond, Source: p.Source, Target: p.Target}}
	s.links[p.Handle] = l
	if p.Receiver {
		l.role = &consumer{link: l}
	} else {
		l.role = &producer{link: l}
	}
	if err := l.role.open(p); err != nil {
		l.fail(err)
	}
	return nil
}

// await returns a callback for the result of a broker command. The link's detach and its session's
// end wait until the callback has run.
func (l *link) await(then func(error)) func(*message.Throwable) {
	l.pending.count++
	l.s.pending.count++
	return func(err *message.Throwable) {
		then(asError(err))
		l.done()
	}
}

func (l *link) done() {
	l.pending.done()
	l.s.pending.done()
}

// opened answers the client's attach with the broker's result, and reports whether the link can be
// used now.
func (l *link) opened(err error) bool {
	if err != nil {
		l.fail(err)
		return false
	}
	if l.answer != nil {
		l.s.send(l.answer)
		l.answer = nil
	}
	return !l.released
}

// fail detaches the link with an error.
func (l *link) fail(err error) {
	if l.failure == nil {
		l.failure = err
		l.s.c.countDetach(err)
	}
	if !l.released {
		l.release(false)
		l.s.c.whenDoneOrTimeout(&l.pending, func() { l.sendDetach(true) })
	}
}

func (l *link) detachedByClient(p *codec.Detach) {
	l.s.withholdOversized(p.Error, l)
	l.detachReceived = true
	delete(l.s.links, l.peerHandle)
	l.s.c.links--
	l.freeHandle()
	if !l.released {
		l.release(p.Closed)
		l.s.c.whenDoneOrTimeout(&l.pending, func() { l.sendDetach(p.Closed) })
	}
}

func (l *link) release(closed bool) {
	if l.released {
		return
	}
	l.released = true
	l.role.close(closed)
	if !l.dynamic.IsZero() {
		// A temporary destination that still has consumers stays until the connection ends.
		client := l.s.c.client
		client.Execute(&message.DestinationInfo{Connection: client.ID, Destination: l.dynamic,
			Op: message.RemoveDestination}, l.await(func(error) {}))
	}
}

// sendDetach sends the detach frame. A link that was refused is first attached without a terminus.
func (l *link) sendDetach(closed bool) {
	if a := l.answer; a != nil {
		if a.Receiver {
			a.Target = nil
		} else {
			a.Source = nil
		}
		l.s.send(a)
		l.answer = nil
	}
	p := &codec.Detach{Handle: l.handle, Closed: closed}
	if l.failure != nil {
		p.Error = amqpError(l.failure)
	}
	l.s.send(p)
	l.detachSent = true
	l.freeHandle()
}

func (l *link) freeHandle() {
	if l.detachSent && l.detachReceived {
		l.s.handles.put(l.handle)
	}
}

// flowFrame returns the link's part of a flow frame.
func (l *link) flowFrame() *codec.Flow {
	return &codec.Flow{Handle: codec.Some(l.handle), DeliveryCount: codec.Some(l.deliveryCount),
		Credit: codec.Some(l.credit)}
}

// capabilities maps each kind of destination to the terminus capability that selects it.
var capabilities = [...]string{message.Queue: "queue", message.Topic: "topic",
	message.TempQueue: "temporary-queue", message.TempTopic: "temporary-topic"}

// resolve returns the destination of a terminus and the options in its address. For a dynamic
// terminus it creates a temporary destination. Otherwise the destination is zero if the terminus
// has no address.
func (l *link) resolve(t *codec.Terminus) (d message.Destination, options string, err error) {
	has := func(k message.Kind) bool { return slices.Contains(t.Capabilities, capabilities[k]) }
	switch {
	case t.Dynamic && (has(message.TempTopic) || has(message.Topic)):
		return l.createNode(t, message.TempTopic), "", nil
	case t.Dynamic:
		return l.createNode(t, message.TempQueue), "", nil
	case t.Address == "":
		return d, "", nil
	case !mapping.IsShort(t.Address):
		return d, "", codec.Errorf(codec.InvalidField, "the address %.80q is too long, or is not UTF-8",
			t.Address)
	}
	kind := message.Queue
	for k := message.TempTopic; k >= message.Queue; k-- {
		if has(k) {
			kind = k
		}
	}
	d, options = message.ParseDestination(t.Address, kind)
	return d, options, nil
}

// createNode creates a temporary destination, and describes it in the terminus.
func (l *link) createNode(t *codec.Terminus, kind message.Kind) message.Destination {
	l.creating = true
	d := l.s.c.client.CreateTemp(kind, l.await(func(err error) {
		l.creating = false
		if err != nil {
			l.fail(err)
		}
		if then := l.onCreated; then != nil {
			l.onCreated = nil
			then()
		}
	}))
	properties := codec.BeginMap(nil)
	properties.Symbol("lifetime-policy")
	policy := codec.BeginComposite(properties.Next(), codec.DeleteOnClose)
	properties.Set(policy.End())
	*t = codec.Terminus{Kind: t.Kind, Address: d.String(), Dynamic: true, Filters: t.Filters,
		NodeProperties: properties.End(), Capabilities: []string{capabilities[kind]}}
	l.dynamic = d
	return d
}
