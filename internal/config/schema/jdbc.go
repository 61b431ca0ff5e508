package schema

import "slices"

// databaseLockers are the lockers that need a database.
var databaseLockers = []string{"database-locker", "lease-database-locker",
	"transact-database-locker"}

// maxLeaseMillis is an hour.
const maxLeaseMillis = 3_600_000

// jdbcElements are the store in a database and its lockers.
var jdbcElements = []*Element{
	{Name: "jdbcPersistenceAdapter",
		Doc: "a store in PostgreSQL, MySQL or MariaDB. Hopwire keeps its own tables in the database",
		Properties: []Property{
			one("dataSource", Supported, "the bean of a data source, or of a pool around one"),
			one("locker", Supported, "how long a master's lease lasts",
				slices.Concat(databaseLockers, []string{"shared-file-locker"})...),
			one("databaseLocker", Supported, "an older name of locker", databaseLockers...),
			one("statements", Supported, "the names of the tables", "statements"),
			missingChild("lockDataSource", differs("the lease is in the store's database, and uses its "+
				"login", removeIt)),
			one("adapter", NoEffect, "the dialect of SQL, which follows from the data source"),
			one("wireFormat", NoEffect, ""),
			one("scheduledThreadPoolExecutor", NoEffect, ""),
			one("usageManager", NoEffect, "", "systemUsage"),
			one("brokerService", NoEffect, ""),
		}, Attributes: slices.Concat([]Attribute{
			missing("ds", Object, "", refusal("write dataSource in its place")).with(Refused),
			attr("createTablesOnStartup", Bool, "true", Supported,
				"creates Hopwire's tables if they are missing"),
			missing("useLock", Bool, "true", alwaysLeased),
			missing("useDatabaseLock", Bool, "true", alwaysLeased),
			attr("lockKeepAlivePeriod", Millis, "30000", Supported, "the longest time between two "+
				"renewals of the lease. It is renewed at least every second, and five times in its length"),
			attr("lockAcquireSleepInterval", Millis, "10000", Supported,
				"applies if the locker does not set it").within(100, maxLeaseMillis),
			attr("dataDirectory", Text, "", Supported, "without a dataSource, the directory of ActiveMQ's "+
				"Derby database. Hopwire then keeps its own store in the subdirectory hopwire"),
			attr("dataDirectoryFile", Text, "", Supported, "the same as dataDirectory, over which it wins"),
		},
			tolerated(Text, "brokerName directory"),
			tolerated(Millis, "cleanupPeriod networkTimeout"),
			tolerated(Int, "queryTimeout transactionIsolation maxProducersToAudit maxAuditDepth "+
				"auditRecoveryDepth maxRows"),
			tolerated(Bool, "changeAutoCommitAllowed enableAudit stopOnError "+
				"useExternalMessageReferences"))},
	{Name: "statements", Open: true, Doc: "ActiveMQ's SQL. Only the names below have an effect",
		Attributes: []Attribute{
			attr("tablePrefix", Text, "", Supported, "put before the names of Hopwire's tables. It may "+
				"begin with a schema and a dot"),
			attr("messageTableName", Text, "ACTIVEMQ_MSGS", Supported, "ActiveMQ's table of messages. "+
				"Any other name than the default becomes part of the prefix, so that brokers stay apart"),
		}},
	locker("lease-database-locker", "a lease in the database",
		"how long the lease lasts after a renewal",
		attr("leaseHolderId", Text, "", Supported,
			"this broker's name in the lease. By default the brokerName"),
		attr("maxAllowableDiffFromDBTime", Millis, "", NoEffect, "the database's clock decides"),
		attr("handleStartException", Bool, "", NoEffect, "")),
	locker("database-locker", "a lock in the database. Hopwire uses a lease in its place",
		lockAsLease),
	locker("transact-database-locker", "the same as database-locker", lockAsLease),
}

var alwaysLeased = differs("the broker always takes the lease, so a second one on the same tables "+
	"waits as its slave", "remove the setting, and give independent brokers a tablePrefix each")

const lockAsLease = "how long the lease lasts, if this is longer than the default"

func locker(name, doc, interval string, more ...Attribute) *Element {
	return &Element{Name: name, Doc: doc + ". Only for jdbcPersistenceAdapter",
		Attributes: slices.Concat([]Attribute{
			attr("lockAcquireSleepInterval", Millis, "10000", Supported, interval).
				within(100, maxLeaseMillis),
			missing("failIfLocked", Bool, "false", differs("a second broker waits for the lease instead "+
				"of exiting", "start it with --no-wait")),
			attr("name", Text, "", NoEffect, ""),
			attr("queryTimeout", Int, "", NoEffect, ""),
			attr("createTablesOnStartup", Bool, "", NoEffect, ""),
		}, more),
		Properties: []Property{
			one("dataSource", NoEffect, "the lease is always in the store's database"),
			one("statements", NoEffect, "", "statements"),
			one("lockable", NoEffect, ""),
			one("exceptionHandler", NoEffect, ""),
		}}
}

// Member returns an element as it is read inside e. That differs for a database locker of a
// store on disk, which is not supported, whatever it contains, and for mKahaDB (see StoreFilters).
func (e *Element) Member(member *Element) *Element {
	if member == mKahaDB {
		return withoutFilters
	}
	if e.Property("dataSource") == nil && slices.Contains(databaseLockers, member.Name) {
		return missingElement(member.Name, Unsupported, member.Doc, noDatabaseLock)
	}
	return member
}
