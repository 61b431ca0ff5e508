package peering

import (
	"fmt"
	"slices"
	"time"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/broker/network/inquiry"
	"hopwire/internal/broker/network/peers"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// While no bridge leads to a peer, this broker asks it through the others about the messages in
// doubt. A new link to the peer ends that: its bridge asks again and may then resend a message, so
// an answer that comes later proves nothing.
//
// A group's later messages wait for those in doubt for as long as the peer seems reachable.

const (
	// The pause after a round in which the peer could not be asked doubles between these limits.
	firstDetourPause = 250 * time.Millisecond
	maxDetourPause   = 5 * time.Second
	// detourTimeout is the least time for an answer. It grows with the pause, for slow links.
	detourTimeout = 2 * time.Second
	// startPause is how long the bridges get after a start to reach their peers themselves.
	startPause = 2 * time.Second
	// detourKeys is the size of a question. It leaves room for the path in a command.
	detourKeys = network.MaxControlKeys / 2
)

// detour is the attempt to reach one peer through other brokers.
type detour struct {
	p     *Peering
	peer  message.BrokerID
	pause time.Duration // 0 until a round has failed

	total, taken int // messages that it has settled, and those of them that the peer had
}

// doubtedGroups has the grouped messages in doubt of one queue. Some may have been settled since.
type doubtedGroups struct {
	entries map[string][]*queue.Entry
	// added is journal.Forwarding.Doubts at the time when entries was made.
	added uint64
}

// StartDetours is called once, when the queues have been restored.
func (p *Peering) StartDetours() {
	for _, peer := range p.InDoubtPeers() {
		p.startDetour(peer, startPause)
	}
}

func (p *Peering) startDetour(peer message.BrokerID, after time.Duration) {
	x := &detour{p: p, peer: peer}
	p.detours[peer] = x
	p.rt.After(after, x.round)
}

func (p *Peering) detourLinkChanged(e network.Event) {
	peer := e.Peer.ID
	switch {
	case e.Started:
		delete(p.detours, peer)
	case len(p.doubtedQueues()[peer]) > 0 && !p.isBridgedTo(peer):
		p.startDetour(peer, 0)
	}
}

func (p *Peering) isBridgedTo(peer message.BrokerID) bool {
	return slices.ContainsFunc(p.peers.Links(), func(l peers.Link) bool { return l.Peer.ID == peer })
}

func (x *detour) isCurrent() bool { return x.p.detours[x.peer] == x && !x.p.rt.Stopping() }

// round asks about all messages in doubt, a page at a time.
func (x *detour) round() {
	switch p := x.p; {
	case !x.isCurrent():
	case len(p.doubtedQueues()[x.peer]) == 0: // inDoubtTimeout has released them
		x.end()
	case !slices.ContainsFunc(p.channels.All(), x.mayLeadOn):
		x.retry()
	default:
		x.readPage(message.EntryRef{})
	}
}

func (x *detour) mayLeadOn(l *channels.Link) bool {
	return inquiry.CanUse(l) && l.Peer != x.peer && !x.p.advisories.IsSpoke(l.Peer)
}

func (x *detour) readPage(after message.EntryRef) {
	x.p.InDoubt(x.peer, after, detourKeys, func(page []network.InDoubtEntry) {
		switch {
		case !x.isCurrent():
		case len(page) == 0:
			x.end()
		default:
			x.ask(page, x.ways(page[0].Ref.Destination))
		}
	})
}

// ways returns the links to try in turn: that of a route, and then any that may lead on. Just after
// the end of a link, the other routes have not opened yet.
func (x *detour) ways(queue message.Destination) (ways []*channels.Link) {
	p := x.p
	if l := p.inquiries.RouteThrough(x.peer, queue, []message.BrokerID{x.peer}); l != nil {
		ways = append(ways, l)
	}
	if p.channels.HasManyLinks() { // each absent spoke would cost a question to all the others
		return ways
	}
	for _, l := range p.channels.All() {
		isNew := !slices.ContainsFunc(ways, func(w *channels.Link) bool { return w.Peer == l.Peer })
		if isNew && x.mayLeadOn(l) {
			ways = append(ways, l)
		}
	}
	return ways
}

func (x *detour) ask(page []network.InDoubtEntry, ways []*channels.Link) {
	question := network.Control{Seen: true, Inquiry: network.Inquiry{To: x.peer}}
	for _, e := range page {
		question.Keys = append(question.Keys, e.Key)
	}
	switch {
	case len(ways) == 0:
		x.retry()
	case !inquiry.MayAsk(ways[0], question, access.Read):
		// Its word must not delete what it may not read.
		x.ask(page, ways[1:])
	default:
		timeout := detourTimeout + 2*x.pause
		x.p.inquiries.Ask(ways[0], question, timeout, func(a network.Control, answered bool) {
			switch {
			case !x.isCurrent():
			case answered:
				x.settle(page, a)
				x.readPage(page[len(page)-1].Ref)
			default:
				x.ask(page, ways[1:])
			}
		})
	}
}

func (x *detour) settle(page []network.InDoubtEntry, answer network.Control) {
	p := x.p
	// The answer does not name the peer's run. If that may have changed, a client may have received
	// a message that the peer never stored.
	seen := answer.Seen || p.doubts.runs[x.peer] == network.SeveralRuns
	for i, e := range page {
		how := network.WasNotTaken
		if answer.Known[i] {
			how = network.WasTaken
			x.taken++
		} else if seen || e.Run != 0 {
			how = network.MaybeSeen
		}
		p.Resolve(x.peer, []message.EntryRef{e.Ref}, how)
	}
	x.total += len(page)
}

func (x *detour) retry() {
	isFirst := x.pause == 0
	x.pause = min(max(2*x.pause, firstDetourPause), maxDetourPause)
	x.p.rt.After(x.pause, x.round)
	if isFirst {
		x.p.wakeGroups(x.peer)
	}
}

func (x *detour) end() {
	delete(x.p.detours, x.peer)
	if x.total > 0 {
		x.p.rt.Emit(event.Event{Kind: event.DoubtResolved, Of: string(x.peer), Count: int64(x.taken),
			Text: fmt.Sprintf("asked %s through another broker about %d messages in doubt: it had %d,"+
				" and %d were returned to their queues", x.p.peers.Label(x.peer), x.total, x.taken,
				x.total-x.taken)})
	}
}

// awaitsDoubt reports whether a message must wait for one of its group that is in doubt.
func (p *Peering) awaitsDoubt(d *dest.Destination, m *message.Message) bool {
	if m.GroupID == "" || d.Forwarding.Doubts == 0 {
		return false
	}
	st := p.state.Get(d)
	if st.doubted == nil || st.doubted.added != d.Forwarding.Doubts {
		st.doubted = doubtedGroupsOf(d)
	}
	groups := st.doubted
	list := groups.entries[m.GroupID]
	for len(list) > 0 && (list[0].Removed() || !list[0].InDoubt()) {
		list = list[1:]
		groups.entries[m.GroupID] = list
	}
	return len(list) > 0 && slices.ContainsFunc(list[0].InDoubtPeers,
		func(peer message.BrokerID) bool { return p.seemsReachable(d, peer) })
}

func doubtedGroupsOf(d *dest.Destination) *doubtedGroups {
	g := &doubtedGroups{entries: map[string][]*queue.Entry{}, added: d.Forwarding.Doubts}
	d.Queue.EachHeld(func(e *queue.Entry) {
		if group := e.Message.GroupID; group != "" && e.InDoubt() {
			g.entries[group] = append(g.entries[group], e)
		}
	})
	return g
}

// seemsReachable reports whether a peer is being asked, or a route of a queue leads through it.
func (p *Peering) seemsReachable(d *dest.Destination, peer message.BrokerID) bool {
	x := p.detours[peer]
	if x == nil {
		return p.isBridgedTo(peer)
	}
	return x.pause == 0 || p.inquiries.RouteThrough(peer, d.Name, nil) != nil
}

// wakeGroups offers the messages again that may have waited for those in doubt toward a peer.
func (p *Peering) wakeGroups(peer message.BrokerID) {
	for _, id := range p.doubtedQueues()[peer] {
		if d := p.dests.ByID(id); d != nil && d.Queue != nil {
			p.wakeGroupsOf(d)
		}
	}
}

func (p *Peering) wakeGroupsOf(d *dest.Destination) {
	if st := p.state.Peek(d); st != nil && st.doubted != nil {
		st.doubted = nil
		d.ConsumersChanged()
	}
}
