package network

import "hopwire/internal/message"

// Properties of a consumer advisory that tell of Behind, beside SelectorsProperty.
const (
	consumersProperty = "hopwireConsumers"
	routedProperty    = "hopwireRouted"
	ruledProperty     = "hopwireRuled"
	groupsProperty    = "hopwireGroups"
	sinceProperty     = "hopwireExclusiveSince"
)

// MaxConsumers is the most consumers that one subscription is believed to stand for.
const MaxConsumers = 10_000

// maxSince bounds Behind.Since, so that a broker can always count on from it.
const maxSince = 1 << 62

// Behind is what stands behind a subscription, as Hopwire peers are told with its advisory. The
// zero value is one consumer that takes anything, and is what all other brokers tell.
type Behind struct {
	Selectors Selectors
	// Others is the number of consumers beside the first.
	Others int
	// Routed says that the subscription is its broker's route to the consumers of one broker, the
	// first of its path, and takes messages for them from any distance.
	Routed bool
	// Ruled says that the consumers' broker has virtual destinations of its own that feed them: those
	// of other brokers need not.
	Ruled bool
	// Groups are the buckets in which the consumers own message groups (networkGroupLease).
	Groups Buckets
	// Since orders the exclusive consumers of a network: lower is older. It is 0 for others.
	Since int64
}

// Properties are what an advisory tells of it.
func (b Behind) Properties() []message.Property {
	props := b.Selectors.Properties()
	if b.Others > 0 {
		props = append(props, message.Property{Name: consumersProperty, Value: int32(b.Others + 1)})
	}
	if b.Routed {
		props = append(props, message.Property{Name: routedProperty, Value: true})
	}
	if b.Ruled {
		props = append(props, message.Property{Name: ruledProperty, Value: true})
	}
	if b.Groups != (Buckets{}) {
		props = append(props, message.Property{Name: groupsProperty, Value: b.Groups[:]})
	}
	if b.Since != 0 {
		props = append(props, message.Property{Name: sinceProperty, Value: b.Since})
	}
	return props
}

// BehindOf reads an advisory. What makes no sense counts as not told.
func BehindOf(advisory *message.Message) Behind {
	var groups Buckets
	copy(groups[:], property[[]byte](advisory, groupsProperty))
	since := property[int64](advisory, sinceProperty)
	if since < 0 || since > maxSince {
		since = 0
	}
	return Behind{
		Since:     since,
		Groups:    groups,
		Selectors: Selectors(property[string](advisory, SelectorsProperty)),
		Others:    min(max(1, int(property[int32](advisory, consumersProperty))), MaxConsumers) - 1,
		Ruled:     property[bool](advisory, ruledProperty),
		Routed:    property[bool](advisory, routedProperty),
	}
}

func property[T any](m *message.Message, name string) T {
	v, _ := m.Property(name)
	t, _ := v.(T)
	return t
}
