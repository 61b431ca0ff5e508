package importer

import (
	"errors"
	"fmt"
	"os"

	"hopwire/internal/kahadb"
)

// ErrNotImported is wrapped by the error of a CleanUp that might delete the only copy of a message.
var ErrNotImported = errors.New("KahaDB's files may have messages that the store lacks")

// CleanUp deletes KahaDB's journals and indexes, and returns how many files that were. The store in
// o.Dir may be open. It must have been imported from these files, unless o.AcceptLoss is set.
func CleanUp(files *kahadb.Files, o Options) (deleted int, err error) {
	if state := StateOf(o.Dir, files); state != Imported && !o.AcceptLoss {
		why := "they have not been imported into " + o.Dir
		if state == Changed {
			why = "they have changed since the import"
		}
		return 0, fmt.Errorf("%w: %s", ErrNotImported, why)
	}
	if err := checkIdle(files, o.Dir); err != nil {
		return 0, err
	}
	for _, path := range files.Paths() {
		if err := os.Remove(path); err != nil {
			return deleted, err
		}
		deleted++
	}
	return deleted, nil
}
