package sessions

import (
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
)

// checkUser returns an error of kind Denied unless a user may resume the session or, with ends, end
// it. A user other than the session's must be allowed to read all that it subscribes to. Anybody
// may resume a session that has no user, but without that permission the session is Provisional.
func (s *Device) checkUser(r *access.Permissions, ends bool) error {
	if r == nil || s.hasUser() && r.IsUser(s.header.User) || !s.hasUser() && !ends {
		return nil
	}
	for _, sub := range s.Subscriptions() {
		if !s.mayTake(r, sub, ends) {
			return r.DenyStored("use the MQTT session of client "+s.header.ClientID, sub.topic(),
				"this user may not read all that its subscription "+sub.Filter+" keeps; use another"+
					" client id, or end the session by a clean connect of a user who may")
		}
	}
	return nil
}

func (s *session) hasUser() bool { return s.header.User != "" && !s.header.Provisional }

func (s *session) mayTake(r *access.Permissions, sub *Subscription, ends bool) bool {
	switch d := s.t.dests.FindDurable(s.header.ClientID, sub.Durable); {
	case sub.Queue != "":
		return r.Has(access.Read, sub.queue())
	case d != nil && !sub.Shared && ends:
		return d.MayDelete(r)
	case d != nil && !sub.Shared:
		return d.MayResume(r)
	case !s.hasUser(): // nobody knows which part of a wildcard its user could read
		return r.Has(access.Read, sub.topic())
	}
	return r.HasAll(access.Read, sub.reads())
}

func (s *Subscription) topic() message.Destination {
	return message.Destination{Kind: message.Topic, Name: s.Topic}
}

func (s *Subscription) queue() message.Destination {
	return message.Destination{Kind: message.Queue, Name: s.Queue}
}

func (s *Subscription) reads() []string {
	if s.Reads == nil {
		return []string{s.Topic}
	}
	return s.Reads
}

// withPermissions returns s with KeepQueue and Reads set according to a user's permissions. It
// returns a copy if that changes a field.
func (s *Subscription) withPermissions(r *access.Permissions) *Subscription {
	keep := s.Queue != "" && !r.Has(access.Admin, s.queue())
	var reads []string
	if r != nil && !s.KeepsOwn() {
		if reads = r.Readable(s.topic()); slices.Contains(reads, s.Topic) {
			reads = nil
		} else if reads == nil { // the user may read nothing now, but the permission may come back
			reads = s.Reads
		}
	}
	if keep != s.KeepQueue || !slices.Equal(reads, s.Reads) {
		s = new(*s)
		s.KeepQueue, s.Reads = keep, reads
	}
	return s
}

// applyPermissions records the permissions of a user who connects to an offline session.
func (s *Device) applyPermissions(r *access.Permissions) {
	provisional := false
	for _, old := range s.Subscriptions() {
		if r != nil && !s.hasUser() && !s.mayTake(r, old, false) {
			provisional = true
		} else if sub := old.withPermissions(r); sub != old {
			s.set(sub)
		}
	}
	s.perms, s.header.Provisional = r, provisional
}
