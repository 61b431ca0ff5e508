package topicroutes

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// plan divides the target brokers of a topic message among the topic's network durable
// subscriptions. Each broker with durable subscribers is a target of exactly one copy, and the
// targets are stored with the copy. The message is therefore in one place for each such broker,
// however the routes change while it waits.
//
// Targets and paths are lists that are searched for each subscription. They are short in any real
// network; only the frame size bounds what a peer can make up.
type plan struct {
	legs     []leg
	byPeer   map[message.BrokerID]int // index in legs
	goals    []goal
	byBroker map[message.BrokerID]int // index in goals

	known  knownBrokers               // see late.go
	barred []*network.DurableMetadata // the routed subscriptions that may not have the message
}

// leg is the copy for one peer.
type leg struct {
	binding   *dest.Binding      // the one subscription that stores it
	forPeer   bool               // the peer itself is a target
	beyond    []message.BrokerID // the other targets
	toHub     bool               // the peer has a summary route, and has not had the message
	augmented bool               // addNonDurable has handled it
}

// goal is a broker whose durable subscribers must get the message.
type goal struct {
	broker message.BrokerID
	topic  message.Destination // as they subscribe to it
	leg    int
}

// addressed is a topic message and the brokers that it is for.
type addressed struct {
	m   *message.Message
	to  []message.BrokerID
	all bool // it starts here and is for every broker
	// summary says that a spoke has left it to this hub to choose the brokers (network.Beyond).
	summary bool
	// published says that it is published on this broker, not only relayed. Only then does it go to
	// subscriptions that follow a TTL.
	published bool
	groups    []string // the shared subscriptions that have had it; set by planFor
	// past is the message's publication, in the form for a network durable.
	past network.Publication
	// findsLate says that the brokers which past does not know are targets too.
	findsLate bool
}

func published(m *message.Message) addressed {
	return addressed{m: m, to: network.Targets(m), all: len(m.BrokerPath) == 0, published: true}
}

// includes reports whether a message is addressed to a broker.
func (pl *plan) includes(a *addressed, id message.BrokerID, ownVirtual bool) bool {
	if a.all {
		return true
	}
	// No summary stands for a broker with its own virtual destinations for the topic, or for one that
	// has another copy.
	summarized := a.summary && !ownVirtual && !pl.known.contains(id)
	return (summarized || slices.Contains(a.to, id)) && !message.Visited(a.m.BrokerPath, id)
}

func newPlan() plan {
	return plan{byPeer: map[message.BrokerID]int{}, byBroker: map[message.BrokerID]int{}}
}

func (l *leg) used() bool { return l.forPeer || len(l.beyond) > 0 }

func (l *leg) targets() []message.BrokerID {
	if l.forPeer {
		return l.beyond
	}
	return append(slices.Clip(l.beyond), network.TransitOnly)
}

// planFor plans a message. The result is valid until the next call.
func (r *Router) planFor(topic *dest.Destination, a addressed) *plan {
	pl := &r.plan
	a.summary = network.HasBeyond(a.to)
	pl.legs, pl.goals, pl.barred = pl.legs[:0], pl.goals[:0], pl.barred[:0]
	pl.known.reset(a.past.Known)
	clear(pl.byPeer)
	clear(pl.byBroker)
	if len(topic.Shared) > 0 {
		a.groups = network.FedGroups(a.m)
	}
	for _, h := range topic.PeerBindings {
		switch s := h.Sub; {
		case s.Metadata.Routed:
			pl.addRouted(h, &a)
		case s.Metadata.Peer != "" && a.published && s.Refuses(a.m) == "" &&
			!network.ServesOnly(&s.Metadata, a.groups):
			pl.legs[pl.legFor(h)].forPeer = true
		}
	}
	if len(pl.goals) > 0 {
		pl.assignGoals(topic.Bridges)
	}
	return pl
}

// toward returns the leg for a peer, or nil if no copy is stored for it.
func (pl *plan) toward(peer message.BrokerID) *leg {
	if i, ok := pl.byPeer[peer]; ok && pl.legs[i].used() {
		return &pl.legs[i]
	}
	return nil
}

// serves reports whether a broker is a target of any leg.
func (pl *plan) serves(id message.BrokerID) bool {
	_, isGoal := pl.byBroker[id]
	l := pl.toward(id)
	return isGoal || l != nil && l.forPeer
}

// legFor returns the index of the leg for a subscription's peer. If several subscriptions could
// store it, the oldest of one bridge does, to keep the order. Among bridges a connected one is
// preferred, and then the newest.
func (pl *plan) legFor(h *dest.Binding) int {
	s := h.Sub
	i, ok := pl.byPeer[s.Metadata.Peer]
	if !ok {
		i, pl.byPeer[s.Metadata.Peer] = len(pl.legs), len(pl.legs)
		pl.legs = append(pl.legs, leg{binding: h})
	}
	if best := pl.legs[i].binding.Sub; best.Key.ClientID != s.Key.ClientID &&
		(s.Bridge != nil || best.Bridge == nil) {
		pl.legs[i].binding = h
	}
	return i
}

// addGoal prefers a subscription to the topic's name over a wildcard, which a connector's
// destination lists may narrow.
func (pl *plan) addGoal(g goal) {
	if i, ok := pl.byBroker[g.broker]; !ok {
		pl.byBroker[g.broker] = len(pl.goals)
		pl.goals = append(pl.goals, g)
	} else if !g.topic.IsPattern() {
		pl.goals[i] = g
	}
}

// addRouted adds the targets for which a routed subscription has a stored route.
func (pl *plan) addRouted(h *dest.Binding, a *addressed) {
	s, t := h.Sub, &h.Sub.Metadata
	if s.Excludes(a.m) != "" || s.Denies(a.m) != "" {
		pl.barred = append(pl.barred, t)
		return
	}
	leadsBack := message.Visited(a.m.BrokerPath, t.Peer)
	peerIsTarget := pl.includes(a, t.Peer, t.Ruled) || pl.isLate(a, t.Peer)
	i := pl.legFor(h)
	switch l := &pl.legs[i]; {
	case slices.Contains(a.to, network.AllBrokers):
		if !leadsBack {
			l.forPeer, l.beyond = true, everybody
		}
		return
	case !t.Direct() || !peerIsTarget || network.ServesOnly(t, a.groups):
	case t.Bypassed:
		pl.addGoal(goal{broker: t.Peer, topic: s.Dest.Name, leg: i})
	default:
		l.forPeer = true
	}
	for _, w := range t.Ways {
		// A message goes back for a late target only if this broker knew that one by another way
		// first. In a tree, every branch would send a copy back.
		mayBeLate := !leadsBack || (w.Moved && !network.IsBeyond(w.Origin()))
		if network.IsBeyond(w.Origin()) && !leadsBack {
			pl.legs[i].toHub = true
		}
		if pl.includes(a, w.Origin(), w.Ruled) || (mayBeLate && pl.isLate(a, w.Origin())) {
			pl.addGoal(goal{broker: w.Origin(), topic: s.Dest.Name, leg: i})
		}
	}
}

// assignGoals gives each goal to the leg of its live route, or else to that of its stored route.
func (pl *plan) assignGoals(routes []dest.Bridge) {
	for _, b := range routes {
		s := b.Subscription()
		g, isGoal := pl.byBroker[dest.RouteOrigin(s)]
		l, hasLeg := pl.byPeer[s.Peer]
		if isGoal && hasLeg && pl.goals[g].topic == s.Info.Destination &&
			pl.legs[l].binding.Sub.Bridge != nil {
			pl.goals[g].leg = l
		}
	}
	for _, g := range pl.goals {
		switch l, direct := &pl.legs[g.leg], pl.toward(g.broker); {
		case direct != nil && direct.forPeer:
		case l.binding.Sub.Metadata.Peer == g.broker:
			l.forPeer = true
		default:
			l.beyond = append(l.beyond, g.broker)
		}
	}
}

// covering returns the leg that makes a copy for a non-durable subscription redundant, or nil.
func (pl *plan) covering(s *network.Subscription) *leg {
	l := pl.toward(s.Peer)
	if l == nil || !l.forPeer && s.Addresser == nil ||
		l.binding.Sub.Bridge == nil && l.binding.Sub.Key.ClientID != s.Info.ClientID {
		return nil
	}
	return l
}

// addNonDurable adds to each leg the brokers with non-durable subscribers whose routes start with
// the same link.
func (pl *plan) addNonDurable(topic *dest.Destination, m *message.Message, now time.Duration) {
	for _, b := range topic.Bridges {
		s := b.Subscription()
		l := pl.covering(s)
		if l == nil || l.augmented || s.Addresser == nil || message.Visited(m.BrokerPath, s.Peer) {
			continue
		}
		to := s.Addresser.Targets(m, now)
		l.augmented, l.forPeer = true, l.forPeer || !slices.Contains(to, network.TransitOnly)
		for _, id := range to {
			if id != network.TransitOnly && !pl.serves(id) {
				l.beyond = append(l.beyond, id)
			}
		}
	}
}

// store adds the copies to their subscriptions. A copy with targets beyond the peer needs its own
// record; the others share that of the deposit that store returns. past may be zero.
func (pl *plan) store(k dest.Deposit, past network.Publication) dest.Deposit {
	hasPast := past != network.Publication{}
	if hasPast {
		k.Message = k.Message.Clone()
		past.Store(k.Message)
	}
	for i := range pl.legs {
		if l := &pl.legs[i]; l.forPeer && len(l.beyond) == 0 {
			k.Add(l.binding)
		}
	}
	for i := range pl.legs {
		if l := &pl.legs[i]; len(l.beyond) > 0 {
			own := k.With(k.Message.Clone())
			network.SetStoredTargets(own.Message, l.targets())
			if hasPast {
				past.Store(own.Message)
			}
			own.Add(l.binding)
		}
	}
	return k
}

// StoreForPeers implements dest.Router.
func (r *Router) StoreForPeers(topic *dest.Destination, k dest.Deposit) dest.Deposit {
	m := k.Message
	a := published(m)
	pl := r.planFor(topic, a)
	pl.addNonDurable(topic, m, r.rt.Mono())
	for _, h := range topic.PeerBindings {
		s := h.Sub
		if s.Metadata.Peer == "" || s.Metadata.Routed && WasRelayed(m) {
			continue
		}
		if l := pl.toward(s.Metadata.Peer); l == nil || l.binding != h {
			why := message.DuplicateMessage
			if len(s.Metadata.Groups) > 0 {
				why = message.FedElsewhere
			}
			s.Dest.Reasons[cmp.Or(s.Refuses(m), why)]++
		}
	}
	// A peer's message has been relayed before, and its copies for routes were stored then.
	if a.all {
		a.past.Time = r.publishedAgo(0)
	}
	return pl.store(k, r.publication(pl, &a))
}

// StoresFor reports whether a network durable subscription for a peer would keep a message.
func (r *Router) StoresFor(topic *dest.Destination, m *message.Message,
	peer message.BrokerID) bool {
	return r.planFor(topic, published(m)).toward(peer) != nil
}

// PublishToPeers implements dest.Router.
func (r *Router) PublishToPeers(topic *dest.Destination, m *message.Message) {
	r.publishUncovered(topic, published(m))
}

func (r *Router) publishUncovered(topic *dest.Destination, a addressed) {
	pl := r.planFor(topic, a)
	uncovered := slices.DeleteFunc(slices.Clone(topic.Bridges), func(b dest.Bridge) bool {
		s := b.Subscription()
		return pl.covering(s) != nil || !a.published && s.Addresser == nil
	})
	for _, b := range uncovered {
		b.Publish(topic, a.m)
	}
}

// Address sets the targets that a topic message has on a subscription's link. It returns nil if
// stored copies serve them all.
func (r *Router) Address(s *network.Subscription, topic *dest.Destination, m *message.Message,
	arrived time.Duration) *message.Message {
	if s.Addresser == nil {
		return m
	}
	to := s.Addresser.Targets(m, arrived)
	if len(to) > 0 && len(topic.Bindings) > 0 {
		a := published(m)
		a.published = a.all
		to = slices.DeleteFunc(to, r.planFor(topic, a).serves)
	}
	if len(to) == 1 && to[0] == network.TransitOnly {
		return nil
	}
	return WithTargets(m, to)
}

// WithTargets returns a message with the targets for a link. It does not change m.
func WithTargets(m *message.Message, to []message.BrokerID) *message.Message {
	if len(to) > 0 || m.Extra != nil {
		m = m.Clone()
		network.SetTargets(m, to)
	}
	return m
}
