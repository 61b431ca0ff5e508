package schema

const inTheStore = "scheduled messages are kept in the broker's store"

// schedulerElements are the redelivery plugin and its policies.
var schedulerElements = []*Element{
	{Name: "redeliveryPlugin", Doc: "redelivers failed messages after a delay. It needs " +
		"schedulerSupport", Attributes: append([]Attribute{
		attr("sendToDlqIfMaxRetriesExceeded", Bool, "true", Supported,
			"a message that has used up its redeliveries becomes a dead letter. Otherwise it is discarded"),
		attr("fallbackToDeadLetter", Bool, "true", Supported,
			"a message for which there is no policy becomes a dead letter. Otherwise it is discarded"),
	}, tolerated(Object, "adminConnectionContext next")...), Properties: []Property{
		one("redeliveryPolicyMap", Supported, "the policies", "redeliveryPolicyMap"),
	}},
	{Name: "redeliveryPolicyMap", Doc: "redelivery policies by destination", Properties: []Property{
		many("redeliveryPolicyEntries", Supported, "the most specific entry that matches applies",
			"redeliveryPolicy"),
		many("entries", Supported, "another name for redeliveryPolicyEntries", "redeliveryPolicy"),
		one("defaultEntry", Supported, "applies if no entry matches", "redeliveryPolicy"),
	}},
	{Name: "redeliveryPolicy", Doc: "how often and when the broker redelivers a failed message",
		Attributes: []Attribute{
			attr("queue", Text, "", Supported, "names or patterns of queues, separated by commas"),
			attr("topic", Text, "", Supported, "names or patterns of topics, separated by commas"),
			attr("tempQueue", Bool, "false", Supported, "applies to all temporary queues"),
			attr("tempTopic", Bool, "false", Supported, "applies to all temporary topics"),
			attr("maximumRedeliveries", Int, "6", Supported, "-1 means no limit"),
			attr("initialRedeliveryDelay", Millis, "1000", Supported,
				"the delay before the first redelivery"),
			attr("redeliveryDelay", Millis, "1000", Supported, "the delay before each later one"),
			attr("useExponentialBackOff", Bool, "false", Supported,
				"each delay is the one before it times backOffMultiplier"),
			attr("backOffMultiplier", Float, "5", Supported, "see useExponentialBackOff"),
			attr("maximumRedeliveryDelay", Millis, "-1", Supported,
				"the longest delay of the back-off. -1 means no limit"),
			attr("useCollisionAvoidance", Bool, "false", Supported,
				"varies each delay after the first at random"),
			attr("collisionAvoidancePercent", Int, "15", Supported, "by how much, in both directions"),
			attr("preDispatchCheck", Bool, "true", NoEffect, "it applies to clients only"),
		}, Properties: []Property{one("destination", Supported, "in place of queue or topic", "queue",
			"topic", "tempQueue", "tempTopic")}},
}
