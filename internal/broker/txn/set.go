package txn

import (
	"cmp"
	"maps"
	"slices"

	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
)

// Set holds the transactions of one connection and executes its transaction commands. It implements
// consumer.Transactions and ingress.Transactions.
type Set struct {
	m             *Manager
	conn          *conn.Conn
	open          map[message.TransactionID]*Tx   // begun by this connection and not prepared
	branches      map[*Tx]bool                    // XA branches that it has begun, joined or prepared
	local         int                             // the local transactions in open
	refused       map[message.TransactionID]error // begins beyond Config.Limits; see limits.go
	commands      commandCount
	consumerCount func(message.SessionID) int
}

// NewSet creates the empty set of a new connection. consumerCount returns how many consumers one of
// its sessions has.
func (m *Manager) NewSet(c *conn.Conn, consumerCount func(message.SessionID) int) *Set {
	return &Set{m: m, conn: c, open: map[message.TransactionID]*Tx{},
		consumerCount: consumerCount}
}

// find returns a local transaction of this connection, or any XA branch that its user may use.
func (s *Set) find(id message.TransactionID) *Tx {
	if !id.XA {
		return s.open[id]
	}
	if tx := s.m.branches[id]; tx != nil && s.mayUse(tx) {
		return tx
	}
	return nil
}

// Find implements consumer.Transactions.
func (s *Set) Find(id message.TransactionID) consumer.Transaction {
	if tx := s.find(id); tx != nil {
		return tx
	}
	return nil
}

// NotStarted implements consumer.Transactions.
func (s *Set) NotStarted(id message.TransactionID) error {
	return cmp.Or(s.refused[id], notStarted(id))
}

func notStarted(id message.TransactionID) error {
	if id.XA {
		return xaError(xaUnknown, "Transaction '%s' has not been started.", id)
	}
	return message.Errorf(message.NotFound, "Transaction '%s' has not been started.", id)
}

// Handle executes a TransactionInfo.
func (s *Set) Handle(cmd *message.TransactionInfo) {
	c := s.conn
	if err := c.CheckOpen(c.ID); err != nil {
		c.Answer(cmd, err)
		return
	}
	if s.answerRefused(cmd) {
		return
	}
	if cmd.ID.XA || cmd.Type == message.Recover {
		s.handleXA(cmd)
		return
	}
	switch tx := s.open[cmd.ID]; cmd.Type {
	case message.Begin:
		err := s.begin(cmd.ID)
		s.noteBegin(cmd)
		c.Answer(cmd, err)
	case message.End:
		c.Answer(cmd, nil)
	case message.CommitOnePhase, message.CommitTwoPhase, message.Rollback:
		switch {
		case tx == nil || tx.pending != nil:
			c.Answer(cmd, notStarted(cmd.ID))
		case cmd.Type == message.Rollback:
			tx.rollback()
			c.Answer(cmd, nil)
		default:
			s.checkComplete(tx, cmd)
			tx.commit(func(err error) { c.Answer(cmd, err) })
		}
	default:
		c.Answer(cmd, message.Errorf(message.IllegalState,
			"Cannot do transaction step %d with local transaction %s", cmd.Type, cmd.ID))
	}
}

func (s *Set) begin(id message.TransactionID) error {
	switch {
	case s.open[id] != nil:
		return nil
	case id.IsZero():
		return message.Errorf(message.Protocol, "a transaction needs an id")
	case len(s.open) >= s.m.PerConnection():
		s.m.rt.Count(message.TransactionLimit)
		return message.Errorf(message.Limit, "connection %s has reached the limit of %d open"+
			" transactions: commit or roll back some", s.conn.ID, s.m.PerConnection())
	}
	if err := s.checkLimits(id); err != nil {
		return err
	}
	s.countLocal(id, 1)
	s.open[id] = s.m.newTx(s, id)
	return nil
}

// Send implements ingress.Transactions.
func (s *Set) Send(send *ingress.Send) {
	id := send.Message.Transaction
	tx := s.find(id)
	if tx == nil || tx.pending != nil {
		send.Refuse(s.NotStarted(id))
		return
	}
	if !tx.IsOpen() {
		s.sendAfterPrepare(tx, send)
		return
	}
	if limit := s.m.cfg.MaxUncommitted; limit > 0 && tx.uncommittedCount() >= limit {
		if tx.hasParticipant(s.conn) {
			tx.endedBy = s.conn
			tx.rollback()
		}
		send.RefuseFor(send.FindDest(), message.TransactionLimit, message.Errorf(message.Limit,
			"Can not send message on transaction with id: '%s', Transaction has reached the maximum"+
				" allowed number of pending send operations before commit of '%d'", tx.id, limit))
		return
	}
	send.FromParticipant = tx.hasParticipant(s.conn)
	send.RunIn(tx)
}

// SendFailed implements ingress.Transactions.
func (s *Set) SendFailed(id message.TransactionID, h *message.Header, err error) {
	if tx := s.find(id); tx != nil && s.m.failsTransaction(h.ResponseRequired) {
		tx.MarkRollbackOnly(s.conn, err)
	}
}

// failsTransaction reports whether a refused send makes its transaction rollback-only. It does if
// no response reports the refusal to the application.
func (m *Manager) failsTransaction(responseRequired bool) bool {
	return !responseRequired && !m.cfg.CommitWithoutFailed
}

// CommandIgnored marks a transaction rollback-only because a command in it has arrived too late in
// a stop. Another connection might still try to commit it.
func (s *Set) CommandIgnored(id message.TransactionID) {
	if tx := s.find(id); tx != nil && tx.IsOpen() {
		tx.MarkRollbackOnly(s.conn, message.Errorf(message.RolledBack, "the broker is stopping"))
	}
}

// Any reports whether the connection takes part in any transaction.
func (s *Set) Any() bool { return len(s.open)+len(s.branches) > 0 }

// HasBegunUpTo reports whether the connection takes part in a transaction that had begun when
// Manager.Begun returned count.
func (s *Set) HasBegunUpTo(count uint64) bool {
	for _, tx := range s.open {
		if tx.number <= count {
			return true
		}
	}
	for tx := range s.branches {
		if tx.number <= count {
			return true
		}
	}
	return false
}

// Begun returns how many transactions have begun on the broker.
func (m *Manager) Begun() uint64 { return m.begun }

// MayFreeSpace reports whether ending one of the connection's transactions could free space.
func (s *Set) MayFreeSpace() bool {
	for _, tx := range s.open {
		if tx.holdsMessages() {
			return true
		}
	}
	for tx := range s.branches {
		if tx.holdsMessages() || tx.IsPrepared() {
			return true
		}
	}
	return false
}

// ClientLeft records that the client has closed the connection in order and will resend nothing.
func (s *Set) ClientLeft() {
	for tx := range s.branches {
		delete(tx.branch.resenders, s.conn.ID)
	}
}

// Close rolls back the connection's open transactions and leaves its XA branches.
func (s *Set) Close() {
	s.rollbackAll()
	delete(s.m.sending, s)
	for tx := range s.branches {
		delete(tx.branch.participants, s.conn)
	}
	s.branches = nil
}

// Finish is called during a stop, when the connection will get no more responses. It abandons
// commits that still wait: if they completed without a response, the client would repeat them.
func (s *Set) Finish() {
	for _, sp := range s.m.large {
		sp.answerEarly()
	}
	for tx := range s.branches {
		if tx.endedBy == s.conn {
			tx.pending = nil
		}
	}
	s.rollbackAll()
}

// AwaitsOutcome reports whether the connection waits for an XA commit that only waits for a read.
// A stop lets that finish.
func (s *Set) AwaitsOutcome() bool {
	deferred := func(d deferredCommand) bool { return d.set == s }
	for tx := range s.branches {
		x := tx.branch
		awaitsRead := x.reading || (x.identifying && x.state == branchCompleting)
		if awaitsRead && (tx.endedBy == s.conn || slices.ContainsFunc(x.deferred, deferred)) {
			return true
		}
	}
	return false
}

func (s *Set) rollbackAll() {
	for _, tx := range slices.SortedFunc(maps.Values(s.open), byAge) {
		tx.endedBy = s.conn
		tx.rollback()
	}
}

func byAge(x, y *Tx) int { return cmp.Compare(x.number, y.number) }
