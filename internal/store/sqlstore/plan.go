package sqlstore

import (
	"maps"

	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

// plan is the net effect of the batches of one Apply. Making it checks the operations and does not
// change the state, so a refused Apply leaves no trace.
//
// In the database, all deletions come first. They concern only rows of earlier transactions,
// because a row that is put and deleted again never leaves the plan.
type plan struct {
	state *state
	dests map[store.DestID]*destPlan
	// entries has the new values of the entries that belong to no destination. nil deletes.
	entries     map[entryKey][]byte
	putJobs     map[store.JobID]*store.Job
	deletedJobs []int64
	jobTotals   map[message.Destination]store.JobTotal
	scratch     []byte
}

// destPlan is the part of a plan for one destination.
type destPlan struct {
	destState      // with the changes so far
	hasHeader bool // destState is valid, and not just its role
	dropped   bool // everything that is stored is to be deleted

	header  *store.Header // to be written
	defines bool          // the definition is to be written
	puts    map[store.Seq]row
	deletes []span              // of stored rows
	counts  map[store.Seq]int32 // new redelivery counts of stored rows
	peers   map[message.BrokerID]*peerPlan
	windows map[message.ProducerID]*message.SequenceWindow // nil deletes
}

// row is a new message or reference.
type row struct {
	message    *message.Message // nil for a reference
	log        store.DestID
	expiration int64
	redelivery int32
}

// span is the numbers from <= n < to.
type span struct{ from, to uint64 }

func newPlan(st *state) *plan {
	return &plan{state: st, dests: map[store.DestID]*destPlan{}, entries: map[entryKey][]byte{},
		putJobs: map[store.JobID]*store.Job{}, jobTotals: map[message.Destination]store.JobTotal{}}
}

func (p *plan) dest(id store.DestID) *destPlan {
	d := p.dests[id]
	if d == nil {
		d = &destPlan{}
		d.destState, d.hasHeader = p.state.dests[id]
		p.dests[id] = d
	}
	return d
}

// add adds a batch.
func (p *plan) add(b *store.Batch) error {
	for i := range b.Ops { // a header may come after the operations that depend on its role
		if op := &b.Ops[i]; op.Kind == store.PutHeader && !p.dest(op.Header.ID).hasHeader {
			p.dest(op.Header.ID).role = record.RoleOf(op.Header)
		}
	}
	for i := range b.Ops {
		if err := p.addOp(&b.Ops[i]); err != nil {
			return err
		}
	}
	for i := range b.Ops {
		if op := &b.Ops[i]; op.Kind == store.PutMessage || op.Kind == store.PutReference {
			if err := p.checkPut(op); err != nil {
				return err
			}
		}
	}
	return nil
}

func (p *plan) addOp(op *store.Op) error {
	switch op.Kind {
	case store.Nothing:
	case store.PutHeader:
		return p.dest(op.Header.ID).putHeader(op.Header)
	case store.DropDestination:
		*p.dest(op.Dest) = destPlan{dropped: true}
	case store.PutMessage, store.PutReference:
		return p.dest(op.Dest).put(op)
	case store.DeleteMessage:
		return p.dest(op.Dest).remove(op.Dest, op.Seq, op.Seq+1)
	case store.DeleteRange:
		return p.dest(op.Dest).remove(op.Dest, op.Seq, op.To)
	case store.SetRedelivery:
		p.dest(op.Dest).setRedelivery(op.Seq, op.Count)
	case store.PutDedup:
		return p.putDedup(op)
	case store.DropDedup:
		p.dropDedup(op)
	case store.PutProducerSeq, store.DropProducerWindow:
		p.changeWindow(op)
	case store.PutJob:
		p.putJobs[op.Job.ID] = op.Job
		p.countJob(op.Job, 1)
	case store.DeleteJob:
		p.deleteJob(op.Job)
	case store.PutMeta:
		p.entries[entryKey{kind: MetaEntry, name: op.Name}] = op.Value
	case store.PutRecord:
		var rec []byte
		rec, p.scratch = record.AppendKeyed(nil, p.scratch, op.Value, op.Message)
		if op.Message != nil {
			rec = appendBody(rec, op.Message)
		}
		p.entries[entryKey{kind: RecordEntry, name: op.Name}] = rec
	case store.DeleteRecord:
		p.entries[entryKey{kind: RecordEntry, name: op.Name}] = nil
	default:
		return internal("unknown operation %d", op.Kind)
	}
	return nil
}

func (d *destPlan) putHeader(h *store.Header) error {
	if d.hasHeader && (d.role == record.RolePrepared || d.role != record.RoleOf(h) ||
		!d.definition.Matches(h)) {
		return internal("a header of destination %d changes its kind, subscription or prepared"+
			" transaction", h.ID)
	}
	oldHead := d.ranges.Head
	d.defines = d.defines || !d.hasHeader
	d.destState, d.hasHeader, d.header = destStateOf(h), true, h
	if d.role == record.RoleLog {
		d.removeRange(oldHead, h.Head)
	}
	return nil
}

func (d *destPlan) put(op *store.Op) error {
	if _, twice := d.puts[op.Seq]; twice {
		return internal("message %d of destination %d was put twice", op.Seq, op.Dest)
	}
	r := row{log: op.Source, expiration: op.Expiration}
	if op.Kind == store.PutMessage {
		r = row{message: op.Message}
		if d.role == record.RoleQueue && !op.NoExpiry {
			r.expiration = op.Message.Expiration
		}
	}
	if d.puts == nil {
		d.puts = map[store.Seq]row{}
	}
	d.puts[op.Seq] = r
	return nil
}

// checkPut checks a put against the headers at the end of its batch, unless it was deleted again.
func (p *plan) checkPut(op *store.Op) error {
	d := p.dests[op.Dest]
	if _, kept := d.puts[op.Seq]; !kept && d.role != record.RoleLog {
		return nil
	}
	isReference := op.Kind == store.PutReference
	switch {
	case !d.hasHeader || !d.ranges.Allows(op.Seq):
		return internal("message %d was put to destination %d, which has no header that allows it",
			op.Seq, op.Dest)
	case isReference != (d.role == record.RoleSubscription):
		return internal("%d was put to destination %d: messages go to queues and logs, references to"+
			" subscriptions", op.Seq, op.Dest)
	case isReference:
		if log := p.dest(op.Source); log.role != record.RoleLog || !log.ranges.Allows(op.Seq.Position()) {
			return internal("reference %d was put to destination %d, but destination %d is not a topic"+
				" log with that message", op.Seq, op.Dest, op.Source)
		}
	}
	return nil
}

func (d *destPlan) remove(id store.DestID, from, to store.Seq) error {
	if d.role == record.RoleLog || d.role == record.RolePrepared {
		return internal("messages of topic log or prepared transaction %d cannot be deleted"+
			" individually", id)
	}
	if to != from+1 {
		d.removeRange(from, to)
	} else if _, pending := d.puts[from]; pending {
		delete(d.puts, from)
	} else {
		delete(d.counts, from)
		d.deletes = append(d.deletes, span{uint64(from), uint64(to)})
	}
	return nil
}

func (d *destPlan) removeRange(from, to store.Seq) {
	if from < to {
		maps.DeleteFunc(d.puts, func(seq store.Seq, _ row) bool { return from <= seq && seq < to })
		d.deletes = append(d.deletes, span{uint64(from), uint64(to)})
	}
}

func (d *destPlan) setRedelivery(seq store.Seq, count int32) {
	if r, pending := d.puts[seq]; pending {
		r.redelivery = count
		d.puts[seq] = r
		return
	}
	if d.counts == nil {
		d.counts = map[store.Seq]int32{}
	}
	d.counts[seq] = count
}

func (p *plan) deleteJob(j *store.Job) {
	if p.putJobs[j.ID] != nil {
		delete(p.putJobs, j.ID)
	} else {
		p.deletedJobs = append(p.deletedJobs, int64(j.ID))
	}
	p.countJob(j, -1)
}

func (p *plan) countJob(j *store.Job, sign int64) {
	to := j.Message.Destination
	t, counted := p.jobTotals[to]
	if !counted {
		t = p.state.jobs[to]
	}
	t.Destination = to
	t.Add(j, sign)
	p.jobTotals[to] = t
}

// logged identifies a message of a topic log.
type logged struct {
	log store.DestID
	seq store.Seq
}

// dropUnreferenced removes the new messages of topic logs that have no reference. It returns the
// messages of earlier transactions that get a new one.
func (p *plan) dropUnreferenced() map[logged]bool {
	referenced := map[logged]bool{}
	for _, d := range p.dests {
		if d.role == record.RoleSubscription {
			for seq, r := range d.puts {
				referenced[logged{r.log, seq.Position()}] = true
			}
		}
	}
	for id, d := range p.dests {
		if d.role == record.RoleLog {
			maps.DeleteFunc(d.puts, func(seq store.Seq, _ row) bool {
				needed := referenced[logged{id, seq}]
				delete(referenced, logged{id, seq})
				return !needed
			})
		}
	}
	return referenced
}
