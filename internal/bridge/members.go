package bridge

import (
	"slices"

	"hopwire/internal/message"
	"hopwire/internal/network"
)

// roster is the members of a demand, with what is asked about them at each change: one comes or
// goes without a look at the others. It is changed by seat and unseat alone.
type roster struct {
	members  []member                   // in no order, but a static one is the first
	seats    map[message.ConsumerID]int // members[seats[id]].id == id; a static one has none
	behind   map[message.ConsumerID]int // how many members stand for a consumer further away
	ways     []way                      // the members' paths, each once
	others   int                        // the sum of the members' others
	grouped  int                        // members that own message groups
	named    int                        // members that are named
	ruled    int                        // members that are ruled
	optioned int                        // members with other than the default options
	networks int                        // members that are bridges' subscriptions
}

// way is a path, and how many members have it.
type way struct {
	path    []message.BrokerID
	members int
}

// seat adds a member that is not there.
func (r *roster) seat(m member) {
	if r.seats == nil {
		r.seats, r.behind = map[message.ConsumerID]int{}, map[message.ConsumerID]int{}
	}
	if !m.static {
		r.seats[m.id] = len(r.members)
	}
	r.members = append(r.members, m)
	r.tally(&m, 1)
}

// unseat takes out a member that is there.
func (r *roster) unseat(id message.ConsumerID) {
	i, last := r.seats[id], len(r.members)-1
	r.tally(&r.members[i], -1)
	r.members[i] = r.members[last]
	r.seats[r.members[i].id] = i
	r.members = slices.Delete(r.members, last, last+1)
	delete(r.seats, id)
}

// tally counts a member in (1) or out (-1).
func (r *roster) tally(m *member, by int) {
	r.others += by * m.others
	if m.groups != (network.Buckets{}) {
		r.grouped += by
	}
	if m.named {
		r.named += by
	}
	if m.ruled {
		r.ruled += by
	}
	if m.options != (consumerOptions{}) {
		r.optioned += by
	}
	if m.network {
		r.networks += by
	}
	for _, id := range m.origins {
		if id == m.id {
			continue
		}
		if r.behind[id] += by; r.behind[id] == 0 {
			delete(r.behind, id)
		}
	}
	i := r.wayOf(m.path)
	if i < 0 {
		i, r.ways = len(r.ways), append(r.ways, way{path: m.path})
	}
	if r.ways[i].members += by; r.ways[i].members == 0 {
		r.ways = slices.Delete(r.ways, i, i+1)
	}
}

func (r *roster) wayOf(path []message.BrokerID) int {
	return slices.IndexFunc(r.ways, func(w way) bool { return slices.Equal(w.path, path) })
}

// seated gives the member that a remote consumer is, until the next change; nil for none.
func (r *roster) seated(id message.ConsumerID) *member {
	if i, ok := r.seats[id]; ok {
		return &r.members[i]
	}
	return nil
}

// standsFor reports whether a consumer is a member, or behind one.
func (r *roster) standsFor(id message.ConsumerID) bool {
	return r.seated(id) != nil || r.behind[id] > 0
}

// shortest is the shortest path of a member, the oldest of equals. There must be a member.
func (r *roster) shortest() []message.BrokerID {
	return slices.MinFunc(r.ways, func(a, b way) int { return len(a.path) - len(b.path) }).path
}

// nearest is a member with the shortest path.
func (r *roster) nearest() *member {
	path := r.shortest()
	return &r.members[slices.IndexFunc(r.members, func(m member) bool {
		return slices.Equal(m.path, path)
	})]
}
