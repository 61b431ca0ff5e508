package policy

import (
	"cmp"
	"reflect"
	"time"

	"hopwire/internal/domain/message"
)

// Effect says when the change of a setting applies in a running broker.
type Effect uint8

// The effects.
const (
	AtOnce Effect = iota
	// NewConsumers is for settings that a consumer or a bridge takes when it subscribes.
	NewConsumers
	// NewDestinations is for settings that shape what a destination stores or remembers. An existing
	// destination gets them at the next start.
	NewDestinations
	// AfterRestart is for settings that decide which routes peers have been given, also for
	// destinations that this broker does not have.
	AfterRestart
)

// Setting is an attribute or a property of policyEntry whose changes do not apply at once.
type Setting struct {
	Name   string
	Effect Effect

	differs func(a, b *Entry) bool
	assign  func(to, from *Entry)
}

func setting[T any](name string, effect Effect, field func(*Entry) *T) Setting {
	return Setting{name, effect,
		func(a, b *Entry) bool { return !reflect.DeepEqual(field(a), field(b)) },
		func(to, from *Entry) { *field(to) = *field(from) }}
}

// delayed has the settings that do not apply at once. The others are read when they are needed, or
// are updated by broker.Broker.ChangePolicies.
var delayed = []Setting{
	setting("queuePrefetch", NewConsumers, func(e *Entry) *int { return &e.Prefetch.Queue }),
	setting("queueBrowserPrefetch", NewConsumers,
		func(e *Entry) *int { return &e.Prefetch.QueueBrowser }),
	setting("topicPrefetch", NewConsumers, func(e *Entry) *int { return &e.Prefetch.Topic }),
	setting("durableTopicPrefetch", NewConsumers,
		func(e *Entry) *int { return &e.Prefetch.DurableTopic }),
	setting("usePrefetchExtension", NewConsumers,
		func(e *Entry) *bool { return &e.Prefetch.Extension }),
	setting("useConsumerPriority", NewConsumers,
		func(e *Entry) *bool { return &e.Dispatch.UseConsumerPriority }),
	setting("preferLocalConsumers", NewConsumers,
		func(e *Entry) *bool { return &e.PreferLocalConsumers }),
	setting("maxBrowsePageSize", NewConsumers, func(e *Entry) *int { return &e.MaxBrowsePageSize }),
	setting("alwaysRetroactive", NewConsumers, func(e *Entry) *bool { return &e.AlwaysRetroactive }),
	setting("allowTempDestinationStealing", NewConsumers,
		func(e *Entry) *bool { return &e.AllowTempDestinationStealing }),
	setting("pendingMessageLimitStrategy", NewConsumers,
		func(e *Entry) *PendingLimit { return &e.PendingLimit }),
	setting("messageEvictionStrategy", NewConsumers, func(e *Entry) *Eviction { return &e.Eviction }),

	setting("prioritizedMessages", NewDestinations,
		func(e *Entry) *bool { return &e.Dispatch.Prioritized }),
	setting("allConsumersExclusiveByDefault", NewDestinations,
		func(e *Entry) *bool { return &e.Dispatch.AllConsumersExclusive }),
	setting("messageGroupMapFactory", NewDestinations, func(e *Entry) *Groups { return &e.Groups }),
	setting("maxProducersToAudit", NewDestinations,
		func(e *Entry) *int { return &e.MaxProducersToAudit }),
	setting("maxQueueAuditDepth", NewDestinations,
		func(e *Entry) *int { return &e.MaxQueueAuditDepth }),
	setting("persistJMSRedelivered", NewDestinations,
		func(e *Entry) *bool { return &e.ForgetsDeliveries }),
	setting("subscriptionRecoveryPolicy", NewDestinations,
		func(e *Entry) *Recovery { return &e.Recovery }),
	setting("pendingQueuePolicy", NewDestinations,
		func(e *Entry) *CursorKind { return &e.Cursors.Queue }),
	setting("pendingDurableSubscriberPolicy", NewDestinations,
		func(e *Entry) *CursorKind { return &e.Cursors.Durable }),
	setting("pendingSubscriberPolicy", NewDestinations,
		func(e *Entry) *CursorKind { return &e.Cursors.Subscriber }),

	setting("networkGroupLease", AfterRestart,
		func(e *Entry) *time.Duration { return &e.NetworkGroupLease }),
	setting("dispatchPolicy", AfterRestart,
		func(e *Entry) *DispatchPolicy { return &e.DispatchPolicy }),
}

// Delayed returns the settings with that effect in which two entries differ, by name.
func Delayed(effect Effect, a, b *Entry) (names []string) {
	for _, s := range delayed {
		if s.Effect == effect && s.differs(a, b) {
			names = append(names, s.Name)
		}
	}
	return names
}

// Keeping returns e with the values that old has for the settings with that effect. It makes a copy
// only if they differ.
func (e *Entry) Keeping(effect Effect, old *Entry) *Entry {
	out := e
	for _, s := range delayed {
		if s.Effect != effect || !s.differs(e, old) {
			continue
		}
		if out == e {
			out = new(*e)
			out.written = e.Written()
		}
		s.assign(out, old)
	}
	return out
}

// Written returns the entry of the Map from which Keeping has made e, or else e. Compare these to
// tell whether two destinations have the same policyEntry.
func (e *Entry) Written() *Entry {
	return cmp.Or(e.written, e)
}

// Replacing returns the map that takes the place of running. Its Find keeps the settings that
// change only AfterRestart.
func (m *Map) Replacing(running *Map) *Map {
	next := &Map{Entries: m.Entries, Default: m.Default, atStart: cmp.Or(running.atStart, running)}
	return next.Indexed()
}

// Probes returns names that stand for the destinations of the map's entries: their patterns, and a
// queue and a topic that only the widest entries match.
func (m *Map) Probes() []message.Destination {
	names := []message.Destination{{Kind: message.Queue, Name: ">"}, {Kind: message.Topic, Name: ">"}}
	for _, e := range m.Entries {
		names = append(names, e.Destination.Split()...)
	}
	return names
}
