package network

import (
	"hash/crc32"
	"strings"
	"time"

	"hopwire/internal/message"
)

// ProxyPrefix begins the name of every proxy: NC-DS_BROKER_TOPIC, as with ActiveMQ.
const ProxyPrefix = "NC-DS_"

// Offline is the connection of the consumer that stands for a durable subscription whose own is
// away, as ActiveMQ names it.
const Offline message.ConnectionID = "OFFLINE"

// OfflineConsumer is the id of such a consumer, of a broker's n-th subscription. Its session tells
// brokers apart: ActiveMQ takes demand with an id that it knows for a duplicate, whoever tells it.
func OfflineConsumer(of message.BrokerID, n int64) message.ConsumerID {
	return message.ConsumerID{Connection: Offline, Session: int64(crc32.ChecksumIEEE([]byte(of))),
		Value: n}
}

// SuccessorProperty is the number of a durable subscription that takes what its subscriber left at
// other brokers (followDurable), in the advisory of its consumer.
const SuccessorProperty = "hopwireSuccessor"

// DurableKey names a durable subscription.
type DurableKey struct {
	ClientID string `json:"clientId"`
	Name     string `json:"name"`
}

// IsProxy reports whether the subscription has the name of a proxy.
func (k DurableKey) IsProxy() bool { return strings.HasPrefix(k.Name, ProxyPrefix) }

// String names the subscription for people.
func (k DurableKey) String() string { return k.Name + " of client " + k.ClientID }

// Proxy is a durable subscription that a bridge has at home for the durable subscribers of a topic
// behind its peer. It keeps their messages while there is no link.
type Proxy struct {
	DurableKey
	Terms
	Topic  message.Destination
	Size   int64         // messages, waiting and on their way
	Linked bool          // a bridge forwards it now
	Since  time.Duration // when that began or ended, or the broker started; monotonic
}

// Terms are what a proxy has to know while there is no link; the store keeps them. They are zero
// where a client made the subscription under a proxy's name, until a bridge takes it.
type Terms struct {
	Connector string `json:"connector"`
	// Unlisted says that no connector here names the peer: it called, or was discovered.
	Unlisted bool             `json:"unlisted,omitempty"`
	Peer     message.BrokerID `json:"peer"`
	PeerName string           `json:"peerName"`
	// Path is the way from the nearest subscriber to the peer, without that.
	Path       []message.BrokerID `json:"path,omitempty"`
	MessageTTL int32              `json:"messageTTL"`
	Excluded   []string           `json:"excluded,omitempty"` // topics and patterns of them
	// Subscribers are those at a peer that does not tell of all of them at each link.
	Subscribers []DurableKey `json:"subscribers,omitempty"`
	// Routed says that the targets of a message decide, and not MessageTTL.
	Routed bool `json:"routed,omitempty"`
	// Ways lead to the brokers beyond the peer that it keeps messages for; their paths are as Path.
	Ways []Way `json:"ways,omitempty"`
	// Relays says that it is, or was once, for subscribers beyond the peer.
	Relays bool `json:"relays,omitempty"`
	// Ruled is that of Behind, for the peer's own subscribers.
	Ruled bool `json:"ruled,omitempty"`
	// Bypassed says that what is for the peer itself takes a route, where there is one.
	Bypassed bool `json:"bypassed,omitempty"`
	// Unaddressed is the sequence up to which it kept messages under a TTL. The broker sets it.
	Unaddressed uint64 `json:"unaddressed,omitempty"`
	// Closed says that it takes nothing new, and ends when it is empty.
	Closed bool `json:"closed,omitempty"`
	// Heir is the client id of the bridge that adopted it.
	Heir string `json:"heir,omitempty"`
}

// Direct reports whether the peer has subscribers of its own.
func (t *Terms) Direct() bool { return len(t.Path) == 0 }
