package disk

import (
	"io"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/disk/retryfs"
)

// Offline gives package repair access to a store that is not open. It locks the directory,
// configures pebble and words its errors exactly as an open store does.
type Offline struct{ s *Store }

// NewOffline returns access to the store in dir. fs is nil for the operating system's.
func NewOffline(dir string, fs vfs.FS) Offline {
	o := Options{Dir: dir, FS: fs, NoWait: true}.withDefaults()
	return Offline{&Store{opts: o, failed: make(chan struct{})}}
}

// TryLock locks the directory without waiting. If the lock is held, it returns integrity.ErrInUse
// and the holder, if known.
func (o Offline) TryLock() (lock io.Closer, holder string, err error) { return o.s.opts.tryLock() }

// StatFormat returns an error if the directory has no format file.
func (o Offline) StatFormat(fs vfs.FS) error {
	_, err := fs.Stat(fs.PathJoin(o.s.opts.Dir, formatName))
	return err
}

// RestoreFormat recreates a missing or damaged format file, and returns a line for the report. The
// lost format is unknown, so it writes the newest of a single store: an older version might misread
// the store. A replica raises it again.
func (o Offline) RestoreFormat(fs vfs.FS) (report string, err error) {
	dir := o.s.opts.Dir
	_, err = checkFormat(fs, dir)
	if has, listErr := integrity.ContentOf(fs, dir); message.KindOf(err) != message.Corrupt ||
		listErr != nil || has != integrity.Database {
		return "", err
	}
	return "the file " + formatName + " was damaged or missing, and has been recreated",
		writeFormat(fs, dir, formatBlobs)
}

// OpenReadOnly opens the database in dir for reading. After a disk failure, onFatal is called and
// the failed operation blocks forever.
func (o Offline) OpenReadOnly(fs vfs.FS, dir string, onFatal func(error)) (*pebble.DB, error) {
	s := o.failFast(fs, onFatal)
	po := s.pebbleOptions(s.fs)
	po.ReadOnly, po.ErrorIfNotExists = true, true
	return s.openOffline(dir, po)
}

// Create creates a database in dir, with its ledger. It has no write-ahead log, so the caller must
// flush it before closing both. onFatal is as for OpenReadOnly.
func (o Offline) Create(fs vfs.FS, dir string,
	onFatal func(error)) (db *pebble.DB, ledger *integrity.Ledger, err error) {
	s := o.failFast(fs, onFatal)
	if s.format, err = checkFormat(fs, s.opts.Dir); err != nil {
		return nil, nil, err
	}
	if err := integrity.MakeDir(s.fs, dir); err != nil {
		return nil, nil, err
	}
	if s.fs.Ledger, err = integrity.OpenLedger(s.fs, dir, integrity.LedgerState{}); err != nil {
		return nil, nil, err
	}
	po := s.pebbleOptions(s.fs)
	po.DisableWAL = true
	db, err = s.openOffline(dir, po)
	return db, s.fs.Ledger, err
}

// failFast returns a Store that only serves pebble's callbacks, on a file system that never waits.
func (o Offline) failFast(fs vfs.FS, onFatal func(error)) *Store {
	s := &Store{opts: o.s.opts, failed: make(chan struct{}), fs: retryfs.FailFast(fs, onFatal),
		scheduler: retryfs.NewScheduler(func() int { return 0 })}
	s.opts.OnFatal = onFatal
	return s
}

func (s *Store) openOffline(dir string, po *pebble.Options) (*pebble.DB, error) {
	db, err := pebble.Open(dir, po)
	if err == nil {
		s.scheduler.Begin()
	}
	return db, err
}

// Body returns a copy of a body or a piece in any format, or nil if it does not exist.
func (o Offline) Body(from pebble.Reader, key []byte) ([]byte, error) {
	return o.s.copyBody(from, key)
}

// Get returns a copy of a value, or nil if the key does not exist.
func (o Offline) Get(from pebble.Reader, key []byte) ([]byte, error) { return o.s.get(from, key) }

// LoadDefinition completes a subscription's header. It does nothing for other headers.
func (o Offline) LoadDefinition(from pebble.Reader, h *store.Header) error {
	return o.s.loadDefinition(from, h)
}

// OneLine wraps a pebble error so that its text has a single line.
func OneLine(err error) error { return oneLine{err} }
