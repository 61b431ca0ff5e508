package txn

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/conn"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/lists"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// workPrefix and a prepared branch's store id are the key of the record that holds its work.
const workPrefix = "xa/"

// maxWorkNames limits each list of a work.
const maxWorkNames = 64

// work says which users have taken part in an XA branch under authorization, and which destinations
// they have used. Transaction managers may recover under another login, so a prepared branch is
// also open to a user who could have done the same work. It is stored as JSON.
type work struct {
	Users []string              `json:"users"` // the first has begun the branch
	Sends []message.Destination `json:"sends"`
	Acks  []message.Destination `json:"acks"`
	// TooMany means that Sends or Acks is incomplete. Only Users may then use the branch.
	TooMany bool `json:"tooMany"`
}

// work returns nil for a local transaction, and for a branch that anybody may use.
func (tx *Tx) work() *work {
	if tx.branch == nil {
		return nil
	}
	return tx.branch.work
}

// noteUser records that a connection's user takes part in an open branch.
func (tx *Tx) noteUser(c *conn.Conn) {
	if tx.branch == nil || !tx.IsOpen() || (c.Permissions == nil && !tx.m.cfg.ScopeByUser) {
		return
	}
	if tx.branch.work == nil {
		tx.branch.work = &work{}
	}
	if w := tx.branch.work; len(w.Users) < maxWorkNames {
		w.Users = lists.AppendOnce(w.Users, c.Principal.User)
	}
}

func (w *work) add(list *[]message.Destination, name message.Destination) {
	for _, d := range name.Split() {
		switch {
		case slices.Contains(*list, d):
		case len(*list) == maxWorkNames:
			w.TooMany = true
		default:
			*list = append(*list, d)
		}
	}
}

// mayUse reports whether the connection's user may see, join and complete a branch.
func (s *Set) mayUse(tx *Tx) bool { return !s.isOutOfScope(tx) && tx.isOpenTo(s.conn.Permissions) }

// isOutOfScope reports whether ScopeByUser hides a branch from the connection's user.
func (s *Set) isOutOfScope(tx *Tx) bool {
	w := tx.work()
	return s.m.cfg.ScopeByUser && w != nil && len(w.Users) > 0 && w.Users[0] != s.conn.Principal.User
}

// isOpenTo reports whether a user may see, join and complete a transaction. An open branch is
// listed nowhere, and its transaction manager may join connections of several users into it.
func (tx *Tx) isOpenTo(r *access.Permissions) bool {
	w := tx.work()
	return w == nil || r == nil || tx.IsOpen() || slices.ContainsFunc(w.Users, r.IsUser) ||
		!w.TooMany && hasOnAll(r, access.Write, w.Sends) && hasOnAll(r, access.Read, w.Acks)
}

// hasOnAll reports whether a user has perm, or admin, on all that some names and patterns match.
func hasOnAll(r *access.Permissions, perm access.Permission, names []message.Destination) bool {
	for _, name := range names {
		for _, d := range policy.Probes(name) {
			if !r.Has(perm, d) && !r.Has(access.Admin, d) {
				return false
			}
		}
	}
	return true
}

// checkPermissions fails if the connection's user may not use a branch, which may be nil.
func (s *Set) checkPermissions(tx *Tx) error {
	if tx == nil || s.mayUse(tx) {
		return nil
	}
	w := tx.work()
	if s.isOutOfScope(tx) {
		user := "user " + access.ShownName(s.conn.Principal.User)
		s.m.rt.Report(event.Event{Kind: event.AccessDenied, Reason: message.AccessDenied, Count: 1,
			Of: user + " XA", Text: user + " may not use transaction " + tx.id.String() +
				": scopeXaTransactionsByUser keeps it to user " + access.ShownName(w.Users[0])})
		// As in ActiveMQ, the error does not reveal that the branch exists.
		return message.WithReason(message.AccessDenied, notStarted(tx.id))
	}
	first := slices.Concat(w.Sends, w.Acks)[0] // without any, the work would allow everybody
	return s.conn.Permissions.DenyStored("use transaction "+tx.id.String(), first,
		"it is the work of user "+strings.Join(w.Users, ", ")+"; another needs its permissions, or admin")
}

func workKey(id store.DestID) string { return workPrefix + strconv.FormatUint(uint64(id), 10) }

// storeWork adds a branch's work to the write group of its prepare.
func (tx *Tx) storeWork() {
	if w := tx.work(); w != nil {
		text, _ := json.Marshal(w) // strings and numbers cannot fail
		tx.m.journal.PutRecord(workKey(tx.branch.storeID), text, nil)
	}
}

// dropWork deletes the record of a branch that has ended. RestoreWork does so after a crash.
func (tx *Tx) dropWork() {
	if tx.work() != nil && tx.branch.storeID != 0 {
		tx.m.journal.DeleteRecord(workKey(tx.branch.storeID))
	}
}

// RestoreWork gives the restored branches their work. One without a readable record is open to all.
func (m *Manager) RestoreWork(records []store.Record) {
	byKey := map[string]*branch{}
	for _, tx := range m.prepared {
		byKey[workKey(tx.branch.storeID)] = tx.branch
	}
	for _, r := range records {
		if !strings.HasPrefix(r.Key, workPrefix) {
			continue
		}
		if x, w := byKey[r.Key], new(work); x != nil && json.Unmarshal(r.Value, w) == nil {
			x.work = w
		} else {
			m.journal.DeleteRecord(r.Key)
		}
	}
}
