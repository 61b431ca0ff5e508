// Package manage is the management model: the state that a running broker reports and the
// results of its operations, as plain values with stable JSON names. Package hopwire exports the
// types, package operate declares the operations, and package control serves them.
// docs/reference/status-json.md, which a test here generates, describes every key.
package manage

import (
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
)

// Presence is the answer to a ping.
type Presence struct {
	Broker string `json:"broker,omitempty"` // the first release sends neither Broker nor PID
	PID    int    `json:"pid,omitempty"`
	// Waits describes what a starting broker is waiting for. It is "" for a running broker.
	Waits string `json:"waits,omitempty"`
	// NotReady says why a broker that has started accepts no clients, or is "".
	NotReady string `json:"notReady,omitempty"`
	// NotLive says why a broker that has started should be restarted, or is "".
	NotLive string `json:"notLive,omitempty"`
	// Group is that of Status.
	Group *Group `json:"group,omitempty"`
	// Relays means that it is a slave that knows its master, and passes requests on to it.
	Relays bool `json:"relays,omitempty"`
}

// Status is a snapshot of a broker.
type Status struct {
	Broker       string            `json:"broker"`
	ID           string            `json:"id"`
	Version      string            `json:"version"`
	PID          int               `json:"pid"`
	Position     int               `json:"position"` // among the brokers of the process, from 0
	Compat       int               `json:"compat"`
	DataFolder   string            `json:"dataFolder,omitempty"`
	UptimeMs     int64             `json:"uptimeMs"`           // since the store was opened
	Waits        string            `json:"waits,omitempty"`    // why a slave waits; the rest is empty
	WaitKind     string            `json:"waitKind,omitempty"` // Waits as a word, such as "master"
	Group        *Group            `json:"group,omitempty"`    // of a replicated store
	Connectors   List[Connector]   `json:"connectors"`
	Bridges      List[Bridge]      `json:"bridges"`
	Incoming     List[Incoming]    `json:"incoming"`
	Destinations List[Destination] `json:"destinations"`
	// Subscriptions lists the durable subscriptions.
	Subscriptions List[Subscription] `json:"subscriptions"`
	// Transactions are the prepared XA branches, which wait for their transaction manager.
	Transactions     List[Transaction] `json:"transactions"`
	Connections      int               `json:"connections"`
	MemoryBytes      int64             `json:"memoryBytes"`
	MemoryLimitBytes int64             `json:"memoryLimitBytes"` // 0 is no limit
	// ReadBytes is the memory that queue browsers and operators' pages of messages hold, apart from
	// MemoryBytes. ReadersWaiting counts those that wait because it is at its limit.
	ReadBytes      int64 `json:"readBytes,omitempty"`
	ReadersWaiting int   `json:"readersWaiting,omitempty"`
	// WatchBytes is the size of the messages that watchers have yet to read, apart from MemoryBytes.
	WatchBytes int64 `json:"watchBytes,omitempty"`
	// FrameBytes is the memory of large frames that are still being read; MemoryBytes counts them once
	// they are complete. Above FrameLimitBytes their connections pause, and FramesWaiting counts
	// those.
	FrameBytes      int64 `json:"frameBytes"`
	FrameLimitBytes int64 `json:"frameLimitBytes"`
	FramesWaiting   int   `json:"framesWaiting"`
	Persistent      bool  `json:"persistent"` // it has a store
	StoreBytes      int64 `json:"storeBytes"`
	StoreLimitBytes int64 `json:"storeLimitBytes"` // 0 is no limit
	StoreFreeBytes  int64 `json:"storeFreeBytes"`  // on its disk; -1 if unknown
	StoreFull       bool  `json:"storeFull"`
	// StoreDamaged means that the store has met damage in a file that it still has.
	StoreDamaged bool `json:"storeDamaged,omitempty"`
	// LockedAt is when the lock of DataFolder was taken. A master and its slaves report the same.
	LockedAt string `json:"lockedAt,omitempty"`
	// Database names the store's database, if it has one. StoreUnavailable says why that, a
	// majority of the Group, or the store's directory cannot be reached.
	Database         string `json:"database,omitempty"`
	StoreUnavailable string `json:"storeUnavailable,omitempty"`
	// SlowWriteMs is how long a write to the store takes, if that is slow.
	SlowWriteMs int64 `json:"slowWriteMs,omitempty"`
	// DiskFault is set while the disk or the database does not do its work. A Group's members have
	// their own fields for that.
	DiskFault *DiskFault `json:"diskFault,omitempty"`
	// Spooled and SpooledBytes are the number and size of the messages in the temp store. SpooledTotal
	// counts all that were ever written to it, and TempBytes is its disk usage.
	Spooled        int64             `json:"spooled"`
	SpooledBytes   int64             `json:"spooledBytes"`
	SpooledTotal   int64             `json:"spooledTotal"`
	TempBytes      int64             `json:"tempBytes"`
	TempLimitBytes int64             `json:"tempLimitBytes"` // 0 is no limit
	TempFull       bool              `json:"tempFull"`
	Totals         Totals            `json:"totals"`
	Reasons        List[ReasonCount] `json:"reasons"`
	// Limits has a row for each thing that can run out.
	Limits List[Limit] `json:"limits"`
	// Certificates has those of the key stores, the revocation lists, and the trusted certificates
	// that are about to expire.
	Certificates List[Certificate] `json:"certificates"`
	// Warnings has a line for each of them that is expiring, and for each file that could not be
	// reloaded.
	Warnings List[string] `json:"warnings"`
	// LoginErrors has a line for each realm or file of login modules that lets nobody in.
	LoginErrors List[string] `json:"loginErrors"`
	// ConnectorErrors has a line for each transport connector whose port could not be opened.
	ConnectorErrors List[string] `json:"connectorErrors"`
	// Deployment is what hopwire deploy has last installed on its host, if anything.
	Deployment *Deployment `json:"deployment,omitempty"`
}

// The values of Status.WaitKind.
const (
	WaitsForStore    = "store"    // it is being opened
	WaitsForMaster   = "master"   // another broker has the store's lock or lease
	WaitsForDatabase = "database" // it cannot be reached
	WaitsForSpace    = "space"    // the disk is full
	WaitsForGroup    = "group"    // see Group.Problem
)

// Connector is a transport connector.
type Connector struct {
	Name    string `json:"name"`
	Address string `json:"address"`
}

// Totals are counters since the broker's start.
type Totals struct {
	Enqueued    int64 `json:"enqueued"`
	Dequeued    int64 `json:"dequeued"`
	Dispatched  int64 `json:"dispatched"`
	Expired     int64 `json:"expired"`
	DeadLetters int64 `json:"deadLetters"`
	Duplicates  int64 `json:"duplicates"`
	Forwarded   int64 `json:"forwarded"`
	Received    int64 `json:"received"`
}

// ReasonCount is how often something was refused, dropped or suppressed for a reason.
type ReasonCount struct {
	Reason string `json:"reason"`
	Count  int64  `json:"count"`
}

// Destination is a queue or topic.
type Destination struct {
	Name       string            `json:"name"`
	Size       int64             `json:"size"`
	InFlight   int               `json:"inFlight"`
	Consumers  int               `json:"consumers"`
	Networks   int               `json:"networkConsumers"`
	Producers  int               `json:"producers"`
	Parked     int               `json:"parkedSends"`
	Scheduled  int64             `json:"scheduled,omitempty"` // not included in Size
	Paused     bool              `json:"paused,omitempty"`
	Enqueued   int64             `json:"enqueued"`
	Dequeued   int64             `json:"dequeued"`
	Forwarded  int64             `json:"forwarded"`
	Received   int64             `json:"received"`
	Duplicates int64             `json:"duplicates"`
	Reasons    List[ReasonCount] `json:"reasons"`
	// NonPersistent counts the messages of a queue that a stop would discard.
	NonPersistent int64 `json:"nonPersistent,omitempty"`
	// Waits are the reasons why the oldest messages wait, the most frequent first. With NO_CONSUMER it
	// also has the reasons why bridges forward nothing. An Explanation covers every message.
	Waits List[string] `json:"waits"`
	// Attention is the severity of the worst finding about it or its durable subscriptions, if any:
	// "notice", "warning" or "critical". hopwire explain lists the findings.
	Attention string `json:"attention,omitempty"`
}

// The severities of findings, in rising order.
const (
	Notice   = "notice"
	Warning  = "warning"
	Critical = "critical"
)

// Subscription is a durable subscription.
type Subscription struct {
	ClientID    string            `json:"clientId"`
	Name        string            `json:"name"`
	Destination string            `json:"destination"` // a topic, a pattern, or several
	Selector    string            `json:"selector,omitempty"`
	NoLocal     bool              `json:"noLocal,omitempty"`
	Consumer    string            `json:"consumer,omitempty"` // its address; "" if offline
	SinceMs     int64             `json:"sinceMs"`            // time online or offline
	Peer        string            `json:"peer,omitempty"`     // of a network durable subscription
	Orphaned    string            `json:"orphaned,omitempty"` // why no bridge forwards it
	Size        int64             `json:"size"`
	InFlight    int               `json:"inFlight"`
	Enqueued    int64             `json:"enqueued"`
	Dequeued    int64             `json:"dequeued"`
	Dispatched  int64             `json:"-"` // to all of its consumers so far, for Jolokia
	Reasons     List[ReasonCount] `json:"reasons"`
	Attention   string            `json:"attention,omitempty"` // as for a Destination

	InPerSecond   float64 `json:"inPerSecond"`             // enqueued in the last seconds
	OutPerSecond  float64 `json:"outPerSecond"`            // dequeued in the last seconds
	OldestMs      int64   `json:"oldestMs"`                // the age of the oldest message
	OldestAtLeast bool    `json:"oldestAtLeast,omitempty"` // the store may have an older one
	StoredBytes   int64   `json:"storedBytes"`             // of its messages, shared or not

	// A shared subscription has these. Elsewhere means that other brokers have members of it,
	// connected or not. A hub rounds RemoteMembers down for its spokes.
	Members       int  `json:"members,omitempty"`       // connected to this broker
	RemoteMembers int  `json:"remoteMembers,omitempty"` // connected to other brokers
	Elsewhere     bool `json:"elsewhere,omitempty"`
}

// Transaction is a prepared XA branch.
type Transaction struct {
	ID      string `json:"id"`
	SinceMs int64  `json:"sinceMs"` // since it was prepared
	Sends   int64  `json:"sends"`   // messages that appear when it commits
	Lost    int64  `json:"lost"`    // sends that the store lost; if any, it can only roll back
	Acks    int    `json:"acks"`    // acknowledged messages, withheld unless it rolls back
	// Destinations names the first few that it has used, as far as they are known.
	Destinations string `json:"destinations,omitempty"`
}

// Bridge is one network bridge, opened by this broker or by a peer.
type Bridge struct {
	Name      string            `json:"name"`
	URI       string            `json:"uri"`       // the peer's address, or the one being tried
	Addresses int               `json:"addresses"` // how many are tried in rotation
	State     string            `json:"state"`
	Error     string            `json:"error,omitempty"`  // the last failure, with its address
	Unseen    string            `json:"unseen,omitempty"` // why it cannot see the peer's demand
	SinceMs   int64             `json:"sinceMs"`
	Attempt   int               `json:"attempt"`
	NextTryMs int64             `json:"nextTryMs,omitempty"` // in BACKOFF
	Peer      string            `json:"peer,omitempty"`
	PeerID    string            `json:"peerId,omitempty"`
	Hopwire   bool              `json:"hopwire"`
	Duplex    bool              `json:"duplex"`
	Accepted  bool              `json:"accepted"`
	InFlight  int               `json:"inFlight"`
	SilentMs  int64             `json:"silentMs,omitempty"` // since the last confirmation
	InDoubt   int               `json:"inDoubt"`
	Forwarded int64             `json:"forwarded"`
	Received  int64             `json:"received"`
	Demands   List[Demand]      `json:"demands"`
	Parked    List[Parked]      `json:"parked"`
	Reasons   List[ReasonCount] `json:"reasons"`
	// Passed counts, by reason, the peer's advisories that the bridge ignored, which is normal.
	Passed List[ReasonCount] `json:"passed"`
	// ClockAheadMs is how far the peer's clock is ahead (negative: behind), if by a second or more.
	ClockAheadMs int64 `json:"clockAheadMs,omitempty"`
	// Compressed means that the link is compressed (wireFormat.compress).
	Compressed bool `json:"compressed,omitempty"`
	// MaxBytesPerSecond is the limit of each direction of the link (wireFormat.maxBytesPerSecond).
	MaxBytesPerSecond int64 `json:"maxBytesPerSecond,omitempty"`
	// LinkBytes counts both directions of a compressed or limited link since it started.
	LinkBytes int64 `json:"linkBytes,omitempty"`
	// WireBytes is what LinkBytes came to after compression.
	WireBytes int64 `json:"wireBytes,omitempty"`
	// Found is the number of other brokers to which a Discovering connector has bridges.
	Found int `json:"found,omitempty"`
	// Backlog counts the messages that wait for the bridge or for the peer's confirmation, also while
	// the bridge is down. LagMs is how long the oldest of them has been on this broker.
	Backlog int64 `json:"backlog"`
	LagMs   int64 `json:"lagMs"`
	// Reconnects counts the links after the first.
	Reconnects int64 `json:"reconnects"`
	// LastPeer names the peer of the latest link while there is none, and LastHopwire is its Hopwire.
	LastPeer    string `json:"lastPeer,omitempty"`
	LastHopwire bool   `json:"lastHopwire,omitempty"`
	// LoginRefused means that Error includes a refusal of the bridge's login.
	LoginRefused bool `json:"loginRefused,omitempty"`
	// RetiredPeer names a retired broker that the connector may be dialling in vain.
	RetiredPeer string `json:"retiredPeer,omitempty"`
	// StandbyFor names the broker to which URI leads, if the connector has another bridge to it.
	StandbyFor string `json:"standbyFor,omitempty"`
	// PeerIsAway means that the last peer is a Hopwire broker which has no link and can be retired.
	// Only the broker's own findings need it.
	PeerIsAway bool `json:"-"`
}

// Incoming is a one-way bridge from a peer to this broker.
type Incoming struct {
	Peer     string `json:"peer"`
	PeerID   string `json:"peerId"`
	Hopwire  bool   `json:"hopwire"`
	Address  string `json:"address"`
	ClientID string `json:"clientId"`
	Received int64  `json:"received"` // messages
	// Away is set if the connection was lost without an orderly shutdown. SinceMs is then the time
	// since the loss.
	Away    bool  `json:"away"`
	SinceMs int64 `json:"sinceMs"`
}

// NotHonoured is the state of a network connector whose kind is not supported.
const NotHonoured = "NOT_HONOURED"

// Discovering is the state of a network connector with a discovery agent.
const Discovering = "DISCOVERING"

// Demand is one network subscription of a bridge.
type Demand struct {
	Destination string `json:"destination"`
	State       string `json:"state"`
	Members     int    `json:"members"`
	Distance    int    `json:"distance"` // hops to the nearest member
	InFlight    int    `json:"inFlight"`
	Taken       int64  `json:"taken"`
	Reason      string `json:"reason,omitempty"` // why this broker refused it
	Error       string `json:"error,omitempty"`  // the text of that refusal
}

// Parked is a destination that a bridge has paused because the peer refuses its messages.
type Parked struct {
	Destination string `json:"destination"`
	Reason      string `json:"reason"`
	Text        string `json:"text"` // the peer's error message
	NextTryMs   int64  `json:"nextTryMs"`
}

// Explanation says why the messages of a queue wait.
type Explanation struct {
	Broker      string               `json:"broker"`
	Destination Destination          `json:"destination"`
	Rows        List[ExplanationRow] `json:"rows"`
	StoredOnly  int64                `json:"storedOnly"` // only in the store, and not examined
	Spooled     int64                `json:"spooled"`    // only in the temp store
	// StoredOldest is the oldest of StoredOnly; nil when there are none.
	StoredOldest *Oldest                `json:"storedOldest,omitempty"`
	Ways         List[ExplanationOfWay] `json:"ways"`
	Remark       string                 `json:"remark,omitempty"` // about the destination as a whole
	Hints        List[string]           `json:"hints"`            // probable mistakes of applications
	// Advice has each of Hints in its two parts.
	Advice List[Advice] `json:"advice"`
	// Refused lists the accesses to this destination that were denied since the start, latest first.
	Refused List[Refusal] `json:"refused"`
	// Policy names the policyEntry that applies, and the memory limit that is in force.
	Policy string `json:"policy,omitempty"`
	// Departures says where the destination's messages have gone since the start, latest first. A
	// topic's message counts once for each subscriber.
	Departures List[Departure] `json:"departures"`
}

// Departure counts the messages that have left a destination in one way.
type Departure struct {
	// How is "consumed", "forwarded", "expired", "deadLettered", "duplicate", "purged", "moved" or
	// "dropped".
	How    string `json:"how"`
	Reason string `json:"reason,omitempty"` // the reason code of "dropped"
	// To is the peer or destination that has them. Expired messages without one were discarded.
	To         string `json:"to,omitempty"`
	Count      int64  `json:"count"`
	FirstAgoMs int64  `json:"firstAgoMs"`
	LastAgoMs  int64  `json:"lastAgoMs"`
}

// Rates describes a backlog behind consumers that work, but too slowly.
type Rates struct {
	InPerSecond  float64 `json:"inPerSecond"`
	OutPerSecond float64 `json:"outPerSecond"`
	ClearsInMs   int64   `json:"clearsInMs,omitempty"` // 0 if the backlog does not shrink
	// Limit names what a growing backlog fills first, and LimitInMs is the time until then.
	Limit     string `json:"limit,omitempty"`
	LimitInMs int64  `json:"limitInMs,omitempty"`
	// Consumers has up to five working consumers, first those that need longest for what they hold.
	Consumers List[ConsumerRate] `json:"consumers"`
}

// ConsumerRate describes a consumer that makes progress.
type ConsumerRate struct {
	Who       string  `json:"who"`
	Address   string  `json:"address"`
	PerSecond float64 `json:"perSecond"`
	InFlight  int64   `json:"inFlight"`
	Prefetch  int     `json:"prefetch"`
	Hoards    bool    `json:"hoards,omitempty"` // it holds more than a few seconds of work
}

// Advice is a probable fault and what to do about it. Both are clauses without a full stop.
type Advice struct {
	Text string `json:"text"`
	Fix  string `json:"fix"`
}

// ReadPermission is the Right of a Refusal to consume or browse.
const ReadPermission = "read"

// Refusal is an access that was denied to a user.
type Refusal struct {
	User     string `json:"user"`
	What     string `json:"what"`               // the denied operation
	Who      string `json:"who"`                // the client or bridge that was refused last
	Right    string `json:"right,omitempty"`    // "read", "write" or "admin"
	IsBridge bool   `json:"isBridge,omitempty"` // the refused party is a bridge
	Count    int64  `json:"count"`
	AgoMs    int64  `json:"agoMs"` // since the last refusal
	Releases string `json:"releases"`
	// Groups lists the user's groups, and Given the groups that have the permission ("*" for any).
	Groups List[string] `json:"groups"`
	Given  List[string] `json:"given"`
}

// ExplanationRow is one reason, with the number of messages to which it applies.
type ExplanationRow struct {
	Reason   string `json:"reason"`
	Who      string `json:"who,omitempty"`
	Address  string `json:"address,omitempty"`  // of a client's consumer
	Member   string `json:"member,omitempty"`   // the slave that relays that client
	Selector string `json:"selector,omitempty"` // of a client's consumer
	Protocol string `json:"protocol,omitempty"` // of the client in Who
	Count    int64  `json:"count"`
	SinceMs  int64  `json:"sinceMs"`
	Releases string `json:"releases"`
	Remark   string `json:"remark,omitempty"`  // further details
	Example  string `json:"example"`           // id of the oldest message; "" if unknown
	Unknown  bool   `json:"unknown,omitempty"` // an older one may be in the store, unread
	// Fix is the instruction in Remark, if it has one. It is more exact than Releases.
	Fix string `json:"fix,omitempty"`
	// Commands are the command lines in Releases that must be given a broker in a network.
	Commands *CommandLines `json:"commands,omitempty"`
	// Peer is the broker for which the messages wait, if they wait for a bridge.
	Peer string `json:"peer,omitempty"`
	// FlowControl means that the row counts sends which flow control blocks, not accepted messages.
	FlowControl bool `json:"flowControl,omitempty"`
	// Group is the message group of the first of the messages that a consumer holds.
	Group string `json:"group,omitempty"`
	// Working means that the messages wait for a consumer that makes progress.
	Working bool `json:"working,omitempty"`
	// Rates has the figures of Remark for CONSUMERS_TOO_SLOW. Other rows count its messages too.
	Rates *Rates `json:"rates,omitempty"`
}

// Place returns the client's address for an operator, with the member that relays the client.
func (r *ExplanationRow) Place() string {
	if r.Member == "" {
		return r.Address
	}
	return r.Address + " through member " + r.Member
}

// Oldest is the oldest of a group of messages.
type Oldest struct {
	SinceMs int64  `json:"sinceMs"`
	Example string `json:"example"`
	Unknown bool   `json:"unknown,omitempty"`
}

// ExplanationOfWay says why a bridge forwards nothing from the queue.
type ExplanationOfWay struct {
	Bridge string `json:"bridge"`
	Peer   string `json:"peer,omitempty"` // its name, if the bridge has ever been connected
	Reason string `json:"reason"`
	Text   string `json:"text,omitempty"` // details from the peer or this broker
	// Advice is Text in its two parts, if Text ends with a fix.
	Advice *Advice `json:"advice,omitempty"`
	// ConsumerHops is the number of bridges to the nearest consumer, if a TTL is too low for it.
	ConsumerHops int `json:"consumerHops,omitempty"`
	// Apply says how a change of the network connector takes effect, if the fix is such a change.
	Apply string `json:"apply,omitempty"`
	// State, SinceMs, Error, Attempt and NextTryMs describe a bridge that is down or in BACKOFF.
	State     string `json:"state,omitempty"`
	SinceMs   int64  `json:"sinceMs,omitempty"` // in that state
	Error     string `json:"error,omitempty"`
	Attempt   int    `json:"attempt,omitempty"`
	NextTryMs int64  `json:"nextTryMs,omitempty"`
	// LoginRefused means that Error includes a refusal of the bridge's login.
	LoginRefused bool `json:"loginRefused,omitempty"`
	// RetiredPeer names a retired broker that the connector may be dialling in vain.
	RetiredPeer string `json:"retiredPeer,omitempty"`
	// Connector is the name of the network connector of a bridge that is down.
	Connector string `json:"connector,omitempty"`
	// Unused means that the bridge is down, and had no demand for the queue while it was up.
	Unused bool `json:"unused,omitempty"`
}

// List is a slice that is [] rather than null in JSON when it is empty.
type List[T any] []T

// MarshalJSON implements json.Marshaler.
func (l List[T]) MarshalJSON() ([]byte, error) {
	if len(l) == 0 {
		return []byte("[]"), nil
	}
	return json.Marshal([]T(l))
}

// MarshalJSONTo writes the items straight to an encoder, which prefers it to MarshalJSON. A long
// list is then not built, copied and parsed once more.
func (l List[T]) MarshalJSONTo(out *jsontext.Encoder) error {
	if l == nil {
		l = List[T]{}
	}
	return jsonv2.MarshalEncode(out, []T(l))
}

// DiskFault describes a store whose writes or reads make no progress.
type DiskFault struct {
	Work string `json:"work"` // "writing" or "reading"
	// State is "stalled" or "failing". It is "recovering" while a broker that has left its clients to
	// others waits to see that the fault has ended.
	State string `json:"state"`
	ForMs int64  `json:"forMs"`           // how long it has been in that state
	Error string `json:"error,omitempty"` // the last one, if the work is failing
	// Withdrawn means that the broker has closed its clients and its links (leaveOnDiskStall).
	Withdrawn bool `json:"withdrawn,omitempty"`
}

// StoreNoun returns what a sentence calls a store with that Status.Database.
func StoreNoun(database string) string {
	if database != "" {
		return "the database"
	}
	return "the store"
}
