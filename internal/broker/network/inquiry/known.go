package inquiry

import (
	"slices"
	"strconv"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// Known answers a peer's bridge that asks which of its messages in doubt have arrived. links, if
// any, are the connections that the peer still uses.
func (x *Exchange) Known(from network.Asker, links []message.ConnectionID,
	keys []network.InDoubtKey, done func(known []bool, seen bool)) {
	if len(links) > 0 {
		from.Keys = keys
		x.closeLinksExcept(from, links)
	}
	x.ingress.Known(from.Peer, keys, done)
}

// closeLinksExcept closes a peer's connections that it no longer lists as its links. Otherwise a
// message could still arrive over one after the answer that it has not arrived.
func (x *Exchange) closeLinksExcept(from network.Asker, links []message.ConnectionID) {
	left := 0
	for _, c := range slices.Clone(x.conns.All()) {
		switch {
		case !c.IsBridge || c.Peer.ID != from.Peer || slices.Contains(links, c.ID):
		case from.MayEnd(c.Principal.User):
			c.Close("the peer has reconnected and no longer uses this connection")
		default:
			c.Withdrawn.Add(from.Keys)
			left++
		}
	}
	if x.closeBridges != nil {
		left += x.closeBridges(from, links)
	}
	if left > 0 {
		x.rt.Emit(event.Event{Kind: event.PeerWarning, Count: int64(left), Of: string(from.Peer),
			Text: plural.Of(left, "link") + " to " + string(from.Peer) + " " +
				plural.Form(left, "stays", "stay") + " open: the peer, logged in as user " +
				strconv.Quote(from.User) + ", reports " +
				plural.Form(left, "it closed, but it belongs", "them closed, but they belong") +
				" to another user"})
	}
}
