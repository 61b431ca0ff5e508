package broker

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// publish offers one topic message.
func (n *netSub) publish(d *destination, m *message.Message) {
	if n.sub.Addresser == nil || !wasRelayed(m) {
		n.publishOf(d, m, n.b.env.Mono())
	}
}

// publishOf offers a topic message that came to the topic at arrived.
func (n *netSub) publishOf(d *destination, m *message.Message, arrived time.Duration) {
	if d.withholds(m, n.sub.Info.ClientID) {
		d.reasons[message.NotTarget]++
		return
	}
	v := n.verdict(d, m, m.RedeliveryCounter, arrived, n.b.env.Mono())
	if v.Outcome != message.Deliver {
		if v.Reason != "" { // else it crosses, with another subscription
			d.reasons[v.Reason]++
		}
		return
	}
	if m = n.address(d, m, arrived); m == nil {
		return
	}
	if n.backlog.len() == 0 && n.open() {
		n.deliver(d.name, m)
		return
	}
	n.backlog.push(backlogItem{d, d.name, m})
}

func (n *netSub) deliver(name message.Destination, m *message.Message) {
	n.carries()
	n.refs++
	if !name.IsAdvisory() {
		if n.topicsOut == nil {
			n.topicsOut = map[message.Destination]int64{}
		}
		n.topicsOut[name]++
	}
	n.sub.Filter.Took(name, network.Replay{}, n.b.env.Mono()) // topics have no rate windows
	n.hand(network.Delivery{Consumer: n.sub.Info.ID,
		Ref:     message.EntryRef{Destination: name, Seq: n.refs},
		Message: m, Redelivery: m.RedeliveryCounter, Topic: true})
	d := n.b.find(name)
	if d != nil {
		d.counts.Dispatched++
		n.b.counts.Dispatched++
	}
	n.b.tellDispatched(d, n.sub.Info.ID, m)
}

// paged goes on when a page of the backlog was read.
func (n *netSub) paged() { n.drainBacklog() }

func (n *netSub) drainBacklog() {
	for n.backlog.ready() > 0 && n.open() {
		if it := n.backlog.pop(); !n.b.expiredInBacklog(it) {
			n.deliver(it.name, it.m)
		}
	}
}

// settleTopic takes the answer for a topic's message. It lives in the subscription alone: one that
// the peer may not have got is lost.
func (n *netSub) settleTopic(name message.Destination, how network.Settlement) {
	n.inFlight = max(0, n.inFlight-1)
	if n.topicsOut[name] == 0 {
		return
	}
	n.topicsOut[name]--
	switch how {
	case network.Acked:
		n.b.counts.Forwarded++
		if d := n.b.find(name); d != nil {
			d.counts.Forwarded++
			d.counts.Dequeued++
			n.b.counts.Dequeued++
		}
	case network.Redelivered:
		n.lose(name, 1)
	}
}

// loseTopics counts what the end of the subscription takes with it: topics' messages that the peer
// has not answered for, and those that waited for room.
func (n *netSub) loseTopics() {
	n.backlog.each(func(it backlogItem) {
		if it.dest != nil && !n.b.expiredInBacklog(it) {
			n.lose(it.name, 1)
		}
	})
	for _, name := range n.backlog.spilledNames() {
		n.lose(name, n.backlog.recordsOf[name].count)
	}
	n.backlog.release()
	for name, out := range n.topicsOut {
		n.lose(name, out)
	}
	for _, name := range slices.SortedFunc(maps.Keys(n.lost), message.Destination.Compare) {
		n.b.tell(Event{Kind: MessageDropped, Reason: message.BridgeDown, Dest: name,
			Count: n.lost[name], Text: "messages for " + string(n.sub.Peer) + " that it had not" +
				" confirmed when the link closed"})
	}
	n.topicsOut, n.lost = nil, nil
}

// lose counts messages that may not have reached the peer; the event is for all of the
// subscription.
func (n *netSub) lose(name message.Destination, count int64) {
	if count == 0 {
		return
	}
	if n.lost == nil {
		n.lost = map[message.Destination]int64{}
	}
	n.lost[name] += count
	n.b.counts.Reasons[message.BridgeDown] += count
	if d := n.b.find(name); d != nil {
		d.reasons[message.BridgeDown] += count
	}
}

// advisory gives the network subscriptions that listen to an advisory topic: a duplex peer's.
func (n *networks) advisory(topic message.Destination) []*netSub {
	var out []*netSub
	for _, s := range n.listening {
		if s.hears(topic) {
			out = append(out, s)
		}
	}
	return out
}

func (n *netSub) hears(topic message.Destination) bool {
	for _, m := range n.members {
		if hearsOf(m, topic, n.sub.Hopwire) {
			return m == topic || n.rights.may(Read, topic)
		}
	}
	return false
}

// publishAdvisory hands an advisory to a peer's bridge that listens, which judges it itself, or to
// a static list, for which it is a topic's message.
func (n *netSub) publishAdvisory(m *message.Message) {
	if !n.sub.Hopwire {
		if m = n.b.forActiveMQ(m); m == nil {
			return
		}
	}
	if now := n.b.env.Mono(); n.sub.Static {
		if v := n.verdict(nil, m, 0, now, now); v.Outcome != message.Deliver {
			if v.Reason != "" {
				n.b.counts.Reasons[v.Reason]++
			}
			return
		}
	}
	if n.backlog.len() == 0 && n.open() {
		n.deliver(m.Destination, m)
		return
	}
	n.backlog.push(backlogItem{nil, m.Destination, m})
	if n.backlog.advisories <= advisoryBacklogBytes {
		return
	}
	n.backlog.release()
	n.b.env.Soon(func() {
		if n.b.networks.subs[n.sub.Info.ID] == n {
			n.close("too many advisories are waiting because the peer does not acknowledge them; the" +
				" peer may reconnect")
		}
	})
}

// replay tells a duplex peer of what is there already.
func (n *netSub) replay() {
	b := n.b
	if !b.opt.Advisories {
		return
	}
	tell := func(name string, data message.Command, props ...message.Property) {
		if topic := advisoryTopic(name); n.hears(topic) {
			n.publishAdvisory(b.advisory(topic, data, props))
		}
	}
	b.existing(tell)
	if n.sub.Hopwire {
		b.absent(tell)
		for _, m := range b.allTold(n.members) {
			b.env.Soon(func() { n.tellLast(m) })
		}
	}
}

// toldRetry is how often it is looked whether a link's advisories are out.
const toldRetry = 100 * time.Millisecond

// tellLast sends an advisory behind all that wait for the peer. A duplex link has a subscription
// for each included destination, and they begin in one event.
func (n *netSub) tellLast(m *message.Message) {
	switch all := &n.b.networks; {
	case all.subs[n.sub.Info.ID] != n:
	case slices.ContainsFunc(all.listening, func(o *netSub) bool {
		return o.backlog.len() > 0 && o.sub.Info.ID.Connection == n.sub.Info.ID.Connection
	}):
		n.b.env.After(toldRetry, func() { n.tellLast(m) })
	default:
		n.publishAdvisory(m)
	}
}
