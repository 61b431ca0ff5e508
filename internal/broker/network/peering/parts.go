package peering

import (
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/advisory"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/drains"
	"hopwire/internal/broker/network/groups"
	"hopwire/internal/broker/network/indoubt"
	"hopwire/internal/broker/network/inquiry"
	"hopwire/internal/broker/network/temps"
	"hopwire/internal/broker/network/topicroutes"
	"hopwire/internal/broker/network/virtualqueues"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/store"
)

// parts are the packages below this one that each do one job of the network. Bridges and the rest
// of the core reach them through the methods in this file.
type parts struct {
	virtualQueues *virtualqueues.Table
	inquiries     *inquiry.Exchange
	doubts        *indoubt.Table
	temps         *temps.Table
	drains        *drains.Table
	topics        *topicroutes.Router
	groups        messageGroups
}

// messageGroups is a *groups.Table. The interface keeps Go from compiling that table's generic
// trees again in every package that can reach a broker.
type messageGroups interface {
	dest.MessageGroups
	Start()
	SendClock(l *channels.Link)
	SendMode(l *channels.Link, queue string)
	RouteWithdrawn(d *dest.Destination, c *queue.Cursor, buckets network.Buckets)
}

func (p *Peering) createParts(d Deps) {
	p.virtualQueues = virtualqueues.New(virtualqueues.Deps{Runtime: d.Runtime,
		Journal: d.Journal, Dests: d.Dests, Consumers: d.Consumers,
		Ingress: d.Ingress, Channels: d.Channels, Clients: d.Clients})
	p.inquiries = inquiry.New(inquiry.Deps{Runtime: d.Runtime, Journal: d.Journal, Dests: d.Dests,
		Conns: d.Conns, Peers: d.Peers, Ingress: d.Ingress, Channels: d.Channels}, p.cfg.PeerAsks)
	p.doubts = indoubt.New(indoubt.Deps{Runtime: d.Runtime, Journal: d.Journal, Dests: d.Dests,
		Peers: d.Peers, Ingress: d.Ingress, Advisories: d.Advisories, Channels: d.Channels,
		Inquiries: p.inquiries, Bridges: bridges{p}}, p.cfg.InDoubt)
	p.temps = temps.New(temps.Deps{Runtime: d.Runtime, Dests: d.Dests, Conns: d.Conns,
		Peers: d.Peers, Ingress: d.Ingress, Channels: d.Channels})
	p.drains = drains.New(d.Journal, d.Dests, d.Ingress, p.cfg.Drains)
	p.topics = topicroutes.New(topicroutes.Deps{Runtime: d.Runtime, Journal: d.Journal,
		Dests: d.Dests, Peers: d.Peers, Ingress: d.Ingress, Advisories: d.Advisories,
		Channels: d.Channels, Bridges: bridges{p}})
	p.groups = groups.New(groups.Deps{Runtime: d.Runtime, Journal: d.Journal, Dests: d.Dests,
		Channels: d.Channels, Advisories: d.Advisories, SeemsReachable: p.doubts.SeemsReachable},
		p.cfg.GroupClock)
	d.Advisories.SpokeSyncs.Add(p.groups.SendClock)
	d.Advisories.SpokeQueues.Add(func(q advisory.SpokeQueue) { p.groups.SendMode(q.Link, q.Name) })
}

// MessageGroups returns the hooks of package groups.
func (h Hooks) MessageGroups() dest.MessageGroups { return h.p.groups }

// StartParts is called when the destinations and the neighbours have been restored.
func (p *Peering) StartParts(records []store.Record) {
	p.groups.Start()
	p.virtualQueues.Start(records)
	p.inquiries.Start(records)
}

// LeaveIDs gives the neighbours of a stopping broker the ids of its clients' last sends, and its
// duplicateWindow ids. It calls done once they have stored the latter, or after a timeout.
func (p *Peering) LeaveIDs(done func()) { p.inquiries.LeaveIDs(done) }

// Inquiries returns the part that queries other brokers about the messages that they have stored.
func (p *Peering) Inquiries() *inquiry.Exchange { return p.inquiries }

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
func (h Hooks) AskAboutSends(r network.Resends, done func(stored []bool, certain bool)) {
	h.p.inquiries.AskAboutSends(r, done)
}

// MayHaveSends implements ingress.Peering.
func (h Hooks) MayHaveSends(to message.Destination) bool { return h.p.inquiries.MayHaveSends(to) }

// AskAboutIDs implements ingress.Peering.
func (h Hooks) AskAboutIDs(questions []network.IDQuestion, done func(network.IDAnswers)) {
	h.p.inquiries.AskAboutIDs(questions, done)
}

// StartDetours begins to query absent peers about messages in doubt, through other brokers. Call it
// once, when the queues have been restored.
func (p *Peering) StartDetours() { p.doubts.StartDetours() }

// ClearMarks is called at a clean stop. For each peer with no message in doubt, it deletes the
// stored high-water marks of forwarded sequences.
func (p *Peering) ClearMarks() { p.doubts.ClearMarks() }

// InDoubtPeers returns the peers that may have received messages in the previous run, sorted.
func (p *Peering) InDoubtPeers() []message.BrokerID { return p.doubts.BootPeers() }

// InDoubtTimeout returns the in-doubt timeout that a peer last asked for, or 0.
func (p *Peering) InDoubtTimeout(peer message.BrokerID) time.Duration {
	return p.doubts.Timeout(peer)
}

// InDoubt implements bridge.Local.
func (p *Peering) InDoubt(peer message.BrokerID, after message.EntryRef, limit int,
	done func([]network.InDoubtEntry)) {
	p.doubts.List(peer, after, limit, done)
}

// Resolve implements bridge.Local.
func (p *Peering) Resolve(peer message.BrokerID, refs []message.EntryRef, how network.Resolution) {
	p.doubts.Resolve(peer, refs, how)
}

// RaiseMark implements dest.Bridge.
func (n *subscription) RaiseMark(d *dest.Destination, c *queue.Cursor, seq uint64) {
	n.p.doubts.RaiseMark(n.sub, d, c, seq)
}

// HasPeers reports whether a client may fail over to a peer that shares temporary destinations.
func (p *Peering) HasPeers() bool { return p.temps.HasPeers() }

// TempPeerCount returns the number of peers whose temporary destinations are being tracked.
func (p *Peering) TempPeerCount() int { return p.temps.PeerCount() }

// Temp implements bridge.Local.
func (p *Peering) Temp(from network.Peer, info *message.DestinationInfo,
	creator network.User) error {
	return p.temps.OnAdvisory(from, info, creator)
}

// WithholdsTemp implements bridge.Local.
func (p *Peering) WithholdsTemp(id message.ConsumerID, name message.Destination) bool {
	n, d := p.subs.byID[id], p.dests.Find(name)
	return n != nil && d != nil && p.temps.Withholds(d, n.sub)
}

// TempBeyondTTL implements bridge.Local.
func (p *Peering) TempBeyondTTL(from network.Peer, name message.Destination) {
	p.temps.OnDistantOwner(from.ID, name)
}

// ConsumerHasClosed implements bridge.Local.
func (p *Peering) ConsumerHasClosed(c *message.ConsumerInfo, peer message.BrokerID) {
	p.advisories.ConsumerHasClosed(c, peer)
}

// RemoteTemp implements ingress.Peering.
func (h Hooks) RemoteTemp(name message.Destination, peer network.Peer) *dest.Destination {
	return h.p.temps.StandIn(name, peer)
}

// NoteRequest implements ingress.Peering.
func (h Hooks) NoteRequest(replyTo message.Destination, from message.BrokerID) {
	h.p.temps.NoteRequest(replyTo, from)
}

// TopicRouter returns the router that topics call.
func (h Hooks) TopicRouter() *topicroutes.Router { return h.p.topics }

// StoresFor implements ingress.Peering.
func (h Hooks) StoresFor(topic *dest.Destination, m *message.Message, peer message.BrokerID) bool {
	return h.p.topics.StoresFor(topic, m, peer)
}

// RouteDuplicate implements ingress.Peering.
func (h Hooks) RouteDuplicate(d *dest.Destination, s *ingress.Send) {
	h.p.topics.RouteDuplicate(d, s)
}

// bridges lets the parts call the bridges' subscriptions.
type bridges struct{ p *Peering }

// InDoubtTimeouts implements indoubt.Bridges.
func (b bridges) InDoubtTimeouts(peer message.BrokerID) map[time.Duration]int {
	return b.p.subs.timeouts[peer]
}

// RemoveForwarded implements indoubt.Bridges.
func (b bridges) RemoveForwarded(d *dest.Destination, e *queue.Entry, to message.BrokerID) {
	b.p.removeForwarded(d, e, to)
}

// ResumeReleased implements topicroutes.Bridges.
func (bridges) ResumeReleased(s *dest.Durable) bool {
	reader, isLinked := s.Bridge.(*subscription)
	if !isLinked || !reader.awaitsRelease || s.IsHeld() {
		return false
	}
	reader.awaitsRelease = false
	reader.resume()
	return true
}

// TrustsLogin implements ingress.Peering.
func (h Hooks) TrustsLogin(permissions *access.Permissions) bool {
	return h.p.channels.TrustsLogin(permissions)
}
