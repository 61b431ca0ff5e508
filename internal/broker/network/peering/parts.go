package peering

import (
	"hopwire/internal/broker/network/inquiry"
	"hopwire/internal/broker/network/virtualqueues"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// parts are the packages below this one that each do one job of the network. Bridges and the rest
// of the core reach them through the methods in this file.
type parts struct {
	virtualQueues *virtualqueues.Table
	inquiries     *inquiry.Exchange
}

func (p *Peering) createParts(d Deps) {
	p.virtualQueues = virtualqueues.New(virtualqueues.Deps{Runtime: d.Runtime,
		Journal: d.Journal, Dests: d.Dests, Peers: d.Peers, Consumers: d.Consumers,
		Ingress: d.Ingress, Channels: d.Channels, Clients: d.Clients})
	p.inquiries = inquiry.New(inquiry.Deps{Runtime: d.Runtime, Dests: d.Dests, Conns: d.Conns,
		Peers: d.Peers, Ingress: d.Ingress, Channels: d.Channels}, p.cfg.PeerAsks)
}

// StartVirtualQueues is called when the destinations and the neighbours have been restored.
func (p *Peering) StartVirtualQueues(records []store.Record) { p.virtualQueues.Start(records) }

// CheckNotDeleted implements ingress.Peering.
func (h Hooks) CheckNotDeleted(name message.Destination, peer message.BrokerID) error {
	return h.p.virtualQueues.CheckNotDeleted(name, peer)
}

// OnInquiry implements bridge.Local.
func (p *Peering) OnInquiry(from *network.Channel, c network.Control) {
	p.inquiries.Receive(from, c)
}

// Known implements bridge.Local.
func (p *Peering) Known(from network.Asker, links []message.ConnectionID, keys []network.InDoubtKey,
	done func(known []bool, seen bool)) {
	p.inquiries.Known(from, links, keys, done)
}

// AskAboutSends implements ingress.Peering.
func (h Hooks) AskAboutSends(user string, sends []network.ClientSend,
	done func(stored []bool, certain bool)) {
	h.p.inquiries.AskAboutSends(user, sends, done)
}
