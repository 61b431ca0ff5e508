package sessions

import (
	"cmp"
	"encoding/json"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/roaming"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

const (
	// maxSources limits lineage.Sources. The messages of further ones arrive out of order.
	maxSources = 32
	// maxOffers limits the offers that a connect collects.
	maxOffers = 256
	// maxFlights limits the packet ids of an offer, so that the front always finds a free one.
	maxFlights = 1 << 15
	// maxFilterBytes is the front's limit.
	maxFilterBytes = 4096
)

// note is what two brokers say to each other about a session. It has one field of the second group.
type note struct {
	ClientID string `json:"clientId"`
	Login    string `json:"login,omitempty"`

	Offer    *offer    `json:"offer,omitempty"`
	Pull     *pull     `json:"pull,omitempty"`
	Progress *progress `json:"progress,omitempty"`
	// Kept and Yield are offers that precede the move; see kept.go and subscriber_retire.go.
	Kept     *offer    `json:"kept,omitempty"`
	Yield    *offer    `json:"yield,omitempty"`
	Apart    bool      `json:"apart,omitempty"` // the client id belongs to different devices
	Fragment *fragment `json:"fragment,omitempty"`
	// Holds and List are for the directory of a neighbour.
	Holds *holds    `json:"holds,omitempty"`
	List  *listMark `json:"list,omitempty"`
	// Synced is directory.synced, for a neighbour.
	Synced roaming.Stamp `json:"synced,omitempty"`
}

func (n note) encode() []byte {
	text, _ := json.Marshal(n) // these structs have only strings and numbers
	return text
}

// offer is the answer of a session that has left to its successor's claim.
type offer struct {
	Stamp  roaming.Stamp `json:"stamp"`
	Born   roaming.Stamp `json:"born,omitempty"`
	Taken  bool          `json:"taken,omitempty"`
	Rounds int           `json:"rounds,omitempty"` // of a takeoverStreak
	// Expiry is 0 if the session has ended with its connection. The rest is then empty.
	Expiry        uint32               `json:"expiry,omitempty"`
	Subscriptions []*Subscription      `json:"subscriptions,omitempty"`
	Sources       []source             `json:"sources,omitempty"`
	Flights       []*Flight            `json:"flights,omitempty"`
	Received      []uint16             `json:"received,omitempty"`
	Consumed      map[string][2][]byte `json:"consumed,omitempty"` // an audit.Digest by filter
	// Ended has the stamps of the connections that have unsubscribed filters.
	Ended      map[string]roaming.Stamp `json:"ended,omitempty"`
	Generation roaming.Stamp            `json:"generation,omitempty"` // as in lineage
	// Asks means that the sender floods a claim with a roaming.Ending before it ends the session.
	Asks bool `json:"asks,omitempty"`
	// User is header.User, in Subscribers, Kept and Yield.
	User string `json:"user,omitempty"`
	// Forgotten is the time before which Consumed may have gaps, in ms since the epoch.
	Forgotten int64 `json:"forgotten,omitempty"`
	// Marked is subscriber.marked, as an encoded audit.Digest.
	Marked [2][]byte `json:"marked,omitzero"`
	// Marks means that the sender applies pull.Gap.
	Marks bool `json:"marks,omitempty"`
	// Gap is that of the session, which its successor goes on with.
	Gap *pullGap `json:"doubt,omitempty"`
	// Stays means that the session has not left, because the claim has another user.
	Stays bool `json:"stays,omitempty"`
	// Owner is the encoded access.Owner of the subscription, in Kept and Yield.
	Owner string `json:"owner,omitempty"`
	// Lost is, in Kept, how long ago the subscription's broker can last have got a message.
	Lost time.Duration `json:"lost,omitempty"`
	// For is, in Kept of Subscribers, that broker. It is "" for one that has been restored.
	For message.BrokerID `json:"for,omitempty"`
	// Owners is Owner for each filter of an MQTT session.
	Owners map[string]string `json:"owners,omitempty"`
	// Offline is, in Yield, how much of Expiry has passed.
	Offline time.Duration `json:"offline,omitempty"`
	Partial bool          `json:"partial,omitempty"` // as in lineage

	from roaming.Route // zero for the state of this broker's own session
}

func (o *offer) isOwn() bool { return o.from.Path == nil }

func (o *offer) topics() (all []string) {
	for _, sub := range o.Subscriptions {
		all = append(all, sub.Topic)
	}
	return all
}

// isReadableBy reports whether the users of a route may read all that the offer subscribes to.
func (o *offer) isReadableBy(r roaming.Route) bool {
	return !slices.ContainsFunc(o.topics(), func(topic string) bool { return !r.MayRead(topic) })
}

// source names one durable subscription for each of a session's filters.
type source struct {
	Broker message.BrokerID `json:"broker"`
	// Stamp is as in part: livePart for those that get what is published on Broker.
	Stamp roaming.Stamp `json:"stamp,omitempty"`
	// Kept means that Broker has kept the messages for an absent neighbour.
	Kept bool `json:"kept,omitempty"`
}

// pull is the successor's answer to an offer, once it has stored the subscriptions.
type pull struct {
	Stamp roaming.Stamp `json:"stamp"`
	// To has the successor's filters. The value is zero unless it has a durable subscription.
	To map[string]successor `json:"to"`
	// Only asks for the messages of one source, and for progress notes with Number. All asks for all
	// messages. With neither, it is not this broker's turn yet.
	Only   *source `json:"only,omitempty"`
	Number uint64  `json:"number,omitempty"`
	All    bool    `json:"all,omitempty"`
	// Ended is as in offer, for the filters in To. They were subscribed anew.
	Ended map[string]roaming.Stamp `json:"ended,omitempty"`
	// Gap, in Subscribers, says which messages to mark as redelivered.
	Gap *pullGap `json:"doubt,omitempty"`
	// Forgotten is as in offer. It matters to a session whose Gap ends with this pull.
	Forgotten int64 `json:"forgotten,omitempty"`
}

// pullGap is a historyGap between brokers, whose clocks may differ.
type pullGap struct {
	Age time.Duration `json:"age,omitempty"` // of historyGap.lost
	All bool          `json:"all,omitempty"`
	// Stayed is the time from historyGap.lost to historyGap.left.
	Stayed time.Duration `json:"stayed,omitempty"`
	Fed    bool          `json:"fed,omitempty"` // historyGap.wasFed
}

// successor is the address of a durable subscription that takes messages that are handed over.
type successor struct {
	ID  store.DestID `json:"id,omitempty"`
	Key int64        `json:"key,omitempty"`
	// Definition identifies its topic and selector, in Subscribers.
	Definition string `json:"definition,omitempty"`
}

// progress says that a source is still being handed over or, with Done, that the messages which it
// had at the time of the pull have been.
type progress struct {
	Number uint64 `json:"number"`
	Done   bool   `json:"done,omitempty"`
}

// send sends a note, and reports whether it is small enough for a released broker.
func (s *Session) send(to roaming.Route, n note) (whole bool) {
	n.ClientID, n.Login = s.header.ClientID, s.claim().Login
	return s.t.send(to, n)
}

func (t *Table) send(to roaming.Route, n note) (whole bool) {
	text := n.encode()
	if len(text) > roaming.MaxNoteBytes {
		t.sendFragments(to, text)
		return false
	}
	t.network.Send(to, text)
	return true
}

// Noted implements roaming.Sessions.
func (t *Table) Noted(text []byte, from roaming.Route) (valid bool) {
	var n note
	if json.Unmarshal(text, &n) != nil {
		return false
	}
	if n.Offer != nil && !n.Offer.valid(n.ClientID) {
		return false
	}
	if t.records == jmsRecords && (n.Apart || (n.Offer != nil && !n.Offer.validForSubscriber())) {
		return false
	}
	if n.Fragment != nil {
		whole := t.onFragment(n.Fragment, from.Broker())
		return whole == nil || t.Noted(whole, from)
	}
	if n.Holds != nil || n.List != nil || n.Synced != 0 {
		return t.directory.noted(&n, from)
	}
	if n.Kept != nil || n.Yield != nil {
		return t.notedEarlyOffer(&n, from)
	}
	s := t.sessionFor(n.ClientID, n.Login, from)
	if n.Pull != nil && t.outlivesBrokers() && !t.takesNoPart() {
		s = t.onKeptPull(&n, from)
	}
	x := t.claims[n.ClientID]
	if x != nil && x.Login != n.Login {
		x = nil
	}
	unknown := s == nil && x == nil
	switch o := n.Offer; {
	case t.takesNoPart() || unknown:
	case o != nil && t.records == jmsRecords && !t.mayOffer(&n, from):
	case n.Apart:
		t.setApart(n.ClientID)
	case o != nil:
		o.from = from
		for _, sub := range o.Subscriptions {
			sub.Stamp = cmp.Or(sub.Stamp, o.Stamp) // a released broker sends none
		}
		if x != nil && len(x.offers) < maxOffers {
			x.offers = append(x.offers, o)
			// A peer's clean start must not end a session here that the peer may not act on.
			if s != nil || t.byClientID[n.ClientID] == nil {
				x.Born = max(x.Born, min(o.Born, x.Stamp))
			}
		} else if s != nil && !s.header.left() && !o.Stays {
			s.acceptLate(o)
		}
	case s == nil:
	case n.Pull != nil:
		s.onPull(n.Pull, from)
	case n.Progress != nil:
		s.onProgress(n.Progress)
	}
	return true
}

// notedEarlyOffer handles a note with Kept or Yield, and reports whether it is valid.
func (t *Table) notedEarlyOffer(n *note, from roaming.Route) (valid bool) {
	o := cmp.Or(n.Kept, n.Yield)
	if !t.outlivesBrokers() {
		return t.isMQTT() // devices move between brokers with and without the setting
	}
	if !t.isValidEarlyOffer(n, o) {
		return false
	}
	o.from = from
	s, x := t.sessionFor(n.ClientID, n.Login, from), t.claims[n.ClientID]
	switch {
	case t.takesNoPart():
	case n.Kept == nil:
		t.onYield(n, from)
	case x != nil && x.Login == n.Login && len(x.kept) < maxOffers:
		x.kept = append(x.kept, o)
	case s != nil && !s.header.left():
		s.acceptKept(o)
	}
	return true
}

func (t *Table) isValidEarlyOffer(n *note, o *offer) bool {
	if !o.valid(n.ClientID) || o.Lost < 0 || o.Offline < 0 {
		return false
	}
	if t.isMQTT() {
		return o.Expiry > 0 && n.ClientID != "" && n.ClientID != message.SharedClientID
	}
	key := parseSessionID(n.ClientID)
	isSubscriber := mayFollow(key) && sessionID(key) == n.ClientID && n.Login == ""
	return isSubscriber && o.validForSubscriber() && len(o.Subscriptions) == 1 && o.Expiry == Never
}

func (o *offer) valid(clientID string) bool {
	for filter, stamp := range o.Ended {
		if len(filter) > maxFilterBytes || !stamp.Valid() {
			return false
		}
	}
	return o.Stamp.Valid() && o.Generation.Valid() && o.Born <= o.Stamp &&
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
