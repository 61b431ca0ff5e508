package journal

import (
	"strings"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// PutRecord stores a store.Record in the open write group. Neither value nor m may be modified
// afterwards. Of several unwritten changes to one key only the last is written, so a record that
// changes often costs one write for each batch, and a held group cannot undo a later change.
func (j *Journal) PutRecord(key string, value []byte, m *message.Message) {
	j.changeRecord(&store.Op{Kind: store.PutRecord, Name: key, Value: value, Message: m})
	if m != nil {
		j.reserveBrokerSequence(m.BrokerSequence)
	}
}

// DeleteRecord deletes a store.Record, if it exists.
func (j *Journal) DeleteRecord(key string) {
	j.changeRecord(&store.Op{Kind: store.DeleteRecord, Name: key})
}

// ReadRecords reads some records when the changes that have been collected so far are durable. A
// caller that stores what it has read therefore reads no faster than the disk writes.
func (j *Journal) ReadRecords(keys []string, done func([]store.Record, error)) {
	j.WhenDurable(func() { j.storage.Records(keys, done) })
}

// RestoreRecords reads the records of failed deliveries, the gaps of covers, pauses, spans and
// moved jobs. It deletes those that are unreadable or obsolete. find returns a destination, or nil.
func (j *Journal) RestoreRecords(all []store.Record, find func(store.DestID) *State) {
	for i := range all {
		r, valid := &all[i], true
		switch {
		case strings.HasPrefix(r.Key, gapsPrefix):
			valid = restoreGaps(r, find)
		case strings.HasPrefix(r.Key, pausedPrefix):
			valid = restorePaused(r, find)
		case strings.HasPrefix(r.Key, spanPrefix):
			valid = restoreSpan(r, find)
		case strings.HasPrefix(r.Key, failuresPrefix):
			valid = restoreFailures(r, find)
		case strings.HasPrefix(r.Key, movedJobsPrefix):
			valid = j.restoreMovedJob(r)
		}
		if !valid {
			j.DeleteRecord(r.Key)
		}
	}
}

// ForgetRecords deletes those records of a destination that has been removed.
func (j *Journal) ForgetRecords(d *State) {
	j.forgetAllFailures(d)
	j.forgetGaps(d)
	j.DeleteSpans(d, func(Span) bool { return true })
	if d.Queue != nil && d.Queue.Suspended() {
		j.storePaused(d, false)
	}
}

// RecordChanges returns the number of records put or deleted so far. Comparing it before and after
// an operation shows whether the operation changed any.
func (j *Journal) RecordChanges() int { return j.records.changes }

// records tracks the changes to records that are not durable yet.
type records struct {
	latest  map[string]*op // by key
	changes int
}

func (j *Journal) changeRecord(x *store.Op) {
	r := &j.records
	if r.latest == nil {
		r.latest = map[string]*op{}
	}
	if old := r.latest[x.Name]; old != nil {
		old.Value, old.Message = nil, nil
	}
	r.latest[x.Name] = j.change(nil, nil, x, 0)
	r.changes++
}

func (o *op) changesRecord() bool {
	return o.Kind == store.PutRecord || o.Kind == store.DeleteRecord
}

// supersedes reports whether o changes a record that a later op changes too.
func (r *records) supersedes(o *op) bool { return o.changesRecord() && r.latest[o.Name] != o }

func (r *records) committed(o *op) {
	if o.changesRecord() && r.latest[o.Name] == o {
		delete(r.latest, o.Name)
	}
}
