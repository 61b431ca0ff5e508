package txn

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// Force commits or rolls back a prepared branch without its transaction manager. xid is
// Status.ID, and by names the operator.
func (m *Manager) Force(xid string, commit bool, by string, done func(error)) {
	i := slices.IndexFunc(m.prepared, func(tx *Tx) bool { return tx.id.String() == xid })
	switch {
	case i < 0:
		done(message.Errorf(message.NotFound, "there is no prepared transaction %s", xid))
	case m.prepared[i].branch.state == branchCompleting:
		done(message.Errorf(message.IllegalState, "%s is already being committed or rolled back", xid))
	default:
		m.prepared[i].force(commit, by, done)
	}
}

func (tx *Tx) force(commit bool, by string, done func(error)) {
	outcome := "rolled back"
	if commit {
		outcome = "committed"
	}
	forced := event.Event{Kind: event.XAForced, Count: 1, By: by, Text: tx.id.String() + " was " +
		outcome + " without its transaction manager; it " + tx.summary()}
	tx.endedBy = nil
	tx.complete(commit, func(err error) {
		if err == nil || tx.branch.partial != nil {
			tx.m.rt.Emit(forced)
		}
		done(err)
	})
}

// forceRecovered applies Config.Recovered.
func (m *Manager) forceRecovered() {
	for _, tx := range slices.Clone(m.prepared) {
		if tx.branch.state == branchPrepared {
			tx.force(m.cfg.Recovered == CommitRecovered, "", func(error) {})
		}
	}
}

func (tx *Tx) summary() string {
	lost := ""
	if tx.branch.lost > 0 {
		lost = fmt.Sprintf(", and can only be rolled back, because %d of its sent messages are lost",
			tx.branch.lost)
	}
	return fmt.Sprintf("holds %d sent and %d acknowledged messages%s",
		tx.sendsLeft(), tx.branch.acked, lost)
}

// Age returns how long ago a branch was prepared.
func (tx *Tx) Age() time.Duration {
	return time.Duration(max(0, tx.m.rt.Wall()-tx.branch.preparedAt)) * time.Millisecond
}

// Status is a snapshot of one prepared XA branch.
type Status struct {
	ID    string
	Since time.Duration // since it was prepared
	Sends int64         // messages that its commit would deliver
	Lost  int64         // messages that the store has lost; if any, it can only be rolled back
	Acks  int           // messages that it has acknowledged, which nobody can receive meanwhile
	// Destinations names the first few that it has used, separated by commas. After a restart only
	// those of its acknowledgements are known.
	Destinations string
}

// Prepared returns the prepared branches, oldest first.
func (m *Manager) Prepared() (out []Status) {
	for _, tx := range m.prepared {
		out = append(out, Status{ID: tx.id.String(), Since: tx.Age(), Sends: tx.sendsLeft(),
			Lost: tx.branch.lost, Acks: tx.branch.acked, Destinations: tx.destinations()})
	}
	return out
}

// maxNames limits the destinations that a Status names.
const maxNames = 5

func addName(names []message.Destination, name message.Destination) []message.Destination {
	if len(names) >= maxNames || slices.Contains(names, name) {
		return names
	}
	return append(names, name)
}

func (tx *Tx) destinations() string {
	names := slices.Clone(tx.branch.sentTo)
	for _, c := range tx.consumers {
		names = addName(names, c.Info().Destination)
	}
	for _, ref := range tx.branch.withheld[:min(len(tx.branch.withheld), maxNames)] {
		if d := tx.m.dests.ByID(ref.Dest); d != nil {
			names = addName(names, d.Name)
		}
	}
	texts := make([]string, len(names))
	for i, name := range names {
		texts[i] = name.String()
	}
	return strings.Join(texts, ", ")
}

// PreparedSendersTo counts the prepared branches that are known to have sent to a destination, and
// returns the age of the oldest.
func (m *Manager) PreparedSendersTo(name message.Destination) (branches int, oldest time.Duration) {
	for _, tx := range m.branches {
		if tx.IsPrepared() && slices.Contains(tx.branch.sentTo, name) {
			branches++
			oldest = max(oldest, tx.Age())
		}
	}
	return branches, oldest
}

// Withheld is a stored message that a branch of the previous run has acknowledged.
type Withheld struct {
	Tx  *Tx
	Seq store.Seq
}

// WithheldOf returns the withheld messages of a queue.
func (m *Manager) WithheldOf(d *dest.Destination) (list []Withheld) {
	for _, tx := range m.prepared {
		for _, ref := range tx.branch.withheld {
			if ref.Dest == d.ID {
				list = append(list, Withheld{tx, ref.Seq})
			}
		}
	}
	return list
}

// Holding implements dest.Transactions. Branches that are still preparing count too.
func (m *Manager) Holding(d *dest.Destination) (first message.TransactionID, n int64) {
	if d.Queue == nil || len(m.prepared)+len(m.preparing) == 0 {
		return first, 0
	}
	var oldest *Tx
	if withheld := m.WithheldOf(d); len(withheld) > 0 {
		oldest, n = withheld[0].Tx, int64(len(withheld))
	}
	d.Queue.EachHeld(func(e *queue.Entry) {
		if tx, ok := e.Tx.(*Tx); ok && !tx.IsOpen() {
			n++
			if oldest == nil || tx.number < oldest.number {
				oldest = tx
			}
		}
	})
	if oldest != nil {
		first = oldest.id
	}
	return first, n
}
