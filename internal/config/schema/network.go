package schema

import "slices"

const listPeers = "list the peers in a <networkConnector> with uri=\"static:(tcp://host:port)\""

// networkElements are the network connectors.
var networkElements = []*Element{
	{Name: "networkConnector", Doc: "forwards messages to other brokers",
		Attributes: append([]Attribute{
			attr("uri", Text, "", Supported,
				"the peers: static:(...), masterslave:(...), multicast:// or dns://"),
			attr("discoveryURI", Text, "", Supported, "another name for uri"),
			missing("discoveryAgent", Object, "", refusal("name the peers in the uri attribute")).
				with(Refused),
		}, connectorAttributes...), Properties: connectorProperties},
	missingElement("multicastNetworkConnector", Unsupported, "one bridge over a group transport",
		unserved("the connector never connects", listPeers)),
	missingElement("ldapNetworkConnector", Unsupported, "finds peers in an LDAP directory",
		unserved("the connector never connects", listPeers)),
}

var connectorProperties = []Property{
	many("dynamicallyIncludedDestinations", Supported, "only demand for these destinations is served",
		destinationNames...),
	many("staticallyIncludedDestinations", Supported,
		"these destinations are forwarded even without demand", destinationNames...),
	many("excludedDestinations", Supported, "these destinations are never forwarded",
		destinationNames...),
	many("durableDestinations", Supported, "all other topics are treated as with dynamicOnly",
		destinationNames...),
	one("sslContext", Supported, "keys and certificates in place of the broker's", "sslContext"),
	missingChild("bridgeFactory", noJavaCode),
	missingChild("connectionFilter", differs("every peer gets a bridge, except the broker itself",
		"list only the wanted peers in the uri")),
	one("brokerService", NoEffect, "a connector belongs to the broker around it"),
}

// connectorAttributes are the settings of every kind of network connector.
var connectorAttributes = []Attribute{
	attr("name", Text, "NC", Supported, "the connector's name. It is part of client ids and of the "+
		"names of network durable subscriptions"),
	attr("localUri", Text, "", NoEffect, "a bridge always runs inside its broker"),
	attr("brokerName", Text, "", NoEffect, "the broker's own name is used"),
	attr("brokerURL", Text, "", NoEffect, "the broker's published address is used"),
	attr("userName", Text, "", Supported, "the user at the peer, unless remoteUserName is set"),
	attr("password", Text, "", Supported, "the password of userName"),
	attr("remoteUserName", Text, "", Supported, "the user at the peer, in place of userName"),
	attr("remotePassword", Text, "", Supported, "the password of remoteUserName"),
	attr("duplex", Bool, "false", Supported, "forwards in both directions over one connection"),
	attr("staticBridge", Bool, "false", Supported, "forwards only staticallyIncludedDestinations"),
	attr("dynamicOnly", Bool, "false", Supported,
		"forwards for a durable subscriber only after it has connected"),
	attr("conduitSubscriptions", Bool, "true", Supported,
		"one subscription stands for all of a peer's consumers of a destination"),
	attr("conduitNetworkQueueSubscriptions", Bool, "false", Supported,
		"conduitSubscriptions also covers queue consumers that are bridges"),
	attr("balanceQueues", Bool, "true", Supported, "while consumers compete for a queue, a bridge "+
		"to a Hopwire broker takes only what those behind it can work off").own(),
	attr("conduitWeight", Text, "one", Supported, "with consumers, a conduit subscription gets one "+
		"turn in dispatch for each consumer behind it").oneOf("one", "consumers").own(),
	attr("destinationFilter", Text, "", Supported,
		"the advisory topics that the bridge subscribes to"),
	attr("syncDurableSubs", Bool, "false", Supported,
		"compares durable subscriptions with an ActiveMQ peer each time the bridge connects"),
	attr("useVirtualDestSubs", Bool, "false", Supported,
		"consumers behind the peer's included virtual destinations count as demand"),
	attr("bridgeTempDestinations", Bool, "true", Supported, "also forwards temporary destinations"),
	attr("decreaseNetworkConsumerPriority", Bool, "false", Supported,
		"serves local consumers first, then the nearest brokers").six("true"),
	attr("consumerPriorityBase", Int, "-5", Supported, "the priority of a neighbour's consumers "+
		"under decreaseNetworkConsumerPriority").within(-128, 127),
	attr("networkTTL", Int, "1", Supported, "how many hops subscriptions and messages travel. -1 "+
		"means any number. If no TTL is set, Hopwire brokers route over any distance among themselves, "+
		"unless they run with --one-hop").from(-1),
	attr("consumerTTL", Int, "1", Supported,
		"how many hops subscriptions travel. -1 means any number").
		from(-1),
	attr("messageTTL", Int, "1", Supported, "how many hops messages travel. -1 means any number").
		from(-1),
	attr("prefetchSize", Int, "1000", Supported, "the prefetch of each of the bridge's subscriptions").
		from(1).strict(),
	attr("advisoryPrefetchSize", Int, "0", Supported,
		"the prefetch for advisories. 0 means prefetchSize, but at least 1000").from(0),
	attr("advisoryAckPercentage", Int, "75", Supported,
		"the share of the advisory prefetch that is acknowledged at a time").within(1, 100),
	attr("dispatchAsync", Bool, "true", NoEffect, "dispatch is always asynchronous"),
	attr("alwaysSyncSend", Bool, "true", Supported,
		"waits for the peer's confirmation of non-persistent messages, too"),
	attr("suppressDuplicateQueueSubscriptions", Bool, "false", Supported,
		"keeps only one route to a queue's consumer in a ring"),
	attr("suppressDuplicateTopicSubscriptions", Bool, "true", Supported,
		"keeps only one route to a topic's consumer in a ring"),
	attr("useCompression", Bool, "false", Supported,
		"compresses bodies of up to 1 MiB, if that makes them smaller"),
	attr("checkDuplicateMessagesOnDuplex", Bool, "false", NoEffect, "duplicates are always detected"),
	attr("advisoryForFailedForward", Bool, "false", Supported,
		"publishes an advisory for a message that can never be forwarded"),
	attr("useBrokerNamesAsIdSeed", Bool, "true", NoEffect, "ids always contain the brokers' names").
		since(518),
	attr("useBrokerNameAsIdSees", Bool, "true", NoEffect,
		"ActiveMQ 5.17's spelling of useBrokerNamesAsIdSeed"),
	attr("gcDestinationViews", Bool, "true", NoEffect, "a bridge's destinations have no MBeans"),
	attr("gcSweepTime", Millis, "60000", NoEffect, "a bridge's destinations have no MBeans"),
	attr("clientIdToken", Text, "_", Supported, "the separator in the bridge's client ids"),
	attr("autoStart", Bool, "true", Supported,
		"if false, the connector waits for hopwire connector start").since(518),
	attr("inDoubtTimeout", Timeout, "", Supported, "how long a message that is in doubt waits for "+
		"its peer to return. By default it waits until the peer is retired, or returns with a new "+
		"store. With never or -1, a new store does not end the wait").own(),
	attr("tokenEndpoint", Text, "", Supported, "the URL at which the bridge gets an OAuth 2 token as "+
		"its password. Its user and password at the peer are then the client's id and secret").own(),
	attr("tokenScope", Text, "", Supported, "the scope of the request for a token").own(),
	attr("tokenAudience", Text, "", Supported, "the audience of the request for a token").own(),
	attr("tokenCaCertificate", Text, "", Supported,
		"a PEM file with the certificates that are trusted for tokenEndpoint").own(),
	attr("forwardAhead", Bool, "false", Supported,
		"forwards persistent messages before they are on this broker's disk").own(),
	attr("routing", Bool, "", Supported, "whether a connector without a TTL reaches any distance "+
		"between Hopwire brokers; by default it does unless the broker runs with --one-hop, as the "+
		"packages do").own(),
	attr("followDevices", Text, "auto", Supported, "lets an MQTT client's session follow it across "+
		"the bridge; auto means if the connector has no include list, and excludes none of the "+
		"session's topics").oneOf("auto", "true", "false").own(),
	attr("adjustExpiration", Text, "later", Supported, "converts expiration times to the peer's "+
		"clock: only if that makes them later, always, or never").oneOf("later", "always", "never").own(),
	attr("objectName", Text, "", NoEffect, "it belongs to ActiveMQ's own MBean"),
	attr("connectorURI", Text, "", NoEffect, "it belongs to ActiveMQ's own MBean"),
}

const (
	firstDelay   = "the delay before the first attempt to reconnect"
	growingDelay = "increases the delay after each failure"
	ownBackOff   = "the network connector's own back-off applies"
)

// agentOptions are the options after the list of a static or masterslave URI.
var agentOptions = []Attribute{
	attr("initialReconnectDelay", Millis, "1000", Supported, firstDelay).from(1),
	attr("maxReconnectDelay", Millis, "30000", Supported,
		"the longest delay. It is at least initialReconnectDelay").from(1),
	attr("useExponentialBackOff", Bool, "true", Supported, growingDelay),
	attr("backOffMultiplier", Float, "2", Supported,
		"the factor by which the delay grows, at least 1"),
	attr("maxReconnectAttempts", Int, "0", Supported,
		"a bridge stops after this many failures in a row. 0 or less means never"),
	attr("minConnectTime", Millis, "5000", Supported,
		"a connection that closes sooner counts as a failure").from(0),
	attr("group", Text, "", NoEffect, "only multicast has groups"),
	attr("discovered.*", Text, "", Supported, "an option for the URI of every peer"),
}

var masterSlaveOptions = merged(agentOptions, []Attribute{
	attr("randomize", Bool, "false", Supported, "shuffles the addresses once at start"),
}, failoverOptions)

var multicastOptions = merged([]Attribute{
	attr("group", Text, "default", Supported, "brokers find only those of the same group"),
	attr("keepAliveInterval", Millis, "500", Supported,
		"the time between announcements. A broker that misses ten is forgotten").intFrom(10),
	attr("timeToLive", Int, "1", Supported, "the TTL of the datagrams. 1 keeps them in the subnet").
		within(0, 255),
	attr("loopBackMode", Bool, "false", Supported,
		"if true, this machine does not receive its own announcements"),
	attr("networkInterface", Text, "", Supported,
		"the name of the interface to send on. By default it is chosen automatically"),
	attr("interface", Text, "", Supported, "the address of the interface to send on"),
	attr("joinNetworkInterface", Text, "", Supported,
		"the interface to listen on. By default the one to send on"),
	attr("initialReconnectDelay", Millis, "5000", Supported, firstDelay).from(1),
	attr("useExponentialBackOff", Bool, "false", Supported, growingDelay),
}, agentOptions)

var dnsOptions = merged([]Attribute{
	attr("refreshInterval", Millis, "5000", Supported, "the time between DNS queries").intFrom(10),
	attr("transportType", Text, "tcp", Supported, "the scheme to dial the peers with: tcp or ssl"),
	missing("queryInterval", Int, "", differs("DNS is queried every refreshInterval",
		"set refreshInterval, in milliseconds")),
}, agentOptions)

// merged concatenates tables, keeping the first row of each name.
func merged(tables ...[]Attribute) (out []Attribute) {
	for _, a := range slices.Concat(tables...) {
		if !slices.ContainsFunc(out, func(x Attribute) bool { return x.Name == a.Name }) {
			out = append(out, a)
		}
	}
	return out
}

var noPriority = differs("a bridge stays on a connection that works, and does not return to the "+
	"preferred address", removeIt)

// failoverOptions are the options after the list of a failover or masterslave URI.
var failoverOptions = slices.Concat([]Attribute{
	attr("initialReconnectDelay", Millis, "10", NoEffect, ownBackOff),
	attr("maxReconnectDelay", Millis, "30000", NoEffect, ownBackOff),
	attr("useExponentialBackOff", Bool, "true", NoEffect, ownBackOff),
	attr("backOffMultiplier", Float, "2", NoEffect, ownBackOff),
	attr("reconnectDelayExponent", Float, "2", NoEffect, ownBackOff),
	attr("randomize", Bool, "true", Supported,
		"shuffles the addresses once at start. If false, they are tried as written"),
	missing("priorityBackup", Bool, "false", noPriority),
	missing("priorityURIs", Text, "", noPriority),
	missing("updateURIsSupported", Bool, "true",
		harmless("a bridge always keeps to the addresses in its uri")),
	missing("updateURIsURL", Text, "", differs("a bridge keeps to the addresses in its uri",
		"list all addresses in the uri")),
	attr("maxCacheSize", Size, "131072", NoEffect, ""),
	attr("nested.*", Text, "", Supported, "an option for the URI of every member"),
},
	tolerated(Int, "maxReconnectAttempts startupMaxReconnectAttempts backupPoolSize "+
		"warnAfterReconnectAttempts maxPullCacheSize"),
	tolerated(Millis, "timeout reconnectDelay"),
	tolerated(Bool,
		"backup trackMessages trackTransactionProducers rebalanceUpdateURIs reconnectSupported"))
