package txn

import (
	"hopwire/internal/domain/message"
)

// After a failover the client begins its open transactions again and resends their messages, but
// their acknowledgements are lost. A transaction that only consumed would commit as an empty one,
// and one that also sent would commit only its sends. The application would believe that it had
// consumed its messages. The replayed commands keep their original ids, so ids that are missing
// between BEGIN and COMMIT reveal the loss.

// txStart identifies the BEGIN command of a transaction. The number of later commands with higher
// ids is commandCount.newer - newerBefore + outOfOrder.
type txStart struct {
	id          int32
	newerBefore int32
	outOfOrder  int32

	// mayBeReplayed is false if the transaction surely began on this connection. Ids can be missing
	// then too, because a client's threads overtake each other.
	mayBeReplayed bool
	lastProducer  message.ProducerID // of its last send, if mayBeReplayed
	lastConsumer  message.ConsumerID // of its last acknowledgement
	// harmless counts the missing ids that were not its acknowledgements. The JMS client sends those
	// directly before the commit, and so after the last send.
	harmless int32
}

// commandCount counts a connection's commands for all its open transactions at once.
type commandCount struct {
	newer      int32 // commands with an id above every open transaction's BEGIN
	low, high  int32 // bounds of the BEGIN ids of the open transactions
	pastReplay bool  // a command has arrived that a client never replays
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
	s.followReplay(cmd)
}

// followReplay notes the end of a client's replay, and the missing ids that are harmless.
func (s *Set) followReplay(cmd message.Command) {
	switch cmd := cmd.(type) {
	case *message.MessageAck:
		s.commands.pastReplay = true
		if tx := s.open[cmd.Transaction]; tx != nil {
			tx.start.lastConsumer = cmd.Consumer
		}
	case *message.TransactionInfo:
		if cmd.Type == message.CommitOnePhase {
			s.commands.pastReplay = true
		}
	case *message.Message:
		if tx := s.open[cmd.Transaction]; tx != nil && tx.start.mayBeReplayed {
			tx.start.lastProducer = cmd.Producer
			tx.start.harmless = s.missingIDs(tx, cmd.CommandID)
		}
	case *message.RemoveInfo:
		// A producer that was closed in a transaction is closed again in the replay, without an id.
		producer, isProducer := cmd.Object.(message.ProducerID)
		if !isProducer || cmd.CommandID != 0 || s.commands.pastReplay {
			return
		}
		for _, tx := range s.open {
			if tx.start.lastProducer == producer {
				tx.start.harmless++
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
	tx.start.mayBeReplayed = !c.pastReplay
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

// missingIDs returns how many ids between a transaction's BEGIN and the latest command are unused.
func (s *Set) missingIDs(tx *Tx, latest int32) int32 {
	return latest - tx.start.id - s.commandsSince(tx)
}

// checkComplete marks a transaction rollback-only if it may have lost acknowledgements. cmd is its
// commit or prepare.
func (s *Set) checkComplete(tx *Tx, cmd *message.TransactionInfo) {
	isCounted := s.conn.Info.FailoverReconnect && tx.owner == s && tx.start.id > 0
	if !isCounted || tx.failure != nil || s.missingIDs(tx, cmd.CommandID) <= tx.start.harmless {
		return
	}
	if s.mayLackAcks(tx) {
		tx.failure = message.Errorf(message.RolledBack, "its acknowledgements were lost in a failover")
	}
}

// mayLackAcks reports whether the ids that are missing in a transaction may be those of its
// acknowledgements. They may also be those of other sessions' commands.
func (s *Set) mayLackAcks(tx *Tx) bool {
	switch {
	case tx.hasAcks():
		// Each consumer acknowledges with one command, so a session's only consumer has lost nothing.
		return tx.start.mayBeReplayed && s.consumerCount(tx.start.lastConsumer.SessionID()) > 1
	case len(tx.sends)+len(tx.waiting) == 0:
		return true
	}
	// A session without a consumer has acknowledged nothing, so its sends survive the failover.
	return tx.start.mayBeReplayed && s.consumerCount(tx.start.lastProducer.SessionID()) > 0
}
