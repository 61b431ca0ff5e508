package session

import (
	"slices"
	"strings"

	"hopwire/internal/base/loop"
	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// advisoryConsumer is the session's consumer of advisories on the peer, with its unacknowledged
// deliveries.
type advisoryConsumer struct {
	id    message.ConsumerID // zero for a static bridge
	last  *message.Message
	count int32
	fresh bool // an advisory has arrived since the last tick

	reopened int64 // how often the consumer was reopened
}

// received counts an advisory, and acknowledges all of them when advisoryAckPercentage of the
// window is used.
func (a *advisoryConsumer) received(s *Session, m *message.Message) {
	a.last, a.fresh = m, true
	a.count++
	limit := int64(s.opts.AdvisoryPrefetch()) * int64(s.opts.AdvisoryAckPercentage)
	if int64(a.count)*100 > limit {
		a.ack(s)
	}
}

// ackIfIdle acknowledges after a second without advisories, so that the peer does not abort the
// consumer as slow.
func (a *advisoryConsumer) ackIfIdle(s *Session) {
	if a.count > 0 && !a.fresh {
		a.ack(s)
	}
	a.fresh = false
}

func (a *advisoryConsumer) ack(s *Session) {
	s.send(&message.MessageAck{Consumer: a.id, Destination: a.last.Destination,
		Type: message.StandardAck, Last: a.last.ID, HasLast: true, Count: a.count})
	a.count, a.last = 0, nil
}

// onDispatch handles a message that the peer dispatched to one of the session's consumers.
func (s *Session) onDispatch(c *message.MessageDispatch) {
	s.confirmLogin()
	switch c.Consumer {
	case s.probe.id:
		s.probe.onConnection(s, c.Message)
	case s.advisories.id:
		s.onAdvisory(c.Message)
	default:
		s.ignore(message.NotTarget)
	}
}

// onAdvisory applies an advisory to the demand table and counts it for acknowledgement.
func (s *Session) onAdvisory(m *message.Message) {
	s.confirmLogin()
	if s.hello.HopwireLevel == 0 {
		s.clock.sampleUnbounded(s, m.BrokerInTime)
	}
	_, last := m.Data.(*message.BrokerSubscriptionInfo) // sent whatever the bridge's permissions
	if !last && strings.HasPrefix(m.Destination.Name, network.ConsumerAdvisory) {
		s.advisoriesWork()
	}
	switch c := s.advisorySubject(m).(type) {
	case *message.ConsumerInfo:
		if c.Destination.Kind == message.TempQueue && network.HasClosed(m) {
			s.group.local.ConsumerHasClosed(c, s.peer.ID)
			break
		}
		c = withRetainedOnly(c, m)
		switch remote := s.remoteDemandOf(m); {
		case s.durables.onRoutes(c, m) && !remote.Routed:
			s.onMembersRemoved(s.table.Remove(c.ID))
		case isVirtualAdvisory(m) && s.table.IsRoute(c, remote):
			s.onVirtualRoute(c)
		default:
			isUpdate := len(s.table.OfConsumer(c.ID)) > 0
			s.onConsumer(c, remote)
			if !isUpdate {
				s.noteRequester(c.ID, m.BrokerInTime)
				s.shortenHoldDown(c.ID, m)
			}
		}
		if c.SubscriptionName != "" && len(c.BrokerPath) == 0 && c.ID.Connection != network.Offline {
			s.group.local.SubscriberSeen(c, s.peer.Name)
		}
	case *message.RemoveInfo:
		if id, ok := c.Object.(message.ConsumerID); ok {
			s.onMembersRemoved(s.table.Remove(id))
		}
	case *message.RemoveSubscriptionInfo:
		s.onUnsubscribe(network.DurableKey{ClientID: c.ClientID, Name: c.SubscriptionName})
	case *message.BrokerSubscriptionInfo:
		s.durables.onReplayComplete(m.Destination)
		s.reviewDirect()
	case *message.DestinationInfo:
		s.onDestinationInfo(c, m)
	default:
		s.ignore(message.NotTarget)
	}
	if s.phase != Ended {
		s.advisories.received(s, m)
	}
}

// withRetainedOnly returns the consumer of an advisory with the field that OpenWire does not have.
func withRetainedOnly(c *message.ConsumerInfo, m *message.Message) *message.ConsumerInfo {
	if !c.Retroactive {
		return c
	}
	value, _ := m.Property(network.RetainedOnlyProperty)
	c = new(*c)
	c.RetainedOnly = value == true
	return c
}

// onConsumer handles a new consumer on the peer, or a change in the remote demand behind a network
// subscription there.
func (s *Session) onConsumer(c *message.ConsumerInfo, remote network.RemoteDemand) {
	if known := s.table.OfConsumer(c.ID); len(known) > 0 && known[0].Far() && !remote.Routed {
		s.onMembersRemoved(s.table.Remove(c.ID))
		return
	}
	if c.SubscriptionName != "" {
		if !s.table.IsRoute(c, remote) {
			s.onDurableSubscriber(c, remote)
			return
		}
		s.table.ForgetTooFar(c)
		c = new(*c)
		c.SubscriptionName = "" // a route ends with the link, unlike a durable route
	}
	var left []*demandSub
	if s.table.HasMoved(c, remote) {
		left = s.table.Remove(c.ID)
	}
	changes := c.NetworkSubscription || remote.Groups != network.Buckets{} || remote.Prefetch > 0 ||
		c.Destination.IsTopic()
	if s.hello.HopwireLevel > 0 && changes && len(s.table.OfConsumer(c.ID)) > 0 {
		s.onDemandUpdate(c, remote)
		return
	}
	empty, why := s.table.Add(c, remote)
	if why != "" {
		s.reportNoDemand(c, why)
	}
	s.onMemberAdded(append(stillEmpty(left), empty...), c.ID)
}

// stillEmpty returns the subscriptions that have got no new member since their last one left.
func stillEmpty(left []*demandSub) []*demandSub {
	return slices.DeleteFunc(left, func(d *demandSub) bool { return len(d.Members) > 0 })
}

// remoteDemandOf reads from a Hopwire peer's advisory which consumers a subscription represents.
func (s *Session) remoteDemandOf(m *message.Message) network.RemoteDemand {
	if s.hello.HopwireLevel == 0 {
		return network.RemoteDemand{}
	}
	return network.RemoteDemandOf(m)
}

// BlindSpots returns a warning if the bridge subscribes to the advisories of named destinations on
// an ActiveMQ peer, which then hides consumers with wider wildcards. Otherwise it returns "".
func (s *Session) BlindSpots() string {
	if s.hello.HopwireLevel > 0 || s.opts.StaticBridge || len(s.opts.DynamicallyIncluded) == 0 ||
		s.opts.DestinationFilter == ">" {
		return ""
	}
	return "this peer does not advertise consumers whose wildcard is wider than" +
		` dynamicallyIncludedDestinations; set destinationFilter=">" to include them`
}

// onDestinationInfo creates or removes a destination as the peer has, under the same TTL and loop
// checks as consumers.
func (s *Session) onDestinationInfo(c *message.DestinationInfo, m *message.Message) {
	ttl, isTemp := s.opts.ConsumerTTL, c.Destination.IsTemp()
	removesTemp := isTemp && c.Op == message.RemoveDestination
	if removesTemp {
		ttl = -1 // a removal must reach every broker that has the destination, also through demand
	}
	if isTemp && c.Op == message.AddDestination && message.Visited(c.BrokerPath, s.self.ID) {
		// The peer learned of this destination through us, so it is not the peer's own, whatever the peer
		// advertised before.
		_ = s.group.local.Temp(s.peerIdentity(), &message.DestinationInfo{Destination: c.Destination,
			Op: message.RemoveDestination}, network.UnknownUser)
	}
	switch {
	case !s.follows(c.Destination):
		s.counters.ignore(message.NotIncluded)
		return
	case ttl > -1 && len(c.BrokerPath) > 0 && len(c.BrokerPath) >= int(ttl):
		s.counters.ignore(message.TTLConsumer)
		if isTemp {
			s.group.local.TempBeyondTTL(s.peerIdentity(), c.Destination)
		}
		return
	case !removesTemp && message.Visited(c.BrokerPath, s.self.ID),
		!isTemp && message.Visited(m.BrokerPath, s.self.ID):
		s.counters.ignore(message.AlreadyVisited)
		return
	}
	info := *c
	info.BrokerPath = message.AppendPath(c.BrokerPath, s.peer.ID)
	var err error
	if isTemp {
		err = s.group.local.Temp(s.peerIdentity(), &info, s.remoteDemandOf(m).Creator)
	} else {
		inactive, _ := m.Property(network.InactiveProperty)
		err = s.group.local.Mirror(s.peerIdentity(), &info, inactive == true)
	}
	if err != nil {
		s.demandRefused(c.Destination, err)
	}
}

// follows reports whether the bridge acts on the advisories about a destination. For a queue or
// topic its destinationFilter must ask for them, because ActiveMQ sends more than was asked for.
func (s *Session) follows(d message.Destination) bool {
	if d.IsTemp() {
		return s.opts.BridgeTempDestinations
	}
	topic := message.Destination{Kind: message.Topic, Name: message.AdvisoryPrefix + d.Kind.String()}
	return s.table.Rules.Refuses(d) == "" && slices.ContainsFunc(s.opts.AdvisoryTopic().Split(),
		func(asked message.Destination) bool { return policy.Matches(asked, topic) })
}

// isFollowedAdvisory reports whether a message on a duplex link is an advisory about a destination
// that the bridge has asked for, rather than one that a static list forwards for local subscribers.
func (s *Session) isFollowedAdvisory(m *message.Message) bool {
	info, ok := m.Data.(*message.DestinationInfo)
	return ok && s.follows(info.Destination) && !s.table.Rules.Static.Matches(m.Destination)
}

// ignore counts a command that the session has no use for. This is normal: ActiveMQ sends more than
// was asked for, and messages for a closed consumer may still be in transit.
func (s *Session) ignore(r message.Reason) {
	s.counters.ignore(r)
	s.emit(Event{Kind: Dropped, Reason: r})
}

// advisoriesWork records that the peer's advisories do arrive. That also proves the login, because
// a peer sends none to a bridge that it has refused.
func (s *Session) advisoriesWork() {
	s.confirmLogin()
	if s.probe.timer != nil {
		loop.Stop(&s.probe.timer)
		s.closeProbe()
	}
	s.denial = denial{}
	if s.degraded != "" {
		s.degraded = ""
		s.onPhase()
	}
}

// degrade records that the session cannot see demand. Static destinations are still forwarded.
func (s *Session) degrade(why string) {
	if s.degraded == "" {
		s.degraded = why
		s.onPhase()
	}
}

// reportNoDemand counts, or reports as invalid, a remote consumer that creates no demand.
func (s *Session) reportNoDemand(c *message.ConsumerInfo, why message.Reason) {
	switch {
	case why != message.Implausible:
		s.counters.ignore(why)
	case c.Destination.IsAdvisory():
		s.reportInvalid("the peer advertises a consumer of %.100q, but advisory topics are not"+
			" forwarded on demand", c.Destination.Name)
	default:
		s.reportInvalid("the peer's route to %.100q is ignored: its path has a broker twice, a broker"+
			" without an id, or more than %d brokers", c.Destination.Name, demand.MaxDistance)
	}
}

// onConsumerControl reopens the advisory consumer after the peer has aborted it as slow
// (slowConsumerStrategy), because the session would otherwise see no more demand. The new consumer
// has a new id, since an ActiveMQ peer removes the old one by id a second later. It is opened
// before the old one is removed, so that no advisory is missed, and the peer replays all current
// consumers to it.
func (s *Session) onConsumerControl(c *message.ConsumerControl) {
	if !c.Close || c.Consumer != s.advisories.id || s.opts.StaticBridge || s.stopping {
		return
	}
	s.report(Event{Kind: AdvisoriesAborted, Reason: message.SlowConsumer,
		Text: "the peer closed this bridge's advisory consumer as slow, and the bridge opens a new" +
			" one. A slowConsumerStrategy on the peer applies to " + s.opts.AdvisoryTopic().String() +
			": give that topic a policyEntry without one"})
	old := s.advisories.id
	s.advisories = advisoryConsumer{reopened: s.advisories.reopened + 1}
	s.openAdvisories(false)
	s.send(&message.RemoveInfo{Object: old, LastDelivered: message.LastDeliveredUnset})
}
