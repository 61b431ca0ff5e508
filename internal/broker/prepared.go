package broker

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/plural"
	"hopwire/internal/store"
)

// branchPage bounds a page of what a branch sent.
const branchPage = 4 << 20

// conclude commits or rolls back a prepared branch, and tells when that is durable. With an error
// it stays prepared.
func (tx *transaction) conclude(commit bool, done func(error)) {
	x := tx.branch
	if commit && x.lost > 0 {
		done(tx.incomplete())
		return
	}
	x.state, x.commit = branchEnding, commit
	over := func() {
		tx.forget()
		tx.sends, tx.acks = nil, nil
		x.partial = tx.partial()
		done(x.partial)
		x.goOn()
	}
	if !commit {
		tx.revoke(over)
		return
	}
	stays := func(err error) {
		x.state = branchPrepared
		done(err)
		x.goOn()
	}
	x.loading = true
	tx.readBack(func(sends []*arrival, err error) {
		x.loading = false
		switch {
		case err != nil:
			stays(err)
		case int64(len(sends)) < x.stored:
			x.lost = x.stored - int64(len(sends))
			stays(tx.incomplete())
		default:
			tx.enactRead(sends, over, stays)
		}
	})
}

// enactRead commits a branch that is read back, when it is known what its destinations had before.
func (tx *transaction) enactRead(sends []*arrival, over func(), stays func(error)) {
	x, b := tx.branch, tx.b
	again := func() { tx.enactRead(sends, over, stays) }
	quit := func() {
		x.loading = false
		stays(message.Errorf(message.Unavailable, "the broker is stopping, and %s stays prepared",
			tx.id))
	}
	x.loading = !b.haveNumbers(sends, waiter{run: again, quit: quit})
	if x.loading {
		return
	}
	inTurn := func() {
		if b.stopping() { // which does not wait for room, so that nobody might hear of the commit
			quit()
			return
		}
		again()
	}
	if !tx.awaitsTurn(sends, inTurn) {
		tx.enact(slices.Concat(sends, tx.sends), over)
	}
}

// readBack gives what is stored of the sends of a branch.
func (tx *transaction) readBack(done func([]*arrival, error)) {
	var sends []*arrival
	tx.readSends(1, func(page []store.Stored) {
		for _, s := range page {
			sends = append(sends, &arrival{b: tx.b, m: s.Message.Clone(), wire: s.Message.Destination,
				again: tx.branch.comesAgain(s.Message), resent: tx.branch.resent, before: tx.branch.dest})
		}
	}, func(err error) { done(sends, err) })
}

// sendsLeft is how many messages are there when a prepared branch commits.
func (tx *transaction) sendsLeft() int64 {
	return tx.branch.stored + tx.overflow.len() + int64(len(tx.sends)) - tx.branch.lost
}

// ForceXA commits or rolls back a prepared branch that its transaction manager left behind; xid is
// as Status tells it, by who asked.
func (b *Broker) ForceXA(xid string, commit bool, by string, done func(error)) {
	i := slices.IndexFunc(b.xa.prepared, func(tx *transaction) bool { return tx.id.String() == xid })
	switch {
	case i < 0:
		done(message.Errorf(message.NotFound, "there is no prepared transaction %s", xid))
	case b.xa.prepared[i].branch.state == branchEnding:
		done(message.Errorf(message.IllegalState, "%s is already being committed or rolled back", xid))
	default:
		b.impose(b.xa.prepared[i], commit, by, done)
	}
}

// impose decides about a branch without its transaction manager, and tells it unless it is refused.
func (b *Broker) impose(tx *transaction, commit bool, by string, done func(error)) {
	how := "rolled back"
	if commit {
		how = "committed"
	}
	imposed := Event{Kind: BranchImposed, Count: 1, By: by, Text: tx.id.String() + " was " + how +
		" without its transaction manager; it " + tx.holding()}
	tx.by = nil
	tx.conclude(commit, func(err error) {
		if err == nil || tx.branch.partial != nil {
			b.tell(imposed)
		}
		done(err)
	})
}

// imposeAll decides about all branches that were prepared before the broker's start.
func (b *Broker) imposeAll() {
	for _, tx := range slices.Clone(b.xa.prepared) {
		if tx.branch.state == branchPrepared {
			b.impose(tx, b.opt.Recovered == CommitRecovered, "", func(error) {})
		}
	}
}

// holding says how much waits for a prepared branch.
func (tx *transaction) holding() string {
	lost := ""
	if tx.branch.lost > 0 {
		lost = fmt.Sprintf(", and can only be rolled back, because %d of its sent messages are lost",
			tx.branch.lost)
	}
	return fmt.Sprintf("holds %d sent and %d acknowledged messages%s",
		tx.sendsLeft(), tx.branch.acked, lost)
}

// TransactionStatus is one prepared XA branch at one moment.
type TransactionStatus struct {
	ID    string
	Since time.Duration // since it was prepared
	Sends int64         // messages that are there when it commits
	Lost  int64         // others, which are lost: it can only be rolled back
	Acks  int           // messages that it acknowledged: nobody gets them before it is rolled back
}

// transactions tells the prepared branches, in this order.
func (b *Broker) transactions() (out []TransactionStatus) {
	for _, tx := range b.xa.prepared {
		out = append(out, TransactionStatus{ID: tx.id.String(), Since: tx.age(),
			Sends: tx.sendsLeft(), Lost: tx.branch.lost,
			Acks: tx.branch.acked})
	}
	return out
}

// readSends reads what the branch sent, by pages; one that cannot be read is asked for again,
// unless the broker stops. A message that makes no sense is left out. Where the disk gives nothing,
// a repair may find more: the branch stays as it is.
func (tx *transaction) readSends(from store.Seq, take func([]store.Stored), through func(error)) {
	x, b := tx.branch, tx.b
	if int64(from) > x.stored {
		through(nil)
		return
	}
	b.journal.whenHandedOver(func() {
		b.journal.storage.Page(store.PageRequest{Dest: x.dest, From: from, To: store.Seq(x.stored) + 1,
			Bytes: branchPage}, func(page []store.Stored, err error) {
			switch {
			case err != nil:
				b.tell(Event{Kind: StoreTrouble, Text: "cannot read the messages of transaction " +
					tx.id.String() + ": " + err.Error()})
				if b.stopping() {
					through(message.Errorf(message.Unavailable, "the broker is stopping, and the messages"+
						" of transaction %s could not be read: %w", tx.id, err))
					return
				}
				b.env.After(time.Second, func() { tx.readSends(from, take, through) })
				return
			case len(page) == 0:
				through(nil)
				return
			}
			if i := slices.IndexFunc(page, func(s store.Stored) bool { return s.To > 0 }); i >= 0 {
				through(tx.unreadable(&page[i]))
				return
			}
			next := page[len(page)-1].Next()
			take(slices.DeleteFunc(page, func(s store.Stored) bool {
				if s.Message == nil {
					n := int64(s.Next() - s.Seq) // there are no holes
					b.counts.Reasons[message.Unreadable] += n
					b.tell(Event{Kind: StoreTrouble, Reason: message.Unreadable, Count: n,
						Text: plural.Of(n, "message") + " of " + tx.id.String() + " cannot be read: " +
							s.Damage.Error()})
				}
				return s.Message == nil
			}))
			tx.readSends(next, take, through)
		})
	})
}

// unreadable tells of a place on the disk that gives nothing of what the branch sent.
func (tx *transaction) unreadable(s *store.Stored) error {
	state, then := "stays prepared", "commit"
	if !tx.id.XA {
		state, then = "is part of a committed transaction and is not delivered yet", "start"
	}
	err := message.Errorf(message.Corrupt, "%s %s: its messages at %s cannot be read; stop the"+
		" broker, run hopwire repair FILE to recover the readable ones, and then %s: %w",
		tx.id, state, sequences(uint64(s.Seq), uint64(s.To)), then, s.Damage)
	tx.b.counts.Reasons[message.Unreadable]++
	tx.b.tell(Event{Kind: StoreTrouble, Reason: message.Unreadable, Count: 1, Text: err.Error()})
	return err
}

// incomplete refuses the commit of a branch of which a repair, or the commit, could not read all
// that it sent: half of what was to happen at once is no outcome.
func (tx *transaction) incomplete() error {
	err := message.Errorf(message.Corrupt, "%s stays prepared: the store has lost %d of its sent"+
		" messages, and %d are left; roll it back with its transaction manager or with hopwire"+
		" transactions", tx.id, tx.branch.lost, tx.sendsLeft())
	tx.b.counts.Reasons[message.Unreadable]++
	tx.b.tell(Event{Kind: StoreTrouble, Reason: message.Unreadable, Count: 1, Text: err.Error()})
	return err
}

// end adds to the batch of a commit that the branch is over; nil is no branch.
func (x *branch) end(b *Broker) {
	if x == nil {
		return
	}
	for _, r := range x.refs {
		if d := b.byID(r.Dest); d != nil {
			b.journal.delete(d, nil, r.Seq, r.Expiration, r.Size)
		}
	}
	x.drop(b)
}

func (x *branch) drop(b *Broker) {
	if x.dest != 0 {
		b.journal.add(store.Op{Kind: store.DropDestination, Dest: x.dest})
		b.journal.keepNextDest()
	}
}

// settleStored lets the end of withheld copies take effect.
func (x *branch) settleStored(b *Broker) {
	if x == nil {
		return
	}
	for _, r := range x.refs {
		d := b.byID(r.Dest)
		if d == nil || !d.queue.RemoveWithheld(uint64(r.Seq)) {
			continue
		}
		d.counts.Dequeued++
		b.counts.Dequeued++
		if d.sub != nil {
			b.journal.touch(d) // what its logs keep for it may be less
		}
	}
}

// revoke rolls a prepared branch back. What was acknowledged before the broker's start waits again,
// with the redelivery count raised; all else is as of an open transaction. Nobody gets any of it
// before the rollback is durable: after a crash the branch would have a copy that is at a peer, and
// about what is withheld no peer is asked.
func (tx *transaction) revoke(over func()) {
	x, b := tx.branch, tx.b
	b.journal.apart(func() {
		for _, r := range x.refs {
			if d := b.byID(r.Dest); d != nil && d.queue.IsWithheld(uint64(r.Seq)) {
				b.journal.add(store.Op{Kind: store.SetRedelivery, Dest: r.Dest, Seq: r.Seq,
					Count: r.Redelivery + 1})
			}
		}
		x.drop(b)
		b.journal.whenDurable(func() {
			for _, r := range x.refs {
				if d := b.byID(r.Dest); d != nil {
					d.queue.ReleaseWithheld(uint64(r.Seq))
				}
			}
			tx.undo()
			b.journal.hurry()
			over()
		})
	})
}

// restoreBranches finds the branches that were prepared before the broker's start, and withholds
// what they acknowledged.
func (b *Broker) restoreBranches(headers []store.Header) {
	var found []*transaction
	for i := range headers {
		h := &headers[i]
		if h.Prepared == nil || overflowOf(h) != 0 {
			continue
		}
		tx := b.storedBranch(h)
		for _, r := range h.Prepared.Acks {
			d := b.byID(r.Dest)
			if d != nil && d.queue != nil && d.queue.Withhold(uint64(r.Seq)) {
				tx.branch.refs = append(tx.branch.refs, r)
			}
		}
		tx.branch.acked = len(tx.branch.refs)
		found = append(found, tx)
	}
	b.restoreOverflows(headers, found)
	slices.SortStableFunc(found, func(x, y *transaction) int {
		return cmp.Compare(x.branch.since, y.branch.since)
	})
	for _, tx := range found {
		b.xa.branches[tx.id] = tx
		b.tell(Event{Kind: BranchFound, Count: 1, Text: tx.id.String() + " " + tx.holding() +
			"; if its transaction manager does not complete it, use hopwire transactions"})
	}
	b.xa.prepared = found
	if b.opt.Recovered != KeepRecovered {
		b.env.Soon(b.imposeAll)
	}
}

// storedBranch makes a prepared branch of its header.
func (b *Broker) storedBranch(h *store.Header) *transaction {
	tx := b.newTransaction(nil, h.Prepared.ID)
	tx.branch = &branch{state: branchPrepared, dest: h.ID, stored: h.Count,
		lost: h.Prepared.Lost, since: h.Prepared.Time, resent: h.Prepared.Resent}
	if n := h.Prepared.Ahead; n > 0 {
		tx.overflow = &overflow{b: b, id: h.ID, count: n}
		tx.branch.lost += n // until their pieces are found
	}
	return tx
}
