package roaming

import (
	"slices"

	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// This file floods claims, broadcasts and requests to claim all sessions again. As in package
// channels, a broker does not pass a flood on to the direct peers of the broker that sent it.
//
// If a direct peer does not confirm, the sender repeats the command once through its other
// neighbours, and that repeat leaves nobody out. The echo waits for the repeat, but is still
// incomplete, because the peer's answer to the first copy may have been lost.

// detour decides whether a flood must be repeated around a failed link. A nil detour never repeats.
type detour struct {
	// peers are the receivers that other brokers leave out, and that so depend on this broker's copy.
	peers []message.BrokerID
	lost  []message.BrokerID // the elements of peers that have not confirmed the command
}

func newDetour(x *command, to []*neighbour) *detour {
	if !x.Echo || x.Repeats != 0 {
		return nil
	}
	var peers []message.BrokerID
	for _, n := range to {
		if n.MayNeedDetour() {
			peers = append(peers, n.Peer)
		}
	}
	if peers == nil {
		return nil
	}
	return &detour{peers: peers}
}

func (d *detour) leadsTo(peer message.BrokerID) bool {
	return d != nil && slices.Contains(d.peers, peer)
}

func (d *detour) isNeeded() bool { return d != nil && len(d.lost) > 0 }

func (w *Network) giveUp(id uint64, peer message.BrokerID) {
	if e := w.echoes[id]; e != nil && e.detour.leadsTo(peer) && slices.Contains(e.waiting, peer) {
		e.detour.lost = append(e.detour.lost, peer)
	}
	w.echoed(id, peer, true)
}

// leftOut returns the peers that need no copy of a flood, because its sender is linked with them.
// If the flood has no echo and such a link fails, the peer gets a copy later, provided that it is
// in audience. from is nil for this broker's own flood.
func (w *Network) leftOut(from *neighbour, x *command, audience []*neighbour) []message.BrokerID {
	switch {
	case from == nil || !x.IsCovered:
		return nil
	case x.Echo:
		return w.channels.LeftOut(from.Link)
	}
	return w.channels.Relay(from.Link, func(to *channels.Link) {
		if n := w.byLink[to]; slices.Contains(audience, n) {
			late := *x
			late.IsCovered = false
			n.pass(&late)
		}
	})
}

// address returns this broker's copy of a flooded command, and the links in audience to send it on.
func (w *Network) address(x *command, audience []*neighbour,
	leftOut []message.BrokerID) (own *command, to []*neighbour) {
	for _, n := range audience {
		if !slices.Contains(leftOut, n.Peer) && n.mayCross(x) {
			to = append(to, n)
		}
	}
	own = new(*x)
	mayCover := len(to) > 0 && x.Repeats == 0
	own.IsCovered = mayCover && w.channels.Covers(func(peer message.BrokerID) bool {
		return slices.Contains(leftOut, peer) || slices.Contains(x.Path, peer) ||
			slices.ContainsFunc(to, func(n *neighbour) bool { return n.Peer == peer })
	})
	return own, to
}

// spread floods a command at once, without waiting for advisories, and returns the links it used.
func (w *Network) spread(x *command, audience []*neighbour,
	leftOut []message.BrokerID) []*neighbour {
	x, to := w.address(x, audience, leftOut)
	w.sendToAll(x, to)
	switch {
	case !x.IsCovered, x.Echo:
	case w.batch.isOpen:
		w.batch.floods++
	default:
		w.channels.NoteFlood()
	}
	return to
}

func (w *Network) sendToAll(x *command, to []*neighbour) {
	var text string
	for _, n := range to {
		if w.addToBatch(n, x) {
			continue
		}
		if text == "" {
			text = x.encode()
		}
		n.sendText(text)
	}
}

// passClaim floods a claim, which came from a neighbour unless from is nil. If it returns true and
// the claim is echoed, it calls done in a later event.
func (w *Network) passClaim(x *command, from *neighbour, done func(incomplete bool)) (sent bool) {
	audience := w.audience(x.Claim, from)
	to := w.spread(x, audience, w.leftOut(from, x, audience))
	d := newDetour(x, to)
	return w.await(x, to, d, func(incomplete bool) {
		if !d.isNeeded() {
			done(incomplete)
			return
		}
		again, to := w.address(x, w.audience(x.Claim, from), d.lost)
		again.IsCovered = false
		again.Repeats = x.ID
		again.ID = w.newID()
		w.sendToAll(again, to)
		if !w.await(again, to, nil, func(bool) { done(true) }) {
			done(true)
		}
	})
}
