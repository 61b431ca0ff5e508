package policy

import "regexp"

// Cluster holds the options of a transport connector with updateClusterClients.
type Cluster struct {
	Rebalance bool             // rebalanceClusterClients
	OnRemove  bool             // updateClusterClientsOnRemove
	Filter    []*regexp.Regexp // updateClusterFilter, on broker names; empty allows all
	URL       string           // the connector's published address; "" is the broker's
}
