package topicroutes

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// diversion reads a network durable subscription whose link is down. It moves each message that has
// a route through another peer to that peer's subscription, in one write group. It drops
// those that the peer no longer needs, because its subscribers have got them elsewhere.
type diversion struct {
	Pacer
	r *Router
}

// RoutesChanged implements dest.Router.
func (r *Router) RoutesChanged(topic message.Destination) {
	if topic.Kind != message.Topic || topic.IsAdvisory() {
		return
	}
	if topic.IsPattern() {
		for _, s := range r.dests.NetworkDurablesOn(topic) {
			r.divert(s)
		}
	} else if d := r.dests.Find(topic); d != nil {
		for _, h := range d.PeerBindings {
			r.divert(h.Sub)
		}
	}
}

// divert starts a subscription's diversion, or makes it reconsider all messages.
func (r *Router) divert(s *dest.Durable) {
	if r.bridges.ResumeReleased(s) {
		return
	}
	switch {
	case s.Diversion != nil:
		s.Diversion.Rescan()
	case (mayReroute(s) || s.IsUnneeded()) && !s.InUse():
		v := &diversion{r: r}
		v.Begin(r.journal, s, v)
	}
}

func mayReroute(s *dest.Durable) bool {
	t := &s.Metadata
	return t.Routed && (t.Relays || t.Bypassed)
}

// drops reports whether an entry is for nobody.
func (v *diversion) drops(e *queue.Entry) bool {
	return v.from.IsUnneeded() && len(StoredTargets(v.from, e)) == 0
}

// planFor returns the plan that an entry's targets would get now.
func (v *diversion) planFor(e *queue.Entry) *plan {
	to := network.StoredTargets(e.Message)
	if !slices.Contains(to, network.TransitOnly) {
		to = append(slices.Clip(to), v.from.Metadata.Peer)
	}
	return v.r.planFor(v.r.dests.Get(e.Message.Destination), addressed{m: e.Message, to: to})
}

// DecideEntry implements queue.Subscriber. A message that the peer may already have, and would
// relay, is not diverted: its targets could get the peer's copy at any later time, when they no
// longer recognise it. A message for the peer alone is safe, because the peer detects the
// duplicate. A peer that has been removed relays nothing any more, so its messages go with the
// mark.
func (v *diversion) DecideEntry(e *queue.Entry, _ time.Duration) message.Decision {
	if v.drops(e) {
		return message.Decision{}
	}
	if !mayReroute(v.from) {
		return message.Refused(message.BridgeDown)
	}
	to := StoredTargets(v.from, e)
	wasSent := e.RedeliveryCount() > e.Message.RedeliveryCounter
	mayBeRelayed := wasSent && v.r.peers.Peer(v.from.Metadata.Peer).Cause != network.Removed
	if len(to) > 0 && (mayBeRelayed || to[0] == network.AllBrokers) {
		return message.Refused(message.BridgeDown)
	}
	if network.HasBeyond(to) && slices.ContainsFunc(v.from.Metadata.Ways,
		func(w network.DurableRoute) bool { return network.IsBeyond(w.Origin()) }) {
		return message.Refused(message.BridgeDown) // only the hub knows all of these targets
	}
	for _, l := range v.planFor(e).legs {
		if s := l.binding.Sub; s.Bridge != nil && s.Metadata.Peer != v.from.Metadata.Peer && l.used() {
			return message.Decision{}
		}
	}
	return message.Refused(message.BridgeDown)
}

// Take implements queue.Subscriber.
func (v *diversion) Take(e *queue.Entry) bool {
	j, d := v.r.journal, v.from.Dest
	defer j.End(j.Begin())
	if v.drops(e) {
		d.Reasons[message.Followed]++
		d.Consume(e)
		v.r.ingress.SpaceFreed()
		return v.Moved(e.Message)
	}
	m := e.Message.Clone()
	m.RedeliveryCounter = e.RedeliveryCount()
	m.BrokerSequence = 0 // the topic log assigns a new sequence
	network.SetTargets(m, nil)
	waiter, _ := e.Arrival.(journal.Waiter)
	v.planFor(e).store(dest.Deposit{Message: m, Waiter: waiter}, v.r.pastOf(e))
	d.Reasons[message.OtherRoute]++
	d.Consume(e)
	return v.Moved(m)
}

// divertFrom reconsiders the topic messages that wait for a peer which has just been retired.
func (r *Router) divertFrom(retired network.KnownPeer) {
	if retired.Cause != network.Removed {
		return
	}
	for _, s := range r.dests.NetworkDurables() {
		if s.Metadata.Peer == retired.ID {
			r.divert(s)
		}
	}
}
