package configcheck

import (
	"slices"

	"hopwire/internal/config"
	"hopwire/internal/setup/topology"
)

// checkClients finds the brokers that send their clients to other brokers, where those do not get
// what one broker would give.
func (r *Report) checkClients() {
	for _, n := range r.network.Nodes {
		if n.RoamingClients {
			r.checkRoaming(n)
			continue
		}
		open := Opened(n.Broker)
		i := slices.IndexFunc(open, func(t *config.Transport) bool { return t.Cluster != nil })
		if i < 0 {
			continue
		}
		r.add(Risk, ClientsMove, open[i].Pos,
			"updateClusterClients sends clients to other brokers, and roamingClients is off",
			"a durable subscriber that moves misses its backlog or gets it twice, and a client id can"+
				" be connected twice",
			`set roamingClients="true" on each Hopwire broker of the network`)
	}
}

// checkRoaming finds a broker whose roamingClients has no effect.
func (r *Report) checkRoaming(n *topology.Node) {
	bridges := slices.Concat(n.Out, n.In)
	hasRoamingPeer := slices.ContainsFunc(bridges, func(b *topology.Bridge) bool {
		return b.From.RoamingClients && b.To.RoamingClients
	})
	hasUnknownPeer := slices.ContainsFunc(r.network.Unresolved, func(u topology.Unresolved) bool {
		return u.Owner == n
	})
	if len(bridges) > 0 && !hasRoamingPeer && !hasUnknownPeer {
		r.add(Risk, ClientsStay, n.Pos,
			"this broker has roamingClients, but none of its peers has",
			"its client ids and durable subscriptions stay apart from those of the other brokers",
			`set roamingClients="true" on each broker that clients use, and on those between them`)
	}
}
