package schema

import "slices"

// persistenceAdapters are the elements that a persistenceAdapter property takes.
var persistenceAdapters = []string{"kahaDB", "mKahaDB", "memoryPersistenceAdapter",
	"jdbcPersistenceAdapter", "replicatedStore", "journalPersistenceAdapter", "journaledJDBC",
	"levelDB", "replicatedLevelDB", "amqPersistenceAdapter", "kahaPersistenceAdapter"}

// destinationNames are the elements that name a destination.
var destinationNames = []string{"queue", "topic", "tempQueue", "tempTopic"}

// brokerElements are the broker itself, its limits and its management.
var brokerElements = []*Element{
	{Name: "broker", Doc: "a message broker", Attributes: brokerAttributes,
		Properties: brokerProperties},
	{Name: "userLimit", Doc: "Hopwire only. The limit of one user, in place of maxConnectionsPerUser",
		Attributes: []Attribute{
			attr("username", Text, "", Supported, "the user's name"),
			attr("maxConnections", Int, "", Supported, "how many connections the user may have to this "+
				"broker. -1 means no limit, and 0 allows none").from(-1).strict(),
		}},
	{Name: "systemUsage", Doc: "the limits of memory, store and temp store",
		Attributes: slices.Concat([]Attribute{
			attr("sendFailIfNoSpace", Bool, "false", Supported,
				"at a limit, a send fails instead of blocking"),
			attr("sendFailIfNoSpaceAfterTimeout", Millis, "0", Supported,
				"at a limit, a send blocks this long and then fails").from(0),
			attr("checkLimitsLogLevel", Text, "warn", NoEffect, ""),
			attr("name", Text, "", NoEffect, ""),
			attr("sendFailIfNoSpaceExplicitySet", Bool, "", NoEffect, ""),
		}, tolerated(Object, "adapter executor jobSchedulerStore parent tempStore")),
		Properties: []Property{
			one("memoryUsage", Supported, "memory for messages", "memoryUsage"),
			one("storeUsage", Supported, "disk space for persistent messages", "storeUsage"),
			one("tempUsage", Supported, "disk space for the temp store", "tempUsage"),
			one("jobSchedulerUsage", Supported, "space for scheduled messages", "jobSchedulerUsage"),
		}},
	{Name: "memoryUsage", Doc: "the memory limit", Attributes: slices.Concat([]Attribute{
		attr("percentOfJvmHeap", Percent, "", Supported, "the limit as a share of the -Xmx in "+
			"ActiveMQ's Java options, or else of 1 GiB; see docs/operating/sizing.md for small "+
			"machines. 0 means no limit"),
	}, usageAttributes("1 gb"), tolerated(Text, "portion usage"))},
	{Name: "storeUsage", Doc: "the limit of the store", Attributes: diskUsage("100 gb")},
	{Name: "tempUsage", Doc: "the limit of the temp store", Attributes: diskUsage("50 gb")},
	{Name: "jobSchedulerUsage", Doc: "the limit of scheduled messages",
		Attributes: diskUsage("50 gb")},
	{Name: "managementContext", Status: NoEffect, Open: true,
		Doc: "JMX settings. The port that `hopwire start --jmx` opens uses `jmxDomainName`, " +
			"`connectorPath` and the password file of `environment`",
		Attributes: []Attribute{
			attr("createConnector", Bool, "", Supported, "only the flag `--jmx` opens the port"),
			missing("connectorPort", Int, "1099", harmless("the flag --jmx sets the port")),
		}},
	sslContext,
	{Name: "taskRunnerFactory", Status: NoEffect, Open: true, Doc: "settings of Java threads"},
	{Name: "defaultIOExceptionHandler", Status: NoEffect, Open: true,
		Doc: "how ActiveMQ reacts to a disk error"},
	{Name: "leaseLockerIOExceptionHandler", Status: NoEffect, Open: true,
		Doc: "how ActiveMQ reacts to a lost lease. Hopwire becomes a slave"},
	{Name: "jDBCIOExceptionHandler", Status: NoEffect, Open: true,
		Doc: "how ActiveMQ reacts to a database error. Hopwire blocks senders and connects again"},
	missingElement("proxyConnector", Unsupported, "a relay to another broker", noProxy),
	missingElement("jmsQueueConnector", Unsupported, "a queue bridge to another JMS provider",
		noJMSBridge),
	missingElement("jmsTopicConnector", Unsupported, "a topic bridge to another JMS provider",
		noJMSBridge),
	{Name: "jobSchedulerStoreImpl", Status: NoEffect, Open: true, Doc: inTheStore},
}

// usageAttributes are the settings that all usages share.
func usageAttributes(limit string) []Attribute {
	return append([]Attribute{
		attr("limit", Size, limit, Supported, "the limit in bytes. 0 means no limit"),
		attr("usagePortion", Float, "1", NoEffect, ""),
		attr("percentUsageMinDelta", Size, "1", NoEffect, ""),
		attr("pollingTime", Millis, "100", NoEffect, ""),
		attr("name", Text, "", NoEffect, ""),
		attr("percentUsage", Int, "", NoEffect, ""),
	}, tolerated(Object, "executor limiter parent")...)
}

func diskUsage(limit string) []Attribute {
	return append(usageAttributes(limit),
		attr("percentLimit", Percent, "", Supported, "the limit as a share of total. 0 means no limit"),
		attr("total", Size, "0", Supported,
			"the size that percentLimit refers to. 0 means the whole disk"),
		attr("store", Object, "", NoEffect, ""))
}

var brokerAttributes = slices.Concat([]Attribute{
	attr("brokerName", Text, "localhost", Supported, "the broker's name, unique in a network. It has "+
		"at most 255 characters, and any other than a-z A-Z 0-9 . _ - : becomes _"),
	attr("brokerId", Text, "", Supported,
		"the id in broker paths. By default it is generated once and stored"),
	attr("dataDirectory", Text, "activemq-data", Supported,
		"the parent of the broker's own directory, which is named after the broker"),
	attr("dataDirectoryFile", Text, "", Supported, "another name for dataDirectory"),
	attr("tmpDataDirectory", Text, "", Supported, "the directory in which the temp store is created. "+
		"The temp store is wiped at start. By default tmp_storage in the broker's directory"),
	attr("persistent", Bool, "true", Supported,
		"if false, there is no store, and persistent messages stay in memory"),
	attr("deleteAllMessagesOnStartup", Bool, "false", Supported,
		"empties the store at start. As in ActiveMQ, scheduled messages stay"),
	attr("useJmx", Bool, "true", NoEffect, "the HTTP port and the JMX port always serve MBeans"),
	attr("enableStatistics", Bool, "true", NoEffect, "counters are always on"),
	attr("advisorySupport", Bool, "true", Supported,
		"publishes advisory topics. Peers need them to learn of demand"),
	attr("anonymousProducerAdvisorySupport", Bool, "false", Supported,
		"reports producers without a destination on ActiveMQ.Advisory.Producer.Anonymous"),
	attr("useVirtualTopics", Bool, "true", Supported,
		"applies the built-in rule for VirtualTopic.>, unless there are destinationInterceptors"),
	attr("useMirroredQueues", Bool, "false", Supported,
		"mirrors every queue to a topic, unless there are destinationInterceptors"),
	attr("useTempMirroredQueues", Bool, "true", Supported, "also mirrors temporary queues"),
	attr("useVirtualDestSubs", Bool, "false", Supported,
		"advertises a consumer of a target to peers as demand for the virtual destination"),
	attr("useVirtualDestSubsOnCreation", Bool, "false", Supported,
		"with useVirtualDestSubs, a target queue counts as demand even without a consumer"),
	attr("keepDurableSubsActive", Bool, "true", NoEffect,
		"offline durable subscriptions cost nothing"),
	attr("enableMessageExpirationOnActiveDurableSubs", Bool, "false", NoEffect,
		"messages of a durable subscription expire whether or not its subscriber is connected"),
	attr("offlineDurableSubscriberTimeout", Millis, "-1", Supported,
		"deletes durable subscriptions that have been offline this long. -1 means never").from(-1),
	attr("offlineDurableSubscriberTaskSchedule", Millis, "300000", Supported,
		"how often offlineDurableSubscriberTimeout is checked").from(1),
	attr("roamingClients", Bool, "false", Supported, "clients may use any broker of the network, "+
		"and get what one broker would give. Set it on all brokers").own(),
	attr("leaveOnDiskStall", Bool, "false", Supported, "a broker whose disk has stalled closes its "+
		"clients and its links, if a linked broker with this setting is healthy. A replicated group "+
		"does not use it").own(),
	attr("stopGracePeriod", Millis, "0", Supported, "how long a clean stop waits for clients to "+
		"acknowledge the messages that they have received, and to end their transactions. 0 means 2 s, "+
		"and 0.5 s for a client that does not respond").own().within(0, 3_600_000),
	attr("followDurable", Bool, "false", Supported,
		"a durable subscription follows its subscriber to another broker").own(),
	attr("followDurableTimeout", Millis, "600000", Supported, "how long the subscription that was "+
		"left behind forwards its messages before it is deleted").own(),
	attr("peerGroups", Text, "", Supported, "the groups, separated by commas, whose users may "+
		"connect as another broker's bridge. Without it, every user may").own(),
	attr("rejectDurableConsumers", Bool, "false", Supported, "refuses durable subscriptions"),
	attr("schedulerSupport", Bool, "", Supported,
		"delivers messages with AMQ_SCHEDULED_* properties when they are due. Without the attribute, "+
			"that holds only for the valid requests of this broker's own clients"),
	attr("schedulerDirectory", Text, "", NoEffect, inTheStore),
	attr("schedulerDirectoryFile", Text, "", NoEffect, inTheStore),
	attr("maxSchedulerRepeatAllowed", Int, "1000", Supported,
		"the highest AMQ_SCHEDULED_REPEAT. -1, which repeats without end, is always allowed"),
	attr("schedulePeriodForDestinationPurge", Millis, "0", Supported, "the time between sweeps for "+
		"unused destinations (see gcInactiveDestinations). 0 means no sweeps"),
	attr("maxPurgedDestinationsPerSweep", Int, "0", Supported,
		"how many destinations one sweep deletes at most. 0 means no limit"),
	attr("allowTempAutoCreationOnSend", Bool, "false", Supported, "a send creates a missing "+
		"temporary destination, which is deleted when the sender's connection closes"),
	attr("cacheTempDestinations", Bool, "false", NoEffect,
		"temporary destinations are deleted when their connection closes"),
	attr("timeBeforePurgeTempDestinations", Millis, "5000", NoEffect,
		"temporary destinations are not cached"),
	attr("populateJMSXUserID", Bool, "false", Supported,
		"sets JMSXUserID to the sender's user name. A message from a trusted peer keeps the one that "+
			"it has"),
	attr("useAuthenticatedPrincipalForJMSXUserID", Bool, "false", Supported,
		"after a certificate login, JMSXUserID is the user's name and not the certificate's subject"),
	attr("monitorConnectionSplits", Bool, "false", Supported,
		"a consumer that failed over to this broker creates no demand at the broker that it left"),
	missing("splitSystemUsageForProducersConsumers", Bool, "false", oneMemoryLimit),
	missing("producerSystemUsagePortion", Percent, "60", oneMemoryLimit),
	missing("consumerSystemUsagePortion", Percent, "40", oneMemoryLimit),
	missing("adjustUsageLimits", Bool, "true", differs("the broker starts even if a limit is larger "+
		"than the memory or disk space that there is", "check the limits in <systemUsage> yourself")),
	attr("schedulePeriodForDiskUsageCheck", Millis, "0", NoEffect,
		"free disk space is always watched"),
	attr("diskUsageCheckRegrowThreshold", Text, "-1", NoEffect, ""),
	attr("networkConnectorStartAsync", Bool, "false", NoEffect,
		"the start never waits for a network connector"),
	missing("useLocalHostBrokerName", Bool, "false", differs("the broker is not named after the host",
		"set brokerName")),
	attr("dedicatedTaskRunner", Bool, "false", NoEffect, "there are no Java threads"),
	attr("virtualThreadTaskRunner", Bool, "false", NoEffect, "").since(600),
	missing("maxInflatedDataSize", Size, "100 mb", differs("Hopwire's own limit on the size of a "+
		"decompressed body applies", removeIt)).since(600),
	missing("restartAllowed", Bool, "true", differs("a master that loses its lease becomes a slave, "+
		"and does not exit", removeIt)),
	missing("systemExitOnShutdownExitCode", Int, "0", differs("a clean stop exits with 0",
		"adapt the script that reads the exit code")),
	attr("maxDuplicateIds", Int, "0", Supported, "how many ids all destinations together remember "+
		"for duplicateWindow, at 40 bytes each. At this number, sends with a new id wait, except that "+
		"destinations with few ids share a reserve of half as many again. 0 means "+
		"16 million, and less with under 2 GiB of memory").own().within(0, 40_000_000),
	attr("maxUncommittedCount", Int, "0", Supported, "a transaction with more sends than this is "+
		"rolled back. 0 means no limit").from(0).since(600),
	attr("maxOpenTransactions", Int, "-1", Supported, "how many transactions may be open or "+
		"prepared on the broker. -1 means no limit, and 0 allows none").from(-1).strict().since(600),
	attr("maxOpenLocalTransactionsPerConnection", Int, "-1", Supported, "how many transactions "+
		"other than XA a connection may have open. -1 means 4,096").from(-1).strict().since(600),
	attr("maxConnectionsPerUser", Int, "-1", Supported, "how many connections a user without a "+
		"userLimit may have to this broker. -1 means no limit, and 0 allows none").from(-1).own(),
	attr("scopeXaTransactionsByUser", Bool, "false", Supported, "only the user who began an XA "+
		"transaction may use and recover it. In ActiveMQ 6.4 the default is true").since(600),
	attr("connectionTakeoverSameUserOnly", Bool, "true", Supported,
		"only the same user may reconnect with the id of a connection that is still open").since(600),
	attr("connectionTakeoverTimeout", Millis, "10000", NoEffect,
		"a connection that is taken over closes at once").since(600),
	attr("rollbackOnlyOnAsyncException", Bool, "true", Supported, "a failed asynchronous send makes "+
		"its transaction roll back. If false, the transaction commits without it"),
	attr("vmConnectorURI", Text, "", NoEffect, "a bridge needs no connection to its own broker"),
	missing("waitForSlave", Bool, "false", noPureSlave),
	missing("passiveSlave", Bool, "false", noPureSlave),
	missing("masterConnectorURI", Text, "", noPureSlave).with(Refused),
	attr("ioExceptionHandler", Object, "", NoEffect, ""),
	attr("managementContext", Object, "", NoEffect, ""),
	attr("tempDataStore", Object, "", NoEffect, ""),
},
	tolerated(Bool, "populateUserNameInMBeans startAsync start useShutdownHook "+
		"systemExitOnShutdown useLoggingForShutdownErrors shutdownOnMasterFailure "+
		"shutdownOnSlaveFailure destroyApplicationContextOnStop destroyApplicationContextOnShutdown "+
		"supportFailOver invalidConnectionUserIdTakeoverStatisticEnabled "+
		"invalidTransactionIdStatisticEnabled invalidXATransactionOwnerIdStatisticEnabled "+
		"openTransactionLimitExceededStatisticEnabled"),
	tolerated(Int, "taskRunnerPriority persistenceThreadPriority storeOpenWireVersion"),
	tolerated(Millis, "mbeanInvocationTimeout waitForSlaveTimeout"),
	tolerated(Object, "brokerObjectName startException"))

var brokerProperties = []Property{
	one("destinationPolicy", Supported, "policies by destination", "policyMap"),
	many("destinations", Supported, "destinations that are created at start", destinationNames...),
	many("destinationInterceptors", Supported, "virtual destinations and mirrored queues",
		"virtualDestinationInterceptor", "mirroredQueue"),
	one("managementContext", Supported, "JMX settings", "managementContext"),
	one("persistenceAdapter", Supported, "the store for persistent messages", persistenceAdapters...),
	one("persistenceFactory", Supported, "an older form of persistenceAdapter",
		"journalPersistenceAdapterFactory", "journaledJDBC", "amqPersistenceAdapterFactory", "mKahaDB",
		"kahaDB"),
	one("systemUsage", Supported, "the limits of memory, store and temp store", "systemUsage"),
	missingChild("consumerSystemUsage", oneMemoryLimit, "systemUsage"),
	missingChild("producerSystemUsage", oneMemoryLimit, "systemUsage"),
	many("transportConnectors", Supported, "the ports that clients and peers connect to",
		"transportConnector"),
	many("networkConnectors", Supported, "the peers that this broker forwards to", "networkConnector",
		"multicastNetworkConnector", "ldapNetworkConnector"),
	many("transportConnectorURIs", Supported,
		"transport connectors, each given as a <value> with its URI", "transportConnector"),
	many("networkConnectorURIs", Supported, "network connectors, each given as a <value> with its URI",
		"networkConnector"),
	many("plugins", Supported, "broker plugins", pluginNames...),
	many("userLimits", Supported, "Hopwire only. The exceptions to maxConnectionsPerUser",
		"userLimit"),
	one("sslContext", Supported, "keys and certificates for TLS", "sslContext"),
	one("ioExceptionHandler", NoEffect, "how ActiveMQ reacts to a disk error",
		"defaultIOExceptionHandler", "leaseLockerIOExceptionHandler", "jDBCIOExceptionHandler"),
	missingChild("jmsBridgeConnectors", noJMSBridge, "jmsQueueConnector", "jmsTopicConnector"),
	missingChild("proxyConnectors", noProxy, "proxyConnector"),
	missingChild("services", noJavaCode),
	missingChild("shutdownHooks", harmless("Hopwire stops cleanly without Java hooks")),
	missingChild("messageAuthorizationPolicy", noMessageRules).with(Restricts),
	one("jobSchedulerStore", NoEffect, inTheStore, "jobSchedulerStoreImpl"),
	one("tempDataStore", Supported, "the temp store", "pListStoreImpl"),
	one("taskRunnerFactory", NoEffect, "settings of Java threads", "taskRunnerFactory"),
	one("persistenceTaskRunnerFactory", NoEffect, "settings of Java threads", "taskRunnerFactory"),
	one("adminView", NoEffect, ""),
	one("brokerContext", NoEffect, ""),
	missingChild("destinationFactory", noJavaCode),
	missingChild("regionBroker", noJavaCode),
}
