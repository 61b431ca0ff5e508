package options

import (
	"cmp"
	"math"
	"strings"
	"time"

	"hopwire/internal/base/advice"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
)

// Options are the settings of one network connector, named as in activemq.xml. Start from Default,
// because several defaults are not zero.
type Options struct {
	// Name is part of the client ids and must be unique per pair of brokers. Default "NC".
	Name string
	// URIs are the addresses of one peer, tried in turn.
	URIs []string
	// Discovered means that a discovery agent found the address; it is not in the configuration.
	Discovered bool
	// Duplex makes the connection carry the reverse direction, too. Default false.
	Duplex bool
	// StaticBridge forwards only the static list and reads no advisories. Default false.
	StaticBridge bool
	// DynamicOnly forwards to durable subscribers only once one of them has connected. Default false.
	DynamicOnly bool
	// DurableDestinations, if not empty, applies DynamicOnly to all other topics.
	DurableDestinations []message.Destination
	// ForceDurable lists the included destinations, static or dynamic, whose demand is always durable.
	ForceDurable []message.Destination
	// SyncDurableSubs exchanges lists of durable subscribers with an ActiveMQ peer when a link starts
	// (Hopwire peers always synchronize), and removes the network durable subscriptions of topics that
	// are no longer included. Default false.
	SyncDurableSubs bool
	// ConduitSubscriptions merges the remote consumers of a queue into one subscription. Topic
	// consumers are always merged. Default true.
	ConduitSubscriptions bool
	// ConduitNetworkQueueSubscriptions also merges queue consumers that are themselves bridges.
	// Default false.
	ConduitNetworkQueueSubscriptions bool
	// DynamicallyIncluded limits demand to these destinations. Empty means all.
	DynamicallyIncluded []message.Destination
	// StaticallyIncluded destinations are always subscribed to; each counts as one more consumer.
	StaticallyIncluded []message.Destination
	// Excluded overrides both include lists.
	Excluded []message.Destination
	// DestinationFilter selects the advisories to read. If empty, it is derived from
	// DynamicallyIncluded.
	DestinationFilter string
	// BridgeTempDestinations creates the peer's temporary destinations locally. Default true.
	BridgeTempDestinations bool
	// UseVirtualDestSubs also reads the advisories of consumers behind the virtual destinations in
	// DynamicallyIncluded.
	UseVirtualDestSubs bool
	// DecreaseNetworkConsumerPriority ranks demand below local consumers. Default false at
	// compatibility level 5, true from 6.
	DecreaseNetworkConsumerPriority bool
	// ConsumerPriorityBase is the lowered priority at one hop. Default -5.
	ConsumerPriorityBase int8
	// ConsumerTTL is the number of brokers a subscription may cross; -1 no limit. Default 1.
	ConsumerTTL int32
	// MessageTTL is the number of brokers a message may cross; -1 no limit. Default 1.
	MessageTTL int32
	// Routed means that no TTL was configured. Between Hopwire brokers, demand and messages then
	// follow routes over any distance. It has no effect unless both TTLs are 1. Default true.
	Routed bool
	// WeighConsumers gives a conduit one round-robin share for each consumer behind it
	// (conduitWeight="consumers"). Default false.
	WeighConsumers bool
	// Unbalanced lets a bridge take all that its window allows, however busy the consumers behind it
	// are (balanceQueues="false"). Default false.
	Unbalanced bool
	// PrefetchSize is the window of each subscription, in messages. Default 1000, at least 1.
	PrefetchSize int32
	// AdvisoryPrefetchSize is the window of the advisory consumer. With the default, 0, the window is
	// PrefetchSize, but at least 1000.
	AdvisoryPrefetchSize int32
	// AdvisoryAckPercentage is the share of the advisory window that triggers an acknowledgement.
	// Default 75, 1 to 100.
	AdvisoryAckPercentage int
	// AlwaysSyncSend requests a response for non-persistent messages too. Default true.
	AlwaysSyncSend bool
	// UseCompression compresses the bodies of forwarded messages. Default false.
	UseCompression bool
	// AdjustExpiration selects when expirations are converted to the peer's clock. Default
	// AdjustLater.
	AdjustExpiration string
	// SuppressDuplicateQueueSubscriptions suppresses demand whose consumers another bridge of this
	// broker already serves. Default false.
	SuppressDuplicateQueueSubscriptions bool
	// SuppressDuplicateTopicSubscriptions is the same for topics. Default true.
	SuppressDuplicateTopicSubscriptions bool
	// AdvisoryForFailedForward publishes a ForwardFailure advisory for a message that can never
	// cross. Default false.
	AdvisoryForFailedForward bool
	// UserName and Password are the login on the peer, unless RemoteUserName is set.
	UserName, Password             string
	RemoteUserName, RemotePassword string
	// ByToken means that RemotePassword is an access token, which the connector keeps current.
	ByToken bool
	// As is the local user whose permissions limit the messages that cross; nil means all permissions.
	As *message.Principal
	// ClientIDToken separates the parts of client ids. Default "_".
	ClientIDToken string

	// InDoubtTimeout is how long messages stay in doubt without an answer from a Hopwire peer, or
	// NeverTimeout. Default network.UntilRetired.
	InDoubtTimeout time.Duration
	// ForwardAhead forwards persistent messages before they are on the local disk. Default false.
	ForwardAhead bool
	// FollowDevices is "true", "false" or "auto"; see FollowsDevices. Default "auto".
	FollowDevices string
	// InitialReconnectDelay is the wait after the first failure. Default 1 s.
	InitialReconnectDelay time.Duration
	// MaxReconnectDelay bounds the wait. Default 30 s.
	MaxReconnectDelay time.Duration
	// UseExponentialBackOff lengthens the wait at each failure. Default true.
	UseExponentialBackOff bool
	// BackOffMultiplier is the factor by which the wait grows. Default 2, at least 1.
	BackOffMultiplier float64
	// QuickRelink keeps the wait at InitialReconnectDelay while a Hopwire peer that is no hub cannot
	// be reached. Default true, unless the configuration sets a wait or the attempts.
	QuickRelink bool
	// MinConnectTime is how long a bridge must live to count as success. Default 5 s.
	MinConnectTime time.Duration
	// MaxReconnectAttempts stops the connector after this many failed rounds in a row. Default 0,
	// which means no limit.
	MaxReconnectAttempts int
}

// NeverTimeout is the InDoubtTimeout that keeps messages in doubt until the peer has answered.
const NeverTimeout = network.NoTimeout

// DefaultInDoubtTimeout is the default of Options.InDoubtTimeout.
const DefaultInDoubtTimeout = network.UntilRetired

// Default returns the defaults of a compatibility level: 5 for ActiveMQ up to 5.17, 6 for 5.18 and
// later.
func Default(compat int) Options {
	return Options{
		Name:                                "NC",
		ConduitSubscriptions:                true,
		BridgeTempDestinations:              true,
		DecreaseNetworkConsumerPriority:     compat >= 6,
		ConsumerPriorityBase:                -5,
		ConsumerTTL:                         1,
		MessageTTL:                          1,
		Routed:                              true,
		PrefetchSize:                        1000,
		AdvisoryAckPercentage:               75,
		AlwaysSyncSend:                      true,
		AdjustExpiration:                    AdjustLater,
		FollowDevices:                       followAuto,
		SuppressDuplicateTopicSubscriptions: true,
		ClientIDToken:                       "_",
		InDoubtTimeout:                      DefaultInDoubtTimeout,
		InitialReconnectDelay:               time.Second,
		MaxReconnectDelay:                   30 * time.Second,
		UseExponentialBackOff:               true,
		BackOffMultiplier:                   2,
		QuickRelink:                         true,
		MinConnectTime:                      5 * time.Second,
	}
}

// Validate returns an error for the first invalid setting, naming its attribute.
func (o *Options) Validate() error {
	bad := func(name, what string) error {
		return message.Errorf(message.Limit, "networkConnector %q: %s %s", o.Name, name, what)
	}
	switch {
	case o.Name == "":
		return advice.Add(bad("name", "is empty"), "give each network connector its own name")
	case o.PrefetchSize < 1:
		return bad("prefetchSize", "must be at least 1")
	case o.AdvisoryPrefetchSize < 0:
		return bad("advisoryPrefetchSize", "must not be negative")
	case o.AdvisoryAckPercentage < 1 || o.AdvisoryAckPercentage > 100:
		return bad("advisoryAckPercentage", "must be 1 to 100")
	case o.ConsumerTTL < -1:
		return bad("consumerTTL", "must be -1 (no limit) or more")
	case o.MessageTTL < -1:
		return bad("messageTTL", "must be -1 (no limit) or more")
	case o.InDoubtTimeout == 0 || o.InDoubtTimeout < NeverTimeout:
		return bad("inDoubtTimeout", "must be a time in milliseconds, or -1 for no timeout")
	case o.InitialReconnectDelay <= 0:
		return bad("initialReconnectDelay", "must be more than 0")
	case o.BackOffMultiplier < 1:
		return bad("backOffMultiplier", "must be at least 1")
	case o.MaxReconnectDelay < o.InitialReconnectDelay:
		return bad("maxReconnectDelay", "must not be below initialReconnectDelay")
	}
	for _, d := range o.lists() {
		if d.IsZero() || d.Name == "" {
			return bad("an included or excluded destination", "has no name")
		}
	}
	return nil
}

func (o *Options) lists() []message.Destination {
	var all []message.Destination
	all = append(all, o.DynamicallyIncluded...)
	all = append(all, o.StaticallyIncluded...)
	return append(all, o.Excluded...)
}

// Routes reports whether links to Hopwire peers use routing.
func (o *Options) Routes() bool {
	return o.Routed && o.ConsumerTTL == 1 && o.MessageTTL == 1 && !o.StaticBridge
}

// SuppressesDuplicates reports whether duplicate subscriptions are suppressed for d's kind of
// destination.
func (o *Options) SuppressesDuplicates(d message.Destination) bool {
	if d.IsTopic() {
		return o.SuppressDuplicateTopicSubscriptions
	}
	return o.SuppressDuplicateQueueSubscriptions
}

// Priority returns the priority of a network subscription whose path, including the peer, has the
// given length.
func (o *Options) Priority(hops int) int8 {
	if !o.DecreaseNetworkConsumerPriority {
		return 0
	}
	p := int(o.ConsumerPriorityBase)
	if hops > 1 {
		p -= hops + 1
	}
	return int8(max(p, -128))
}

// AdvisoryTopic returns the composite topic on which a bridge learns of demand, exactly as ActiveMQ
// builds it.
func (o *Options) AdvisoryTopic() message.Destination {
	text := o.DestinationFilter
	if text == "" {
		var parts []string
		for _, d := range o.DynamicallyIncluded {
			if !d.IsTemp() {
				parts = append(parts, network.ConsumerAdvisory+d.Kind.String()+"."+d.Name)
			}
			if !d.IsTemp() && o.UseVirtualDestSubs {
				parts = append(parts, network.VirtualAdvisory+d.Kind.String()+"."+d.Name)
			}
		}
		text = strings.Join(parts, ",")
		text = cmp.Or(text, network.ConsumerAdvisory+">")
	}
	if !strings.HasPrefix(text, network.ConsumerAdvisory) {
		text = network.ConsumerAdvisory + text
	}
	if o.BridgeTempDestinations {
		text += "," + network.TempQueueAdvisory + "," + network.TempTopicAdvisory
	}
	return message.Destination{Kind: message.Topic, Name: text}
}

// minAdvisoryPrefetch is the smallest window for advisories, unless the user sets one. A small
// prefetchSize is meant to spread messages over workers. ActiveMQ applies it to advisories too, but
// a slow link then carries only a few for each round trip, and the bridge's view of the peer's
// consumers falls behind without limit.
const minAdvisoryPrefetch = 1000

// AdvisoryPrefetch returns the window of the advisory consumer.
func (o *Options) AdvisoryPrefetch() int32 {
	if o.AdvisoryPrefetchSize > 0 {
		return o.AdvisoryPrefetchSize
	}
	return max(o.PrefetchSize, minAdvisoryPrefetch)
}

// RemoteLogin returns the credentials with which the bridge logs in on the peer.
func (o *Options) RemoteLogin() (user, password string) {
	if o.RemoteUserName != "" {
		return o.RemoteUserName, o.RemotePassword
	}
	return o.UserName, o.Password
}

// ForcesDurable reports whether all demand for a destination is durable.
func (o *Options) ForcesDurable(d message.Destination) bool {
	return d.Kind == message.Topic && !d.IsAdvisory() && policy.List(o.ForceDurable).Covers(d)
}

const followAuto = "auto"

// FollowsDevices reports whether an MQTT client id means the same device on both brokers. A
// connector that selects destinations usually joins separate sites, so by default it does not.
func (o *Options) FollowsDevices() bool {
	if o.FollowDevices != followAuto {
		return o.FollowDevices == "true"
	}
	return !o.StaticBridge &&
		len(o.DynamicallyIncluded)+len(o.StaticallyIncluded)+len(o.Excluded) == 0
}

// The values of Options.AdjustExpiration.
const (
	// AdjustLater moves expirations only for a peer whose clock is ahead. It never shortens a
	// message's life, whichever clock is wrong.
	AdjustLater = "later"
	// AdjustAlways also moves expirations for a peer whose clock is behind.
	AdjustAlways = "always"
	// AdjustNever leaves expirations unchanged, as ActiveMQ does.
	AdjustNever = "never"
)

// MaxSkewMs is the largest clock skew that is believed, 139 years. Anything larger is invalid data.
const MaxSkewMs = 1 << 42

// AdjustTimes converts the expiration of m to a clock that is ms milliseconds ahead. The timestamp
// moves too, because others compute the time to live from the difference of the two.
func (o *Options) AdjustTimes(m *message.Message, ms int64) {
	if ms == 0 || m.Expiration <= 0 || m.Expiration > math.MaxInt64-MaxSkewMs ||
		o.AdjustExpiration == AdjustNever || ms < 0 && o.AdjustExpiration != AdjustAlways {
		return
	}
	m.Expiration = max(1, m.Expiration+ms)
	if m.Timestamp > 0 {
		m.Timestamp = max(1, m.Timestamp+ms)
	}
}

// FollowsDevicesAuto reports whether followDevices is "auto" and the connector includes everything
// that it does not exclude; see network.LinkTerms.FollowsAuto.
func (o *Options) FollowsDevicesAuto() bool {
	return o.FollowDevices == followAuto && !o.StaticBridge &&
		len(o.DynamicallyIncluded)+len(o.StaticallyIncluded) == 0
}
