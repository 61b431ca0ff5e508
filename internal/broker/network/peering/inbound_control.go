package peering

import (
	"errors"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Control handles a control command of a Hopwire peer's one-way bridge. An invalid one is only
// logged, because this end waits for no answer about messages in doubt.
func (b *Inbound) Control(cmd *message.ControlCommand) {
	c := b.conn
	if !c.IsHopwire() || !c.Opened {
		return
	}
	err := network.Dispatch(endpoint{b}, c.Remote.HopwireLevel, cmd.Command)
	if err != nil && !errors.Is(err, network.ErrForeignCommand) {
		b.p.rt.Emit(event.Event{Kind: event.PeerWarning, Of: string(c.Peer.ID),
			Text: c.Peer.Name + ": " + err.Error()})
	}
}

type endpoint struct{ *Inbound }

func (b endpoint) Open() bool                      { return b.conn.Opened }
func (b endpoint) Wall() int64                     { return b.p.rt.Wall() }
func (b endpoint) After(d time.Duration, f func()) { b.p.rt.After(d, f) }

func (b endpoint) SendControl(text string) {
	if b.Open() {
		b.conn.Out.Send(&message.ControlCommand{Command: text})
	}
}

func (b endpoint) LookUp(ask network.Control, done func(known []bool, seen bool)) {
	from := network.Asker{Peer: b.conn.Peer.ID, User: b.conn.Principal.User}
	b.p.Known(from, ask.Links, ask.Keys, done)
}

func (b endpoint) Capacity(q network.CapacityQuery, done func(network.CapacityReport)) {
	b.p.capacity(b.conn.Peer.ID, b.conn.Permissions, q, done)
}

func (b endpoint) MaySkip(topics []string) network.SkipVerdict {
	return b.p.maySkip(b.conn.Peer.ID, b.conn.Permissions, topics)
}

func (b endpoint) OnCapacity(r network.CapacityReport) { b.p.OnCapacity(b.conn.Peer.ID, r) }

func (b endpoint) OnInquiry(c network.Control) { b.p.OnInquiry(b.channel, c) }

// This end forwards nothing, so it never sends the queries that these methods take answers to.
func (endpoint) OnInDoubtAnswer(network.Control)        {}
func (endpoint) OnTime(int64) (valid bool)              { return false }
func (endpoint) OnSkip(network.SkipAnswer) (valid bool) { return false }

func (b endpoint) OnSurvey(text string) {
	if receive := b.p.cfg.OnSurvey; receive != nil && b.channel != nil {
		receive(b.channel, text)
	}
}

// OnLevel4 opens the channel with the first command, which has the terms of the peer's connector.
func (b endpoint) OnLevel4(text string) (valid bool) {
	if b.channel == nil {
		return true
	}
	if b.channel.Terms.Connector != "" {
		return b.p.channels.Receive(b.channel, text)
	}
	terms, ok := network.ParseLinkTerms(text)
	if ok && terms.Connector != "" {
		b.channel.Terms = terms
		b.p.channels.Open(b.channel, b.conn.Permissions)
	}
	return ok
}
