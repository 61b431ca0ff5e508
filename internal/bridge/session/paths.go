package session

import (
	"slices"

	"hopwire/internal/bridge/demand"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// In a loop of links with a TTL, several paths lead to one consumer, and a TTL may pass only some
// of them. So a subscription advertises its paths with the hops that their messageTTLs leave
// (network.DemandPath), and three rules use them:
//
//   - A subscription is suppressed only if other subscriptions have paths that are as good
//     (suppress.go).
//   - A topic's subscription is demand if any of its paths is usable, not only that of its nearest
//     subscriber (package demand).
//   - A queue's message takes a path that it fits, if there is one (ttl.go).
//
// By induction over the length of a path, every broker then has a subscription on each best path to
// each consumer. The first two rules apply to links between Hopwire brokers. The third also
// applies to links with ActiveMQ, as far as its advisories show a path.

// comparesPaths reports whether the peer advertises all its best paths, and compares them too.
func (s *Session) comparesPaths() bool {
	return !s.table.Routed && s.hello.HopwireLevel > 0
}

// subscriptionPaths are the paths of a subscription on a link that does not route.
type subscriptionPaths struct {
	best       demand.SortedPaths // to all its members
	advertised demand.SortedPaths // those of best that the peers need
	text       network.Paths      // of advertised
	omitsSome  bool               // another subscription advertises a path in place of one
}

// noPaths is shared by all routes, and is never changed.
var noPaths subscriptionPaths

// reviewPaths updates d.paths after a change of the members, or of another subscription's paths.
func (d *demandSub) reviewPaths() {
	s := d.session
	if s.table.Routed || d.Dest.IsAdvisory() {
		return
	}
	before, now := d.paths, &subscriptionPaths{}
	if d.stored == nil || !d.stored.closed { // A closed network durable takes no new message.
		now.best = s.table.BestPaths(d)
	}
	now.advertised = now.best
	if d.Dest.IsTopic() && slices.ContainsFunc(now.best, leadsBeyondPeer) {
		now.advertised, now.omitsSome = d.neededOf(now.best)
	}
	implied := network.DemandPath{Brokers: message.AppendPath(d.path, s.peer.ID),
		MaxHops: network.MaxHopsOf(s.opts.MessageTTL)}
	if len(now.advertised) != 1 || !now.advertised[0].Equal(implied) {
		now.text = network.JoinPaths(now.advertised)
	}
	d.paths = now
	if mayHaveLost(before.advertised, now.advertised) {
		d.passOnPaths()
	}
	if mayHaveLost(before.best, now.best) { // Those paths may have suppressed other subscriptions.
		s.group.reconsider(d.Dest)
	}
}

func mayHaveLost(before, now []network.DemandPath) bool {
	return len(before) > 0 && !slices.EqualFunc(before, now, network.DemandPath.Equal)
}

func leadsBeyondPeer(p network.DemandPath) bool { return len(p.Brokers) > 1 }

// neededOf returns the paths of a topic's subscription that other brokers need. In a mesh, every
// subscription would otherwise repeat the news of every subscriber.
func (d *demandSub) neededOf(best demand.SortedPaths) (needed demand.SortedPaths, omitsSome bool) {
	for _, p := range best {
		switch {
		case !leadsBeyondPeer(p):
			needed = append(needed, p)
		case p.MaxHops <= 0: // No other broker's message can take it.
		case d.anyRival(func(x *demandSub) bool { return x.paths.advertised.Replace(p) }):
			omitsSome = true
		default:
			needed = append(needed, p)
		}
	}
	return needed, omitsSome
}

// passOnPaths lets the other subscriptions advertise the paths that they have left to d. It must
// precede the advisory in which d gives up a path, so that the peers' demand has no gap.
func (d *demandSub) passOnPaths() {
	if !d.Dest.IsTopic() || d.session.table.Routed {
		return
	}
	for x := range d.pathRivals {
		switch {
		case !x.paths.omitsSome:
		case x.stored != nil:
			x.updateDurable()
		default:
			x.session.updateDescription(x)
		}
	}
}

// pathRivals yields the other subscriptions that take the same messages as d to some consumers.
func (d *demandSub) pathRivals(yield func(*demandSub) bool) {
	for _, s := range d.session.group.rivals(d) {
		for _, x := range s.table.OfDestination(d.Dest) {
			isOpen := x.State == demand.Active && s.phase != Ended && len(x.Members) > 0
			if x != d && isOpen && x.Durable == d.Durable && !yield(x) {
				return
			}
		}
	}
}

// anyRival reports whether is holds for one of pathRivals.
func (d *demandSub) anyRival(is func(*demandSub) bool) bool {
	for x := range d.pathRivals {
		if is(x) {
			return true
		}
	}
	return false
}

// hasBetterPath reports whether d has a path that no other subscription's path replaces.
func (d *demandSub) hasBetterPath() bool {
	// With this setting, the user has asked for one subscription for all paths to a queue.
	merges := func(x *demandSub) bool { return x.session.opts.ConduitNetworkQueueSubscriptions }
	if d.Dest.IsQueue() && d.anyRival(merges) {
		return false
	}
	return slices.ContainsFunc(d.session.table.BestPaths(d), func(p network.DemandPath) bool {
		return p.MaxHops >= 0 &&
			!d.anyRival(func(x *demandSub) bool { return x.paths.best.Replace(p) })
	})
}

// storedPaths returns the paths in the metadata of a network durable, as its peer sees them.
func storedPaths(t *network.DurableMetadata) []network.DemandPath {
	paths := t.AllPaths()
	for i := range paths {
		p := &paths[i]
		p.Brokers = p.Brokers[:len(p.Brokers)-1]
		if p.MaxHops != network.AnyHops {
			p.MaxHops++
		}
	}
	return paths
}
