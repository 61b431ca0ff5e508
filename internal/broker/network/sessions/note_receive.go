package sessions

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// decode returns another broker's note, after the checks that hold for all clients. It returns nil
// if the note is not valid, or is a fragment that completes no note.
func (t *table) decode(text []byte, from roaming.Route) (n *note, valid bool) {
	n = &note{}
	if json.Unmarshal(text, n) != nil {
		return nil, false
	}
	for _, o := range [...]*offer{n.Offer, n.Kept, n.Yield} {
		if o != nil && !o.valid(n.ClientID) {
			return nil, false
		}
	}
	if n.Fragment == nil {
		return n, true
	}
	whole := t.onFragment(n.Fragment, from.Broker())
	if whole == nil {
		return nil, true
	}
	return t.decode(whole, from)
}

// onNote handles a note that has passed the checks of its kind of client too.
func (t *table) onNote(n *note, from roaming.Route) (valid bool) {
	if n.Holds != nil || n.List != nil || n.Synced != 0 {
		return t.directory.noted(n, from)
	}
	s := t.sessionFor(n.ClientID, n.Login, from)
	if t.takesNoPart() {
		return true
	}
	if n.Pull != nil && t.outlivesBrokers() {
		s = t.onKeptPull(n, from)
	}
	cl := t.claims[n.ClientID]
	if cl != nil && cl.Login != n.Login {
		cl = nil
	}
	switch {
	case n.Kept != nil:
		n.Kept.from = from
		onKeptOffer(n.Kept, cl, s)
	case n.Yield != nil:
		t.onYield(n, from)
	case s == nil && cl == nil:
	case n.Apart:
		t.setApart(n.ClientID)
		if s != nil {
			asDevice(s).twin = from.Broker()
			asDevice(s).partFromTwin()
		}
	case n.Offer != nil:
		n.Offer.from = from
		t.onOffer(n.Offer, cl, s)
	case s == nil:
	case n.Pull != nil && s.departure != nil: // else the client has returned since the offer
		s.departure.onPull(n.Pull, from)
	case n.Progress != nil && s.arrival != nil:
		s.arrival.onProgress(n.Progress)
	}
	return true
}

// onOffer gives an offer to the claim that waits for it, or else to the session. Either may be nil.
func (t *table) onOffer(o *offer, cl *claim, s *session) {
	for _, sub := range o.Subscriptions {
		sub.ConnectTime = cmp.Or(sub.ConnectTime, o.ConnectTime) // a released broker sends none
	}
	switch {
	case cl != nil && len(cl.offers) < maxOffers:
		cl.offers = append(cl.offers, o)
		// A peer's clean start must not end a session here that the peer may not act on.
		if s != nil || t.byClientID[cl.ClientID] == nil {
			cl.Born = max(cl.Born, min(o.Born, cl.ConnectTime))
		}
	case s != nil && !s.header.left() && !o.Stays:
		s.onLateOffer(o)
	}
}

// onKeptOffer is onOffer for an offer of kept messages.
func onKeptOffer(o *offer, cl *claim, s *session) {
	switch {
	case cl != nil && len(cl.kept) < maxOffers:
		cl.kept = append(cl.kept, o)
	case s != nil && !s.header.left():
		s.onLateKept(o)
	}
}

func (o *offer) valid(clientID string) bool {
	for filter, stamp := range o.Ended {
		if len(filter) > maxFilterBytes || !stamp.Valid() {
			return false
		}
	}
	return o.ConnectTime.Valid() && o.Generation.Valid() && o.Born <= o.ConnectTime &&
		o.Lost >= 0 && o.Offline >= 0 &&
		len(o.Sources) <= maxSources && len(o.Flights) <= maxFlights &&
		(o.Expiry == 0 || len(o.Sources) > 0) &&
		!slices.ContainsFunc(o.Subscriptions, func(s *Subscription) bool {
			return s == nil || !s.valid(clientID)
		}) &&
		!slices.ContainsFunc(o.Flights, func(f *Flight) bool {
			return f == nil || f.ID == 0 || f.QoS < 1 || f.QoS > 2
		})
}

// valid reports whether the front could have made a subscription for a client.
func (s *Subscription) valid(clientID string) bool {
	if s.Filter == "" || len(s.Filter) > maxFilterBytes || s.QoS > 2 ||
		dest.CheckName(s.topic()) != nil {
		return false
	}
	if s.Shared {
		return s.Durable == s.Filter && strings.HasPrefix(s.Filter, message.SharedClientID+"/") &&
			s.Queue == ""
	}
	owner, queued, ok := parseQueue(s.Queue)
	ownQueue := ok && owner == clientID && queued.Topic == s.Topic && s.Durable == ""
	return s.Queue == "" || ownQueue
}
