package peering

import (
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// resendTimeout is how long a client's resend waits for the neighbours' answers.
const resendTimeout = 2 * time.Second

// AskAboutSends implements ingress.Peering. It asks each neighbour, because a client does not say
// where it has been. Brokers further away are not asked.
func (h Hooks) AskAboutSends(user string, sends []network.ClientSend,
	done func(stored []bool, certain bool)) {
	p := h.p
	question := network.Control{Seen: true, Inquiry: network.Inquiry{User: user, Sends: sends}}
	links, certain := p.linksToAsk(question)
	for _, l := range links {
		question.Asked = append(question.Asked, l.Peer)
	}
	stored, left := make([]bool, len(sends)), len(links)
	if left == 0 {
		p.rt.Soon(func() { done(stored, certain) })
	}
	for _, l := range links {
		question.To = l.Peer
		p.inquire(l, question, resendTimeout, func(answer network.Control, answered bool) {
			certain = certain && answered && !answer.Seen
			for i := range stored {
				stored[i] = stored[i] || (answered && answer.Known[i])
			}
			left--
			if left == 0 {
				done(stored, certain)
			}
		})
	}
}

// linksToAsk returns a link to each neighbour that can answer a question, and whether all can.
// A hub asks none.
func (p *Peering) linksToAsk(question network.Control) (links []*channels.Link, all bool) {
	neighbours := p.neighbours()
	if len(neighbours) > network.MaxInquiryHops {
		return nil, false
	}
	for _, peer := range neighbours {
		if l := p.linkTo(peer); l != nil && mayAsk(l, question, access.Read) {
			links = append(links, l)
		}
	}
	return links, len(links) == len(neighbours)
}

// neighbours returns, sorted, the Hopwire brokers that are linked or away, and the other brokers
// that are linked now.
func (p *Peering) neighbours() []message.BrokerID {
	var all []message.BrokerID
	for _, away := range p.peers.Peers(network.PeerAway) {
		all = append(all, away.ID)
	}
	for _, l := range p.channels.All() {
		all = append(all, l.Peer)
	}
	for _, l := range p.peers.Links() {
		all = append(all, l.Peer.ID)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func (p *Peering) answerAboutSends(ask network.Control, answer func(known []bool, seen bool)) {
	// Otherwise a send that is still in the old socket could be stored after the answer.
	old := p.conns.ByID(ask.Sends[0].ID.Producer.Connection)
	if old != nil && !old.IsBridge && old.Principal.User == ask.User {
		old.Close("its client has failed over to broker " + p.peers.Label(ask.Via[0]))
	}
	notAsked := func(peer message.BrokerID) bool {
		return peer != ask.Via[0] && !slices.Contains(ask.Asked, peer)
	}
	others := slices.ContainsFunc(p.neighbours(), notAsked)
	p.ingress.HasSends(ask.Sends, func(has []bool) {
		if p.rt.Persistent {
			answer(has, others)
		} else {
			answer(make([]bool, len(has)), true) // nothing is safe here, and a restart forgets all
		}
	})
}
