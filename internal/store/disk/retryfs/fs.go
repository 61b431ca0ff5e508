package retryfs

import (
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/base/platform"
	"hopwire/internal/store/disk/integrity"
)

// policy decides what an FS does when an operation fails.
type policy interface {
	// begin is called when an operation first meets a full disk, and end when it has got past it.
	begin()
	end()
	// pause waits before a retry. It returns false if the operation should give up.
	pause() bool
	// hasSpare reports whether there is space for writes that could also be made later.
	hasSpare() bool
	// hasPlenty reports whether there is space for writes that only save time.
	hasPlenty() bool
	// broken is called with an error after which the disk cannot be trusted. It never returns.
	broken(error)
}

// FS is the file system beneath pebble. A write waits for space instead of failing, and never
// returns from any other failure. Pebble would answer such errors with Fatalf or a panic, and
// ignores some.
type FS struct {
	vfs.FS
	p        policy
	Damaged  *DamagedTables
	Ledger   *integrity.Ledger // nil if no ledger is kept
	LogBytes int64             // a larger write-ahead log is not reused; 0 is no limit
	volatile bool              // nothing is synced
}

// New wraps fs. p is normally a *SpaceMonitor. A volatile FS syncs nothing.
func New(fs vfs.FS, p policy, s *DamagedTables, volatile bool) FS {
	return FS{FS: fs, p: p, Damaged: s, volatile: volatile}
}

// Unwrap implements vfs.FS.
func (fs FS) Unwrap() vfs.FS { return fs.FS }

// retry runs op until it no longer fails for lack of space.
func (fs FS) retry(op func() error) error {
	err := op()
	if !platform.IsNoSpace(err) {
		return err
	}
	fs.p.begin()
	for platform.IsNoSpace(err) {
		if !fs.p.pause() {
			fs.p.broken(err)
		}
		err = op()
	}
	fs.p.end()
	return err
}

// must is like retry, but treats every other error except "already exists" as fatal. In particular,
// a missing file or directory has been removed from outside, and pebble would retry forever. A file
// that another program has open is awaited.
func (fs FS) must(op func() error) error {
	err := platform.AwaitFile(func() error { return fs.retry(op) })
	if err != nil && !errors.Is(err, os.ErrExist) {
		fs.p.broken(err)
	}
	return err
}

func (fs FS) file(open func() (vfs.File, error)) (vfs.File, error) {
	var f vfs.File
	err := fs.must(func() (err error) {
		f, err = open()
		return err
	})
	if err != nil {
		return nil, err
	}
	return &retryFile{f, fs}, nil
}

// Open implements vfs.FS. With the store's options, only compactions open a table for sequential
// reads, which is how they are recognized.
func (fs FS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if integrity.IsBlob(name) {
		// Pebble's options would switch off the kernel's readahead, but bodies are read in order.
		return integrity.OpenBlob(fs.FS, name)
	}
	f, err := fs.FS.Open(name, opts...)
	if err != nil || !strings.HasSuffix(name, ".sst") {
		return f, err
	}
	return &tableFile{f, name, fs.Damaged, fs.Damaged.flag(name),
		slices.Contains(opts, vfs.SequentialReadsOption)}, nil
}

// compaction is pebble's write category for compaction output, which can be abandoned and redone.
const compaction vfs.DiskWriteCategory = "pebble-compaction"

// Create implements vfs.FS.
func (fs FS) Create(name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if c != compaction {
		if err := fs.Ledger.BeforeCreate(fs, name); err != nil {
			return nil, err
		}
	}
	f, err := fs.file(func() (vfs.File, error) { return fs.FS.Create(name, c) })
	switch {
	case err != nil:
		return nil, err
	case c == compaction:
		return &compactionFile{bufferedFile: buffered(f), fs: fs, name: name}, nil
	case strings.HasSuffix(name, ".sst") || integrity.IsBlob(name):
		return buffered(f), nil
	case strings.HasSuffix(name, ".log"):
		f = newLog(f.(*retryFile))
	}
	return fs.Ledger.Opened(fs, name, f)
}

// OpenReadWrite implements vfs.FS.
func (fs FS) OpenReadWrite(name string, c vfs.DiskWriteCategory,
	opts ...vfs.OpenOption) (vfs.File, error) {
	return fs.file(func() (vfs.File, error) { return fs.FS.OpenReadWrite(name, c, opts...) })
}

// ReuseForWrite implements vfs.FS. A log that a large batch has inflated is replaced instead of
// reused. It would keep its size forever, and the store would keep as much space free.
func (fs FS) ReuseForWrite(old, name string, c vfs.DiskWriteCategory) (vfs.File, error) {
	if info, err := fs.Stat(old); err == nil && fs.LogBytes > 0 && info.Size() > fs.LogBytes &&
		fs.Remove(old) == nil {
		return fs.Create(name, c)
	}
	renamed := false // by an earlier attempt, which then failed to open the file
	fs.Ledger.BeforeRemove(old)
	f, err := fs.file(func() (vfs.File, error) {
		if renamed {
			return fs.FS.OpenReadWrite(name, c)
		}
		f, err := fs.FS.ReuseForWrite(old, name, c)
		if err != nil {
			_, gone := fs.Stat(old)
			renamed = os.IsNotExist(gone)
		}
		if platform.IsInUse(err) && !renamed {
			// A backup may read the old log for a long time. The next Open removes it.
			return fs.FS.Create(name, c)
		}
		return f, err
	})
	if err != nil {
		return nil, err
	}
	return fs.Ledger.Opened(fs, name, newLog(f.(*retryFile)))
}

// OpenDir implements vfs.FS. Pebble opens a directory only to sync it.
func (fs FS) OpenDir(name string) (vfs.File, error) {
	return fs.file(func() (vfs.File, error) { return fs.FS.OpenDir(name) })
}

// Link implements vfs.FS.
func (fs FS) Link(old, name string) error {
	return fs.must(func() error { return fs.FS.Link(old, name) })
}

// Rename implements vfs.FS.
func (fs FS) Rename(old, name string) error {
	return fs.must(func() error { return fs.FS.Rename(old, name) })
}

// TryRename is like Rename, but returns false at once if another program has one of the files open.
func (fs FS) TryRename(old, name string) (renamed bool, err error) {
	err = fs.must(func() error {
		err := fs.FS.Rename(old, name)
		if platform.IsInUse(err) {
			return nil
		}
		renamed = err == nil
		return err
	})
	return renamed, err
}

// Remove implements vfs.FS. A file that cannot be removed does no harm.
func (fs FS) Remove(name string) error {
	fs.Damaged.forget(name)
	fs.Ledger.BeforeRemove(name)
	return fs.retry(func() error { return fs.FS.Remove(name) })
}

// MkdirAll implements vfs.FS.
func (fs FS) MkdirAll(dir string, perm os.FileMode) error {
	return fs.must(func() error { return fs.FS.MkdirAll(dir, perm) })
}

// Lock implements vfs.FS.
func (fs FS) Lock(name string) (l io.Closer, err error) {
	err = fs.retry(func() error {
		l, err = fs.FS.Lock(name)
		return err
	})
	return l, err
}

// compactionFile is the output of a compaction. It never takes the last of the reserve: a
// compaction that blocked there, with half its output on the disk, would wait for space that only
// the writes behind it can free. Instead it pauses to let those writes proceed, then fails, and
// pebble retries it.
type compactionFile struct {
	*bufferedFile
	fs      FS
	name    string
	allowed int // bytes that may be written before the space is checked again
	failed  bool
}

// Write implements vfs.File.
func (f *compactionFile) Write(b []byte) (int, error) {
	// Pebble 2.1 panics if the last write to a blob file fails.
	endsBlob := integrity.IsBlob(f.name) && integrity.MayEndBlob(b)
	if f.allowed <= 0 && !endsBlob {
		if !f.fs.p.hasSpare() {
			f.failed = true
			f.discard() // a write at Close might wait for space
			f.fs.p.pause()
			return 0, ErrNoSpare
		}
		f.allowed = bufferBytes
	}
	f.allowed -= len(b)
	return f.bufferedFile.Write(b)
}

// Close implements vfs.File. Pebble removes the outputs of a failed compaction, except for a blob
// file that it could not write.
func (f *compactionFile) Close() error {
	err := f.bufferedFile.Close()
	if f.failed && integrity.IsBlob(f.name) {
		_ = f.fs.Remove(f.name) // otherwise the next Open does
	}
	return err
}

// ErrNoSpare fails a compaction on a nearly full disk.
var ErrNoSpare = errors.New("the disk is too full to compact now")

// retryFile is a file whose writes follow the rules of FS.
type retryFile struct {
	vfs.File
	fs FS
}

// Write implements vfs.File. After a partial write it continues with the rest.
func (f *retryFile) Write(b []byte) (n int, err error) {
	err = f.fs.must(func() error {
		k, err := f.File.Write(b[n:])
		n += k
		return err
	})
	return n, err
}

// WriteAt implements vfs.File.
func (f *retryFile) WriteAt(b []byte, at int64) (n int, err error) {
	err = f.fs.must(func() error {
		k, err := f.File.WriteAt(b[n:], at+int64(n))
		n += k
		return err
	})
	return n, err
}

// Preallocate implements vfs.File. It is only a hint: if the space is missing, the writes will
// notice.
func (f *retryFile) Preallocate(at, length int64) error {
	_ = f.File.Preallocate(at, length)
	return nil
}

// Sync implements vfs.File. A failed sync is never retried, not even for lack of space: the kernel
// may have dropped the unwritten data, and a second sync would falsely succeed.
func (f *retryFile) Sync() error {
	if f.fs.volatile {
		return nil
	}
	return f.fatalOn(f.File.Sync())
}

// SyncData implements vfs.File.
func (f *retryFile) SyncData() error {
	if f.fs.volatile {
		return nil
	}
	return f.fatalOn(f.File.SyncData())
}

// SyncTo implements vfs.File.
func (f *retryFile) SyncTo(length int64) (bool, error) {
	if f.fs.volatile {
		return false, nil
	}
	full, err := f.File.SyncTo(length)
	return full, f.fatalOn(err)
}

func (f *retryFile) fatalOn(err error) error {
	if err != nil {
		f.fs.p.broken(err)
	}
	return err
}

// failFast is the policy for repair: it never waits and never retries.
type failFast struct{ fail func(error) }

func (failFast) begin()          {}
func (failFast) end()            {}
func (failFast) pause() bool     { return false }
func (failFast) hasSpare() bool  { return true }
func (failFast) hasPlenty() bool { return false }

// broken implements policy.
func (h failFast) broken(err error) {
	h.fail(err)
	select {}
}

// FailFast returns an FS for repair. It never waits for space, checks every block that is read, and
// passes fatal errors to fail.
func FailFast(fs vfs.FS, fail func(error)) FS {
	return FS{FS: fs, p: failFast{fail}, Damaged: &DamagedTables{all: true, warn: func(error) {}}}
}
