package peering

import (
	"cmp"
	"slices"
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// openChannel offers the connection to surveys, if it is the one-way bridge of a Hopwire broker.
// The channel of a duplex bridge belongs to package bridge.
func (b *Inbound) openChannel() {
	c := b.conn
	if c.IsHopwire() && b.isOneWay() && !strings.HasPrefix(string(c.Peer.ID), network.DrainPrefix) {
		b.channel = &network.Channel{Peer: c.Peer.ID, PeerName: c.Peer.Name,
			Level: c.Remote.HopwireLevel, As: new(c.Principal), Out: c.Out, Receives: true}
	}
}

func (b *Inbound) closeChannel() {
	if b.channel != nil {
		b.channel.Closed = true
		b.p.channels.Close(b.channel)
		b.channel = nil
	}
}

// OpenChannel implements bridge.Local.
func (p *Peering) OpenChannel(c *network.Channel) {
	p.channels.Open(c, p.ingress.BridgeRights(c.As, c.Peer))
}

// CloseChannel implements bridge.Local.
func (p *Peering) CloseChannel(c *network.Channel) { p.channels.Close(c) }

// ChannelCommand implements bridge.Local.
func (p *Peering) ChannelCommand(c *network.Channel, text string) (valid bool) {
	return p.channels.Receive(c, text)
}

// Channels returns the one-way bridges of Hopwire peers to this broker, oldest first.
func (p *Peering) Channels() (out []*network.Channel) {
	for _, c := range p.conns.All() {
		if c.IsBridge && p.inbound[c] != nil && p.inbound[c].channel != nil {
			out = append(out, p.inbound[c].channel)
		}
	}
	return out
}

// AfterAdvisories implements ingress.Peering.
func (h Hooks) AfterAdvisories(peer message.BrokerID, done func()) {
	open := map[*network.Channel]bool{}
	for _, l := range h.p.channels.All() {
		if l.Peer != peer || l.AfterRoundTrip == nil { // Only a bridge receives advisories.
			continue
		}
		open[l.Channel] = true
		finish := func() {
			isLast := open[l.Channel] && len(open) == 1
			delete(open, l.Channel)
			if isLast {
				done()
			}
		}
		wait := l.Await("a temporary destination", finish)
		l.AfterRoundTrip(func() {
			wait.Stop()
			finish()
		})
	}
	if len(open) == 0 {
		done()
	}
}

// Distance implements bridge.Local.
func (p *Peering) Distance(path []message.BrokerID, d message.Destination,
	to message.BrokerID) (hops int, ok bool) {
	return p.channels.Distances.Hops(path, d, to)
}

// distancesChanged offers the messages again that a TTL has held back.
func (p *Peering) distancesChanged(struct{}) {
	var held []*subscription
	for _, n := range p.subs.byID {
		if n.isHeldByTTL {
			held = append(held, n)
		}
	}
	slices.SortFunc(held, func(a, b *subscription) int { return cmp.Compare(a.number, b.number) })
	for _, n := range held {
		n.isHeldByTTL = false
		p.Wake(n.sub.Info.ID)
	}
}

// Trusts implements bridge.Local.
func (p *Peering) Trusts(c *network.Channel) bool {
	l := p.channels.Find(c)
	return l != nil && l.Trusted
}

// ReviewDirect implements bridge.Local.
func (p *Peering) ReviewDirect(peer message.BrokerID) (isListedByOthers bool) {
	p.channels.ReviewDirect(peer)
	return p.channels.IsListedByOthers(peer)
}
