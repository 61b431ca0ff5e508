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
	// maxSources limits a session's sources. The messages of further sources arrive out of order.
	maxSources = 32
	// maxStates limits the session states that a connect collects.
	maxStates = 256
	// maxFlights limits the packet ids of a session state, so that the front always finds a free one.
	maxFlights = 1 << 15
	// maxFilterBytes is the longest topic filter that the MQTT front accepts.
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
	Apart    bool          `json:"apart,omitempty"` // the MQTT client id must be marked
	AnyAway  bool          `json:"away,omitempty"`  // answers a connect: a neighbour is away
	Fragment *fragment     `json:"fragment,omitempty"`
	// Holds is one listing for a neighbour's directory. List begins or ends the list of all sessions.
	Holds *holds    `json:"holds,omitempty"`
	List  *listMark `json:"list,omitempty"`
	// Synced tells a neighbour the highest connect time that is on the sender's disk.
	Synced roaming.ConnectTime `json:"synced,omitempty"`
	// Copy asks a namesake for its backlog. CopiedSoFar says that only late messages may follow, and
	// Copied ends that copy (subscriber_copy.go).
	Copy        *copyRequest `json:"copy,omitempty"`
	CopiedSoFar bool         `json:"copiedSoFar,omitempty"`
	Copied      *copyEnd     `json:"copied,omitempty"`
	// DistantUse tells a spoke of the namesakes that its claims do not reach (subscriber_distant.go).
	DistantUse *distantUse `json:"distantUse,omitempty"`
	// Namesake is the report of a marked MQTT session. Copies answers its offers, by filter, and
	// is itself answered with CopiedSoFar.
	Namesake *namesakeReport        `json:"namesake,omitempty"`
	Copies   map[string]copyRequest `json:"copies,omitempty"`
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
	Rounds      int                 `json:"rounds,omitempty"` // takeovers in a row between two brokers
	// Expiry is 0 if the session has ended with its connection. The rest is then empty.
	Expiry        uint32               `json:"expiry,omitempty"`
	Subscriptions []*Subscription      `json:"subscriptions,omitempty"`
	Sources       []source             `json:"sources,omitempty"`
	Flights       []*Flight            `json:"flights,omitempty"`
	Received      []uint16             `json:"received,omitempty"`
	Consumed      map[string][2][]byte `json:"consumed,omitempty"` // an audit.Digest by filter
	// Ended has, for each unsubscribed filter, the connect time of the connection that unsubscribed.
	Ended map[string]roaming.ConnectTime `json:"ended,omitempty"`
	// Generation is the connect time at which the newer half of the history began.
	Generation roaming.ConnectTime `json:"generation,omitempty"`
	// Asks means that the sender floods a claim with a roaming.Ending before it ends the session.
	Asks bool `json:"asks,omitempty"`
	// User is the session's user. MQTT sessions send it only in Kept and Yield messages.
	User string `json:"user,omitempty"`
	// Forgotten is the time before which Consumed may have gaps, in ms since the epoch.
	Forgotten int64 `json:"forgotten,omitempty"`
	// Marked is an encoded audit.Digest of the messages that must get the redelivered flag.
	Marked [2][]byte `json:"marked,omitzero"`
	// Marks means that the sender sets the redelivered flag on the messages in a pull's Gap.
	Marks bool `json:"marks,omitempty"`
	// Gap describes the missing part of the session's history. The successor inherits the gap.
	Gap *pullGap `json:"doubt,omitempty"`
	// Unused is how long a session of Subscribers has delivered nothing, or 0 if that is unknown.
	Unused time.Duration `json:"unused,omitempty"`
	// Stays means that the session has not left, because the claim's user must be checked first.
	Stays bool `json:"stays,omitempty"`
	// Preview means that the MQTT session has not left for this claim, which may be another device's.
	// Taken then says whether it has left for an earlier claim.
	Preview bool `json:"preview,omitempty"`
	// Moved, in the state of an MQTT session that has ended, means that the session had moved before.
	Moved bool `json:"moved,omitempty"`
	// Owner is the encoded access.Owner of the subscription, in Kept and Yield messages.
	Owner string `json:"owner,omitempty"`
	// Lost, in a Kept message, is how long ago the absent neighbour could last receive a message.
	Lost time.Duration `json:"lost,omitempty"`
	// For, in a Kept message of Subscribers, is the absent neighbour. It is "" if that neighbour is
	// back, but was restored from a backup.
	For message.BrokerID `json:"for,omitempty"`
	// Owners is Owner for each filter of an MQTT session.
	Owners map[string]string `json:"owners,omitempty"`
	// Offline is, in a Yield message, how much of Expiry has passed.
	Offline time.Duration `json:"offline,omitempty"`
	Partial bool          `json:"partial,omitempty"` // the session was rebuilt from listings
	// Failover is the session's record in the scope of that name.
	Failover *failoverRecord `json:"failover,omitempty"`
	// WasSeparate is that of the session's header.
	WasSeparate bool `json:"wasSeparate,omitempty"`
	// Continued is that of the subscriber.
	Continued roaming.ConnectTime `json:"continued,omitempty"`

	from roaming.Route // zero for the state of this broker's own session
	// backlogs has the kept messages, in a state that this broker has built from its listings.
	backlogs []backlog
	byFilter map[string]*Subscription // Subscriptions, in a preview that this broker keeps
}

func (st *sessionState) isOwn() bool { return st.from.Path == nil }

// isKept reports whether the state was made from listings, and describes no session of its broker.
func (st *sessionState) isKept() bool { return len(st.Sources) > 0 && st.Sources[0].Kept }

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
	// To has the successor's filters, each with the address of its durable subscription, if any.
	To map[string]successor `json:"to"`
	// Only asks for the messages of one source, and for progress reports with Number. All asks for all
	// messages. With neither, it is not this broker's turn yet.
	Only   *source `json:"only,omitempty"`
	Number uint64  `json:"number,omitempty"`
	All    bool    `json:"all,omitempty"`
	// IsForKept means that the successor has merged no session state of the receiver, but only its
	// kept messages. The client has therefore not unsubscribed the filters that To lacks.
	IsForKept bool `json:"forKept,omitempty"`
	// Ended says when the client last unsubscribed the filters in To that it has subscribed again,
	// and those of the receiver's preview.
	Ended map[string]roaming.ConnectTime `json:"ended,omitempty"`
	// Gap, in Subscribers, says which messages get the redelivered flag.
	Gap *pullGap `json:"doubt,omitempty"`
	// Forgotten is the time before which the successor's history may be incomplete, in ms since the
	// epoch. It matters to a session whose gap ends with this pull.
	Forgotten int64 `json:"forgotten,omitempty"`
}

// pullGap is a historyGap as it is sent. It has durations, because the brokers' clocks may differ.
type pullGap struct {
	Age time.Duration `json:"age,omitempty"` // the time since historyGap.lost
	All bool          `json:"all,omitempty"`
	// Stayed is the time from historyGap.lost to historyGap.left.
	Stayed time.Duration `json:"stayed,omitempty"`
	Fed    bool          `json:"fed,omitempty"` // historyGap.wasFed
	// Previous is the latest connect time before the sender's own that the sender knows of.
	Previous roaming.ConnectTime `json:"previous,omitempty"`
}

// successor is the address of a durable subscription that takes messages that are handed over.
type successor struct {
	ID  store.DestID `json:"id,omitempty"`
	Key int64        `json:"key,omitempty"`
	// Definition is a hash of the subscription's topic and selector, in Subscribers.
	Definition string `json:"definition,omitempty"`
}

// progress reports that a source is still being handed over. With Done, all messages that the
// source had at the time of the pull have been handed over.
type progress struct {
	Number uint64 `json:"number"`
	Done   bool   `json:"done,omitempty"`
}

// send sends a session message.
func (s *session) send(to roaming.Route, m sessionMessage) {
	m.ClientID = s.header.ClientID
	m.Login = s.claim().Login
	s.t.send(to, m)
}

func (t *table) send(to roaming.Route, m sessionMessage) {
	text := m.encode()
	if len(text) > roaming.MaxPayloadBytes {
		t.sendFragments(to, text)
		return
	}
	t.network.Send(to, text)
}
