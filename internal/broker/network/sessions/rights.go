package sessions

import (
	"maps"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// checkUser returns an error of kind Denied unless a user may resume the session or, with ends, end
// it. A user other than the session's must be allowed to read all that it subscribes to.
// Anybody may resume a session that has no user, but only provisionally without that right.
func (s *Session) checkUser(r *access.Rights, ends bool) error {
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

func (s *Session) hasUser() bool { return s.header.User != "" && !s.header.Provisional }

func (s *Session) mayTake(r *access.Rights, sub *Subscription, ends bool) bool {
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

// reads returns the names and patterns of the topics that the subscription receives.
func (s *Subscription) reads() []string {
	if s.Reads == nil {
		return []string{s.Topic}
	}
	return s.Reads
}

// withRights returns s with KeepQueue and Reads set according to a user's rights. It returns a copy
// if that changes a field.
func (s *Subscription) withRights(r *access.Rights) *Subscription {
	keep := s.Queue != "" && !r.Has(access.Admin, s.queue())
	var reads []string
	if r != nil && !s.KeepsOwn() {
		if reads = r.Readable(s.topic()); slices.Contains(reads, s.Topic) {
			reads = nil
		} else if reads == nil { // the right may come back
			reads = s.Reads
		}
	}
	if keep != s.KeepQueue || !slices.Equal(reads, s.Reads) {
		s = new(*s)
		s.KeepQueue, s.Reads = keep, reads
	}
	return s
}

// applyRights records the rights of a user who connects to an offline session.
func (s *Session) applyRights(r *access.Rights) {
	provisional := false
	for _, old := range s.Subscriptions() {
		if r != nil && !s.hasUser() && !s.mayTake(r, old, false) {
			provisional = true
		} else if sub := old.withRights(r); sub != old {
			s.set(sub)
		}
	}
	s.rights, s.header.Provisional = r, provisional
}

// group is the sessions that have one shared subscription.
type group struct {
	members int
	// reads has the names and patterns that the members receive. With a right by {user}, each member
	// has its own.
	reads   map[string]*groupRead
	index   nameindex.Index[*groupRead]
	found   []*groupRead // the buffer for lookups in index
	created uint64       // the last groupRead.number
}

// groupRead is a name or pattern that some members of a group receive.
type groupRead struct {
	topics  message.Destination
	members int
	number  uint64
}

// Number implements lists.Numbered.
func (r *groupRead) Number() uint64 { return r.number }

func (t *Table) joinGroup(sub *Subscription) {
	g := t.groups[sub.Durable]
	if g == nil {
		g = &group{reads: map[string]*groupRead{}}
		t.groups[sub.Durable] = g
	}
	g.members++
	for _, name := range sub.reads() {
		r := g.reads[name]
		if r == nil {
			g.created++
			r = &groupRead{topics: message.Destination{Kind: message.Topic, Name: name}, number: g.created}
			g.reads[name] = r
			for _, topic := range r.topics.Split() {
				nameindex.Add(&g.index, topic, r)
			}
		}
		r.members++
	}
	t.GroupChanged.Notify(sub.Durable)
}

func (t *Table) leaveGroup(sub *Subscription) {
	defer t.GroupChanged.Notify(sub.Durable)
	g, narrowed := t.groups[sub.Durable], false
	if g.members--; g.members == 0 {
		delete(t.groups, sub.Durable)
		return
	}
	for _, name := range sub.reads() {
		r := g.reads[name]
		r.members--
		if r.members == 0 {
			for _, topic := range r.topics.Split() {
				nameindex.Remove(&g.index, topic, r)
			}
			delete(g.reads, name)
			narrowed = true
		}
	}
	if d := t.dests.FindDurable(message.SharedClientID, sub.Durable); d != nil && narrowed {
		d.MembersNarrowed()
	}
}

// HasGroup reports whether a session has a shared subscription.
func (t *Table) HasGroup(name string) bool { return t.groups[name] != nil }

// GroupTopics returns the sorted names and patterns that the sessions of a group receive.
func (t *Table) GroupTopics(name string) []string {
	if g := t.groups[name]; g != nil {
		return slices.Sorted(maps.Keys(g.reads))
	}
	return nil
}

// GroupReads implements dest.Groups.
func (t *Table) GroupReads(name string, topic message.Destination) (reads, exists bool) {
	g := t.groups[name]
	if g == nil {
		return false, false
	}
	g.found = nameindex.Into(&g.index, g.found, topic)
	for _, r := range g.found {
		if policy.Matches(r.topics, topic) {
			return true, true
		}
	}
	return false, true
}
