package roaming

import (
	"encoding/json"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// A notice is flooded and echoed like the claim of a CONNECT, but it is for every broker, and on
// each link it follows the advisories that were published before it. Its echo therefore says that
// the brokers which can be reached know this broker's consumers. It may also carry a request.

// notice is the JSON of a notice. Each link confirms its own copy, by the ID of the command.
type notice struct {
	Key     uint64          `json:"key"` // the same in all copies
	Request json.RawMessage `json:"request,omitempty"`
	Users   []user          `json:"users,omitempty"` // see Request.Users

	// Late replaces Request in a notice that has waited for an absent broker. It has its own key
	// because 0.5.0 knows no Time, and would remove newer jobs too.
	Late json.RawMessage `json:"late,omitempty"`
	// Time is when the request was made, and Clock the sender's present time, in ms since 1970.
	Time  int64 `json:"time,omitempty"`
	Clock int64 `json:"clock,omitempty"`
	// Lead is how far the network clock is ahead of Clock, in ms. Releases before 0.7.0 send none.
	Lead *int64 `json:"lead,omitempty"`

	// IsProbe means that the notice goes only along command.To. Releases before 0.7.0 flood it.
	IsProbe bool `json:"probe,omitempty"`

	// Fetch is the destination of a consumer for which a message is wanted; see fetch.go.
	Fetch   string `json:"fetch,omitempty"`
	isAimed bool   // it is this broker's fetch, and goes only to some neighbours
}

// text returns the request, whether it is late or not, or nil.
func (n *notice) text() json.RawMessage {
	if n.Late != nil {
		return n.Late
	}
	return n.Request
}

// setClock says on which clock a notice's Time is.
func (w *Network) setClock(n *notice) {
	n.Clock = w.rt.Wall()
	n.Lead = new(w.channels.Clock.LeadMs())
}

// convertTime converts the Time of a neighbour's notice to this broker's wall clock, by which its
// jobs are dated.
func (w *Network) convertTime(from *neighbour, n *notice) {
	if n.Time == 0 {
		return
	}
	if clock := w.channels.Clock; n.Lead != nil && from.Trusted {
		// On a new link, the notice may be the first news of the sender's clock.
		clock.Follow(time.UnixMilli(n.Clock + *n.Lead).UnixMicro())
		n.Time += *n.Lead - clock.LeadMs()
	} else {
		// The time never becomes later, because a clock that is ahead cannot be told from a slow link.
		n.Time -= max(0, n.Clock-w.rt.Wall())
	}
	w.setClock(n)
}

// user is the part of a message.Principal on which rights depend.
type user struct {
	User   string   `json:"user"`
	Groups []string `json:"groups,omitempty"`
	Names  []string `json:"names,omitempty"`
}

func userOf(p *message.Principal) user { return user{p.User, p.Groups, p.Names} }

// Request is a client's request that another broker has passed on.
type Request struct {
	Text []byte // JSON
	// Users are the client and the users of the links on the way, as far as their brokers have
	// authorization. The request may do only what all of them may.
	Users []message.Principal
	// IsLate means that the request has waited for an absent broker. It then concerns only what is
	// older than MadeAt, which is in milliseconds since 1970 on this broker's clock.
	IsLate bool
	MadeAt int64
}

// RequestHandler executes a request, and calls done when that is durable or has failed.
type RequestHandler func(r Request, done func(failed bool))

// Advisories is the publisher of the advisories, which carry demand.
type Advisories interface {
	// WhenAdvertised calls f in a later event, when the advisories so far have been sent to a peer.
	WhenAdvertised(peer message.BrokerID, f func())
	// SentToSpoke counts the advisories for a peer that has no other peer.
	SentToSpoke(peer message.BrokerID) (count uint64, isSpoke bool)
}

// notices is the state of a Network for notices.
type notices struct {
	advisories Advisories
	handle     RequestHandler // may be nil
	serveFetch FetchHandler   // may be nil
	waiting    []func(bool)   // for the echo of the next notice
}

// spokeNotice is the latest notice without a request that has been sent to a spoke.
type spokeNotice struct {
	advisories uint64 // how many it follows
	confirmed  bool
	waiting    []func(incomplete bool)
}

// SetAdvisories connects the publisher. It must be called before a link opens.
func (w *Network) SetAdvisories(a Advisories) { w.notices.advisories = a }

// HandleRequests sets the receiver of other brokers' calls of Spread.
func (w *Network) HandleRequests(h RequestHandler) { w.notices.handle = h }

// WhenKnown calls done when the other brokers know the consumers that this broker has now, or when
// one of them is silent, which makes the echo incomplete. The calls of one loop iteration share a
// notice.
func (w *Network) WhenKnown(done func(incomplete bool)) {
	if len(w.links) == 0 {
		done(false)
		return
	}
	w.notices.waiting = append(w.notices.waiting, done)
	if len(w.notices.waiting) > 1 {
		return
	}
	w.rt.Soon(func() {
		waiting := w.notices.waiting
		w.notices.waiting = nil
		w.passNotice(w.newNotice(), nil, func(incomplete bool) {
			for _, done := range waiting {
				done(incomplete)
			}
		})
	})
}

// Spread has each other broker execute a client's request, which is JSON. as is nil if this broker
// has no authorization. If madeAt is not 0, it is the request's time in milliseconds since 1970,
// and the brokers that are away get the request when they return (missed.go). incomplete says that
// a linked broker has failed, or has not answered in time.
func (w *Network) Spread(request []byte, as *message.Principal, madeAt int64,
	done func(incomplete bool)) {
	x := w.newNotice()
	x.Notice.Request = request
	if madeAt != 0 {
		x.Notice.Time = madeAt
		w.setClock(x.Notice)
	}
	if as != nil {
		x.Notice.Users = []user{userOf(as)}
	}
	confirm, unanswered := collect(done)
	*unanswered++
	w.keepForAbsent(x, confirm)
	w.passNotice(x, nil, confirm)
}

// Probe makes a round trip along a route, behind the messages on its links. It calls done with
// true if the route is broken or silent, and may call it before it returns.
func (w *Network) Probe(to Route, done func(incomplete bool)) {
	x := w.newNotice()
	x.Notice.IsProbe = true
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
	case n.Level < network.RoamingLevel: // it knows no notices, so the round trip ends here
		done(false)
	default:
		x.ID = w.newID()
		x.To = path[1:]
		w.await(&x, []*neighbour{n}, nil, done)
		n.sendBehindMessages(&x)
	}
}

func (w *Network) newNotice() *command {
	return &command{Notice: &notice{Key: w.newID()}, Echo: true, Hops: maxHops}
}

// passNotice sends a notice over each link that it may cross, except to the peers that are left
// out. It calls done when all have confirmed the notice.
func (w *Network) passNotice(x *command, leftOut []message.BrokerID, done func(incomplete bool)) {
	x, to := w.address(x, w.noticeAudience(x), leftOut)
	d := newDetour(x, to)
	w.sendNotices(x, to, d, func(incomplete bool) {
		if !d.isNeeded() {
			done(incomplete)
			return
		}
		// The other neighbours now advertise the routes that the lost peers have had from this broker.
		// The repeat follows those advisories.
		again, to := w.address(x, w.noticeAudience(x), d.lost)
		again.IsCovered = false
		again.Repeats = w.newID()
		w.sendNotices(again, to, nil, func(bool) { done(true) })
	})
}

func (w *Network) noticeAudience(x *command) []*neighbour {
	return slices.DeleteFunc(slices.Clone(w.links), func(n *neighbour) bool {
		// Without a request, a notice goes only the way of the advisories.
		return n.Level < network.RoamingLevel || (x.Notice.text() == nil && !n.Receives)
	})
}

func (w *Network) sendNotices(x *command, to []*neighbour, d *detour, done func(incomplete bool)) {
	confirm, unanswered := collect(done)
	for _, n := range to {
		*unanswered++
		if x.Notice.text() != nil || w.mustReachSpokes(x.Notice) {
			w.sendNotice(n, *x, d, confirm)
		} else {
			w.followAdvisories(n, x, d, confirm)
		}
	}
	confirm(false)
}

// collect returns a function that calls done at its last call. calls counts those to come, from 1.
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

// followAdvisories is sendNotice, but spares a spoke a notice that follows no new advisory. A hub
// would otherwise send one to every spoke for each subscription on any of them.
func (w *Network) followAdvisories(n *neighbour, x *command, d *detour,
	done func(incomplete bool)) {
	count, isSpoke := w.notices.advisories.SentToSpoke(n.Peer)
	switch last := n.lastNotice; {
	case !isSpoke:
		w.sendNotice(n, *x, d, done)
	case last == nil || last.advisories != count:
		next := &spokeNotice{advisories: count, waiting: []func(bool){done}}
		n.lastNotice = next
		w.sendNotice(n, *x, d, func(incomplete bool) {
			next.confirmed = true // a spoke that is silent delays no further subscription for them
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

func (w *Network) sendNotice(n *neighbour, x command, d *detour, done func(incomplete bool)) {
	x.ID = w.newID()
	w.await(&x, []*neighbour{n}, d, done)
	w.notices.advisories.WhenAdvertised(n.Peer, func() { n.send(&x) })
}

// onNotice handles a neighbour's notice, and confirms it when the brokers behind this one have.
func (w *Network) onNotice(from *neighbour, x *command) (valid bool) {
	if x.ID == 0 || !x.Echo || len(x.Notice.Users) > maxHops {
		return false
	}
	confirm, unanswered := collect(func(incomplete bool) {
		if n := w.linkTo(from.Peer); n != nil {
			n.confirm(x, incomplete)
		}
	})
	defer confirm(false)
	if x.Notice.IsProbe {
		*unanswered++
		w.probeAlong(*x, x.To, confirm)
		return true
	}
	isFirst, isBest := w.rankNotice(from, x)
	if x.Notice.text() != nil {
		if !w.rt.Roaming { // this broker's clients and jobs are its own
			return true
		}
		if as := from.Rights.Principal(); as != nil {
			x.Notice.Users = append(x.Notice.Users, userOf(as))
		}
		w.convertTime(from, x.Notice)
		*unanswered++
		w.keepForAbsent(x, confirm)
		if isFirst && w.notices.handle != nil {
			*unanswered++
			w.notices.handle(x.Notice.request(), confirm)
		}
	}
	if isBest {
		*unanswered++
		leftOut := w.leftOut(from, x, nil)
		passed := w.afterFetch(from, x, confirm)
		from.afterDemand(x.route().Broker(), func() { w.passNotice(x, leftOut, passed) })
	}
	return true
}

func (n *notice) request() Request {
	r := Request{Text: n.text(), IsLate: n.Late != nil, MadeAt: n.Time}
	for _, u := range n.Users {
		r.Users = append(r.Users, message.Principal{User: u.User, Groups: u.Groups, Names: u.Names})
	}
	return r
}

// rankNotice reports whether a copy of a notice is the first, and whether it may follow advisories
// that no earlier copy did. Routes take the shortest path, which need not be the fastest. So a copy
// counts if none has come by a shorter path, and none by an equal one over the same link.
func (w *Network) rankNotice(from *neighbour, x *command) (isFirst, isBest bool) {
	key := x.Notice.Key ^ x.Repeats // a repeat follows later advisories, so it is ranked anew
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
		if _, seen = w.seen.get(x.Notice.Key); !seen {
			w.seen.put(x.Notice.Key, length)
		}
	}
	return !seen, true
}

// afterDemand is network.Channel.AfterDemand, also for a link that brings no advisories.
func (n *neighbour) afterDemand(origin message.BrokerID, f func()) {
	if n.AfterDemand == nil {
		f()
		return
	}
	n.AfterDemand(origin, f)
}
