package peering

import (
	"maps"
	"slices"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// This file carries the questions that a core asks another about the messages that it has
// (network.Inquiry). A broker that passes one on keeps no state, because the answer names its way
// back. An answer can delete a message, so only trusted links take part.

// inquiries are this broker's questions that have no answer yet.
type inquiries struct {
	lastID uint64
	open   map[uint64]openInquiry
}

type openInquiry struct {
	link    *channels.Link
	flags   int // that the answer must have
	timeout loop.Timer
	done    func(answer network.Control, answered bool)
}

func carriesInquiries(l *channels.Link) bool {
	return l.Level >= network.RoamingLevel && l.Trusted
}

// linkTo returns the newest link to a neighbour that carries inquiries, or nil.
func (p *Peering) linkTo(peer message.BrokerID) *channels.Link {
	if !p.channels.Has(peer) {
		return nil
	}
	for _, l := range slices.Backward(p.channels.All()) {
		if l.Peer == peer && carriesInquiries(l) {
			return l
		}
	}
	return nil
}

func sendControl(l *channels.Link, c network.Control) {
	if !l.Closed {
		l.Out.Send(&message.ControlCommand{Command: c.Encode()})
	}
}

// inquire sends a question over a link. It calls done exactly once, in a later event.
func (p *Peering) inquire(l *channels.Link, ask network.Control, timeout time.Duration,
	done func(answer network.Control, answered bool)) {
	p.inquiries.lastID++
	ask.Kind = network.Ask
	ask.ID = p.inquiries.lastID
	ask.Via = []message.BrokerID{p.rt.ID}
	if l.Closed || !ask.Fits() {
		p.rt.Soon(func() { done(network.Control{}, false) })
		return
	}
	p.inquiries.open[ask.ID] = openInquiry{link: l, flags: len(ask.Keys) + len(ask.Sends), done: done,
		timeout: p.rt.After(timeout, func() { p.endInquiry(ask.ID, network.Control{}) })}
	sendControl(l, ask)
}

func (p *Peering) endInquiry(id uint64, answer network.Control) {
	if x, ok := p.inquiries.open[id]; ok {
		delete(p.inquiries.open, id)
		x.timeout.Stop()
		x.done(answer, len(answer.Known) == x.flags)
	}
}

// failInquiries ends the questions that were asked over a link that has closed.
func (p *Peering) failInquiries(l *channels.Link) {
	for _, id := range slices.Sorted(maps.Keys(p.inquiries.open)) {
		if p.inquiries.open[id].link == l {
			p.rt.Soon(func() { p.endInquiry(id, network.Control{}) })
		}
	}
}

// OnInquiry implements bridge.Local.
func (p *Peering) OnInquiry(from *network.Channel, c network.Control) {
	switch l := p.channels.Find(from); {
	case l == nil:
	case c.Kind == network.Ask:
		p.onQuestion(l, c)
	case c.Kind == network.Known && l.Trusted && c.Via[len(c.Via)-1] == p.rt.ID:
		p.onAnswer(l, c)
	}
}

func (p *Peering) onAnswer(from *channels.Link, c network.Control) {
	c.Via = c.Via[:len(c.Via)-1]
	if len(c.Via) > 0 {
		if back := p.linkTo(c.Via[len(c.Via)-1]); back != nil {
			sendControl(back, c)
		}
		return
	}
	if x, ok := p.inquiries.open[c.ID]; ok && x.link.Peer == from.Peer {
		p.endInquiry(c.ID, c)
	}
}

func (p *Peering) onQuestion(from *channels.Link, ask network.Control) {
	answer := func(known []bool, seen bool) {
		sendControl(from, network.Control{Kind: network.Known, ID: ask.ID, Known: known, Seen: seen,
			Inquiry: network.Inquiry{Via: ask.Via}})
	}
	switch {
	case !from.Trusted || ask.Via[len(ask.Via)-1] != from.Peer || !mayAsk(from, ask, access.Write):
		answer(nil, false)
	case ask.To != p.rt.ID:
		if !p.passOn(ask) {
			answer(nil, false)
		}
	case len(ask.Sends) > 0:
		p.answerAboutSends(ask, answer)
	default:
		p.closeLinksExcept(network.Asker{Peer: ask.Via[0], Ours: true}, nil)
		p.ingress.Known(ask.Via[0], ask.Keys, answer)
	}
}

// mayAsk reports whether a link has a right to all destinations of a question.
func mayAsk(l *channels.Link, ask network.Control, right access.Right) bool {
	deniesKey := func(k network.InDoubtKey) bool { return !l.Rights.Has(right, k.Destination) }
	deniesSend := func(s network.ClientSend) bool { return !l.Rights.Has(right, s.Destination) }
	return !slices.ContainsFunc(ask.Keys, deniesKey) && !slices.ContainsFunc(ask.Sends, deniesSend)
}

// passOn sends another broker's question a step further, and reports whether there is a way.
func (p *Peering) passOn(ask network.Control) bool {
	if len(ask.Keys) == 0 || len(ask.Via) == network.MaxInquiryHops {
		return false
	}
	next := p.linkTo(ask.To)
	if next == nil {
		next = p.routeThrough(ask.To, ask.Keys[0].Destination, ask.Via)
	}
	ask.Via = append(ask.Via, p.rt.ID)
	if next == nil || !mayAsk(next, ask, access.Read) || !ask.Fits() {
		return false
	}
	sendControl(next, ask)
	return true
}

// routeThrough returns the link of a queue's subscription whose path has a broker, or nil. It
// leaves out the links to some brokers.
func (p *Peering) routeThrough(broker message.BrokerID, queue message.Destination,
	except []message.BrokerID) *channels.Link {
	d := p.dests.Find(queue)
	if d == nil {
		return nil
	}
	for _, b := range d.Bridges {
		s := b.Subscription()
		if !slices.Contains(s.Info.BrokerPath, broker) || slices.Contains(except, s.Peer) {
			continue
		}
		if l := p.linkTo(s.Peer); l != nil {
			return l
		}
	}
	return nil
}
