package sim

import (
	"errors"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// AckMode is how an application acknowledges.
type AckMode uint8

// The acknowledgement modes.
const (
	Auto       AckMode = iota // each message, after it is handled
	ClientAck                 // Batch messages with one acknowledgement
	Individual                // each message by an individual acknowledgement
	Transacted                // Batch messages per transaction
	Manual                    // when Consumer.Ack is called
	OnDelivery                // each message as it arrives, as with STOMP's ack:auto
)

// ConsumerSpec describes a consumer.
type ConsumerSpec struct {
	From        message.Destination
	Prefetch    int  // default 1000; negative means no prefetch, so it pulls
	Credit      bool // it has link credit instead of a prefetch, and none until Consumer.Grant
	Selector    string
	Mode        AckMode
	Batch       int           // for ClientAck and Transacted; default 1
	Work        time.Duration // the time to handle one message
	Exclusive   bool
	Retroactive bool
	Priority    int8
	Durable     string // name of its durable subscription
	// RejectsMarked makes it act as ActiveMQ's client does in a transacted session with
	// maximumRedeliveries=0; see ExceedsNoRedeliveries.
	RejectsMarked bool
	// RejectsFlagged makes it reject every message with the redelivered flag, even an exempt one.
	RejectsFlagged bool
	// Shared makes the consumer a member of a shared subscription of JMS.
	Shared network.JMSSubscription
	// Refused, if not nil, is called if the broker refuses the consumer.
	Refused func(error)
	// Poll, if positive, makes a consumer that pulls, or that has link credit, ask for a message
	// without waiting. When it finds none, it asks again after this time.
	Poll time.Duration
	// Handle, if not nil, is called for each message that the application receives.
	Handle func(*message.Message)
	// Once, if not nil, makes the consumer close when it has acknowledged or committed one message.
	// It is called afterwards.
	Once func()
}

// Consumer is an application's consumer.
type Consumer struct {
	c      *Client
	id     message.ConsumerID
	spec   ConsumerSpec
	buffer []*message.MessageDispatch // prefetched and not yet handled
	busy   bool
	closed bool
	open   []*Delivery // handled and not yet acknowledged
	last   int64       // broker sequence of the last message handled
	Got    int         // messages handled
	browse func(*message.Message)
	tail   *Tail
	visit  *Visit // nil unless it is a durable subscriber
}

// Consume opens a consumer.
func (c *Client) Consume(spec ConsumerSpec) *Consumer {
	if c.node == nil {
		return &Consumer{c: c, closed: true}
	}
	if spec.Prefetch == 0 && !spec.Credit {
		spec.Prefetch = 1000
	}
	spec.Batch = max(1, spec.Batch)
	c.numbers++
	return c.consumeAs(message.ConsumerID{Connection: c.id, Session: 1, Value: c.numbers}, spec)
}

// Resume reopens the consumer under its old id, after its client has reconnected.
func (s *Consumer) Resume() *Consumer { return s.c.consumeAs(s.id, s.spec) }

func (c *Client) consumeAs(id message.ConsumerID, spec ConsumerSpec) *Consumer {
	s := &Consumer{c: c, spec: spec, last: message.LastDeliveredUnset, id: id}
	if spec.Durable != "" {
		key := network.DurableKey{ClientID: c.clientID(), Name: spec.Durable}
		s.visit = c.w.ledger.visit(key, c.node)
	}
	c.consumers[s.id] = s
	c.order = append(c.order, s)
	if all := c.w.consumers; len(all) == cap(all) { // seldom, so that a consumer costs little
		all = slices.DeleteFunc(all, (*Consumer).Closed)
		c.w.consumers = slices.Grow(all, len(all))
	}
	c.w.consumers = append(c.w.consumers, s)
	c.w.ledger.request(spec.From)
	s.sendInfo(&message.ConsumerInfo{ID: s.id, Destination: spec.From, Selector: spec.Selector,
		PrefetchSize: int32(max(0, spec.Prefetch)), Exclusive: spec.Exclusive, Priority: spec.Priority,
		Retroactive: spec.Retroactive, SubscriptionName: spec.Durable, DispatchAsync: true,
		AckedOnDelivery: spec.Mode == OnDelivery})
	c.w.trace("%s: consumes %s at %s", c.name, spec.From, c.node.cfg.Name)
	if s.asksForEach() {
		s.pull()
	} else if spec.Credit {
		s.Grant(0, false)
	}
	return s
}

func (s *Consumer) sendInfo(info *message.ConsumerInfo) {
	var cmd message.Command = info
	if id := s.spec.Shared; id != "" {
		info.SubscriptionName = id.GroupName(info.Destination, info.Selector)
		cmd = message.SharedConsumerInfo{ConsumerInfo: info}
	}
	if s.spec.Refused == nil {
		s.c.send(cmd)
		return
	}
	w := s.c.w
	o := Opening{Node: s.c.node, From: s.spec.From, Client: s.c.clientID(), Durable: s.spec.Durable,
		Asked: w.now}
	s.c.request(cmd, func(err error) {
		if err == nil {
			o.Confirmed = w.now
			w.ledger.openings = append(w.ledger.openings, o)
		}
		if _, refused := errors.AsType[*message.Throwable](err); refused {
			s.spec.Refused(err)
		}
	})
}

// asksForEach reports whether the consumer requests each message by itself.
func (s *Consumer) asksForEach() bool { return s.spec.Prefetch < 0 || s.spec.Poll > 0 }

func (s *Consumer) pull() {
	switch {
	case s.closed:
	case s.spec.Poll == 0:
		s.c.send(&message.MessagePull{Consumer: s.id, Destination: s.spec.From})
	case s.spec.Credit:
		s.Grant(1, true)
	default:
		s.c.send(&message.MessagePull{Consumer: s.id, Destination: s.spec.From, Timeout: -1})
	}
}

func (s *Consumer) onDispatch(d *message.MessageDispatch) {
	if s.tail != nil {
		s.tail.onDispatch(d)
		return
	}
	if s.browse != nil {
		s.browse(d.Message)
		return
	}
	if d.Message == nil {
		if s.spec.Poll > 0 {
			s.c.w.After(s.spec.Poll, s.pull)
		}
		return
	}
	s.buffer = append(s.buffer, d)
	s.work()
}

// work handles the prefetched messages one at a time.
func (s *Consumer) work() {
	for !s.busy && !s.closed && !s.isDone() && len(s.buffer) > 0 {
		d := s.buffer[0]
		s.buffer = s.buffer[1:]
		if s.spec.Work == 0 || s.spec.Mode == OnDelivery {
			s.handle(d)
			continue
		}
		s.busy = true
		s.c.w.After(s.spec.Work, func() {
			s.busy = false
			if !s.closed {
				s.handle(d)
				s.work()
			}
		})
	}
}

// reject sends the poison acknowledgement of a message that the application has not seen.
func (s *Consumer) reject(d *message.MessageDispatch) {
	s.c.w.trace("%s: rejects %s %s redelivery=%d", s.c.name, d.Destination, d.Message.ID,
		d.RedeliveryCounter)
	s.c.send(PoisonAck(d))
	if s.asksForEach() {
		s.pull()
	}
}

// ExceedsNoRedeliveries reports whether ActiveMQ's client with maximumRedeliveries=0 sends a
// message to the dead letter queue unseen. It spares a message that has a redeliveryDelay.
func ExceedsNoRedeliveries(d *message.MessageDispatch) bool {
	if d.RedeliveryCounter == 0 {
		return false
	}
	_, isExempt := d.Message.Property(message.RedeliveryDelay)
	return !isExempt
}

// PoisonAck returns the acknowledgement with which ActiveMQ's client rejects a message that has
// been redelivered too often.
func PoisonAck(d *message.MessageDispatch) *message.MessageAck {
	cause := &message.Throwable{Class: "java.lang.Throwable", Message: "exceeds the redelivery policy"}
	return &message.MessageAck{Consumer: d.Consumer, Destination: d.Destination,
		Type: message.PoisonAck, First: d.Message.ID, Last: d.Message.ID, HasFirst: true, HasLast: true,
		Count: 1, PoisonCause: cause}
}

func (s *Consumer) handle(d *message.MessageDispatch) {
	isUnwanted := s.spec.RejectsFlagged && d.RedeliveryCounter > 0
	if isUnwanted || (s.spec.RejectsMarked && ExceedsNoRedeliveries(d)) {
		s.reject(d)
		return
	}
	s.Got++
	s.last = d.Message.BrokerSequence
	x := s.c.w.ledger.delivered(d, s)
	if s.spec.Handle != nil {
		m := d.Message
		if m.RedeliveryCounter != d.RedeliveryCounter { // a client sees the count of the dispatch
			m = m.Clone()
			m.RedeliveryCounter = d.RedeliveryCounter
		}
		s.spec.Handle(m)
	}
	if s.spec.Mode == ClientAck && s.holds(x.History) {
		s.Ack(len(s.open)) // an acknowledgement range cannot contain one id twice
	}
	s.open = append(s.open, x)
	switch s.spec.Mode {
	case Manual:
	case Transacted:
		s.ackInTransaction(x)
	case Auto, Individual, OnDelivery:
		s.Ack(1)
	case ClientAck:
		if len(s.open) >= s.spec.Batch {
			s.Ack(len(s.open))
		}
	}
	if s.spec.Mode != Transacted {
		s.closeIfDone()
	}
	if s.asksForEach() && !s.closed && !s.isDone() {
		s.pull()
	}
}

// isDone reports whether a consumer for one message has had it.
func (s *Consumer) isDone() bool { return s.spec.Once != nil && s.Got > 0 }

func (s *Consumer) closeIfDone() {
	if s.isDone() && !s.closed {
		s.Close()
		s.spec.Once()
	}
}

// Client returns the consumer's application.
func (s *Consumer) Client() *Client { return s.c }

// Free reports whether the consumer has no message and waits for one.
func (s *Consumer) Free() bool {
	return !s.closed && !s.busy && !s.isDone() && len(s.buffer)+len(s.open) == 0
}

// Reserved returns the number of messages that the consumer has and will handle. A consumer for one
// message will not handle the rest of its prefetch.
func (s *Consumer) Reserved() (n int) {
	if s.busy {
		n++
	}
	if s.spec.Once == nil {
		n += len(s.buffer)
	}
	return n
}

// Consumers returns the open consumers of all applications, oldest first.
func (w *World) Consumers() []*Consumer {
	return slices.DeleteFunc(slices.Clone(w.consumers), (*Consumer).Closed)
}

// IsConnected reports whether an application with a fixed client id has a consumer and a sound
// connection to a broker.
func (w *World) IsConnected(clientID string, n *Node) bool {
	return slices.ContainsFunc(w.consumers, func(s *Consumer) bool {
		return !s.closed && s.c.fixedID == clientID && s.c.node == n && !s.c.end.gone()
	})
}

func (s *Consumer) holds(h *History) bool {
	return slices.ContainsFunc(s.open, func(d *Delivery) bool { return d.History == h })
}

// Ack acknowledges the oldest n handled and unacknowledged messages.
func (s *Consumer) Ack(n int) {
	n = min(n, len(s.open))
	if s.closed || n == 0 {
		return
	}
	acks := s.open[:n:n]
	s.open = s.open[n:]
	a := s.ackOf(acks)
	if s.spec.Mode == Individual {
		a.Type = message.IndividualAck
	}
	id := s.c.send(a)
	s.c.end.onExecuted[id] = func(p *process) {
		for _, d := range acks {
			s.c.w.ledger.acked(d, p)
		}
	}
}

func (s *Consumer) ackOf(acks []*Delivery) *message.MessageAck {
	first, last := acks[0], acks[len(acks)-1]
	return &message.MessageAck{Consumer: s.id, Destination: last.History.Dest,
		Type: message.StandardAck, First: first.History.ID, Last: last.History.ID, HasFirst: true,
		HasLast: true, Count: int32(len(acks))}
}

// ackInTransaction acknowledges in the client's transaction, and commits when the batch is full.
func (s *Consumer) ackInTransaction(x *Delivery) {
	c := s.c
	c.Begin()
	s.open = nil
	s.enlist(x)
	if len(c.tx.Acks) >= s.spec.Batch {
		c.Commit(func(error) { s.closeIfDone() })
	}
}

// enlist acknowledges one message in the client's open transaction.
func (s *Consumer) enlist(x *Delivery) {
	tx := s.c.tx
	tx.Acks = append(tx.Acks, x)
	a := s.ackOf([]*Delivery{x})
	a.Transaction = tx.id
	s.c.send(a)
}

// Close closes the consumer. Prefetched messages return to the broker.
func (s *Consumer) Close() {
	if s.closed {
		return
	}
	s.closed = true
	c := s.c
	if s.spec.Mode == Transacted && c.tx != nil {
		c.Commit(func(error) {})
	}
	c.w.trace("%s: closes its consumer of %s at %s", c.name, s.spec.From, c.node.cfg.Name)
	delete(c.consumers, s.id)
	// A copy, because callers close consumers while they range over the list.
	c.order = slices.DeleteFunc(slices.Clone(c.order), func(o *Consumer) bool { return o == s })
	if s.spec.Mode == Transacted && c.w.txManager != nil {
		s.last = message.LastDeliveredUnknown // it does not handle the messages of a failed branch again
	}
	c.send(&message.RemoveInfo{Object: s.id, LastDelivered: s.last})
}

// Destination returns what the consumer has subscribed to.
func (s *Consumer) Destination() message.Destination { return s.spec.From }

// Closed reports whether the consumer or its connection is closed.
func (s *Consumer) Closed() bool { return s.closed }

// Stall stops the handling of messages. The consumer keeps its prefetched messages until it is
// closed.
func (s *Consumer) Stall() { s.busy = true }

// Browse calls f for each message of a queue, and then with nil.
func (c *Client) Browse(d message.Destination, f func(*message.Message)) {
	s := &Consumer{c: c, spec: ConsumerSpec{From: d}, browse: f}
	c.numbers++
	s.id = message.ConsumerID{Connection: c.id, Session: 1, Value: c.numbers}
	c.consumers[s.id] = s
	c.order = append(c.order, s)
	c.send(&message.ConsumerInfo{ID: s.id, Destination: d, Browser: true, PrefetchSize: 500})
}

// Grant lets a consumer with ConsumerSpec.Credit receive n more messages, in place of the credit
// that it had. With drain, the broker withdraws what it cannot use at once.
func (s *Consumer) Grant(n int, drain bool) {
	if !s.closed {
		s.c.send(&message.ConsumerCredit{Consumer: s.id, Limit: int64(s.Got + len(s.buffer) + n),
			Drain: drain})
	}
}

// Release gives back the oldest queue message that is handled and not acknowledged. failed counts
// its delivery as an attempt.
func (s *Consumer) Release(failed bool) {
	if s.closed || len(s.open) == 0 {
		return
	}
	h := s.open[0].History
	s.open = s.open[1:]
	s.c.send(&message.MessageRelease{Consumer: s.id, Destination: h.Dest, ID: h.ID, Failed: failed})
}
