package session

import (
	"slices"

	"hopwire/internal/domain/network"
)

// Nothing proves a peer's name, its id or the name of its connector. So a session changes what the
// local broker keeps for that peer only as far as its user may read it.

// mayResume reports whether the session may treat a network durable, which need not exist, as its
// own.
func (s *Session) mayResume(k network.DurableKey) bool {
	return !s.group.guarded || s.group.local.MayResumeDurable(k, s.principal, s.peer.ID)
}

// storeMetadata stores the metadata of d's network durable, unless that is another user's.
func (d *demandSub) storeMetadata() {
	s := d.session
	d.reviewPaths()
	if t := d.metadata(); s.mayResume(d.stored.key) {
		s.group.local.SetDurableMetadata(d.stored.key, t)
	}
}

// removeDurable removes a network durable, unless it is another user's.
func (s *Session) removeDurable(k network.DurableKey, why string) {
	if !s.group.guarded || s.group.local.MayDeleteDurable(k, s.principal, s.peer.ID) {
		s.group.local.RemoveNetworkDurable(k, why)
	}
}

// releaseUnreadable returns to their queues the messages in doubt that the session's user may not
// read, because the peer's answer could delete them. It returns the others.
func (s *Session) releaseUnreadable(page []network.InDoubtEntry) []network.InDoubtEntry {
	if !s.group.guarded {
		return page
	}
	mayRead := s.group.local.Reader(s.principal)
	readable := func(e network.InDoubtEntry) bool { return mayRead(e.Ref.Destination) }
	if others := slices.DeleteFunc(slices.Clone(page), readable); len(others) > 0 {
		s.group.local.Resolve(s.peer.ID, network.RefsOf(others), network.Unconfirmed)
	}
	return slices.DeleteFunc(page, func(e network.InDoubtEntry) bool { return !readable(e) })
}
