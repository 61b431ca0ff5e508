package advisory

import (
	"encoding/json"
	"slices"

	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A bridge that routes, or whose consumerTTL is 1, ignores most of what its peer repeats of other
// brokers. Such a bridge says so with a hearsCommand, and the peer then spares it those advisories
// (repeats.go) and may delay some others (ends.go). ActiveMQ and 0.10.0 never send the command.
//
// Under a consumerTTL of 1, the command also lists the brokers whose consumers the sender hears of
// directly. The sender uses the repeated consumers only to explain why a message waits
// (TTL_CONSUMER). On a link that routes, the command lists all other Hopwire peers of the sender.
// Either list has furtherPeers if the sender has any peer that the list does not name.
//
// A wrong list affects only the sender's own side of the network; see HasOnlyNeighbours and
// isInFullMesh. So the command needs no trusted link.

const (
	// hearsCommand has a sorted JSON list of broker ids.
	hearsCommand = "hears"
	// furtherPeers stands for the peers that a list does not name, such as those of ActiveMQ.
	furtherPeers message.BrokerID = "*"
)

// listOfHub names nobody, because each change would cost a hub the square of its links.
var listOfHub = []message.BrokerID{furtherPeers}

// neighbours has the hearsCommands that this broker has sent and received.
type neighbours struct {
	sent, received map[*channels.Link][]message.BrokerID
	// hasSentIDs means that some list in sent differs from the one that a hub sends.
	hasSentIDs bool
	opened     uint64 // counts the links that have opened
	toActiveMQ int    // the number of bridges to or from ActiveMQ

	// spared has the peers that have sent the command on each of their bridges.
	spared map[message.BrokerID]sparedPeer
	// hearers has, for each broker, the spared peers that have listed it. The slices are shared with
	// advertised.untold, and are never changed in place.
	hearers map[message.BrokerID][]message.BrokerID
}

type sparedPeer struct {
	isOneHop bool               // none of its bridges routes
	hears    []message.BrokerID // listed on each of its bridges
}

func newNeighbours() neighbours {
	return neighbours{
		sent:     map[*channels.Link][]message.BrokerID{},
		received: map[*channels.Link][]message.BrokerID{},
		spared:   map[message.BrokerID]sparedPeer{},
		hearers:  map[message.BrokerID][]message.BrokerID{},
	}
}

func (n *neighbours) isSpared(peer message.BrokerID) bool {
	_, isSpared := n.spared[peer]
	return isSpared
}

func (p *Publisher) listenToNeighbours() {
	p.channels.Handle(hearsCommand, p.onHears)
	p.channels.Opened.Add(func(l *channels.Link) {
		p.neighbours.opened++
		for _, d := range p.dests.Temps() {
			d.IsKnown = false // The new link has yet to advertise it.
		}
		p.reviewSpared(l.Peer)
		p.sendHears(l)
		p.renewHears()
	})
	p.channels.Closed.Add(func(l *channels.Link) {
		delete(p.neighbours.sent, l)
		delete(p.neighbours.received, l)
		p.reviewSpared(l.Peer)
		p.renewHears()
	})
}

// countActiveMQ records that a bridge to or from ActiveMQ has started (1) or ended (-1).
func (p *Publisher) countActiveMQ(by int) {
	p.endDeferrals()
	p.neighbours.toActiveMQ += by
	p.renewHears()
}

// ignoresRepeats reports whether the bridge of a link takes only routes from beyond its peer.
func ignoresRepeats(l *channels.Link) bool {
	return !l.Terms.StaticBridge && (l.Terms.Routed || l.Terms.ConsumerTTL == 1)
}

// renewHears sends the lists that have changed.
func (p *Publisher) renewHears() {
	n := &p.neighbours
	// The links of a broker that stops close one after another, and it explains nothing any more.
	if p.rt.Stopping() || (p.channels.HasManyLinks() && !n.hasSentIDs) {
		return
	}
	n.hasSentIDs = false
	for _, l := range p.channels.All() {
		p.sendHears(l)
	}
}

// sendHears sends the hearsCommand of a link, unless the peer has it.
func (p *Publisher) sendHears(l *channels.Link) {
	if !l.Forwards || !ignoresRepeats(l) {
		return
	}
	n, list := &p.neighbours, p.heardBeside(l)
	n.hasSentIDs = n.hasSentIDs || !slices.Equal(list, listOfHub)
	if before, wasSent := n.sent[l]; wasSent && slices.Equal(before, list) {
		return
	}
	n.sent[l] = list
	body, _ := json.Marshal(list) // it cannot fail for strings
	l.Send(hearsCommand, string(body))
}

// heardBeside returns the list for a link. Under a TTL, it has the other peers whose bridges serve
// every destination that the link's bridge serves.
func (p *Publisher) heardBeside(l *channels.Link) []message.BrokerID {
	if p.channels.HasManyLinks() {
		return listOfHub
	}
	list := []message.BrokerID{}
	for _, other := range p.channels.All() {
		isListed := l.Terms.Routed || (other.Forwards && includesAll(&other.Terms, &l.Terms))
		if isListed && other.Peer != l.Peer && !slices.Contains(list, other.Peer) {
			list = append(list, other.Peer)
		}
		if len(list) > network.HubLinks {
			return listOfHub
		}
	}
	isUnlisted := func(other *channels.Link) bool {
		return other.Peer != l.Peer && !slices.Contains(list, other.Peer)
	}
	if p.neighbours.toActiveMQ > 0 || slices.ContainsFunc(p.channels.All(), isUnlisted) {
		list = append(list, furtherPeers)
	}
	slices.Sort(list)
	return list
}

// LinksOpened counts the links that have opened. A broadcast covers none that opens after it.
func (p *Publisher) LinksOpened() uint64 { return p.neighbours.opened }

// HasOnlyNeighbours implements roaming.Advisories.
func (p *Publisher) HasOnlyNeighbours() bool {
	isFurther := func(id message.BrokerID) bool { return !p.channels.Has(id) }
	for _, l := range p.channels.All() {
		others := p.neighbours.received[l]
		// A peer with other peers might get this broker's temporary destinations only through those.
		hearsAll := len(others) == 0 || p.channels.Lists(l.Peer, p.rt.ID)
		if !l.Terms.Routed || !p.neighbours.isSpared(l.Peer) || !hearsAll ||
			slices.ContainsFunc(others, isFurther) {
			return false
		}
	}
	return true
}

// includesAll reports whether a connector certainly includes all that another connector includes.
func includesAll(terms, other *network.LinkTerms) bool {
	hasSameLists := slices.Equal(terms.Dynamic, other.Dynamic) &&
		slices.Equal(terms.Excluded, other.Excluded)
	return !terms.HasLists() || (hasSameLists && !terms.StaticBridge)
}

func (p *Publisher) onHears(l *channels.Link, body string) (valid bool) {
	var list []message.BrokerID
	const maxLength = network.HubLinks + 1 // with furtherPeers
	if json.Unmarshal([]byte(body), &list) != nil || list == nil || len(list) > maxLength {
		return false
	}
	slices.Sort(list)
	p.neighbours.received[l] = slices.Compact(list)
	p.reviewSpared(l.Peer)
	return true
}

// reviewSpared is called when a link with a peer has opened, has closed or has brought a list.
func (p *Publisher) reviewSpared(peer message.BrokerID) {
	p.endDeferrals()
	n := &p.neighbours
	before := n.spared[peer]
	delete(n.spared, peer)
	for _, hop := range before.hears {
		n.hearers[hop] = without(n.hearers[hop], []message.BrokerID{peer})
		if len(n.hearers[hop]) == 0 {
			delete(n.hearers, hop)
		}
	}
	now, isSpared := n.agreementOf(p.channels.To(peer))
	if isSpared {
		n.spared[peer] = now
		for _, hop := range now.hears {
			n.hearers[hop] = append(slices.Clip(n.hearers[hop]), peer)
		}
	}
	if len(without(before.hears, now.hears)) > 0 {
		p.tellUntold()
	}
	p.tellYoung()
}

// agreementOf returns what all bridges of one peer have said.
func (n *neighbours) agreementOf(links []*channels.Link) (peer sparedPeer, isSpared bool) {
	peer.isOneHop = true
	for _, l := range links {
		list, hasList := n.received[l]
		switch {
		case len(l.Terms.Static) > 0: // It may forward advisories to the peer's clients.
			return sparedPeer{}, false
		case !l.Receives:
			continue
		case !hasList || !ignoresRepeats(l):
			return sparedPeer{}, false
		case isSpared:
			list = common(peer.hears, list)
		}
		isSpared = true
		peer.hears = list
		peer.isOneHop = peer.isOneHop && !l.Terms.Routed
	}
	if !isSpared || !peer.isOneHop {
		return sparedPeer{}, isSpared
	}
	return peer, true
}

// without returns a new slice of the brokers that are in all, and not in some.
func without(all, some []message.BrokerID) []message.BrokerID {
	return slices.DeleteFunc(slices.Clone(all), func(id message.BrokerID) bool {
		return slices.Contains(some, id)
	})
}

// common returns a new slice of the brokers that are in both lists.
func common(a, b []message.BrokerID) []message.BrokerID { return without(a, without(a, b)) }
