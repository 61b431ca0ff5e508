package roaming

import (
	"encoding/json"
	"slices"
	"time"

	"hopwire/internal/domain/message"
)

// A broadcast is flooded and echoed like the claim of a CONNECT, but it is for every broker, and on
// each link it follows the advisories that were published before it. Its echo therefore says that
// all reachable brokers know this broker's consumers. It may also carry a client's request.

// broadcast is the JSON form of a broadcast. Each link confirms its own copy, by command.ID.
type broadcast struct {
	Key     uint64          `json:"key"` // identifies the broadcast; the same in all copies
	Request json.RawMessage `json:"request,omitempty"`
	Users   []user          `json:"users,omitempty"` // whose permissions limit the request

	// Late replaces Request in a broadcast that has waited for an absent broker.
	Late json.RawMessage `json:"late,omitempty"`
	// Time is when the request was made, and Clock the sender's present time, in ms since 1970.
	Time  int64 `json:"time,omitempty"`
	Clock int64 `json:"clock,omitempty"`
	// Lead is how far the brokers' shared clock is ahead of Clock, in ms.
	Lead *int64 `json:"lead,omitempty"`

	// IsProbe means that the broadcast goes only along command.To.
	IsProbe bool `json:"probe,omitempty"`

	// Fetch, if set, names the queues from which a polling consumer wants a message.
	Fetch   string `json:"fetch,omitempty"`
	isAimed bool   // this broker has begun the fetch, and sends it only to some neighbours
	// suppliers is the result of FetchHandler.TakeSuppliers, on a broker that relays the fetch.
	suppliers map[message.BrokerID]bool
}

func (b *broadcast) text() json.RawMessage {
	if b.Late != nil {
		return b.Late
	}
	return b.Request
}

// setClock adds this broker's clocks to a broadcast, so that the receiver can convert its Time.
func (w *Network) setClock(b *broadcast) {
	b.Clock = w.rt.Wall()
	b.Lead = new(w.channels.Clock.LeadMs())
}

// convertTime converts the Time of a neighbour's broadcast to this broker's wall clock, which also
// dates this broker's scheduled jobs.
func (w *Network) convertTime(from *neighbour, b *broadcast) {
	if b.Time == 0 {
		return
	}
	if clock := w.channels.Clock; b.Lead != nil && from.Trusted {
		// On a new link, the broadcast may be the first news of the sender's clock.
		clock.Follow(time.UnixMilli(b.Clock + *b.Lead).UnixMicro())
		b.Time += *b.Lead - clock.LeadMs()
	} else {
		// Never move the time forward: a sender's clock that is behind looks the same as a slow link.
		b.Time -= max(0, b.Clock-w.rt.Wall())
	}
	w.setClock(b)
}

// user is the part of a message.Principal on which permissions depend.
type user struct {
	User   string   `json:"user"`
	Groups []string `json:"groups,omitempty"`
	Names  []string `json:"names,omitempty"`
}

func userOf(p *message.Principal) user { return user{p.User, p.Groups, p.Names} }

// Request is a client's request that another broker has passed on.
type Request struct {
	Text []byte // JSON
	// Users are the client and the users of the links on the way, except on brokers without
	// authorization. The request may do only what all these users may.
	Users []message.Principal
	// IsLate means that the request has waited for an absent broker. It then applies only to jobs
	// older than MadeAt, which is in milliseconds since 1970 on this broker's clock.
	IsLate bool
	MadeAt int64
}

// RequestHandler executes a request, and calls done when that is durable or has failed.
type RequestHandler func(r Request, done func(failed bool))

// Advisories is the publisher of the advisories that tell peers about this broker's consumers.
type Advisories interface {
	// WhenAdvertised calls f in a later event, when the advisories so far have been sent to a peer.
	WhenAdvertised(peer message.BrokerID, f func())
	// SentToSpoke counts the advisories sent to a peer, if the peer is a spoke: it has no other peer.
	SentToSpoke(peer message.BrokerID) (count uint64, isSpoke bool)
	// HasOnlyNeighbours reports whether every Hopwire broker of the network is known to hear this
	// broker's advisories itself.
	HasOnlyNeighbours() bool
}

type broadcasts struct {
	advisories Advisories
	handle     RequestHandler // executes other brokers' requests; may be nil
	fetches    FetchHandler   // serves other brokers' fetches; may be nil
	waiting    []func(bool)   // the callbacks of WhenKnown that share the next broadcast
}

// spokeBroadcast is the latest broadcast without a request that has been sent to a spoke.
type spokeBroadcast struct {
	advisories uint64 // how many advisories the spoke had been sent before this broadcast
	confirmed  bool
	waiting    []func(incomplete bool)
}

// SetAdvisories connects the publisher. It must be called before a link opens.
func (w *Network) SetAdvisories(a Advisories) { w.broadcasts.advisories = a }

// HandleRequests sets the receiver of other brokers' calls of Spread.
func (w *Network) HandleRequests(h RequestHandler) { w.broadcasts.handle = h }

// WhenKnown calls done when the other brokers know the consumers that this broker has now. If a
// broker is unresponsive, incomplete is true. The calls of one loop iteration share a broadcast.
func (w *Network) WhenKnown(done func(incomplete bool)) {
	if len(w.links) == 0 {
		done(false)
		return
	}
	w.broadcasts.waiting = append(w.broadcasts.waiting, done)
	if len(w.broadcasts.waiting) > 1 {
		return
	}
	w.rt.Soon(func() {
		waiting := w.broadcasts.waiting
		w.broadcasts.waiting = nil
		w.passBroadcast(w.newBroadcast(), nil, func(incomplete bool) {
			for _, done := range waiting {
				done(incomplete)
			}
		})
	})
}

// HasOnlyNeighbours implements consumer.Network.
func (w *Network) HasOnlyNeighbours() bool { return w.broadcasts.advisories.HasOnlyNeighbours() }

// Spread has each other broker execute a client's request, which is JSON. as is the client, or nil
// if this broker has no authorization. If madeAt is not 0, it is the request's time in ms since
// 1970, and absent brokers get the request when they return. incomplete says that a linked broker
// has failed, or has not answered in time.
func (w *Network) Spread(request []byte, as *message.Principal, madeAt int64,
	done func(incomplete bool)) {
	x := w.newBroadcast()
	x.Broadcast.Request = request
	if madeAt != 0 {
		x.Broadcast.Time = madeAt
		w.setClock(x.Broadcast)
	}
	if as != nil {
		x.Broadcast.Users = []user{userOf(as)}
	}
	confirm, unanswered := collect(done)
	*unanswered++
	w.keepForAbsent(x, confirm)
	w.passBroadcast(x, nil, confirm)
}

// Probe makes a round trip along a route, behind the messages on its links. It calls done with true
// if the route is broken or unresponsive, and may call done before it returns.
func (w *Network) Probe(to Route, done func(incomplete bool)) {
	x := w.newBroadcast()
	x.Broadcast.IsProbe = true
	w.probeAlong(*x, to.Path, done)
}

func (w *Network) probeAlong(x command, path []message.BrokerID, done func(incomplete bool)) {
	if len(path) == 0 {
		done(false)
		return
	}
	switch n := w.linkTo(path[0]); {
	case n == nil || !n.mayCross(&x):
		done(true)
	default:
		x.ID = w.newID()
		x.To = path[1:]
		w.await(&x, []*neighbour{n}, nil, done)
		n.sendBehindMessages(&x)
	}
}

func (w *Network) newBroadcast() *command {
	return &command{Broadcast: &broadcast{Key: w.newID()}, Echo: true, Hops: maxHops}
}

// passBroadcast sends a broadcast over each link that it may cross, except to the peers that are
// left out. It then calls done with whether the echo is incomplete.
func (w *Network) passBroadcast(x *command, leftOut []message.BrokerID, done func(bool)) {
	x, to := w.address(x, w.broadcastAudience(x), leftOut)
	d := newDetour(x, to)
	w.sendBroadcasts(x, to, d, func(incomplete bool) {
		if !d.isNeeded() {
			done(incomplete)
			return
		}
		// Some peers have not confirmed. Repeat the broadcast through the other neighbours, behind the
		// advisories with which those now announce this broker's consumers to the lost peers.
		again, to := w.address(x, w.broadcastAudience(x), d.lost)
		again.IsCovered = false
		again.Repeats = w.newID()
		w.sendBroadcasts(again, to, nil, func(bool) { done(true) })
	})
}

func (w *Network) broadcastAudience(x *command) []*neighbour {
	return slices.DeleteFunc(slices.Clone(w.links), func(n *neighbour) bool {
		// A broadcast without a request crosses only the links that carry this broker's advisories.
		return x.Broadcast.text() == nil && !n.Receives
	})
}

func (w *Network) sendBroadcasts(x *command, to []*neighbour, d *detour, done func(bool)) {
	confirm, unanswered := collect(done)
	for _, n := range to {
		*unanswered++
		if x.Broadcast.text() != nil || w.mustReach(n, x.Broadcast) {
			w.sendBroadcast(n, *x, d, confirm)
		} else {
			w.followAdvisories(n, x, d, confirm)
		}
	}
	confirm(false)
}

// collect returns confirm, which calls done when it has been called *calls times. *calls starts at
// 1, and the caller increments it for each further confirmation that it expects.
func collect(done func(incomplete bool)) (confirm func(incomplete bool), calls *int) {
	calls = new(1)
	anyIncomplete := false
	return func(incomplete bool) {
		anyIncomplete = anyIncomplete || incomplete
		*calls--
		if *calls == 0 {
			done(anyIncomplete)
		}
	}, calls
}

// followAdvisories is like sendBroadcast, but skips a spoke that has had no advisory since its last
// broadcast. A hub would otherwise broadcast to every spoke for each subscription on any spoke.
func (w *Network) followAdvisories(n *neighbour, x *command, d *detour, done func(bool)) {
	count, isSpoke := w.broadcasts.advisories.SentToSpoke(n.Peer)
	switch last := n.lastBroadcast; {
	case !isSpoke:
		w.sendBroadcast(n, *x, d, done)
	case last == nil || last.advisories != count:
		next := &spokeBroadcast{advisories: count, waiting: []func(bool){done}}
		n.lastBroadcast = next
		w.sendBroadcast(n, *x, d, func(incomplete bool) {
			next.confirmed = true // even if incomplete, so that an unresponsive spoke delays only once
			for _, done := range next.waiting {
				done(incomplete)
			}
			next.waiting = nil
		})
	case last.confirmed:
		done(false)
	default:
		last.waiting = append(last.waiting, done)
	}
}

func (w *Network) sendBroadcast(n *neighbour, x command, d *detour, done func(incomplete bool)) {
	x.ID = w.newID()
	w.await(&x, []*neighbour{n}, d, done)
	w.broadcasts.advisories.WhenAdvertised(n.Peer, func() { n.send(&x) })
}

// onBroadcast handles a neighbour's broadcast, and confirms it once the brokers that it is passed
// on to have confirmed it.
func (w *Network) onBroadcast(from *neighbour, x *command) (valid bool) {
	if x.ID == 0 || !x.Echo || len(x.Broadcast.Users) > maxHops {
		return false
	}
	confirm, unanswered := collect(func(incomplete bool) {
		if n := w.linkTo(from.Peer); n != nil {
			n.confirm(x, incomplete)
		}
	})
	defer confirm(false)
	if x.Broadcast.IsProbe {
		*unanswered++
		w.probeAlong(*x, x.To, confirm)
		return true
	}
	isFirst, isBest := w.rankBroadcast(from, x)
	if x.Broadcast.text() != nil {
		if !w.rt.Roaming { // without roamingClients, other brokers' requests do not apply here
			return true
		}
		if as := from.Permissions.Principal(); as != nil {
			x.Broadcast.Users = append(x.Broadcast.Users, userOf(as))
		}
		w.convertTime(from, x.Broadcast)
		*unanswered++
		w.keepForAbsent(x, confirm)
		if isFirst && w.broadcasts.handle != nil {
			*unanswered++
			w.broadcasts.handle(x.Broadcast.request(), confirm)
		}
	}
	if isBest {
		*unanswered++
		leftOut := w.leftOut(from, x, nil)
		from.afterDemand(x.route().Broker(), func() { w.relayBroadcast(from, x, leftOut, confirm) })
	}
	return true
}

func (b *broadcast) request() Request {
	r := Request{Text: b.text(), IsLate: b.Late != nil, MadeAt: b.Time}
	for _, u := range b.Users {
		r.Users = append(r.Users, message.Principal{User: u.User, Groups: u.Groups, Names: u.Names})
	}
	return r
}

// rankBroadcast reports whether a copy of a broadcast is the first to arrive, and whether it must
// be passed on (isBest) because it may follow advisories that no earlier copy did. Routes take the
// shortest path, which need not be the fastest. So a copy is passed on unless another has come by a
// shorter path, or by an equally long one over the same link.
func (w *Network) rankBroadcast(from *neighbour, x *command) (isFirst, isBest bool) {
	key := x.Broadcast.Key ^ x.Repeats // a repeat follows later advisories, so it is ranked anew
	length := len(x.Path)
	keyOnLink := key ^ hashOf(string(from.Peer)) ^ uint64(slices.Index(w.byPeer[from.Peer], from))
	shortest, seen := w.seen.get(key)
	shortestOnLink, seenOnLink := w.seen.get(keyOnLink)
	if (seen && shortest < length) || (seenOnLink && shortestOnLink <= length) {
		return false, false
	}
	w.seen.put(key, length)
	w.seen.put(keyOnLink, length)
	if x.Repeats != 0 {
		if _, seen = w.seen.get(x.Broadcast.Key); !seen {
			w.seen.put(x.Broadcast.Key, length)
		}
	}
	return !seen, true
}

// afterDemand calls f once this broker has passed on the neighbour's advisories of the consumers on
// origin. On a link that brings no advisories, it calls f at once.
func (n *neighbour) afterDemand(origin message.BrokerID, f func()) {
	if n.AfterDemand == nil {
		f()
		return
	}
	n.AfterDemand(origin, f)
}
