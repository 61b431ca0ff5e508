package configcheck

import (
	"slices"

	"hopwire/internal/config"
)

// checkClients finds the brokers that send their clients to other brokers, where those do not get
// what one broker would give.
func (r *Report) checkClients() {
	for _, n := range r.network.Nodes {
		open := Opened(n.Broker)
		i := slices.IndexFunc(open, func(t *config.Transport) bool { return t.Cluster != nil })
		if i < 0 || n.RoamingClients {
			continue
		}
		r.add(Risk, ClientsMove, open[i].Pos,
			"updateClusterClients sends clients to other brokers, and roamingClients is off",
			"a durable subscriber that moves misses its backlog or gets it twice, and a client id can"+
				" be connected twice",
			`set roamingClients="true" on each Hopwire broker of the network`)
	}
}
