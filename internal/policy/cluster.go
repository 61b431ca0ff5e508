package policy

import "regexp"

// Cluster is what a transport connector with updateClusterClients tells its failover clients.
type Cluster struct {
	Rebalance bool             // rebalanceClusterClients
	OnRemove  bool             // updateClusterClientsOnRemove
	Filter    []*regexp.Regexp // updateClusterFilter: names of brokers; none is all
}
