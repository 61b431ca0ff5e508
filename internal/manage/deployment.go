package manage

// Deployment is a set of files that hopwire deploy has installed on the hosts of a cluster.
type Deployment struct {
	Number int64 `json:"number"` // rises with each deployment of the cluster
	// ID is equal on hosts that run the same deployment. Two deployments can have one Number, if they
	// went to different hosts.
	ID string `json:"id"`
	// Cluster is equal in all deployments of one cluster. A network may link several clusters.
	Cluster string `json:"cluster"`
	Author  string `json:"author"`           // who ran the command, such as "ann@laptop"
	TimeMs  int64  `json:"timeMs"`           // since 1970, by the clock of the author's machine
	Edited  bool   `json:"edited,omitempty"` // a file on the host has changed since
}
