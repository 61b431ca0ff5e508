package channels

import (
	"encoding/json"
	"maps"
	"slices"

	"hopwire/internal/domain/message"
)

// In a full mesh, each broker hears every other broker directly, so nobody needs to repeat what a
// neighbour has said. To know that, each broker with several peers sends them a list of its direct
// peers. Two brokers are directly linked while each lists the other.
//
// A broker lists a peer while all of this holds:
//
//   - One of its bridges serves all of the peer's consumers (network.Channel.ServesAll).
//   - The peer has a bridge to this broker too, or the link is duplex.
//   - Each link with the peer routes, is trusted, is not silent, and has all permissions here.
//   - The peer sends lists too. ActiveMQ does not.
//
// A shorter list is sent before the other parts learn that a link has closed or is silent. So it
// precedes the commands that those parts repeat through the other neighbours.

const (
	// directCommand has a JSON list of broker ids.
	directCommand = "direct"
	// maxDirect is the length of the longest list. A broker with more peers that send lists is a hub,
	// and lists nobody, because each change would cost it the square of their number.
	maxDirect = 64
)

// directLinks is the part of a Table that knows which brokers are directly linked.
type directLinks struct {
	hasBegun bool                      // this broker has had several peers, so it sends lists
	senders  map[message.BrokerID]bool // the peers that have sent a list on each of their links
	own      map[message.BrokerID]bool // the peers that meet the conditions above
	sent     []message.BrokerID        // the present list, sorted
}

// directLists has the latest lists that have crossed one link.
type directLists struct {
	received []message.BrokerID // sorted; nil before the first
	sent     []message.BrokerID // likewise
}

// SendsLists reports whether a neighbour says with whom it is directly linked.
func (t *Table) SendsLists(peer message.BrokerID) bool { return t.direct.senders[peer] }

// ListedBy returns at least the brokers that a neighbour lists.
func (t *Table) ListedBy(peer message.BrokerID) []message.BrokerID {
	if !t.SendsLists(peer) {
		return nil
	}
	return t.byPeer[peer][0].lists.received
}

// Lists reports whether a neighbour lists another broker as a direct peer. One link may bring a
// list later than another, so all links with the neighbour must agree.
func (t *Table) Lists(peer, other message.BrokerID) bool {
	return t.SendsLists(peer) && !slices.ContainsFunc(t.byPeer[peer], func(l *Link) bool {
		_, isListed := slices.BinarySearch(l.lists.received, other)
		return !isListed
	})
}

// AreDirect reports whether two neighbours are directly linked with each other.
func (t *Table) AreDirect(a, b message.BrokerID) bool { return t.Lists(a, b) && t.Lists(b, a) }

// IsListedByOthers reports whether a second neighbour has a direct link to a broker.
func (t *Table) IsListedByOthers(broker message.BrokerID) bool {
	return slices.ContainsFunc(t.ListedBy(broker), func(other message.BrokerID) bool {
		return t.Lists(other, broker)
	})
}

// carriesLists reports whether the lists count that cross a link. A static list may forward
// advisories to the peer's clients, who expect all of them.
func (l *Link) carriesLists() bool {
	return l.Trusted && l.Terms.Routed && len(l.Terms.Static) == 0
}

// ReviewDirect decides anew whether this broker lists a peer. The bridge calls it when ServesAll
// has changed, and once a second, because permissions can be reloaded.
func (t *Table) ReviewDirect(peer message.BrokerID) {
	d, links := &t.direct, t.byPeer[peer]
	isDirect := d.senders[peer] &&
		slices.ContainsFunc(links, func(l *Link) bool { return l.ServesAll }) &&
		slices.ContainsFunc(links, func(l *Link) bool { return l.Receives }) &&
		!slices.ContainsFunc(links, func(l *Link) bool {
			return l.IsSilent() || !l.Permissions.HasEverything()
		})
	if isDirect == d.own[peer] {
		return
	}
	if isDirect {
		d.own[peer] = true
	} else {
		delete(d.own, peer)
	}
	t.renewList()
}

// renewList sends this broker's list to the neighbours that use it, if the list has changed.
func (t *Table) renewList() {
	// The links of a broker that stops close one after another. A shorter list would have the
	// remaining neighbours build detours to a broker that is about to leave.
	if t.rt.Stopping() {
		return
	}
	d := &t.direct
	before := d.sent
	d.sent = nil
	if len(d.senders) <= maxDirect {
		d.sent = slices.Sorted(maps.Keys(d.own))
	}
	if slices.Equal(before, d.sent) {
		return
	}
	for _, l := range t.all {
		if l.lists.received != nil {
			t.sendList(l)
		}
	}
	for _, peer := range before {
		if !slices.Contains(d.sent, peer) {
			t.Unlisted.Notify(peer)
		}
	}
}

// sendList sends the present list over a link, unless the peer has it.
func (t *Table) sendList(l *Link) {
	d := &t.direct
	isKnown := l.lists.sent != nil && slices.Equal(l.lists.sent, d.sent)
	if !d.hasBegun || !l.carriesLists() || isKnown {
		return
	}
	l.lists.sent = append([]message.BrokerID{}, d.sent...)
	body, _ := json.Marshal(l.lists.sent) // it cannot fail for strings
	l.Send(directCommand, string(body))
}

// offerList sends the first list over a new link, and over all links when a second peer appears.
func (t *Table) offerList(opened *Link) {
	if !t.direct.hasBegun && len(t.byPeer) > 1 {
		t.direct.hasBegun = true
		for _, l := range t.all {
			t.sendList(l)
		}
	}
	t.sendList(opened)
}

func (t *Table) onList(l *Link, body string) (valid bool) {
	var list []message.BrokerID
	if json.Unmarshal([]byte(body), &list) != nil || list == nil || len(list) > maxDirect {
		return false
	}
	if l.carriesLists() {
		slices.Sort(list)
		l.lists.received = list
		t.reviewSender(l.Peer)
		t.sendList(l) // changes are not sent before the peer's first list
	}
	return true
}

// reviewSender is called when a link with a peer has opened, has closed or has brought a list.
func (t *Table) reviewSender(peer message.BrokerID) {
	links := t.byPeer[peer]
	lacksList := func(l *Link) bool { return l.lists.received == nil }
	if len(links) > 0 && !slices.ContainsFunc(links, lacksList) {
		t.direct.senders[peer] = true
	} else {
		delete(t.direct.senders, peer)
	}
	t.ReviewDirect(peer)
	t.ListChanged.Notify(peer)
}
