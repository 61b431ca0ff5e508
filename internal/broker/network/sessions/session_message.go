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
	// maxStates limits the session states that a connect collects.
	maxStates = 256
	// maxFlights limits the packet ids of a session state, so that the front always finds a free one.
	maxFlights = 1 << 15
	// maxFilterBytes is the front's limit.
	maxFilterBytes = 4096
)

// sessionMessage is a command about a session, from one broker to another. Only one of the fields
// after Login is set.
type sessionMessage struct {
	ClientID string `json:"clientId"`
	Login    string `json:"login,omitempty"`

	State    *sessionState `json:"offer,omitempty"`
	Pull     *pull         `json:"pull,omitempty"`
	Progress *progress     `json:"progress,omitempty"`
	// Kept has the messages kept for an absent neighbour (kept.go). Yield asks the receiver to adopt a
	// session (retire.go). Both are sent before the session moves.
	Kept     *sessionState `json:"kept,omitempty"`
	Yield    *sessionState `json:"yield,omitempty"`
	Apart    bool          `json:"apart,omitempty"` // the client id belongs to different devices
	Fragment *fragment     `json:"fragment,omitempty"`
	// Holds and List are for the directory of a neighbour.
	Holds *holds    `json:"holds,omitempty"`
	List  *listMark `json:"list,omitempty"`
	// Synced is directory.synced, for a neighbour.
	Synced roaming.ConnectTime `json:"synced,omitempty"`
}

// earlyState returns Kept or Yield, or nil if neither is set.
func (m *sessionMessage) earlyState() *sessionState { return cmp.Or(m.Kept, m.Yield) }

func (m sessionMessage) encode() []byte {
	text, _ := json.Marshal(m) // these structs have only strings and numbers
	return text
}

// sessionState is what a session that has left sends in answer to its successor's claim.
type sessionState struct {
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
	// Ended has, for each unsubscribed filter, the connect time of the connection that unsubscribed.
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
	// Marks means that the sender sets the redelivered flag as pull.Gap asks.
	Marks bool `json:"marks,omitempty"`
	// Gap is the session's historyGap, which the successor inherits.
	Gap *pullGap `json:"doubt,omitempty"`
	// Stays means that the session has not left, because the claim has another user.
	Stays bool `json:"stays,omitempty"`
	// Owner is the encoded access.Owner of the subscription, in Kept and Yield.
	Owner string `json:"owner,omitempty"`
	// Lost is, in Kept, the time since the subscription's absent broker could last receive a message.
	Lost time.Duration `json:"lost,omitempty"`
	// For is, in Kept of Subscribers, that absent broker. It is "" for one that has been restored.
	For message.BrokerID `json:"for,omitempty"`
	// Owners is Owner for each filter of an MQTT session.
	Owners map[string]string `json:"owners,omitempty"`
	// Offline is, in Yield, how much of Expiry has passed.
	Offline time.Duration `json:"offline,omitempty"`
	Partial bool          `json:"partial,omitempty"` // as in lineage

	from roaming.Route // zero for the state of this broker's own session
	// backlogs has the kept messages, in a state that this broker has built from its listings.
	backlogs []backlog
}

func (st *sessionState) isOwn() bool { return st.from.Path == nil }

func (st *sessionState) topics() (all []string) {
	for _, sub := range st.Subscriptions {
		all = append(all, sub.Topic)
	}
	return all
}

// isReadableBy reports whether the users of a route may read all that the session state subscribes
// to.
func (st *sessionState) isReadableBy(r roaming.Route) bool {
	return !slices.ContainsFunc(st.topics(), func(topic string) bool { return !r.MayRead(topic) })
}

// source is a place from which a session must still take messages: on one broker, one durable
// subscription for each of the session's filters.
type source struct {
	Broker message.BrokerID `json:"broker"`
	// ConnectTime selects the durable subscriptions on Broker: the frozen ones of that connection or,
	// with livePart, those that get what is published there.
	ConnectTime roaming.ConnectTime `json:"stamp,omitempty"`
	// Kept means that Broker has kept the messages for an absent neighbour.
	Kept bool `json:"kept,omitempty"`
}

// pull is the successor's answer to a session state, once it has stored the subscriptions.
type pull struct {
	ConnectTime roaming.ConnectTime `json:"stamp"`
	// To has the successor's filters. The value is zero unless it has a durable subscription.
	To map[string]successor `json:"to"`
	// Only asks for the messages of one source, and for progress reports with Number. All asks for all
	// messages. With neither, it is not this broker's turn yet.
	Only   *source `json:"only,omitempty"`
	Number uint64  `json:"number,omitempty"`
	All    bool    `json:"all,omitempty"`
	// Ended is sessionState.Ended for the filters in To, which the client has subscribed to again.
	Ended map[string]roaming.ConnectTime `json:"ended,omitempty"`
	// Gap, in Subscribers, says which messages get the redelivered flag.
	Gap *pullGap `json:"doubt,omitempty"`
	// Forgotten is sessionState.Forgotten. It matters to a session whose Gap ends with this pull.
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

// progress reports that a source is still being handed over. With Done, all messages that the
// source had at the time of the pull have been handed over.
type progress struct {
	Number uint64 `json:"number"`
	Done   bool   `json:"done,omitempty"`
}

// send sends a session message. whole is false if it needed fragments, which older releases ignore.
func (s *session) send(to roaming.Route, m sessionMessage) (whole bool) {
	m.ClientID = s.header.ClientID
	m.Login = s.claim().Login
	return s.t.send(to, m)
}

func (t *table) send(to roaming.Route, m sessionMessage) (whole bool) {
	text := m.encode()
	if len(text) > roaming.MaxPayloadBytes {
		t.sendFragments(to, text)
		return false
	}
	t.network.Send(to, text)
	return true
}
