package broker

import (
	"slices"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/message"
	"hopwire/internal/network"
)

// A queue of a virtual topic that bridges carry is one queue over the network, and gets one copy:
// at the first broker of a message's way that has it. The topic's message tells Hopwire peers of
// that (network.Fed). Of a peer that does not tell, the second of both arrivals is recognised, as
// far as memory reaches.

// feeding is what is known of the queues that one message has fed.
type feeding struct {
	b      *Broker
	m      *message.Message
	fed    []network.FedQueue
	before map[message.Destination]int // places in fed, of what other brokers fed
}

func (b *Broker) feedingOf(m *message.Message) feeding {
	f := feeding{b: b, m: m, fed: network.FedQueues(m)}
	if f.fed != nil {
		f.before = make(map[message.Destination]int, len(f.fed))
	}
	for i, x := range f.fed {
		f.before[x.Queue] = i
	}
	return f
}

// admits reports whether a queue of a virtual topic gets a copy here.
func (f *feeding) admits(c virtual.Target) bool {
	b, m := f.b, f.m
	if len(m.BrokerPath) == 0 {
		return b.feeds(c, m)
	}
	q := b.find(c.To)
	switch told, came := f.elsewhere(c); {
	case told:
	case came:
		b.tellFedTwice(q)
	case b.feeds(c, m):
		q.fedByPeer = true
		b.fedByPeers.AddFrom(m.BrokerPath[len(m.BrokerPath)-1], m.ID, c.To)
		if len(m.BrokerPath) > 1 {
			b.fedFromAfar.AddFrom("", m.ID, c.To)
		}
		return true
	default:
		return false
	}
	b.countDropped(q, message.FedElsewhere, 1)
	return false
}

// elsewhere reports whether a peer's message tells of a copy that does for this one, or one came.
func (f *feeding) elsewhere(c virtual.Target) (told, came bool) {
	q, own := f.b.find(c.To), f.m.Clone()
	own.Destination, own.OriginalDestination = c.To, c.Original
	if i, ok := f.before[c.To]; ok && !q.leadsBeyond(f.fed[i].Reach, own) {
		return true, false
	}
	return false, q.receipts != nil &&
		q.receipts.Lookup(message.NewDedupKey(own, c.To, own.BrokerPath, f.b.opt.ID)) != audit.Unknown
}

// foretellFed has what is relayed of a message name the queues that it feeds here, later in the
// same event.
func (b *Broker) foretellFed(d *destination, m *message.Message) {
	f := b.feedingOf(m)
	sent := []virtual.Target{{To: d.name, Original: m.OriginalDestination}}
	f.mark(target{d, m}, b.virtual.Resolve(m, sent, func(c virtual.Target) bool {
		told, came := f.elsewhere(c)
		return !told && !came && b.starves(c, m) == ""
	}))
}

// recallFed has a message that goes further name the queues that it fed here when it came by a
// detour, so many hops longer.
func (b *Broker) recallFed(d *destination, m *message.Message, detour int) {
	if d.fanOut == nil {
		return
	}
	all := network.FedQueues(m)
	for _, c := range b.reachOf(d) {
		if b.fedFromAfar.Has(&message.Message{ID: m.ID, Destination: c.To}) {
			all = append(all, network.FedQueue{Queue: c.To, Reach: network.Anywhere, Detour: detour})
		}
	}
	network.SetFedQueues(m, all)
}

// leadsBeyond reports whether a copy in the queue could go on to consumers that are out of reach
// for one at an earlier broker.
func (d *destination) leadsBeyond(r network.Reach, m *message.Message) bool {
	return slices.ContainsFunc(d.nets, func(n *netSub) bool {
		now := n.b.env.Mono()
		return !r.Covers(n.sub) && !message.Visited(m.BrokerPath, n.sub.Peer) &&
			!final(n.verdict(d, m, 0, now, now))
	})
}

// mark has a topic's copy that may cross a bridge name the queues that were fed.
func (f *feeding) mark(t target, copies []virtual.Target) {
	var all []network.FedQueue
	if d := t.dest; d.name.IsTopic() && (len(d.nets) > 0 ||
		slices.ContainsFunc(d.shares, func(h *share) bool { return h.sub.terms.Peer != "" })) {
		all = slices.Clip(f.fed)
		for _, c := range copies {
			if c.By != nil {
				all = append(all, network.FedQueue{Queue: c.To, Reach: network.Anywhere})
			}
		}
	}
	network.SetFedQueues(t.m, all)
}

// doubtFed takes from an arrival what it says of queues that its sender cannot bring copies to.
func (a *arrival) doubtFed() {
	if a.m.Extra == nil {
		return
	}
	if a.peer == nil || !a.peer.Hopwire || !a.b.opt.Advisories {
		network.SetFedQueues(a.m, nil)
	} else if r := a.rights(); r != nil {
		network.SetFedQueues(a.m, slices.DeleteFunc(network.FedQueues(a.m), func(f network.FedQueue) bool {
			return !r.may(Write, f.Queue) || !r.may(Read, advisoryTopic("Consumer."+family(f.Queue)))
		}))
	}
}

// forClient gives a message without the names of others' queues.
func forClient(m *message.Message) *message.Message {
	if network.HasFedQueues(m) {
		m = m.Clone()
		network.SetFedQueues(m, nil)
	}
	return m
}

// wasFed reports whether the queue has had a copy of an arrival, by the topic from the same peer.
// That of another peer does not count: two brokers could each drop the other's, and none were left.
func (b *Broker) wasFed(q *destination, a *arrival) bool {
	if message.Visited(a.m.BrokerPath, b.opt.ID) || !b.fedByPeers.HasFrom(a.peer.ID, a.m) {
		return false
	}
	b.tellFedTwice(q)
	return true
}

// tellFedTwice warns, once, that a peer forwards a virtual topic and its queue without saying so.
func (b *Broker) tellFedTwice(q *destination) {
	if !q.fedTwice {
		q.fedTwice = true
		b.tell(Event{Kind: NotAsMeant, Dest: q.name, Text: "a peer forwards both this queue and its" +
			" virtual topic, so a duplicate that arrives late or is consumed on another broker is not" +
			` detected; exclude one of the two from the network connector, or set local="true" on the` +
			" virtualTopic"})
	}
}
