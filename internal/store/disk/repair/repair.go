package repair

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/vfs"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/disk"
	"hopwire/internal/store/disk/integrity"
	"hopwire/internal/store/disk/keys"
)

// Report describes the result of a repair.
type Report struct {
	// Kept is the directory that holds the damaged files, and KeptBytes is their size. Kept is "" if
	// the store was not damaged and no files were replaced.
	Kept         string
	Format       string // what happened to the format file; "" if it is unchanged
	KeptBytes    int64
	Destinations []Destination // those that have or had messages, sorted by name
	Others       []string      // other damage and its consequences, one line each
	Dropped      int64         // messages that were readable but not copied; Others says why
	Cut          bool          // writes may be lost, and it is unknown which
}

// Destination describes what a repair did to the messages of one destination.
type Destination struct {
	Header store.Header // after the repair
	Jobs   bool         // these are the destination's scheduled messages
	Copied int64
	Lost   int64 // unreadable messages; -1 (unknown) if Made is set
	More   bool  // more may be lost, because some copied messages may have been consumed already
	Made   bool  // the header was lost or outdated, and was rebuilt from the messages
}

// Options selects the store to repair.
type Options struct {
	Dir   string
	Metas []string // names of metadata entries whose loss is reported
	FS    vfs.FS   // nil for the operating system's
	// BeforeSwap is called, with the store locked, before the old database is replaced. An error
	// leaves that in place. It may be nil.
	BeforeSwap func() error
}

// Run copies everything readable in a store into a new database, which replaces the old one. The
// old files are kept beside it. The store must not be open. If the process is killed, the store is
// either unchanged or repaired.
func Run(ctx context.Context, o Options) (*Report, error) {
	r := &repairer{o: o, ctx: ctx, store: disk.NewOffline(o.Dir, o.FS),
		fs: cmp.Or(o.FS, vfs.Default), failed: make(chan error, 1)}
	r.db = integrity.DBName(r.fs, o.Dir)
	r.fs = integrity.AsDamage(r.fs, r.path(r.db))
	if has, err := integrity.ContentOf(r.fs, o.Dir); err != nil || has == integrity.Nothing {
		if err = errors.Join(err, r.store.StatFormat(r.fs)); err != nil {
			return nil, message.Errorf(message.NotFound, "store %s: not found: %w", o.Dir, err)
		}
	}
	lock, holder, err := r.store.TryLock()
	if errors.Is(err, integrity.ErrInUse) {
		return nil, message.Errorf(message.Unavailable, "store %s: in use by %s: stop it first", o.Dir,
			cmp.Or(holder, "another process"))
	}
	if err != nil {
		return nil, message.Errorf(message.Unavailable, "store %s: cannot lock it: %w", o.Dir, err)
	}
	// A write to a failed disk blocks forever and keeps the lock, so the work has its own goroutine.
	done := make(chan error, 1)
	g := rungroup.New(context.Background())
	g.Go("store repair", func(context.Context) error {
		done <- errors.Join(r.run(), lock.Close())
		return nil
	})
	select {
	case err = <-done:
	case err = <-r.failed:
	}
	return &r.report, err
}

// repairer is the state of one Run.
type repairer struct {
	o      Options
	ctx    context.Context
	store  disk.Offline
	fs     vfs.FS
	db     string // the name of the database's directory
	failed chan error

	old    *integrity.RecoveredFS // the old database, with its damage hidden
	to     *pebble.DB             // the new database
	ledger *integrity.Ledger      // of the new database
	b      *pebble.Batch
	report Report

	salvager *integrity.Salvager
	tables   []integrity.Table // oldest first
	logs     []string
	blobs    []string // the names of the blob files
	unlisted bool     // the manifest is unusable, so tables may include obsolete ones
	lost     []lostSpan
	badTails []lostTable

	headers      map[store.DestID]store.Header
	counts       map[store.DestID]int64 // messages copied
	rebuilt      map[store.DestID]bool  // the header was rebuilt from the messages
	stale        map[store.DestID]bool  // a newer header may be lost
	unsure       map[store.DestID]bool  // a lost block may have deleted some of the copied messages
	unsureSeqs   map[store.DestID]spans // the sequences of those messages
	unsureCopied int64                  // how many of those are reported as copied
	has          map[byte]bool          // the kinds of keys that were copied
}

func (r *repairer) run() (err error) {
	if err := integrity.FinishSwap(r.fs, r.o.Dir); err != nil {
		return r.error(err)
	}
	if r.report.Format, err = r.store.RestoreFormat(r.fs); err != nil {
		return err
	}
	recovered, report, err := integrity.Recover(r.fs, r.path(r.db))
	if err != nil {
		return r.error(err)
	}
	r.old, r.report.Others = recovered, report
	r.report.Cut = recovered.WritesLost
	if damaged, err := r.scan(); err != nil || !damaged {
		return err
	}
	return r.replace()
}

// replace builds the new database and swaps it in, after scan has found what is readable.
func (r *repairer) replace() (err error) {
	if line := integrity.Obstacle(r.fs, r.o.Dir); line != "" {
		return message.Errorf(message.Limit, "store %s: %s", r.o.Dir, line)
	}
	if err := r.checkNotLinked(); err != nil {
		return err
	}
	if err := r.checkSpace(); err != nil {
		return err
	}
	if err := integrity.CreateNew(r.fs, r.o.Dir); err != nil {
		return r.error(err)
	}
	if r.to, r.ledger, err = r.store.Create(r.fs, r.path(integrity.New), r.abort); err != nil {
		return r.error(err)
	}
	r.b = r.to.NewBatch()
	if err = r.copy(); err == nil {
		err = r.reconcile()
	}
	if err == nil {
		err = r.commit()
	}
	if err == nil {
		err = r.to.Flush()
	}
	err = errors.Join(err, r.to.Close(), r.ledger.Close())
	if err == nil && r.o.BeforeSwap != nil {
		err = r.o.BeforeSwap()
	}
	if err != nil {
		return r.error(errors.Join(err, r.fs.RemoveAll(r.path(integrity.New))))
	}
	kept := r.unusedName(integrity.Damaged + time.Now().Format("20060102-150405"))
	if err := integrity.Swap(r.fs, r.o.Dir, kept); err != nil {
		return r.error(err)
	}
	r.report.Kept = r.path(kept)
	return nil
}

// unusedName returns name, with a number appended if a file of that name exists.
func (r *repairer) unusedName(name string) string {
	for n, free := 2, name; ; n++ {
		if _, err := r.fs.Stat(r.path(free)); integrity.Missing(err) {
			return free
		}
		free = fmt.Sprintf("%s-%d", name, n)
	}
}

func (r *repairer) path(name string) string { return r.fs.PathJoin(r.o.Dir, name) }

func (r *repairer) error(err error) error {
	if r.ctx.Err() != nil || message.KindOf(err) == message.Corrupt {
		return err
	}
	return message.Errorf(message.Unavailable, "store %s: cannot repair it: %w", r.o.Dir,
		disk.OneLine(err))
}

// openOld opens the old database. It returns nil if the manifest is unusable.
func (r *repairer) openOld() (*pebble.DB, error) {
	if r.old.ManifestLost {
		return nil, nil
	}
	open := func() (*pebble.DB, error) {
		return r.store.OpenReadOnly(r.old, r.path(r.db), r.abort)
	}
	db, err := open()
	if err != nil && r.old.ShowSizes(err) { // those tables are scanned like any other
		r.note("%s", disk.OneLine(err).Error())
		db, err = open()
	}
	if err != nil && integrity.IsDamage(err) {
		r.report.Cut = r.report.Cut || integrity.LacksTable(err)
		r.note("%s", disk.OneLine(err).Error())
		return nil, nil
	}
	if err != nil {
		return nil, r.error(err)
	}
	return db, nil
}

// abort ends the repair with an error.
func (r *repairer) abort(err error) {
	select {
	case r.failed <- r.error(err):
	default: // an earlier error is already waiting
	}
}

// spareBytes must be free in addition to the space for the copy.
const spareBytes = 64 << 20

// checkSpace refuses the repair if the disk may be too small for the copy.
func (r *repairer) checkSpace() error {
	names, err := r.fs.List(r.path(r.db))
	if err != nil {
		return r.error(err)
	}
	need := int64(spareBytes)
	for _, name := range names {
		info, err := r.fs.Stat(r.fs.PathJoin(r.path(r.db), name))
		if err != nil {
			continue // it has been removed, or is unreadable and will not be copied
		}
		r.report.KeptBytes += info.Size()
		if strings.HasSuffix(name, tableSuffix) || strings.HasSuffix(name, ".log") ||
			integrity.IsBlob(name) {
			need += info.Size()
		}
	}
	usage, err := r.fs.GetDiskUsage(r.o.Dir)
	if err != nil {
		return r.error(err)
	}
	if free := int64(min(usage.AvailBytes, 1<<62)); free < need {
		return message.Errorf(message.Limit, "store %s: a repair needs up to %d MiB of free disk space,"+
			" but only %d MiB are free; free some space, or move the directory to a larger"+
			" disk", r.o.Dir, need>>20, free>>20)
	}
	return nil
}

// checkNotLinked refuses a database directory that is a symbolic link. The new database would be
// written next to the link, possibly on a disk that is too small.
func (r *repairer) checkNotLinked() error {
	to, err := os.Readlink(r.path(r.db))
	if r.o.FS != nil || err != nil {
		return nil //nolint:nilerr // it is not a link
	}
	return message.Errorf(message.Limit, "store %s: %s is a symbolic link to %s, and the repaired"+
		" store would be written next to the link instead: move the whole store directory, including"+
		" %s, to that disk and link to it, or replace the link with the directory that it points"+
		" to", r.o.Dir, r.db, to, r.db)
}

// put writes a record to the new database.
func (r *repairer) put(key, value []byte) error {
	return errors.Join(r.b.Set(key, value, nil), r.commitIfFull())
}

// batchBytes is the size at which a batch is committed.
const batchBytes = 1 << 20

func (r *repairer) commitIfFull() error {
	if r.b.Len() < batchBytes {
		return nil
	}
	return r.commit()
}

// commit makes the pending writes visible to reads of the new database.
func (r *repairer) commit() error {
	if err := errors.Join(r.b.Commit(pebble.NoSync), r.b.Close(), r.ctx.Err()); err != nil {
		return err
	}
	r.b = r.to.NewBatch()
	return nil
}

// note adds a line to Report.Others.
func (r *repairer) note(format string, args ...any) {
	r.report.Others = append(r.report.Others, fmt.Sprintf(format, args...))
}

// reportLostKinds reports the possible loss of records that are not counted individually.
func (r *repairer) reportLostKinds() {
	if r.report.Cut {
		r.note("acknowledgements may be lost: recently consumed messages may be delivered again")
	}
	for _, x := range []struct {
		kinds []byte
		what  string
	}{
		{[]byte{keys.KindDedup, keys.KindDedupLow}, "duplicate-detection records of peers may be lost:" +
			" a message that a bridge resends may be stored twice"},
		{[]byte{keys.KindWindow}, "duplicate-detection records of producers may be lost: a message" +
			" that a client resends may be stored twice"},
		{[]byte{keys.KindRedelivery}, "redelivery counts may be lost: some messages start again at zero"},
		{[]byte{keys.KindHeader, keys.KindDefinition}, "empty destinations may be lost: queues and" +
			" topics are recreated on first use, but a lost durable subscription collects no messages" +
			" until its client subscribes again"},
		{[]byte{keys.KindHeader}, "prepared transactions may be lost: their transaction managers will" +
			" not find them"},
	} {
		if r.mayHaveLost(x.kinds...) {
			r.note("%s", x.what)
		}
	}
}

// nameOf returns a destination's name for the report.
func nameOf(h *store.Header) string {
	switch queue, isKept := h.KeptOf(); {
	case isKept:
		return "consumed of " + queue.String()
	case h.Prepared != nil:
		return "transaction " + h.Prepared.ID.String()
	case h.Subscription != nil:
		return fmt.Sprintf("durable subscription %s of %s", h.Subscription.Name, h.Subscription.ClientID)
	}
	return h.Destination.String()
}

// Name returns the destination's name for display.
func (d *Destination) Name() string {
	if d.Jobs {
		return "scheduled for " + nameOf(&d.Header)
	}
	return nameOf(&d.Header)
}
