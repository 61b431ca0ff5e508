package dest

import (
	"cmp"
	"slices"

	"hopwire/internal/broker/audit"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/virtual"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A virtual topic's queue that bridges carry is one queue across the network, and must get one copy
// of each message. The first broker on the message's path that has the queue makes that copy, and
// the topic message lists the queues already fed (network.FedQueues) for Hopwire peers. If a peer
// sends both the topic message and the queue's copy without that list, the second arrival is
// recognised from recent history.

// feeding tracks which queues one message has fed.
type feeding struct {
	r       *Registry
	m       *message.Message
	fed     []network.FedQueue
	byQueue map[message.Destination]int // index in fed
}

func (r *Registry) newFeeding(m *message.Message) feeding {
	f := feeding{r: r, m: m, fed: network.FedQueues(m)}
	if f.fed != nil {
		f.byQueue = make(map[message.Destination]int, len(f.fed))
	}
	for i, x := range f.fed {
		f.byQueue[x.Queue] = i
	}
	return f
}

// admits reports whether a virtual topic's queue gets a copy on this broker.
func (f *feeding) admits(c virtual.Target) bool {
	r, m := f.r, f.m
	if len(m.BrokerPath) == 0 {
		return r.Feeds(c, m)
	}
	q := r.Find(c.To)
	switch listed, arrived := f.fedElsewhere(c); {
	case listed:
	case arrived:
		q.warnFedTwice()
	case r.Feeds(c, m):
		q.fedByPeer = true
		r.virtual.fedByPeers.Add(&m.ID, fedKey(m.BrokerPath[len(m.BrokerPath)-1], c.To), fedMessages)
		if len(m.BrokerPath) > 1 {
			r.virtual.fedFromAfar.Add(&m.ID, fedKey("", c.To), fedMessages)
		}
		return true
	default:
		return false
	}
	q.CountReason(message.FedElsewhere, 1)
	return false
}

// ShareVirtualQueues sets the function that says whether a virtual topic's queue exists on a peer
// too, as soon as the peer has heard of it.
func (r *Registry) ShareVirtualQueues(with func(message.BrokerID, message.Destination) bool) {
	r.virtual.sharesQueue = with
}

// mayBeFedTwice reports whether other brokers may make the same copy. The message has left a peer
// that had not heard of the queue yet, and each broker that it goes to then feeds the queue. None
// may leave that to the others: the peer may have been cut off when the queue's consumer was
// confirmed.
func (f *feeding) mayBeFedTwice(c virtual.Target) bool {
	path, shares := f.m.BrokerPath, f.r.virtual.sharesQueue
	if c.By == nil || len(path) == 0 || shares == nil {
		return false
	}
	_, listed := f.byQueue[c.To]
	return !listed && shares(path[len(path)-1], c.To)
}

// fedElsewhere reports whether the message lists a copy that can reach all consumers of the queue,
// or whether such a copy has already arrived.
func (f *feeding) fedElsewhere(c virtual.Target) (listed, arrived bool) {
	q, own := f.r.Find(c.To), f.m.Clone()
	own.Destination, own.OriginalDestination = c.To, c.Original
	if i, ok := f.byQueue[c.To]; ok && !q.leadsBeyond(f.fed[i], own) {
		return true, false
	}
	return false, q.Dedup != nil &&
		q.Dedup.Lookup(message.NewDedupKey(own, c.To, own.BrokerPath, f.r.rt.ID)) != audit.Unknown
}

// leadsBeyond reports whether a copy in this queue could reach consumers, while the earlier copy
// reaches none that this broker knows. If it reaches any, a second copy would be a duplicate.
func (d *Destination) leadsBeyond(earlier network.FedQueue, m *message.Message) bool {
	now := d.r.rt.Mono()
	beyond := false
	for _, b := range d.Bridges {
		sub := b.Subscription()
		if message.Visited(m.BrokerPath, sub.Peer) || IsFinalRefusal(b.Decide(d, m, 0, now, now)) {
			continue
		}
		if earlier.Covers(sub) {
			return false
		}
		beyond = true
	}
	return beyond && !d.hasConsumerFor(m)
}

// annotate lists the fed queues in a topic message that may cross a bridge.
func (f *feeding) annotate(t Target, copies []virtual.Target) {
	var all []network.FedQueue
	if len(t.Dest.Shared) > 0 {
		all = f.fed
	}
	if d := t.Dest; d.Name.IsTopic() && (len(d.Bridges) > 0 ||
		slices.ContainsFunc(d.PeerBindings, func(h *Binding) bool { return h.Sub.Metadata.Peer != "" })) {
		all = slices.Clip(f.fed)
		for _, c := range copies {
			if c.By != nil {
				all = append(all, network.FedQueue{Queue: c.To, Reach: network.Anywhere})
			}
		}
	}
	network.SetFedQueues(t.Message, all)
}

// PredictFed lists in a message that is being relayed the queues that the virtual topic is about to
// feed on this broker.
func (d *Destination) PredictFed(m *message.Message) {
	r := d.r
	f := r.newFeeding(m)
	sent := []virtual.Target{{To: d.Name, Original: m.OriginalDestination}}
	f.annotate(Target{d, m}, r.virtual.table.Resolve(m, sent, func(c virtual.Target) bool {
		listed, arrived := f.fedElsewhere(c)
		return !listed && !arrived && r.skipReason(c, m) == ""
	}))
}

// RestoreFed lists in a message the queues that it fed here when it first arrived, by a path that
// was detour hops longer.
func (d *Destination) RestoreFed(m *message.Message, detour int) {
	if d.fanOut == nil {
		return
	}
	all := network.FedQueues(m)
	for _, c := range d.VirtualTargets() {
		if d.r.virtual.fedFromAfar.HasID(&m.ID, fedKey("", c.To)) {
			all = append(all, network.FedQueue{Queue: c.To, Reach: network.Anywhere, Detour: detour})
		}
	}
	network.SetFedQueues(m, all)
}

// WasFed reports whether the queue already got a copy of a message through its virtual topic, from
// the same peer. A copy from another peer does not count: two brokers could each drop the other's
// copy and leave none.
func (d *Destination) WasFed(peer message.BrokerID, m *message.Message) bool {
	if !d.fedByPeer || message.Visited(m.BrokerPath, d.r.rt.ID) ||
		!d.r.virtual.fedByPeers.HasID(&m.ID, fedKey(peer, m.Destination)) {
		return false
	}
	d.warnFedTwice()
	return true
}

func (d *Destination) warnFedTwice() {
	if !d.warnedFed {
		d.warnedFed = true
		d.r.rt.Emit(event.Event{Kind: event.SendWarning, Dest: d.Name,
			Text: "a peer forwards both this queue and its virtual topic, so a duplicate that arrives" +
				" late or is consumed on another broker is not detected; exclude one of the two from the" +
				` network connector, or set local="true" on the virtualTopic`})
	}
}

// RouteOrigin returns the broker to whose consumers a routed subscription leads, or "" for a
// subscription that is not routed.
func RouteOrigin(s *network.Subscription) message.BrokerID {
	if !s.Routed {
		return ""
	}
	return s.Info.BrokerPath[0]
}

// Readdress gives new target brokers to a copy that this broker has made of a peer's message. With
// sole set, the copy replaces a queue message that no other broker can copy, and goes to all
// subscribers. Otherwise brokers that have the same virtual destination rules are left out, because
// they make their own copy.
func (t Target) Readdress(sole bool) {
	if len(t.Message.BrokerPath) == 0 {
		return
	}
	var to []message.BrokerID
	if t.Dest.Name.IsTopic() {
		for _, b := range t.Dest.Bridges {
			if s := b.Subscription(); sole || !s.OwnVirtual {
				to = append(to, cmp.Or(RouteOrigin(s), s.Peer))
			}
		}
		for _, h := range t.Dest.PeerBindings {
			for _, w := range h.Sub.Metadata.AllWays() {
				if sole || !w.Ruled {
					to = append(to, w.Origin())
				}
			}
		}
	}
	network.SetTargets(t.Message, to)
}

// fedMessages is how many copies of peers' messages are remembered at least.
const fedMessages = 4096

// fedKey names the copies that a peer's messages have put into a destination.
func fedKey(peer message.BrokerID, to message.Destination) string {
	return string(peer) + " " + to.String()
}
