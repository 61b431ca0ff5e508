package roaming

import (
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// The scope Demand carries only broadcasts without a request, and what a starting broker must know
// of its neighbours' peers (start.go). Neither says who a client is, so every broker takes part.
// The brokers with roamingClients only answer, because the scope Clients serves their own clients.

// noSessions is the table of sessions in the scope Demand.
type noSessions struct{}

func (noSessions) ClientIDs() []string                         { return nil }
func (noSessions) ClaimOf(string) (c Claim, held bool)         { return c, false }
func (noSessions) Claimed(_ *Claim, _ Route, answered func())  { answered() }
func (noSessions) OnSessionMessage([]byte, Route) (valid bool) { return false }
func (noSessions) HasObjection(*Claim, Route) bool             { return false }
func (noSessions) LinksChanged(message.BrokerID)               {}

// greet is the first command on a link in the scope Demand. The role itself means nothing there.
func (w *Network) greet(n *neighbour) {
	n.send(&command{Role: listed, Others: w.othersFor(n.Link)})
}

// executeForDemand is execute in the scope Demand.
func (w *Network) executeForDemand(from *neighbour, x *command) (valid bool) {
	switch b := x.Broadcast; {
	case x.Role == listed:
		if from.Trusted {
			w.noteOthers(x.Others)
		}
		from.awaitsRole = false
	case x.Echoed != 0:
		w.echoed(x.Echoed, from.Peer, x.Incomplete)
	case b != nil && b.text() == nil && b.Fetch == "" && !b.IsProbe:
		return w.arrive(from, x)
	default:
		return false
	}
	return true
}

// awaitsSubscriptions reports whether a starting broker waits for its peers in this scope.
func (w *Network) awaitsSubscriptions() bool {
	return w.scope == Clients || (w.scope == Demand && !w.rt.Roaming)
}

// awaitsSubscriptionsOn is awaitsSubscriptions for the peer of one link.
func (w *Network) awaitsSubscriptionsOn(l *channels.Link) bool {
	return w.awaitsSubscriptions() && (w.scope == Clients || w.scope.reachOf(l) > 0)
}
