package options

import (
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/java/properties"
)

// Set assigns an attribute by its name in activemq.xml, and reports whether the name is known.
// Times are in milliseconds. networkTTL sets both TTLs, so a later messageTTL or consumerTTL
// overrides it.
func (o *Options) Set(name, value string) (known bool, err error) {
	if name == "networkTTL" || name == "consumerTTL" || name == "messageTTL" {
		o.Routed = false
	}
	if strings.Contains(name, "Reconnect") || name == "useExponentialBackOff" {
		o.QuickRelink = false
	}
	if p := o.field(name); p != nil {
		if strings.HasSuffix(name, "IncludedDestinations") {
			o.ForceDurable = append(o.ForceDurable, forcedIn(value)...)
		}
		return true, assign(name, value, p)
	}
	switch name {
	case "networkTTL":
		if err = assign(name, value, &o.MessageTTL); err == nil {
			o.ConsumerTTL = o.MessageTTL
		}
		return true, err
	case "conduitWeight":
		if value != "one" && value != "consumers" {
			return true, message.Errorf(message.Protocol, `%s=%q: the value must be "one" or`+
				` "consumers"`, name, value)
		}
		o.WeighConsumers = value == "consumers"
		return true, nil
	case "balanceQueues":
		balance := true
		err = assign(name, value, &balance)
		o.Unbalanced = !balance
		return true, err
	case "inDoubtTimeout":
		if v := strings.TrimSpace(value); v == "never" || v == "-1" {
			o.InDoubtTimeout = NeverTimeout
			return true, nil
		}
		return true, assign(name, value, &o.InDoubtTimeout)
	}
	return false, nil
}

// field returns a pointer to the field of a simple attribute, or nil.
func (o *Options) field(name string) any {
	switch name {
	case "name":
		return &o.Name
	case "duplex":
		return &o.Duplex
	case "staticBridge":
		return &o.StaticBridge
	case "dynamicOnly":
		return &o.DynamicOnly
	case "syncDurableSubs":
		return &o.SyncDurableSubs
	case "conduitSubscriptions":
		return &o.ConduitSubscriptions
	case "conduitNetworkQueueSubscriptions":
		return &o.ConduitNetworkQueueSubscriptions
	case "dynamicallyIncludedDestinations":
		return &o.DynamicallyIncluded
	case "staticallyIncludedDestinations":
		return &o.StaticallyIncluded
	case "excludedDestinations":
		return &o.Excluded
	case "destinationFilter":
		return &o.DestinationFilter
	case "useVirtualDestSubs":
		return &o.UseVirtualDestSubs
	case "bridgeTempDestinations":
		return &o.BridgeTempDestinations
	case "decreaseNetworkConsumerPriority":
		return &o.DecreaseNetworkConsumerPriority
	case "consumerPriorityBase":
		return &o.ConsumerPriorityBase
	case "consumerTTL":
		return &o.ConsumerTTL
	case "messageTTL":
		return &o.MessageTTL
	case "prefetchSize":
		return &o.PrefetchSize
	case "advisoryPrefetchSize":
		return &o.AdvisoryPrefetchSize
	case "advisoryAckPercentage":
		return &o.AdvisoryAckPercentage
	case "useCompression":
		return &o.UseCompression
	case "alwaysSyncSend":
		return &o.AlwaysSyncSend
	case "suppressDuplicateQueueSubscriptions":
		return &o.SuppressDuplicateQueueSubscriptions
	case "suppressDuplicateTopicSubscriptions":
		return &o.SuppressDuplicateTopicSubscriptions
	case "advisoryForFailedForward":
		return &o.AdvisoryForFailedForward
	case "clientIdToken":
		return &o.ClientIDToken
	}
	return o.ownField(name)
}

// ownField is field for the attributes that are not sent to the peer or that only Hopwire has.
func (o *Options) ownField(name string) any {
	switch name {
	case "adjustExpiration":
		return &o.AdjustExpiration
	case "durableDestinations":
		return &o.DurableDestinations
	case "userName":
		return &o.UserName
	case "password":
		return &o.Password
	case "remoteUserName":
		return &o.RemoteUserName
	case "remotePassword":
		return &o.RemotePassword
	case "followDevices":
		return &o.FollowDevices
	case "forwardAhead":
		return &o.ForwardAhead
	case "initialReconnectDelay":
		return &o.InitialReconnectDelay
	case "maxReconnectDelay":
		return &o.MaxReconnectDelay
	case "useExponentialBackOff":
		return &o.UseExponentialBackOff
	case "maxReconnectAttempts":
		return &o.MaxReconnectAttempts
	case "minConnectTime":
		return &o.MinConnectTime
	}
	return nil
}

func assign(name, value string, p any) error {
	value = strings.TrimSpace(value)
	var err error
	var n int64
	switch p := p.(type) {
	case *string:
		*p = value
	case *bool:
		*p, err = strconv.ParseBool(strings.ToLower(value))
	case *int8:
		n, err = strconv.ParseInt(value, 10, 8)
		*p = int8(n)
	case *int32:
		n, err = strconv.ParseInt(value, 10, 32)
		*p = int32(n)
	case *int:
		n, err = strconv.ParseInt(value, 10, 32)
		*p = int(n)
	case *time.Duration:
		n, err = strconv.ParseInt(value, 10, 40)
		*p = time.Duration(n) * time.Millisecond
	case *[]message.Destination:
		*p = parseList(value)
	}
	if err != nil {
		return message.Errorf(message.Protocol, "%s=%q: %w", name, value, err)
	}
	return nil
}

// parseList reads "[queue://A, topic://B?option]", with or without the brackets.
func parseList(text string) []message.Destination {
	text = strings.TrimSuffix(strings.TrimPrefix(strings.TrimSpace(text), "["), "]")
	var out []message.Destination
	for part := range strings.SplitSeq(text, ",") {
		if d, _ := message.ParseDestination(part, message.Queue); d.Name != "" {
			out = append(out, d)
		}
	}
	return out
}

// forceDurableOption on an included topic makes its demand durable.
const forceDurableOption = "forceDurable=true"

// forcedIn returns the destinations of a list that have forceDurableOption.
func forcedIn(list string) (out []message.Destination) {
	for part := range strings.SplitSeq(list, ",") {
		if _, options, _ := strings.Cut(part, "?"); strings.Contains(options, forceDurableOption) {
			out = append(out, parseList(part)...)
		}
	}
	return out
}

func (o *Options) listText(list []message.Destination) string {
	var parts []string
	for _, d := range list {
		text := d.String()
		if slices.Contains(o.ForceDurable, d) {
			text += "?" + forceDurableOption
		}
		parts = append(parts, text)
	}
	return "[" + strings.Join(parts, ", ") + "]"
}

// sentAttributes are the attributes that the initiator of a bridge sends to its peer, as ActiveMQ
// does. Credentials are left to LoginProperties, and networkTTL is sent as its two TTLs. Attributes
// that have a fixed value in Hopwire are omitted, because that is the peer's default.
var sentAttributes = []string{"name", "duplex", "staticBridge", "dynamicOnly",
	"conduitSubscriptions",
	"conduitNetworkQueueSubscriptions", "dynamicallyIncludedDestinations",
	"staticallyIncludedDestinations", "excludedDestinations", "destinationFilter",
	"bridgeTempDestinations", "decreaseNetworkConsumerPriority", "consumerPriorityBase",
	"consumerTTL", "messageTTL", "prefetchSize", "advisoryPrefetchSize",
	"advisoryAckPercentage", "alwaysSyncSend", "useCompression", "adjustExpiration",
	"useVirtualDestSubs",
	"suppressDuplicateQueueSubscriptions", "suppressDuplicateTopicSubscriptions",
	"advisoryForFailedForward", "clientIdToken", "forwardAhead", "syncDurableSubs"}

// routedProperty informs a Hopwire peer that the TTLs are meant only for brokers without routing.
const routedProperty = "hopwireRouted"

// Properties returns the text of BrokerInfo.networkProperties, in Java properties format.
func (o *Options) Properties(self message.BrokerInfo) string {
	values := make(map[string]string, len(sentAttributes))
	values["brokerName"], values["brokerURL"] = self.Name, self.URL
	for _, name := range sentAttributes {
		values[name] = o.valueText(o.field(name))
	}
	for _, name := range []string{"dynamicallyIncludedDestinations",
		"staticallyIncludedDestinations", "excludedDestinations"} {
		if values[name] == "[]" {
			delete(values, name)
		}
	}
	topic := o.AdvisoryTopic().Name
	values["destinationFilter"], _, _ = strings.Cut(topic, ","+network.TempQueueAdvisory)
	// ActiveMQ and Hopwire 0.10 read 0 as prefetchSize, for their half of a duplex bridge.
	if window := o.AdvisoryPrefetch(); window != o.PrefetchSize {
		values["advisoryPrefetchSize"] = strconv.Itoa(int(window))
	}
	switch o.InDoubtTimeout {
	case DefaultInDoubtTimeout: // the peer applies its own default
	case NeverTimeout:
		values["inDoubtTimeout"] = "never"
	default:
		values["inDoubtTimeout"] = strconv.FormatInt(o.InDoubtTimeout.Milliseconds(), 10)
	}
	if o.Routed {
		values[routedProperty] = "true"
	}
	if o.FollowDevices != followAuto {
		values["followDevices"] = o.FollowDevices
	}
	if o.Unbalanced {
		values["balanceQueues"] = "false"
	}
	if o.WeighConsumers {
		values["conduitWeight"] = "consumers"
	}
	return properties.Encode(values)
}

// LoginProperties returns the credentials as further lines of Properties, or "". An ActiveMQ peer
// needs them for a duplex bridge, whose accepting half logs in to its own broker with them.
func (o *Options) LoginProperties() string {
	user, password := o.RemoteLogin()
	if user == "" {
		return ""
	}
	return properties.Encode(map[string]string{"userName": user, "password": password})
}

// WithoutPasswords removes the passwords that an ActiveMQ peer has put into its properties.
func WithoutPasswords(text string) string {
	values := properties.Decode(text)
	before := len(values)
	delete(values, "password")
	delete(values, "remotePassword")
	if len(values) == before {
		return text
	}
	return properties.Encode(values)
}

func (o *Options) valueText(p any) string {
	switch p := p.(type) {
	case *string:
		return *p
	case *bool:
		return strconv.FormatBool(*p)
	case *int8:
		return strconv.Itoa(int(*p))
	case *int32:
		return strconv.Itoa(int(*p))
	case *int:
		return strconv.Itoa(*p)
	case *[]message.Destination:
		return o.listText(*p)
	}
	return ""
}

// FromProperties parses the settings sent by the initiator of a duplex bridge. Unknown names and
// invalid values leave the defaults in place.
func FromProperties(text string) Options {
	o := Default(5)
	values := properties.Decode(text)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		before := o
		if _, err := o.Set(name, values[name]); err != nil {
			o = before
		}
	}
	o.Routed = values[routedProperty] == "true"
	// An ActiveMQ initiator treats the acceptor's ConnectionInfo as a login to its own broker, so it
	// must get back the user that it is known as there.
	o.UserName, o.Password = values["userName"], values["password"]
	o.RemoteUserName, o.RemotePassword = "", ""
	return o
}
