package disk

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/domain/message"
	"hopwire/internal/store/disk/integrity"
)

// remedy ends every error about damage that prevents opening a store.
const remedy = "run hopwire repair FILE to keep the readable data, or restore the directory from" +
	" a backup"

func unavailable(dir string, err error) error {
	return message.Errorf(message.Unavailable, "store %s: %w", dir, err)
}

// damagedStore returns the error for a store that needs a repair before it can be opened.
func damagedStore(dir, what string) error {
	return message.Errorf(message.Corrupt, "store %s: %s; nothing was changed: %s", dir, what, remedy)
}

// verifyFiles checks pebble's files against the ledger and returns the ledger's state.
func (s *Store) verifyFiles(fs vfs.FS, db string) (integrity.LedgerState, error) {
	ledger, bad, err := integrity.Verify(fs, db)
	if err != nil {
		return integrity.LedgerState{}, unavailable(s.opts.Dir, err)
	}
	if bad != "" {
		return integrity.LedgerState{}, damagedStore(s.opts.Dir, bad)
	}
	if name, why := integrity.BadOptions(fs, db); why != nil {
		s.warn(fmt.Sprintf("%s/%s is damaged and will be recreated: %s", fs.PathBase(db), name,
			toOneLine(why.Error())))
		if err := fs.Remove(fs.PathJoin(db, name)); err != nil {
			return integrity.LedgerState{}, unavailable(s.opts.Dir, err)
		}
	}
	return ledger, nil
}

// openError explains an error of pebble.Open.
func (s *Store) openError(err error) error {
	if errors.As(err, new(*integrity.UnreadableError)) {
		return s.readError(err)
	}
	if integrity.LacksTable(err) {
		return damagedStore(s.opts.Dir, "a table is missing or has the wrong size, and only a backup"+
			" has its contents: "+oneLine{err}.Error())
	}
	if integrity.IsDamage(err) {
		return damagedStore(s.opts.Dir, "the files in db are damaged: "+oneLine{err}.Error())
	}
	return message.Errorf(message.Unavailable, "store %s: cannot open it: %w", s.opts.Dir, err)
}

// checkTables refuses a store in which a table has been replaced by another one. All its checksums
// would be right, yet it would hide, lose and resurrect messages. It also refuses a missing,
// shortened or replaced blob file, which pebble does not check.
func (s *Store) checkTables(ctx context.Context, fs vfs.FS, dir string) error {
	levels, err := s.db.SSTables()
	if err != nil {
		return s.openError(err)
	}
	tables := slices.Concat(levels...)
	ends := integrity.NewBoundsChecker()
	for i := range tables {
		t := &tables[i]
		if !t.Virtual && ends.Mismatch(ctx, fs, fs.PathJoin(dir, integrity.TableName(t)), t.Smallest,
			t.Largest) {
			return message.Errorf(message.Corrupt, "store %s: %s/%s %s; nothing was removed: %s",
				s.opts.Dir, fs.PathBase(dir), integrity.TableName(t), integrity.WrongTable, remedy)
		}
	}
	for _, name := range integrity.BlobNames(tables) {
		err := integrity.CheckBlobEnd(fs, fs.PathJoin(dir, name))
		// Pebble drops the tables below a range deletion without asking the scheduler, so a blob file
		// may have been deleted with its last table since they were listed.
		if err == nil || !s.refersToBlob(name) {
			continue
		}
		if bad := new(integrity.BlobError); errors.As(err, &bad) {
			return damagedStore(s.opts.Dir, fs.PathBase(dir)+"/"+bad.Error())
		}
		return s.openError(err)
	}
	return nil
}

// refersToBlob reports whether a current table may refer to a blob file.
func (s *Store) refersToBlob(name string) bool {
	levels, err := s.db.SSTables()
	return err != nil || slices.Contains(integrity.BlobNames(slices.Concat(levels...)), name)
}
