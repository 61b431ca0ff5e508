package peering

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"hopwire/internal/broker/advisory"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/topicroutes"
	"hopwire/internal/broker/traffic"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file forwards topic messages and advisories for which there is no durable subscription. They
// exist only in the subscription, so they are lost if the link breaks before the peer confirms
// them.

// Backlog implements dest.Subscriber.
func (n *subscription) Backlog() *dest.Backlog { return &n.backlog }

// Publish implements dest.Bridge.
func (n *subscription) Publish(topic *dest.Destination, m *message.Message) {
	if n.sub.Addresser == nil || !topicroutes.WasRelayed(m) {
		n.offer(topic, m, n.p.rt.Mono())
	}
}

// Republish implements dest.Bridge.
func (n *subscription) Republish(topic *dest.Destination, m *message.Message) {
	if n.sub.Addresser != nil && len(m.BrokerPath) > 0 && topic.Retained() != nil &&
		m.ID == topic.Retained().ID {
		// The retained message came from another broker, so address it to this route's broker only.
		m = topicroutes.WithTargets(m, []message.BrokerID{cmp.Or(n.origin(), n.sub.Peer)})
	}
	n.offer(topic, m, 0)
}

// Missed implements dest.Bridge. A routed subscription gets missed messages from topicroutes.
func (n *subscription) Missed(sequence int64) bool {
	return n.startSequence >= sequence && n.sub.Addresser == nil
}

// recover forwards the messages that a topic has kept, for a remote retroactive consumer. A
// Hopwire peer gets the retained message from package retained instead.
func (n *subscription) recover(topic *dest.Destination) {
	retroactive := n.sub.Info.Retroactive || topic.Policy.AlwaysRetroactive
	if !n.sub.Renewed && retroactive && topic.PrepareRecovery() {
		shared := topic.Name.Kind == message.Topic && n.p.channels.Has(n.sub.Peer)
		topic.EachRecoverable(topic.RetainedOnlyFor(n.sub.Info), func(m *message.Message) {
			if shared && m == topic.Retained() {
				return
			}
			dest.Target{Dest: topic, Message: m}.WhenPagedIn(func(whole *message.Message) {
				if whole == m || slices.Contains(topic.Bridges, dest.Bridge(n)) {
					n.Republish(topic, whole)
				}
			})
		})
	}
}

func (n *subscription) offer(d *dest.Destination, m *message.Message, arrived time.Duration) {
	if d.Withholds(m, n.sub.Info.ClientID) {
		d.Reasons[message.NotTarget]++
		return
	}
	if v := n.Decide(d, m, m.RedeliveryCounter, arrived, n.p.rt.Mono()); v.Outcome != message.Deliver {
		if v.Reason != "" { // without a reason, another subscription of the bridge forwards it
			d.Reasons[v.Reason]++
			d.TraceRefusal(n, v.Reason, m)
		}
		return
	}
	if m = n.p.topics.Address(n.sub, d, m, arrived); m != nil {
		n.forwardOrQueue(dest.BacklogItem{Dest: d, Name: d.Name, Message: m})
	}
}

func (n *subscription) forwardOrQueue(it dest.BacklogItem) {
	if n.backlog.Len() == 0 && n.mayForward() {
		n.forwardItem(it)
	} else {
		n.backlog.Push(it)
	}
}

func (n *subscription) mayForward() bool {
	return n.hasCapacity() && n.sub.Filter.Gate(n.p.rt.Mono()).Outcome == message.Deliver
}

func (n *subscription) forwardItem(it dest.BacklogItem) {
	name, m := it.Name, it.Message
	n.addInFlight()
	n.topicRefs++
	if !name.IsAdvisory() {
		if n.topicInFlight == nil {
			n.topicInFlight = map[message.Destination]int64{}
		}
		n.topicInFlight[name]++
	}
	n.sub.Filter.Took(name, network.Replay{}, n.p.rt.Mono()) // topics have no rate limit
	n.forward(network.Delivery{Message: m, Redelivery: m.RedeliveryCounter,
		Ref: message.EntryRef{Destination: name, Seq: n.topicRefs}, Topic: true})
	if d := n.p.dests.Find(name); d != nil {
		d.CountDispatched()
		d.NotifyDispatched(m, n.sub.Info.ID)
	}
}

func (n *subscription) drainBacklog() {
	for n.backlog.Ready() > 0 && n.mayForward() {
		if it := n.backlog.Pop(); !n.p.dests.DropIfExpired(it) {
			n.forwardItem(it)
		}
	}
}

// OldestWaiting implements bridge.Local.
func (p *Peering) OldestWaiting(id message.ConsumerID) (sequence int64, found bool) {
	n := p.subs.byID[id]
	if n == nil {
		return 0, false
	}
	if n.durable != nil && len(n.cursors) > 0 {
		position, found := n.cursors[0].OldestWaiting() // Topic logs use the broker sequence.
		return int64(position), found && !n.durable.IsHeld()
	}
	if it, ok := n.backlog.First(); ok {
		return it.Message.BrokerSequence, true
	}
	return 0, n.backlog.AwaitsRead()
}

// TopicInFlight implements dest.Subscriber.
func (n *subscription) TopicInFlight(topic *dest.Destination) int {
	return int(n.topicInFlight[topic.Name])
}

func (n *subscription) settleTopic(name message.Destination, how network.Settlement) {
	n.inFlight = max(0, n.inFlight-1)
	if n.topicInFlight[name] == 0 {
		return
	}
	n.topicInFlight[name]--
	switch how {
	case network.Acked:
		n.p.rt.Counts.Forwarded++
		if d := n.p.dests.Find(name); d != nil {
			d.Counts.Forwarded++
			d.CountDeparture(traffic.Exit{How: traffic.Forwarded, Peer: n.sub.Peer}, 1)
			d.CountDequeued(1)
		}
	case network.Redelivered:
		n.countLost(name, 1)
	}
}

// reportLostTopicMessages discards the backlog of a subscription that ends, and logs it together
// with the unconfirmed messages.
func (n *subscription) reportLostTopicMessages() {
	n.backlog.Each(func(it dest.BacklogItem) {
		if it.Dest != nil && !n.p.dests.DropIfExpired(it) {
			n.countLost(it.Name, 1)
		}
	})
	for _, name := range n.backlog.SpilledTopics() {
		n.countLost(name, n.backlog.SpilledOf(name))
	}
	n.backlog.Clear()
	for name, count := range n.topicInFlight {
		n.countLost(name, count)
	}
	for _, name := range slices.SortedFunc(maps.Keys(n.topicLost), message.Destination.Compare) {
		n.p.rt.Emit(event.Event{Kind: event.MessageDropped, Reason: message.BridgeDown, Dest: name,
			Count: n.topicLost[name], Text: "messages for " + string(n.sub.Peer) + " that it had not" +
				" confirmed when the link closed"})
	}
	n.topicInFlight, n.topicLost = nil, nil
}

func (n *subscription) countLost(name message.Destination, count int64) {
	if count == 0 {
		return
	}
	if n.topicLost == nil {
		n.topicLost = map[message.Destination]int64{}
	}
	n.topicLost[name] += count
	n.p.rt.Counts.Reasons[message.BridgeDown] += count
	if d := n.p.dests.Find(name); d != nil {
		d.Reasons[message.BridgeDown] += count
	}
}

// ReceivesAdvisories implements advisory.Bridge.
func (n *subscription) ReceivesAdvisories(topic message.Destination) bool {
	return advisory.Matches(n.members, topic, n.sub.Hopwire, n.perms)
}

// PublishAdvisory implements advisory.Bridge. A duplex peer filters advisories itself. For a static
// subscription they are ordinary topic messages.
func (n *subscription) PublishAdvisory(m *message.Message) {
	rt := n.p.rt
	if now := rt.Mono(); n.sub.Static {
		if v := n.Decide(nil, m, 0, now, now); v.Outcome != message.Deliver {
			if v.Reason != "" {
				rt.Count(v.Reason)
			}
			return
		}
	}
	n.forwardOrQueue(dest.BacklogItem{Name: m.Destination, Message: m})
	if n.backlog.AdvisoryBytes() <= dest.MaxAdvisoryBacklogBytes {
		return
	}
	n.backlog.Clear()
	rt.Soon(func() {
		if n.isOpen() {
			n.Close("too many advisories are waiting because the peer does not acknowledge them; the" +
				" peer may reconnect")
		}
	})
}

// replayPoll is how often publishLast checks whether a link's advisories have gone out.
const replayPoll = 100 * time.Millisecond

// publishLast publishes an advisory after all those that wait for the same link. A duplex link has
// one subscription for each included destination.
func (n *subscription) publishLast(m *message.Message) {
	switch {
	case !n.isOpen():
	case n.p.advisories.AnyBridgeTo(n.sub.Peer, func(b advisory.Bridge) bool {
		other := b.(*subscription)
		return other.backlog.Len() > 0 && other.sub.Info.ID.Connection == n.sub.Info.ID.Connection
	}):
		n.p.rt.After(replayPoll, func() { n.publishLast(m) })
	default:
		n.PublishAdvisory(m)
	}
}
