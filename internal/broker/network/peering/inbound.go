package peering

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Inbound is the peering state of one accepted connection. It has a use only if the connection
// turns out to be a peer's bridge.
type Inbound struct {
	p      *Peering
	conn   *conn.Conn
	sender *ingress.Sender
	// startDuplex starts the reverse direction over the same connection. It may be nil.
	startDuplex func(*message.BrokerInfo)
	duplex      *message.BrokerInfo             // the BrokerInfo of a duplex peer, or nil
	subscribers *message.BrokerSubscriptionInfo // the peer's durable subscribers, until the login
	barrier     barrier
	channel     *network.Channel // nil unless this is a Hopwire peer's one-way bridge
}

// NewInbound creates the state of a new connection.
func (p *Peering) NewInbound(c *conn.Conn, sender *ingress.Sender,
	startDuplex func(*message.BrokerInfo)) *Inbound {
	return &Inbound{p: p, conn: c, sender: sender, startDuplex: startDuplex}
}

// Introduce marks the connection as a bridge of the broker that info describes.
func (b *Inbound) Introduce(info *message.BrokerInfo) {
	c := b.conn
	c.IsBridge = true
	c.Peer = network.Peer{ID: info.ID, Name: info.Name, Hopwire: c.Remote.HopwireLevel > 0,
		Forces: strings.Contains(info.NetworkProperties, "forceDurable")}
	c.Peer.Prefetch, c.Peer.PerConsumer = parseWindows(info.NetworkProperties)
	c.Peer.OneHop = c.Peer.Hopwire && parseOneHop(info.NetworkProperties)
	c.Connector = parseConnectorName(info.NetworkProperties)
	if info.Duplex {
		b.duplex = info
		b.sender.MarkDuplex()
	}
}

// parseWindows reads a peer's prefetchSize, or 0, from its networkProperties, and whether that
// applies to each consumer (conduitSubscriptions=false).
func parseWindows(properties string) (prefetch int, perConsumer bool) {
	for line := range strings.SplitSeq(properties, "\n") {
		switch name, value, _ := strings.Cut(strings.TrimSpace(line), "="); name {
		case "prefetchSize":
			n, _ := strconv.Atoi(value) // 0 if invalid, the largest int on overflow
			prefetch = min(max(0, n), ingress.MaxPeerPrefetch)
		case "conduitSubscriptions":
			perConsumer = value == "false"
		}
	}
	return prefetch, perConsumer
}

// parseOneHop reports whether a Hopwire peer's networkProperties limit demand to its neighbours.
func parseOneHop(properties string) bool {
	lines := strings.Fields(properties)
	return slices.Contains(lines, "consumerTTL=1") && !slices.Contains(lines, "hopwireRouted=true")
}

func parseConnectorName(properties string) string {
	for line := range strings.SplitSeq(properties, "\n") {
		if name, ok := strings.CutPrefix(strings.TrimSpace(line), "name="); ok {
			return strings.ReplaceAll(name, `\`, "") // Java escapes ':' and '='
		}
	}
	return ""
}

// Opened is called when the connection has logged in, before that is advertised.
func (b *Inbound) Opened() {
	if b.conn.IsBridge {
		b.p.inbound[b.conn] = b
		b.p.forgetLost(b.conn)
		b.openChannel()
		b.report(event.BridgeConnected)
	}
}

// Start is called after the login has been advertised.
func (b *Inbound) Start() {
	if b.conn.IsBridge && b.p.cfg.PeerSeen != nil {
		b.p.cfg.PeerSeen(b.conn.Peer.ID)
	}
	b.syncDurables()
	if b.isDuplex() {
		b.startDuplex(b.duplex)
	}
}

// Closed is called when the connection has released everything.
func (b *Inbound) Closed() {
	delete(b.p.inbound, b.conn)
	b.closeChannel()
	b.report(event.BridgeDisconnected)
}

func (b *Inbound) isDuplex() bool { return b.duplex != nil && b.startDuplex != nil }

// isOneWay reports whether this is a peer's bridge without a reverse direction. A duplex bridge is
// reported by package bridge, like this broker's own.
func (b *Inbound) isOneWay() bool { return b.conn.IsBridge && !b.isDuplex() }

func (b *Inbound) report(kind event.Kind) {
	if c := b.conn; b.isOneWay() {
		e := event.Event{Kind: kind, Peer: c.Peer.Name, Count: b.sender.Received(),
			Text: c.Remote.Address + " as " + c.ClientID}
		if c.Peer.Hopwire {
			e.Surveyed = c.Peer.ID
		}
		b.p.rt.Emit(e)
	}
}

// SyncDurables receives the durable subscribers of a peer whose bridge has syncDurableSubs. Up to
// ActiveMQ 5.17 the list arrives before the login, and is then kept until the login.
func (b *Inbound) SyncDurables(list *message.BrokerSubscriptionInfo) {
	b.subscribers = list
	b.syncDurables()
}

func (b *Inbound) syncDurables() {
	switch c := b.conn; {
	case b.subscribers == nil || !c.Opened:
		return
	case b.duplex != nil: // the list is for the reverse direction
		b.duplex.Subscribers = b.subscribers
	case c.IsBridge:
		c.Out.Send(b.p.advisories.DurableSubscribers(c.Peer, c.Permissions))
	}
	b.subscribers = nil
}

// Limits of the list of peers' bridges that were lost.
const (
	MaxLostBridges = 300
	LostBridgeTime = 12 * time.Hour
)

// IncomingStatus is a snapshot of a peer's one-way bridge to this broker.
type IncomingStatus struct {
	Peer     network.Peer
	Address  string
	ClientID string // begins with the connector's name
	Received int64  // the number of messages received
	Since    time.Duration
	// Away is set if the connection broke, Since ago, without the peer closing it.
	Away bool
}

type lostBridge struct {
	status    IncomingStatus
	connector string
	at        time.Duration // when the connection broke; monotonic
}

func (b *Inbound) status() IncomingStatus {
	c := b.conn
	return IncomingStatus{Peer: c.Peer, Address: c.Remote.Address, ClientID: c.ClientID,
		Received: b.sender.Received()}
}

// Lost is called when the socket breaks. The bridge stays in Incoming unless it has reconnected.
func (b *Inbound) Lost() {
	p, c := b.p, b.conn
	if !c.Opened || !b.isOneWay() || slices.ContainsFunc(p.conns.All(), func(x *conn.Conn) bool {
		return x != c && x.IsBridge && x.Peer.Name == c.Peer.Name && x.Connector == c.Connector
	}) {
		return
	}
	p.forgetLost(c)
	s := b.status()
	s.Away = true
	p.lost = append(p.lost, lostBridge{s, c.Connector, p.rt.Mono()})
	if n := len(p.lost) - MaxLostBridges; n > 0 {
		p.lost = slices.Delete(p.lost, 0, n)
	}
}

// forgetLost removes c's bridge from p.lost. It matches by name, as the peer may have a new id.
func (p *Peering) forgetLost(c *conn.Conn) {
	p.lost = slices.DeleteFunc(p.lost, func(l lostBridge) bool {
		return l.status.Peer.Name == c.Peer.Name && l.connector == c.Connector
	})
}

// Incoming returns the peers' one-way bridges: those that are connected, then those that were lost.
func (p *Peering) Incoming() (out []IncomingStatus) {
	now := p.rt.Mono()
	for _, c := range p.conns.All() {
		if b := p.inbound[c]; b != nil && b.isOneWay() {
			s := b.status()
			s.Since = now - c.Since
			out = append(out, s)
		}
	}
	p.lost = slices.DeleteFunc(p.lost, func(l lostBridge) bool {
		return !p.peers.Peer(l.status.Peer.ID).IsExpected(now-l.at, LostBridgeTime)
	})
	for _, l := range p.lost {
		l.status.Since = now - l.at
		out = append(out, l.status)
	}
	return out
}
