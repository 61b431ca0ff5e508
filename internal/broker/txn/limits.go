package txn

import "hopwire/internal/domain/message"

// Limits are the configured limits of open transactions. nil is no limit, and 0 allows none.
type Limits struct {
	Open  *int // maxOpenTransactions: local transactions and XA branches, also prepared ones
	Local *int // maxOpenLocalTransactionsPerConnection
}

// Limits returns the configured limits.
func (m *Manager) Limits() Limits { return m.cfg.Limits }

// Open returns the number of transactions that count against Limits.Open.
func (m *Manager) Open() int { return m.local + len(m.branches) }

// PerConnection returns how many transactions of both kinds a connection may have open.
func (m *Manager) PerConnection() int {
	if local := m.cfg.Limits.Local; local != nil {
		return max(*local, MaxPerConnection)
	}
	return MaxPerConnection
}

func (s *Set) countLocal(id message.TransactionID, n int) {
	if !id.XA {
		s.local += n
		s.m.local += n
	}
}

// checkLimits returns an error, with ActiveMQ's text, if a new transaction would exceed the Limits.
// The Java client does not wait for the answer to a begin, so the error is kept for the later
// commands of that transaction.
func (s *Set) checkLimits(id message.TransactionID) (err error) {
	switch l := s.m.cfg.Limits; {
	case l.Local != nil && !id.XA && s.local >= *l.Local:
		err = message.Errorf(message.Limit,
			"The connection has reached the maximum number of open local transactions (%d).", *l.Local)
	case l.Open != nil && s.m.Open() >= *l.Open:
		err = message.Errorf(message.Limit,
			"The broker has reached the maximum number of open transactions (%d).", *l.Open)
	default:
		return nil
	}
	s.m.rt.Count(message.TransactionLimit)
	if id.XA {
		err = xaError(xaOther, "%s", err)
	}
	err = message.WithReason(message.TransactionLimit, err)
	// A transaction that is forgotten here still fails, as one that has not been started.
	if s.refused == nil || len(s.refused) >= MaxPerConnection {
		s.refused = map[message.TransactionID]error{}
	}
	s.refused[id] = err
	return err
}

// answerRefused answers a command for a transaction that checkLimits has refused, and reports
// whether it has. Such a transaction cannot commit, and its rollback succeeds.
func (s *Set) answerRefused(cmd *message.TransactionInfo) bool {
	err := s.refused[cmd.ID]
	if err == nil {
		return false
	}
	switch commit, rollback := outcomeOf(cmd); {
	case rollback:
		delete(s.refused, cmd.ID)
		err = nil
	case commit:
		delete(s.refused, cmd.ID)
	case cmd.Type == message.End:
		return false
	}
	// A second begin fails too. It resumes an XA branch, which would commit without its first part.
	s.conn.Answer(cmd, err)
	return true
}
