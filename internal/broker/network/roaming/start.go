package roaming

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/lists"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A topic keeps no message for a subscription that its broker does not know. A broker that starts
// therefore takes no topic's message until it has the subscriptions of:
//
//   - each peer that is linked or away in its table, unless that only sends to this broker;
//   - each peer that one of its connectors is dialling for the first time;
//   - the brokers whose subscriptions a neighbour cannot pass on (command.Others);
//   - with roamingClients, at least one peer, because a broker with an empty disk may only be
//     dialled.
//
// A virtual topic's queues have arrived by then, because a peer sends them when the link opens.
//
// A peer without a link is awaited until the time limit channels.ForPublishers. A peer that has a
// link by then is awaited while it responds, because its subscriptions may be crossing a slow link.

// startCheck is the interval at which a starting broker looks whether it has all subscriptions.
const startCheck = 10 * time.Millisecond

// start is the state of a starting broker's wait for its peers' subscriptions.
type start struct {
	isOver     bool
	isChecking bool
	hearsay    []message.BrokerID // further brokers to wait for, which neighbours have named
	links      []*awaitedLink
	waiting    []func() // the callbacks of WhenStarted
}

// awaitedLink is a link whose peer's subscriptions have not all arrived.
type awaitedLink struct {
	*channels.Link
	wait *channels.Wait
}

// WatchDials connects the broker's network connectors.
func (w *Network) WatchDials(d network.Dials) { w.dials = d }

// Start is called when the table of peers has been restored. discovers says that a network
// connector finds its peers by discovery.
func (w *Network) Start(discovers bool) {
	w.discovers = discovers
	if w.scope == Clients && w.Directory().MayHaveUnknownPeers() {
		w.rt.After(w.channels.StartLeft(channels.ForClients), w.Directory().NoteIfAlone)
	}
}

// noteLink makes a starting broker wait for the subscriptions behind a new link.
func (w *Network) noteLink(l *channels.Link) {
	if w.start.isOver || !w.awaitsSubscriptionsOn(l) {
		return
	}
	if l.Forwards && l.Trusted && w.channels.StartLeft(channels.ForPublishers) > 0 {
		awaited := &awaitedLink{Link: l}
		awaited.wait = l.Await("its subscriptions", func() { lists.Remove(&w.start.links, awaited) })
		w.start.links = append(w.start.links, awaited)
	}
	w.checkStart()
}

// WhenStarted calls done in a later event, when AwaitedPeer returns "".
func (w *Network) WhenStarted(done func()) {
	if w.AwaitedPeer() == "" {
		w.rt.Soon(done)
		return
	}
	w.start.waiting = append(w.start.waiting, done)
	w.checkStart()
}

// checkStart polls AwaitedPeer, so that the wait for subscriptions ends even if no producer sends.
// Otherwise a peer that leaves long after the start would hold sends back.
func (w *Network) checkStart() {
	if w.start.isChecking {
		return
	}
	w.start.isChecking = true
	w.rt.After(startCheck, func() {
		w.start.isChecking = false
		if w.AwaitedPeer() != "" {
			w.checkStart()
		}
	})
}

// AwaitedPeer names a broker whose subscriptions this starting broker is waiting for. Once it has
// returned "", it always does.
func (w *Network) AwaitedPeer() string {
	if w.start.isOver {
		return ""
	}
	w.start.links = slices.DeleteFunc(w.start.links, func(l *awaitedLink) bool {
		if !l.HasDemand() {
			return false
		}
		l.wait.Stop()
		return true
	})
	if w.awaitsSubscriptions() && w.channels.StartLeft(channels.ForPublishers) > 0 {
		if awaited := w.findAwaited(); awaited != "" {
			return awaited
		}
	}
	if len(w.start.links) > 0 {
		return "broker " + w.start.links[0].PeerName
	}
	for _, done := range w.start.waiting {
		w.rt.Soon(done)
	}
	w.start = start{isOver: true}
	return ""
}

func (w *Network) findAwaited() string {
	directory := w.Directory()
	// heard says, for each peer that a link forwards to, whether its subscriptions have arrived.
	heard := map[message.BrokerID]bool{}
	for _, l := range w.channels.All() {
		if l.Forwards {
			heardSoFar, hasOtherLink := heard[l.Peer]
			isHeard := l.HasDemand() || !w.awaitsSubscriptionsOn(l)
			heard[l.Peer] = isHeard && (heardSoFar || !hasOtherLink)
		}
	}
	var names []string
	for _, p := range directory.Peers(network.PeerLinked, network.PeerAway) {
		hasDemand, forwards := heard[p.ID]
		if !hasDemand && (forwards || !w.onlySends(p)) {
			names = append(names, p.Name)
		}
	}
	isUnheard := func(id message.BrokerID) bool {
		return !heard[id] && id != w.rt.ID && directory.State(id) != network.PeerRetired
	}
	switch {
	case len(names) > 0:
		return "broker " + strings.Join(names[:min(len(names), network.HubLinks)], ", ")
	case slices.ContainsFunc(w.start.hearsay, isUnheard):
		return "a peer of its neighbours"
	case w.dials != nil && w.dials.FirstDial() != "":
		return "the peer of network connector " + w.dials.FirstDial()
	case w.scope == Clients && directory.MayHaveUnknownPeers() &&
		w.channels.StartLeft(channels.ForClients) > 0:
		return "any broker that dials this one"
	}
	return ""
}

// onlySends reports whether a peer that this broker does not forward to is linked by its own
// one-way bridge, and no connector of either broker may still open a link that forwards to it.
func (w *Network) onlySends(p network.KnownPeer) bool {
	if p.State != network.PeerLinked {
		return false
	}
	if n := w.linkTo(p.ID); n != nil && n.awaitsRole { // the peer may yet announce a duplex link
		return false
	}
	mayDial, _ := w.mayDial(p.ID)
	return !mayDial && !slices.Contains(w.start.hearsay, p.ID)
}

// mayDial reports whether any connector, and whether a duplex one, may yet open a link to a peer.
func (w *Network) mayDial(peer message.BrokerID) (byAny, byDuplex bool) {
	if w.discovers || w.dials == nil {
		return w.discovers, w.discovers
	}
	return w.dials.MayDial(peer)
}

// othersFor returns the peers whose subscriptions this broker cannot pass on over a link. A hub
// names no peer, because its spokes have no links to those peers. A broker names itself if its own
// subscriptions may come over another link, which it has yet to open.
func (w *Network) othersFor(l *channels.Link) (others []message.BrokerID) {
	if w.scope != Clients && w.scope != Demand {
		return nil
	}
	if !l.Receives {
		if _, byDuplex := w.mayDial(l.Peer); byDuplex {
			others = append(others, w.rt.ID)
		}
	}
	// Without roamingClients, the peer may be a spoke of a small hub, which never meets those peers.
	if w.channels.SummarizesRoutes() || w.scope == Demand {
		return others
	}
	states := []network.PeerState{network.PeerAway}
	if w.scope.reachOf(l) == 1 {
		states = append(states, network.PeerLinked)
	}
	for _, p := range w.Directory().Peers(states...) {
		if p.ID != l.Peer && len(others) < network.HubLinks {
			others = append(others, p.ID)
		}
	}
	return others
}

func (w *Network) noteOthers(others []message.BrokerID) {
	const limit = network.HubLinks * network.HubLinks
	if !w.start.isOver && len(w.start.hearsay)+len(others) <= limit {
		w.start.hearsay = append(w.start.hearsay, others...)
	}
}
