package kahadb

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"slices"

	"hopwire/internal/base/plural"
	"hopwire/internal/domain/message"
)

// Options configure Read.
type Options struct {
	// AcceptLoss skips damaged data and lists it in Content.Skipped. Otherwise damage is an error of
	// type *Damage.
	AcceptLoss bool
	// OnlyJobs leaves out everything but the scheduled messages.
	OnlyJobs bool
	// Progress is called after each journal file with the bytes read so far. It may be nil.
	Progress func(bytes int64)
}

// Content is the state that ActiveMQ would recover from the files at startup. It must be closed.
type Content struct {
	// Destinations are ordered by name. A name appears twice if it is in two mKahaDB stores.
	Destinations []*Destination
	Branches     []*Branch
	Jobs         []*Job
	Warnings     []string
	// Skipped lists the first damaged places that AcceptLoss skipped. SkippedCount counts them all.
	Skipped      []*Damage
	SkippedCount int

	acceptLoss bool
	jobs       *journal
	loader     loader
}

// maxSkipped limits Content.Skipped.
const maxSkipped = 100

// Branch is a prepared XA transaction.
type Branch struct {
	ID    message.TransactionID
	Sends []Change // their entries are in no destination yet
	Acks  []Change // their entries are still in their destinations
}

// Change is a message that a branch has sent or acknowledged.
type Change struct {
	Destination  *Destination
	Entry        *Entry
	Subscription *Subscription // the acknowledging subscription; nil for a queue
}

// Files returns the numbers of the journal files that have the branch's messages.
func (b *Branch) Files() (files []uint32) {
	for _, c := range slices.Concat(b.Sends, b.Acks) {
		files = append(files, c.Entry.at.file())
	}
	slices.Sort(files)
	return slices.Compact(files)
}

// localFormat is the format id under which mKahaDB runs local transactions as XA branches.
const localFormat = 61616

// Read reads the journals and indexes. No broker may be running on them.
func Read(ctx context.Context, f *Files, o Options) (*Content, error) {
	c, done := &Content{acceptLoss: o.AcceptLoss, jobs: f.jobs}, int64(0)
	progress := func(bytes int64) error {
		done += bytes
		if o.Progress != nil {
			o.Progress(done)
		}
		return context.Cause(ctx)
	}
	if o.OnlyJobs {
		f = &Files{jobs: f.jobs}
	}
	decided, err := c.readDecisions(f.decisions, progress)
	if err != nil {
		return nil, err
	}
	branches := map[txID]*Branch{}
	for _, j := range f.stores {
		s, err := c.readStore(j, f.indexOf(j), progress)
		if err != nil {
			return nil, err
		}
		s.resolve(decided, f.Source.Multi)
		s.collectBranches(branches)
		for _, d := range s.destinations {
			d.finish()
			if d.needsImport() {
				c.Destinations = append(c.Destinations, d)
			}
		}
	}
	slices.SortStableFunc(c.Destinations, func(a, b *Destination) int {
		return a.Name.Compare(b.Name)
	})
	c.Branches = slices.SortedFunc(maps.Values(branches), func(a, b *Branch) int {
		return cmp.Compare(a.ID.String(), b.ID.String())
	})
	if f.jobs != nil {
		jobs := jobTable{}
		if _, err := c.replay(f.jobs, 0, progress, jobs.apply); err != nil {
			return nil, err
		}
		c.Jobs = jobs.list()
	}
	return c, nil
}

// readDecisions returns the multi-store transactions that mKahaDB has decided to commit. mKahaDB
// records each decision as a prepare record in its txStore journal.
func (c *Content) readDecisions(j *journal, progress func(int64) error) (map[txID]bool, error) {
	decided := map[txID]bool{}
	if j == nil {
		return decided, nil
	}
	_, err := c.replay(j, 0, progress, func(_ location, r *record) error {
		if r.kind == kindPrepare {
			decided[r.transaction] = true
		}
		return nil
	})
	return decided, err
}

func (c *Content) readStore(j *journal, index string, progress func(int64) error) (*store, error) {
	s := newStore(j)
	missing, err := s.readIndex(index)
	if err := c.tolerate(err); err != nil {
		return nil, err
	}
	if missing != "" {
		c.warn("the index %s %s, so the whole journal is replayed; as when ActiveMQ rebuilds its"+
			" index, messages that were deleted long ago may come back", index, missing)
	}
	if s.checkpoint != 0 { // clean-up never deletes the checkpoint's file or a later one
		newest := max(j.files[len(j.files)-1].number, s.checkpoint.file())
		for n := s.checkpoint.file(); n <= newest; n++ {
			if !j.has(n) {
				if err := c.tolerate(j.damage(locationOf(n, 0), missingFile)); err != nil {
					return nil, err
				}
				break
			}
		}
	}
	last, err := c.replay(j, s.checkpoint, progress, s.apply)
	if err != nil {
		return nil, err
	}
	if n := s.dropUnwritten(last); n > 0 {
		c.warn("%s lists %s that ActiveMQ had not yet written to the journal when it was killed",
			index, plural.Of(n, "message"))
	}
	return s, nil
}

const missingFile = "the file is missing, and the index needs it"

// resolve commits or discards the transactions that ActiveMQ would resolve at startup. Only the
// prepared XA branches remain.
func (s *store) resolve(decided map[txID]bool, multi bool) {
	var commits []txID
	for id, tx := range s.transactions {
		switch {
		case tx.prepared && decided[id]:
			commits = append(commits, id)
		case !tx.prepared, !id.XA, multi && id.FormatID == localFormat:
			delete(s.transactions, id)
		}
	}
	slices.SortFunc(commits, func(a, b txID) int {
		return cmp.Compare(s.transactions[a].changes[0].at, s.transactions[b].changes[0].at)
	})
	for _, id := range commits {
		s.commit(id, math.MaxUint64)
	}
}

// collectBranches adds the store's part of each prepared branch.
func (s *store) collectBranches(branches map[txID]*Branch) {
	for id, tx := range s.transactions {
		b := branches[id]
		if b == nil {
			b = &Branch{ID: id}
			branches[id] = b
		}
		for _, c := range tx.changes {
			if c.at != 0 {
				b.Sends = append(b.Sends, Change{Destination: s.destination(c.destination),
					Entry: &Entry{at: c.at, id: c.id}})
			} else if d := s.destinations[c.destination]; d != nil && d.entries[c.id] != nil {
				b.Acks = append(b.Acks, Change{d, d.entries[c.id], d.subscriptions[c.subscription]})
			}
		}
	}
}

func (c *Content) warn(format string, args ...any) {
	c.Warnings = append(c.Warnings, fmt.Sprintf(format, args...))
}

// tolerate returns err, unless it is a *Damage and AcceptLoss is set. It then records the damage
// and returns nil.
func (c *Content) tolerate(err error) error {
	damage, ok := errors.AsType[*Damage](err)
	if !ok || !c.acceptLoss {
		return err
	}
	c.SkippedCount++
	if len(c.Skipped) < maxSkipped {
		c.Skipped = append(c.Skipped, damage)
	}
	return nil
}
