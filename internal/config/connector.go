package config

import (
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/netio/address/iplist"
	"hopwire/internal/netio/discovery"
	"hopwire/internal/netio/tlsconfig/keystore"
)

// Transport is one transportConnector: a listener.
type Transport struct {
	Pos          Pos
	Name         string
	URI          *URI // its options were checked; package transport acts on them
	LinkStealing bool // a new connection with the same client id closes the old one

	Quota *message.Quota // of each connection; nil for none

	TLS       *keystore.Files // its own <sslContext>; nil uses the broker's
	Addresses *iplist.Policy  // who may connect; nil admits everybody

	AutoStart    bool   // false: the port stays closed
	Implied      bool   // the file has no uri for it; see Broker.AmazonMQ
	DiscoveryURI string // as written

	Announce  *discovery.Multicast // where the port is announced; nil for nowhere
	Published discovery.Published
	Cluster   *policy.Cluster // nil without updateClusterClients
}

// Network is one networkConnector. Fields are named after its attributes, see package schema.
type Network struct {
	Pos  Pos
	Name string
	URI  *URI
	// Links are the bridges the connector makes: one for each member of static:(...), one for the
	// whole of masterslave:(...).
	Links   []Link
	BackOff BackOff
	// Agent discovers the peers of a connector without Links. Discovered has the options for their
	// URIs.
	Agent      discovery.Agent
	Discovered []Option

	TLS *keystore.Files // its own <sslContext>; nil uses the broker's

	UserName, Password string // for the local broker, and by default for the remote one
	// RemoteUserName and RemotePassword are set if the file has either of them.
	RemoteUserName, RemotePassword string
	Token                          *TokenClient // nil unless it logs in by token

	Duplex                           bool
	StaticBridge                     bool
	DynamicOnly                      bool
	SyncDurableSubs                  bool
	Durable                          []NetworkDestination // durableDestinations
	ConduitSubscriptions             bool
	ConduitNetworkQueueSubscriptions bool
	Dynamic                          []NetworkDestination // dynamicallyIncludedDestinations
	Static                           []NetworkDestination // staticallyIncludedDestinations
	Excluded                         []NetworkDestination
	DestinationFilter                string
	BridgeTempDestinations           bool
	UseVirtualDestSubs               bool

	DecreaseConsumerPriority bool
	ConsumerPriorityBase     int
	ConsumerTTL, MessageTTL  int  // hops; -1 is no limit
	NoTTL                    bool // none of the three TTLs is given
	Routed                   bool // no TTL is given, and routing or else Options.OneHop allows it
	AlwaysRouted             bool // routing="true", or roamingClients in its place
	WeighConsumers           bool // conduitWeight="consumers"
	Unbalanced               bool // balanceQueues="false"

	Prefetch         int
	AdvisoryPrefetch int // 0 leaves the choice to the bridge
	AdvisoryAckPct   int
	AlwaysSyncSend   bool
	UseCompression   bool
	AdjustExpiration string // later, always or never

	SuppressDuplicateQueues bool
	SuppressDuplicateTopics bool
	AdvisoryForFailed       bool // advisoryForFailedForward
	ClientIDToken           string
	AutoStart               bool // false: the connector stays stopped

	InDoubtTimeout time.Duration // 0 if the file sets none; -1 ms for never
	ForwardAhead   bool
	FollowDevices  string // auto, true or false
}

// FollowsDevices reports whether MQTT sessions cross the connector, as in package bridge/options.
func (n *Network) FollowsDevices() bool {
	if n.FollowDevices != "auto" {
		return n.FollowDevices == "true"
	}
	return !n.StaticBridge && len(n.Dynamic)+len(n.Static)+len(n.Excluded) == 0
}

// MayFollowDevices reports whether at least those MQTT sessions cross the connector that need no
// excluded destination.
func (n *Network) MayFollowDevices() bool {
	selectsNothing := !n.StaticBridge && len(n.Dynamic)+len(n.Static) == 0
	return n.FollowsDevices() || (n.FollowDevices == "auto" && selectsNothing)
}

// LinkTo returns the link to an address that the Agent has discovered.
func (n *Network) LinkTo(u URI) Link {
	u.Options = n.Discovered
	return Link{Peers: []Peer{{URI: &u}}}
}

// UnservedNetwork is a network connector of a kind that is not supported.
type UnservedNetwork struct {
	Pos  Pos
	Name string // as written, "" without one
	URI  string // without options; the element's name where it has none
	Why  string
}

// Link is one bridge: the addresses of one peer, tried in turn.
type Link struct {
	Peers     []Peer
	Randomize bool // try them in random order
}

// Peer is an address to dial.
type Peer struct{ URI *URI }

// BackOff has the delays between connection attempts.
type BackOff struct {
	Initial, Max   time.Duration
	Exponential    bool
	Multiplier     float64
	MinConnectTime time.Duration // a link that lasts less counts as a failure
	MaxAttempts    int           // consecutive failures; 0 or less is no limit
	// Chosen means that the URI sets a delay, its growth or the number of attempts.
	Chosen bool
}

// NetworkDestination is a member of a connector's list.
type NetworkDestination struct {
	message.Destination
	Options      []Option // after "?" in the name
	ForceDurable bool
}

// Forced returns the included topics with forceDurable, for which all demand is durable.
func (n *Network) Forced() (out policy.List) {
	for _, d := range slices.Concat(n.Dynamic, n.Static) {
		if d.ForceDurable {
			out = append(out, d.Split()...)
		}
	}
	return out
}

// Patterns returns a list without options, for matching.
func Patterns(list []NetworkDestination) policy.List {
	out := make(policy.List, len(list))
	for i, d := range list {
		out[i] = d.Destination
	}
	return out
}

// ConnectorUsers returns the userName of each network connector that may be a login which the
// brokers of a mesh share.
func (b *Broker) ConnectorUsers() (users []string) {
	for _, n := range b.Networks {
		isLoginAtPeer := n.RemoteUserName == "" || n.RemoteUserName == n.UserName
		// No client roams over a static bridge.
		if n.UserName != "" && isLoginAtPeer && !n.StaticBridge {
			users = append(users, n.UserName)
		}
	}
	return users
}

// DiscoversPeers reports whether a network connector has a discovery agent.
func (b *Broker) DiscoversPeers() bool {
	return slices.ContainsFunc(b.Networks, func(n *Network) bool { return n.Agent != nil })
}
