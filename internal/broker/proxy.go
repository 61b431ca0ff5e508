package broker

import (
	"encoding/json"
	"slices"
	"strconv"
	"time"

	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
	"hopwire/internal/store"
)

// A proxy is a durable subscription whose consumer is a bridge. Its copies are for one peer alone,
// so none is ever in doubt: what was not answered is sent again, and the peer's receipts know it.

// After a crash a proxy sends again its window, and what was answered and is in the store still.
// The peer's receipts must reach that far (receiptsKept), so the latter is bounded by unsyncedMost;
// it is counted off in steps.
const (
	unsyncedStep = 256
	unsyncedMost = 3 * unsyncedStep
)

// proxy is what a durable subscription has beside when it is a bridge's.
type proxy struct {
	terms     network.DurableMetadata
	link      *netSub    // nil while there is none
	diversion *diversion // nil while it is in use
	unsynced  int        // copies that the peer took and whose end may not be durable
}

// metaProxy is the name under which the store keeps the terms of a proxy, as JSON.
func metaProxy(id store.DestID) string { return "proxy." + strconv.FormatUint(uint64(id), 10) }

func isProxy(h *store.Header) bool {
	return h.Subscription != nil && network.DurableKey{Name: h.Subscription.Name}.IsProxy()
}

// ProxyTerms reads from a store what Options.ProxyTerms wants.
func ProxyTerms(st Facts, headers []store.Header) (map[store.DestID]network.DurableMetadata, error) {
	all := map[store.DestID]network.DurableMetadata{}
	for i := range headers {
		if !isProxy(&headers[i]) {
			continue
		}
		id := headers[i].ID
		text, err := st.Meta(metaProxy(id))
		if err != nil {
			return nil, err
		}
		// Without terms a proxy keeps everything, until its next link gives it new ones.
		if t := (network.DurableMetadata{}); json.Unmarshal(text, &t) == nil {
			all[id] = t
		}
	}
	return all, nil
}

func (s *subscription) durableKey() network.DurableKey {
	return network.DurableKey{ClientID: s.key.clientID, Name: s.key.name}
}

func (s *subscription) asProxy() network.NetworkDurable {
	return network.NetworkDurable{DurableKey: s.durableKey(), Terms: s.terms, Topic: s.dest.name,
		Size: s.dest.queue.Len(), Linked: s.link != nil, Since: s.since}
}

// NetworkDurables implements bridge.Durables.
func (b *Broker) NetworkDurables() (all []network.NetworkDurable) {
	for _, s := range b.durables.list {
		if s.durableKey().IsProxy() {
			all = append(all, s.asProxy())
		}
	}
	return all
}

// NetworkDurable implements bridge.Durables.
func (b *Broker) NetworkDurable(k network.DurableKey) (network.NetworkDurable, bool) {
	if s := b.subscriptions[subscriptionKey{k.ClientID, k.Name}]; s != nil {
		return s.asProxy(), true
	}
	return network.NetworkDurable{}, false
}

// SetDurableMetadata implements bridge.Durables.
func (b *Broker) SetDurableMetadata(k network.DurableKey, t network.DurableMetadata) {
	s := b.subscriptions[subscriptionKey{k.ClientID, k.Name}]
	if s == nil {
		return
	}
	moved, was := !slices.Equal(s.terms.Path, t.Path), s.terms.AllWays()
	s.setTerms(&t)
	n := s.link
	if n != nil && moved {
		info := *n.sub.Info // advisories on their way have the old one
		info.BrokerPath, info.NetworkConsumerPath = message.AppendPath(t.Path, t.Peer), nil
		n.sub.Info = &info
	}
	switch changed := !slices.EqualFunc(was, t.AllWays(), network.DurableRoute.Equal); {
	case n != nil && (moved || changed):
		b.adviseBehind(n.sub.Info, n.sub.RemoteDemand)
	case changed:
		b.adviseBehind(s.consumerInfo(), network.RemoteDemand{})
	}
}

func (s *subscription) setTerms(t *network.DurableMetadata) {
	old := &s.terms
	t.Unaddressed = old.Unaddressed
	if old.Peer != "" && !old.Routed && old.MessageTTL != 1 && (t.Routed || t.Heir != old.Heir) {
		t.Unaddressed = uint64(s.b.sequence)
	}
	was, _ := json.Marshal(&s.terms) // texts and numbers: it cannot fail
	text, _ := json.Marshal(t)
	if s.terms = *t; !slices.Equal(was, text) {
		s.b.journal.add(store.Op{Kind: store.PutMeta, Name: metaProxy(s.dest.id), Value: text})
		s.b.divert(s.dest.name)
	}
}

// RemoveNetworkDurable implements bridge.Durables.
func (b *Broker) RemoveNetworkDurable(k network.DurableKey, why string) {
	if s := b.subscriptions[subscriptionKey{k.ClientID, k.Name}]; s != nil && !s.inUse() {
		s.remove(message.Unsubscribed, "was removed: "+why)
		b.adviseUnsubscribed(s)
		b.relieve()
	}
}

// takeProxy makes the network subscription the consumer of its proxy, which is made if need be.
func (n *netSub) takeProxy() error {
	b, info := n.b, n.sub.Info
	key := subscriptionKey{info.ClientID, info.SubscriptionName}
	s := b.subscriptions[key]
	switch {
	case s == nil:
		if !info.Destination.IsPattern() {
			b.destination(info.Destination)
		}
		s = b.newSubscription(key, info.Destination, store.Subscription{}, b.nextDest)
		b.nextDest++
		b.journal.touch(s.dest)
		if t := n.sub.Durable; (info.Retroactive || s.dest.policy.AlwaysRetroactive) &&
			(t.Direct() || !t.Routed) {
			s.recall(false)
		}
	case s.inUse():
		return s.mayBeTaken()
	case s.dest.name != info.Destination:
		return message.Errorf(message.IllegalState, "the bridge needs durable subscription %s, which"+
			" exists for %s; delete it with hopwire remove-durable", s, s.dest.name)
	}
	s.setTerms(n.sub.Durable)
	s.reader = n.rights
	n.forward(s)
	return nil
}

// forward makes the network subscription the consumer of a durable one.
func (n *netSub) forward(s *subscription) {
	s.endDiversion()
	s.link, s.since = n, n.b.env.Mono()
	n.proxy, n.members = s, nil // topics reach it through the proxy alone
	slot := s.dest.queue.Attach(n, queue.Traits{Network: true, ForwardAhead: n.sub.ForwardAhead})
	n.slots = append(n.slots, consumerSlot{s.dest, slot})
}

// bars tells why a message is not for the peer of a proxy, "" when it is.
func (p *proxy) bars(m *message.Message) message.Reason {
	switch t := &p.terms; {
	case t.Closed:
	case message.Visited(m.BrokerPath, t.Peer):
		return message.AlreadyVisited
	case t.Routed:
		if e := publishing(m); !t.Direct() || t.Bypassed || !e.names(t.Peer) {
			return message.OtherRoute
		}
	case t.MessageTTL > -1 && message.Brokers(m.BrokerPath) >= int(t.MessageTTL):
		return message.TTLMessage
	}
	return p.shuts(m)
}

// shuts tells why a proxy does not keep a message, whomever it is for; "" when it may.
func (p *proxy) shuts(m *message.Message) message.Reason {
	if p.terms.Closed {
		return message.NoDemand
	}
	for _, name := range p.terms.Excluded {
		if policy.Matches(message.Destination{Kind: message.Topic, Name: name}, m.Destination) {
			return message.Excluded
		}
	}
	return ""
}

// bridges is the number of bridges' subscriptions that take from a destination now.
func (d *destination) bridges() int {
	n := len(d.nets)
	for _, h := range d.shares {
		if h.sub.link != nil {
			n++
		}
	}
	return n
}

// keptVerdict judges a copy of the proxy. It may have been kept under other terms and rights.
func (n *netSub) keptVerdict(c *queue.Entry, now time.Duration) message.Decision {
	if !n.rights.may(Read, c.Message.Destination) {
		if n.sub.Successor != 0 {
			return message.Refused(message.AccessDenied) // it is the subscriber's, not the bridge's
		}
		return message.Decision{Outcome: message.Discard, Reason: message.AccessDenied}
	}
	return n.verdict(n.proxy.dest, c.Message, c.RedeliveryCount(), c.Arrived, now)
}

// takeKept forwards a copy of the proxy, or ends one that can never cross.
func (n *netSub) takeKept(c *queue.Entry) {
	b, d, m := n.b, n.proxy.dest, c.Message
	if v := n.keptVerdict(c, b.env.Mono()); v.Outcome == message.Discard {
		d.reasons[v.Reason]++
		b.consume(d, c)
		b.relieve()
		return
	}
	topic := b.destination(m.Destination)
	if m = withTargets(m, n.proxy.keptTargets(c)); n.sub.Successor != 0 {
		m = n.forSuccessor(m)
	}
	n.carries()
	topic.counts.Dispatched++
	b.counts.Dispatched++
	n.sub.Filter.Took(topic.name, network.Replay{}, b.env.Mono())
	n.hand(network.Delivery{Consumer: n.sub.Info.ID, Topic: true,
		Ref: message.EntryRef{Destination: topic.name, Seq: c.Seq}, Message: m, Redelivery: c.RedeliveryCount()})
	b.tellDispatched(topic, n.sub.Info.ID, m)
}

// settleKept ends a delivery of the proxy.
func (n *netSub) settleKept(r message.EntryRef, how network.Settlement) {
	b, s := n.b, n.proxy
	c := s.dest.queue.HeldEntry(r.Seq)
	if c == nil || c.Owner != any(n) {
		return
	}
	n.inFlight--
	stored := c.Stored
	b.settleForward(n, s.dest, c, how)
	if how != network.Acked {
		return
	}
	b.destination(r.Destination).counts.Forwarded++
	if !stored {
		return
	}
	if s.unsynced++; s.unsynced%unsyncedStep == 0 {
		b.journal.whenDurable(func() {
			if s.unsynced -= unsyncedStep; s.link != nil {
				s.link.ready()
			}
		})
	}
}
