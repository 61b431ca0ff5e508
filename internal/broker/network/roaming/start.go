package roaming

import (
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A topic keeps no message for a subscription that its broker does not know. With roamingClients, a
// broker that starts therefore takes no topic's message until it has the subscriptions of:
//
//   - each peer that is linked or away in its table, unless that only sends to this broker;
//   - each peer that one of its connectors is dialling for the first time;
//   - the peers for which a neighbour cannot speak, which that names with its first role;
//   - at least one peer, because a broker with an empty disk may only be dialled.
//
// A virtual topic's queues have arrived by then, because a peer sends them when the link opens.

// subscriptionsWait is how long after its start a broker waits for a peer that it knows of. For a
// first peer of which it knows nothing, it waits for startWait.
const subscriptionsWait = 5 * time.Second

// startCheck is the interval at which a starting broker that has a link looks whether it has all.
const startCheck = 100 * time.Millisecond

// start is the state of that wait.
type start struct {
	isOver     bool
	isChecking bool
	hearsay    []message.BrokerID // see command.Others
}

// WatchDials connects the broker's network connectors.
func (w *Network) WatchDials(d network.Dials) { w.dials = d }

// Start is called when the table of peers has been restored. discovers says that a network
// connector finds its peers by discovery.
func (w *Network) Start(discovers bool) {
	w.discovers = discovers
	if w.scope == Clients && w.Directory().MayHaveUnknownPeers() {
		w.rt.After(startWait, w.Directory().NoteIfAlone)
	}
}

// checkStart ends the wait even if no send asks, so that a peer which leaves later holds back none.
func (w *Network) checkStart() {
	if w.scope != Clients || w.start.isOver || w.start.isChecking {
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

// AwaitedPeer names a broker whose subscriptions this one is waiting for. Once it has returned "",
// which it does within subscriptionsWait of the start, it always does.
func (w *Network) AwaitedPeer() string {
	if w.start.isOver {
		return ""
	}
	var awaited string
	if w.scope == Clients && w.rt.Mono() < w.rt.Started+subscriptionsWait {
		awaited = w.findAwaited()
	}
	if awaited == "" {
		w.start = start{isOver: true}
	}
	return awaited
}

func (w *Network) findAwaited() string {
	directory := w.Directory()
	heard := map[message.BrokerID]bool{} // for each peer that a link forwards to
	for _, l := range w.channels.All() {
		if l.Forwards {
			heardSoFar, hasOtherLink := heard[l.Peer]
			heard[l.Peer] = l.HasDemand() && (heardSoFar || !hasOtherLink)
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
	case directory.MayHaveUnknownPeers() && w.rt.Mono() < w.rt.Started+startWait:
		return "any broker that dials this one"
	}
	return ""
}

// onlySends reports whether a peer to which no link forwards has a link of its own, and no
// connector of either broker may add one that forwards.
func (w *Network) onlySends(p network.KnownPeer) bool {
	if p.State != network.PeerLinked {
		return false
	}
	if n := w.linkTo(p.ID); n != nil && n.awaitsRole { // it may yet announce a duplex link
		return false
	}
	mayDial, _ := w.mayDial(p.ID)
	return !mayDial && !slices.Contains(w.start.hearsay, p.ID)
}

// mayDial is network.Dials.MayDial, also for the peers that discovery has yet to find.
func (w *Network) mayDial(peer message.BrokerID) (byAny, byDuplex bool) {
	if w.discovers || w.dials == nil {
		return w.discovers, w.discovers
	}
	return w.dials.MayDial(peer)
}

// othersFor returns the peers whose subscriptions this broker cannot pass on over a link. A hub
// names none: its spokes have no link of their own to them. A broker names itself if its own
// subscriptions may come over another link, which it has yet to open.
func (w *Network) othersFor(l *channels.Link) (others []message.BrokerID) {
	if w.scope != Clients {
		return nil
	}
	if !l.Receives {
		if _, byDuplex := w.mayDial(l.Peer); byDuplex {
			others = append(others, w.rt.ID)
		}
	}
	if w.channels.SummarizesRoutes() {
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
