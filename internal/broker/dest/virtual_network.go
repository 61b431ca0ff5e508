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

// The target of a rule is one destination across the network if bridges carry it, and must get one
// copy of each message. The first broker on the message's path that has the rule makes that copy;
// for a virtual topic, the first that also has the queue. The message lists the targets already fed
// (network.FedQueues) for Hopwire peers. If a peer sends both the message and its copy without that
// list, the second arrival is recognised from recent history.

// feeding tracks which destinations one message has fed.
type feeding struct {
	r       *Registry
	m       *message.Message
	fed     []network.FedQueue
	byQueue map[message.Destination]int  // index in fed
	copied  map[message.Destination]bool // the targets on this broker; see copiedFrom
	skipped bool                         // a target has got its copy on another broker
	// isRefused means that a queue has got no copy, for a reason that is counted on that queue.
	isRefused bool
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

// MarkCopied lists the targets of this broker's rules as fed in a queue message, which must not be
// shared. It is for a message that such rules have kept in its queue before, and have copied then.
func (r *Registry) MarkCopied(m *message.Message) {
	if !r.virtual.table.Forwards(m.Destination) {
		return
	}
	// A dead letter, or a copy by another broker's rule, may have met the rules under another name.
	from := m.OriginalDestination
	if !from.IsZero() && !slices.Contains(r.Expand(from), m.Destination) {
		return
	}
	isCopy := map[message.Destination]bool{}
	var copies []network.FedQueue
	isKept := false
	admitAll := func(virtual.Target) bool { return true }
	for _, c := range r.virtual.table.Resolve(m, []virtual.Target{{To: m.Destination}}, admitAll) {
		if c.To == m.Destination {
			isKept = true
			continue
		}
		isCopy[c.To] = true
		copies = append(copies, fedHere(c.To))
	}
	if !isKept { // the rules have changed since
		return
	}
	others := slices.DeleteFunc(network.FedQueues(m), func(f network.FedQueue) bool {
		return isCopy[f.Queue]
	})
	network.SetFedQueues(m, append(copies, others...))
}

// fedHere returns the entry for a copy that this broker has made.
func fedHere(to message.Destination) network.FedQueue {
	return network.FedQueue{Queue: to, Reach: network.Anywhere}
}

// admits reports whether the target of a rule gets a copy on this broker.
func (f *feeding) admits(c virtual.Target) bool {
	r, m := f.r, f.m
	if _, isListed := f.byQueue[c.To]; !isListed && len(m.BrokerPath) == 0 {
		return r.Feeds(c, m)
	}
	d := r.Get(c.To)
	switch listed, arrived := f.fedElsewhere(c); {
	case listed:
	case arrived:
		d.warnFedTwice()
	case r.Feeds(c, m):
		d.rememberFed(m, c.Original)
		return true
	default:
		return false
	}
	f.skipped = true
	d.CountReason(message.FedElsewhere, 1)
	return false
}

// rememberFed records that a rule has copied a message from source, if a peer has forwarded it.
func (d *Destination) rememberFed(m *message.Message, source message.Destination) {
	path, v := m.BrokerPath, &d.r.virtual
	if len(path) == 0 {
		return
	}
	d.fedByPeer = true
	v.fedByPeers.Add(&m.ID, d.copyKey(path[len(path)-1], source), fedMessages)
	if len(path) > 1 && d.Name.IsQueue() {
		v.fedFromAfar.Add(&m.ID, fedKey("", d.Name), fedMessages)
	}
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
	i, isListed := f.byQueue[c.To]
	q := f.r.Find(c.To)
	if q == nil {
		return isListed, false
	}
	own := f.m.Clone()
	own.Destination, own.OriginalDestination = c.To, c.Original
	if isListed && !q.leadsBeyond(f.fed[i], own) {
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
		if sub.Offloads || message.Visited(m.BrokerPath, sub.Peer) ||
			IsFinalRefusal(b.Decide(d, m, 0, now, now)) {
			continue
		}
		if earlier.Covers(sub) || d.isKnownUpstream(sub.ConsumersBroker(), m) {
			return false
		}
		beyond = true
	}
	return beyond && !d.hasConsumerFor(m)
}

// isKnownUpstream reports whether a message has passed a broker that knows the queue's consumers on
// a given broker. The earlier copy takes that way to them, however long other paths are.
func (d *Destination) isKnownUpstream(consumers message.BrokerID, m *message.Message) bool {
	isVisited := func(id message.BrokerID) bool { return message.Visited(m.BrokerPath, id) }
	return isVisited(consumers) || slices.ContainsFunc(d.Bridges, func(b Bridge) bool {
		sub := b.Subscription()
		return sub.ConsumersBroker() == consumers && slices.ContainsFunc(sub.Info.BrokerPath, isVisited)
	})
}

// annotate lists the fed destinations in a copy that may cross a bridge.
func (f *feeding) annotate(t Target, copies []virtual.Target) {
	var all []network.FedQueue
	switch d := t.Dest; {
	case d.Name.IsQueue(): // a bridge may come while the message waits
		if d.Name == f.m.Destination {
			all = slices.Clip(f.fed)
		}
		all = append(all, f.copiedFrom(d, copies)...)
		if f.m.Destination.IsTopic() && len(f.m.BrokerPath) > 0 {
			all = append(all, network.CopiedOnTheWay)
		}
	case len(d.Bridges) > 0 || slices.ContainsFunc(d.PeerBindings, isForPeer):
		all = slices.Clip(f.fed)
		for _, c := range copies {
			if c.By != nil {
				all = append(all, fedHere(c.To))
			}
		}
		all = append(all, f.copiedFrom(d, copies)...)
	case len(d.Shared) > 0:
		all = f.fed
	}
	network.SetFedQueues(t.Message, all)
}

func isForPeer(h *Binding) bool { return h.Sub.Metadata.Peer != "" }

// copiedFrom returns the entries that keep another broker's rules for d from repeating a copy. It
// leaves out those that annotate adds anyway.
func (f *feeding) copiedFrom(d *Destination, copies []virtual.Target) (all []network.FedQueue) {
	if !d.IsVirtual() {
		return nil
	}
	if f.copied == nil {
		f.copied = make(map[message.Destination]bool, len(copies))
		for _, c := range copies {
			f.copied[c.To] = true
		}
	}
	isTopic := d.Name.IsTopic()
	hasEarlierEntries := isTopic || d.Name == f.m.Destination
	for _, t := range d.VirtualTargets() {
		switch i, isListed := f.byQueue[t.To]; {
		case t.To == d.Name, isTopic && t.By != nil:
		case f.copied[t.To]:
			all = append(all, fedHere(t.To))
		case isListed && !hasEarlierEntries:
			all = append(all, f.fed[i])
		}
	}
	return all
}

// PredictFed lists in a message that is being relayed the queues that the topic's rules are about
// to feed on this broker. It lists no topic, because Readdress keeps such a copy from the brokers
// that can make their own.
func (d *Destination) PredictFed(m *message.Message) {
	r := d.r
	f := r.newFeeding(m)
	sent := []virtual.Target{{To: d.Name, Original: m.OriginalDestination}}
	copies := r.virtual.table.Resolve(m, sent, func(c virtual.Target) bool {
		listed, arrived := f.fedElsewhere(c)
		return !listed && !arrived && r.skipReason(c, m) == ""
	})
	f.annotate(Target{d, m}, slices.DeleteFunc(copies, func(c virtual.Target) bool {
		return c.To.IsTopic()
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

// WasFed reports whether a rule has already given the destination a copy of a message that came
// from the same peer. A copy from another peer does not count: two brokers could each drop the
// other's copy and leave none.
func (d *Destination) WasFed(peer message.BrokerID, m *message.Message) bool {
	if !d.HasCopyFrom(peer, m) || message.Visited(m.BrokerPath, d.r.rt.ID) {
		return false
	}
	d.warnFedTwice()
	return true
}

func (d *Destination) warnFedTwice() {
	if d.warnedFed {
		return
	}
	d.warnedFed = true
	const risk = ", so a duplicate that arrives late or is consumed on another broker is not" +
		" detected; exclude one of the two from the network connector, or "
	text := "a peer forwards both this destination and the one whose messages are copied to it" +
		risk + "run Hopwire on that peer"
	if d.r.virtual.table.Feeder(d.Name) != nil {
		text = "a peer forwards both this queue and its virtual topic" + risk +
			`set local="true" on the virtualTopic`
	}
	d.r.rt.Emit(event.Event{Kind: event.SendWarning, Dest: d.Name, Text: text})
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
// sole set, it is the copy of a queue message, which no other broker copies, and goes to all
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

// copyKey is fedKey for the copies from one source. A message and its dead letter have one id, and
// each may be copied to a composite's target. Brokers may differ in setOriginalDestination, so the
// source does not count for a virtual topic's queue.
func (d *Destination) copyKey(peer message.BrokerID, source message.Destination) string {
	if d.r.virtual.table.Feeder(d.Name) != nil {
		return fedKey(peer, d.Name)
	}
	return fedKey(peer, d.Name) + " " + source.String()
}
