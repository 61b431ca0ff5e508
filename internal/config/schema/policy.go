package schema

// policyElements are the policies and their strategies.
var policyElements = []*Element{
	{Name: "policyMap", Doc: "policies by destination", Properties: []Property{
		many("policyEntries", Supported, "the policies", "policyEntry"),
		many("entries", Supported, "another name for policyEntries", "policyEntry"),
		one("defaultEntry", Supported, "the policy of destinations that match no entry", "policyEntry"),
	}},
	{Name: "policyEntry", Doc: "the policy of some destinations", Attributes: policyAttributes,
		Properties: policyProperties},
	{Name: "roundRobinDispatchPolicy", Doc: "a topic's consumers take turns in being served first"},
	{Name: "strictOrderDispatchPolicy",
		Doc: "all consumers get a topic's messages in the same order, which Hopwire always ensures"},
	{Name: "simpleDispatchPolicy", Doc: "a topic's oldest consumer is served first"},
	{Name: "priorityDispatchPolicy", Doc: "a topic's consumers of higher priority are served first"},
	{Name: "priorityNetworkDispatchPolicy", Doc: "of the bridges that lead to a topic's consumer, " +
		"only the best one forwards, whatever suppressDuplicateTopicSubscriptions says"},
	{Name: "clientIdFilterDispatchPolicy",
		Doc: "a topic message that names a client id goes to that client only", Attributes: []Attribute{
			attr("ptpClientId", Text, "PTP_CLIENTID", Supported,
				"the message property that holds the client id"),
			attr("ptpSuffix", Text, ".PTP", Supported,
				"in a topic whose name lacks this suffix, such a message reaches nobody"),
		}},
	{Name: "noSubscriptionRecoveryPolicy", Attributes: []Attribute{ownBroker},
		Doc: "keeps nothing for retroactive consumers, except a retained message"},
	{Name: "lastImageSubscriptionRecoveryPolicy", Attributes: []Attribute{ownBroker},
		Doc: "keeps each topic's last message"},
	{Name: "fixedCountSubscriptionRecoveryPolicy",
		Doc: "keeps a number of each topic's latest messages", Attributes: []Attribute{
			attr("maximumSize", Int, "100", Supported, "how many messages are kept").from(1),
			ownBroker,
		}},
	{Name: "fixedSizedSubscriptionRecoveryPolicy",
		Doc: "keeps each topic's latest messages up to a size", Attributes: []Attribute{
			attr("maximumSize", Int, "65536", Supported, "how many bytes are kept. A message counts as "+
				"1024 bytes plus its properties and body").from(1),
			attr("useSharedBuffer", Bool, "true", NoEffect, "each topic always has its own buffer"),
			attr("buffer", Object, "", NoEffect, ""),
			ownBroker,
		}},
	{Name: "timedSubscriptionRecoveryPolicy",
		Doc: "keeps each topic's messages for a time", Attributes: []Attribute{
			attr("recoverDuration", Millis, "60000", Supported, "how long messages are kept").from(0),
			ownBroker,
		}},
	{Name: "queryBasedSubscriptionRecoveryPolicy", Status: Unsupported, Open: true,
		Gap: unserved("retroactive consumers get no earlier messages",
			"use <timedSubscriptionRecoveryPolicy> or <fixedCountSubscriptionRecoveryPolicy>"),
		Doc: "gets old messages from a Java class"},
	{Name: "retainedMessageSubscriptionRecoveryPolicy", Attributes: []Attribute{ownBroker},
		Doc: "keeps a topic's last message that has the property ActiveMQ.Retain=true, and delivers it " +
			"with ActiveMQ.Retained. Such a message without a body clears it. Every topic does this, " +
			"whatever its policy",
		Properties: []Property{one("wrapped", Supported, "another policy, whose messages are also kept",
			recoveryNames...)}},
	{Name: "sharedDeadLetterStrategy", Doc: "one dead letter queue for all destinations",
		Attributes: append([]Attribute{
			attr("deadLetterQueue", Text, "ActiveMQ.DLQ", Supported, "the name of the dead letter queue"),
		}, deadLetterAttributes...), Properties: []Property{
			one("deadLetterQueue", Supported, "the dead letter queue", destinationNames...),
		}},
	{Name: "individualDeadLetterStrategy", Doc: "a dead letter queue for each destination",
		Attributes: append([]Attribute{
			attr("queuePrefix", Text, "ActiveMQ.DLQ.Queue.", Supported,
				"the part of the name before a queue's name"),
			attr("queueSuffix", Text, "", Supported, "the part of the name after a queue's name"),
			attr("topicPrefix", Text, "ActiveMQ.DLQ.Topic.", Supported,
				"the part of the name before a topic's name"),
			attr("topicSuffix", Text, "", Supported, "the part of the name after a topic's name"),
			attr("useQueueForQueueMessages", Bool, "true", Supported,
				"if false, a queue's dead letters go to a topic"),
			attr("useQueueForTopicMessages", Bool, "true", Supported,
				"if false, a topic's dead letters go to a topic"),
			attr("destinationPerDurableSubscriber", Bool, "false", Supported,
				"each durable subscription gets its own dead letter queue"),
		}, deadLetterAttributes...)},
	{Name: "discarding", Doc: "drops dead letters", Attributes: append([]Attribute{
		attr("deadLetterQueue", Text, "", NoEffect, "nothing is sent to it"),
	}, deadLetterAttributes...)},
	{Name: "constantPendingMessageLimitStrategy", Doc: "a fixed limit on waiting messages",
		Attributes: []Attribute{
			attr("limit", Int, "-1", Supported, "how many messages may wait. -1 means no limit").from(-1),
		}},
	{Name: "prefetchRatePendingMessageLimitStrategy",
		Doc: "a limit on waiting messages that follows the prefetch", Attributes: []Attribute{
			attr("multiplier", Float, "0.5", Supported,
				"the limit as a multiple of the prefetch. A prefetch of 0 has no limit"),
		}},
	{Name: "oldestMessageEvictionStrategy", Doc: "drops the oldest messages",
		Attributes: evictionAttributes},
	{Name: "oldestMessageWithLowestPriorityEvictionStrategy",
		Doc:        "drops the oldest messages of the lowest priority",
		Attributes: evictionAttributes},
	{Name: "uniquePropertyMessageEvictionStrategy",
		Doc: "keeps only the newest message for each value of a property",
		Attributes: append([]Attribute{
			attr("propertyName", Text, "", Supported, "the message property whose values are compared"),
		}, evictionAttributes...)},
	{Name: "abortSlowConsumerStrategy", Attributes: slowAttributes,
		Doc: "aborts consumers whose prefetch stays full while messages wait"},
	{Name: "abortSlowAckConsumerStrategy", Doc: "aborts consumers that do not acknowledge",
		Attributes: append([]Attribute{
			attr("maxTimeSinceLastAck", Millis, "30000", Supported,
				"a consumer is slow after this long without an acknowledgement. Less than 0 means never"),
			attr("ignoreIdleConsumers", Bool, "true", Supported,
				"a consumer that has no messages is not slow"),
			attr("onlyIfSpaceIsShort", Bool, "false", Supported, "aborts only non-durable topic "+
				"subscribers with a backlog, and only once the temp store has used half of its space").own(),
		}, slowAttributes...)},
	{Name: "storeCursor", Status: NoEffect,
		Doc: "waiting messages are in the store, which is the default"},
	{Name: "vmQueueCursor",
		Doc: "waiting non-persistent messages stay in memory and never go to the temp store"},
	{Name: "fileQueueCursor", Status: NoEffect,
		Doc: "waiting messages may go to the temp store, which is the default"},
	{Name: "storeDurableSubscriberCursor", Status: NoEffect,
		Doc: "waiting messages are in the store, which is the default",
		Attributes: []Attribute{
			attr("immediatePriorityDispatch", Bool, "true", NoEffect,
				"with prioritizedMessages, a message of higher priority is always next"),
			attr("useCache", Bool, "true", NoEffect, "caching is automatic"),
		}},
	{Name: "vmDurableCursor",
		Doc: "waiting non-persistent messages stay in memory and never go to the temp store"},
	{Name: "fileDurableSubscriberCursor", Status: NoEffect,
		Doc: "waiting messages are in the store or the temp store, which is the default"},
	{Name: "vmCursor", Doc: "waiting messages stay in memory and never go to the temp store"},
	{Name: "fileCursor", Status: NoEffect,
		Doc: "waiting messages may go to the temp store, which is the default"},
	{Name: "defaultNetworkBridgeFilterFactory",
		Doc: "a message never returns to a broker that it has passed. Without any filter, it may" +
			" return to a Hopwire broker"},
	{Name: "conditionalNetworkBridgeFilterFactory",
		Doc: "allows replay, and limits the rate over bridges",
		Attributes: []Attribute{
			attr("replayWhenNoConsumers", Bool, "false", Supported,
				"replays messages to the broker that they came from when no local consumer is left;"+
					" false also forbids the replay that Hopwire brokers do without a filter"),
			attr("allowReplayWhenNoConsumers", Bool, "false", Supported,
				"an older spelling of replayWhenNoConsumers"),
			attr("replayDelay", Millis, "0", Supported, "how long a message waits before it is replayed").
				intFrom(0),
			attr("rateLimit", Int, "0", Supported,
				"how many messages cross a bridge in each rateDuration. 0 means no limit").from(0),
			attr("rateDuration", Millis, "1000", Supported, "the period of rateLimit").intFrom(1),
			attr("selectorAware", Bool, "false", Supported,
				"a local consumer counts only if its selector matches the message"),
		}},
	{Name: "cachedMessageGroupMapFactory",
		Doc: "remembers the owners of the most recent message groups",
		Attributes: []Attribute{attr("cacheSize", Int, "1024", Supported,
			"how many groups are remembered; one with an unacknowledged message always is").from(1)}},
	{Name: "messageGroupHashBucketFactory",
		Doc: "remembers an owner for each hash bucket of message groups", Attributes: []Attribute{
			attr("bucketCount", Int, "1024", Supported, "how many buckets there are").from(1),
			attr("cacheSize", Int, "64", Supported,
				"how many owners are remembered; one with an unacknowledged message always is").from(1),
		}},
	{Name: "simpleMessageGroupMapFactory", Doc: "remembers the owners of all message groups"},
	{Name: "headerMessageInterceptorStrategy",
		Doc: "rewrites message headers", Attributes: []Attribute{
			attr("forceDeliveryMode", Bool, "false", Supported, "overrides the delivery mode").since(600),
			attr("persistent", Bool, "true", Supported, "the delivery mode that is forced").since(600),
			attr("forceExpiration", Bool, "false", Supported, "overrides the expiration").since(600),
			attr("zeroExpirationOverride", Millis, "0", Supported,
				"the time to live of messages that have none").since(600),
			attr("expirationCeiling", Millis, "0", Supported, "the longest time to live").since(600),
			attr("futureOnly", Bool, "false", Supported, "never makes an expiration earlier").since(600),
			attr("processNetworkMessages", Bool, "false", Supported,
				"also changes messages that have crossed a bridge").since(600),
		}},
	{Name: "chainMessageInterceptorStrategy",
		Doc: "applies several interceptors", Properties: []Property{
			many("messageStrategies", Supported, "the interceptors, in order", interceptorNames...),
		}},
}

var interceptorNames = []string{"headerMessageInterceptorStrategy",
	"chainMessageInterceptorStrategy"}

// ownBroker is a setting of each recovery policy, which ActiveMQ fills in itself.
var ownBroker = attr("broker", Object, "", NoEffect, "")

var recoveryNames = []string{"noSubscriptionRecoveryPolicy", "lastImageSubscriptionRecoveryPolicy",
	"fixedCountSubscriptionRecoveryPolicy", "fixedSizedSubscriptionRecoveryPolicy",
	"timedSubscriptionRecoveryPolicy", "queryBasedSubscriptionRecoveryPolicy",
	"retainedMessageSubscriptionRecoveryPolicy"}

var deadLetterAttributes = []Attribute{
	attr("processExpired", Bool, "true", Supported, "expired messages become dead letters"),
	attr("processNonPersistent", Bool, "false", Supported,
		"non-persistent messages become dead letters"),
	attr("enableAudit", Bool, "true", NoEffect, "a dead letter is never dropped as a duplicate"),
	attr("maxProducersToAudit", Int, "64", NoEffect, "dead letters are not audited").from(0),
	attr("maxAuditDepth", Int, "2048", NoEffect, "dead letters are not audited").from(0),
	attr("expiration", Millis, "0", Supported,
		"the time to live of dead letters. 0 or less means for ever"),
}

var evictionAttributes = []Attribute{
	attr("evictExpiredMessagesHighWatermark", Int, "1000", Supported,
		"once this many messages wait, expired ones are dropped first").from(0),
	missing("expiryCheckEnabled", Bool, "true", differs("expired messages are still dropped first",
		removeIt)).since(600),
}

var slowAttributes = []Attribute{
	attr("name", Text, "", NoEffect, ""),
	attr("brokerService", Object, "", NoEffect, ""),
	attr("maxSlowCount", Int, "-1", Supported, "aborts a consumer after it was found slow this many "+
		"times. 0 or less means no limit").within(-1, 1<<63-1),
	attr("maxSlowDuration", Millis, "30000", Supported,
		"aborts a consumer that has been slow this long. 0 or less means no limit"),
	attr("checkPeriod", Millis, "30000", Supported, "the time between checks"),
	attr("abortConnection", Bool, "false", Supported,
		"closes the whole connection, not only the consumer"),
	attr("ignoreNetworkConsumers", Bool, "true", Supported, "never aborts a bridge"),
}

var policyAttributes = []Attribute{
	attr("queue", Text, "", Supported, "the queues that the entry applies to"),
	attr("topic", Text, "", Supported, "the topics that the entry applies to"),
	attr("tempQueue", Bool, "false", Supported, "the entry applies to all temporary queues"),
	attr("tempTopic", Bool, "false", Supported, "the entry applies to all temporary topics"),
	attr("producerFlowControl", Bool, "true", Supported, "blocks producers at memoryLimit. If false, "+
		"they are blocked only at the broker's memoryUsage, when nothing more can move to the temp "+
		"store"),
	attr("memoryLimit", Size, "0", Supported, "the destination's memory, for messages that are not "+
		"stored and for those that wait for a topic's slow subscribers. 0 means the broker's limit"),
	missing("blockedProducerWarningInterval", Millis, "30000",
		harmless("it changes only how often blocked producers are logged")),
	attr("sendFailIfNoSpace", Bool, "", Supported, "overrides the setting of systemUsage"),
	attr("sendFailIfNoSpaceAfterTimeout", Millis, "-1", Supported,
		"overrides the setting of systemUsage").from(-1),
	attr("cursorMemoryHighWaterMark", Percent, "70", Supported,
		"above this share of memoryLimit, the queue's messages go to the temp store"),
	attr("storeUsageHighWaterMark", Percent, "100", Supported,
		"producers are blocked above this share of storeUsage"),
	attr("storeLimit", Size, "0", Supported, "the stored messages that each matching destination "+
		"may have. At this size its persistent sends block or fail, as at storeUsage. 0 means no "+
		"limit of its own").own().from(0),
	missing("minimumMessageSize", Size, "1024", differs("messages are counted against memory limits "+
		"with Hopwire's own overhead", "adjust memoryLimit instead")),
	attr("maxPageSize", Int, "200", NoEffect, "paging is automatic").from(1),
	attr("maxBrowsePageSize", Int, "400", Supported, "how many messages a browser sees at most. 0 "+
		"means all. If no policyEntry matches the queue, it sees all, as in ActiveMQ").from(0),
	attr("maxExpirePageSize", Int, "400", NoEffect, "paging is automatic").from(1),
	attr("expireMessagesPeriod", Millis, "30000", Supported,
		"the time between searches for expired messages. 0 or less turns them off"),
	attr("useCache", Bool, "true", NoEffect, "caching is automatic"),
	attr("lazyDispatch", Bool, "false", NoEffect, "paging is automatic"),
	attr("optimizedDispatch", Bool, "false", NoEffect, "there are no dispatch threads to save"),
	attr("strictOrderDispatch", Bool, "false", Supported,
		"fills the prefetch of a queue's oldest consumer or bridge first, instead of taking turns"),
	attr("useConsumerPriority", Bool, "true", Supported, "serves consumers of higher priority first"),
	attr("networkGroupLease", Millis, "10000", Supported, "how long a consumer that cannot be "+
		"reached keeps its message groups. With 0, each broker chooses a group's consumer by itself").
		own().from(0),
	attr("networkGroupOrder", Bool, "true", Supported, "with roamingClients, keeps the order of a "+
		"message group whose sender alternates between brokers. With false, no send waits for other "+
		"brokers, and each group still has one consumer").own(),
	attr("networkGroupStopWait", Millis, "0", Supported, "how long a message group waits for its "+
		"earlier messages on a broker that was stopped cleanly. With 0, "+
		"the group waits no longer than after a crash").own().from(0),
	attr("networkPullWait", Millis, "30000", Supported, "with roamingClients, the longest time for "+
		"which receiveNoWait waits while the other brokers are asked for a message. With 0, they are "+
		"not asked").own().from(0),
	attr("preferLocalConsumers", Bool, "false", Supported, "a queue's messages stay on their broker "+
		"while its consumers keep up, and the surplus goes to the least busy consumers of the "+
		"network. With false, consumers and bridges take turns").own(),
	attr("maxDeliveryAttempts", Int, "0", Supported, "a message becomes a dead letter when its "+
		"consumer has lost the connection or was aborted in this many deliveries, at least two. 0 or "+
		"-1 means no limit").own().within(-1, 1000),
	attr("backlogWarningAge", Millis, "0", Supported, "how long a message may wait in a queue or "+
		"durable subscription before hopwire explain warns. It changes no delivery. With 0, the broker "+
		"judges by what the consumers have done so far").own().from(0),
	attr("duplicateWindow", Millis, "0", Supported, "a client's message is confirmed and dropped if "+
		"the same duplicateIdProperty and body have arrived at the destination within this time. 0 "+
		"turns it off").own().from(0),
	attr("deliverCopiedIds", Bool, "true", Supported, "the messages that a consumer splits, "+
		"forwards or retries are delivered although they have a known id. With false, their ids "+
		"count like a producer's").own(),
	attr("sendReusedIdToDLQ", Bool, "", Supported, "what becomes of a message with a known id and a "+
		"different body. With true, it is a dead letter, and its sender waits for space. With false, "+
		"it is dropped like a repeat. If unset, it is a dead letter while the dead letter queue has "+
		"spare space, and after that its send fails").own(),
	attr("duplicateIdProperty", Text, "_AMQ_DUPL_ID", Supported, "the property with the "+
		"application's id for duplicateWindow, or JMSCorrelationID").own(),
	attr("keepConsumed", Millis, "0", Supported, "how long a queue keeps the persistent messages "+
		"that clients have consumed. 0 turns it off, and deletes those that are kept").own().from(0),
	attr("keepConsumedLimit", Size, "0", Supported, "the size of each queue's consumed messages, "+
		"beyond which the oldest are deleted. 0 means no limit").own().from(0),
	attr("timeBeforeDispatchStarts", Millis, "0", Supported,
		"how long a queue waits before its first dispatch").intFrom(0),
	attr("consumersBeforeDispatchStarts", Int, "0", Supported,
		"how many consumers a queue waits for before its first dispatch").from(0),
	attr("allConsumersExclusiveByDefault", Bool, "false", Supported, "every consumer is exclusive"),
	attr("prioritizedMessages", Bool, "false", Supported, "queues and durable subscriptions deliver "+
		"messages of higher JMSPriority first. Other topic subscribers get them in order of arrival"),
	attr("messageGroupMapFactoryType", Text, "cached", Supported, "how owners of message groups are "+
		"remembered: cached?cacheSize=N, bucket?bucketCount=N&cacheSize=N, or simple"),
	attr("enableAudit", Bool, "true", Supported, "detects and drops duplicate messages"),
	attr("maxProducersToAudit", Int, "1024", Supported,
		"how many producers duplicate detection remembers. A failover: producer also stays while it "+
			"is open or the destination has messages, and for ten minutes after its connection has "+
			"broken. ActiveMQ's default is 64").from(0),
	attr("maxQueueAuditDepth", Int, "10000", Supported,
		"how many messages of each producer duplicate detection remembers. An older resend is "+
			"searched for among the queued messages").from(0),
	attr("maxAuditDepth", Int, "10000", NoEffect, "maxQueueAuditDepth applies instead").from(0),
	attr("queuePrefetch", Int, "1000", Supported,
		"the prefetch of queue consumers that use the client's default. With 0 in any of the four "+
			"prefetches, OpenWire consumers pull each message, and STOMP and MQTT consumers have a "+
			"prefetch of 1").from(0),
	attr("queueBrowserPrefetch", Int, "500", Supported,
		"the prefetch of browsers that use the client's default").from(0),
	attr("topicPrefetch", Int, "32767", Supported,
		"the prefetch of topic consumers that use the client's default").from(0),
	attr("durableTopicPrefetch", Int, "100", Supported,
		"the prefetch of durable subscribers that use the client's default").from(0),
	attr("usePrefetchExtension", Bool, "true", Supported,
		"messages that were delivered but not acknowledged do not count against the prefetch"),
	attr("alwaysRetroactive", Bool, "false", Supported, "all consumers of the topic are retroactive. "+
		"A durable subscription is so only if its consumer asks for it"),
	attr("gcInactiveDestinations", Bool, "false", Supported, "deletes a destination without "+
		"messages, producers, consumers and durable subscriptions. It needs the broker's "+
		"schedulePeriodForDestinationPurge"),
	attr("inactiveTimeoutBeforeGC", Millis, "60000", Supported,
		"how long after a sweep found it unused a destination is deleted. 0 or less means never"),
	attr("inactiveTimoutBeforeGC", Millis, "60000", Supported,
		"an older spelling of inactiveTimeoutBeforeGC"),
	attr("gcWithNetworkConsumers", Bool, "false", Supported,
		"the consumers of bridges do not keep a destination in use"),
	attr("gcWithOnlyWildcardConsumers", Bool, "false", Supported,
		"consumers of a wildcard do not keep a queue in use. They never keep a topic").since(600),
	attr("advisoryForConsumed", Bool, "false", Supported,
		"reports consumed messages on ActiveMQ.Advisory.MessageConsumed.*"),
	attr("advisoryForDelivery", Bool, "false", Supported,
		"reports arriving messages on ActiveMQ.Advisory.MessageDelivered.*"),
	attr("advisoryForDispatched", Bool, "false", Supported,
		"reports messages sent to consumers on ActiveMQ.Advisory.MessageDispatched.*").since(518),
	attr("advisoryForDiscardingMessages", Bool, "false", Supported,
		"reports messages dropped for a topic's consumer on ActiveMQ.Advisory.MessageDiscarded.*"),
	attr("advisoryForSlowConsumers", Bool, "false", Supported, "reports consumers whose prefetch is "+
		"full while messages wait, and those that an abortSlowAckConsumerStrategy finds slow, on "+
		"ActiveMQ.Advisory.SlowConsumer.*"),
	attr("advisoryForFastProducers", Bool, "false", Supported,
		"reports sends to a full destination on ActiveMQ.Advisory.FastProducer.*"),
	attr("advisdoryForFastProducers", Bool, "false", Supported,
		"an older spelling of advisoryForFastProducers"),
	attr("advisoryWhenFull", Bool, "false", Supported,
		"reports a full destination on ActiveMQ.Advisory.FULL.*"),
	attr("sendAdvisoryIfNoConsumers", Bool, "false", Supported,
		"sends non-persistent messages that have no consumer to ActiveMQ.Advisory.NoConsumer.*"),
	attr("includeBodyForAdvisory", Bool, "false", Supported,
		"advisories about messages include their bodies"),
	attr("sendDuplicateFromStoreToDLQ", Bool, "false", Supported,
		"a duplicate that arrives at a queue becomes a dead letter. If false, it is only counted"),
	attr("reduceMemoryFootprint", Bool, "false", NoEffect, "a body is never held twice"),
	attr("doOptimzeMessageStorage", Bool, "true", NoEffect, ""),
	attr("optimizeMessageStoreInFlightLimit", Int, "10", NoEffect, ""),
	attr("persistJMSRedelivered", Bool, "true", Supported, "after a restart, a message that a "+
		"client may have received has the redelivered flag. ActiveMQ's default is false"),
	attr("maxDestinations", Int, "-1", Supported, "how many destinations may match this entry "+
		"before clients cannot create more. -1 means no limit").from(-1),
	attr("useTopicSubscriptionInflightStats", Bool, "true", NoEffect, ""),
	attr("advancedNetworkStatisticsEnabled", Bool, "false", NoEffect,
		"messages that cross bridges are always counted").since(600),
	missing("advancedMessageStatisticsEnabled", Bool, "false", differs("a destination does not "+
		"report the id, client and times of its latest message", "use hopwire trace")).since(600),
	attr("allowTempDestinationStealing", Bool, "false", Supported, "other connections may consume "+
		"from a temporary destination. With --compat=5, those of its creator's user always may. "+
		"Watchers always need it").since(518),
}

var policyProperties = []Property{
	one("dispatchPolicy", Supported,
		"which of a topic's consumers and bridges are served, and in which order",
		"roundRobinDispatchPolicy",
		"strictOrderDispatchPolicy", "simpleDispatchPolicy", "priorityDispatchPolicy",
		"priorityNetworkDispatchPolicy", "clientIdFilterDispatchPolicy"),
	one("subscriptionRecoveryPolicy", Supported,
		"the earlier messages that a retroactive consumer gets",
		recoveryNames...),
	one("deadLetterStrategy", Supported, "where dead letters go", "sharedDeadLetterStrategy",
		"individualDeadLetterStrategy", "discarding"),
	one("pendingMessageLimitStrategy", Supported,
		"how many topic messages may wait for a consumer. It does not apply to bridges or advisories",
		"constantPendingMessageLimitStrategy", "prefetchRatePendingMessageLimitStrategy"),
	one("messageEvictionStrategy", Supported, "which messages are dropped above that limit",
		"oldestMessageEvictionStrategy", "oldestMessageWithLowestPriorityEvictionStrategy",
		"uniquePropertyMessageEvictionStrategy"),
	one("slowConsumerStrategy", Supported, "what happens to slow consumers",
		"abortSlowConsumerStrategy", "abortSlowAckConsumerStrategy"),
	one("pendingQueuePolicy", Supported, "where a queue's messages wait", "storeCursor",
		"vmQueueCursor", "fileQueueCursor"),
	one("pendingDurableSubscriberPolicy", Supported, "where a durable subscription's messages wait",
		"storeDurableSubscriberCursor", "vmDurableCursor", "fileDurableSubscriberCursor"),
	one("pendingSubscriberPolicy", Supported, "where a topic consumer's messages wait", "vmCursor",
		"fileCursor"),
	one("networkBridgeFilterFactory", Supported, "when messages may cross bridges",
		"conditionalNetworkBridgeFilterFactory", "defaultNetworkBridgeFilterFactory"),
	one("messageGroupMapFactory", Supported, "how owners of message groups are remembered",
		"cachedMessageGroupMapFactory", "messageGroupHashBucketFactory",
		"simpleMessageGroupMapFactory"),
	one("messageInterceptorStrategy", Supported, "overrides headers of arriving messages",
		interceptorNames...),
	one("destination", Supported, "in place of queue or topic", destinationNames...),
}
