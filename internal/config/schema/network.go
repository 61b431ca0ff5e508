package schema

import "slices"

// networkElements are the network connectors.
var networkElements = []*Element{
	{Name: "networkConnector", Doc: "forwards messages to other brokers",
		Attributes: append([]Attribute{
			attr("uri", Text, "", Honoured, "static:(...), masterslave:(...), multicast:// or dns://"),
			attr("discoveryURI", Text, "", Honoured, "the same"),
			attr("discoveryAgent", Object, "", Refused, "write the URI into the file"),
		}, connectorAttributes...), Properties: connectorProperties},
	{Name: "multicastNetworkConnector", Status: Later, Open: true,
		Doc: "one bridge over a group transport"},
	{Name: "ldapNetworkConnector", Status: Later, Open: true, Doc: "brokers from a directory"},
}

var connectorProperties = []Property{
	many("dynamicallyIncludedDestinations", Honoured, "only demand for these", destinationNames...),
	many("staticallyIncludedDestinations", Honoured, "these without demand", destinationNames...),
	many("excludedDestinations", Honoured, "never these", destinationNames...),
	many("durableDestinations", Honoured, "dynamicOnly holds for all other topics",
		destinationNames...),
	one("sslContext", Later, "keys and certificates", "sslContext"),
	one("bridgeFactory", Later, "a Java class cannot be loaded"),
	one("connectionFilter", Later,
		"a Java class cannot be loaded; a bridge to the broker itself is left out anyway"),
	one("brokerService", Tolerated, ""),
}

// connectorAttributes are the settings of every kind of network connector.
var connectorAttributes = []Attribute{
	attr("name", Text, "NC", Honoured, "part of client ids and durable names"),
	attr("localUri", Text, "", Tolerated, "a bridge is always inside its broker"),
	attr("brokerName", Text, "", Tolerated, "the broker's own is used"),
	attr("brokerURL", Text, "", Tolerated, "the broker's published address is used"),
	attr("userName", Text, "", Honoured, "at the peer, unless remoteUserName is set"),
	attr("password", Text, "", Honoured, "of userName"),
	attr("remoteUserName", Text, "", Honoured, "for the remote broker, instead"),
	attr("remotePassword", Text, "", Honoured, "of remoteUserName"),
	attr("duplex", Bool, "false", Honoured, "forward both ways over one connection"),
	attr("staticBridge", Bool, "false", Honoured, "only staticallyIncludedDestinations"),
	attr("dynamicOnly", Bool, "false", Honoured,
		"forward for durable subscribers only once one has connected"),
	attr("conduitSubscriptions", Bool, "true", Honoured, "one subscription for all consumers"),
	attr("conduitNetworkQueueSubscriptions", Bool, "false", Honoured,
		"also for those that are bridges"),
	attr("conduitWeight", Text, "one", Honoured, "Hopwire's own: consumers gives that "+
		"subscription a turn for each consumer behind it").oneOf("one", "consumers"),
	attr("destinationFilter", Text, "", Honoured, "which advisories are asked for"),
	attr("syncDurableSubs", Bool, "false", Honoured,
		"compare durable subscribers with an ActiveMQ peer at each link"),
	attr("useVirtualDestSubs", Bool, "false", Honoured,
		"consumers behind included virtual destinations of the peer are demand"),
	attr("bridgeTempDestinations", Bool, "true", Honoured, "temporary destinations cross, too"),
	attr("decreaseNetworkConsumerPriority", Bool, "false", Honoured,
		"local consumers first, then near brokers").six("true"),
	attr("consumerPriorityBase", Int, "-5", Honoured, "that lower priority").within(-128, 127),
	attr("networkTTL", Int, "1", Honoured, "hops of subscriptions and messages; -1 any; with no "+
		"TTL given, Hopwire brokers route over any distance among themselves").from(-1),
	attr("consumerTTL", Int, "1", Honoured, "hops of subscriptions; -1 any").from(-1),
	attr("messageTTL", Int, "1", Honoured, "hops of messages; -1 any").from(-1),
	attr("prefetchSize", Int, "1000", Honoured, "window of each subscription").from(1),
	attr("advisoryPrefetchSize", Int, "0", Honoured,
		"window for advisories; 0 prefetchSize").from(0),
	attr("advisoryAckPercentage", Int, "75", Honoured,
		"part of it that is acked at a time").within(1, 100),
	attr("dispatchAsync", Bool, "true", Tolerated, "there is no other way"),
	attr("alwaysSyncSend", Bool, "true", Honoured, "wait for answers to all messages"),
	attr("suppressDuplicateQueueSubscriptions", Bool, "false", Honoured,
		"one way to a consumer in a ring"),
	attr("suppressDuplicateTopicSubscriptions", Bool, "true", Honoured, "the same for topics"),
	attr("useCompression", Bool, "false", Honoured, "compress bodies up to 1 MiB, where it saves"),
	attr("checkDuplicateMessagesOnDuplex", Bool, "false", Tolerated,
		"drop what arrives twice; receipts do it anyway"),
	attr("advisoryForFailedForward", Bool, "false", Honoured,
		"tell of messages that can never cross"),
	attr("useBrokerNamesAsIdSeed", Bool, "true", Tolerated, "ids always have them").since(518),
	attr("useBrokerNameAsIdSees", Bool, "true", Tolerated, "the same, as 5.17 spells it"),
	attr("gcDestinationViews", Bool, "true", Tolerated, "views cost nothing"),
	attr("gcSweepTime", Millis, "60000", Tolerated, "there are no views to sweep"),
	attr("clientIdToken", Text, "_", Honoured, "separator in client ids"),
	attr("autoStart", Bool, "true", Honoured, "false: it waits to be started by hand").since(518),
	attr("inDoubtTimeout", Patience, "300000", Honoured, "Hopwire's own: how long a copy that a "+
		"peer did not answer for waits for it; never, or -1: for ever"),
	attr("forwardAhead", Bool, "false", Honoured, "Hopwire's own: forward persistent messages "+
		"before they are on the disk here"),
	attr("adjustExpiration", Text, "later", Honoured, "Hopwire's own: put expirations on the "+
		"peer's clock: if that is later, always or never").oneOf("later", "always", "never"),
	attr("objectName", Text, "", Tolerated, "there is no JMX"),
	attr("connectorURI", Text, "", Tolerated, "there is no JMX"),
	attr("sslContext", Object, "", Later, "there is no TLS"),
	attr("bridgeFactory", Object, "", Later, "a Java class cannot be loaded"),
	attr("connectionFilter", Object, "", Later,
		"a Java class cannot be loaded; a bridge to the broker itself is left out anyway"),
	attr("brokerService", Object, "", Tolerated, "it is the broker around the connector"),
}

// agentOptions are the options behind the list of a static or masterslave URI.
var agentOptions = []Attribute{
	attr("initialReconnectDelay", Millis, "1000", Honoured, "wait after a failure").from(1),
	attr("maxReconnectDelay", Millis, "30000", Honoured,
		"most wait; at least initialReconnectDelay").from(1),
	attr("useExponentialBackOff", Bool, "true", Honoured, "longer each time"),
	attr("backOffMultiplier", Float, "2", Honoured, "by this factor, at least 1"),
	attr("maxReconnectAttempts", Int, "0", Honoured,
		"failures in a row after which a bridge stops; 0 or less never"),
	attr("minConnectTime", Millis, "5000", Honoured, "a shorter life counts as a failure").from(0),
	attr("group", Text, "", Tolerated, "only multicast has groups"),
	attr("discovered.*", Text, "", Honoured, "options for the address of every peer"),
}

var masterSlaveOptions = merged(agentOptions, []Attribute{
	attr("randomize", Bool, "false", Honoured, "the order is by chance, made once at start"),
}, failoverOptions)

var multicastOptions = merged([]Attribute{
	attr("group", Text, "default", Honoured, "brokers find those of the same group"),
	attr("keepAliveInterval", Millis, "500", Honoured,
		"between announcements; a broker that misses ten is forgotten").intFrom(10),
	attr("timeToLive", Int, "1", Honoured, "of datagrams; 1 stays in the subnet").within(0, 255),
	attr("loopBackMode", Bool, "false", Honoured, "true: this machine does not hear what it sends"),
	attr("networkInterface", Text, "", Honoured, "to send on, by name; else as the routes say"),
	attr("interface", Text, "", Honoured, "the same, by its address"),
	attr("joinNetworkInterface", Text, "", Honoured, "to listen on; else the one to send on"),
	attr("initialReconnectDelay", Millis, "5000", Honoured, "wait after a failure").from(1),
	attr("useExponentialBackOff", Bool, "false", Honoured, "longer each time"),
}, agentOptions)

var dnsOptions = merged([]Attribute{
	attr("refreshInterval", Millis, "5000", Honoured, "between questions to the DNS").intFrom(10),
}, agentOptions)

// merged gives the rows of several tables; of those with one name the first.
func merged(tables ...[]Attribute) (out []Attribute) {
	for _, a := range slices.Concat(tables...) {
		if !slices.ContainsFunc(out, func(x Attribute) bool { return x.Name == a.Name }) {
			out = append(out, a)
		}
	}
	return out
}

// failoverOptions are the options behind the list of a failover or masterslave URI.
var failoverOptions = []Attribute{
	attr("initialReconnectDelay", Millis, "10", Tolerated, "the connector's back-off is used"),
	attr("maxReconnectDelay", Millis, "30000", Tolerated, ""),
	attr("useExponentialBackOff", Bool, "true", Tolerated, ""),
	attr("backOffMultiplier", Float, "2", Tolerated, ""),
	attr("randomize", Bool, "true", Honoured,
		"the order is by chance, made once at start; false: as written"),
	attr("maxReconnectAttempts", Int, "-1", Tolerated, ""),
	attr("startupMaxReconnectAttempts", Int, "-1", Tolerated, ""),
	attr("timeout", Millis, "-1", Tolerated, ""),
	attr("backup", Bool, "false", Tolerated, ""),
	attr("backupPoolSize", Int, "1", Tolerated, ""),
	attr("priorityBackup", Bool, "false", Later, "a link that works is kept"),
	attr("priorityURIs", Text, "", Later, ""),
	attr("trackMessages", Bool, "false", Tolerated, ""),
	attr("maxCacheSize", Size, "131072", Tolerated, ""),
	attr("updateURIsSupported", Bool, "true", Later, "a bridge stays with its own addresses"),
	attr("rebalanceUpdateURIs", Bool, "true", Tolerated, ""),
	attr("updateURIsURL", Text, "", Later, ""),
	attr("warnAfterReconnectAttempts", Int, "10", Tolerated, ""),
	attr("nested.*", Text, "", Honoured, "options for every member"),
}
