package network

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/json"
	"hash/crc32"
	"slices"
	"strings"
	"time"

	"hopwire/internal/domain/message"
)

// DurablePrefix begins the name of every network durable subscription: NC-DS_BROKER_TOPIC, as in
// ActiveMQ.
const DurablePrefix = "NC-DS_"

// Offline is the connection id of a consumer that represents an offline durable subscriber, as in
// ActiveMQ.
const Offline message.ConnectionID = "OFFLINE"

// OfflineConsumer returns the id of the consumer that represents a broker's n-th durable
// subscription while it is offline. The session number differs between brokers, because ActiveMQ
// drops demand with a known id as a duplicate, whichever peer advertises it.
func OfflineConsumer(of message.BrokerID, n int64) message.ConsumerID {
	return message.ConsumerID{Connection: Offline, Session: int64(crc32.ChecksumIEEE([]byte(of))),
		Value: n}
}

// DurableKey identifies a durable subscription.
type DurableKey struct {
	ClientID string `json:"clientId"`
	Name     string `json:"name"`
}

// IsProxy reports whether the subscription has the name of a network durable.
func (k DurableKey) IsProxy() bool { return strings.HasPrefix(k.Name, DurablePrefix) }

// String describes the subscription for operators.
func (k DurableKey) String() string { return k.Name + " of client " + k.ClientID }

// PartPrefix begins the name, MOVED:N:NAME, of a part: an auxiliary durable subscription that holds
// messages for the client's subscription NAME while NAME moves between brokers.
const PartPrefix = "MOVED:"

// SubscriberSum is a checksum of a set of durable subscriptions. It is zero for the empty set.
type SubscriberSum uint64

// SumOf returns the checksum of some subscriptions. One named MOVED:N:NAME counts as NAME. Such a
// name lacks the QoS prefix of an MQTT subscription, so the checksum ignores that prefix.
func SumOf(keys []DurableKey) SubscriberSum { return RunningSums(keys)[len(keys)] }

// RunningSums returns a list whose element i is SumOf the first i subscriptions.
func RunningSums(keys []DurableKey) []SubscriberSum {
	var sum SubscriberSum
	sums := make([]SubscriberSum, 1, len(keys)+1)
	seen := make(map[DurableKey]bool, len(keys))
	for _, k := range keys {
		if numbered, isPart := strings.CutPrefix(k.Name, PartPrefix); isPart {
			_, k.Name, _ = strings.Cut(numbered, ":")
		} else if filter, ok := strings.CutPrefix(k.Name, "AT_LEAST_ONCE:"); ok {
			k.Name = filter
		} else {
			k.Name = strings.TrimPrefix(k.Name, "EXACTLY_ONCE:")
		}
		if !seen[k] {
			seen[k] = true
			hash := sha256.Sum256([]byte(k.ClientID + "\x00" + k.Name))
			sum += SubscriberSum(binary.BigEndian.Uint64(hash[:]))
		}
		sums = append(sums, sum)
	}
	return sums
}

// BridgeClientID is the client id of a network durable, CONNECTOR_PEER_inbound_BROKER, in parts.
type BridgeClientID struct {
	Head   string // CONNECTOR_PEER, which cannot be split because both names may contain Token
	Token  string // the connector's clientIdToken
	Broker string
}

// ParseBridgeClientID splits the client id of the network durable k for a topic. It also accepts
// CONNECTOR_PEER_inbound_duplex_BROKER.
func ParseBridgeClientID(k DurableKey, topic message.Destination) (id BridgeClientID, ok bool) {
	id.Broker = strings.TrimSuffix(strings.TrimPrefix(k.Name, DurablePrefix), "_"+topic.Name)
	rest, ok := strings.CutSuffix(k.ClientID, id.Broker)
	head, tail, isInbound := strings.CutLast(rest, "inbound")
	if !ok || !isInbound || !k.IsProxy() {
		return id, false
	}
	id.Token, _, _ = strings.Cut(tail, "duplex")
	id.Head, ok = strings.CutSuffix(head, id.Token)
	return id, ok
}

// Key returns the name and the client id that ActiveMQ gives the network durable for a topic.
func (id BridgeClientID) Key(topic message.Destination) DurableKey {
	return DurableKey{ClientID: id.Head + id.Token + "inbound" + id.Token + id.Broker,
		Name: DurablePrefix + id.Broker + "_" + topic.Name}
}

// NetworkDurable is a durable subscription that a bridge holds on the local broker for the durable
// subscribers of a topic at or beyond its peer. It keeps their messages while the link is down.
type NetworkDurable struct {
	DurableKey
	Terms
	Topic  message.Destination
	Size   int64         // messages waiting or in flight
	Linked bool          // a bridge is consuming from the subscription now
	Since  time.Duration // when Linked last changed, or the broker started; monotonic
}

// Terms is the name under which NetworkDurable embeds its metadata. The public API reaches the
// types of this file through bridge.Orphan, so their exported fields and methods keep their
// released names.
type Terms = DurableMetadata

// DurableMetadata is the stored information that a network durable needs while it has no link. It
// is zero for a subscription that was imported from ActiveMQ, or that a client created under a
// network durable's name, until a bridge claims it.
type DurableMetadata struct {
	Connector string `json:"connector"`
	// Unlisted means that no local connector names the peer: it connected to us or was discovered.
	Unlisted bool             `json:"unlisted,omitempty"`
	Peer     message.BrokerID `json:"peer"`
	PeerName string           `json:"peerName"`
	// Path leads from the nearest subscriber to the peer, excluding the peer.
	Path       []message.BrokerID `json:"path,omitempty"`
	MessageTTL int32              `json:"messageTTL"`
	Excluded   []string           `json:"excluded,omitempty"` // topic names and patterns
	// Subscribers lists the subscribers on a peer that does not advertise all of them on each new
	// link.
	Subscribers []DurableKey `json:"subscribers,omitempty"`
	// Routed means that a message's targets apply instead of MessageTTL.
	Routed bool `json:"routed,omitempty"`
	// Ways are the durable routes to the brokers beyond the peer for which messages are kept. Their
	// paths exclude the peer.
	Ways []DurableRoute `json:"ways,omitempty"`
	// Paths lead to all subscribers, unless Routed is set.
	Paths Paths `json:"paths,omitempty"`
	// Relays means that the subscription serves, or once served, subscribers beyond the peer.
	Relays bool `json:"relays,omitempty"`
	// Ruled means that the peer's own virtual destinations feed its subscribers
	// (RemoteDemand.OwnVirtual).
	Ruled bool `json:"ruled,omitempty"`
	// Bypassed means that messages for the peer itself take another route if there is one.
	Bypassed bool `json:"bypassed,omitempty"`
	// Unaddressed is the sequence of the last message that was stored while MessageTTL applied instead
	// of routing. Messages up to this sequence have no targets. The broker sets the field.
	Unaddressed uint64 `json:"unaddressed,omitempty"`
	// Closed means that the subscription takes no new messages and is removed when it is empty.
	Closed bool `json:"closed,omitempty"`
	// Selective means that all subscribers had selectors, so a new link waits for their advisories.
	Selective bool `json:"selective,omitempty"`
	// Groups names the subscribers on the peer itself, if they are all shared subscriptions.
	Groups []string `json:"groups,omitempty"`
	// Members is the checksum of the durable subscribers on the peer itself. It is zero unless this
	// broker has roamingClients and knows all those subscribers.
	Members SubscriberSum `json:"members,omitempty"`
	// Heir is the client id of another bridge that has taken the subscription over after its own
	// bridge was gone, and that forwards the remaining messages.
	Heir string `json:"heir,omitempty"`
}

// Claimed reports whether a bridge has ever had the subscription.
func (m *DurableMetadata) Claimed() bool { return m.Peer != "" }

// Direct reports whether the peer has subscribers of its own.
func (m *DurableMetadata) Direct() bool { return len(m.Path) == 0 }

// durableRoutesProperty carries the durable routes in a network durable's advisory, as JSON.
const durableRoutesProperty = "hopwireWays"

// DurableRoute is a path to a broker with durable subscribers. Unlike a live route, it is stored
// and outlives links.
type DurableRoute struct {
	// Path begins with the subscribers' broker and is never empty.
	Path []message.BrokerID `json:"path"`
	// Ruled means that the subscribers' broker feeds them through its own virtual destinations.
	Ruled bool `json:"ruled,omitempty"`
	// Moved means that the route has led through another peer before. The flag is not advertised.
	Moved bool `json:"moved,omitempty"`
}

// Origin returns the subscribers' broker.
func (r DurableRoute) Origin() message.BrokerID { return r.Path[0] }

// Equal reports whether two routes are the same.
func (r DurableRoute) Equal(o DurableRoute) bool {
	return r.Ruled == o.Ruled && r.Moved == o.Moved && slices.Equal(r.Path, o.Path)
}

// AllWays returns the durable routes of a routed network durable, both to its peer and beyond.
// Each path ends with the peer.
func (m *DurableMetadata) AllWays() (all []DurableRoute) {
	if !m.Routed || m.Closed {
		return nil
	}
	if m.Direct() {
		all = append(all, DurableRoute{Path: []message.BrokerID{m.Peer}, Ruled: m.Ruled})
	}
	for _, r := range m.Ways {
		all = append(all, DurableRoute{Path: message.AppendPath(r.Path, m.Peer), Ruled: r.Ruled})
	}
	return all
}

// AllPaths returns the paths of a network durable that is not routed. Each ends with the peer.
func (m *DurableMetadata) AllPaths() []DemandPath {
	if m.Routed || m.Closed || !m.Claimed() {
		return nil
	}
	return m.Paths.Split(message.AppendPath(m.Path, m.Peer), m.MessageTTL)
}

// Properties returns the advisory properties that carry the durable routes, or else the paths.
func (m *DurableMetadata) Properties() []message.Property {
	switch {
	case m.Routed:
	case !m.Claimed():
		return nil
	default:
		return []message.Property{JoinPaths(m.AllPaths()).property()}
	}
	text, _ := json.Marshal(m.AllWays()) // cannot fail
	return []message.Property{{Name: durableRoutesProperty, Value: text}}
}

// DurableRoutesOf decodes the advisory of a network durable, and reports whether the network
// durable uses routing. Invalid values count as absent.
func DurableRoutesOf(advisory *message.Message) (routes []DurableRoute, routed bool) {
	if json.Unmarshal(property[[]byte](advisory, durableRoutesProperty), &routes) != nil {
		return nil, false
	}
	return slices.DeleteFunc(routes, func(r DurableRoute) bool { return len(r.Path) == 0 }), true
}

// DurableMatcher selects network durables. It must not change or keep its arguments.
type DurableMatcher func(*DurableKey, *DurableMetadata) bool
