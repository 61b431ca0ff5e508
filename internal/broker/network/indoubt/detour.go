package indoubt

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
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// While no bridge leads to a peer, this broker asks it through the others about the messages in
// doubt. A new link to the peer ends that: its bridge asks again and may then resend a message, so
// an answer that comes later proves nothing.

const (
	// The pause after a round in which the peer could not be asked doubles between these limits.
	firstDetourPause = 250 * time.Millisecond
	maxDetourPause   = 5 * time.Second
	// detourKeys is the size of a question. It leaves room for the path in a command.
	detourKeys = network.MaxControlKeys / 2
)

// detour is the attempt to reach one peer through other brokers.
type detour struct {
	t     *Table
	peer  message.BrokerID
	pause time.Duration // 0 until a round has failed

	total, taken int // messages that it has settled, and those of them that the peer had
}

// StartDetours is called once, when the queues have been restored.
func (t *Table) StartDetours() {
	for _, peer := range t.BootPeers() {
		t.startDetour(peer, t.channels.StartLeft(channels.ForDetours))
	}
}

func (t *Table) startDetour(peer message.BrokerID, after time.Duration) {
	x := &detour{t: t, peer: peer}
	t.detours[peer] = x
	t.rt.After(after, x.round)
}

// LinkChanged starts a detour when the last link to a peer ends, and ends it when a link starts.
func (t *Table) LinkChanged(e network.Event) {
	peer := e.Peer.ID
	switch {
	case e.Started:
		delete(t.detours, peer)
	case len(t.doubtedQueues()[peer]) > 0 && !t.isBridgedTo(peer):
		t.startDetour(peer, 0)
	}
}

func (t *Table) isBridgedTo(peer message.BrokerID) bool {
	return slices.ContainsFunc(t.peers.Links(), func(l peers.Link) bool { return l.Peer.ID == peer })
}

func (x *detour) isCurrent() bool { return x.t.detours[x.peer] == x && !x.t.rt.Stopping() }

// round asks about all messages in doubt, a page at a time.
func (x *detour) round() {
	switch t := x.t; {
	case !x.isCurrent():
	case len(t.doubtedQueues()[x.peer]) == 0: // inDoubtTimeout has released them
		x.end()
	case !slices.ContainsFunc(t.channels.All(), x.mayLeadOn):
		x.retry()
	default:
		x.readPage(message.EntryRef{})
	}
}

func (x *detour) mayLeadOn(l *channels.Link) bool {
	return inquiry.CanUse(l) && l.Peer != x.peer && !x.t.advisories.IsSpoke(l.Peer)
}

func (x *detour) readPage(after message.EntryRef) {
	x.t.List(x.peer, after, detourKeys, func(page []network.InDoubtEntry) {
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
	t := x.t
	if l := t.inquiries.RouteThrough(x.peer, queue, []message.BrokerID{x.peer}); l != nil {
		ways = append(ways, l)
	}
	if t.channels.HasManyLinks() { // each absent spoke would cost a question to all the others
		return ways
	}
	for _, l := range t.channels.All() {
		isNew := !slices.ContainsFunc(ways, func(w *channels.Link) bool { return w.Peer == l.Peer })
		if isNew && x.mayLeadOn(l) {
			ways = append(ways, l)
		}
	}
	return ways
}

func (x *detour) ask(page []network.InDoubtEntry, ways []*channels.Link) {
	question := network.Control{Seen: true, To: x.peer}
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
		x.t.inquiries.Ask(ways[0], question, "messages in doubt", func(a network.Control, answered bool) {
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
	t := x.t
	// The answer does not name the peer's run. If that may have changed, a client may have received
	// a message that the peer never stored.
	seen := answer.Seen || t.runs[x.peer] == network.SeveralRuns
	for i, e := range page {
		how := network.WasNotTaken
		if answer.Known[i] {
			how = network.WasTaken
			x.taken++
		} else if seen || e.Run != 0 {
			how = network.MaybeSeen
		}
		t.Resolve(x.peer, []message.EntryRef{e.Ref}, how)
	}
	x.total += len(page)
}

func (x *detour) retry() {
	x.pause = min(max(2*x.pause, firstDetourPause), maxDetourPause)
	x.t.rt.After(x.pause, x.round)
}

func (x *detour) end() {
	delete(x.t.detours, x.peer)
	if x.total > 0 {
		x.t.rt.Emit(event.Event{Kind: event.DoubtResolved, Of: string(x.peer), Count: int64(x.taken),
			Text: fmt.Sprintf("asked %s through another broker about %d messages in doubt: it had %d,"+
				" and %d were returned to their queues", x.t.peers.Label(x.peer), x.total, x.taken,
				x.total-x.taken)})
	}
}

// SeemsReachable reports whether a peer is being asked, or a route of a queue leads through it.
func (t *Table) SeemsReachable(d *dest.Destination, peer message.BrokerID) bool {
	x := t.detours[peer]
	if x == nil {
		return t.isBridgedTo(peer)
	}
	return x.pause == 0 || t.inquiries.RouteThrough(peer, d.Name, nil) != nil
}
