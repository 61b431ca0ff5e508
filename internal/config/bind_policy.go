package config

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/config/schema"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/netio/address"
)

// policyMap binds <policyMap>; nil is no map.
func (b *builder) policyMap(n *bean) policy.Map {
	var m policy.Map
	if n == nil {
		return m
	}
	seen := make(map[message.Destination]*bean)
	var beans []*bean // of m.Entries
	for _, property := range []string{"policyEntries", "entries"} {
		for _, e := range n.many(property) {
			entry := b.policyEntry(e)
			entry.Destination = b.subject(e)
			b.warnCannotSpill(e, entry)
			b.reportVMCursor(e, entry)
			for _, d := range entry.Destination.Split() {
				if first := seen[d]; first != nil && d.Name != "" {
					b.Risk(e.pos, "%s already has a <policyEntry> in line %d", d, first.pos.Line).
						So("this one has no effect for it").Fix("merge the two")
				} else {
					seen[d] = e
				}
			}
			m.Entries = append(m.Entries, entry)
			beans = append(beans, e)
		}
	}
	if d := n.one("defaultEntry"); d != nil {
		m.Default = b.policyEntry(d)
		b.warnCannotSpill(d, m.Default)
		b.reportVMCursor(d, m.Default)
	}
	b.warnUnusedWindows(&m, beans)
	b.warnLostLimits(&m, beans, n.one("defaultEntry"))
	return m
}

// subject returns the destination that an entry names. Of several attributes the last in the
// alphabet counts, because ActiveMQ sets them in that order.
func (b *builder) subject(n *bean) message.Destination {
	var named []message.Destination
	for _, name := range []string{"queue", "tempQueue", "tempTopic", "topic"} {
		switch a := n.el.Attribute(name); {
		case a == nil || a.Status != schema.Supported:
		case a.Type == schema.Bool && n.bool(name):
			named = append(named, message.Destination{Kind: destinationKinds[name], Name: ">"})
		case a.Type == schema.Text && n.text(name) != "":
			named = append(named, message.Destination{Kind: destinationKinds[name], Name: n.text(name)})
		}
	}
	if d := n.one("destination"); d != nil {
		named = append(named, b.destination(d).Destination)
	}
	if len(named) == 0 {
		b.Problem(n.pos, "<%s> names no destination", n.el.Name).Fix("set queue or topic")
		return message.Destination{}
	}
	last := named[len(named)-1]
	if len(named) > 1 {
		b.Risk(n.pos, "<%s> names more than one kind of destination", n.el.Name).
			So("only %s counts, as in ActiveMQ", last).Fix("write one <%s> for each", n.el.Name)
	}
	b.warnFalseWildcards(n.pos, last)
	return last
}

// memory binds the limits and flow control settings of a policyEntry.
func (b *builder) memory(n *bean) policy.Memory {
	m := policy.Memory{
		ProducerFlowControl:    n.bool("producerFlowControl"),
		LimitBytes:             n.size("memoryLimit"),
		SendFailIfNoSpaceAfter: n.millis("sendFailIfNoSpaceAfterTimeout"),
		CursorHighWaterPercent: n.int("cursorMemoryHighWaterMark"),
		StoreLimitBytes:        n.size("storeLimit"),
		StoreHighWaterPercent:  n.int("storeUsageHighWaterMark"),
	}
	if n.has("sendFailIfNoSpace") {
		m.SendFailIfNoSpace = new(n.bool("sendFailIfNoSpace"))
	}
	return m
}

// warnCannotSpill warns about an entry without flow control whose messages cannot go to the temp
// store.
func (b *builder) warnCannotSpill(n *bean, e *policy.Entry) {
	if e.Memory.ProducerFlowControl || !n.has("producerFlowControl") {
		return
	}
	vm := func(k policy.CursorKind) bool { return k == policy.CursorVM }
	switch c := e.Cursors; {
	case e.Destination.Kind == message.Queue && !vm(c.Queue),
		e.Destination.IsTopic() && !vm(c.Subscriber) && !vm(c.Durable):
		return
	}
	b.Risk(n.at("producerFlowControl"), "producerFlowControl is false for messages that cannot go "+
		"to the temp store (those of a vm cursor or a temporary queue)").
		So("they stay in memory, and producers still block when the broker's memoryUsage is full").
		Fix("remove the vm cursor, or turn producerFlowControl on")
}

// reportVMCursor reports that a vm cursor does not make persistent messages count against memory.
func (b *builder) reportVMCursor(n *bean, e *policy.Entry) {
	for _, property := range []string{"pendingQueuePolicy", "pendingDurableSubscriberPolicy"} {
		cursor := n.one(property)
		if cursor == nil || !strings.HasPrefix(cursor.el.Name, "vm") || !e.Memory.ProducerFlowControl {
			continue
		}
		b.Notice(cursor.pos, Warning, Differs, "<%s> limits only non-persistent messages",
			cursor.el.Name).
			So("persistent ones wait in the store, so their sends do not block or fail at memoryLimit or " +
				"memoryUsage, as they do in ActiveMQ").
			Fix("limit them with storeLimit on this entry")
	}
}

// policyEntry binds the attributes of <policyEntry>.
func (b *builder) policyEntry(n *bean) *policy.Entry {
	e := policy.NewEntry()
	e.Source = n.pos.String()
	e.Memory = b.memory(n)
	e.Dispatch = policy.Dispatch{
		StrictOrder:           n.bool("strictOrderDispatch"),
		UseConsumerPriority:   n.bool("useConsumerPriority"),
		TimeBeforeStart:       n.millis("timeBeforeDispatchStarts"),
		ConsumersBeforeStart:  n.int("consumersBeforeDispatchStarts"),
		AllConsumersExclusive: n.bool("allConsumersExclusiveByDefault"),
		Prioritized:           n.bool("prioritizedMessages"),
	}
	e.Expiry.Period = max(0, n.millis("expireMessagesPeriod"))
	e.Prefetch = policy.Prefetch{
		Queue:        n.int("queuePrefetch"),
		QueueBrowser: n.int("queueBrowserPrefetch"),
		Topic:        n.int("topicPrefetch"),
		DurableTopic: n.int("durableTopicPrefetch"),
		Extension:    n.bool("usePrefetchExtension"),
	}
	b.warnZeroPrefetch(n)
	e.GC = policy.GC{Inactive: n.bool("gcInactiveDestinations"),
		WithNetworkConsumers:  n.bool("gcWithNetworkConsumers"),
		WithWildcardConsumers: n.bool("gcWithOnlyWildcardConsumers"),
		After:                 n.millis("inactiveTimeoutBeforeGC")}
	if n.has("inactiveTimoutBeforeGC") {
		e.GC.After = n.millis("inactiveTimoutBeforeGC")
	}
	e.Advisory = policy.Advisory{
		Consumed:      n.bool("advisoryForConsumed"),
		Delivery:      n.bool("advisoryForDelivery"),
		Dispatched:    n.bool("advisoryForDispatched"),
		Discarding:    n.bool("advisoryForDiscardingMessages"),
		SlowConsumers: n.bool("advisoryForSlowConsumers"),
		FastProducers: n.bool("advisoryForFastProducers") || n.bool("advisdoryForFastProducers"),
		WhenFull:      n.bool("advisoryWhenFull"),
		NoConsumers:   n.bool("sendAdvisoryIfNoConsumers"),
		IncludeBody:   n.bool("includeBodyForAdvisory"),
	}
	b.policyRest(n, e)
	return e
}

// warnZeroPrefetch warns about a prefetch of 0. The Java client refuses a listener on a consumer
// that asks for 0 itself, but not on one that is told so by the broker.
func (b *builder) warnZeroPrefetch(n *bean) {
	for _, name := range []string{"queuePrefetch", "topicPrefetch", "durableTopicPrefetch"} {
		if n.int(name) == 0 {
			b.Caution(n.at(name), "%s is 0", name).
				So("a JMS consumer must call receive, and a MessageListener receives nothing, as in ActiveMQ").
				Fix("set it to 1 if an application uses listeners")
		}
	}
}

// policyRest binds the remaining attributes and the strategies.
func (b *builder) policyRest(n *bean, e *policy.Entry) {
	e.EnableAudit = n.bool("enableAudit")
	e.MaxProducersToAudit = n.int("maxProducersToAudit")
	e.MaxQueueAuditDepth = n.int("maxQueueAuditDepth")
	e.MaxAuditDepth = n.int("maxAuditDepth")
	e.SendDuplicateFromStoreToDLQ = n.bool("sendDuplicateFromStoreToDLQ")
	e.MaxDestinations = n.int("maxDestinations")
	e.BacklogWarningAge = n.millis("backlogWarningAge")
	b.duplicateWindow(n, e)
	b.keepConsumed(n, e)
	e.MaxDeliveryAttempts = n.int("maxDeliveryAttempts")
	e.ForgetsDeliveries = !n.bool("persistJMSRedelivered")
	if n.has("maxPageSize") {
		e.MaxPageSize = n.int("maxPageSize")
	}
	if n.has("blockedProducerWarningInterval") {
		e.BlockedProducerWarningInterval = n.millis("blockedProducerWarningInterval")
	}
	e.MaxBrowsePageSize = n.int("maxBrowsePageSize")
	e.AlwaysRetroactive = n.bool("alwaysRetroactive")
	e.AllowTempDestinationStealing = n.bool("allowTempDestinationStealing")
	e.DispatchPolicy = dispatchPolicy(n.one("dispatchPolicy"))
	e.Recovery = b.recovery(n.one("subscriptionRecoveryPolicy"))
	e.DeadLetter = b.deadLetter(n.one("deadLetterStrategy"))
	e.PendingLimit = pendingLimit(n.one("pendingMessageLimitStrategy"))
	e.Eviction = b.eviction(n.one("messageEvictionStrategy"))
	e.SlowConsumer = slowConsumer(n.one("slowConsumerStrategy"))
	e.Cursors = cursors(n)
	e.Bridge = bridgeFilter(n.one("networkBridgeFilterFactory"))
	e.Groups = b.groups(n)
	if n.has("networkGroupLease") { // an explicit lease costs more than the default, even if as long
		e.NetworkGroupLease = cmp.Or(n.millis("networkGroupLease"), policy.NoGroupLease)
	}
	e.IgnoresGroupOrder = !n.bool("networkGroupOrder")
	e.NetworkGroupStopWait = n.millis("networkGroupStopWait")
	if n.has("networkPullWait") {
		e.NetworkPullWait = cmp.Or(n.millis("networkPullWait"), policy.NoPullWait)
	}
	e.PreferLocalConsumers = n.bool("preferLocalConsumers")
	e.Headers = b.headerRules(n.one("messageInterceptorStrategy"))
}

func dispatchPolicy(n *bean) policy.DispatchPolicy {
	if n == nil {
		return policy.NewDispatchPolicy(policy.DispatchSimple)
	}
	p := policy.NewDispatchPolicy(map[string]policy.DispatchKind{
		"roundRobinDispatchPolicy":      policy.DispatchRoundRobin,
		"strictOrderDispatchPolicy":     policy.DispatchStrictOrder,
		"priorityDispatchPolicy":        policy.DispatchPriority,
		"priorityNetworkDispatchPolicy": policy.DispatchPriorityNetwork,
		"clientIdFilterDispatchPolicy":  policy.DispatchClientIDFilter,
	}[n.el.Name])
	if p.Kind == policy.DispatchClientIDFilter {
		p.ClientID, p.Suffix = n.text("ptpClientId"), n.text("ptpSuffix")
	}
	return p
}

func (b *builder) recovery(n *bean) policy.Recovery {
	if n == nil {
		return policy.NewRecovery(policy.RecoverNothing)
	}
	r := policy.NewRecovery(map[string]policy.RecoveryKind{
		"lastImageSubscriptionRecoveryPolicy":       policy.RecoverLastImage,
		"fixedCountSubscriptionRecoveryPolicy":      policy.RecoverFixedCount,
		"fixedSizedSubscriptionRecoveryPolicy":      policy.RecoverFixedSize,
		"timedSubscriptionRecoveryPolicy":           policy.RecoverTimed,
		"retainedMessageSubscriptionRecoveryPolicy": policy.RecoverRetained,
	}[n.el.Name])
	switch r.Kind {
	case policy.RecoverFixedCount:
		r.MaxMessages = n.int("maximumSize")
	case policy.RecoverFixedSize:
		r.MaxBytes = n.int("maximumSize")
	case policy.RecoverTimed:
		r.Duration = n.millis("recoverDuration")
	case policy.RecoverRetained:
		if inner := n.one("wrapped"); inner != nil {
			r.Wrapped = new(b.recovery(inner))
		}
	}
	return r
}

func (b *builder) deadLetter(n *bean) policy.DeadLetter {
	l := policy.NewDeadLetter(policy.DeadLetterShared)
	if n == nil {
		return l
	}
	switch n.el.Name {
	case "sharedDeadLetterStrategy":
		if d := n.one("deadLetterQueue"); d != nil {
			l.Queue = b.destination(d).Destination
		} else {
			l.Queue, _ = message.ParseDestination(n.text("deadLetterQueue"), message.Queue)
		}
		if l.Queue.IsComposite() || l.Queue.IsPattern() {
			b.Problem(n.at("deadLetterQueue"), "deadLetterQueue of <%s> is %s, which is not a single queue",
				n.el.Name, l.Queue).Fix("use a name without *, > or commas")
		}
	case "individualDeadLetterStrategy":
		l.Kind = policy.DeadLetterIndividual
		l.QueuePrefix, l.QueueSuffix = n.text("queuePrefix"), n.text("queueSuffix")
		l.TopicPrefix, l.TopicSuffix = n.text("topicPrefix"), n.text("topicSuffix")
		for _, name := range []string{"queuePrefix", "queueSuffix", "topicPrefix", "topicSuffix"} {
			if d := (message.Destination{Kind: message.Queue, Name: n.text(name) + "x"}); d.IsComposite() ||
				d.IsPattern() {
				b.Problem(n.at(name), "%s of <%s> is %q, which does not give a single destination", name,
					n.el.Name, n.text(name)).Fix("use a name without *, > or commas")
			}
		}
		l.UseQueueForQueueMessages = n.bool("useQueueForQueueMessages")
		l.UseQueueForTopicMessages = n.bool("useQueueForTopicMessages")
		l.PerDurableSubscriber = n.bool("destinationPerDurableSubscriber")
	default:
		l.Kind = policy.DeadLetterDiscard
	}
	l.ProcessExpired = n.bool("processExpired")
	l.ProcessNonPersistent = n.bool("processNonPersistent")
	l.Expiration = max(0, n.millis("expiration"))
	return l
}

func pendingLimit(n *bean) policy.PendingLimit {
	switch {
	case n == nil:
		return policy.NewPendingLimit(policy.PendingUnlimited)
	case n.el.Name == "constantPendingMessageLimitStrategy":
		return policy.PendingLimit{Kind: policy.PendingConstant, Limit: n.int("limit")}
	}
	return policy.PendingLimit{Kind: policy.PendingPrefetchRate, Multiplier: n.float("multiplier")}
}

func (b *builder) eviction(n *bean) policy.Eviction {
	e := policy.NewEviction(policy.EvictOldest)
	if n == nil {
		return e
	}
	e.ExpiredHighWater = n.int("evictExpiredMessagesHighWatermark")
	switch n.el.Name {
	case "oldestMessageWithLowestPriorityEvictionStrategy":
		e.Kind = policy.EvictLowestPriority
	case "uniquePropertyMessageEvictionStrategy":
		e.Kind, e.Property = policy.EvictUniqueProperty, n.text("propertyName")
		if e.Property == "" {
			b.Problem(n.pos, "<%s> has no propertyName", n.el.Name).Fix("set propertyName")
		}
	}
	return e
}

func slowConsumer(n *bean) policy.SlowConsumer {
	if n == nil {
		return policy.SlowConsumer{}
	}
	s := policy.NewSlowConsumer(policy.AbortSlow)
	s.MaxSlowCount = n.int("maxSlowCount")
	s.MaxSlowDuration = n.millis("maxSlowDuration")
	s.CheckPeriod = n.millis("checkPeriod")
	s.AbortConnection = n.bool("abortConnection")
	s.IgnoreNetworkConsumers = n.bool("ignoreNetworkConsumers")
	if n.el.Name == "abortSlowAckConsumerStrategy" {
		s.Kind = policy.AbortSlowAck
		s.MaxTimeSinceLastAck = n.millis("maxTimeSinceLastAck")
		s.IgnoreIdleConsumers = n.bool("ignoreIdleConsumers")
		s.OnlyIfSpaceIsShort = n.bool("onlyIfSpaceIsShort")
	}
	return s
}

func cursors(n *bean) policy.Cursors {
	kind := func(property string) policy.CursorKind {
		c := n.one(property)
		switch {
		case c == nil:
			return policy.CursorDefault
		case strings.HasPrefix(c.el.Name, "vm"):
			return policy.CursorVM
		case strings.HasPrefix(c.el.Name, "file"):
			return policy.CursorFile
		}
		return policy.CursorStore
	}
	return policy.Cursors{Queue: kind("pendingQueuePolicy"),
		Durable: kind("pendingDurableSubscriberPolicy"), Subscriber: kind("pendingSubscriberPolicy")}
}

func bridgeFilter(n *bean) policy.BridgeFilter {
	f := policy.NewBridgeFilter()
	if n == nil || n.el.Name != "conditionalNetworkBridgeFilterFactory" {
		f.Default = n != nil
		return f
	}
	f.Conditional = true
	f.ReplayWhenNoConsumers = n.bool("replayWhenNoConsumers") || n.bool("allowReplayWhenNoConsumers")
	f.ReplayDelay = n.millis("replayDelay")
	f.RateLimit = n.int("rateLimit")
	f.RateDuration = n.millis("rateDuration")
	f.SelectorAware = n.bool("selectorAware")
	return f
}

// groups binds the group map, an element or a text such as bucket?bucketCount=8&cacheSize=4.
func (b *builder) groups(n *bean) policy.Groups {
	if m := n.one("messageGroupMapFactory"); m != nil {
		switch m.el.Name {
		case "messageGroupHashBucketFactory":
			return policy.Groups{Kind: policy.GroupsBucket, Buckets: m.int("bucketCount"),
				CacheSize: m.int("cacheSize")}
		case "simpleMessageGroupMapFactory":
			return policy.NewGroups(policy.GroupsSimple)
		}
		return policy.Groups{Kind: policy.GroupsCached, CacheSize: m.int("cacheSize")}
	}
	const attribute = "messageGroupMapFactoryType"
	name, query, _ := strings.Cut(n.text(attribute), "?")
	kinds := map[string]policy.GroupsKind{"cached": policy.GroupsCached,
		"bucket": policy.GroupsBucket, "simple": policy.GroupsSimple}
	kind, ok := kinds[name]
	if !ok {
		b.Problem(n.at(attribute), "%s: %q is not one of cached, bucket, simple", attribute, name).
			Fix("%s", b.suggest(name, []string{"cached", "bucket", "simple"}, "correct the value"))
	}
	g := policy.NewGroups(kind)
	given, err := address.Options(query)
	if err != nil {
		b.Problem(n.at(attribute), "%s: %v", attribute, err).Fix("correct the options after the ?")
	}
	options := map[string]*int{}
	if kind != policy.GroupsSimple {
		options["cacheSize"] = &g.CacheSize
	}
	if kind == policy.GroupsBucket {
		options["bucketCount"] = &g.Buckets
	}
	for _, o := range b.once(given, n.at(attribute), attribute) {
		v, err := strconv.ParseInt(o.Value, 10, 32)
		switch to := options[o.Name]; {
		case to == nil:
			b.Risk(n.at(attribute), "%s: %s has no option %s", attribute, name, o.Name).
				So("the option has no effect").
				Fix("%s", b.suggest(o.Name, []string{"cacheSize", "bucketCount"}, "remove it"))
		case err != nil || v < 1:
			b.Problem(n.at(attribute), "%s: %s=%s is not a whole number from 1 to %d", attribute, o.Name,
				o.Value, math.MaxInt32).Fix("correct the value")
		default:
			*to = int(v)
		}
	}
	return g
}

func (b *builder) headerRules(n *bean) []policy.HeaderRule {
	if n == nil {
		return nil
	}
	if n.el.Name == "chainMessageInterceptorStrategy" {
		var out []policy.HeaderRule
		for _, inner := range n.many("messageStrategies") {
			out = append(out, b.headerRules(inner)...)
		}
		return out
	}
	return []policy.HeaderRule{{
		ForceDeliveryMode:      n.bool("forceDeliveryMode"),
		Persistent:             n.bool("persistent"),
		ForceExpiration:        n.bool("forceExpiration"),
		ZeroExpirationOverride: n.millis("zeroExpirationOverride"),
		ExpirationCeiling:      n.millis("expirationCeiling"),
		FutureOnly:             n.bool("futureOnly"),
		ProcessNetworkMessages: n.bool("processNetworkMessages"),
	}}
}

// warnNoSweep warns about gcInactiveDestinations on a broker that never sweeps.
func (b *builder) warnNoSweep(n *bean) {
	if n == nil {
		return
	}
	entries := slices.Concat(n.many("policyEntries"), n.many("entries"))
	if d := n.one("defaultEntry"); d != nil {
		entries = append(entries, d)
	}
	for _, e := range entries {
		if e.bool("gcInactiveDestinations") {
			b.Risk(e.at("gcInactiveDestinations"), "gcInactiveDestinations is set without "+
				"schedulePeriodForDestinationPurge").So("no unused destination is ever deleted").
				Fix("set schedulePeriodForDestinationPurge on <broker> to the time between sweeps, in " +
					"milliseconds")
		}
	}
}
