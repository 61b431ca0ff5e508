package policyview

import (
	"fmt"
	"strconv"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/config/schema"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage/operate"
)

// Settings returns the settings of an entry that matter to a kind of destination.
func Settings(e *policy.Entry, d message.Destination) (all []operate.PolicySetting) {
	defaults := policy.Unconfigured()
	if e.Configured {
		defaults = policy.NewEntry()
	}
	own, usual := valuesOf(e, d), valuesOf(defaults, d)
	for i, v := range own {
		all = append(all, operate.PolicySetting{Name: v.name, Value: v.text,
			IsDefault: v.text == usual[i].text, Meaning: meaningOf(v.name)})
	}
	return all
}

func meaningOf(name string) string {
	entry := schema.ElementNamed("policyEntry")
	if a := entry.Attribute(name); a != nil {
		return a.Doc
	}
	return entry.Property(name).Doc
}

// value is an attribute or a property of policyEntry.
type value struct{ name, text string }

func flag(name string, on bool) value { return value{name, strconv.FormatBool(on)} }

func number(name string, n int) value { return value{name, strconv.Itoa(n)} }

func percent(name string, n int) value { return value{name, fmt.Sprintf("%d%%", n)} }

func duration(name string, d time.Duration) value { return value{name, d.String()} }

func limit(name string, bytes int64) value {
	return value{name, plural.Bytes(bytes)}.or(bytes == 0, "none of its own")
}

// or replaces the text of a value that has a special meaning.
func (v value) or(isSpecial bool, text string) value {
	if isSpecial {
		v.text = text
	}
	return v
}

// valuesOf returns the same names for all entries, in the same order.
func valuesOf(e *policy.Entry, d message.Destination) []value {
	const inherited = "as in systemUsage"
	m := &e.Memory
	all := []value{
		flag("producerFlowControl", m.ProducerFlowControl),
		limit("memoryLimit", m.LimitBytes),
		limit("storeLimit", m.StoreLimitBytes),
		flag("sendFailIfNoSpace", m.SendFailIfNoSpace != nil && *m.SendFailIfNoSpace).
			or(m.SendFailIfNoSpace == nil, inherited),
		duration("sendFailIfNoSpaceAfterTimeout", m.SendFailIfNoSpaceAfter).
			or(m.SendFailIfNoSpaceAfter < 0, inherited),
		percent("cursorMemoryHighWaterMark", m.CursorHighWaterPercent),
		percent("storeUsageHighWaterMark", m.StoreHighWaterPercent),
		{"deadLetterStrategy", deadLetters(&e.DeadLetter, d)},
		number("maxDeliveryAttempts", e.MaxDeliveryAttempts).or(e.MaxDeliveryAttempts == 0, "no limit"),
		duration("expireMessagesPeriod", e.Expiry.Period).or(e.Expiry.Period == 0, "off"),
		flag("prioritizedMessages", e.Dispatch.Prioritized),
		duration("backlogWarningAge", e.BacklogWarningAge).or(e.BacklogWarningAge == 0, "automatic"),
	}
	if d.IsQueue() {
		all = append(all, queueValues(e)...)
	} else {
		all = append(all, topicValues(e)...)
	}
	return append(all, otherValues(e)...)
}

func queueValues(e *policy.Entry) []value {
	return []value{
		number("queuePrefetch", e.Prefetch.Queue),
		number("queueBrowserPrefetch", e.Prefetch.QueueBrowser),
		number("maxBrowsePageSize", e.MaxBrowsePageSize).or(e.MaxBrowsePageSize == 0, "no limit"),
		flag("strictOrderDispatch", e.Dispatch.StrictOrder),
		flag("useConsumerPriority", e.Dispatch.UseConsumerPriority),
		flag("allConsumersExclusiveByDefault", e.Dispatch.AllConsumersExclusive),
		duration("timeBeforeDispatchStarts", e.Dispatch.TimeBeforeStart),
		number("consumersBeforeDispatchStarts", e.Dispatch.ConsumersBeforeStart),
		flag("preferLocalConsumers", e.PreferLocalConsumers),
		{"messageGroupMapFactory", groupMap(e.Groups)},
		duration("networkGroupLease", e.NetworkGroupLease).
			or(e.NetworkGroupLease == 0, "not set").or(e.NetworkGroupLease == policy.NoGroupLease, "off"),
		flag("networkGroupOrder", !e.IgnoresGroupOrder),
		duration("networkGroupStopWait", e.NetworkGroupStopWait),
		duration("networkPullWait", e.PullWait()).or(e.PullWait() == 0, "off"),
		{"pendingQueuePolicy", cursors[e.Cursors.Queue]},
		flag("sendDuplicateFromStoreToDLQ", e.SendDuplicateFromStoreToDLQ),
	}
}

func topicValues(e *policy.Entry) []value {
	return []value{
		number("topicPrefetch", e.Prefetch.Topic),
		number("durableTopicPrefetch", e.Prefetch.DurableTopic),
		{"pendingMessageLimitStrategy", pendingLimit(e.PendingLimit)},
		{"messageEvictionStrategy", eviction(e.Eviction)},
		{"subscriptionRecoveryPolicy", recovery(&e.Recovery)},
		flag("alwaysRetroactive", e.AlwaysRetroactive),
		{"dispatchPolicy", dispatch(e.DispatchPolicy)},
		{"pendingSubscriberPolicy", cursors[e.Cursors.Subscriber]},
		{"pendingDurableSubscriberPolicy", cursors[e.Cursors.Durable]},
	}
}

func otherValues(e *policy.Entry) []value {
	a := &e.Advisory
	return []value{
		flag("usePrefetchExtension", e.Prefetch.Extension),
		{"slowConsumerStrategy", slowConsumers(&e.SlowConsumer)},
		{"networkBridgeFilterFactory", bridgeFilter(e.Bridge)},
		{"messageInterceptorStrategy", headerRules(e.Headers)},
		duration("duplicateWindow", e.DuplicateWindow).or(e.DuplicateWindow == 0, "off"),
		{"duplicateIdProperty", e.DuplicateIDProperty},
		flag("sendReusedIdToDLQ", e.ReusedIDs != policy.DropReusedIDs).
			or(e.ReusedIDs == policy.KeepSomeReusedIDs, "while the dead letter queue has spare space"),
		flag("deliverCopiedIds", !e.ChecksCopiedIDs),
		duration("keepConsumed", e.KeepConsumed).or(e.KeepConsumed == 0, "off"),
		limit("keepConsumedLimit", e.KeepConsumedLimitBytes),
		flag("enableAudit", e.EnableAudit),
		number("maxProducersToAudit", e.MaxProducersToAudit),
		number("maxQueueAuditDepth", e.MaxQueueAuditDepth),
		flag("persistJMSRedelivered", !e.ForgetsDeliveries),
		number("maxDestinations", e.MaxDestinations).or(e.MaxDestinations < 0, "no limit"),
		flag("allowTempDestinationStealing", e.AllowTempDestinationStealing),
		flag("gcInactiveDestinations", e.GC.Inactive),
		duration("inactiveTimeoutBeforeGC", e.GC.After),
		flag("gcWithNetworkConsumers", e.GC.WithNetworkConsumers),
		flag("gcWithOnlyWildcardConsumers", e.GC.WithWildcardConsumers),
		flag("advisoryForConsumed", a.Consumed),
		flag("advisoryForDelivery", a.Delivery),
		flag("advisoryForDispatched", a.Dispatched),
		flag("advisoryForDiscardingMessages", a.Discarding),
		flag("advisoryForSlowConsumers", a.SlowConsumers),
		flag("advisoryForFastProducers", a.FastProducers),
		flag("advisoryWhenFull", a.WhenFull),
		flag("sendAdvisoryIfNoConsumers", a.NoConsumers),
		flag("includeBodyForAdvisory", a.IncludeBody),
	}
}
