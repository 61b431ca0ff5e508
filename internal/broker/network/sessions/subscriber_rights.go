package sessions

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
)

// A refused request changes nothing on any broker. Only the claimant's broker knows the rights of
// its user, so a session of another user first makes an offer without leaving. If the user may take
// that, the claim is repeated without the user.

// awaitsCheck reports whether the session must stay until the user of a claim has been checked.
func (s *subscriber) awaitsCheck(c *roaming.Claim) bool {
	return c.User != "" && c.User != s.header.User && len(s.subscriptions) > 0
}

// offerForCheck sends what the check needs to know.
func (s *subscriber) offerForCheck(to roaming.Route) {
	s.send(to, note{Offer: &offer{ConnectTime: s.header.ConnectTime, User: s.header.User, Stays: true,
		Subscriptions: []*Subscription{s.subscriptions[jmsFilter].portable()}}})
}

// checkUser is called with the echo of a claim. It reports whether the claim must be repeated. An
// error has ended the claim.
func (t *Subscribers) checkUser(cl *claim) (asksAgain bool, err error) {
	stays := func(o *offer) bool { return o.Stays }
	if t.claims[cl.ClientID] != cl || !slices.ContainsFunc(cl.offers, stays) {
		return false, nil
	}
	if err := cl.dropForeignOffers(asSubscriber(t.byClientID[cl.ClientID])); err != nil {
		delete(t.claims, cl.ClientID)
		t.network.Release(cl.ClientID)
		return false, err
	}
	asksAgain = cl.User != "" && !cl.conn.Closed && slices.ContainsFunc(cl.offers, stays)
	cl.User = ""
	cl.offers = slices.DeleteFunc(cl.offers, stays)
	return asksAgain, nil
}

// dropForeignOffers removes the offers that the claim's user may not take. That is an error unless
// the user has the subscription too, because another user can make one with the same name during
// an outage. s is this broker's session, or nil.
func (cl *claim) dropForeignOffers(s *subscriber) error {
	r := cl.conn.Rights
	hasOwn := s != nil && len(s.subscriptions) > 0
	var foreign *offer
	isForeign := func(o *offer) bool {
		if !o.mayBeTakenBy(r) {
			foreign = o
			return true
		}
		o.dropForeignEnds(r.User())
		hasOwn = hasOwn || len(o.Subscriptions) > 0
		return false
	}
	cl.offers = slices.DeleteFunc(cl.offers, isForeign)
	cl.kept = slices.DeleteFunc(cl.kept, isForeign)
	if foreign == nil || hasOwn {
		return nil
	}
	return r.DenyStored("resume durable subscription "+parseSessionID(cl.ClientID).String(),
		foreign.Subscriptions[0].topic(), "it is another user's on another broker, and keeps topics"+
			" that this user may not read")
}

// dropForeignEnds ignores another user's unsubscribe, who may have had no right to delete the
// copies that were out of reach.
func (o *offer) dropForeignEnds(user string) {
	if o.User != user {
		o.Ended = nil
	}
}

// mayOffer reports whether the users of a route may read the subscription that an offer is for. An
// offer can delete its messages, also if it has no subscription itself.
func (t *Subscribers) mayOffer(n *note, from roaming.Route) bool {
	id := n.ClientID
	if cl := t.claims[id]; cl != nil && cl.wanted != nil {
		return !slices.ContainsFunc(cl.conn.Rights.Readable(cl.wanted.topic()), func(topic string) bool {
			return !from.MayRead(topic)
		})
	}
	if s := t.byClientID[id]; s != nil && s.subscriptions[jmsFilter] != nil {
		return s.isReadable(s.subscriptions[jmsFilter], from)
	}
	if t.network.Scope() == roaming.Clients { // all its links are trusted
		return true
	}
	// The client has unsubscribed here. The login still says which topic it had.
	offered := n.Offer.Subscriptions
	return len(offered) == 1 && definitionOf(offered[0]) == n.Login && from.MayRead(offered[0].Topic)
}

// mayBeTakenBy is dest.Durable.MayResume for the subscription of an offer.
func (o *offer) mayBeTakenBy(r *access.Rights) bool {
	if r.IsUser(o.User) || len(o.Subscriptions) == 0 {
		return true
	}
	return !slices.ContainsFunc(o.Subscriptions[0].topic().Split(), func(m message.Destination) bool {
		if o.User == "" { // nobody knows which part of a wildcard its user could read
			return !r.Has(access.Read, m)
		}
		return !r.HasAll(access.Read, []string{m.Name})
	})
}

func (s *subscriber) permits(o *offer) bool {
	if s.rights == nil && s.header.User != "" { // the rights are unknown since a restart
		return o.User == s.header.User
	}
	return o.mayBeTakenBy(s.rights)
}
