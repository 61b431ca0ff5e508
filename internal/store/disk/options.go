package disk

import (
	"cmp"
	"errors"
	"io/fs"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store/disk/retryfs"
)

// Options configures a store. The callbacks may be nil. They are called from any goroutine and must
// return quickly.
type Options struct {
	Dir string // the store's directory; it is created if missing

	// NoWait makes Open fail with an Unavailable error if the directory is in use. Otherwise Open
	// calls OnWait once, with a line that names the holder, and waits until the directory is free or
	// the context ends.
	NoWait bool
	OnWait func(line string)

	// Prepare is called with the directory locked, before the store is opened or created. Its error
	// ends Open.
	Prepare func() error

	// LockKeepAlive is how often the open store checks that it still holds its lock; 0 is never. A
	// lost lock is fatal, and so is a check that takes longer than both this period and 10 s. An Open
	// that had to wait for the lock waits one period more, so that the previous holder has noticed.
	// It has no effect if FS is set.
	LockKeepAlive time.Duration
	// ChecksNetworkLock replaces a LockKeepAlive of 0 with 2 s if Dir is on a network file system.
	ChecksNetworkLock bool

	// ReserveBytes is the free disk space below which the store reports Full. The default is 64 MiB or
	// an eighth of the file system, whichever is smaller; negative means none. Deletes and writes that
	// are already under way use the reserve, so it must hold several memtables.
	ReserveBytes int64

	// Volatile makes a store whose content lasts only while it is open: it has no write-ahead log and
	// syncs nothing. The directory must not already contain a database.
	Volatile bool

	// Replica admits a directory that belongs to a replicated store; see ApplyAgreed.
	Replica bool

	// LimitBytes is the size that the store should not exceed; 0 is no limit. The store does not
	// enforce it, but frees the space of deleted messages promptly when it is close.
	LimitBytes int64

	// OnFull is called when the disk has no space at all and every write is blocked, and OnSpace when
	// writes continue. Free space below the reserve is reported by Store.Space instead.
	OnFull  func(line string)
	OnSpace func()

	// OnFatal is called once, after an error such as a failed write or sync, when nothing can be made
	// durable any more. The process should exit. Apply and Close return the same error.
	OnFatal func(error)

	// OnDamage is called when a read or a compaction meets a damaged table or blob file.
	OnDamage func(error)

	// OnWarning is called with one line about a problem that does not stop the store.
	OnWarning func(line string)

	// MemTableBytes is 1 MiB to 64 MiB; the store takes 5 to 7 times as much disk space. The default
	// is the smallest of 16 MiB, 1/64 of the file system and 1/16 of LimitBytes.
	MemTableBytes int64
	// CacheBytes is the cache of decompressed blocks. Pebble subtracts its memtables, of which a busy
	// store has two. The default is 40 MiB.
	CacheBytes   int64
	MaxOpenFiles int // approximate limit of open tables and blob files; default 1000
	InlineBytes  int // a larger body gets a record of its own; default 4096
	// a larger body is split into pieces of at most this size; default 192 KiB
	PieceBytes int
	Poll       time.Duration // how often free space and a held lock are checked; default 500 ms

	// Shrink is how many times the defaults of MemTableBytes and CacheBytes are halved, at most 4.
	Shrink uint

	// FS is the file system; nil is the operating system's. Tests set it, and the directory is then
	// locked through FS.
	FS vfs.FS
}

const (
	defaultMemTable = 16 << 20
	defaultCache    = 2*defaultMemTable + 8<<20
	// defaultPiece keeps table blocks below 256 KiB, up to which pebble reuses their memory.
	defaultPiece = 192 << 10
)

// fitMemTable shrinks the default memtable on a small file system or under a small limit, because
// the write-ahead logs count towards both.
func (o *Options) fitMemTable(fs vfs.FS) {
	if o.MemTableBytes != defaultMemTable>>o.Shrink {
		return
	}
	if usage, err := fs.GetDiskUsage(o.Dir); err == nil {
		part := int64(min(usage.TotalBytes/64, defaultMemTable>>o.Shrink))
		o.MemTableBytes = max(1<<20, part)
	}
	o.MemTableBytes = o.withinLimit(o.MemTableBytes)
}

// withinLimit reduces the size of a memtable to a 16th of LimitBytes, but not below 1 MiB.
func (o *Options) withinLimit(memTableBytes int64) int64 {
	if o.LimitBytes == 0 {
		return memTableBytes
	}
	return max(1<<20, min(memTableBytes, o.LimitBytes/16))
}

func (o Options) withDefaults() Options {
	o.MemTableBytes = cmp.Or(o.MemTableBytes, defaultMemTable>>o.Shrink)
	o.CacheBytes = cmp.Or(o.CacheBytes, defaultCache>>o.Shrink)
	o.InlineBytes = cmp.Or(o.InlineBytes, 4096)
	o.PieceBytes = cmp.Or(o.PieceBytes, defaultPiece)
	o.Poll = cmp.Or(o.Poll, 500*time.Millisecond)
	return o
}

// name returns the store's name for errors and warnings.
func (o *Options) name() string {
	if o.Volatile {
		return "temp store " + o.Dir
	}
	return "store " + o.Dir
}

// spaceOptions returns the options of the space monitor.
func (o *Options) spaceOptions(fail func(error)) retryfs.Options {
	return retryfs.Options{Dir: o.Dir, ReserveBytes: o.ReserveBytes, LimitBytes: o.LimitBytes,
		Volatile: o.Volatile, Poll: o.Poll, OnFull: o.OnFull, OnSpace: o.OnSpace, Fail: fail}
}

// Validate returns an error that names the first invalid field.
func (o Options) Validate() error {
	o = o.withDefaults()
	switch {
	case o.Dir == "":
		return message.Errorf(message.IllegalState, "store: Dir is empty: name a directory")
	case o.MemTableBytes < 1<<20 || o.MemTableBytes > 64<<20:
		return message.Errorf(message.IllegalState,
			"store: MemTableBytes is %d: use 1 MiB to 64 MiB", o.MemTableBytes)
	case o.CacheBytes < 0 || o.InlineBytes < 0 || o.PieceBytes < 0 || o.Poll < 0:
		return message.Errorf(message.IllegalState,
			"store: CacheBytes, InlineBytes, PieceBytes and Poll must not be negative")
	}
	return nil
}

// Capacity returns the size in bytes of the file system on which dir is or would be created, or 0
// if it is unknown.
func Capacity(dir string) int64 { return int64(min(diskOf(dir).TotalBytes, 1<<62)) }

// Free returns the free bytes of that file system, or 0 if they are unknown.
func Free(dir string) int64 { return int64(min(diskOf(dir).AvailBytes, 1<<62)) }

// Size returns the used and the free bytes of the disk of dir together, or 0 if they are unknown.
// Unlike Capacity, it leaves out what the file system keeps for itself.
func Size(dir string) int64 {
	usage := diskOf(dir)
	return int64(min(usage.UsedBytes+usage.AvailBytes, 1<<62))
}

func diskOf(dir string) vfs.DiskUsage {
	for {
		usage, err := vfs.Default.GetDiskUsage(dir)
		if err == nil {
			return usage
		}
		up := filepath.Dir(dir)
		if up == dir || !errors.Is(err, fs.ErrNotExist) {
			return vfs.DiskUsage{}
		}
		dir = up
	}
}
