package sessions

import (
	"maps"
	"slices"

	"hopwire/internal/broker/nameindex"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// group is the sessions that have one shared subscription.
type group struct {
	members int
	// reads has the topic names and patterns that the members receive. They differ between members if
	// a permission contains {user}.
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

func (t *table) joinGroup(sub *Subscription) {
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

func (t *table) leaveGroup(sub *Subscription) {
	defer t.GroupChanged.Notify(sub.Durable)
	g, narrowed := t.groups[sub.Durable], false
	g.members--
	if g.members == 0 {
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
func (t *table) HasGroup(name string) bool { return t.groups[name] != nil }

// GroupTopics returns the sorted names and patterns that the sessions of a group receive.
func (t *table) GroupTopics(name string) []string {
	if g := t.groups[name]; g != nil {
		return slices.Sorted(maps.Keys(g.reads))
	}
	return nil
}

// GroupReads implements dest.Groups.
func (t *table) GroupReads(name string, topic message.Destination) (reads, exists bool) {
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
