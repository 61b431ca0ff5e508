package roaming

import (
	"strings"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/network/channels"
	"hopwire/internal/domain/message"
)

// Scope says whose state a Network carries. It is also the kind of the network's commands on a
// link, so each scope can have different neighbours.
type Scope string

// The scopes. A broker has Devices and Demand, and one of the others.
const (
	Devices  Scope = "mqtt"     // MQTT sessions
	Clients  Scope = "clients"  // roamingClients: client ids and durable subscriptions
	Durables Scope = "durables" // followDurable alone: durable subscriptions
	Failover Scope = "failover" // by default: the durable subscriptions of failover clients
	// Demand has no sessions. It tells a broker without roamingClients when its peers know its
	// subscriptions, and when it knows theirs.
	Demand Scope = "demand"
)

// reachOf returns the longest path that may include a link, in hops. It is 0 if the link's
// connector settings keep it out of the scope.
func (s Scope) reachOf(l *channels.Link) int {
	t, reach := &l.Terms, maxHops
	switch s {
	case Devices:
		if !t.FollowDevices && !t.FollowsAuto {
			return 0
		}
	case Clients, Durables, Demand, Failover:
		if t.StaticBridge {
			return 0
		}
	}
	for _, ttl := range []int32{t.ConsumerTTL, t.MessageTTL} {
		if ttl >= 0 && !t.Routed {
			reach = min(reach, int(ttl))
		}
	}
	return reach
}

// trusts reports whether a link's peer may make claims. In the scopes Durables and Failover any
// peer may: a claim there closes no live connection, and takes only what the link's user could also
// take as a client. The scope Demand has no claims.
func (s Scope) trusts(l *channels.Link) bool { return l.Trusted || (s != Devices && s != Clients) }

// Scope returns the scope that the network was created with.
func (w *Network) Scope() Scope { return w.scope }

// Decline makes this broker tell its peers that it does not use a scope, so that their clients do
// not wait for its answers.
func Decline(links *channels.Table, s Scope) {
	links.Handle(string(s), func(l *channels.Link, body string) bool {
		if !strings.HasPrefix(body, channels.LastPart+`{"role":"none"`) {
			(&neighbour{Link: l, scope: s}).send(&command{Role: none})
		}
		return true
	})
}

// refuse answers the first claim of an untrusted peer, so that the peer's clients do not wait.
func (w *Network) refuse(l *channels.Link) {
	if w.scope.trusts(l) || w.refused[l] {
		return
	}
	w.refused[l] = true
	(&neighbour{Link: l, scope: w.scope}).send(&command{Role: none})
	what := "MQTT sessions"
	if w.scope == Clients {
		what = "client ids and durable subscriptions"
	}
	w.rt.Report(event.Event{Kind: event.PeerWarning, Reason: message.AccessDenied, Of: l.PeerName,
		Text: what + " do not follow their clients to and from " + l.PeerName + ", because any" +
			" user can claim to be a bridge; set peerGroups on this broker"})
}

// AwaitPeers delays a client that connects before the bridges of a starting broker have linked. If
// it returns true, it calls linked in a later event, when the peers from before the restart are
// linked again or the time limit channels.ForClients has passed.
func (w *Network) AwaitPeers(linked func()) (waits bool) {
	return w.Directory().AnyAway() && w.awaitLinks(linked)
}

// AwaitAnyPeer is AwaitPeers, but with roamingClients a broker that has a new store also waits for
// its first link.
func (w *Network) AwaitAnyPeer(linked func()) (waits bool) {
	isNew := w.scope == Clients && w.Directory().MayHaveUnknownPeers()
	return (isNew || w.Directory().AnyAway()) && w.awaitLinks(linked)
}

func (w *Network) awaitLinks(linked func()) (waits bool) {
	return !w.channels.HadAllPeers() && w.channels.AwaitPeers(channels.ForClients, linked)
}
