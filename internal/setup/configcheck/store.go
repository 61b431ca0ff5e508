package configcheck

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"hopwire/internal/base/platform"
	"hopwire/internal/config"
	"hopwire/internal/store/disk"
)

// StoreDirectory returns the absolute path of a broker's store; "" if that is not on disk.
func StoreDirectory(b *config.Broker) string {
	if !b.Persistence.OnDisk() {
		return ""
	}
	dir, err := filepath.Abs(b.Persistence.Directory)
	if err != nil {
		return b.Persistence.Directory
	}
	return dir
}

// Store returns warnings about messages that a start would delete or not see. beside are the store
// directories of other brokers of the same process.
func Store(b *config.Broker, beside []string) (out []Finding) {
	if d := b.Persistence.Database; d != nil {
		return databaseStore(b, d)
	}
	dir := StoreDirectory(b)
	if dir == "" {
		return nil
	}
	if b.DeleteAllMessagesOnStartup {
		out = append(out, Finding{Rule: StoreEmptied, Text: "deleteAllMessagesOnStartup is set",
			Consequence: "the store " + dir + " is emptied at every start",
			Fix:         "remove the attribute if messages must survive a restart"})
	}
	out = slices.Concat(out, kahaDBData(b, dir), strandedKahaDB(b, dir),
		renamedStores(b.Name, dir, beside))
	for i := range out {
		out[i].Level, out[i].Pos = Risk, b.Pos
	}
	return out
}

// WritableFix is what to do about an error of Writable.
const WritableFix = "run the broker as a user who may write there, or change dataDirectory or the" +
	" directory of <kahaDB>"

// Writable returns an error if this user can neither create a directory nor write in it.
func Writable(dir string) error {
	for existing := dir; ; existing = filepath.Dir(existing) {
		info, err := os.Stat(existing)
		switch {
		case errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) ||
			errors.Is(err, fs.ErrPermission):
			if existing != filepath.Dir(existing) {
				continue
			}
		case err == nil && !info.IsDir():
			err = syscall.ENOTDIR
		case err == nil:
			err = platform.CanCreateIn(existing)
		}
		switch {
		case err == nil:
			return nil
		case existing == dir:
			return fmt.Errorf("cannot write to the store directory %s (%w)", dir, err)
		}
		return fmt.Errorf("cannot create the store directory %s (%s: %w)", dir, existing, err)
	}
}

// maxRenamedStores is how many stores of other names a finding lists.
const maxRenamedStores = 3

// renamedStores finds unused stores beside a new one whose path contains the broker's name: a
// renamed broker would not find its messages.
func renamedStores(name, dir string, beside []string) []Finding {
	byName := filepath.Dir(dir)
	if disk.Exists(dir) || filepath.Base(byName) != name {
		return nil
	}
	data := filepath.Dir(byName)
	entries, _ := os.ReadDir(data) // a start reports a directory that cannot be read
	var others []string
	for _, e := range entries {
		other := filepath.Join(data, e.Name(), filepath.Base(dir))
		switch {
		case !disk.Exists(other) || other == dir:
		case disk.InUse(other) || slices.Contains(beside, other):
			return nil // several brokers share the data directory, and this is one more
		default:
			others = append(others, other)
		}
	}
	if len(others) == 0 {
		return nil
	}
	return []Finding{{Rule: StoreRenamed,
		Text: "the store " + dir + " is new, and no running broker uses " +
			listOf(others, maxRenamedStores),
		Consequence: "if this broker was renamed, it does not see its old messages",
		Fix:         "restore the brokerName, or name the old store as the directory of <kahaDB>"}}
}

// listOf joins names with commas, and counts those beyond a limit.
func listOf(names []string, limit int) string {
	if len(names) <= limit {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:limit], ", "), len(names)-limit)
}
