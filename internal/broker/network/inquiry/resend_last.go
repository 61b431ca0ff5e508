package inquiry

import (
	"encoding/json"
	"slices"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A broker that stops cleanly tells its neighbours how far each of its failover clients has got.
// A neighbour then knows which of a client's next messages are new, although it cannot ask.
//
// Without this knowledge a new message only gets the redelivered flag. So the command is neither
// confirmed nor stored.

const (
	// lastSendsKind is the kind of a lastSendsCommand, which is sent in parts.
	lastSendsKind = "last-sends"
	// maxLastSendsBytes has room for about 100,000 connections.
	maxLastSendsBytes = 16 << 20
)

// lastSendsCommand is the JSON of the command.
type lastSendsCommand struct {
	// Neighbours are the sender's neighbours. Its clients may fail over to any of them.
	Neighbours []message.BrokerID  `json:"neighbours"`
	Clients    []network.LastSends `json:"clients"`
}

// lastSends is what one stopped neighbour has left.
type lastSends struct {
	neighbours []message.BrokerID
	clients    map[message.ConnectionID]*network.LastSends
}

func (x *Exchange) startLastSends() {
	x.channels.Handle(lastSendsKind, x.onLastSends)
	// A neighbour that is back answers for itself, and takes new messages.
	x.channels.Opened.Add(func(l *channels.Link) { delete(x.lastSends, l.Peer) })
	x.channels.Closed.Add(func(l *channels.Link) { delete(x.lastSendsParts, l) })
	x.peers.Retired.Add(func(p network.KnownPeer) { delete(x.lastSends, p.ID) })
	// A client that leaves may go back to its old broker before that has a link to this broker.
	x.conns.Closed.Add(func(c *conn.Conn) {
		for _, left := range x.lastSends {
			delete(left.clients, c.ID)
		}
	})
}

// leaveLastSends is for a stopping broker whose clients are finished.
func (x *Exchange) leaveLastSends() {
	c := lastSendsCommand{Neighbours: x.neighbours(), Clients: x.ingress.LastSends()}
	if len(c.Clients) == 0 || x.isHub() { // the spokes of a hub do not know each other
		return
	}
	body, _ := json.Marshal(c) // it cannot fail for these types
	if len(body) >= maxLastSendsBytes {
		return
	}
	for _, peer := range c.Neighbours {
		if l := x.linkTo(peer); l != nil {
			l.SendInParts(lastSendsKind, string(body), channels.Independent)
		}
	}
}

func (x *Exchange) onLastSends(from *channels.Link, part string) (valid bool) {
	if !CanUse(from) {
		return true
	}
	if x.lastSendsParts[from] == nil {
		x.lastSendsParts[from] = &channels.Parts{}
	}
	body, valid := x.lastSendsParts[from].Add(part, maxLastSendsBytes)
	if body == "" {
		return valid
	}
	var c lastSendsCommand
	if json.Unmarshal([]byte(body), &c) != nil {
		return false
	}
	left := &lastSends{neighbours: c.Neighbours,
		clients: make(map[message.ConnectionID]*network.LastSends, len(c.Clients))}
	for i := range c.Clients {
		left.clients[c.Clients[i].Connection] = &c.Clients[i]
	}
	x.lastSends[from.Peer] = left
	return true
}

// hadNoneOf reports whether a stopped neighbour has proved that it has received none of some sends.
//
// The client may have been on another neighbour of that broker meanwhile. So the proof holds only
// if this broker considers all of those neighbours itself, as in answerAboutSends.
func (x *Exchange) hadNoneOf(peer message.BrokerID, r network.Resends) bool {
	left := x.lastSends[peer]
	if left == nil || r.MayBeTakenLate {
		return false
	}
	last := left.clients[r.Sends[0].ID.Producer.Connection]
	mayHaveHad := func(s network.ClientSend) bool { return !last.Excludes(s.ID) }
	if last == nil || slices.ContainsFunc(r.Sends, mayHaveHad) {
		return false
	}
	isUnknown := func(other message.BrokerID) bool {
		return other != x.rt.ID && !x.peers.Counts(other)
	}
	return !slices.ContainsFunc(left.neighbours, isUnknown)
}
