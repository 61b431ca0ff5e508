package ingress

import (
	"slices"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
)

// A broker that has just started holds back its clients' sends to topics until it has its peers'
// subscriptions (package roaming). They wait in the list of their connection's resends, so that no
// later send or commit of that connection overtakes them.
//
// A peer's message waits only if a rule of this broker copies it to a topic. Flow control blocks
// it, so its link goes on and the peer can take it back.

// routePoll is how often a held send checks awaitsRoutes, which lasts one round trip.
const routePoll = time.Millisecond

// starting is the state of that wait.
type starting struct {
	isOver    bool
	isAwaited bool
	held      []*Sender // whose first waiting send is held back
	wasNoted  bool      // in the log
}

// AwaitsPeers reports whether a message to a destination must wait for the peers' subscriptions.
func (in *Ingress) AwaitsPeers(to message.Destination) bool {
	if !in.isStarting() {
		return false
	}
	// A temporary topic has a wait of its own.
	isTopic := func(d message.Destination) bool { return d.Kind == message.Topic && !d.IsAdvisory() }
	return slices.ContainsFunc(to.Split(), isTopic) ||
		slices.ContainsFunc(in.dests.Expand(to), isTopic)
}

func (in *Ingress) isStarting() bool {
	if in.starting.isOver {
		return false
	}
	in.starting.isOver = in.peering.AwaitedPeer() == ""
	return !in.starting.isOver
}

// awaitsPeers is AwaitsPeers for a client's send. One with an id waits for the links too, over
// which the peers are asked about it.
func (s *Send) awaitsPeers() bool {
	return s.in.AwaitsPeers(s.Name) || (s.hasOpenQuestion() && s.in.isStarting())
}

// awaitsRoutes reports whether a send goes to a spoke's new queue, which its hub has not described
// yet. The message's place in a group, or before an exclusive consumer, depends on that.
func (s *Send) awaitsRoutes() bool {
	if !s.in.rt.Roaming || s.Name.Kind != message.Queue || s.purpose != Now {
		return false
	}
	d := s.Dest()
	return d.Queue.AwaitsRoutes() && d.LeasesGroups()
}

func (s *Send) isHeld() bool { return s.awaitsRoutes() || s.awaitsPeers() || s.awaitsRecall() }

// holdForPeers reports whether a connection's first waiting send is held back. It then calls
// askAboutResends when the wait is over.
func (sd *Sender) holdForPeers() bool {
	in, r := sd.in, &sd.resends
	if len(r.waiting) > 0 && r.waiting[0].awaitsRoutes() {
		in.rt.After(routePoll, sd.askAboutResends)
		return true
	}
	if len(r.waiting) == 0 || !r.waiting[0].awaitsPeers() {
		sd.recalls.isHolding = len(r.waiting) > 0 && r.waiting[0].awaitsRecall()
		return sd.recalls.isHolding
	}
	first, st := r.waiting[0], &in.starting
	d := first.Dest()
	d.CountReason(message.AwaitingPeers, 1)
	if !st.wasNoted {
		st.wasNoted = true
		in.rt.Emit(event.Event{Kind: event.SendBlocked, Reason: message.AwaitingPeers, Dest: d.Name,
			Text: sd.label() + ", until this broker has the subscriptions of " +
				in.peering.AwaitedPeer()})
	}
	in.awaitStart()
	st.held = append(st.held, sd)
	return true
}

// copiesAwaitPeers reports whether a rule copies a destination's messages to another topic, and
// those copies must wait for the peers' subscriptions.
func (in *Ingress) copiesAwaitPeers(d *dest.Destination) bool {
	if !d.IsVirtual() || !in.AwaitsPeers(d.Name) {
		return false
	}
	return slices.ContainsFunc(in.dests.Expand(d.Name), func(to message.Destination) bool {
		return to.Kind == message.Topic && to != d.Name
	})
}

// awaitStart arranges for the release of the sends that are held back.
func (in *Ingress) awaitStart() {
	if !in.starting.isAwaited {
		in.starting.isAwaited = true
		in.peering.WhenStarted(in.releaseHeld)
	}
}

func (in *Ingress) releaseHeld() {
	held := in.starting.held
	in.starting = starting{isOver: true}
	in.SpaceFreed()
	for _, sd := range held {
		sd.askAboutResends()
	}
}

// heldAt returns the sends to a destination that are held back, or wait behind such a send.
func (in *Ingress) heldAt(d *dest.Destination) (sends []*Send) {
	for _, sd := range in.starting.held {
		for _, s := range sd.resends.waiting {
			if dest.First(s.Name) == d.Name {
				sends = append(sends, s)
			}
		}
	}
	return sends
}

// AwaitedPeer names the broker that held sends wait for.
func (in *Ingress) AwaitedPeer() string { return in.peering.AwaitedPeer() }
