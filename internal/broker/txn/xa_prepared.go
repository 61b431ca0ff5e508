package txn

import (
	"cmp"
	"slices"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// readBytes is the page size for reading a branch's messages back.
const readBytes = 4 << 20

// The messages of a prepared branch do not count toward memoryUsage, because it may wait for days.
// Most are small and are committed at once, so they stay in memory within these limits, which saves
// the commit a read.
const (
	maxKeptBranchBytes = 64 << 10
	maxKeptBytes       = 4 << 20
)

// keptMessages has all stored messages of a prepared branch, or none.
type keptMessages struct {
	all   []*message.Message
	bytes int64
}

// keep returns the messages of a branch that is being prepared, if they may stay in memory.
func (m *Manager) keep(messages []*message.Message) keptMessages {
	var bytes int64
	for _, msg := range messages {
		bytes += msg.Size()
	}
	if bytes > maxKeptBranchBytes || m.keptBytes+bytes > maxKeptBytes>>m.rt.Shrink {
		return keptMessages{}
	}
	m.keptBytes += bytes
	return keptMessages{messages, bytes}
}

// complete commits or rolls back a prepared branch, and calls done when that is durable. After an
// error other than partialError the branch stays prepared.
func (tx *Tx) complete(commit bool, done func(error)) {
	x := tx.branch
	if commit && x.lost > 0 {
		done(tx.reportIncomplete())
		return
	}
	x.state = branchCompleting
	x.commit = commit
	if x.identifying {
		x.whenIdentified = func() { tx.complete(commit, done) }
		return
	}
	completed := func() {
		tx.unregister()
		tx.sends, tx.consumers = nil, nil
		x.partial = tx.partialError()
		done(x.partial)
		x.runDeferred()
	}
	if !commit {
		tx.rollbackPrepared(completed)
		return
	}
	failed := func(err error) {
		x.state = branchPrepared
		done(err)
		x.runDeferred()
	}
	x.reading = true
	commitSends := func(sends []*ingress.Send, err error) {
		x.reading = false
		switch {
		case err != nil:
			failed(err)
		case int64(len(sends)) < x.stored:
			x.lost = x.stored - int64(len(sends))
			failed(tx.reportIncomplete())
		default:
			tx.commitRead(sends, completed, failed)
		}
	}
	tx.readToKeep(func(err error) {
		if err != nil {
			commitSends(nil, err)
			return
		}
		tx.readBack(commitSends)
	})
}

// commitRead commits a branch whose messages have been read back, as soon as their destinations'
// duplicate-detection records are loaded and the commit fits.
func (tx *Tx) commitRead(sends []*ingress.Send, completed func(), failed func(error)) {
	x, m := tx.branch, tx.m
	retry := func() { tx.commitRead(sends, completed, failed) }
	quit := func() {
		x.reading = false
		failed(message.Errorf(message.Unavailable, "the broker is stopping, and %s stays prepared",
			tx.id))
	}
	if x.reading = !m.ingress.LoadDedupFor(sends, retry, quit); x.reading {
		return
	}
	inTurn := func() {
		if m.rt.Stopping() { // a stop does not wait for space, so the commit might go unanswered
			quit()
			return
		}
		retry()
	}
	all := slices.Concat(sends, tx.sends)
	if !m.ingress.AwaitsRecall(&tx.recall, all, inTurn) && !tx.awaitTurn(sends, inTurn) {
		tx.write(all, completed)
	}
}

// readBack reads the stored messages of a branch or chunk. It leaves out those that cannot be
// decoded. It fails if a range is unreadable, because a repair may recover that.
func (tx *Tx) readBack(done func([]*ingress.Send, error)) {
	var sends []*ingress.Send
	for _, m := range tx.branch.kept.all {
		sends = append(sends, tx.restore(m))
	}
	tx.readFrom(store.Seq(len(sends)+1), sends, done)
}

func (tx *Tx) readFrom(from store.Seq, sends []*ingress.Send, done func([]*ingress.Send, error)) {
	x, m := tx.branch, tx.m
	if int64(from) > x.stored {
		done(sends, nil)
		return
	}
	m.journal.ReadPage(store.PageRequest{Dest: x.storeID, From: from, To: store.Seq(x.stored) + 1,
		Bytes: readBytes}, func(page []store.Stored, err error) {
		unreadable := slices.IndexFunc(page, func(s store.Stored) bool { return s.To > 0 })
		switch {
		case err != nil:
			m.rt.Emit(event.Event{Kind: event.StoreProblem,
				Text: "cannot read the messages of transaction " + tx.id.String() + ": " + err.Error()})
			tx.retryRead(err, func() { tx.readFrom(from, sends, done) },
				func(err error) { done(sends, err) })
		case len(page) == 0:
			done(sends, nil)
		case unreadable >= 0:
			done(sends, tx.reportUnreadable(&page[unreadable]))
		default:
			tx.readFrom(page[len(page)-1].Next(), tx.appendSends(sends, page), done)
		}
	})
}

// retryRead calls retry a second after a read has failed. A stop does not wait for the disk, so a
// broker that is stopping calls quit instead.
func (tx *Tx) retryRead(cause error, retry func(), quit func(error)) {
	if tx.m.rt.Stopping() {
		quit(message.Errorf(message.Unavailable, "the broker is stopping, and the messages of"+
			" transaction %s could not be read: %w", tx.id, cause))
		return
	}
	tx.m.rt.After(time.Second, retry)
}

func (tx *Tx) appendSends(sends []*ingress.Send, page []store.Stored) []*ingress.Send {
	m := tx.m
	for i := range page {
		s := &page[i]
		if s.Message == nil {
			n := int64(s.Next() - s.Seq) // a branch's sequences have no gaps
			m.rt.Counts.Reasons[message.Unreadable] += n
			m.rt.Emit(event.Event{Kind: event.StoreProblem, Reason: message.Unreadable, Count: n,
				Text: plural.Of(n, "message") + " of " + tx.id.String() + " cannot be read: " +
					s.Damage.Error()})
			continue
		}
		sends = append(sends, tx.restore(s.Message))
	}
	return sends
}

// restore makes a send of a stored message of the branch.
func (tx *Tx) restore(m *message.Message) *ingress.Send {
	x := tx.branch
	mayResend := x.resenders == nil || x.resenders[m.ID.Producer.Connection]
	return tx.m.ingress.Restored(m.Clone(), x.storeID, mayResend, x.resent)
}

func (tx *Tx) reportUnreadable(s *store.Stored) error {
	state, then := "stays prepared", "commit"
	if !tx.id.XA {
		state, then = "is part of a committed transaction and is not delivered yet", "start"
	}
	return tx.reportCorrupt(message.Errorf(message.Corrupt, "%s %s: its messages at %s cannot be"+
		" read; stop the broker, run hopwire repair FILE to recover the readable ones, and then %s: %w",
		tx.id, state, dest.SequenceRange(uint64(s.Seq), uint64(s.To)), then, s.Damage))
}

// reportIncomplete refuses to commit a branch that has lost messages, which would not be atomic.
func (tx *Tx) reportIncomplete() error {
	return tx.reportCorrupt(message.Errorf(message.Corrupt, "%s stays prepared: the store has lost"+
		" %d of its sent messages, and %d are left; roll it back with its transaction manager or with"+
		" hopwire transactions", tx.id, tx.branch.lost, tx.sendsLeft()))
}

func (tx *Tx) reportCorrupt(err error) error {
	tx.m.rt.Report(event.Event{Kind: event.StoreProblem, Reason: message.Unreadable, Count: 1,
		Text: err.Error()})
	return err
}

// sendsLeft returns how many messages the commit of a prepared branch would deliver.
func (tx *Tx) sendsLeft() int64 {
	return tx.branch.stored + tx.spill.len() + int64(len(tx.sends)) - tx.branch.lost
}

func (tx *Tx) dropStored() {
	if id := tx.branch.storeID; id != 0 {
		tx.m.journal.DropDestination(id)
		tx.dropConsumers()
	}
}

// rollbackPrepared rolls a prepared branch back. Its acknowledged messages are released only when
// the rollback is durable. Otherwise one could be forwarded to a peer and, after a crash, be held
// by the branch again, and nobody would ask the peer about it.
func (tx *Tx) rollbackPrepared(completed func()) {
	x, m := tx.branch, tx.m
	m.journal.Separately(func() {
		for _, ref := range x.withheld {
			if d := m.dests.ByID(ref.Dest); d != nil && d.Queue.IsWithheld(uint64(ref.Seq)) {
				m.journal.Add(store.Op{Kind: store.SetRedelivery, Dest: ref.Dest, Seq: ref.Seq,
					Count: ref.Redelivery + 1})
				m.journal.NoteConsumerFailed(&d.State, uint64(ref.Seq), true)
			}
		}
		tx.dropStored()
		m.journal.WhenDurable(func() {
			for _, ref := range x.withheld {
				if d := m.dests.ByID(ref.Dest); d != nil {
					d.Queue.ReleaseWithheld(uint64(ref.Seq))
				}
			}
			tx.undo()
			m.journal.Hurry()
			completed()
		})
	})
}

// Restore finds the prepared branches and large transactions of the previous run. The destinations
// must have been restored.
func (m *Manager) Restore(headers []store.Header) {
	var found []*Tx
	for i := range headers {
		h := &headers[i]
		if h.Prepared == nil || spillID(h) != 0 {
			continue
		}
		tx := m.restoreBranch(h)
		for _, ref := range h.Prepared.Acks {
			if d := m.dests.ByID(ref.Dest); d != nil && d.Queue != nil && d.Queue.Withhold(uint64(ref.Seq)) {
				tx.branch.withheld = append(tx.branch.withheld, ref)
			}
		}
		tx.branch.acked = len(tx.branch.withheld)
		found = append(found, tx)
	}
	m.restoreSpills(headers, found)
	slices.SortStableFunc(found, func(x, y *Tx) int {
		return cmp.Compare(x.branch.preparedAt, y.branch.preparedAt)
	})
	for _, tx := range found {
		m.branches[tx.id] = tx
		tx.identifyWithheld()
		m.rt.Emit(event.Event{Kind: event.XARecovered, Count: 1, Text: tx.id.String() + " " +
			tx.summary() + "; if its transaction manager does not complete it, use hopwire transactions"})
	}
	m.prepared = found
	if m.cfg.Recovered != KeepRecovered {
		m.rt.Soon(m.forceRecovered)
	}
}

func (m *Manager) restoreBranch(h *store.Header) *Tx {
	p := h.Prepared
	tx := m.newTx(nil, p.ID)
	tx.branch = &branch{state: branchPrepared, storeID: h.ID, stored: h.Count, lost: p.Lost,
		preparedAt: p.Time, resent: p.Resent}
	if p.Ahead > 0 {
		tx.spill = &spill{m: m, id: h.ID, count: p.Ahead}
		tx.branch.lost += p.Ahead // until the chunks are found
	}
	return tx
}
