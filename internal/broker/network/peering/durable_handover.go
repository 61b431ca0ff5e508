package peering

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/broker/network/sessions"
	"hopwire/internal/broker/network/topicroutes"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// A durable subscription whose subscriber has connected to another broker is handed over: its
// messages are forwarded to the subscription there, its successor. For a while both receive new
// messages, so the successor records them to drop duplicates (audit.Succession). A subscription
// that is being handed over is never a successor itself. Otherwise each of two subscriptions could
// leave a message to the other.
//
// Package sessions starts the handovers. A successor may be several hops away, or on the same
// broker. A broker on the way stores nothing, and passes the successor's answer back.

// The limits on what one handover may have in flight.
const (
	handoverMessages = 256
	handoverBytes    = 1 << 20
)

// handoverSuffix ends the connection id of a handover's subscription.
const handoverSuffix = "<handover"

func withTargetConsumer(m *message.Message, to message.ConsumerID) *message.Message {
	extra := m.Extras()
	m, extra.TargetConsumer = m.Clone(), to
	m.SetExtra(extra)
	return m
}

// receiveHandover takes a message that a peer hands over, or passes it on.
func (p *Peering) receiveHandover(topic *dest.Destination, send *ingress.Send) {
	m, to := send.Message, send.Message.Extra.TargetConsumer
	if path := network.Targets(m); len(path) > 0 {
		via := p.devices
		if !via.IsNeighbour(send.Peer.ID) || !via.IsNeighbour(path[0]) {
			via = p.clients
		}
		if !via.IsNeighbour(send.Peer.ID) {
			send.Refuse(via.NotCarried(path[0], message.NotTarget)) // the link is outside the scope
		} else if err := via.Carry(path, m.Clone(), send.Answer); err != nil {
			send.Refuse(err)
		}
		return
	}
	var h *dest.Binding
	if d := p.dests.ByID(store.DestID(to.Value)); d != nil && d.Durable != nil {
		h = d.Durable.BindingOf(topic)
	}
	switch {
	case h == nil || h.Sub.Successor == nil || h.Sub.Successor.Key != to.Session ||
		topic.Name != send.Name:
		send.Refuse(message.Errorf(message.NotFound, "the durable subscriber has left %s", p.rt.Name))
	case h.Sub.Denies(m) == message.AccessDenied: // refused, not dropped: the sender may deliver it
		send.Refuse(message.Errorf(message.Denied, "the subscriber may not read %s on %s", topic.Name,
			p.rt.Name))
	case p.admits(h.Sub, m):
		m = withTargetConsumer(h.Sub.Marked(m), message.ConsumerID{})
		p.ingress.Stamp(m, true)
		h.Put(m, send)
		send.ConfirmWhenSafe()
	default:
		p.journal.WhenAllDurable(func() { send.Answer(nil) })
	}
}

// admits reports whether a durable subscription wants a message that is handed over to it, and has
// not received it before. An MQTT will that a newer connection has made stale is dropped.
func (p *Peering) admits(s *dest.Durable, m *message.Message) bool {
	why := s.Refuses(m)
	if why == "" && p.devices.IsStaleWill(m) {
		why = message.Followed
	}
	if why == "" && !s.AdmitHandedOver(m) {
		why = message.DuplicateMessage
	}
	if why != "" {
		s.Dest.Reasons[why]++
	}
	return why == ""
}

// HandOver implements sessions.Handovers.
func (p *Peering) HandOver(from *dest.Durable, via *roaming.Network, path []message.BrokerID,
	id store.DestID, key int64, wasRefused bool, settled func(seq uint64, err error),
) (sessions.Handover, error) {
	if from.HandingOver() {
		from.Bridge.Close("its subscriber has moved")
	}
	if err := from.CheckFree(); err != nil {
		return nil, err
	}
	if !via.Forwards(path[0]) {
		path = p.forwardPath(path)
	}
	topic := from.Dest.Name
	if wasRefused || !via.Forwards(path[0]) {
		if other := p.pathForTopic(via, path, topic); other != nil {
			path = other
		}
	}
	p.handovers++
	h := &remoteHandover{p: p, via: via, topic: topic, path: path, settled: settled,
		inFlight: map[string]int{},
		detours:  map[string]*detour{}, found: map[string][]message.BrokerID{},
		id: message.ConsumerID{Connection: p.rt.ConnectionID() + handoverSuffix, Value: p.handovers},
		to: message.ConsumerID{Connection: ingress.SuccessorConnection, Session: key, Value: int64(id)}}
	// Keep advertising the subscriber, so that peers still forward the messages that they hold for it.
	info := &message.ConsumerInfo{ID: h.id, Destination: topic, ClientID: from.Key.ClientID,
		SubscriptionName: from.Key.Name, PrefetchSize: handoverMessages}
	return h, p.Subscribe(&network.Subscription{Info: info, Peer: path[0], Filter: h, Sink: h,
		Hopwire: true, Successor: h.to.Value})
}

// forwardPath returns the shortest path on which bridges forward to the last broker of path, or
// path itself if none is known. The request for the handover may have travelled against the
// direction of a one-way bridge.
func (p *Peering) forwardPath(path []message.BrokerID) []message.BrokerID {
	isForTopic := func(s *network.Subscription) bool { return s.Info.Destination.IsTopic() }
	if best := p.advertisedPath(path[len(path)-1], isForTopic); best != nil {
		return best
	}
	return path
}

// pathForTopic returns the shortest path on which bridges forward a topic to the last broker of
// path, or nil if none is known. The request for the handover takes the fastest path, and a
// connector on that path may exclude the topic.
func (p *Peering) pathForTopic(via *roaming.Network, path []message.BrokerID,
	topic message.Destination) []message.BrokerID {
	return p.advertisedPath(path[len(path)-1], func(s *network.Subscription) bool {
		return s.Info.Destination == topic && via.Carries(s.Peer, topic)
	})
}

// advertisedPath returns the shortest path to a broker among those of the selected network
// subscriptions, or nil.
func (p *Peering) advertisedPath(to message.BrokerID,
	selects func(*network.Subscription) bool) []message.BrokerID {
	var best []message.BrokerID
	for _, n := range p.subs.byID {
		known := n.sub.Info.BrokerPath
		if n.sub.ConsumersBroker() != to || !selects(n.sub) {
			continue
		}
		// The order of the map must not matter.
		isBetter := cmp.Or(len(known)-len(best), slices.Compare(known, best)) < 0
		if len(known) > 0 && (best == nil || isBetter) {
			best = known
		}
	}
	best = slices.Clone(best)
	slices.Reverse(best)
	return best
}

// remoteHandover is the network.Filter and network.Sink of HandOver.
type remoteHandover struct {
	p       *Peering
	via     *roaming.Network
	id, to  message.ConsumerID
	topic   message.Destination // of the subscription; it may be a pattern
	path    []message.BrokerID
	settled func(seq uint64, err error)
	bytes   int64 // the size of the messages in flight
	// hasRefused means that no open link has carried one of the messages.
	hasRefused bool

	inFlight map[string]int     // counts the messages in flight, by the name of their topic
	detours  map[string]*detour // by the name of the topic
	turns    []*detour          // the detours that await a search, in the order of their turns
	// found has the paths that the next step begins to use, by the name of the topic.
	found      map[string][]message.BrokerID
	stepTimer  loop.Timer
	roundTimer loop.Timer
	roundPause time.Duration
}

// Stop implements sessions.Handover.
func (h *remoteHandover) Stop() {
	h.stopSearches()
	h.settled = func(uint64, error) {}
	if h.hasRefused {
		lists.Remove(&h.p.refusing, h)
	}
	h.p.Unsubscribe(h.id)
}

// Closed implements network.Closer.
func (h *remoteHandover) Closed(why string) {
	h.p.rt.Soon(func() { h.settled(0, message.Errorf(message.Unavailable, "%s", why)) })
}

func (*remoteHandover) Gate(time.Duration) message.Decision { return message.Decision{} }

func (*remoteHandover) Took(message.Destination, network.Replay, time.Duration) {}

func (h *remoteHandover) Decide(c network.Candidate) message.Decision {
	m := c.Message()
	path, why := h.pathOf(m.Destination)
	if path == nil {
		return message.Refused(why)
	}
	why = h.via.Refuses(path[0], m)
	if why == "" {
		return message.Decision{}
	}
	h.noteRefusal()
	if roaming.ConcernsTopic(why) {
		h.avoid(m.Destination, path, why)
	}
	return message.Refused(why)
}

func (h *remoteHandover) Deliver(x network.Delivery) (more bool) {
	p, m, size := h.p, withTargetConsumer(x.Message, h.to), x.Message.Size()
	m.RedeliveryCounter = x.Redelivery
	topic := m.Destination
	path, _ := h.pathOf(topic) // Decide has just found one
	h.bytes += size
	h.inFlight[topic.Name]++
	done := func(err error) {
		if !p.Subscribed(h.id) {
			return
		}
		h.bytes -= size
		if why := h.whyToAvoid(topic, path, err); why != "" {
			h.avoid(topic, path, why)
			p.Settle(h.id, []message.EntryRef{x.Ref}, network.Returned)
			h.landed(topic)
			return
		}
		if err == nil {
			p.Settle(h.id, []message.EntryRef{x.Ref}, network.Acked)
		}
		h.landed(topic)
		h.settled(x.Ref.Seq, err)
	}
	err := h.via.Carry(path, m, done)
	if err != nil {
		p.rt.Soon(func() { done(err) }) // the queue is still dispatching
	}
	return err == nil && h.bytes < handoverBytes
}

// HandOverLocally implements sessions.Handovers.
func (p *Peering) HandOverLocally(from, to *dest.Durable, emptied func()) {
	h := &localHandover{p: p, from: from, to: to, emptied: emptied}
	h.Begin(p.journal, from, h)
}

// localHandover moves the messages of a durable subscription to another one on this broker.
type localHandover struct {
	topicroutes.Pacer
	p       *Peering
	from    *dest.Durable
	to      *dest.Durable
	emptied func()
}

// DecideEntry implements queue.Subscriber.
func (*localHandover) DecideEntry(*queue.Entry, time.Duration) message.Decision {
	return message.Decision{}
}

// Take implements queue.Subscriber.
func (h *localHandover) Take(e *queue.Entry) bool {
	j, m := h.p.journal, h.from.Dest.WithFailureMark(e)
	group := j.Begin()
	var moved *queue.Entry
	to := h.to.BindingOf(h.p.dests.Get(m.Destination))
	if to != nil && !h.to.Dest.Gone && h.p.admits(h.to, m) {
		waiter, _ := e.Arrival.(journal.Waiter)
		h.from.MarkIfInGap(e)
		moved = to.Put(withRedelivery(m, e.RedeliveryCount()), waiter)
	}
	h.from.Dest.Consume(e)
	if h.from.Size() == 0 {
		h.emptied()
	}
	more := h.Moved(m)
	j.End(group)
	if moved != nil && moved.Stored && !moved.DeliverWhenDurable {
		h.deliverAfterWrite(moved)
	}
	return more
}

// deliverAfterWrite keeps an entry from the subscriber until its move is durable. An earlier crash
// restores the old entry, which has no record of a delivery. The call must be outside of the move's
// write group, so that the wait also ends if the disk has no space for that group.
func (h *localHandover) deliverAfterWrite(moved *queue.Entry) {
	moved.DeliverWhenDurable = true
	h.p.journal.WhenDurable(func() {
		if !moved.Durable { // the disk is full, and only consuming frees space
			moved.DeliverWhenDurable = false
			h.to.Dest.Queue.ResumeDispatch()
		}
	})
}

func withRedelivery(m *message.Message, count int32) *message.Message {
	if count != m.RedeliveryCounter {
		m = m.Clone()
		m.RedeliveryCounter = count
	}
	return m
}
