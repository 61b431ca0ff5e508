package schema

import "slices"

const storeDirectory = "the directory of the store. By default KahaDB in the broker's directory"

var mKahaDB = &Element{Name: "mKahaDB", Open: true,
	Doc: "several stores, chosen by destination. Hopwire keeps all in one store. If one of them " +
		"turns concurrentStoreAndDispatchQueues or concurrentStoreAndDispatchTopics off, that applies " +
		"to all",
	Attributes: []Attribute{
		attr("directory", Text, "", Supported, storeDirectory),
		attr("applyUsage", Bool, "false", Supported, "the usage of each filteredKahaDB limits its "+
			"destinations, as in ActiveMQ. Otherwise it is ignored").own(),
	},
	Properties: []Property{many("filteredPersistenceAdapters", Supported,
		"only their limits count, with applyUsage", "filteredKahaDB")}}

// An mKahaDB is read in two parts. Earlier releases did not read its filters, so their mistakes
// must not refuse the file.
var (
	// StoreFilters is an mKahaDB with nothing but its filters.
	StoreFilters = &Element{Name: mKahaDB.Name, Open: true, Properties: mKahaDB.Properties}

	withoutFilters = &Element{Name: mKahaDB.Name, Open: true, Attributes: mKahaDB.Attributes}
)

// storeElements are the persistence adapters. Hopwire has a store of its own, so their settings for
// files, indexes and threads have no effect.
var storeElements = []*Element{
	{Name: "kahaDB", Doc: "a store on disk. Hopwire keeps its own files in the directory",
		Properties: []Property{
			one("locker", Supported, "how master and slave decide who opens the store", "shared-file-locker",
				"database-locker", "lease-database-locker", "transact-database-locker"),
			one("scheduledThreadPoolExecutor", NoEffect, ""),
			one("transactionIdTransformer", NoEffect, ""),
			one("usageManager", NoEffect, "", "systemUsage"),
			one("brokerService", NoEffect, ""),
		}, Attributes: slices.Concat([]Attribute{
			attr("directory", Text, "", Supported, storeDirectory),
			attr("purgeRecoveredXATransactionStrategy", Text, "NEVER", Supported,
				"what happens to prepared "+
					"XA transactions at start. With NEVER they wait for their transaction manager").
				oneOf("NEVER", "COMMIT", "ROLLBACK"),
			attr("concurrentStoreAndDispatchQueues", Bool, "true", Supported, "if false, a queue's "+
				"consumer receives a persistent message only after it is stored. A repeat after a crash "+
				"then has the redelivered flag, unless the disk was full. Each delivery waits for one "+
				"sync").lenient(),
			attr("concurrentStoreAndDispatchTopics", Bool, "true", Supported,
				"the same for durable subscribers. ActiveMQ's default is false").lenient(),
			missing("enableJournalDiskSyncs", Bool, "true", alwaysSynced),
			missing("journalDiskSyncStrategy", Text, "ALWAYS", alwaysSynced).
				oneOf("ALWAYS", "PERIODIC", "NEVER"),
			missing("archiveDataLogs", Bool, "false", unserved("no archive of the journal is kept, so "+
				"consumed messages cannot be recovered", "keep copies in another queue, with a "+
				"<compositeQueue>").strictOnly()),
			missing("useLock", Bool, "true", differs("the store is always locked, so a second broker waits",
				"give each broker a directory of its own")),
			attr("lockKeepAlivePeriod", Millis, "", Supported, "how often the master checks that it still "+
				"holds the store's lock file. It stops if it does not. The default is 2000 on a network file "+
				"system, and otherwise 0, which turns the check off"),
			attr("maxFailoverProducersToTrack", Int, "", NoEffect,
				"maxProducersToAudit of the destination's policyEntry applies").from(0),
			attr("failoverProducersAuditDepth", Int, "", NoEffect,
				"maxQueueAuditDepth of the destination's policyEntry applies").from(0),
			missing("locker", Object, "", noDatabaseLock),
			attr("indexLFUEvictionFactor", Float, "", NoEffect, ""),
		},
			tolerated(Size,
				"journalMaxFileLength journalMaxWriteBatchSize indexWriteBatchSize indexCacheSize"),
			tolerated(Int, "maxAsyncJobs compactAcksAfterNoGC"),
			tolerated(Millis,
				"journalDiskSyncInterval databaseLockedWaitDelay checkpointInterval cleanupInterval"),
			tolerated(Text, "indexDirectory brokerName directoryArchive preallocationScope "+
				"preallocationStrategy dataFileFactory"),
			tolerated(Bool, "archiveCorruptedIndex checkForCorruptJournalFiles "+
				"checksumJournalFiles cleanupOnStop compactAcksIgnoresStoreGrowth enableAckCompaction "+
				"enableIndexDiskSyncs enableIndexPageCaching enableIndexRecoveryFile enableIndexWriteAsync "+
				"enableSubscriptionStatistics forceRecoverIndex ignoreMissingJournalfiles "+
				"rewriteOnRedelivery stopOnError useIndexLFRUEviction"))},
	mKahaDB,
	{Name: "filteredKahaDB", Open: true, Doc: "one of the filteredPersistenceAdapters of an " +
		"mKahaDB. Without a queue or topic, it is for the destinations that no other matches",
		Attributes: []Attribute{
			attr("queue", Text, "", Supported, "the queues that it applies to"),
			attr("topic", Text, "", Supported, "the topics that it applies to"),
			attr("perDestination", Bool, "false", Supported,
				"each destination has the whole limit. Otherwise they share it"),
		}, Properties: []Property{
			one("usage", Supported, "the limit of their stored messages; by default none", "storeUsage"),
			one("destination", Supported, "the same as queue or topic", "queue", "topic"),
		}},
	{Name: "memoryPersistenceAdapter", Doc: "keeps persistent messages in memory only",
		Attributes: slices.Concat(
			tolerated(Text, "brokerName directory"), tolerated(Bool, "createTransactionStore "+
				"useExternalMessageReferences"), tolerated(Object, "brokerService usageManager"))},
	replicatedStore,
	{Name: "pListStoreImpl", Doc: "the temp store, for non-persistent messages that do not fit in " +
		"memory", Attributes: slices.Concat([]Attribute{
		attr("directory", Text, "", Supported,
			"the same as the broker's tmpDataDirectory, over which it wins"),
		attr("indexDirectory", Text, "", NoEffect, ""),
		attr("cleanupInterval", Millis, "", NoEffect, ""),
	}, tolerated(Size, "journalMaxFileLength journalMaxWriteBatchSize"), tolerated(Int,
		"indexCacheSize indexPageSize indexWriteBatchSize"), tolerated(Bool,
		"enableIndexWriteAsync failIfDatabaseIsLocked indexEnablePageCaching lazyInit")),
		Properties: []Property{one("brokerService", NoEffect, "")}},
	{Name: "shared-file-locker", Status: NoEffect, Open: true,
		Doc: "a lock file in the store's directory, which Hopwire always uses",
		Attributes: []Attribute{
			attr("lockAcquireSleepInterval", Millis, "10000", NoEffect, ""),
			missing("failIfLocked", Bool, "false",
				differs("a second broker waits for the lock instead of exiting", removeIt)),
			attr("name", Text, "", NoEffect, ""),
			attr("directory", Text, "", NoEffect, ""),
			attr("lockable", Object, "", NoEffect, ""),
		}},
}
