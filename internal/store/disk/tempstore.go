package disk

import (
	"cmp"
	"context"
	"errors"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/disk/retryfs"
)

// The memory of a temp store, and the disk space that it leaves free. The reserve is more than four
// times a store's, so that a full temp store does not fill a store on the same disk.
const (
	tempMemTable = 4 << 20
	tempCache    = 8 << 20
	tempReserve  = 320 << 20
)

// markerName is the file that marks a directory as a temp store. A directory without it, or with
// other files, belongs to someone else and is never deleted.
const markerName = "spool"

// lostFound belongs to the file system, if the temp store's directory is a mount point.
const lostFound = "lost+found"

// TempStore is a volatile store whose directory exists from the first put until Close. If the
// directory cannot be created or the disk is too full, a put fails with a Limit error.
type TempStore struct {
	opts Options

	mu          sync.RWMutex
	s           *Store // nil before the first put
	closed      bool
	lastWarning string // to avoid repeating it

	creating chan struct{} // a semaphore, held while the directory is created
}

// NewTempStore returns a temp store without touching the disk. It overrides Volatile, NoWait,
// MemTableBytes and CacheBytes. ReserveBytes defaults to 320 MiB or a quarter of the file system,
// whichever is smaller.
func NewTempStore(o Options) *TempStore {
	o.Volatile, o.NoWait = true, true
	o.MemTableBytes, o.CacheBytes = o.withinLimit(tempMemTable), tempCache
	return &TempStore{opts: o, creating: make(chan struct{}, 1)}
}

func (p *TempStore) fs() vfs.FS { return cmp.Or(p.opts.FS, vfs.Default) }

// Clear removes the files of a broker that did not shut down cleanly. It fails if the directory is
// in use, and touches nothing in a directory that is not a temp store.
func (p *TempStore) Clear() error {
	if _, err := p.fs().Stat(p.opts.Dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err := p.checkOwnership(); err != nil {
		return err
	}
	return p.wipe()
}

// wipe removes the temp store, unless another process is using it.
func (p *TempStore) wipe() error {
	dir := p.opts.Dir
	lock, holder, err := p.opts.tryLock()
	if errors.Is(err, integrity.ErrInUse) {
		return message.Errorf(message.Unavailable, "temp store %s: in use by %s", dir, holder)
	}
	if err == nil {
		err = errors.Join(p.remove(), lock.Close())
	}
	if err != nil {
		return message.Errorf(message.Unavailable, "temp store %s: cannot remove the files of an"+
			" earlier run: %w", dir, err)
	}
	return nil
}

// checkOwnership returns an error unless the directory is a temp store or empty.
func (p *TempStore) checkOwnership() error {
	names, err := p.fs().List(p.opts.Dir)
	if err != nil {
		return message.Errorf(message.Unavailable, "temp store %s: %w", p.opts.Dir, err)
	}
	what := ""
	marked := slices.Contains(names, markerName)
	slices.Sort(names)
	for _, name := range names {
		switch {
		case name == formatName:
			return p.errForeign("it holds a message store: set another tmpDataDirectory")
		case what != "", name == integrity.LockName, name == lostFound,
			marked && (name == markerName || name == integrity.DB):
		case marked:
			what = "it contains " + name + ", which is not a temp store file: move that away"
		default:
			what = "it contains " + name + " but no marker file named" +
				" " + markerName + ", so it may not be a temp store: empty the directory if its contents are" +
				" not needed"
		}
	}
	if what != "" {
		return p.errForeign(what + ", or set another tmpDataDirectory")
	}
	return nil
}

func (p *TempStore) errForeign(what string) error {
	return message.Errorf(message.Unavailable, "temp store %s: the directory is left untouched,"+
		" because %s", p.opts.Dir, what)
}

// remove deletes the temp store's files, the marker last, and then the directory. A mount point or
// a symbolic link stays, because an operator has put it there.
func (p *TempStore) remove() error {
	fs, dir := p.fs(), p.opts.Dir
	for _, name := range []string{integrity.DB, integrity.LockName, markerName} {
		if err := fs.RemoveAll(fs.PathJoin(dir, name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return err
		}
	}
	if info, err := os.Lstat(dir); err == nil && info.Mode()&os.ModeSymlink != 0 {
		return nil
	}
	err := fs.Remove(dir)
	if err == nil {
		return nil
	}
	names, no := fs.List(dir)
	if no == nil && !slices.ContainsFunc(names, func(name string) bool { return name != lostFound }) {
		return nil
	}
	return err
}

// writeMarker marks the directory as a temp store.
func (p *TempStore) writeMarker() error {
	if err := p.checkOwnership(); err != nil {
		return err
	}
	f, err := p.fs().Create(p.fs().PathJoin(p.opts.Dir, markerName), vfs.WriteCategoryUnspecified)
	if err == nil {
		_, err = f.Write([]byte("Hopwire's temp store. The broker deletes it whenever it starts or" +
			" stops.\n"))
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return message.Errorf(message.Limit, "temp store %s: cannot create the marker file:"+
			" %w", p.opts.Dir, err)
	}
	return nil
}

// Apply implements store.Store.
func (p *TempStore) Apply(batches []*store.Batch) error {
	s, err := p.open(batches)
	if s == nil || err != nil {
		return err
	}
	return s.Apply(batches)
}

// open returns the store, and creates it if the batches put something. It returns nil without an
// error if no store is needed yet.
func (p *TempStore) open(batches []*store.Batch) (*Store, error) {
	if s, err := p.opened(); s != nil || err != nil {
		return s, err
	}
	if !slices.ContainsFunc(batches, (*store.Batch).Puts) {
		return nil, nil
	}
	p.creating <- struct{}{}
	defer func() { <-p.creating }()
	if s, err := p.opened(); s != nil || err != nil {
		return s, err
	}
	s, err := p.create()
	if err != nil {
		p.warnOnce(err.Error())
		return nil, message.Errorf(message.Limit, "%w", err)
	}
	p.mu.Lock()
	closed := p.closed
	if !closed {
		p.s = s
	}
	p.mu.Unlock()
	if closed {
		return nil, errors.Join(p.errClosed(), s.Close(), p.Clear())
	}
	return s, nil
}

func (p *TempStore) create() (*Store, error) {
	o := p.opts
	if err := integrity.MakeDir(p.fs(), o.Dir); err != nil {
		return nil, message.Errorf(message.Limit, "temp store %s: cannot create the directory:"+
			" %w", o.Dir, err)
	}
	usage, err := p.fs().GetDiskUsage(o.Dir)
	if err == nil {
		o.ReserveBytes = cmp.Or(o.ReserveBytes, min(tempReserve, int64(usage.TotalBytes/4)))
		if free := int64(min(usage.AvailBytes, 1<<62)); retryfs.Full(free, o.ReserveBytes) {
			return nil, message.Errorf(message.Limit, "temp store %s: only %d bytes are free on the disk,"+
				" and %d must stay free", o.Dir, free, o.ReserveBytes)
		}
	}
	if err := p.clean(); err != nil {
		return nil, err
	}
	if err := p.writeMarker(); err != nil {
		return nil, err
	}
	return Open(context.Background(), o)
}

// clean removes the remains of a failed open.
func (p *TempStore) clean() error {
	db := p.fs().PathJoin(p.opts.Dir, integrity.DB)
	if _, err := p.fs().Stat(db); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err := p.Clear(); err != nil {
		return err
	}
	return integrity.MakeDir(p.fs(), p.opts.Dir)
}

// warnOnce logs a warning unless it repeats the previous one.
func (p *TempStore) warnOnce(line string) {
	if p.lastWarning != line && p.opts.OnWarning != nil {
		p.opts.OnWarning(line)
	}
	p.lastWarning = line
}

func (p *TempStore) errClosed() error {
	return message.Errorf(message.Unavailable, "temp store %s: it is closed", p.opts.Dir)
}

func (p *TempStore) opened() (*Store, error) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.closed {
		return nil, p.errClosed()
	}
	return p.s, nil
}

// readTemp reads from the store, or returns the zero value before the first put.
func readTemp[T any](p *TempStore, read func(*Store) (T, error)) (none T, err error) {
	s, err := p.opened()
	if s == nil {
		return none, err
	}
	return read(s)
}

// Headers implements store.Store.
func (p *TempStore) Headers() ([]store.Header, error) { return readTemp(p, (*Store).Headers) }

// Meta implements store.Store.
func (p *TempStore) Meta(name string) ([]byte, error) {
	return readTemp(p, func(s *Store) ([]byte, error) { return s.Meta(name) })
}

// Page implements store.Store.
func (p *TempStore) Page(r store.PageRequest) ([]store.Stored, error) {
	return readTemp(p, func(s *Store) ([]store.Stored, error) { return s.Page(r) })
}

// Dedup implements store.Store.
func (p *TempStore) Dedup(dest store.DestID) (store.DedupState, error) {
	return readTemp(p, func(s *Store) (store.DedupState, error) { return s.Dedup(dest) })
}

// Expired implements store.Store.
func (p *TempStore) Expired(after *store.ExpiredRef, before int64,
	limit int) ([]store.ExpiredRef, error) {
	return readTemp(p, func(s *Store) ([]store.ExpiredRef, error) {
		return s.Expired(after, before, limit)
	})
}

// Space implements store.Store. Before the first put, the free space is unknown.
func (p *TempStore) Space() store.Space {
	if s, err := p.opened(); s != nil && err == nil {
		return s.Space()
	}
	return store.Space{FreeBytes: -1}
}

// Close implements store.Store. It deletes all messages and the directory.
func (p *TempStore) Close() error {
	p.mu.Lock()
	was := p.closed
	p.closed = true
	p.mu.Unlock()
	if was {
		return nil
	}
	select {
	case p.creating <- struct{}{}: // never released, so the directory cannot be created again
	case <-time.After(closeTimeout):
		return message.Errorf(message.Unavailable, "temp store %s: the disk did not respond within %s",
			p.opts.Dir, closeTimeout)
	}
	p.mu.RLock()
	defer p.mu.RUnlock()
	if p.s == nil {
		return nil
	}
	if err := p.s.Close(); err != nil {
		return err
	}
	if _, err := p.fs().Stat(p.opts.Dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return p.wipe()
}
