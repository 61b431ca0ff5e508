package importer

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/persistence/kahadb"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/integrity"
)

const (
	workDir     = "import.tmp"
	receiptName = "imported"
	formatName  = "format"
	receiptLine = "KahaDB data was imported here; its fingerprint was "
	jobsLine    = "\nthat of the scheduler's was " // older receipts lack it
)

// State says how the KahaDB data of a source relates to the store in a directory.
type State int

// The states. A starting broker imports only in the state Pending.
const (
	NoData       State = iota
	Pending            // there is no store, and this data has not been imported
	Imported           // the store was imported from this data
	Changed            // the store was imported, and ActiveMQ has run since
	StoreDeleted       // this data was imported, and the store is gone
	Unrelated          // the store was not made by an import
)

// StateOf returns the state of a directory. It changes nothing.
func StateOf(dir string, files *kahadb.Files) State {
	if !files.HasStore() {
		return NoData
	}
	receipt, err := os.ReadFile(filepath.Join(dir, receiptName))
	first, _, _ := strings.Cut(string(receipt), jobsLine)
	same := strings.TrimSpace(first) == receiptLine+files.Fingerprint()
	switch store := HasStore(dir); {
	case store && same:
		return Imported
	case store && err == nil:
		return Changed
	case store:
		return Unrelated
	case same:
		return StoreDeleted
	}
	return Pending
}

// hasImportedJobs reports false if the receipt shows that the import has not read these jobs.
func hasImportedJobs(dir string, files *kahadb.Files) bool {
	receipt, _ := os.ReadFile(filepath.Join(dir, receiptName)) // StateOf reports a missing one
	_, jobs, recorded := strings.Cut(string(receipt), jobsLine)
	return !files.HasJobs() || !recorded || strings.TrimSpace(jobs) == files.JobsFingerprint()
}

// HasStore reports whether a directory has a store, even a damaged one, or a part of one.
func HasStore(dir string) bool {
	if exists(dir, formatName) {
		return true
	}
	content, err := integrity.ContentOf(vfs.Default, dir)
	return (err != nil || content == integrity.Database) && !wasInterrupted(dir)
}

// wasInterrupted reports whether an import has moved its database to dir, but not its format file.
func wasInterrupted(dir string) bool {
	return exists(dir, workDir, receiptName) && exists(dir, workDir, formatName) &&
		!exists(dir, workDir, integrity.DB) && !exists(dir, formatName)
}

func exists(path ...string) bool {
	_, err := os.Lstat(filepath.Join(path...))
	return !errors.Is(err, fs.ErrNotExist)
}

// Tidy undoes or completes an import that was killed. The caller must hold the directory's lock.
func Tidy(dir string) error {
	work := filepath.Join(dir, workDir)
	var err error
	switch {
	case !exists(work):
		return nil
	case wasInterrupted(dir) && exists(dir, integrity.DB):
		err = move(dir, work, integrity.DB)
	case exists(work, receiptName) && !exists(work, formatName) && disk.Exists(dir):
		err = move(work, dir, receiptName)
	}
	if err == nil { // remove the receipt first, so that a partial removal matches no case above
		err = os.RemoveAll(filepath.Join(work, receiptName))
	}
	if err == nil {
		err = os.RemoveAll(work)
	}
	return err
}

// install moves the finished store from the work directory to dir.
func install(dir, fingerprint string) error {
	work := filepath.Join(dir, workDir)
	f, err := os.Create(filepath.Join(work, receiptName))
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(f, receiptLine+fingerprint)
	err = errors.Join(err, f.Sync(), f.Close(), integrity.SyncDir(vfs.Default, work))
	if err != nil {
		return err
	}
	// A broker that was killed while it created its store may have left a ledger without a database.
	for _, leftover := range []string{filepath.Join(integrity.DB, "known"), integrity.DB} {
		if err := os.Remove(filepath.Join(dir, leftover)); err != nil && !integrity.Missing(err) {
			return err
		}
	}
	for _, name := range []string{integrity.DB, formatName, receiptName} {
		if err := move(work, dir, name); err != nil {
			return err
		}
	}
	if err := os.RemoveAll(work); err != nil {
		return err
	}
	_ = disk.SeparateFromKahaDB(vfs.Default, dir) // opening the store tries again, and warns
	return nil
}

func move(from, to, name string) error {
	err := integrity.Rename(vfs.Default, filepath.Join(from, name), filepath.Join(to, name))
	if err != nil {
		return err
	}
	return errors.Join(integrity.SyncDir(vfs.Default, to), integrity.SyncDir(vfs.Default, from))
}

// Arguments returns the arguments with which hopwire import reads a source, quoted for a
// shell.
func Arguments(s kahadb.Source, to string) string {
	quote := func(path string) string { return "'" + strings.ReplaceAll(path, "'", `'\''`) + "'" }
	text := quote(s.Dir) + " --scheduler none"
	if kahadb.HasJournal(s.Scheduler) {
		text = quote(s.Dir) + " --scheduler " + quote(s.Scheduler)
	}
	if to != s.Dir {
		text += " --to " + quote(to)
	}
	if s.Index != "" {
		text += " --index " + quote(s.Index)
	}
	for _, dir := range s.Others {
		text += " --also " + quote(dir)
	}
	return text
}

// WasImported reports whether an import has made a store in a directory.
func WasImported(dir string) bool { return exists(dir, receiptName) }
