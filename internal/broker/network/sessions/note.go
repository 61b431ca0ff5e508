package sessions

import (
	"cmp"
	"encoding/json"
	"slices"
	"time"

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
	// Kept and Yield are offers that precede the move; see kept.go and retire.go.
	Kept     *offer    `json:"kept,omitempty"`
	Yield    *offer    `json:"yield,omitempty"`
	Apart    bool      `json:"apart,omitempty"` // the client id belongs to different devices
	Fragment *fragment `json:"fragment,omitempty"`
	// Holds and List are for the directory of a neighbour.
	Holds *holds    `json:"holds,omitempty"`
	List  *listMark `json:"list,omitempty"`
	// Synced is directory.synced, for a neighbour.
	Synced roaming.ConnectTime `json:"synced,omitempty"`
}

// earlyOffer returns Kept or Yield, or nil if the note has neither.
func (n *note) earlyOffer() *offer { return cmp.Or(n.Kept, n.Yield) }

func (n note) encode() []byte {
	text, _ := json.Marshal(n) // these structs have only strings and numbers
	return text
}

// offer is the answer of a session that has left to its successor's claim.
type offer struct {
	ConnectTime roaming.ConnectTime `json:"stamp"`
	Born        roaming.ConnectTime `json:"born,omitempty"`
	Taken       bool                `json:"taken,omitempty"`
	Rounds      int                 `json:"rounds,omitempty"` // of a takeoverStreak
	// Expiry is 0 if the session has ended with its connection. The rest is then empty.
	Expiry        uint32               `json:"expiry,omitempty"`
	Subscriptions []*Subscription      `json:"subscriptions,omitempty"`
	Sources       []source             `json:"sources,omitempty"`
	Flights       []*Flight            `json:"flights,omitempty"`
	Received      []uint16             `json:"received,omitempty"`
	Consumed      map[string][2][]byte `json:"consumed,omitempty"` // an audit.Digest by filter
	// Ended has the stamps of the connections that have unsubscribed filters.
	Ended      map[string]roaming.ConnectTime `json:"ended,omitempty"`
	Generation roaming.ConnectTime            `json:"generation,omitempty"` // as in lineage
	// Asks means that the sender floods a claim with a roaming.Ending before it ends the session.
	Asks bool `json:"asks,omitempty"`
	// User is header.User, in Subscribers, Kept and Yield.
	User string `json:"user,omitempty"`
	// Forgotten is the time before which Consumed may have gaps, in ms since the epoch.
	Forgotten int64 `json:"forgotten,omitempty"`
	// Marked is history.marked, as an encoded audit.Digest.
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
	// backlogs has the kept messages of an offer that this broker has made.
	backlogs []backlog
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
	// ConnectTime is as in part: livePart for those that get what is published on Broker.
	ConnectTime roaming.ConnectTime `json:"stamp,omitempty"`
	// Kept means that Broker has kept the messages for an absent neighbour.
	Kept bool `json:"kept,omitempty"`
}

// pull is the successor's answer to an offer, once it has stored the subscriptions.
type pull struct {
	ConnectTime roaming.ConnectTime `json:"stamp"`
	// To has the successor's filters. The value is zero unless it has a durable subscription.
	To map[string]successor `json:"to"`
	// Only asks for the messages of one source, and for progress notes with Number. All asks for all
	// messages. With neither, it is not this broker's turn yet.
	Only   *source `json:"only,omitempty"`
	Number uint64  `json:"number,omitempty"`
	All    bool    `json:"all,omitempty"`
	// Ended is as in offer, for the filters in To. They were subscribed anew.
	Ended map[string]roaming.ConnectTime `json:"ended,omitempty"`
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
func (s *session) send(to roaming.Route, n note) (whole bool) {
	n.ClientID = s.header.ClientID
	n.Login = s.claim().Login
	return s.t.send(to, n)
}

func (t *table) send(to roaming.Route, n note) (whole bool) {
	text := n.encode()
	if len(text) > roaming.MaxPayloadBytes {
		t.sendFragments(to, text)
		return false
	}
	t.network.Send(to, text)
	return true
}
