package broker

import (
	"time"

	"hopwire/internal/broker/cluster"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
)

// clusterSettles is how long clients are not told of a new peer. Those that come together move them
// once, a bridge that is not let in not at all, and a new broker knows its own peers when they
// arrive.
const clusterSettles = 500 * time.Millisecond

// clusters are the lists of brokers for failover clients.
type clusters struct {
	lists    map[string]*cluster.List // by the name of a transport connector
	settling bool
}

// Advertise sets the address that peers and clients are told, which is known when the ports are open,
// and the transport connectors that tell their clients of other brokers, by name.
func (b *Broker) Advertise(url string, updating map[string]policy.Cluster) {
	b.opt.URL = url
	b.clusters.lists = map[string]*cluster.List{}
	for name, p := range updating {
		b.clusters.lists[name] = cluster.New(p)
	}
}

// LeaveCluster ends cluster updates. A broker that stops ends its bridges first, and would tell its
// clients that it is the only one.
func (b *Broker) LeaveCluster() { b.clusters.lists = nil }

// clusterLink takes the beginning or the end of a link.
func (b *Broker) clusterLink(e network.Event) {
	if len(b.clusters.lists) == 0 {
		return
	}
	gone := map[*cluster.List]bool{}
	for _, l := range b.clusters.lists {
		if gone[l] = l.Unlink(e.Link); e.Started {
			l.Link(cluster.Peer{Link: e.Link, Name: e.Peer.Name, URL: e.Peer.URL})
		}
	}
	b.tellClients(gone, (*cluster.List).Stay)
	if e.Started && !b.clusters.settling {
		b.clusters.settling = true
		b.env.After(clusterSettles, b.updateClients)
	}
}

func (b *Broker) updateClients() {
	b.clusters.settling = false
	news := map[*cluster.List]bool{}
	for _, l := range b.clusters.lists {
		news[l] = l.Settle()
	}
	b.tellClients(news, (*cluster.List).Next)
}

func (b *Broker) tellClients(news map[*cluster.List]bool,
	what func(l *cluster.List, self string) *message.ConnectionControl,
) {
	for _, c := range b.connOrder {
		if l := c.cluster(); news[l] {
			c.out.Send(what(l, b.opt.URL))
		}
	}
}

// cluster is the list that the connection is told of; nil for none.
func (c *Connection) cluster() *cluster.List {
	if c.network || !c.info.FaultTolerant {
		return nil
	}
	return c.b.clusters.lists[c.remote.Connector]
}

// welcome is what a client is told when it has logged in. One that failed over or was sent here is
// not sent on. FaultTolerant stays false, as in ActiveMQ: it describes the broker, and a client
// that reads true switches optimizeAcknowledge off.
func (c *Connection) welcome() *message.ConnectionControl {
	control := &message.ConnectionControl{}
	switch l := c.cluster(); {
	case l == nil:
	case c.info.FailoverReconnect:
		control = l.Stay(c.b.opt.URL)
	default:
		control = l.Next(c.b.opt.URL)
	}
	return control
}
