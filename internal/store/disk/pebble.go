package disk

import (
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/objstorage/objstorageprovider"
	"github.com/cockroachdb/pebble/v2/sstable"

	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/disk/retryfs"
)

// stopWritesAt is the number of overlapping tables in level 0 at which writes wait for compactions.
// It is high because it includes the tables of compactions that are stalled at damage.
const stopWritesAt = 200

// The number of memtables that may wait for a flush before writes block. A volatile store needs
// many: it has no ballast, so on a full disk its deletes must fit in memory. A million deletes take
// about 100 MiB.
const (
	memTables         = 4
	volatileMemTables = 256
)

// Pebble's own sizes, which it would otherwise derive from the size of a flushed table.
const (
	defaultFlushedBytes = 2 << 20
	baseTableBytes      = 2 * defaultFlushedBytes
	flushSplitBytes     = 2 * defaultFlushedBytes
)

// pebbleOptions configures pebble as the package comment describes. The sizes of the levels below
// level 0, and of their tables, are pebble's own: larger ones make compactions rewrite a backlog of
// small messages several times as often.
func (s *Store) pebbleOptions(fs retryfs.FS) *pebble.Options {
	fs.LogBytes = 2 * s.opts.MemTableBytes
	o := &pebble.Options{
		DisableWAL:                  s.opts.Volatile,
		FS:                          fs,
		FormatMajorVersion:          pebbleFormat(s.format),
		CacheSize:                   s.opts.CacheBytes,
		MaxOpenFiles:                s.opts.MaxOpenFiles,
		MemTableSize:                uint64(s.opts.MemTableBytes),
		MemTableStopWritesThreshold: memTables,
		FlushSplitBytes:             flushSplitBytes,
		L0CompactionThreshold:       4,
		L0StopWritesThreshold:       stopWritesAt,
		CompactionConcurrencyRange:  func() (int, int) { return 1, 2 },
		FlushDelayDeleteRange:       10 * time.Second, // so that deleted messages free disk space
		Logger:                      logger{s},
		EventListener:               s.listener(),
	}
	if s.opts.Volatile {
		o.MemTableStopWritesThreshold = volatileMemTables
	}
	// Each flushed table with bodies has a blob file, and each file is created, synced and deleted.
	// With pebble's size, every body of 2 MiB would pay for two files. A still larger size saves
	// little more, and one old message would keep more garbage in its blob file.
	o.TargetFileSizes[0] = max(defaultFlushedBytes, s.opts.MemTableBytes/2)
	o.TargetFileSizes[1] = baseTableBytes
	o.Experimental.CompactionScheduler = s.scheduler
	o.Experimental.SpanPolicyFunc = s.spanPolicy
	o.Experimental.ValueSeparationPolicy = s.blobPolicy
	o.Local.ReadaheadConfig = objstorageprovider.NewReadaheadConfig()
	o.Local.ReadaheadConfig.Set(objstorageprovider.FadviseSequential,
		objstorageprovider.SysReadahead)
	for i := range o.Levels {
		o.Levels[i].BlockSize = 16 << 10
		// End a block early rather than let a large record join it, so that damage to a large record does
		// not take small ones with it.
		o.Levels[i].BlockSizeThreshold = 1
		o.Levels[i].Compression = func() *sstable.CompressionProfile { return sstable.SnappyCompression }
	}
	o.Levels[0].Compression = s.flushCompression
	return o
}

func (s *Store) listener() *pebble.EventListener {
	return &pebble.EventListener{
		FlushEnd: func(i pebble.FlushInfo) {
			s.splitter.flushed(i)
			if s.opts.Volatile {
				s.space.RefreshSoon() // a volatile store's writes count as used only now
			}
		},
		BackgroundError: func(err error) {
			switch {
			case errors.Is(err, pebble.ErrClosed) || errors.Is(err, retryfs.ErrNoSpare):
			case pebble.IsCorruptionError(err):
				s.scheduler.MetDamage()
				s.warnDamaged(err)
			case errors.As(err, new(*integrity.BlobError)):
				_ = s.onBlobDamage(err) // the next compaction reads no bodies; see blobPolicy
			case errors.As(err, new(*integrity.UnreadableError)):
				s.onUnreadable(err)
			default:
				s.warnThrottled("background work failed and will be retried", text(err.Error()))
			}
		},
		// Without this handler, pebble exits the process when a read meets a damaged table. With it, the
		// read returns the error.
		DataCorruption: func(i pebble.DataCorruptionInfo) {
			s.fs.Damaged.Add(i.Path)
			s.warnThrottled(damageWarning, i)
			if s.opts.OnDamage != nil {
				s.opts.OnDamage(s.corrupt("the table "+i.Path, oneLine{i.Details}))
			}
		},
		WriteStallBegin: func(i pebble.WriteStallBeginInfo) {
			if s.opts.Volatile {
				return // normal there: its memtables are small, and its writer expects to wait
			}
			s.warnThrottled("writes are waiting for the disk to catch up", text(i.Reason))
		},
	}
}

const damageWarning = "data is damaged: it cannot be read, and disk space may not be freed until" +
	" the store is repaired; stop the broker when convenient and run hopwire repair FILE"

// warnDamaged reports a table that cannot be compacted.
func (s *Store) warnDamaged(err error) {
	s.warnThrottled("a table is damaged: the damaged part cannot be read and takes disk space"+
		" until the store is repaired; stop the broker when convenient and run hopwire repair FILE",
		text(err.Error()))
}

// text is a string that implements fmt.Stringer.
type text string

func (t text) String() string { return string(t) }

// logger receives pebble's log output.
type logger struct{ s *Store }

// Infof implements pebble.Logger.
func (logger) Infof(string, ...any) {}

// Errorf implements pebble.Logger.
func (l logger) Errorf(format string, args ...any) {
	l.s.warnThrottled("pebble", text(fmt.Sprintf(format, args...)))
}

// Fatalf implements pebble.Logger. It fails the store and blocks the calling goroutine forever: if
// it returned, pebble would continue and confirm writes that it has lost.
func (l logger) Fatalf(format string, args ...any) {
	fatal := &fatalError{text: fmt.Sprintf(format, args...)}
	for _, arg := range args {
		if err, isError := arg.(error); isError {
			fatal.cause = err
		}
	}
	l.s.fail(fatal)
	select {}
}

// fatalError is pebble's last message, with the error in it, which pebble's format does not wrap.
type fatalError struct {
	text  string
	cause error
}

func (e *fatalError) Error() string { return e.text }
func (e *fatalError) Unwrap() error { return e.cause }
