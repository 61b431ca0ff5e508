package kahadb

import (
	"cmp"
	"math"
	"slices"

	"hopwire/internal/domain/message"
)

// store is the state of one KahaDB while it is read.
type store struct {
	journal      *journal
	destinations map[message.Destination]*Destination
	transactions map[txID]*transaction // transactions that have not ended

	// The index includes every record up to checkpoint, and perhaps later ones. firstOpen is the first
	// record of the transactions that were open at the checkpoint. Each is 0 if there is none.
	checkpoint, firstOpen location
}

type transaction struct {
	prepared bool
	changes  []change
}

// change is a send or an acknowledgement.
type change struct {
	destination  message.Destination
	id           idKey
	at           location // of a send; 0 for an acknowledgement
	subscription string
}

func newStore(j *journal) *store {
	return &store{journal: j, destinations: map[message.Destination]*Destination{},
		transactions: map[txID]*transaction{}}
}

func (s *store) destination(name message.Destination) *Destination {
	d := s.destinations[name]
	if d == nil {
		d = &Destination{Name: name, journal: s.journal, entries: map[idKey]*Entry{},
			subscriptions: map[string]*Subscription{}, unknown: map[string]bool{}}
		s.destinations[name] = d
	}
	return d
}

// apply replays the record at a location. The index may already include records after its
// checkpoint. Replaying those again gives the same final state, because every later record is
// replayed too.
func (s *store) apply(at location, r *record) error {
	inIndex := at <= s.checkpoint
	if inIndex && (s.firstOpen == 0 || at < s.firstOpen) {
		return nil
	}
	switch {
	case !r.transaction.IsZero():
		s.applyToTransaction(at, r)
	case inIndex:
	case r.kind == kindAdd, r.kind == kindRemove:
		s.change(changeOf(at, r), at)
	case r.kind == kindUpdate: // a new redelivery count
		c := changeOf(at, r)
		if e := s.destination(c.destination).entries[c.id]; e != nil {
			e.at = at
		} else {
			s.change(c, at)
		}
	case r.kind == kindRemoveDestination:
		delete(s.destinations, r.destination)
	case r.kind == kindSubscription:
		return s.applySubscription(at, r)
	}
	return nil
}

func changeOf(at location, r *record) change {
	c := change{destination: r.destination, id: keyOf(r.data[fieldMessageID]), at: at}
	if r.kind == kindRemove {
		c.at, c.subscription = 0, string(r.data[fieldAckSubscription])
	}
	return c
}

func (s *store) change(c change, now location) {
	if c.at != 0 {
		s.destination(c.destination).add(c.id, c.at, now)
	} else if d := s.destinations[c.destination]; d != nil || c.subscription != "" {
		s.destination(c.destination).acknowledge(c.id, c.subscription)
	}
}

func (s *store) applyToTransaction(at location, r *record) {
	tx := s.transactions[r.transaction]
	switch {
	case r.kind == kindAdd, r.kind == kindRemove:
		if tx == nil {
			tx = &transaction{}
			s.transactions[r.transaction] = tx
		}
		tx.changes = append(tx.changes, changeOf(at, r))
	case tx == nil: // it had no persistent messages, or its records have been cleaned up
	case r.kind == kindPrepare:
		tx.prepared = true
	case r.kind == kindCommit && at > s.checkpoint:
		s.commit(r.transaction, at)
	case r.kind == kindCommit, r.kind == kindRollback:
		delete(s.transactions, r.transaction)
	}
}

func (s *store) commit(id txID, now location) {
	for _, c := range s.transactions[id].changes {
		s.change(c, now)
	}
	delete(s.transactions, id)
}

func (s *store) applySubscription(at location, r *record) error {
	d, key := s.destination(r.destination), string(r.data[fieldSubscription])
	if r.data[fieldDefinition] == nil {
		d.unsubscribe(key, at)
		return nil
	}
	isNew := d.subscriptions[key] == nil && !d.unknown[key]
	if err := d.subscribe(key, r.data[fieldDefinition], at); err != nil {
		return s.journal.damage(at, err.Error())
	}
	if isNew && r.number[fieldRetroactive] != 0 {
		slot := d.subscriptions[key].slot
		for _, e := range d.entries {
			e.waiting.add(slot)
		}
	}
	return nil
}

// dropUnwritten drops the messages that the index lists beyond the end of the journal, and returns
// their number. ActiveMQ was killed before it wrote them, so it never confirmed them as stored.
func (s *store) dropUnwritten(last location) (n int) {
	for _, d := range s.destinations {
		for id, e := range d.entries {
			if e.at > max(last, s.checkpoint) && !s.journal.isLost(e.at) {
				delete(d.entries, id)
				n++
			}
		}
	}
	return n
}

// segment is a part of a journal in the order of replay.
//
// Compaction copies the acknowledgements and commits of an old file to a new one, so that the old
// file can be deleted. The copies are replayed at the position of the old file. At the position of
// the new file, an acknowledgement could remove a message that has since been sent again, or come
// after the commit of its transaction. After a restart ActiveMQ appends to the new file, which then
// consists of two segments.
type segment struct {
	file   journalFile
	place  uint32 // the file number at whose position the segment is replayed
	copied bool
}

func (j *journal) segments() ([]segment, error) {
	var all []segment
	for _, f := range j.files {
		all = append(all, segment{file: f, place: f.number})
		err := j.scan(f, func(_ location, r *record) error {
			if source := uint32(r.number[fieldSourceFile]); r.kind == kindRewritten && !j.has(source) {
				all = append(all, segment{file: f, place: source, copied: true})
			}
			return errStop
		}, func(gap) error { return errStop })
		if err != nil {
			return nil, err
		}
	}
	slices.SortStableFunc(all, func(a, b segment) int { return cmp.Compare(a.place, b.place) })
	return all, nil
}

func isCopied(k kind) bool { return k == kindRemove || k == kindCommit }

// replay calls apply for the records of a journal, in order, and returns the location of the last.
// An incomplete write is only a warning if it is after checkpoint and no record follows it.
func (c *Content) replay(j *journal, checkpoint location, progress func(bytes int64) error,
	apply func(location, *record) error) (last location, err error) {
	segments, err := j.segments()
	if err != nil {
		return 0, err
	}
	var torn []gap
	lose := func(g gap) error {
		j.lost = append(j.lost, g.span)
		return c.tolerate(j.damage(g.from, g.reason))
	}
	for _, seg := range segments {
		if seg.copied {
			if err := j.replayCopies(seg, apply); err != nil {
				return 0, err
			}
			continue
		}
		copies := false
		err := j.scan(seg.file, func(at location, r *record) error {
			if copies = r.kind == kindRewritten || copies && isCopied(r.kind); copies {
				if r.kind != kindCommit { // a commit may be no copy, but the first record after a restart
					return nil
				}
				return apply(at, r)
			}
			for last = at; len(torn) > 0; torn = torn[1:] {
				if err := lose(torn[0]); err != nil {
					return err
				}
			}
			return c.tolerate(apply(at, r))
		}, func(g gap) error {
			if g.torn && g.from > checkpoint {
				torn = append(torn, g)
				return nil
			}
			return lose(g)
		})
		if err = cmp.Or(err, progress(seg.file.size)); err != nil {
			return 0, err
		}
	}
	for _, g := range torn {
		c.warn("%s ends in an incomplete write at offset %d, as after a kill; it is ignored",
			j.path(g.from.file()), g.from.offset())
	}
	return last, nil
}

// replayCopies replays a copied segment. Its damage is reported with the rest of its file.
func (j *journal) replayCopies(seg segment, apply func(location, *record) error) error {
	return j.scan(seg.file, func(_ location, r *record) error {
		switch {
		case r.kind == kindRewritten:
			return nil
		case !isCopied(r.kind):
			return errStop
		}
		return apply(locationOf(seg.place, math.MaxInt32), r)
	}, func(gap) error { return nil })
}
