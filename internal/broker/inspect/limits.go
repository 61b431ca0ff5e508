package inspect

import (
	"cmp"
	"slices"

	"hopwire/internal/domain/message"
)

// This file has the table of everything that can run out. Findings, metrics, alerts and the console
// all read its rows. limits_space.go and limits_clients.go measure those of the core, and the
// broker's owner adds those of its sockets.

// LimitKind describes one thing that can run out.
type LimitKind struct {
	Name  string // in JSON and in the metrics
	Title string // a label
	// Setting is what an operator raises, or "" for a fixed limit. Attributes are its entries in the
	// configuration reference, as ELEMENT.ATTRIBUTE.
	Setting    string
	Attributes []string
	Noun       string // of what is counted, in the plural; "" for bytes

	Holder string // begins a sentence; the row's Subject follows it
	Effect string // ends that sentence when the limit is reached
	Raise  string // the fix, if Setting does not say enough

	Part   string // of its findings
	Reason message.Reason

	// Fills means that it is disk space. Freeing that takes time, so it warns earlier, and by trend.
	Fills bool
	// IsDisk means that the limit is a file system's, which other programs use too.
	IsDisk bool
	// PerDestination means that only the fullest destinations have a row.
	PerDestination bool
}

// The kinds of limits.
var (
	ConnectionsLimit = &LimitKind{Name: "connections", Title: "connections",
		Setting: "maximumConnections", Attributes: []string{"server.maximumConnections"},
		Noun: "connections", Holder: "transport connector", Effect: "refuses new connections",
		Raise: "raise maximumConnections in the connector's uri",
		Part:  "listener", Reason: message.ConnectionLimit}
	UserConnectionsLimit = &LimitKind{Name: "userConnections", Title: "connections of a user",
		Setting:    "maxConnectionsPerUser or userLimit",
		Attributes: []string{"broker.maxConnectionsPerUser", "userLimit.maxConnections"},
		Noun:       "connections", Holder: "user", Effect: "can open no more connections",
		Raise: "raise maxConnectionsPerUser or the maxConnections of the user's <userLimit>",
		Part:  "login", Reason: message.UserConnectionLimit}
	OpenFilesLimit = &LimitKind{Name: "openFiles", Title: "open files",
		Setting: "the limit of open files", Noun: "files",
		Holder: "the process", Effect: "refuses new connections",
		Raise: "raise the limit of open files (ulimit -n, LimitNOFILE)",
		Part:  "listener", Reason: message.ConnectionLimit}
	ConsumersLimit = &LimitKind{Name: "consumers", Title: "consumers of a connection",
		Setting:    "maximumConsumersAllowedPerConnection",
		Attributes: []string{"transportConnector.maximumConsumersAllowedPerConnection"},
		Noun:       "consumers", Holder: "a connection to", Effect: "can open no more consumers",
		Part: "listener", Reason: message.ConnectionQuota}
	ProducersLimit = &LimitKind{Name: "producers", Title: "producers of a connection",
		Setting:    "maximumProducersAllowedPerConnection",
		Attributes: []string{"transportConnector.maximumProducersAllowedPerConnection"},
		Noun:       "producers", Holder: "a connection to", Effect: "can open no more producers",
		Part: "listener", Reason: message.ConnectionQuota}
	TransactionsLimit = &LimitKind{Name: "transactions", Title: "transactions of a connection",
		Noun: "open transactions", Holder: "a connection", Effect: "can begin no more transactions",
		Part: "broker", Reason: message.TransactionLimit}
	LocalTransactionsLimit = &LimitKind{Name: "localTransactions",
		Title: "local transactions of a connection", Setting: "maxOpenLocalTransactionsPerConnection",
		Attributes: []string{"broker.maxOpenLocalTransactionsPerConnection"},
		Noun:       "open transactions", Holder: "a connection", Effect: "can begin no more transactions",
		Part: "broker", Reason: message.TransactionLimit}
	OpenTransactionsLimit = &LimitKind{Name: "openTransactions", Title: "open transactions",
		Setting: "maxOpenTransactions", Attributes: []string{"broker.maxOpenTransactions"},
		Noun: "open transactions", Holder: "the broker", Effect: "refuses new transactions",
		Part: "broker", Reason: message.TransactionLimit}
	BranchesLimit = &LimitKind{Name: "xaBranches", Title: "XA branches",
		Noun: "XA branches", Holder: "the broker", Effect: "refuses new XA transactions",
		Part: "broker", Reason: message.TransactionLimit}
	UncommittedLimit = &LimitKind{Name: "uncommitted", Title: "sends of a transaction",
		Setting: "maxUncommittedCount", Attributes: []string{"broker.maxUncommittedCount"},
		Noun: "sends", Holder: "a transaction", Effect: "is rolled back at its next send",
		Part: "broker", Reason: message.TransactionLimit}
	DestinationsLimit = &LimitKind{Name: "destinations", Title: "destinations",
		Setting: "maxDestinations", Attributes: []string{"policyEntry.maxDestinations"},
		Noun: "destinations", Holder: "the policy for", Effect: "refuses new destinations",
		Part: "broker", Reason: message.MaxDestinations}

	MemoryLimit = &LimitKind{Name: "memory", Title: "memory", Setting: "memoryUsage",
		Attributes: []string{"memoryUsage.limit"}, Holder: "the memory for messages",
		Effect: "is full", Part: "broker", Reason: message.MemoryFull}
	DestinationMemoryLimit = &LimitKind{Name: "destinationMemory", Title: "memory of a destination",
		Setting: "memoryLimit", Attributes: []string{"policyEntry.memoryLimit"},
		Holder: "the memory of", Effect: "is full", Raise: "raise the memoryLimit of its policyEntry",
		Part: "broker", Reason: message.MemoryFull, PerDestination: true}
	DuplicateIDsLimit = &LimitKind{Name: "duplicateIds", Title: "ids of duplicateWindow",
		Setting: "maxDuplicateIds", Attributes: []string{"broker.maxDuplicateIds"},
		Noun: "ids", Holder: "the broker", Effect: "blocks sends with a new id",
		Raise: "raise maxDuplicateIds and restart",
		Part:  "broker", Reason: message.DuplicateIDsFull}
	StoreLimit = &LimitKind{Name: "store", Title: "store", Setting: "storeUsage",
		Attributes: []string{"storeUsage.limit", "storeUsage.percentLimit"},
		Holder:     "the store", Effect: "is full",
		Part: "store", Reason: message.StoreFull, Fills: true}
	StoreShareLimit = &LimitKind{Name: "storeShare", Title: "share of the store",
		Setting: "storeUsageHighWaterMark", Attributes: []string{"policyEntry.storeUsageHighWaterMark"},
		Holder: "the store's share for", Effect: "is full",
		Raise: "raise storeUsage or the storeUsageHighWaterMark of that policyEntry",
		Part:  "store", Reason: message.StoreFull, Fills: true}
	DestinationStoreLimit = &LimitKind{Name: "destinationStore", Title: "store of a destination",
		Setting: "storeLimit", Attributes: []string{"policyEntry.storeLimit"},
		Holder: "the store of", Effect: "is full", Raise: "raise the storeLimit of its policyEntry",
		Part: "store", Reason: message.DestinationFull, Fills: true, PerDestination: true}
	FilteredStoreLimit = &LimitKind{Name: "filteredStore", Title: "store of a filteredKahaDB",
		Setting: "<filteredKahaDB>", Holder: "the store of", Effect: "is full",
		Raise: "raise the <usage> of its <filteredKahaDB>",
		Part:  "store", Reason: message.DestinationFull, Fills: true, PerDestination: true}
	StoreDiskLimit = &LimitKind{Name: "storeDisk", Title: "the store's disk",
		Holder: "the store's disk", Effect: "is full", Raise: "free disk space",
		Part: "store", Reason: message.StoreFull, Fills: true, IsDisk: true}
	TempLimit = &LimitKind{Name: "temp", Title: "temp store", Setting: "tempUsage",
		Attributes: []string{"tempUsage.limit", "tempUsage.percentLimit"},
		Holder:     "the temp store", Effect: "is full",
		Part: "store", Reason: message.TempFull, Fills: true}
	TempDiskLimit = &LimitKind{Name: "tempDisk", Title: "the temp store's disk",
		Holder: "the temp store's disk", Effect: "is full", Raise: "free disk space",
		Part: "store", Reason: message.TempFull, Fills: true, IsDisk: true}
	SchedulerLimit = &LimitKind{Name: "scheduler", Title: "scheduler", Setting: "jobSchedulerUsage",
		Attributes: []string{"jobSchedulerUsage.limit", "jobSchedulerUsage.percentLimit"},
		Holder:     "the scheduler", Effect: "is full",
		Part: "store", Reason: message.SchedulerFull, Fills: true}
)

// LimitKinds has all kinds, in the order of their rows.
var LimitKinds = []*LimitKind{MemoryLimit, DestinationMemoryLimit, StoreLimit, StoreShareLimit,
	DestinationStoreLimit, FilteredStoreLimit, StoreDiskLimit, TempLimit, TempDiskLimit,
	SchedulerLimit, DuplicateIDsLimit, ConnectionsLimit, UserConnectionsLimit, OpenFilesLimit,
	ConsumersLimit, ProducersLimit, TransactionsLimit, LocalTransactionsLimit, OpenTransactionsLimit,
	BranchesLimit, UncommittedLimit, DestinationsLimit}

// Limit is a row of the table.
type Limit struct {
	Kind        *LimitKind
	Subject     string // the connector, user, destination or policy, if the kind has several
	Used, Limit int64
	// Full means that the limit takes effect, even if Used is below it.
	Full bool
	// Flowing means that it is used by work in progress. Flow control keeps a fast producer at its
	// memory limit, which is no fault.
	Flowing bool

	Largest Share
	Users   string // a clause that says more than Largest, or ""
	Release string // how to lower the use
	// LargestDest is the destination behind Largest, if it is one. Commands are those of Release.
	LargestDest message.Destination
	Commands    []string

	// For a kind that Fills, Backlog is the size of the messages in it, and Growing names the user
	// that grows fastest, if any does.
	Backlog int64
	Growing string
	// For a disk, Used includes ReserveBytes, which must stay free.
	ReserveBytes int64
}

// Share is what one user has of a limit.
type Share struct {
	Name string
	Used int64
}

// Percent returns the use of the limit, which may exceed 100.
func (l *Limit) Percent() float64 { return 100 * float64(l.Used) / float64(l.Limit) }

// describedPercent is the use from which a row gets the texts that are costly. No row has a finding
// below it, except by trend.
const describedPercent = 75

// maxDestinationRows limits the rows of a kind that is PerDestination.
const maxDestinationRows = 10

// Usage is the core's part of the table.
type Usage struct {
	Limits []Limit // only those that are set
	// Connections describes the clients that have logged in, by transport connector. The key "" has
	// those of all connectors.
	Connections map[string]ConnectionUse
	Holdings    []Holding
}

// Usage measures all limits, in one pass over the connections and one over the destinations.
func (in *Inspector) Usage() Usage {
	j := &judge{Inspector: in, now: in.Runtime.Mono()}
	u := j.clientUsage()
	u.Limits = slices.Concat(u.Limits, j.spaceLimits(), j.destinationCounts())
	u.Limits = slices.DeleteFunc(u.Limits, func(l Limit) bool { return l.Limit <= 0 })
	return u
}

// SortLimits puts rows into the order of LimitKinds, and the fullest of a kind first.
func SortLimits(rows []Limit) {
	slices.SortFunc(rows, func(x, y Limit) int {
		return cmp.Or(slices.Index(LimitKinds, x.Kind)-slices.Index(LimitKinds, y.Kind),
			cmp.Compare(y.Percent(), x.Percent()), cmp.Compare(x.Subject, y.Subject))
	})
}
