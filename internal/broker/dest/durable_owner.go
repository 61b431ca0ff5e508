package dest

import (
	"bytes"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// On a broker with an authorizer, a durable subscription has an access.Owner: the user of its
// latest consumer or bridge. A client id proves nothing, so another user may resume or delete the
// subscription only with the permission to read all that it keeps.
//
// A subscription from an import or an older version has no owner. It keeps everything, and any user
// that may subscribe to its destination may resume it. A shared subscription has no owner either:
// it keeps what any of its members may read.

// ownerPrefix and the subscription's id are the key of the record that holds its owner.
const ownerPrefix = "owner/"

func (s *Durable) ownerKey() string {
	return ownerPrefix + strconv.FormatUint(uint64(s.Dest.ID), 10)
}

// RestoreOwners gives the durable subscriptions the owners that are among a store's records.
// Without an authorizer it deletes those, because any user may then take a subscription over.
func (r *Registry) RestoreOwners(records []store.Record, control *access.Control) {
	r.durables.owned = control.Enabled()
	for _, rec := range records {
		number, ok := strings.CutPrefix(rec.Key, ownerPrefix)
		if !ok {
			continue
		}
		id, _ := strconv.ParseUint(number, 10, 64) // 0 is no destination's id
		d := r.ByID(store.DestID(id))
		if d == nil || d.Durable == nil || !r.durables.owned {
			r.journal.DeleteRecord(rec.Key)
			continue
		}
		owner, err := control.DecodeOwner(rec.Value)
		if err != nil {
			r.journal.DeleteRecord(rec.Key)
			r.rt.Emit(event.Event{Kind: event.StoreProblem, Reason: message.Unreadable, Dest: d.Name,
				Text: "the record of the user of durable subscription " + d.Durable.String() +
					" is damaged; the subscription keeps every message until it is resumed"})
		}
		d.Durable.owner = owner
	}
}

// SetPermissions makes a user the owner. MayResume must have allowed that.
func (s *Durable) SetPermissions(r *access.Permissions) {
	if s.Dest.r.durables.owned && !s.IsShared() {
		owner := r.NewOwner(s.Dest.Name)
		owner.Provisional = !s.hasOwner() && !s.mayReadPending(r)
		s.setOwner(owner)
	}
	s.updateScope()
}

// Owner returns the user of the subscription's latest consumer, or nil.
func (s *Durable) Owner() *access.Owner { return s.owner }

// ContinueOwner gives a new subscription the owner of the one that it continues, or none.
func (s *Durable) ContinueOwner(owner *access.Owner) {
	if s.Dest.r.durables.owned {
		s.setOwner(owner)
		s.updateScope()
	}
}

// confirmOwner ends the provisional state of an owner who may read all that is left.
func (s *Durable) confirmOwner() {
	if o := s.owner; o != nil && o.Provisional && s.mayReadPending(o.Permissions()) {
		confirmed := *o
		confirmed.Provisional = false
		s.setOwner(&confirmed)
	}
}

// setOwner replaces and stores the owner, which may be nil.
func (s *Durable) setOwner(owner *access.Owner) {
	r, old := s.Dest.r, s.owner
	s.owner = owner
	switch {
	case !r.rt.Persistent || owner == old:
	case owner == nil:
		r.journal.DeleteRecord(s.ownerKey())
	case old == nil || !bytes.Equal(old.Encode(), owner.Encode()):
		r.journal.PutRecord(s.ownerKey(), owner.Encode(), nil)
	}
}

// OwnerName returns the name of the subscription's user, or "" if it has none.
func (s *Durable) OwnerName() string {
	if s.hasOwner() {
		return s.owner.User
	}
	return ""
}

func (s *Durable) hasOwner() bool { return s.owner != nil && !s.owner.Provisional }

// keeps reports whether permissions let the subscription keep the messages of one of its topics.
func (s *Durable) keeps(topic message.Destination) bool {
	if s.owner != nil {
		return s.owner.Keeps(topic)
	}
	return !s.Dest.r.durables.owned || !s.IsShared() || s.MembersMayRead(topic) ||
		s.Dest.r.hooks.Sharing.WantedElsewhere(s, topic)
}

// HasNoReader reports whether no member of a shared subscription may read a topic any more. The
// last member that could has left, or has lost the permission.
func (s *Durable) HasNoReader(topic message.Destination) bool {
	return s.IsShared() && !s.keeps(topic)
}

// kept returns the names and patterns of the topics that the subscription keeps.
func (s *Durable) kept() (names []string) {
	if s.hasOwner() {
		return s.owner.Kept(s.Dest.Name)
	}
	for _, m := range s.members {
		names = append(names, m.Name)
	}
	return names
}

// mayReadPending reports whether a user may read all messages that the subscription has now. It
// reads none from the store, so it may say no although the user may.
func (s *Durable) mayReadPending(r *access.Permissions) bool {
	q := s.Dest.Queue
	unreadable := func(h *Binding) bool { return !r.Has(access.Read, h.Topic.Name) }
	if s.Size() == 0 || !slices.ContainsFunc(s.bindings, unreadable) {
		return true
	}
	may := q.PagedOut()+q.Withheld() == 0
	check := func(e *queue.Entry) bool {
		may = may && r.Has(access.Read, e.Message.Destination)
		return may
	}
	q.EachPending(check)
	q.EachHeld(func(e *queue.Entry) { check(e) })
	return may
}

// MayResume reports whether a user may consume from the subscription, and so become its owner.
func (s *Durable) MayResume(r *access.Permissions) bool {
	switch {
	case r == nil || s.owner != nil && r.IsUser(s.owner.User):
		return true
	case s.hasOwner():
		return r.HasAll(access.Read, s.kept())
	}
	return !slices.ContainsFunc(s.members, func(m message.Destination) bool {
		return !r.Has(access.Read, m)
	})
}

// MayDelete reports whether a user may delete or replace the subscription.
func (s *Durable) MayDelete(r *access.Permissions) bool {
	if s.IsShared() {
		return r.HasAll(access.Read, s.kept())
	}
	return s.MayResume(r) && (s.hasOwner() || s.mayReadPending(r))
}

// CheckResume returns an error of kind Denied unless a client may consume from the subscription.
// That of a bridge is only for an operator, who has the admin permission too.
func (s *Durable) CheckResume(r *access.Permissions) error {
	switch {
	case r == nil:
	case !s.Key.IsProxy():
		if !s.MayResume(r) {
			return s.deny(r, "resume", s.whyNotReadable())
		}
	case !r.HasAll(access.Read, s.kept()) || !r.HasAll(access.Admin, s.kept()):
		return s.deny(r, "resume", "it is a bridge's, so a client needs the read and admin permissions"+
			" on all that it keeps")
	}
	return nil
}

// CheckDelete returns an error of kind Denied unless a client may delete or replace the
// subscription.
func (s *Durable) CheckDelete(r *access.Permissions) error {
	switch {
	case r == nil:
	case s.Key.IsProxy():
		return s.deny(r, "delete", "it is a bridge's; delete it with hopwire remove-durable")
	case !s.MayDelete(r):
		return s.deny(r, "delete", s.whyNotReadable())
	}
	return nil
}

// CheckBridge returns an error of kind Denied unless a bridge may consume from the subscription.
func (s *Durable) CheckBridge(r *access.Permissions) error {
	if s.MayResume(r) {
		return nil
	}
	return s.deny(r, "resume", s.whyNotReadable())
}

func (s *Durable) whyNotReadable() string {
	of := ""
	if s.hasOwner() && s.owner.User != "" {
		of = " for user " + s.owner.User
	}
	return "it keeps topics" + of + " that this user may not read; grant permission to read them, or" +
		" delete it with hopwire remove-durable"
}

func (s *Durable) deny(r *access.Permissions, verb, why string) error {
	return r.DenyStored(verb+" durable subscription "+s.String(), s.Dest.Name, why)
}
