package member

import (
	"slices"
	"time"
)

// catchUp measures how far a slave is behind in time. Under load it always lacks the newest
// entries, so it aims at an index that the master has reported, and then at a newer one.
type catchUp struct {
	goal    uint64
	goalSet time.Duration
	reached bool // one of the goals has been
}

// noteMaster takes the index in a report of the master.
func (m *Member) noteMaster(index uint64) {
	if m.group() == nil {
		return // this may not be the group that it joins
	}
	c := &m.catchUp
	if c.goal != 0 && m.reader.State.Index < c.goal {
		return
	}
	if c.goal != 0 {
		c.reached = true
		m.currentAt[m.opts.Address] = c.goalSet
	}
	c.goal = index
	c.goalSet = m.env.Mono()
}

// noteBehind takes another member's own measure, which then grows while that member is silent.
func (m *Member) noteBehind(address string, r *report) {
	g := m.group()
	isKnown := slices.ContainsFunc(m.seats(), func(s Seat) bool { return s.Address == address })
	if r.BehindMs == nil || r.foreign(g) || !isKnown {
		delete(m.currentAt, address)
		return
	}
	m.currentAt[address] = m.env.Mono() - time.Duration(*r.BehindMs)*time.Millisecond
}

// behind returns the time since a member was last known to have all confirmed writes.
func (m *Member) behind(address string) (d time.Duration, known bool) {
	at, known := m.currentAt[address]
	return max(0, m.env.Mono()-at), known
}

// unheard returns the other members that have been silent for an election timeout. That is half of
// what live allows, so the slaves learn from the master that a member is down before they miss it.
func (m *Member) unheard() (addresses []string) {
	for _, s := range m.seats() {
		p := m.peers[s.Address]
		silent := p == nil || m.env.Mono()-p.heard >= m.times(1)
		if silent && s.Address != m.opts.Address {
			addresses = append(addresses, s.Address)
		}
	}
	return addresses
}

// starting reports whether the group has not relied on the member since its start.
func (m *Member) starting() bool { return !m.stoodBy && !m.master }

// standsBy reports whether the member is a slave that its group can rely on, so that another member
// may be stopped.
func (m *Member) standsBy(s *Status) bool {
	master := m.peers[s.Master]
	if master == nil || s.Problem.Kind != "" || m.deposed != nil {
		return false
	}
	g := m.group()
	own := g.seat(m.opts.Address)
	if own == nil || !own.has(m.id) {
		return false
	}
	if own.Votes && g.joins(*own) {
		return false // it does not count in a majority yet
	}
	if !m.catchUp.reached || m.env.Mono()-m.currentAt[m.opts.Address] > m.times(2) {
		return false
	}
	// The master may be the next to stop, so the slaves must also hear each other. After a change of
	// address, each of them finds this member in its own time.
	for _, other := range g.Seats {
		down := slices.Contains(master.Unheard, other.Address)
		if other.Address == m.opts.Address || !other.Votes || down {
			continue
		}
		p := m.live(other.Address)
		if p == nil {
			return false
		}
		if m.dropsLargePackets(s, other.Address) {
			return false
		}
		// A member that has restarted does not stand by without this link, which already keeps the
		// master from being stopped. So one restart does not make two members look unfit. But two
		// members that have both restarted must not excuse each other.
		waitsForLink := p.Starting && !m.starting()
		if slices.Contains(p.Unheard, m.opts.Address) && !waitsForLink {
			return false
		}
	}
	return true
}

// dropsLargePackets reports whether the link with another voter does, although that voter is the
// master or has a working link with the master.
func (m *Member) dropsLargePackets(s *Status, voter string) bool {
	return s.linkBetween(m.opts.Address, voter).Fault == NoLargePackets &&
		!s.linkBetween(s.Master, voter).IsDown()
}
