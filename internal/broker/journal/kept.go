package journal

import (
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// The copy of a consumed message (keepConsumed) joins the write of its acknowledgement. Unlike
// other messages it never waits for space, because acknowledgements are what frees space. If the
// store refuses the write, the copy is left out.

// KeptState is the part of a State that only the consumed messages of a queue have.
type KeptState struct {
	StoredAs message.Destination // see store.KeptName
	// Omitted counts the messages that were acknowledged without a copy, for lack of room.
	Omitted int64
}

// keptWrites tracks the copies on their way to the store.
type keptWrites struct {
	bytes   int64 // collected for the next batch
	refused bool  // the store has refused a batch, and has accepted none since
}

// keptSize is like Message.Size, but is the same after a read. The sums of a header would otherwise
// drift, because a queue's consumed messages may never run out.
func keptSize(m *message.Message) int64 {
	var empty message.Message
	return empty.Size() + int64(len(m.Properties)+len(m.Content))
}

// KeptBytes returns what a copy adds to StoredBytes.
func KeptBytes(m *message.Message) int64 { return storedSize(keptSize(m), 1) }

// PutKept stores a copy in the open write group, or with the collected acknowledgements. The copy
// has no entry in memory. It reports false if the disk has no room.
func (j *Journal) PutKept(d *State, m *message.Message, used int64) bool {
	size := keptSize(m)
	isRefusing := j.kept.refused || j.retry.delay > 0 // held groups must have no copies
	if isRefusing || j.DiskFullWith(j.kept.bytes+size) {
		return false
	}
	seq := d.Queue.AddPagedOut()
	j.Reserve(d, seq, used)
	j.reserveBrokerSequence(m.BrokerSequence)
	g := j.groupFor(true)
	j.change(g, d, &store.Op{Kind: store.PutMessage, Dest: d.ID, Seq: store.Seq(seq), Message: m},
		size)
	g.puts-- // the group is never held because of a copy
	j.kept.bytes += size
	d.count++
	d.bytes += size
	j.Touch(d)
	return true
}

// DeleteKept deletes an element of a page of copies, and returns how many messages that is. The
// number in an unreadable range is unknown, and counts as 0.
func (j *Journal) DeleteKept(d *State, s *store.Stored) int64 {
	switch {
	case s.To > 0:
		j.Add(store.Op{Kind: store.DeleteRange, Dest: d.ID, Seq: s.Seq, To: s.To})
		return 0
	case s.Message == nil:
		j.DeleteUnreadable(d, s)
	default:
		j.delete(d, nil, s.Seq, 0, keptSize(s.Message))
	}
	return 1
}

// omitKept cancels the copies of the collected batch, and reports whether it had any.
func (j *Journal) omitKept() (found bool) {
	for o := range j.next.changes() {
		if d := o.dest; o.Kind == store.PutMessage && d != nil && d.Kept != nil {
			o.cancelled = true
			j.subtract(d, 1, o.size)
			d.Queue.DropPagedOut(0, 1)
			d.Kept.Omitted++
			found = true
		}
	}
	j.kept = keptWrites{refused: true}
	return found
}
