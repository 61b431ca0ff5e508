package sessions

import (
	"errors"
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// A new subscription asks each older namesake that has no consumer for a copy of its backlog. It
// asks again at each claim of that namesake, until it has stored that the copy is complete
// (subscriber_copy_request.go). The older subscription keeps its messages, so the copies have the
// redelivered flag.
//
// Only messages from before the original subscription's broker heard of the new subscription are
// copied. Later messages reach the new subscription directly. A message that must be copied may
// still be crossing the network when the copy is requested:
//
//   - If the message then arrives at the new subscription's broker, the new subscription takes it,
//     although the message was published before that subscription began.
//   - The message may have passed that broker already, or take another route. Then it reaches only
//     the original subscription. So the copy is repeated in rounds, until two echoes in a row find
//     no such message (subscriber_copy_end.go).

const (
	// roundPause is the time between two looks for messages that have arrived late.
	roundPause = time.Second
	// copyMargin allows for a producer whose clock is ahead, and for brokers that hear of the new
	// subscription later than the older broker does. It is also the time between the two echoes.
	copyMargin = producerLead
)

// copyRequest asks for a copy of a backlog.
type copyRequest struct {
	Began roaming.ConnectTime `json:"began"` // of the new subscription
	To    successor           `json:"to"`
	// Peers, if a TTL applies, are the brokers whose messages reach the new subscription in one hop.
	Peers []message.BrokerID `json:"peers,omitempty"`
	// Arrived has the messages that the copy leaves out (audit.Succession.Arrived). A request with
	// Arrived is answered with CopiedSoFar.
	Arrived [][2][]byte `json:"arrived,omitempty"`
}

// backlogCopy is the state of the copy for one newer namesake.
type backlogCopy struct {
	s      *subscriber
	broker message.BrokerID    // of the namesake
	began  roaming.ConnectTime // of the namesake
	to     roaming.Route
	until  int64 // messages from before this time are copied, in ms since the epoch
	// isNeedless means that the namesake has had the whole copy.
	isNeedless bool

	request *copyRequest // nil unless the copy is running
	// hasCaughtUp means that the first round for the request has ended.
	hasCaughtUp bool
	from        *dest.Durable
	// into is the namesake's durable subscription, which has confirmed the messages before position.
	into     store.DestID
	position roaming.CopyPosition
	hasSent  bool // since the position was stored
	copier   roaming.Copier
	timer    loop.Timer
	echoAt   time.Duration // when the next echo is due; monotonic
	echoes   int           // the complete echoes in a row
	retry    time.Duration // the pause after the next failure
}

// onCopyMessage handles a session message with Copy, CopiedSoFar or Copied.
func (t *Subscribers) onCopyMessage(m *sessionMessage, from roaming.Route) {
	s := asSubscriber(t.byClientID[m.ClientID])
	if s == nil || s.header.Failover == nil || s.header.left() || t.rt.Stopping() ||
		t.sessionFor(m.ClientID, s.header.Login, from) == nil {
		return
	}
	switch r := s.header.Failover; {
	case m.Copied != nil:
		if m.Copied.For == r.Began && r.noteCopied(m.Copied.Began) {
			s.save()
		}
		s.endTurn(from.Broker())
	case m.CopiedSoFar:
		s.endTurn(from.Broker())
	// The requester has learned the login from a matching claim.
	case m.Login == s.header.Login:
		s.copyFor(m.Copy.Began, from).onRequest(m.Copy, from)
	}
}

// copyEnd says that the subscription that began at For needs no more from the one of Began.
type copyEnd struct {
	Began roaming.ConnectTime `json:"began"`
	For   roaming.ConnectTime `json:"for"`
}

// copyFor returns the copy for a newer namesake. The first call says when that was first heard of.
func (s *subscriber) copyFor(began roaming.ConnectTime, at roaming.Route) *backlogCopy {
	n := &s.namesakes
	if n.newer == nil {
		n.newer = map[message.BrokerID]*backlogCopy{}
	}
	c := n.newer[at.Broker()]
	if c != nil && c.began == began {
		return c
	}
	if c != nil { // that broker has replaced its subscription
		c.stop()
	}
	c = &backlogCopy{s: s, broker: at.Broker(), began: began,
		until: s.t.rt.Wall() + copyMargin.Milliseconds(), retry: firstSearch}
	c.restoreProgress()
	n.newer[at.Broker()] = c
	return c
}

// offerCopies tells the newer namesakes that the subscription has no consumer any more.
func (s *subscriber) offerCopies() {
	for _, broker := range slices.Sorted(maps.Keys(s.namesakes.newer)) {
		if c := s.namesakes.newer[broker]; !c.isNeedless && c.request == nil {
			c.offer()
		}
	}
}

// offer sends the claim to which the namesake answers with its request. If the route is broken, the
// claims are repeated when a link opens.
func (c *backlogCopy) offer() {
	if c.to.Path != nil && c.isCurrent() {
		c.s.t.network.Answer(c.to, c.s.claim())
	}
	c.to = roaming.Route{} // a consumer that closes after each message must not repeat the offer
}

func (c *backlogCopy) isCurrent() bool {
	s := c.s
	return c.isOfLiveSession() && !s.header.left() && !s.t.rt.Stopping()
}

func (c *backlogCopy) onRequest(request *copyRequest, from roaming.Route) {
	s := c.s
	c.to = from
	if c.request != nil && c.request.To == request.To {
		if c.hasCaughtUp { // else the running round will end the turn
			c.endTurn()
		}
		return
	}
	c.stop()
	c.request = request
	c.hasCaughtUp = false
	if d := s.durable(s.durableKey.Name); d != c.from || request.To.ID != c.into {
		c.from = d
		c.into = request.To.ID
		c.position = roaming.CopyPosition{}
	}
	if c.isNeedless || c.from == nil {
		c.finish()
		return
	}
	arrived := audit.ArrivedDigest(request.Arrived)
	wanted := func(m *message.Message) bool {
		isWanted := c.isOldEnough(m) && request.isInReach(m, from) && !arrived.Has(m)
		c.hasSent = c.hasSent || isWanted
		return isWanted
	}
	c.copier = s.t.handovers.Copy(c.from, s.t.network, from.Path, request.To.ID, request.To.Key,
		c.position, wanted)
	c.echoAt = s.t.rt.Mono() + copyMargin
	c.echoes = 0
	if c.from.Size() > 0 { // an empty backlog is stored only if its copy has to stay open
		c.storeProgress()
	}
	c.round()
}

func (c *backlogCopy) isOldEnough(m *message.Message) bool { return isFromBefore(m, c.until) }

// isInReach reports whether the TTLs let a message reach the new subscription, through this broker
// or straight from its origin.
func (r *copyRequest) isInReach(m *message.Message, to roaming.Route) bool {
	if to.Allows(len(m.BrokerPath)) {
		return true
	}
	origin := m.BrokerPath[0]
	return origin == to.Broker() || slices.Contains(r.Peers, origin)
}

func (c *backlogCopy) round() {
	s := c.s
	if !c.isCurrent() || c.from != s.durable(s.durableKey.Name) {
		c.fail()
		return
	}
	isLast := c.echoes == 2
	c.copier.Round(func(err error) {
		// An absent neighbour, or an earlier broker of this session, may still have messages for it.
		mayGetMore := s.t.network.Directory().AnyAway() || len(s.header.Sources) > 0
		if err == nil && (c.hasSent || mayGetMore) {
			c.storeProgress()
		}
		if !c.hasCaughtUp {
			c.hasCaughtUp = true
			c.endTurn()
		}
		switch {
		case errors.Is(err, roaming.ErrNoCarrier): // the claims are repeated when another link opens
			c.stop()
		case err != nil:
			c.fail()
		case isLast:
			c.isNeedless = true
			c.finish()
		case s.t.rt.Mono() < c.echoAt || mayGetMore:
			c.timer = s.t.rt.After(roundPause, c.round)
		default:
			c.askForLateMessages()
		}
	})
}

// endTurn lets the new subscription ask its next namesake.
func (c *backlogCopy) endTurn() {
	if c.request.Arrived != nil {
		c.s.send(c.to, sessionMessage{CopiedSoFar: true})
	}
}

func (c *backlogCopy) finish() {
	end := &copyEnd{Began: c.s.header.Failover.Began, For: c.request.Began}
	c.s.send(c.to, sessionMessage{Copied: end})
	c.stop()
	c.forgetProgress()
}

// fail ends the copy, and offers it again later.
func (c *backlogCopy) fail() {
	c.stop()
	if c.retry == lastSearch && (c.to.Path == nil || !c.s.t.network.Forwards(c.to.Path[0])) {
		return // no bridge forwards there, and the claims are repeated when one opens
	}
	c.timer = c.s.t.rt.After(c.retry, c.offer)
	c.retry = min(2*c.retry, lastSearch)
}

func (c *backlogCopy) stop() {
	loop.Stop(&c.timer)
	if c.copier != nil {
		c.copier.Stop()
		c.position = c.copier.Position()
		if c.hasSent {
			c.storeProgress()
		}
	}
	c.copier = nil
	c.request = nil
}
