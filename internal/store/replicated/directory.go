package replicated

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/integrity"
)

// The entries that a member adds to the directory of a disk store; see the package comment.
const (
	logName      = "raft"
	incomingName = "incoming"
	damagedName  = "damaged"
	asideName    = "set-aside"

	supersededName = "superseded"
	currentName    = "current-at"
)

// storeOptions returns the options of the member's store. Two members never share a directory, so
// there is no lock to wait for.
func (o *Options) storeOptions() disk.Options {
	d := o.Disk
	d.NoWait, d.Replica = true, true
	return d
}

// innerOptions returns the options of a store in a subdirectory. It is written in order and rarely
// read, so it needs little memory and few files.
func (o *Options) innerOptions(name string) disk.Options {
	d := o.storeOptions()
	d.Dir, d.Prepare, d.LimitBytes, d.LockKeepAlive = o.path(name), nil, 0, 0
	d.ChecksNetworkLock = false
	d.Shrink, d.MaxOpenFiles = min(d.Shrink+1, 4), 100
	return d
}

// logStore is the disk store of a log, whose writes are always synced and never refused.
type logStore struct {
	*disk.Store
	committer *store.Committer // nil offline
}

func openLog(ctx context.Context, o *Options) (*logStore, error) {
	st, err := disk.Open(ctx, o.innerOptions(logName))
	if err != nil {
		return nil, err
	}
	return &logStore{Store: st}, nil
}

// Apply implements store.Store.
func (l *logStore) Apply(batches []*store.Batch) error { return l.ApplyCommitted(batches, true) }

// Commit implements raftlog.Store.
func (l *logStore) Commit(b *store.Batch, done func(error)) { l.committer.Commit(b, done) }

// IsMember reports whether a member has run in a directory, and has not been recovered since.
func IsMember(dir string) bool { return disk.Exists(filepath.Join(dir, logName)) }

// MarkDamaged keeps the stopped member in a directory from voting and serving, until it has rebuilt
// itself or is recovered. It is for a store that may have lost data, such as a repaired one.
func MarkDamaged(dir, why string) error {
	return (&Options{Disk: disk.Options{Dir: dir}}).markDamaged(why)
}

func (o *Options) markDamaged(why string) error {
	return o.fileError("record that it is damaged", o.writeFile(damagedName, []byte(why)))
}

// writeFile writes a file of the directory durably. After a failure, a part of it may exist.
func (o *Options) writeFile(name string, content []byte) error {
	f, err := o.fs().Create(o.path(name), vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	_, err = f.Write(content)
	return errors.Join(err, f.Sync(), f.Close(), integrity.SyncDir(o.fs(), o.Disk.Dir))
}

// replaceFile is writeFile for a file that must never be incomplete.
func (o *Options) replaceFile(name string, content []byte) error {
	temporary := name + ".new"
	if err := o.writeFile(temporary, content); err != nil {
		return err
	}
	return errors.Join(integrity.Rename(o.fs(), o.path(temporary), o.path(name)),
		integrity.SyncDir(o.fs(), o.Disk.Dir))
}

// markedDamage returns a Corrupt error if the directory is marked as damaged.
func (o *Options) markedDamage() error {
	why, err := integrity.Read(o.fs(), o.path(damagedName))
	switch {
	case integrity.Missing(err):
		return nil
	case err != nil:
		return o.fileError("read the file "+damagedName, err)
	}
	return message.Errorf(message.Corrupt, "%.1000s", why)
}

// setAside leaves the directory without stores. The mark goes last, so a crash does no harm.
func (o *Options) setAside() error {
	fs, aside := o.fs(), o.path(asideName)
	if err := o.markDamaged("its stores were being set aside"); err != nil {
		return err
	}
	err := errors.Join(integrity.RemoveAll(fs, aside), integrity.MakeDir(fs, aside))
	for _, name := range append(disk.Names(), logName, supersededName, currentName) {
		if _, absent := fs.Stat(o.path(name)); err == nil && !integrity.Missing(absent) {
			err = integrity.Rename(fs, o.path(name), fs.PathJoin(aside, name))
		}
	}
	if err == nil {
		err = integrity.SyncDir(fs, aside)
	}
	if err != nil {
		return o.fileError("set the store aside", err)
	}
	return o.remove(damagedName)
}

// remove durably deletes entries of the directory, in order and after all earlier changes to it.
func (o *Options) remove(names ...string) error {
	fs := o.fs()
	err := integrity.SyncDir(fs, o.Disk.Dir)
	for i := 0; err == nil && i < len(names); i++ {
		err = errors.Join(integrity.RemoveAll(fs, o.path(names[i])), integrity.SyncDir(fs, o.Disk.Dir))
	}
	return o.fileError("delete old files", err)
}

func (o *Options) fileError(what string, err error) error {
	if err == nil {
		return nil
	}
	return message.Errorf(message.Unavailable, "store %s: cannot %s: %w", o.Disk.Dir, what, err)
}
