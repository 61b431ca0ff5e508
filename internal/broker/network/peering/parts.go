package peering

import (
	"hopwire/internal/broker/network/virtualqueues"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// parts are the packages below this one that each do one job of the network. Bridges and the rest
// of the core reach them through the methods in this file.
type parts struct {
	virtualQueues *virtualqueues.Table
}

func (p *Peering) createParts(d Deps) {
	p.virtualQueues = virtualqueues.New(virtualqueues.Deps{Runtime: d.Runtime,
		Journal: d.Journal, Dests: d.Dests, Peers: d.Peers, Consumers: d.Consumers,
		Ingress: d.Ingress, Channels: d.Channels, Clients: d.Clients})
}

// StartVirtualQueues is called when the destinations and the neighbours have been restored.
func (p *Peering) StartVirtualQueues(records []store.Record) { p.virtualQueues.Start(records) }

// CheckNotDeleted implements ingress.Peering.
func (h Hooks) CheckNotDeleted(name message.Destination, peer message.BrokerID) error {
	return h.p.virtualQueues.CheckNotDeleted(name, peer)
}
