package sim

import (
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/domain/message"
)

// txManager is the XA transaction manager of all clients. It logs its decisions, and completes the
// branches that a crashed client or broker left behind.
type txManager struct {
	w       *World
	decided map[message.TransactionID]*decision
	// busy maps each branch that is being worked on to the client that does so.
	busy            map[message.TransactionID]*Client
	recoveryClients map[*Node]*Client
}

// decision is a prepared branch that must be committed.
type decision struct {
	tx   *Transaction
	node *Node
}

// recoveryInterval is how often the manager asks the brokers for their prepared branches.
const recoveryInterval = 700 * time.Millisecond

// EnableXA makes all client transactions XA branches.
func (w *World) EnableXA() {
	w.txManager = &txManager{w: w, decided: map[message.TransactionID]*decision{},
		busy: map[message.TransactionID]*Client{}, recoveryClients: map[*Node]*Client{}}
	w.After(recoveryInterval, w.txManager.recoverAll)
}

// commit prepares a client's branch and then commits it.
func (m *txManager) commit(c *Client, tx *Transaction, answer func(error)) {
	node := c.node
	c.send(&message.TransactionInfo{Connection: c.id, ID: tx.id, Type: message.End})
	c.request(&message.TransactionInfo{Connection: c.id, ID: tx.id, Type: message.Prepare},
		func(err error) {
			if err != nil {
				m.w.trace("%s: %s is refused: %v", c.name, tx.id, err)
				delete(m.busy, tx.id)
				tx.markRolledBack()
				answer(err)
				return
			}
			m.w.trace("%s: %s is prepared", c.name, tx.id)
			m.decided[tx.id] = &decision{tx, node}
			m.finish(c, tx, answer)
		})
}

// finish commits a decided branch. If the broker does not know the branch, an earlier commit
// succeeded.
func (m *txManager) finish(c *Client, tx *Transaction, answer func(error)) {
	m.busy[tx.id] = c
	c.request(&message.TransactionInfo{Connection: c.id, ID: tx.id, Type: message.CommitTwoPhase},
		func(err error) {
			delete(m.busy, tx.id)
			if err != nil && !strings.HasSuffix(err.Error(), "xaErrorCode:-4") {
				m.w.note("%s: the commit of prepared %s is answered with %v", c.name, tx.id, err)
				return
			}
			m.w.trace("%s: %s is committed", c.name, tx.id)
			delete(m.decided, tx.id)
			m.w.ledger.committed(tx)
			answer(nil)
		})
}

// onDisconnect releases the branches of a client that has lost its connection.
func (m *txManager) onDisconnect(c *Client) {
	maps.DeleteFunc(m.busy, func(_ message.TransactionID, o *Client) bool { return o == c })
}

// recoverAll asks all brokers for their prepared branches and completes those that nobody is
// working on. Decided branches are committed and all others rolled back.
func (m *txManager) recoverAll() {
	maps.DeleteFunc(m.decided, func(_ message.TransactionID, d *decision) bool {
		return d.node.IsGone() // the branch is lost with its disk
	})
	for _, n := range m.w.nodes {
		c := m.recoveryClients[n]
		if c == nil {
			c = m.w.Client("TM" + n.cfg.Name)
			m.recoveryClients[n] = c
		}
		if c.node == nil && !c.Connect(n) {
			continue
		}
		c.request(&message.TransactionInfo{Connection: c.id, Type: message.Recover},
			func(error) { m.recovered(c, c.prepared) })
	}
	m.w.After(recoveryInterval, m.recoverAll)
}

func (m *txManager) recovered(c *Client, ids []message.TransactionID) {
	for _, id := range ids {
		if m.busy[id] == nil && m.decided[id] == nil {
			m.busy[id] = c
			c.request(&message.TransactionInfo{Connection: c.id, ID: id, Type: message.Rollback},
				func(error) { delete(m.busy, id) })
		}
	}
	for _, id := range slices.SortedFunc(maps.Keys(m.decided), compareXids) {
		if d := m.decided[id]; d.node == c.node && m.busy[id] == nil {
			m.finish(c, d.tx, func(error) {})
		}
	}
}

func compareXids(a, b message.TransactionID) int { return strings.Compare(a.Global, b.Global) }
