package importer

import (
	"errors"
	"fmt"
	"os"

	"hopwire/internal/persistence/kahadb"
)

// ErrNotImported is wrapped by the error of a CleanUp that might delete the only copy of a message.
var ErrNotImported = errors.New("KahaDB's files may have messages that the store lacks")

// CleanUp deletes KahaDB's journals and indexes, and returns how many files that were. The store in
// o.Dir must have been imported from these files, and may be open. With o.AcceptLoss any files are
// deleted, but no broker may run, because it might be ActiveMQ.
func CleanUp(files *kahadb.Files, o Options) (deleted int, err error) {
	var why string
	switch state := StateOf(o.Dir, files); {
	case state == Changed:
		why = "they have changed since the import"
	case state != Imported:
		why = "they have not been imported into " + o.Dir
	case !hasImportedJobs(o.Dir, files):
		why = files.Source.Scheduler + " has not been imported; --scheduler none keeps it"
	}
	mayBeLocked := o.Dir
	if why != "" {
		if !o.AcceptLoss {
			return 0, fmt.Errorf("%w: %s", ErrNotImported, why)
		}
		mayBeLocked = ""
	}
	if err := checkIdle(files, mayBeLocked); err != nil {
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
