package peering

import (
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// openChannel makes the connection available to surveys, if it is the one-way bridge of a Hopwire
// broker. The channel of a duplex bridge belongs to package bridge.
func (b *Inbound) openChannel() {
	c := b.conn
	if c.IsHopwire() && b.isOneWay() && !strings.HasPrefix(string(c.Peer.ID), network.DrainPrefix) {
		b.channel = &network.Channel{Peer: c.Peer.ID, PeerName: c.Peer.Name,
			As: new(c.Principal), Out: c.Out, Receives: true}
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
	p.channels.Open(c, p.ingress.BridgePermissions(c.As, c.Peer))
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
