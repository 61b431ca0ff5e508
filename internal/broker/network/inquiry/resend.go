package inquiry

import (
	"maps"
	"slices"

	"hopwire/internal/base/loop"
	"hopwire/internal/broker/access"
	"hopwire/internal/broker/failure"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// AskAboutSends asks which of a user's messages other brokers have stored; see ingress.Peering. It
// asks each neighbour, because a client does not say where it has been. Brokers further away are
// not asked.
func (x *Exchange) AskAboutSends(r network.Resends, done func(stored []bool, certain bool)) {
	question := network.Control{Seen: true, User: r.User, Sends: r.Sends}
	isCovered := func(peer message.BrokerID) bool {
		return (r.HaveIDs && x.hasAllIDsOf(peer)) || x.hadNoneOf(peer, r)
	}
	for _, peer := range x.neighbours() {
		if isCovered(peer) { // the ids that it has left take the place of its answer
			question.Asked = append(question.Asked, peer)
		}
	}
	links, certain := x.linksAboutSends(question)
	for _, l := range links {
		question.Asked = append(question.Asked, l.Peer)
	}
	stored, left := make([]bool, len(r.Sends)), len(links)
	if left == 0 {
		x.rt.Soon(func() { done(stored, certain) })
	}
	for _, l := range links {
		question.To = l.Peer
		x.Ask(l, question, "a client's resends", func(answer network.Control, answered bool) {
			certain = certain && (answered || isCovered(l.Peer)) && !answer.Seen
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

// MayHaveSends reports whether a failover client may have sent a message to a destination on a
// neighbour that AskAboutSends would consider.
func (x *Exchange) MayHaveSends(to message.Destination) bool {
	return x.rt.Roaming || x.isHub() || len(x.sharersOf(to)) > 0
}

// linksAboutSends is linksToAsk for a client's resends. Without roamingClients, only the neighbours
// count that share the destinations.
func (x *Exchange) linksAboutSends(question network.Control) (links []*channels.Link, all bool) {
	if x.rt.Roaming {
		return x.linksToAsk(question)
	}
	if x.isHub() {
		return nil, false
	}
	sends := slices.CompactFunc(slices.Clone(question.Sends), func(a, b network.ClientSend) bool {
		return a.Destination == b.Destination
	})
	shared := map[message.BrokerID]int{}
	for _, s := range sends {
		for _, peer := range x.sharersOf(s.Destination) {
			if !slices.Contains(question.Asked, peer) {
				shared[peer]++
			}
		}
	}
	for _, peer := range slices.Sorted(maps.Keys(shared)) {
		// A peer must not learn the name of a destination that the lists keep from it.
		sharesAll := shared[peer] == len(sends)
		if l := x.linkTo(peer); l != nil && sharesAll && MayAsk(l, question, access.Read) {
			links = append(links, l)
		}
	}
	return links, len(links) == len(shared)
}

// isHub reports whether the broker has too many peers to ask them all.
func (x *Exchange) isHub() bool { return x.peers.Counted() > network.MaxInquiryHops }

// sharersOf returns the neighbours that are away, or whose links carry a destination or the copies
// that its rules make.
func (x *Exchange) sharersOf(to message.Destination) (all []message.BrokerID) {
	names := append(x.dests.Expand(to), to)
	carries := func(l *channels.Link) bool { return slices.ContainsFunc(names, l.Terms.Permits) }
	for _, p := range x.peers.Peers(network.PeerLinked, network.PeerAway) {
		if p.State == network.PeerAway || slices.ContainsFunc(x.channels.To(p.ID), carries) {
			all = append(all, p.ID)
		}
	}
	return all
}

// linksToAsk returns a link to each neighbour that can answer a question, and whether all can.
// It leaves out those that count as asked. A hub asks none.
func (x *Exchange) linksToAsk(question network.Control) (links []*channels.Link, all bool) {
	neighbours := x.neighbours()
	if len(neighbours) > network.MaxInquiryHops {
		return nil, false
	}
	neighbours = slices.DeleteFunc(neighbours, func(peer message.BrokerID) bool {
		return slices.Contains(question.Asked, peer)
	})
	for _, peer := range neighbours {
		if l := x.linkTo(peer); l != nil && MayAsk(l, question, access.Read) {
			links = append(links, l)
		}
	}
	return links, len(links) == len(neighbours)
}

// neighbours returns, sorted, the Hopwire brokers that are linked or away, and the other brokers
// that are linked now.
func (x *Exchange) neighbours() []message.BrokerID {
	var all []message.BrokerID
	for _, away := range x.peers.Peers(network.PeerAway) {
		all = append(all, away.ID)
	}
	for _, l := range x.channels.All() {
		all = append(all, l.Peer)
	}
	for _, l := range x.peers.Links() {
		all = append(all, l.Peer.ID)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// answerInTime is answerAboutSends, but says "I cannot tell" if this broker's disk takes longer
// than roaming.AnswerTime. The link is alive, so the asker's clients would wait for that disk.
func (x *Exchange) answerInTime(ask network.Control, answer func(known []bool, seen bool)) {
	var timer loop.Timer
	var isAnswered, isOverdue bool
	x.answerAboutSends(ask, func(known []bool, seen bool) {
		if isOverdue {
			x.overdue--
			return
		}
		isAnswered = true
		loop.Stop(&timer)
		answer(known, seen)
	})
	if isAnswered {
		return
	}
	var giveUp func()
	giveUp = func() {
		if x.ingress.IsLoadingAny(ask.Sends) { // millions of ids take seconds on a healthy disk
			timer = x.rt.After(roaming.AnswerTime, giveUp)
			return
		}
		isOverdue = true
		x.overdue++
		x.rt.Count(message.NoAnswer)
		x.rt.Fail(failure.Failure{Reason: message.NoAnswer,
			Text: "this broker could not say in time which messages it has; check its disk"})
		answer(nil, true)
	}
	wait := roaming.AnswerTime
	if x.overdue > 0 { // a disk that hangs is awaited only once
		wait = 0
	}
	timer = x.rt.After(wait, giveUp)
}

func (x *Exchange) answerAboutSends(ask network.Control, answer func(known []bool, seen bool)) {
	if ask.Sends[0].IsApplicationID() {
		x.ingress.HasIDs(ask.Via[0], ask.Sends, answer)
		return
	}
	// Otherwise a send that is still in the old socket could be stored after the answer.
	old := x.conns.ByID(ask.Sends[0].ID.Producer.Connection)
	if old != nil && !old.IsBridge && old.Principal.User == ask.User {
		old.Close("its client has failed over to broker " + x.peers.Label(ask.Via[0]))
	}
	notAsked := func(peer message.BrokerID) bool {
		return peer != ask.Via[0] && !slices.Contains(ask.Asked, peer)
	}
	others := slices.ContainsFunc(x.neighbours(), notAsked)
	x.ingress.HasSends(ask.Sends, func(has []bool) {
		if x.rt.Persistent {
			answer(has, others)
		} else {
			answer(make([]bool, len(has)), true) // nothing is safe here, and a restart forgets all
		}
	})
}
