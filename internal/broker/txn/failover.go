package txn

import (
	"hopwire/internal/domain/message"
)

// After a failover the client begins its open transactions again and resends their messages, but
// their acknowledgements are lost. A transaction that only consumed would commit as an empty one,
// and the application would believe that it had consumed its messages. The replayed commands keep
// their original ids, so ids that are missing between BEGIN and COMMIT reveal the loss.

// txStart identifies the BEGIN command of a transaction. The number of later commands with higher
// ids is commandCount.newer - newerBefore + outOfOrder.
type txStart struct {
	id          int32
	newerBefore int32
	outOfOrder  int32
}

// commandCount counts a connection's commands for all its open transactions at once.
type commandCount struct {
	newer     int32 // commands with an id above every open transaction's BEGIN
	low, high int32 // bounds of the BEGIN ids of the open transactions
}

// CountsCommands reports whether CountCommand has any effect now.
func (s *Set) CountsCommands() bool {
	return len(s.open) > 0 && s.conn.Opened && s.conn.Info.FailoverReconnect
}

// CountCommand must be called for every command of the connection.
func (s *Set) CountCommand(cmd message.Command) {
	if !s.CountsCommands() {
		return
	}
	switch id := cmd.Head().CommandID; {
	case id > s.commands.high:
		s.commands.newer++
	case id > s.commands.low:
		for _, tx := range s.open {
			if id > tx.start.id {
				tx.start.outOfOrder++
			}
		}
	}
}

func (s *Set) noteBegin(cmd *message.TransactionInfo) {
	tx := s.open[cmd.ID]
	if tx == nil || tx.start.id != 0 {
		return
	}
	id, c := cmd.CommandID, &s.commands
	tx.start.id, tx.start.newerBefore = id, c.newer
	if len(s.open) == 1 {
		c.low, c.high = id, id
		return
	}
	c.low, c.high = min(c.low, id), max(c.high, id)
}

// commandsSince returns how many commands have arrived with ids above a transaction's BEGIN.
func (s *Set) commandsSince(tx *Tx) int32 {
	return s.commands.newer - tx.start.newerBefore + tx.start.outOfOrder
}

// checkComplete marks an empty transaction rollback-only if commands of it were lost. cmd is its
// commit or prepare.
func (s *Set) checkComplete(tx *Tx, cmd *message.TransactionInfo) {
	if s.conn.Info.FailoverReconnect && tx.owner == s && tx.start.id > 0 && tx.failure == nil &&
		!tx.topicAcks && len(tx.sends)+len(tx.waiting)+len(tx.consumers) == 0 &&
		cmd.CommandID-tx.start.id > s.commandsSince(tx) {
		tx.failure = message.Errorf(message.RolledBack, "its acknowledgements were lost in a failover")
	}
}
