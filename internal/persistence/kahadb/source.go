package kahadb

import (
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// Source says where an ActiveMQ broker keeps its data.
type Source struct {
	Dir   string // the directory of <kahaDB> or <mKahaDB>
	Index string // the indexDirectory of <kahaDB>; "" is Dir
	// Multi selects mKahaDB, whose stores are the subdirectories of Dir and of Others.
	Multi     bool
	Others    []string // the directories configured for individual filtered adapters
	Scheduler string   // the scheduler's directory, which need not exist; may be ""
}

const (
	decisionsDir   = "txStore" // of mKahaDB
	schedulerIndex = "scheduleDB.data"
)

// otherDirs are the subdirectories of an mKahaDB directory that are not stores.
var otherDirs = []string{decisionsDir, "data-archive", "lost+found", "tmp_storage"}

// IsMulti reports whether mKahaDB has used a directory.
func IsMulti(dir string) bool { return HasJournal(filepath.Join(dir, decisionsDir)) }

// IsScheduler reports whether a directory is the store of ActiveMQ's scheduler.
func IsScheduler(dir string) bool { return exists(filepath.Join(dir, schedulerIndex)) }

// HasJournal reports whether a directory has journal files.
func HasJournal(dir string) bool {
	j, _ := listJournal(dir) // Find reports the error
	return len(j.files) > 0
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// Files lists the journals of a Source.
type Files struct {
	Source    Source
	stores    []*journal
	decisions *journal // may be nil, as may jobs
	jobs      *journal
}

// Find lists the journals of a source. Directories that do not exist have none.
func Find(s Source) (*Files, error) {
	f, dirs := &Files{Source: s}, []string{s.Dir}
	var errs []error
	list := func(dir string) *journal {
		j, err := listJournal(dir)
		if !errors.Is(err, fs.ErrNotExist) {
			errs = append(errs, err)
		}
		if len(j.files) == 0 {
			return nil
		}
		return j
	}
	if s.Multi {
		var err error
		dirs, err = storesBelow(append(dirs, s.Others...))
		errs = append(errs, err)
		f.decisions = list(filepath.Join(s.Dir, decisionsDir))
	}
	for _, dir := range dirs {
		if j := list(dir); j != nil {
			f.stores = append(f.stores, j)
		}
	}
	if s.Scheduler != "" {
		f.jobs = list(s.Scheduler)
	}
	return f, errors.Join(errs...)
}

// storesBelow returns the subdirectories that may be mKahaDB stores. A store cannot be recognized
// by its name, which comes from a destination and loses its beginning if it is long. So every
// subdirectory counts that is not known to be something else.
func storesBelow(parents []string) (dirs []string, err error) {
	for _, parent := range parents {
		entries, err := os.ReadDir(parent)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, e := range entries {
			dir := filepath.Join(parent, e.Name())
			if info, err := os.Stat(dir); err != nil || !info.IsDir() || IsScheduler(dir) ||
				slices.Contains(otherDirs, e.Name()) {
				continue
			}
			dirs = append(dirs, dir)
		}
	}
	slices.Sort(dirs)
	return slices.Compact(dirs), nil
}

func (f *Files) all() []*journal {
	return slices.DeleteFunc(append(slices.Clone(f.stores), f.decisions, f.jobs),
		func(j *journal) bool { return j == nil })
}

// HasStore reports whether there is a journal of messages, and not only the scheduler's.
func (f *Files) HasStore() bool { return len(f.stores) > 0 || f.decisions != nil }

// Size returns the number of journal files and their bytes.
func (f *Files) Size() (count int, bytes int64) {
	for _, j := range f.all() {
		for _, file := range j.files {
			count, bytes = count+1, bytes+file.size
		}
	}
	return count, bytes
}

// Paths returns the files of the journals and their indexes, those of the scheduler first. The
// other order would let a killed clean-up leave files that no command finds.
func (f *Files) Paths() (paths []string) {
	for _, j := range slices.Backward(f.all()) {
		index := strings.TrimSuffix(f.indexOf(j), ".data")
		if j == f.jobs {
			index = filepath.Join(j.dir, strings.TrimSuffix(schedulerIndex, ".data"))
		}
		paths = append(paths, index+".data", index+".redo", index+".free")
		for _, file := range j.files {
			paths = append(paths, j.path(file.number))
		}
	}
	return slices.DeleteFunc(paths, func(path string) bool { return !exists(path) })
}

// Dirs returns the directories in which a running ActiveMQ has a lock file.
func (f *Files) Dirs() []string {
	dirs := []string{f.Source.Dir}
	for _, j := range f.all() {
		if j.dir != f.Source.Dir {
			dirs = append(dirs, j.dir)
		}
	}
	return dirs
}

func (f *Files) indexOf(j *journal) string {
	if f.Source.Multi {
		return filepath.Join(j.dir, indexName)
	}
	return filepath.Join(cmp.Or(f.Source.Index, j.dir), indexName)
}

// Fingerprint returns a text that changes whenever ActiveMQ starts or stops on the files, but not
// when they are copied. It hashes the journals' file numbers and sizes, and the header of each
// index, which contains a timestamp and a counter.
func (f *Files) Fingerprint() string {
	h := sha256.New()
	for _, j := range f.stores {
		_, _ = fmt.Fprintln(h, j.files)
		if index, _, err := openRegular(f.indexOf(j)); err == nil {
			_, _ = io.CopyN(h, index, pageFileHead) // Read reports an unreadable index
			index.Close()
		}
	}
	return fmt.Sprintf("%x", h.Sum(nil)[:16])
}

// JobsFingerprint is Fingerprint for the scheduler's journal. It is "none" without one.
func (f *Files) JobsFingerprint() string {
	if f.jobs == nil {
		return "none"
	}
	return fmt.Sprintf("%x", sha256.Sum256(fmt.Append(nil, f.jobs.files)))[:32]
}

// HasJobs reports whether there is a scheduler's journal.
func (f *Files) HasJobs() bool { return f.jobs != nil }
