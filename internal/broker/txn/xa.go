package txn

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/journal"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Error codes of javax.transaction.xa.XAException. From 100 on they mean that the branch was rolled
// back.
const (
	xaRollback  = 100 // XA_RBROLLBACK
	xaOther     = 104 // XA_RBOTHER
	xaTransient = 107 // XA_RBTRANSIENT
	xaMixed     = 5   // XA_HEURMIX
	xaFailed    = -3  // XAER_RMERR
	xaUnknown   = -4  // XAER_NOTA
	xaInvalid   = -5  // XAER_INVAL
	xaProtocol  = -6  // XAER_PROTO
)

// Results of a prepare.
const (
	voteCommit   = 0 // XA_OK
	voteReadOnly = 3 // XA_RDONLY: the branch has nothing to commit and is finished
)

// Limits of XA branches.
const (
	MaxBranches = 10_000
	MaxXidBytes = 1024 // for each part of an xid; the XA specification allows 64
	// MaxDeferred is how many commands may wait while a branch's prepare or outcome is being written.
	MaxDeferred = 100
	// maxKnownIDs and maxKnownIDsOverall limit the message ids that prepared branches remember in
	// order to recognise resends. A branch with more remembers none (xa_resent.go).
	maxKnownIDs        = 10_000
	maxKnownIDsOverall = 1_000_000
)

// xaError returns an XAException. Clients read the code from the end of its text.
func xaError(code int, format string, args ...any) error {
	kind := message.IllegalState
	if code >= xaRollback {
		kind = message.RolledBack
	}
	return &message.Throwable{Class: "javax.transaction.xa.XAException", Kind: kind,
		Message: fmt.Sprintf(format, args...) + " xaErrorCode:" + strconv.Itoa(code)}
}

// branch is the XA state of a transaction. An open branch ends with the connection that began it.
// From the prepare on, any connection that its work allows may complete it.
type branch struct {
	state        branchState
	participants map[*conn.Conn]*Set           // that have begun, joined or prepared it
	contributors map[message.ConnectionID]bool // others that have sent or acknowledged in it
	decidedBy    *conn.Conn                    // that sent the last prepare, commit or rollback
	deferred     []deferredCommand
	sentTo       []message.Destination // the first few, in this run
	work         *work                 // nil without authorization and ScopeByUser

	group      *journal.Group // of the prepare, until it is durable
	voted      func(error)    // answers the prepare
	preparedAt int64          // wall clock
	storeID    store.DestID   // under which its messages are stored; 0 if there is no store
	stored     int64          // messages stored there
	kept       keptMessages   // the same, if they are still in memory
	lost       int64          // messages that a repair or a read could not recover
	acked      int            // messages that it has acknowledged
	withheld   []store.AckRef // those of them that were acknowledged in the previous run

	consumers []consumerAcks    // of queues with keepConsumed; see xa_kept.go
	toKeep    []withheldMessage // read for the commit

	identified     []dest.Withheld // see identifyWithheld
	identifying    bool            // until all of those have been read
	whenIdentified func()          // continues a commit or rollback that waits for that; may be nil

	sent      map[message.MessageID]bool    // its messages; nil if not known
	resenders map[message.ConnectionID]bool // whose clients may resend them; nil if not known
	resent    bool                          // by a client that has failed over
	check     resendCheck

	commit  bool  // the outcome, in state branchCompleting
	reading bool  // the commit waits for a read from the store
	partial error // see partialError
}

type branchState uint8

const (
	branchOpen       branchState = iota
	branchPreparing              // until the prepare is durable
	branchPrepared               // until it is committed or rolled back
	branchCompleting             // until the outcome is durable
)

// deferredCommand has arrived while its branch was preparing or completing.
type deferredCommand struct {
	set *Set
	cmd *message.TransactionInfo
}

func (m *Manager) unregisterBranch(tx *Tx) {
	if m.branches[tx.id] == tx {
		delete(m.branches, tx.id)
		m.knownIDs -= len(tx.branch.sent)
		m.keptBytes -= tx.branch.kept.bytes
		tx.branch.kept = keptMessages{}
		tx.dropWork()
	}
	for _, s := range tx.branch.participants {
		delete(s.branches, tx)
	}
	tx.branch.participants = nil
	m.preparing = lists.Without(m.preparing, tx)
	m.prepared = lists.Without(m.prepared, tx)
}

func (s *Set) participate(tx *Tx) {
	tx.noteUser(s.conn)
	if s.branches == nil {
		s.branches = map[*Tx]bool{}
	}
	if tx.branch.participants == nil {
		tx.branch.participants = map[*conn.Conn]*Set{}
	}
	s.branches[tx], tx.branch.participants[s.conn] = true, s
}

// decides records that the connection prepares or completes a branch and waits for the answer.
func (s *Set) decides(tx *Tx) {
	s.participate(tx)
	tx.endedBy, tx.branch.decidedBy = s.conn, s.conn
}

func (s *Set) handleXA(cmd *message.TransactionInfo) {
	c, tx := s.conn, s.m.branches[cmd.ID]
	switch denied := s.checkPermissions(tx); {
	case denied != nil:
		c.Answer(cmd, denied)
	case cmd.Type == message.Recover:
		s.recover(cmd)
	case cmd.Type == message.Begin:
		err := s.beginXA(cmd.ID)
		s.noteBegin(cmd)
		c.Answer(cmd, err)
	case cmd.Type == message.End: // the response only confirms that earlier commands have arrived
		c.Answer(cmd, nil)
	case tx == nil && cmd.Type == message.Prepare:
		c.Answer(cmd, message.Errorf(message.IllegalState, "Cannot prepare a transaction that had not"+
			" been started or previously returned XA_RDONLY: %s", cmd.ID))
	case tx == nil:
		c.Answer(cmd, notStarted(cmd.ID))
	case tx.branch.state == branchPreparing, tx.branch.state == branchCompleting,
		tx.branch.check.isReading:
		s.deferCommand(tx, cmd)
	case tx.branch.state == branchPrepared:
		s.handlePrepared(tx, cmd)
	default:
		s.handleOpen(tx, cmd)
	}
}

func (s *Set) handleOpen(tx *Tx, cmd *message.TransactionInfo) {
	answer := func(err error) { s.conn.Answer(cmd, err) }
	switch cmd.Type {
	case message.Prepare:
		if tx.pending != nil {
			answer(xaError(xaProtocol, "Cannot call prepare now: %s is being committed or rolled back",
				tx.id))
			return
		}
		s.decides(tx)
		s.checkComplete(tx, cmd)
		tx.prepare(func(vote int32, err error) {
			if err != nil {
				answer(err)
				return
			}
			s.vote(cmd, vote)
		})
	case message.CommitTwoPhase:
		answer(xaError(xaProtocol, "Cannot do 2 phase commit if the transaction has not been prepared"))
	case message.CommitOnePhase:
		if tx.pending != nil {
			answer(xaError(xaProtocol, "Cannot call commit now: %s is being committed or rolled back",
				tx.id))
			return
		}
		s.decides(tx)
		s.checkComplete(tx, cmd)
		tx.commit(answer)
	case message.Rollback, message.Forget:
		s.decides(tx)
		tx.rollback()
		answer(nil)
	default:
		answer(unknownOperation(cmd))
	}
}

func (s *Set) handlePrepared(tx *Tx, cmd *message.TransactionInfo) {
	switch commit, rollback := outcomeOf(cmd); {
	case cmd.Type == message.Prepare:
		s.vote(cmd, voteCommit)
	case commit || rollback:
		s.decides(tx)
		tx.complete(commit, func(err error) {
			switch {
			case err == nil, tx.branch.partial != nil:
				s.conn.Answer(cmd, err)
			case message.KindOf(err) == message.Corrupt:
				s.conn.Answer(cmd, xaError(xaFailed, "%s", err))
			default: // the broker is stopping, and the client will ask the next one
			}
		})
	default:
		s.conn.Answer(cmd, unknownOperation(cmd))
	}
}

func outcomeOf(cmd *message.TransactionInfo) (commit, rollback bool) {
	return cmd.Type == message.CommitOnePhase || cmd.Type == message.CommitTwoPhase,
		cmd.Type == message.Rollback || cmd.Type == message.Forget
}

func unknownOperation(cmd *message.TransactionInfo) error {
	return xaError(xaInvalid, "unknown transaction operation %d", cmd.Type)
}

func (s *Set) vote(cmd *message.TransactionInfo, vote int32) {
	if cmd.ResponseRequired && !s.conn.Closed {
		s.conn.Out.Send(&message.Response{Correlation: cmd.CommandID, Shape: message.IntegerResponse,
			Result: vote})
	}
}

// recover lists the prepared branches that the user may complete, whoever has prepared them.
func (s *Set) recover(cmd *message.TransactionInfo) {
	r := &message.Response{Correlation: cmd.CommandID, Shape: message.DataArrayResponse}
	for _, tx := range s.m.prepared {
		if s.mayUse(tx) {
			r.Array = append(r.Array, tx.id)
		}
	}
	if cmd.ResponseRequired {
		s.conn.Out.Send(r)
	}
}

// beginXA begins a branch, or joins or resumes an existing one.
func (s *Set) beginXA(id message.TransactionID) error {
	m := s.m
	switch {
	case m.branches[id] != nil:
		s.participate(m.branches[id])
		return nil
	case len(id.Global) > MaxXidBytes || len(id.Branch) > MaxXidBytes:
		return xaError(xaInvalid, "an xid of %d and %d bytes is too long, the limit is %d",
			len(id.Global), len(id.Branch), MaxXidBytes)
	case len(m.branches) >= MaxBranches:
		m.rt.Count(message.TransactionLimit)
		return xaError(xaFailed, "the broker has reached the limit of %d XA transactions: commit or"+
			" roll back some", MaxBranches)
	}
	if err := s.begin(id); err != nil {
		return cmp.Or(s.refused[id], xaError(xaFailed, "%s", err))
	}
	tx := s.open[id]
	tx.branch = &branch{}
	m.branches[id] = tx
	s.participate(tx)
	return nil
}

func (s *Set) deferCommand(tx *Tx, cmd *message.TransactionInfo) {
	x := tx.branch
	if len(x.deferred) >= MaxDeferred {
		s.conn.Answer(cmd, xaError(xaProtocol, "%d commands for %s are already waiting", MaxDeferred,
			cmd.ID))
		return
	}
	s.participate(tx)
	x.deferred = append(x.deferred, deferredCommand{s, cmd})
}

// runDeferred executes the deferred commands. One that asks for the outcome that has just happened
// gets its result.
func (x *branch) runDeferred() {
	deferred := x.deferred
	x.deferred = nil
	for _, d := range deferred {
		commit, rollback := outcomeOf(d.cmd)
		switch c := d.set.conn; {
		case c.Closed:
		case x.state == branchCompleting && (commit && x.commit || rollback && !x.commit):
			c.Answer(d.cmd, x.partial)
		case !c.Finished:
			d.set.handleXA(d.cmd)
		}
	}
}

// prepare stores the branch's messages and acknowledgements in one write group, and then votes.
func (tx *Tx) prepare(done func(vote int32, err error)) {
	x, m := tx.branch, tx.m
	x.voted = func(err error) { done(voteCommit, err) }
	retry := func(err error) {
		if err != nil {
			done(0, err)
			return
		}
		tx.prepare(done)
	}
	if tx.awaitSends(retry) {
		return
	}
	tx.checkReusedIDs()
	if tx.failure != nil {
		tx.rollback()
		done(0, tx.rollbackOnlyError())
		return
	}
	tx.sends = tx.dropIfRepeated(tx.sends)
	if len(tx.sends) == 0 && !tx.hasAcks() {
		tx.unregister()
		// The vote confirms the repeats that have been dropped, so their originals must be durable.
		if len(tx.originals) > 0 {
			m.journal.WhenDurableOf(tx.originals, func() { done(voteReadOnly, nil) })
		} else {
			done(voteReadOnly, nil)
		}
		return
	}
	x.preparedAt = m.rt.Wall()
	acks, undurable := tx.ackRefs()
	var messages []*message.Message
	for _, s := range tx.sends {
		if s.Message.Persistent && m.rt.Persistent {
			messages = append(messages, s.Message)
		}
	}
	if m.journal.Holding() && (undurable || len(messages) > 0) ||
		len(messages) > 0 && m.journal.Storage().Space().Full {
		tx.failPrepare()
		return
	}
	delete(tx.owner.open, tx.id)
	tx.owner, x.state = nil, branchPreparing
	tx.rememberSent()
	x.noteResenders(tx.sends)
	m.preparing = append(m.preparing, tx)
	if !m.rt.Persistent {
		tx.prepared()
		return
	}
	x.storeID, x.stored = m.journal.NewID(), int64(len(messages))
	if tx.spill != nil {
		x.storeID = tx.spill.id
	} else {
		x.kept = m.keep(messages)
	}
	x.group = m.journal.Separately(func() {
		m.journal.PutPrepared(x.storeID, &store.Prepared{ID: tx.id, Time: x.preparedAt, Acks: acks,
			Ahead: tx.spill.len(), Resent: x.resent}, messages)
		tx.storeWork()
		tx.storeConsumers()
		m.journal.WhenDurable(func() {
			if x.state == branchPreparing {
				tx.prepared()
			}
		})
	})
}

// ackRefs lists the stored messages that the branch has acknowledged, and reports whether any of
// them is not durable yet.
func (tx *Tx) ackRefs() (refs []store.AckRef, undurable bool) {
	tx.branch.acked = 0
	for _, c := range tx.consumers {
		c.EachAcked(tx, func(x dest.Ref) {
			tx.branch.acked++
			if e := x.Entry; e.Stored {
				undurable = undurable || !e.Durable
				refs = append(refs, store.AckRef{Dest: x.Dest.ID, Seq: store.Seq(e.Seq),
					Expiration: e.Message.Expiration, Size: e.Message.Size(), Redelivery: e.Redelivery})
			}
		})
	}
	return refs, undurable
}

// prepared votes for a commit and releases the memory of the stored messages.
func (tx *Tx) prepared() {
	x, m := tx.branch, tx.m
	x.state = branchPrepared
	m.preparing = lists.Without(m.preparing, tx)
	m.prepared = append(m.prepared, tx)
	var unstored []*ingress.Send
	for _, s := range tx.sends {
		if x.storeID != 0 && s.Message.Persistent {
			s.Uncharge()
		} else {
			unstored = append(unstored, s)
		}
	}
	tx.sends = unstored
	m.reserve(&tx.reservation, tx.reservation.asWritten())
	m.ingress.SpaceFreed()
	x.voted(nil)
	tx.continueCheck()
	x.runDeferred()
}

// failPrepare rolls back a branch that the store has no space for. Waiting instead would block the
// transaction manager.
func (tx *Tx) failPrepare() {
	x := tx.branch
	x.state, tx.pending = branchCompleting, nil
	tx.rollback()
	tx.m.rt.Count(message.StoreFull)
	x.voted(xaError(xaTransient, "%s was rolled back: the store has no space for its messages;"+
		" consume messages or free disk space", tx.id))
	tx.continueCheck()
	x.runDeferred()
}

// FailPrepares rolls back the branches whose prepares need space in the store, or depend on writes
// that do. It is called when the store has refused a batch.
func (m *Manager) FailPrepares() {
	var spilling []*Tx // their prepares wait for chunks
	for _, tx := range m.branches {
		if tx.pending != nil && tx.branch.voted != nil && tx.spill.writing() {
			spilling = append(spilling, tx)
		}
	}
	slices.SortFunc(spilling, byAge)
	for _, tx := range spilling {
		tx.failPrepare()
	}
	for _, tx := range slices.Clone(m.preparing) {
		if _, undurable := tx.ackRefs(); undurable || tx.branch.stored > 0 {
			m.journal.Withdraw(tx.branch.group)
			tx.failPrepare()
		}
	}
}

// sendAfterPrepare handles a send in a branch that is no longer open. After a failover a client
// resends what it sent before the prepare. That is confirmed as a duplicate, without creating its
// destination.
func (s *Set) sendAfterPrepare(tx *Tx, send *ingress.Send) {
	if err := dest.CheckName(send.Name); err != nil {
		s.m.rt.Count(message.NoConsumer)
		send.Refuse(err)
		return
	}
	if !send.Authorize() {
		return
	}
	if !s.conn.Info.FailoverReconnect || !tx.branch.mayHaveSent(send.Message.ID) {
		send.Refuse(tx.sendRefusal())
		return
	}
	if tx.branch.sent == nil && send.Message.Persistent {
		tx.checkResend(send)
		return
	}
	send.CountDuplicate(send.FindDest())
	send.Answer(nil)
}

// AckAfterPrepare implements consumer.Transactions. It ignores a repetition after a failover.
func (s *Set) AckAfterPrepare(id message.TransactionID) error {
	if s.conn.Info.FailoverReconnect {
		return nil
	}
	return xaError(xaProtocol, "Cannot acknowledge in %s now: it is prepared", id)
}

func (tx *Tx) rememberSent() {
	m, n := tx.m, len(tx.sends)
	if tx.spill != nil || n > maxKnownIDs || m.knownIDs+n > maxKnownIDsOverall {
		return
	}
	m.knownIDs += n
	tx.branch.sent = make(map[message.MessageID]bool, n)
	for _, s := range tx.sends {
		tx.branch.sent[s.Message.ID] = true
	}
}

// mayHaveSent reports whether a message is one of the branch's, or their ids are not known.
func (x *branch) mayHaveSent(id message.MessageID) bool { return x.sent == nil || x.sent[id] }

// noteResenders records which clients may resend the branch's messages. They do so until they learn
// the outcome, even if they have closed their producers.
func (x *branch) noteResenders(sends []*ingress.Send) {
	x.resenders = map[message.ConnectionID]bool{}
	for _, s := range sends {
		x.resent = x.resent || s.Conn.Info.FailoverReconnect
		if s.Conn.FailsOver() {
			x.resenders[s.Message.ID.Producer.Connection] = true
		}
	}
}
