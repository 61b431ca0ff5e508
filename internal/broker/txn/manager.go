package txn

import (
	"hopwire/internal/broker/core"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/domain/message"
)

// Config configures a Manager.
type Config struct {
	MaxUncommitted int // maxUncommittedCount; 0 for no limit
	// CommitWithoutFailed lets a transaction commit although an asynchronous send in it was refused
	// (rollbackOnlyOnAsyncException=false).
	CommitWithoutFailed bool
	Recovered           RecoveredStrategy
	Limits              Limits
	// ScopeByUser keeps an XA branch to the user who began it (scopeXaTransactionsByUser).
	ScopeByUser bool
}

// RecoveredStrategy says what happens to the prepared XA branches that a start finds
// (purgeRecoveredXATransactionStrategy).
type RecoveredStrategy uint8

// The strategies.
const (
	KeepRecovered RecoveredStrategy = iota // wait for the transaction manager
	CommitRecovered
	RollbackRecovered
)

// MaxPerConnection is how many transactions a connection may have open, unless Limits.Local is
// higher.
const MaxPerConnection = 4096

// Manager holds the transactions of one broker.
type Manager struct {
	rt      *core.Runtime
	cfg     Config
	journal *journal.Journal
	dests   *dest.Registry
	ingress *ingress.Ingress

	begun     uint64 // transactions since the start
	local     int    // open local transactions
	branches  map[message.TransactionID]*Tx
	sending   map[*Set]bool // the connections that have ever sent in a transaction
	preparing []*Tx
	prepared  []*Tx // in order, until their outcome is durable
	knownIDs  int   // the sum of len(branch.sent)
	keptBytes int64 // the sum of branch.kept.bytes

	large         []*spill // whose commits are in progress
	unstoredBytes int64    // the sum of spill.unstoredBytes
	reservedBytes int64    // the sum of reservation.growth
	queue         []queuedCommit
	dequeuing     bool // queue[0] is being run
}

// New creates the manager. Call Restore next.
func New(rt *core.Runtime, j *journal.Journal, dests *dest.Registry, in *ingress.Ingress,
	c Config) *Manager {
	return &Manager{rt: rt, cfg: c, journal: j, dests: dests, ingress: in,
		branches: map[message.TransactionID]*Tx{}, sending: map[*Set]bool{}}
}

func (m *Manager) newTx(owner *Set, id message.TransactionID) *Tx {
	m.begun++
	return &Tx{m: m, owner: owner, id: id, number: m.begun}
}

// Stats counts what transactions hold. All fields are 0 when no transaction exists.
type Stats struct {
	Branches      int   // XA branches, open or prepared
	Preparing     int   // of these, those whose prepare is being written
	KnownIDs      int   // message ids that prepared branches remember
	LargeCommits  int   // in progress
	ReservedBytes int64 // disk space promised to commits
	UnstoredBytes int64 // of spilled non-persistent messages, which commits will bring into memory
}

// Stats returns the current counts.
func (m *Manager) Stats() Stats {
	return Stats{Branches: len(m.branches), Preparing: len(m.preparing), KnownIDs: m.knownIDs,
		LargeCommits: len(m.large), ReservedBytes: m.reservedBytes, UnstoredBytes: m.unstoredBytes}
}
