package peering

import (
	"strings"

	"hopwire/internal/domain/network"
)

// openChannel offers the connection to surveys, if it is the one-way bridge of a Hopwire broker.
// The channel of a duplex bridge belongs to package bridge.
func (b *Inbound) openChannel() {
	c := b.conn
	if c.IsHopwire() && b.isOneWay() && !strings.HasPrefix(string(c.Peer.ID), network.DrainPrefix) {
		b.channel = &network.Channel{Peer: c.Peer.ID, PeerName: c.Peer.Name,
			Level: c.Remote.HopwireLevel, As: new(c.Principal), Out: c.Out}
	}
}

func (b *Inbound) closeChannel() {
	if b.channel != nil {
		b.channel.Closed, b.channel = true, nil
	}
}

// onSurvey passes on a survey command, and reports whether text is one.
func (b *Inbound) onSurvey(text string) bool {
	if b.conn.Remote.HopwireLevel < network.SurveyLevel || !network.IsSurvey(text) {
		return false
	}
	if receive := b.p.cfg.OnSurvey; receive != nil && b.channel != nil {
		receive(b.channel, text)
	}
	return true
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
