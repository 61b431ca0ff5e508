package peering

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/topicroutes"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// A network durable subscription keeps messages for one peer only, so none is ever in doubt.
// Unconfirmed messages are simply sent again, and the peer detects the duplicates.

// After a crash a network durable resends its window, and also the confirmed messages whose
// deletion was not yet on disk. The peer's duplicate detection (ingress.MinDedupRecords) must cover
// both, so at most maxUnsynced deletions may wait for the disk. The disk is checked after every
// unsyncedStep deletions.
const (
	unsyncedStep = 256
	maxUnsynced  = 3 * unsyncedStep
)

func snapshot(s *dest.Durable) network.NetworkDurable {
	return network.NetworkDurable{DurableKey: s.Key, Terms: s.Metadata, Topic: s.Dest.Name,
		Size: s.Dest.Queue.Len(), Linked: s.Bridge != nil, Since: s.Since}
}

// NetworkDurables implements session.Durables.
func (p *Peering) NetworkDurables() []network.NetworkDurable {
	return p.NetworkDurablesWith(func(*network.DurableKey, *network.DurableMetadata) bool {
		return true
	})
}

// NetworkDurablesWith implements session.Durables.
func (p *Peering) NetworkDurablesWith(match network.DurableMatcher) []network.NetworkDurable {
	return snapshots(p.dests.NetworkDurables(), match)
}

// NetworkDurablesOn implements session.Durables.
func (p *Peering) NetworkDurablesOn(topic message.Destination,
	match network.DurableMatcher) []network.NetworkDurable {
	return snapshots(p.dests.NetworkDurablesOn(topic), match)
}

func snapshots(list []*dest.Durable, match network.DurableMatcher) (all []network.NetworkDurable) {
	for _, s := range list {
		if match(&s.Key, &s.Metadata) {
			all = append(all, snapshot(s))
		}
	}
	return all
}

// HasNetworkDurables implements session.Durables.
func (p *Peering) HasNetworkDurables() bool { return len(p.dests.NetworkDurables()) > 0 }

// NetworkDurable implements session.Durables.
func (p *Peering) NetworkDurable(k network.DurableKey) (network.NetworkDurable, bool) {
	if s := p.dests.FindDurable(k.ClientID, k.Name); s != nil {
		return snapshot(s), true
	}
	return network.NetworkDurable{}, false
}

// SetDurableMetadata implements session.Durables.
func (p *Peering) SetDurableMetadata(k network.DurableKey, t network.DurableMetadata) {
	s := p.dests.FindDurable(k.ClientID, k.Name)
	if s == nil {
		return
	}
	moved, routes := !slices.Equal(s.Metadata.Path, t.Path), s.Metadata.AllWays()
	// A broker with only one peer does not advertise new paths, because that peer cannot use them.
	hasNewPaths := s.Metadata.Paths != t.Paths && p.channels.RelaysRoutes()
	s.SetMetadata(&t)
	rerouted := hasNewPaths || !slices.EqualFunc(routes, t.AllWays(), network.DurableRoute.Equal)
	if s.Bridge == nil {
		if rerouted {
			p.advisories.DemandChanged(s.ConsumerInfo(), network.RemoteDemand{})
		}
		return
	}
	sub := s.Bridge.Subscription()
	if moved {
		info := *sub.Info // queued advisories still point to the old ConsumerInfo
		info.BrokerPath, info.NetworkConsumerPath = message.AppendPath(t.Path, t.Peer), nil
		sub.Info = &info
	}
	if moved || rerouted {
		p.advisories.DemandChanged(sub.Info, sub.RemoteDemand)
	}
}

// RemoveNetworkDurable implements session.Durables.
func (p *Peering) RemoveNetworkDurable(k network.DurableKey, why string) {
	s := p.dests.FindDurable(k.ClientID, k.Name)
	if s == nil {
		return
	}
	s.WhenReleased(func() {
		if !s.InUse() {
			s.Remove(message.Unsubscribed, "was removed: "+why)
			p.ingress.SpaceFreed()
		}
	})
}

// SubscriberSeen implements session.Durables.
func (p *Peering) SubscriberSeen(c *message.ConsumerInfo, peer string) {
	s := p.dests.FindDurable(c.ClientID, c.SubscriptionName)
	// The peer advertises a subscription that it hands over as if the subscriber were connected there.
	isClient := !c.NetworkSubscription && !strings.HasSuffix(string(c.ID.Connection), handoverSuffix)
	if s != nil && isClient && !s.IsShared() && !s.Key.IsProxy() && !p.rt.SeparateSites {
		s.SeenOn = peer
	}
}

// Subscribers implements session.Durables.
func (p *Peering) Subscribers(to network.Peer) *message.BrokerSubscriptionInfo {
	return p.advisories.DurableSubscribers(to, p.ingress.BridgePermissions(to.As, to.ID))
}

// attachNetworkDurable makes n the consumer of its network durable, which it creates if necessary.
func (n *subscription) attachNetworkDurable() error {
	dests, info, terms := n.p.dests, n.sub.Info, n.sub.Durable
	s := dests.FindDurable(info.ClientID, info.SubscriptionName)
	switch {
	case s == nil:
		if !info.Destination.IsPattern() {
			dests.Get(info.Destination)
		}
		s = dests.CreateDurable(info.Destination,
			store.Subscription{ClientID: info.ClientID, Name: info.SubscriptionName})
		if (info.Retroactive || s.Dest.Policy.AlwaysRetroactive) && (terms.Direct() || !terms.Routed) {
			s.Recover(s.Dest.RetainedOnlyFor(info), n.p.channels.Has(n.sub.Peer))
		}
	case s.InUse():
		return s.CheckFree()
	case s.Dest.Name != info.Destination:
		return message.Errorf(message.IllegalState, "the bridge needs durable subscription %s, which"+
			" exists for %s; hopwire remove-durable deletes it with its messages", s, s.Dest.Name)
	}
	s.SetMetadata(terms)
	s.SetPermissions(n.perms)
	n.attachDurable(s)
	return nil
}

func (n *subscription) attachDurable(s *dest.Durable) {
	s.AttachBridge(n)
	n.durable, n.members = s, nil // topic messages reach n only through the durable subscription
	n.cursors = append(n.cursors,
		cursor{s.Dest, s.Dest.Queue.Attach(n, queue.Traits{Network: true,
			ForwardAhead: n.sub.ForwardAhead})})
}

// decideDurable filters an entry again, because the permissions and the bridge's settings may have
// changed since it was stored.
func (n *subscription) decideDurable(e *queue.Entry, now time.Duration) message.Decision {
	if !n.perms.Has(access.Read, e.Message.Destination) {
		// The message stays, because the withdrawal of the permission may be a mistake.
		return message.Refused(message.AccessDenied)
	}
	return n.Decide(n.durable.Dest, e.Message, e.RedeliveryCount(), e.Arrived, now)
}

// takeDurable forwards an entry, or removes one that can never be forwarded.
func (n *subscription) takeDurable(e *queue.Entry) {
	p, d := n.p, n.durable.Dest
	if v := n.decideDurable(e, p.rt.Mono()); v.Outcome == message.Discard {
		d.Reasons[v.Reason]++
		d.Consume(e)
		p.ingress.SpaceFreed()
		return
	}
	topic := p.dests.Get(e.Message.Destination)
	m := topicroutes.WithTargets(n.durable.Dest.WithFailureMark(e),
		topicroutes.StoredTargets(n.durable, e))
	if p.rt.Roaming && p.dests.IsOfEarlierRun(e) && n.sub.Successor == 0 && network.SentAt(m) == 0 {
		// The restart has taken the message's age, and the record of who has received it. A subscriber's
		// next broker needs a time to decide whether to set the redelivered flag.
		m = m.Clone()
		network.SetSentAt(m, m.BrokerInTime)
	}
	if n.sub.Successor != 0 {
		n.durable.HandsOver(e)
	}
	n.addInFlight()
	topic.CountDispatched()
	n.sub.Filter.Took(topic.Name, network.Replay{}, p.rt.Mono())
	n.forward(network.Delivery{Topic: true, Message: m, Redelivery: e.RedeliveryCount(),
		Ref:         message.EntryRef{Destination: topic.Name, Seq: e.Seq},
		Publication: p.topics.PublicationToSend(e), ToSpoke: p.advisories.IsSpoke(n.sub.Peer)})
	topic.NotifyDispatched(m, n.sub.Info.ID)
}

func (n *subscription) settleDurable(ref message.EntryRef, how network.Settlement) {
	p, s := n.p, n.durable
	e := s.Dest.Queue.HeldEntry(ref.Seq)
	if e == nil || e.Owner != any(n) {
		return
	}
	stored := e.Stored
	n.settle(s.Dest, e, how)
	if how != network.Acked {
		return
	}
	p.dests.Get(ref.Destination).Counts.Forwarded++
	if !stored {
		return
	}
	st := p.state.Get(s.Dest)
	if st.unsynced++; st.unsynced%unsyncedStep == 0 {
		p.journal.WhenDurable(func() {
			st.unsynced -= unsyncedStep
			if reader, ok := s.Bridge.(*subscription); ok {
				reader.linkReady()
			}
		})
	}
}
