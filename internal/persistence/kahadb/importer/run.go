package importer

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"hopwire/internal/base/memlimit"
	"hopwire/internal/base/plural"
	"hopwire/internal/domain/message"
	"hopwire/internal/persistence/kahadb"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/integrity"
)

// Options configure an import.
type Options struct {
	Dir string // the directory of the new store; DryRun does not use it
	// Locked says that the caller holds the lock of Dir.
	Locked bool
	// AcceptLoss skips damaged data. Otherwise it stops the import with a *kahadb.Damage.
	AcceptLoss bool
	// OnlyJobs imports only the scheduled messages, which deleteAllMessagesOnStartup keeps.
	OnlyJobs bool
	// Progress is called with a line every progressPeriod. It may be nil.
	Progress func(line string)

	whileRunning bool // see Estimate
}

const progressPeriod = 2 * time.Second

// ErrLocked is wrapped by the error for KahaDB files that a broker is using.
var ErrLocked = errors.New("a broker has locked the directory")

// ErrStoreExists is wrapped by the error for a directory that has a Hopwire store.
var ErrStoreExists = errors.New("already has a Hopwire store")

// Run imports files into a new store. After an error there is no store. The error is of kind
// message.Unavailable if a broker is using one of the directories.
func Run(ctx context.Context, files *kahadb.Files, o Options) (*Report, error) {
	if !o.Locked {
		if err := os.MkdirAll(o.Dir, 0o750); err != nil {
			return nil, err
		}
		lock, holder, err := disk.NewOffline(o.Dir, nil).TryLock()
		if errors.Is(err, integrity.ErrInUse) {
			return nil, message.Errorf(message.Unavailable, "%s is in use by %s", o.Dir, holder)
		} else if err != nil {
			return nil, err
		}
		defer lock.Close()
	}
	if err := Tidy(o.Dir); err != nil {
		return nil, err
	}
	if HasStore(o.Dir) {
		return nil, fmt.Errorf("%s %w", o.Dir, ErrStoreExists)
	}
	fingerprint := files.Fingerprint()
	report, err := build(ctx, files, o)
	if err == nil {
		err = checkUnchanged(files.Source, fingerprint, o.Dir)
	}
	if err == nil {
		err = install(o.Dir, fingerprint+jobsLine+files.JobsFingerprint())
	}
	if err != nil {
		return nil, errors.Join(err, Tidy(o.Dir))
	}
	return report, nil
}

// build makes the store in the work directory.
func build(ctx context.Context, files *kahadb.Files, o Options) (*Report, error) {
	content, err := read(ctx, files, o)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	st, err := disk.Open(ctx, disk.Options{Dir: filepath.Join(o.Dir, workDir), NoWait: true,
		Shrink: memlimit.Available().Shrink()})
	if err != nil {
		return nil, err
	}
	report, err := copyAll(ctx, content, st, o)
	if message.KindOf(err) == message.Limit {
		err = fmt.Errorf("the disk needs space for a copy of the messages: %w", err)
	}
	return report, errors.Join(err, st.Close())
}

// DryRun reads everything as Run does, and writes nothing.
func DryRun(ctx context.Context, files *kahadb.Files, o Options) (*Report, error) {
	o.Dir = ""
	content, err := read(ctx, files, o)
	if err != nil {
		return nil, err
	}
	defer content.Close()
	return copyAll(ctx, content, discard{}, o)
}

// Estimate is DryRun for the files of an ActiveMQ that is running. It misses what that has not
// written yet, and may take a write in progress for damage.
func Estimate(ctx context.Context, files *kahadb.Files, o Options) (*Report, error) {
	o.whileRunning = true
	return DryRun(ctx, files, o)
}

type discard struct{}

func (discard) Apply([]*store.Batch) error { return nil }

func read(ctx context.Context, files *kahadb.Files, o Options) (*kahadb.Content, error) {
	if err := checkIdle(files, o.Dir); err != nil && !o.whileRunning {
		return nil, err
	}
	_, total := files.Size()
	due := every(progressPeriod)
	return kahadb.Read(ctx, files, kahadb.Options{AcceptLoss: o.AcceptLoss, OnlyJobs: o.OnlyJobs,
		Progress: func(n int64) {
			if o.Progress != nil && due() {
				o.Progress(fmt.Sprintf("read %s of %s", plural.Bytes(n), plural.Bytes(total)))
			}
		}})
}

func copyAll(ctx context.Context, content *kahadb.Content, to Target, o Options) (*Report, error) {
	total := len(content.Jobs)
	for _, d := range content.Destinations {
		total += len(d.Messages)
	}
	due := every(progressPeriod)
	return Copy(ctx, content, to, time.Now().UnixMilli(), func(n int64) {
		if o.Progress != nil && due() {
			o.Progress(fmt.Sprintf("%d of %s done", n, plural.Of(total, "message")))
		}
	})
}

// every returns a function that returns true at most once per period.
func every(period time.Duration) func() bool {
	last := time.Now()
	return func() bool {
		if time.Since(last) < period {
			return false
		}
		last = time.Now()
		return true
	}
}

// checkIdle fails if a broker has locked one of the source's directories. It skips the directory
// own, whose lock this process holds.
func checkIdle(files *kahadb.Files, own string) error {
	locked, _ := os.Stat(own) // nil in a dry run
	for _, dir := range files.Dirs() {
		if info, err := os.Stat(dir); err == nil && locked != nil && os.SameFile(info, locked) {
			continue
		}
		if exists(dir, integrity.LockName) && disk.InUse(dir) {
			return &message.Error{Kind: message.Unavailable, Cause: ErrLocked, Text: "a broker has locked " +
				dir + ", or this user cannot read its lock file: stop the broker first"}
		}
	}
	return nil
}

// checkUnchanged fails if ActiveMQ has started during the import. The import locks only the new
// store's directory, so it cannot keep ActiveMQ from starting in another one.
func checkUnchanged(source kahadb.Source, fingerprint, own string) error {
	files, err := kahadb.Find(source)
	if err != nil {
		return err
	}
	if fingerprint != files.Fingerprint() {
		return message.Errorf(message.Unavailable, "the files in %s have changed during the import:"+
			" stop ActiveMQ first", source.Dir)
	}
	return checkIdle(files, own)
}
