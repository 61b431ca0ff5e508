package demand

import (
	"cmp"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// pathsOf returns the paths beyond the peer that this broker can use for a remote consumer, as the
// peer sees them.
func (t *Table[E]) pathsOf(c *message.ConsumerInfo,
	remote network.RemoteDemand) []network.DemandPath {
	if len(c.BrokerPath) == 0 || t.Routed {
		return nil
	}
	// A route takes on a queue's message after any number of hops, and a topic's only for a durable
	// subscriber.
	continues := remote.Routed && (!c.Destination.IsTopic() || c.SubscriptionName != "")
	messageTTL := int32(-1)
	if c.Filter != nil && !continues {
		messageTTL = c.Filter.MessageTTL
	}
	isUnusable := func(p network.DemandPath) bool {
		return t.isTooFar(p.Brokers) || t.CheckRoute(p.Brokers) != ""
	}
	return slices.DeleteFunc(remote.Paths.Split(c.BrokerPath, messageTTL), isUnusable)
}

func (m *Member) setPaths(paths []network.DemandPath) {
	m.paths = nil
	if len(paths) > 0 {
		m.paths = new(paths)
	}
}

// isTooFar reports whether the consumerTTL rules out a consumer with the given path.
func (t *Table[E]) isTooFar(path []message.BrokerID) bool {
	ttl := t.Options.ConsumerTTL
	return len(path) > 0 && ttl > -1 && len(path) >= int(ttl)
}

// usablePath returns the broker path under which a remote consumer can be a member. A bridge's
// subscription to a topic has the path of its nearest subscriber. If that path leads through this
// broker, the subscription still counts for the subscribers on its other paths.
func (t *Table[E]) usablePath(c *message.ConsumerInfo,
	remote network.RemoteDemand) []message.BrokerID {
	if remote.Paths == "" || !c.Destination.IsTopic() || !message.Visited(c.BrokerPath, t.Self) {
		return c.BrokerPath
	}
	others := t.pathsOf(c, remote)
	if len(others) == 0 {
		return c.BrokerPath
	}
	return slices.MinFunc(others, func(a, b network.DemandPath) int {
		return len(a.Brokers) - len(b.Brokers)
	}).Brokers
}

// HasMoved reports whether a new advisory of a known consumer changes its member's Path. The member
// must then be removed and added again.
func (t *Table[E]) HasMoved(c *message.ConsumerInfo, remote network.RemoteDemand) bool {
	return slices.ContainsFunc(t.byConsumer[c.ID], func(e E) bool {
		m := e.base().Member(c.ID)
		return m.IsAlternative && !slices.Equal(m.Path, t.usablePath(c, remote))
	})
}

// BestPaths returns the paths to the members of a demand as this broker sees them. It leaves out
// each path that another of them replaces.
func (t *Table[E]) BestPaths(e E) (best SortedPaths) {
	d, ttl := e.base(), t.Options.MessageTTL
	excluded := t.Rules.ExcludedFrom(d.Dest)
	var all []network.DemandPath
	if d.HasPath(nil) {
		onPeer := network.DemandPath{MaxHops: network.AnyHops}
		all = append(all, onPeer.Over(t.Peer, ttl, excluded))
	}
	if len(d.Paths) == len(all) { // All members are on the peer, and there may be very many.
		return all
	}
	for i := range d.Members {
		if d.Members[i].paths == nil {
			continue
		}
		for _, p := range *d.Members[i].paths {
			if len(p.Brokers) > 0 {
				all = append(all, p.Over(t.Peer, ttl, excluded))
			}
		}
	}
	slices.SortFunc(all, comparePaths)
	for _, p := range all {
		if !best.Replace(p) {
			best = append(best, p)
		}
	}
	return best
}

// SortedPaths are paths that are ordered by their consumers' broker.
type SortedPaths []network.DemandPath

// Replace reports whether one of the paths replaces p.
func (paths SortedPaths) Replace(p network.DemandPath) bool {
	i, _ := slices.BinarySearchFunc(paths, p, func(a, b network.DemandPath) int {
		return cmp.Compare(a.Brokers[0], b.Brokers[0])
	})
	for ; i < len(paths) && paths[i].Brokers[0] == p.Brokers[0]; i++ {
		if paths[i].Replaces(p) {
			return true
		}
	}
	return false
}

// comparePaths orders paths by their consumers' broker. A path comes before those that it replaces.
func comparePaths(a, b network.DemandPath) int {
	return cmp.Or(cmp.Compare(a.Brokers[0], b.Brokers[0]), len(a.Brokers)-len(b.Brokers),
		cmp.Compare(b.MaxHops, a.MaxHops), len(a.Excluded)-len(b.Excluded),
		slices.Compare(a.Brokers, b.Brokers))
}
