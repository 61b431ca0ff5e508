package session

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// handover forwards a client's durable subscription on the local broker to its successor on the
// peer, where the subscriber has now connected (followDurable). It is not demand, so it is not in
// the table.
type handover struct {
	*demandSub // of the current attempt; nil between attempts
	session    *Session
	subscriber *message.ConsumerInfo
	successor  int64
	connected  bool          // the subscriber is still connected to the peer
	again      time.Duration // earliest time of the next attempt
}

// handovers are those of one session, oldest first.
type handovers []*handover

// checkHandover starts a handover if the advertised consumer has left a durable subscription behind
// on this broker.
func (s *Session) checkHandover(c *message.ConsumerInfo, advisory *message.Message) {
	if c.SubscriptionName == "" || s.hello.HopwireLevel == 0 || len(s.table.OfConsumer(c.ID)) == 0 {
		return
	}
	v, _ := advisory.Property(network.SuccessorProperty)
	successor, _ := v.(int64)
	if there, _ := s.group.local.LeftBehind(c); !there || successor == 0 ||
		slices.ContainsFunc(s.durables.handovers, func(h *handover) bool {
			return h.connected && h.subscriber.ID == c.ID
		}) {
		return
	}
	h := &handover{session: s, subscriber: c, successor: successor, connected: true}
	s.durables.handovers = append(s.durables.handovers, h)
	h.try()
}

// cancel prevents new attempts for a subscriber that has left the peer.
func (all handovers) cancel(id message.ConsumerID) {
	for _, h := range all {
		h.connected = h.connected && h.subscriber.ID != id
	}
}

func (all handovers) closeAll() {
	for _, h := range all {
		h.Closed("")
	}
}

func (h *handover) try() {
	s := h.session
	c, now := h.subscriber, s.group.env.Mono()
	there, free := s.group.local.LeftBehind(c)
	h.connected = h.connected && there
	if !h.connected || !free || now < h.again || s.phase != Running || s.stopping {
		return
	}
	s.lastConsumer++
	h.demandSub = &demandSub{session: s, handover: h,
		Demand: demand.Demand{Dest: c.Destination, State: demand.Active},
		id:     message.ConsumerID{Connection: s.localConn, Session: 1, Value: s.lastConsumer},
		window: min(initialWindow, int(s.opts.PrefetchSize))}
	// Other bridges must still see the original subscriber, so that the messages they hold for it come
	// here.
	info := &message.ConsumerInfo{ID: h.id, Destination: c.Destination, ClientID: c.ClientID,
		SubscriptionName: c.SubscriptionName, Selector: c.Selector, PrefetchSize: s.opts.PrefetchSize}
	if err := s.group.local.Subscribe(&network.Subscription{Info: info, Peer: s.peer.ID, Filter: h,
		Sink: h, Hopwire: true, As: s.principal, Successor: h.successor}); err != nil {
		s.demandRefused(c.Destination, err)
		h.demandSub, h.again = nil, now+maxRetryDelay
	}
}

// poll starts the handovers that had to wait and ends those that are complete.
func (all *handovers) poll() {
	*all = slices.DeleteFunc(*all, func(h *handover) bool {
		return h.demandSub == nil && !h.connected
	})
	for _, h := range *all {
		if h.demandSub == nil {
			h.try()
			continue
		}
		h.session.group.local.Ready(h.id)
		h.session.group.local.EndHandover(h.id)
	}
}

// Decide implements network.Filter. Path and TTL are ignored, because the message goes no further
// than the peer.
func (h *handover) Decide(c network.Candidate) message.Decision {
	if r := (carrier{h.session}).Refuses(c.Message()); r != "" {
		return message.Refused(r)
	}
	return message.Decision{}
}

// Closed implements network.Closer and ends the attempt. Unconfirmed messages stay on this broker.
func (h *handover) Closed(string) {
	if d := h.demandSub; d != nil {
		d.session.flush()
		d.session.group.local.Unsubscribe(d.id)
		d.State, h.demandSub = demand.Gone, nil
	}
}

// onHandoverRefused ends an attempt in which the peer refused a message.
func (s *Session) onHandoverRefused(d *demandSub, x *message.Throwable) {
	if d.State == demand.Gone {
		return
	}
	d.handover.Closed("")
	d.handover.again = s.group.env.Mono() + maxRetryDelay
	s.report(Event{Kind: ForwardRefused, Destination: d.Dest, Reason: reasonOf(x), Text: x.Error()})
}

// carrier is the network.Carrier of a session. It serves the handovers of MQTT sessions, which the
// local broker starts itself, and which may pass through it.
type carrier struct{ *Session }

// maxCarried is the number of unanswered requests at which Carry refuses, because a peer's
// messages could fill the memory.
const maxCarried = 1 << 18

// Refuses implements network.Carrier.
func (s carrier) Refuses(m *message.Message) message.Reason {
	return cmp.Or(s.table.Rules.Refuses(m.Destination), s.cannotCarry(m))
}

// Carry implements network.Carrier.
func (s carrier) Carry(m *message.Message, done func(error)) {
	if s.stopping || len(s.requests) >= maxCarried {
		s.fail(done)
		return
	}
	s.sendRequest(m, m.RedeliveryCounter, request{
		answered: func(refusal *message.Throwable) {
			if refusal != nil {
				done(refusal)
			} else {
				done(nil)
			}
		},
		abandoned: func() { s.fail(done) },
	})
}

func (s carrier) fail(done func(error)) {
	s.group.env.Soon(func() {
		done(message.Errorf(message.Unavailable, "the bridge to %s is down or busy", s.peer.Name))
	})
}
