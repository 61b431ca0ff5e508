package session

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
)

// suppression offers d to its route, and returns why it must not subscribe now, or "".
func (g *Group) suppression(d *demandSub) message.Reason {
	switch {
	case !g.offer(d):
		return d.notChosenReason()
	case g.isDuplicate(d, d.session.table.OptionsOf(d).Priority, false):
		return message.DuplicateMessage // counts a duplicate subscription, not a message
	}
	return ""
}

// isDuplicate reports whether every consumer behind d is already served by another subscription, of
// any session, with at least the given priority, or with a higher one if above is set.
func (g *Group) isDuplicate(d *demandSub, priority int8, above bool) bool {
	if !d.session.opts.SuppressesDuplicates(d.Dest) && !g.local.BestRouteOnly(d.Dest) ||
		len(d.Members) == 0 || d.neverSuppressed() || d.Dest.IsAdvisory() {
		return false
	}
	if above {
		priority++
	}
	for i := range d.Members {
		if m := &d.Members[i]; !m.IsAlternative && !g.served(d, m.Origins, priority) {
			return false
		}
	}
	// The other subscriptions may serve those consumers by a detour, which uses up a TTL.
	return !d.session.comparesPaths() || !d.hasBetterPath()
}

// rivals returns the sessions that may serve the same consumers as d. Routes need no search,
// because only the links to one peer compete for them (mayReplace).
func (g *Group) rivals(d *demandSub) []*Session {
	if g.farReaching == 0 {
		return g.byPeer[d.session.peer.ID]
	}
	return g.byDemand[d.Dest]
}

func (g *Group) served(d *demandSub, origins []message.ConsumerID, priority int8) bool {
	for _, s := range g.rivals(d) {
		for _, x := range s.table.OfDestination(d.Dest) {
			if x == d || x.State != demand.Active || x.priority < priority || !x.mayReplace(d) {
				continue
			}
			if slices.ContainsFunc(origins, x.Represents) {
				return true
			}
		}
	}
	return false
}

// mayReplace reports whether d can make x a duplicate. For a broker beyond the peer, the route has
// already chosen the peer, so only links to that peer compete. A longer path to a queue never
// replaces a shorter one, because it uses up TTL that brokers further back need.
func (d *demandSub) mayReplace(x *demandSub) bool {
	if d.Dest.IsQueue() && len(d.path) > len(x.ShortestPath()) {
		return false
	}
	if d.strands && x.session.comparesPaths() && d.session.peer.ID != x.session.peer.ID {
		return false
	}
	// Other routes, and the messages that name their targets, depend on a link that routes.
	if x.session.table.Routed && !d.session.table.Routed {
		return false
	}
	return (d.Durable || !x.Durable) && d.Origin == x.Origin && (!d.Far() || d.rank() == x.rank())
}

// NoteStranded implements network.SuppressingFilter. The paths that are otherwise as good as this
// one may take the message, so they are no duplicates any more.
func (d *demandSub) NoteStranded() {
	if !d.strands {
		d.strands = true
		d.session.group.reconsider(d.Dest)
	}
}

// suppressDuplicates suppresses the subscriptions that d, which has just opened, makes duplicates.
// A longer path suppresses none: two brokers that each preferred the other to their own path would
// oscillate for ever.
func (g *Group) suppressDuplicates(d *demandSub) {
	if d.Dest.IsAdvisory() {
		return // no two links share an advisory consumer
	}
	for _, s := range g.rivals(d) {
		for _, x := range slices.Clone(s.table.OfDestination(d.Dest)) {
			shorter := d.Dest.IsQueue() && len(d.path) < len(x.path)
			preferred := x.priority < d.priority && len(d.path) <= len(x.path)
			if x.State == demand.Active && (shorter || preferred) && g.isDuplicate(x, x.priority, !shorter) {
				s.beginClose(x, demand.Yielding)
			}
		}
	}
}

// reconsider soon retries the suppressed subscriptions for a destination, because the subscription
// that suppressed them may have closed.
func (g *Group) reconsider(dest message.Destination) {
	if dest.IsAdvisory() {
		return
	}
	if g.toReconsider = append(g.toReconsider, dest); len(g.toReconsider) > 1 {
		return
	}
	g.env.Soon(func() {
		again := g.toReconsider
		g.toReconsider = nil
		g.reopen(again)
	})
}

// reopen opens the waiting subscriptions for some destinations, session by session.
func (g *Group) reopen(dests []message.Destination) {
	of, seen := map[*Session][]message.Destination{}, map[message.Destination]bool{}
	for _, dest := range dests {
		if !seen[dest] {
			seen[dest] = true
			for _, s := range g.byDemand[dest] {
				of[s] = append(of[s], dest)
			}
		}
	}
	byAge := func(a, b *Session) int { return cmp.Compare(a.number, b.number) }
	for _, s := range slices.SortedFunc(maps.Keys(of), byAge) {
		for _, dest := range of[s] {
			for _, d := range slices.Clone(s.table.OfDestination(dest)) {
				s.open(d)
			}
		}
	}
}
