package sim

import (
	"fmt"

	"hopwire/internal/domain/message"
)

// Outcome is what an application knows of the end of its transaction.
type Outcome string

// The outcomes.
const (
	Uncommitted Outcome = "it was never committed"
	Unanswered  Outcome = "its commit got no answer"
	Committed   Outcome = "its commit was confirmed"
	RolledBack  Outcome = "it was rolled back" // by the application, or by a refusal of its commit
)

// Transaction records a local transaction or an XA branch.
type Transaction struct {
	Sends   []*History
	Acks    []*Delivery
	Outcome Outcome

	id      message.TransactionID
	beginID int32 // the command id of its BEGIN
}

func (tx *Transaction) String() string { return tx.id.String() }

// markRolledBack records that no message of the transaction may be delivered.
func (tx *Transaction) markRolledBack() {
	tx.Outcome = RolledBack
	for _, h := range tx.Sends {
		h.RolledBack = true
	}
}

// committed records that a broker has confirmed a commit.
func (l *Ledger) committed(tx *Transaction) {
	tx.Outcome = Committed
	for _, h := range tx.Sends {
		l.confirmed(h)
	}
	for _, d := range tx.Acks {
		l.final(d)
	}
}

// Begin opens a transaction for the following sends and acknowledgements.
func (c *Client) Begin() { c.begin(c.w.txManager != nil) }

// BeginBranch is Begin for an XA branch that no transaction manager will complete.
func (c *Client) BeginBranch() { c.begin(true) }

// Prepare prepares such a branch, which stays so until Rollback.
func (c *Client) Prepare() {
	if c.node != nil && c.tx != nil {
		c.send(&message.TransactionInfo{Connection: c.id, ID: c.tx.id, Type: message.End})
		c.send(&message.TransactionInfo{Connection: c.id, ID: c.tx.id, Type: message.Prepare})
	}
}

func (c *Client) begin(isXA bool) {
	if c.node == nil || c.tx != nil {
		return
	}
	c.numbers++
	tx := &Transaction{Outcome: Uncommitted,
		id: message.TransactionID{Connection: c.id, Value: c.numbers}}
	if isXA {
		tx.id = message.TransactionID{XA: true, FormatID: 1,
			Global: fmt.Sprintf("%s/%d/%d", c.id, c.commands, c.numbers)}
	}
	if m := c.w.txManager; m != nil {
		m.busy[tx.id] = c
	}
	c.tx = tx
	c.w.ledger.Transactions = append(c.w.ledger.Transactions, tx)
	tx.beginID = c.send(&message.TransactionInfo{Connection: c.id, ID: tx.id, Type: message.Begin})
}

// Commit commits the transaction and calls answer with the result.
func (c *Client) Commit(answer func(error)) {
	tx := c.tx
	if c.node == nil || tx == nil {
		answer(errNotConnected)
		return
	}
	c.tx = nil
	if m := c.w.txManager; m != nil {
		m.commit(c, tx, answer)
		return
	}
	tx.Outcome = Unanswered
	id := c.request(&message.TransactionInfo{Connection: c.id, ID: tx.id,
		Type: message.CommitOnePhase}, func(err error) {
		if err == nil {
			c.w.ledger.committed(tx)
		} else {
			c.w.trace("%s: %s is refused: %v", c.name, tx, err)
			tx.markRolledBack()
		}
		answer(err)
	})
	c.end.onExecuted[id] = func(p *process) {
		for _, d := range tx.Acks {
			if len(tx.Sends) == 0 {
				c.w.ledger.acked(d, p)
			} else {
				d.Handled = true // the commit may wait for its sends, so the next batch proves nothing
			}
		}
	}
}

// Rollback rolls the transaction back. The application keeps the messages that it had acknowledged
// in it.
func (c *Client) Rollback() {
	tx := c.tx
	if c.node == nil || tx == nil {
		return
	}
	c.tx = nil
	tx.markRolledBack()
	if m := c.w.txManager; m != nil {
		delete(m.busy, tx.id)
	}
	c.send(&message.TransactionInfo{Connection: c.id, ID: tx.id, Type: message.Rollback})
}

// replay restores an open transaction after Reconnect, as ActiveMQ's ConnectionStateTracker does:
// its BEGIN and its sends, under their first command ids, and none of its acknowledgements.
func (c *Client) replay(tx *Transaction) {
	c.tx = tx
	if m := c.w.txManager; m != nil {
		m.busy[tx.id] = c
	}
	c.end.sendOwned(&message.TransactionInfo{CommandID: tx.beginID,
		Connection: c.id, ID: tx.id, Type: message.Begin})
	for _, h := range tx.Sends {
		h.At = c.node
		h.Visited = []*Node{c.node}
		c.end.send(h.Message)
	}
}
