package broker

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/broker/inflight"
	"hopwire/internal/broker/queue"
	"hopwire/internal/message"
)

// Limits of transactions.
const (
	// maxTransactions is how many a connection may have open.
	maxTransactions = 4096
	// transactionBytes is how much the sends of one may take when memory or the store is full. The
	// first send of a transaction waits for room; one that holds room already must not wait for
	// more, since others may wait for what it holds. Beyond it, what is stored is written ahead.
	transactionBytes = 8 << 20
)

// transaction is one open transaction, local or an XA branch: sends that wait for the commit, and
// consumers with acknowledgements in it.
type transaction struct {
	b      *Broker
	conn   *Connection // that began it; nil of a branch that is not open any more
	by     *Connection // that asked last for the end of a branch; nil is no client
	id     message.TransactionID
	number uint64 // in the order of their begins
	branch *branch
	sends  []*arrival
	bytes  int64      // of sends
	claim  claim      // of sends, also when they have left memory
	parked []*arrival // sends that wait for space
	taking bool       // keep is at those that waited: nothing goes on before it is through
	acks   []*consumer
	heard  bool // something in it leaves nothing to commit
	begun  begun
	// broken is the first error of a send nobody waited for; the transaction can only roll back.
	broken error
	// then is the commit or prepare, waiting for parked sends, for pieces or for its turn; with an
	// error it is not to be.
	then       func(error)
	committing bool
	overflow   *overflow // what was sent behind sends
}

func notStarted(id message.TransactionID) error {
	if id.XA {
		return xaError(xaUnknown, "Transaction '%s' has not been started.", id)
	}
	return message.Errorf(message.NotFound, "Transaction '%s' has not been started.", id)
}

// transact executes a TransactionInfo.
func (c *Connection) transact(cmd *message.TransactionInfo) {
	if err := c.mustBe(c.id); err != nil {
		c.answer(cmd, err)
		return
	}
	if cmd.ID.XA || cmd.Type == message.Recover {
		c.transactXA(cmd)
		return
	}
	tx := c.transactions[cmd.ID]
	switch cmd.Type {
	case message.Begin:
		err := c.begin(cmd.ID)
		c.begins(cmd)
		c.answer(cmd, err)
		return
	case message.End:
		c.answer(cmd, nil)
		return
	case message.CommitOnePhase, message.CommitTwoPhase, message.Rollback:
		if tx == nil || tx.then != nil {
			c.answer(cmd, notStarted(cmd.ID))
			return
		}
		if cmd.Type == message.Rollback {
			tx.rollback()
			c.answer(cmd, nil)
			return
		}
		c.demandWhole(tx, cmd)
		tx.commit(func(err error) { c.answer(cmd, err) })
		return
	}
	c.answer(cmd, message.Errorf(message.IllegalState,
		"Cannot do transaction step %d with local transaction %s", cmd.Type, cmd.ID))
}

func (c *Connection) begin(id message.TransactionID) error {
	switch {
	case c.transactions[id] != nil:
		return nil
	case id.IsZero():
		return message.Errorf(message.Protocol, "a transaction needs an id")
	case len(c.transactions) >= maxTransactions:
		c.b.counts.Reasons[message.TransactionLimit]++
		return message.Errorf(message.Limit, "connection %s has reached the limit of %d open"+
			" transactions: commit or roll back some", c.id, maxTransactions)
	}
	c.transactions[id] = c.b.newTransaction(c, id)
	return nil
}

func (b *Broker) newTransaction(c *Connection, id message.TransactionID) *transaction {
	b.begun++
	return &transaction{b: b, conn: c, id: id, number: b.begun}
}

// transaction gives a transaction that commands of the connection may name: a local one is its
// own, an XA branch anybody's.
func (c *Connection) transaction(id message.TransactionID) *transaction {
	if id.XA {
		return c.b.xa.branches[id]
	}
	return c.transactions[id]
}

// sendIn takes a send that waits for its transaction's commit.
func (c *Connection) sendIn(a *arrival) {
	tx := c.transaction(a.m.Transaction)
	if tx == nil || tx.then != nil {
		a.refuse(notStarted(a.m.Transaction))
		return
	}
	if !tx.open() {
		c.sendLate(tx, a)
		return
	}
	if most := c.b.opt.MaxUncommitted; most > 0 &&
		len(tx.sends)+len(tx.parked)+int(tx.overflow.len()) >= most {
		if tx.isOf(c) {
			tx.by = c
			tx.rollback()
		}
		c.b.turnDown(c.b.find(firstOf(a.wire)), a, message.TransactionLimit, message.Errorf(
			message.Limit, "Can not send message on transaction with id: '%s', Transaction has"+
				" reached the maximum allowed number of pending send operations before commit of"+
				" '%d'", tx.id, most))
		return
	}
	a.tx, a.part = tx, tx.isOf(c)
	c.b.run(a)
}

// keep is the last step of a send in a transaction until that commits. What else of the transaction
// waits for space need not wait any longer.
func (b *Broker) keep(a *arrival) outcome {
	if a.testCopies() != proceed {
		return finished
	}
	tx := a.tx
	tx.take(a)
	waiting := tx.parked
	tx.parked, tx.taking = nil, true
	for _, p := range waiting {
		if p == a {
			continue
		}
		if p.wait.dest == nil {
			tx.parked = append(tx.parked, p) // it waits for no space
			continue
		}
		reason := p.reason()
		p.wait.dest.unpark(p)
		if p.overdraw(reason) == proceed && p.testCopies() == proceed {
			tx.take(p)
		}
	}
	tx.taking = false
	tx.goOn()
	return finished
}

// take makes a send part of the transaction.
func (tx *transaction) take(a *arrival) {
	a.m.SetOriginalTransaction(a.m.Transaction)
	tx.has(a.conn)
	a.charged = a.b.wireDestination(a.wire)
	a.before = a.b.nextDest
	a.charged.usage.Add(a.m.Size())
	a.b.openBytes += a.m.Size()
	if a.goesAhead(a.charged) {
		tx.takeAhead(a)
	} else {
		tx.sends = append(tx.sends, a)
		tx.bytes += a.m.Size()
		a.b.setClaim(&tx.claim, tx.claim.with(a))
	}
	a.answer(nil)
}

// refused tells that a send is not in the transaction; when nobody waited for its answer, or who
// did is gone, the transaction can only roll back.
func (tx *transaction) refused(a *arrival, err error) {
	tx.without(a, err, a.conn.closed || tx.b.spoils(&a.header))
}

// spoils reports whether the refusal of a send spoils its transaction: nobody heard of it.
func (b *Broker) spoils(h *message.Header) bool {
	return !h.ResponseRequired && !b.opt.CommitWithoutFailed
}

// without goes on without a send that waited, and as one that can only roll back if that spoils it.
func (tx *transaction) without(a *arrival, err error, spoils bool) {
	if spoils && tx.broken == nil && (a.part || tx.isOf(a.conn)) {
		tx.broken = err
	}
	if i := slices.Index(tx.parked, a); i >= 0 {
		tx.parked = slices.Delete(tx.parked, i, i+1)
	}
	tx.goOn()
}

// goOn tries the commit or prepare that waits again, when no send is parked or being written ahead.
func (tx *transaction) goOn() {
	if then := tx.then; then != nil && len(tx.parked) == 0 && !tx.taking && !tx.overflow.writes() {
		tx.then = nil
		then(nil)
	}
}

// wait lets f run when no send waits for space, or is being written ahead, and reports whether that
// is later. With an error, f hears that the transaction ended before.
func (tx *transaction) wait(f func(error)) bool {
	if tx.broken != nil {
		return false
	}
	if tx.writeAhead(); len(tx.parked) == 0 && !tx.overflow.writes() {
		return false
	}
	tx.then = f
	return true
}

// isOf reports whether the connection has a part in the transaction: what is refused to anybody
// else changes nothing of it.
func (tx *transaction) isOf(c *Connection) bool {
	return tx.branch == nil || tx.branch.parties[c] || tx.branch.givers[c.id]
}

// has notes that the connection has something in the transaction.
func (tx *transaction) has(c *Connection) {
	if tx.isOf(c) {
		return
	}
	if tx.branch.givers == nil {
		tx.branch.givers = map[message.ConnectionID]bool{}
	}
	tx.branch.givers[c.id] = true
}

// spoil leaves nothing but a rollback, as a command of the connection is refused that nobody waits
// for: a commit without it would not be what the client commits.
func (tx *transaction) spoil(c *Connection, err error) {
	if tx != nil && tx.broken == nil && tx.isOf(c) {
		tx.broken = err
	}
}

// spoiled is the error of a commit or prepare of a transaction that can only roll back.
func (tx *transaction) spoiled() error {
	if tx.branch != nil {
		return xaError(xaRollback, "COMMIT FAILED: Transaction marked rollback only: %s", tx.broken)
	}
	return message.Errorf(message.RolledBack, "Transaction rolled back: %w", tx.broken)
}

// forget takes the transaction off those that commands find.
func (tx *transaction) forget() {
	if tx.conn != nil {
		delete(tx.conn.transactions, tx.id)
	}
	if tx.branch != nil {
		tx.b.xa.forget(tx)
	}
}

// loses gives up a send of a connection that is gone, whose branch others may end.
func (tx *transaction) loses(a *arrival) {
	tx.without(a, message.Errorf(message.RolledBack, "the connection was lost while message %s was"+
		" blocked by flow control", a.m.ID), true)
}

// rollback forgets the sends; what was acknowledged stays with the client, which redelivers it.
// What consumers had that are closed, or that hear nothing of the rollback, goes back to its queue.
func (tx *transaction) rollback() {
	tx.forget()
	tx.undo()
}

// undo is a rollback of a transaction that commands find still.
func (tx *transaction) undo() {
	for _, s := range tx.acks {
		if s.ended || tx.branch != nil && !tx.isHeardBy(s.conn) {
			s.giveBackOf(tx)
		} else {
			s.window.Rollback(tx.id, letGo)
		}
	}
	for _, a := range tx.parked {
		tx.b.leavePark(a)
		switch {
		case tx.b.stopping(): // the client asks the next broker
			a.answered = true
		case a.header.ResponseRequired:
			a.answer(message.Errorf(message.RolledBack,
				"transaction %s was rolled back while message %s was blocked by flow control",
				tx.id, a.m.ID))
		default: // the rollback tells it
			a.answer(nil)
		}
	}
	tx.release()
	tx.leaveTurns()
	tx.overflow.drop()
	then := tx.then
	tx.sends, tx.acks, tx.parked, tx.then = nil, nil, nil, nil
	if then != nil && !tx.b.stopping() { // else the client asks the next broker
		then(notStarted(tx.id))
	}
	tx.b.relieve()
}

// isHeardBy reports whether the client of a connection knows of the rollback of a branch. The JMS
// client tells it to all connections of its process, over whichever it was asked for.
func (tx *transaction) isHeardBy(c *Connection) bool {
	by := tx.by
	return c == by || by != nil && by == tx.branch.asker && !by.closed &&
		process(c.id) != "" && process(c.id) == process(by.id)
}

// process gives what the connection ids of one JMS client have in common, the port and time of
// "prefix-port-time-factory:number"; of any other id nothing.
func process(id message.ConnectionID) string {
	parts := strings.Split(string(id), "-")
	if len(parts) < 4 {
		return ""
	}
	return strings.Join(parts[len(parts)-3:len(parts)-1], "-")
}

// hold marks a copy as acknowledged in the transaction. Of a topic's message there is none.
func (tx *transaction) hold(e *inflight.Entry[*queue.Entry]) {
	if e.Ref != nil {
		e.Ref.Tx = tx
	}
}

// letGo takes the mark back.
func letGo(e *inflight.Entry[*queue.Entry]) {
	if e.Ref != nil {
		e.Ref.Tx = nil
	}
}

// openTransactions gives the transactions that the connection began, in that order.
func (c *Connection) openTransactions() []*transaction {
	return slices.SortedFunc(maps.Values(c.transactions), func(x, y *transaction) int {
		return cmp.Compare(x.number, y.number)
	})
}
