package txn

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// chunkBytes is the size of the messages, with all their copies, that a large transaction writes
// or reads back at once.
const chunkBytes = 4 << 20

// crowdedBytes takes the place of ingress.MaxTransactionBytes and of chunkBytes while many
// transactions fill the memory together.
const crowdedBytes = 64 << 10

// chunkPrefix and the spill's id form the connection part of a chunk's transaction id. The value
// part counts from 1, and is 0 for the commit record.
const chunkPrefix = "large-"

// spill holds what a transaction sends beyond ingress.MaxTransactionBytes. It is written to the
// store in chunks before the commit, each like a prepared branch.
//
// The commit is the usual single write group, plus a commit record: a chunk without messages. After
// that the chunks are delivered one by one, each in the batch that deletes it, and the commit
// record is deleted last. Neither a batch nor the memory in use grows with the transaction.
//
// A restart continues with chunks that have a commit record, leaves those of a prepared branch to
// that branch, and deletes all others.
type spill struct {
	m     *Manager
	id    store.DestID // a branch is also prepared under this id
	count int64        // of all its sends
	total int64        // the spaceOf all its sends

	next        []*ingress.Send // for the next chunk
	bytes       int64           // of next
	reservation reservation     // for next
	chunks      []*Tx
	undurable   int // chunks

	unstoredBytes int64                        // of messages that the commit will leave in memory
	transient     int64                        // the largest reservation.transient of a chunk
	storingTopics map[message.Destination]bool // that had durable subscriptions at the send

	record    *Tx        // the commit record
	committed bool       // the commit record is durable
	by        *conn.Conn // that asked for the commit; nil for an operator
	done      func()     // answers the commit; nil afterwards
	damaged   bool       // a chunk is unreadable and stays, with the commit record, for a repair
	missing   int64      // messages that could not be read
	blockedAt *dest.Destination
	ids       ingress.TransactionIDs // of the transaction, for the commits of its chunks
}

func (tx *Tx) isChunk() bool { return tx.branch != nil && !tx.id.XA }

// Spills implements ingress.Transaction. Spilling includes all later messages, to keep their order.
func (tx *Tx) Spills(s *ingress.Send, d *dest.Destination) bool {
	if tx.spill != nil {
		return true
	}
	if tx.bytes == 0 {
		return false
	}
	in := tx.m.ingress
	bytes := max(tx.bytes, tx.reservation.storedBytes) + s.Message.Size()
	switch {
	case bytes <= crowdedBytes:
		return false
	case !d.Stores(s.Message):
		// The disk is the last resort for such a message. Waiting is none, because the memory may be
		// held by transactions that all wait.
		return tx.m.rt.Persistent && in.TransactionsExhaust() && !in.StoreFull(d)
	case bytes > ingress.MaxTransactionBytes:
		return true
	}
	return in.TransactionsCrowd() && !in.StoreFull(d)
}

// spaceOf returns the size of all stored copies of a message, or its size if it has none.
func spaceOf(s *ingress.Send) int64 { return max(1, s.StoredCopies()) * s.Message.Size() }

// staysSmall reports whether a transaction that spills does so only because others fill the memory:
// with one more send, it is still within ingress.MaxTransactionBytes.
func (tx *Tx) staysSmall(s *ingress.Send) bool {
	bytes := max(tx.bytes, tx.reservation.storedBytes) + spaceOf(s)
	if tx.spill != nil {
		bytes += tx.spill.total
	}
	return bytes <= ingress.MaxTransactionBytes
}

// BeginSpill implements ingress.Transaction.
func (tx *Tx) BeginSpill() {
	if tx.spill == nil {
		tx.spill = &spill{m: tx.m, id: tx.m.journal.NewID(),
			storingTopics: map[message.Destination]bool{}}
	}
}

func (tx *Tx) addToSpill(s *ingress.Send, d *dest.Destination) {
	tx.BeginSpill()
	sp, size := tx.spill, s.Message.Size()
	sp.next = append(sp.next, s)
	sp.count++
	sp.total += spaceOf(s)
	tx.m.reserve(&sp.reservation, sp.reservation.with(s))
	if !d.Stores(s.Message) {
		sp.addUnstored(size)
	} else if d.Queue == nil {
		sp.storingTopics[d.Name] = true
	}
	sp.bytes += size
	full := max(sp.bytes, sp.reservation.storedBytes) >= chunkBytes
	if full || (sp.bytes >= crowdedBytes && tx.m.ingress.TransactionsCrowd()) {
		tx.writeChunk()
	}
}

func (sp *spill) addUnstored(bytes int64) {
	sp.unstoredBytes += bytes
	sp.m.unstoredBytes += bytes
}

// len returns the number of sends. Like writing and discard, it accepts a nil spill.
func (sp *spill) len() int64 {
	if sp == nil {
		return 0
	}
	return sp.count
}

func (sp *spill) writing() bool { return sp != nil && sp.undurable > 0 }

// writeChunk stores the spilled sends that are in memory, if there are any.
func (tx *Tx) writeChunk() {
	sp, j := tx.spill, tx.m.journal
	if sp == nil || len(sp.next) == 0 {
		return
	}
	var chunk *Tx
	group := j.Separately(func() {
		chunk = sp.put(int64(len(sp.chunks)+1), sp.next)
		sp.chunks = append(sp.chunks, chunk)
		tx.m.reserve(&chunk.reservation, sp.reservation.asWritten())
		sp.transient = max(sp.transient, chunk.reservation.transient())
		sp.undurable++
		j.AddPending(sp.bytes)
		j.WhenDurable(func() {
			chunk.branch.state, chunk.branch.group = branchPrepared, nil
			sp.undurable--
			tx.resumePending()
		})
	})
	chunk.branch.group = group
	sp.unchargeNext()
}

// put stores chunk number n in the open write group.
func (sp *spill) put(n int64, sends []*ingress.Send) *Tx {
	m := sp.m
	chunk := m.newTx(nil, message.TransactionID{Value: n,
		Connection: message.ConnectionID(fmt.Sprint(chunkPrefix, sp.id))})
	x := &branch{state: branchPreparing, storeID: m.journal.NewID(), stored: int64(len(sends))}
	chunk.branch = x
	x.noteResenders(sends)
	messages := make([]*message.Message, len(sends))
	for i, s := range sends {
		messages[i] = s.Message
	}
	m.journal.PutPrepared(x.storeID,
		&store.Prepared{ID: chunk.id, Time: m.rt.Wall(), Resent: x.resent}, messages)
	return chunk
}

func (sp *spill) unchargeNext() {
	for _, s := range sp.next {
		s.Uncharge()
	}
	sp.next, sp.bytes = nil, 0
	sp.m.reserve(&sp.reservation, reservation{})
}

// discard deletes the chunks of a transaction that is rolled back. A chunk in flight is deleted by
// a later batch, which also cancels it if the store refuses it.
func (sp *spill) discard() {
	if sp == nil {
		return
	}
	sp.unchargeNext()
	for _, chunk := range sp.chunks {
		chunk.uncharge()
		if g := chunk.branch.group; g != nil && !g.HandedOver() {
			sp.m.journal.Withdraw(g)
		} else {
			chunk.dropStored()
		}
	}
	sp.chunks = nil
	sp.addUnstored(-sp.unstoredBytes)
}

// commit adds the commit record to the open write group, and returns the function to call when that
// is durable. done is called after the last chunk, so that the client's next message overtakes
// none.
func (sp *spill) commit(by *conn.Conn, done func()) func() {
	sp.record, sp.by, sp.done = sp.put(0, nil), by, done
	sp.m.large = append(sp.m.large, sp)
	return func() {
		sp.committed = true
		sp.deliverNext()
	}
}

// deliverNext reads and delivers the next chunk, or finishes the commit.
func (sp *spill) deliverNext() {
	switch {
	case len(sp.chunks) == 0:
		if !sp.damaged {
			sp.record.dropStored()
		}
		lists.Remove(&sp.m.large, sp)
		sp.addUnstored(-sp.unstoredBytes)
		sp.answer()
	case sp.m.rt.Stopping():
		sp.answerEarly()
	default:
		chunk := sp.chunks[0]
		sp.chunks = sp.chunks[1:]
		chunk.readBack(func(sends []*ingress.Send, err error) {
			switch {
			case err == nil:
				sp.missing += chunk.branch.stored - int64(len(sends))
				sp.deliver(chunk, sends)
			case message.KindOf(err) == message.Corrupt: // readBack has logged it
				chunk.uncharge()
				sp.damaged = true
				sp.missing += chunk.branch.stored
				sp.deliverNext()
			default: // the broker is stopping
				sp.answerEarly()
			}
		})
	}
}

// deliver commits one chunk, as soon as its destinations' duplicate-detection records are loaded,
// slow subscribers have left memory for it, and it fits into a batch.
func (sp *spill) deliver(chunk *Tx, sends []*ingress.Send) {
	if sp.m.rt.Stopping() {
		sp.answerEarly()
		return
	}
	retry := func() { sp.deliver(chunk, sends) }
	if !sp.m.ingress.LoadDedupFor(sends, retry, nil) {
		return
	}
	for _, s := range sends {
		if topic, shortage := sp.shortage(s); shortage != "" {
			sp.awaitMemory(topic, shortage, retry)
			return
		}
	}
	if chunk.awaitTurn(sends, retry) {
		return
	}
	if restored := chunk.branch.resenders == nil; restored {
		sends = slices.DeleteFunc(sends, func(s *ingress.Send) bool {
			if !s.Message.Persistent { // it does not survive a restart
				s.Drop()
			}
			return !s.Message.Persistent
		})
	}
	chunk.ids = sp.ids
	chunk.write(sends, sp.deliverNext)
}

// shortage returns the topic whose memory a message must wait for, and the reason. Only a stored
// message waits, for non-durable subscribers. All others can leave memory, or were limited when
// they were sent.
func (sp *spill) shortage(s *ingress.Send) (*dest.Destination, message.Reason) {
	m, d := sp.m, s.FindDest()
	if d == nil || !d.Stores(s.Message) && (!s.Message.Persistent || !sp.storingTopics[d.Name]) {
		return nil, ""
	}
	for _, name := range m.dests.Expand(d.Name) {
		if t := m.dests.Find(name); t != nil && t.Queue == nil && t.Usage.Used() > 0 {
			if shortage := m.ingress.MemoryShortage(t); shortage != "" {
				return t, shortage
			}
		}
	}
	return nil, ""
}

func (sp *spill) awaitMemory(topic *dest.Destination, shortage message.Reason, retry func()) {
	m := sp.m
	if sp.blockedAt != topic {
		sp.blockedAt = topic
		topic.CountReason(shortage, 1)
		m.rt.Emit(event.Event{Kind: event.SendBlocked, Reason: shortage, Dest: topic.Name,
			Text: "the commit of a large transaction, including its later messages to any destination," +
				" is blocked until slow consumers acknowledge or close"})
	}
	m.dests.Temp.Retry()
	m.dests.ForceEviction()
	end := m.ingress.ShowBlockedCommit(topic, shortage)
	m.rt.After(journal.MinRetryDelay, func() {
		end()
		retry()
	})
}

// answerEarly confirms a commit whose remaining chunks are left to the next start. It waits until
// the client can get no send confirmed that would overtake them.
func (sp *spill) answerEarly() {
	if sp.committed && (sp.by == nil || sp.by.Finished || sp.by.Closed) {
		sp.answer()
	}
}

func (sp *spill) answer() {
	if done := sp.done; done != nil {
		sp.done = nil
		done()
	}
}

// partialError returns the error of a commit that has taken effect without some of its messages, or
// nil. Package client recognises it by its first words.
func (tx *Tx) partialError() error {
	if tx.spill == nil || tx.spill.missing == 0 {
		return nil
	}
	err := message.Errorf(message.Corrupt, "%s is committed in part: %s could not be read from the"+
		" store; see the broker's log for what to do", tx.id, plural.Of(tx.spill.missing, "message"))
	if tx.id.XA {
		return xaError(xaMixed, "%s", err)
	}
	return err
}

// spillID returns the id of the spill to which a header belongs, or 0.
func spillID(h *store.Header) store.DestID {
	if h.Prepared == nil || h.Prepared.ID.XA {
		return 0
	}
	id, _ := strconv.ParseUint(strings.TrimPrefix(string(h.Prepared.ID.Connection), chunkPrefix),
		10, 64)
	return store.DestID(id)
}

// restoreSpills handles the chunks that the previous run has left in the store.
func (m *Manager) restoreSpills(headers []store.Header, prepared []*Tx) {
	var all []*spill
	byID := map[store.DestID]*spill{}
	for i := range headers {
		id := spillID(&headers[i])
		if id == 0 {
			continue
		}
		sp := byID[id]
		if sp == nil {
			sp = &spill{m: m, id: id}
			byID[id], all = sp, append(all, sp)
		}
		if chunk := m.restoreBranch(&headers[i]); chunk.id.Value == 0 {
			sp.record, sp.committed = chunk, true
		} else {
			sp.chunks = append(sp.chunks, chunk)
		}
	}
	for _, sp := range all {
		i := slices.IndexFunc(prepared, func(tx *Tx) bool { return tx.branch.storeID == sp.id })
		switch {
		case sp.committed:
			m.large = append(m.large, sp)
			m.rt.Soon(sp.deliverNext)
		case i >= 0 && prepared[i].spill != nil:
			prepared[i].spill.chunks = sp.chunks
			for _, chunk := range sp.chunks {
				prepared[i].branch.lost -= chunk.sendsLeft()
			}
		default:
			sp.discard()
		}
	}
}
