package network

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"hopwire/internal/domain/message"
)

// The advisory topics that bridges act on; the first two are prefixes.
const (
	ConsumerAdvisory  = message.AdvisoryPrefix + "Consumer."
	VirtualAdvisory   = message.AdvisoryPrefix + "VirtualDestination.Consumer."
	TempQueueAdvisory = message.AdvisoryPrefix + "TempQueue"
	TempTopicAdvisory = message.AdvisoryPrefix + "TempTopic"
)

// HubLinks is the number of links above which a broker counts as a hub, and skips work that is too
// costly with so many peers; see docs/reference/resource-use.md.
const HubLinks = 16

// IsDemandAdvisory reports whether an advisory topic is about consumers.
func IsDemandAdvisory(topic message.Destination) bool {
	return strings.HasPrefix(topic.Name, ConsumerAdvisory) ||
		strings.HasPrefix(topic.Name, VirtualAdvisory)
}

// IsBridgeAdvisory reports whether bridges act on a topic's advisories themselves. Such advisories
// describe one broker only and are never forwarded.
func IsBridgeAdvisory(topic message.Destination) bool {
	return IsDemandAdvisory(topic) ||
		topic.Name == TempQueueAdvisory || topic.Name == TempTopicAdvisory
}

// Properties of a consumer advisory that carry RemoteDemand, in addition to SelectorsProperty.
const (
	consumersProperty  = "hopwireConsumers"
	routedProperty     = "hopwireRouted"
	ownVirtualProperty = "hopwireRuled"
	groupsProperty     = "hopwireGroups"
	sinceProperty      = "hopwireExclusiveSince"
	prefetchProperty   = "hopwirePrefetch"
)

// RetainedOnlyProperty in a consumer advisory carries ConsumerInfo.RetainedOnly to Hopwire peers.
const RetainedOnlyProperty = "hopwireRetainedOnly"

// InactiveProperty marks the advisory of a destination that gcInactiveDestinations has removed.
const InactiveProperty = "hopwireInactive"

const closedProperty = "hopwireClosed"

// ClosedProperty says in the advisory of a consumer that the consumer has already closed.
func ClosedProperty() message.Property {
	return message.Property{Name: closedProperty, Value: true}
}

// HasClosed reports whether an advisory has the ClosedProperty.
func HasClosed(advisory *message.Message) bool {
	value, _ := advisory.Property(closedProperty)
	return value == true
}

const ageProperty = "hopwireAge"

// AgeProperty says in the advisory of a route that the sender has had the route for some time.
func AgeProperty(age time.Duration) message.Property {
	return message.Property{Name: ageProperty, Value: age.Milliseconds()}
}

// AgeOf returns the value of an advisory's AgeProperty, up to a minute, or 0.
func AgeOf(advisory *message.Message) time.Duration {
	value, _ := advisory.Property(ageProperty)
	millis, _ := value.(int64)
	return time.Duration(min(max(millis, 0), time.Minute.Milliseconds())) * time.Millisecond
}

// MaxConsumers caps the number of consumers that one subscription may claim to represent.
const MaxConsumers = 10_000

// maxSince caps RemoteDemand.Since, so that a broker can always increment it.
const maxSince = 1 << 62

// RemoteDemand describes the consumers behind a subscription. Hopwire peers receive it with the
// subscription's advisory. The zero value is one consumer without a selector, which is how an
// advisory from ActiveMQ is read.
type RemoteDemand struct {
	Selectors Selectors
	// Others is the number of consumers besides the first.
	Others int
	// Routed means that the subscription is a route: it leads to the consumers on the first broker of
	// its broker path, and takes messages for them from any distance.
	Routed bool
	// OwnVirtual means that the consumers' broker copies messages to them through its own virtual
	// destinations, so other brokers need not make those copies.
	OwnVirtual bool
	// Groups holds the buckets in which the consumers own message groups (networkGroupLease).
	Groups Buckets
	// Since orders the exclusive consumers of a network: lower is older. It is 0 for other consumers.
	Since int64
	// Prefetch is the sum of the prefetch sizes of a queue's consumers, if they are all on one broker
	// and every link to that broker supports load balancing. Otherwise it is 0. For a client's
	// consumer it is set only if the actual prefetch differs from the one in the ConsumerInfo.
	Prefetch int
	// Paths lead to the consumers if Routed is false. A network durable stores them in its metadata.
	Paths Paths
	// Creator is the user who has created the consumers' temporary destination. Properties leaves it
	// out, because only Hopwire peers may learn it.
	Creator User
}

// Properties returns the advisory properties that encode the value.
func (d RemoteDemand) Properties() []message.Property {
	props := d.Selectors.Properties()
	if d.Others > 0 {
		props = append(props, message.Property{Name: consumersProperty, Value: int32(d.Others + 1)})
	}
	if d.Routed {
		props = append(props, message.Property{Name: routedProperty, Value: true})
	}
	if d.OwnVirtual {
		props = append(props, message.Property{Name: ownVirtualProperty, Value: true})
	}
	if d.Groups != (Buckets{}) {
		props = append(props, message.Property{Name: groupsProperty, Value: d.Groups[:]})
	}
	if d.Since != 0 {
		props = append(props, message.Property{Name: sinceProperty, Value: d.Since})
	}
	if d.Prefetch > 0 {
		props = append(props, message.Property{Name: prefetchProperty,
			Value: int32(min(d.Prefetch, MaxRoom))})
	}
	if d.Paths != "" {
		props = append(props, d.Paths.property())
	}
	return props
}

// RemoteDemandOf decodes the properties of an advisory. Invalid values count as absent.
func RemoteDemandOf(advisory *message.Message) RemoteDemand {
	var groups Buckets
	copy(groups[:], property[[]byte](advisory, groupsProperty))
	since := property[int64](advisory, sinceProperty)
	if since < 0 || since > maxSince {
		since = 0
	}
	return RemoteDemand{
		Since:      since,
		Prefetch:   min(max(0, int(property[int32](advisory, prefetchProperty))), MaxRoom),
		Groups:     groups,
		Selectors:  Selectors(property[string](advisory, SelectorsProperty)),
		Others:     min(max(1, int(property[int32](advisory, consumersProperty))), MaxConsumers) - 1,
		OwnVirtual: property[bool](advisory, ownVirtualProperty),
		Routed:     property[bool](advisory, routedProperty),
		Paths:      Paths(property[[]byte](advisory, pathsProperty)),
		Creator:    CreatorOf(advisory),
	}
}

func property[T any](m *message.Message, name string) T {
	v, _ := m.Property(name)
	t, _ := v.(T)
	return t
}

// SelectorsProperty is the property of a consumer advisory that carries the Selectors behind a
// network subscription to a Hopwire peer. ActiveMQ ignores it.
const SelectorsProperty = "hopwireSelectors"

// Limits of Selectors. A subscription that exceeds them advertises no selectors, and so accepts
// every message.
const (
	MaxSelectors      = 1000
	maxSelectorsBytes = 64 << 10
)

// Selectors is a set of JMS selectors as text, one quoted selector per line. A message is wanted if
// any of them matches. The empty text means that every message is wanted.
type Selectors string

// JoinSelectors encodes selectors given in any order. It returns "" if they exceed the limits.
func JoinSelectors(texts []string) Selectors {
	texts = slices.Compact(slices.Sorted(slices.Values(texts)))
	if len(texts) > MaxSelectors {
		return ""
	}
	var b strings.Builder
	for i, t := range texts {
		if i > 0 {
			b.WriteByte('\n')
		}
		b.WriteString(strconv.QuoteToASCII(t))
		if b.Len() > maxSelectorsBytes {
			return ""
		}
	}
	return Selectors(b.String())
}

// Properties returns the advisory properties that encode the set.
func (s Selectors) Properties() []message.Property {
	if s == "" {
		return nil
	}
	return []message.Property{{Name: SelectorsProperty, Value: string(s)}}
}

// Split returns the selectors of the set, or nil for the empty text. Errors have kind
// message.Protocol.
func (s Selectors) Split() ([]string, error) {
	if s == "" {
		return nil, nil
	}
	if len(s) > maxSelectorsBytes || strings.Count(string(s), "\n") >= MaxSelectors {
		return nil, message.Errorf(message.Protocol, "%s has %d bytes in %d lines; the limits are %d"+
			" bytes and %d lines", SelectorsProperty, len(s), strings.Count(string(s), "\n")+1,
			maxSelectorsBytes, MaxSelectors)
	}
	var out []string
	for line := range strings.SplitSeq(string(s), "\n") {
		t, err := strconv.Unquote(line)
		if err != nil {
			return nil, message.Errorf(message.Protocol, "%s: invalid line %.40q", SelectorsProperty, line)
		}
		out = append(out, t)
	}
	return out, nil
}
