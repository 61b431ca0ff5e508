package sqlstore

import (
	"context"
	"errors"
	"time"

	"hopwire/internal/store"
)

// Database is a dialect with the address and the login of one database. It serves one Store.
type Database interface {
	// Connect opens a connection to the server that accepts writes. Its error is one line, and a
	// SettingsError if waiting cannot help.
	Connect(ctx context.Context, o *Options) (Conn, error)
}

// Conn is a connection, which one goroutine uses at a time. Each method is one transaction, and
// returns when ctx ends.
type Conn interface {
	LeaseTable
	Writer
	Reader

	// Prepare finds the tables, creates them if there are none, and checks their format. It is the
	// first call on the first connection.
	Prepare(ctx context.Context) error
	// Warnings returns a line for each setting of the server that endangers messages.
	Warnings(ctx context.Context) ([]string, error)
	// WriteLimit returns the most bytes of rows that the server accepts in a transaction, or 0 for any
	// number.
	WriteLimit(ctx context.Context) (int64, error)
	// CountActiveMQ counts the rows of Options.ActiveMQTable, up to a limit. It returns 0 if there is
	// no such table, or if it may not be read.
	CountActiveMQ(ctx context.Context, limit int) (int, error)

	// Transient reports whether a call that failed with err may succeed on a new connection.
	Transient(err error) bool
	// Closed reports whether a failure has ended the connection.
	Closed() bool
	// Discard closes the connection without waiting for the server.
	Discard()
}

// LeaseTable is the row of hopwire_lease. Its times are those of the database's clock.
type LeaseTable interface {
	// Extend gives the lease to Options.Holder for Options.Lease, if the claim allows that. slaveSeen
	// means that a slave has announced itself within the last day.
	Extend(ctx context.Context, c Claim) (held, slaveSeen bool, err error)
	// Observe reads the lease. With announce, it records that a slave waits for it.
	Observe(ctx context.Context, announce bool) (Holder, error)
	// Release ends the lease if it has the epoch.
	Release(ctx context.Context, epoch int64) error
}

// Claim is good for a lease that has its Epoch. With MayTake it is also good for one that has run
// out, or that has the epoch Predecessor.
type Claim struct {
	Epoch, Predecessor int64
	MayTake            bool
}

// Holder is what a slave sees of the master.
type Holder struct {
	Name    string
	Expires string // in any form; each renewal changes it
}

// Writer changes the other tables. Each method begins with the row of hopwire_state. The open
// transaction of a broker that is frozen or cut off must not hold up TakeOver and Touch for longer
// than Options.Timeout.
type Writer interface {
	// TakeOver puts the epoch into hopwire_state, provided that the lease has it, and returns the row.
	TakeOver(ctx context.Context, epoch int64) (StateRow, error)
	// Touch returns the row after a write to it that replicas receive. epoch is the caller's.
	Touch(ctx context.Context, epoch int64) (StateRow, error)
	// Write counts a transaction in hopwire_state, runs it, and returns log_bytes after it. With
	// ErrFenced and ErrDiskFull it was rolled back.
	Write(ctx context.Context, t *Transaction) (logBytes int64, err error)
}

// StateRow is the row of hopwire_state.
type StateRow struct {
	Epoch    int64 // of the only broker that may write
	Commits  int64
	LogBytes int64 // the size of the messages in topic logs
}

// Reader has the reads. Each sees whole transactions, and fails with ErrStale unless it sees commit
// number last.
type Reader interface {
	// Entries returns the entries of some kinds, in any order.
	Entries(ctx context.Context, last int64, kinds []Kind) ([]Entry, error)
	// Sizes returns the name and the size of each entry of one kind, in any order.
	Sizes(ctx context.Context, last int64, kind Kind) ([]EntrySize, error)
	// Values returns the value of each key of one kind, or nil for one that has no entry.
	Values(ctx context.Context, last int64, kind Kind, dests []int64, hashes [][]byte,
	) ([][]byte, error)
	// Dedup returns a destination's entries of the kinds PeerEntry and WindowEntry, in any order. A
	// peer's value is followed by the records of all its rows in hopwire_dedup.
	Dedup(ctx context.Context, last, dest int64) ([]Entry, error)
	// Page calls each for the rows of a page, in order.
	Page(ctx context.Context, last int64, q PageQuery, each func(MessageRow)) error
	// Expired is store.Store's method. after has no number above math.MaxInt64.
	Expired(ctx context.Context, last int64, after store.ExpiredRef, before int64, limit int,
	) ([]store.ExpiredRef, error)
	// Job returns the row with an id, or none.
	Job(ctx context.Context, last, id int64) ([]JobRow, error)
	// Jobs returns a page of jobs and, after it, at least the position of the next job.
	Jobs(ctx context.Context, last int64, q JobQuery) ([]JobRow, error)

	// PrimaryCommits returns the number of commits. It fails on a replica.
	PrimaryCommits(ctx context.Context) (int64, error)
	// BeginSnapshot makes all later reads see what the first of them sees.
	BeginSnapshot(ctx context.Context) error
}

// EntrySize is the name of an entry, and the length of its value.
type EntrySize struct {
	Name  []byte
	Bytes int64
}

// PageQuery selects up to Count rows with From <= seq < To. The page ends with the row at which the
// sum of the sizes reaches Bytes. A reference counts with the size of its message.
type PageQuery struct{ Dest, From, To, Count, Bytes int64 }

// MessageRow is a row of hopwire_message.
type MessageRow struct {
	Seq, Expiration, Log int64
	Redelivery           int32
	// Record is valid only during the call. A reference has that of its message, or nil without one.
	Record []byte
}

// JobQuery selects up to Count jobs in the order of due and id, starting at (Due, ID). A job is on
// the page if it is due by Until, is not number Count, and those before it are smaller than Bytes.
type JobQuery struct {
	Destination                  []byte // a hash
	Due, ID, Count, Until, Bytes int64
}

// JobRow is a row of hopwire_job. It has no record if it comes after the end of the page.
type JobRow struct {
	ID, Due int64
	Record  []byte
}

// The failures that a dialect must distinguish.
var (
	ErrFenced   = errors.New("hopwire_state has another epoch or number of commits")
	ErrDiskFull = errors.New("the database has no space left")
	ErrTooLarge = errors.New("the transaction is too large for the server") // see Transaction.MaySplit
	ErrStale    = errors.New("a read has reached a standby that lags behind")
)

// SettingsError is a failure to connect that the settings cause, such as a wrong password. A
// starting broker fails with it instead of waiting.
type SettingsError string

func (e SettingsError) Error() string { return string(e) }

// IsOlderTLS calls NoCommonTLS, if there is an error and that function.
func (o *Options) IsOlderTLS(err error) bool {
	return err != nil && o.NoCommonTLS != nil && o.NoCommonTLS(err)
}

// Timeout is how long an attempt may take, apart from the time for its data.
func (o *Options) Timeout() time.Duration { return max(o.Lease/2, time.Second) }

// ConnectTimeout limits the configured time for one host, where 0 is no limit. A host that does not
// answer must leave time to try the next one before the lease ends.
func (o *Options) ConnectTimeout(configured time.Duration) time.Duration {
	most := max(o.Lease/4, time.Second)
	if configured == 0 {
		return most
	}
	return min(configured, most)
}
