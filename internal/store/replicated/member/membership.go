package member

import (
	"cmp"
	"slices"

	"hopwire/internal/domain/message"
)

// MaxMembers limits the members of a group, including its learners.
const MaxMembers = 15

// ChangeKind is what an operator does to a member.
type ChangeKind string

// The kinds of Change.
const (
	Add        ChangeKind = "add" // it votes as soon as it has caught up
	AddLearner ChangeKind = "add-learner"
	Promote    ChangeKind = "promote"
	Remove     ChangeKind = "remove"
	Switch     ChangeKind = "switch" // the member's site gets the votes; see sites.go
)

// request is a change that an operator waits for.
type request struct {
	kind     ChangeKind
	address  string
	proposed bool
	done     func(error)
}

var errNotMaster = message.Errorf(message.Unavailable, "this broker is not the master any more;"+
	" see with hopwire members whether the change was made")

func refuse(format string, args ...any) error {
	return message.Errorf(message.IllegalState, format, args...)
}

func errNoMember(address string) error {
	return message.Errorf(message.NotFound, "%s is not a member; hopwire members lists them", address)
}

// Change changes the members, and calls done when that is committed. Only the master can.
func (m *Member) Change(kind ChangeKind, address string, done func(error)) {
	switch {
	case !m.master || m.deposed != nil:
		done(errNotMaster)
	case m.request != nil:
		done(message.Errorf(message.Unavailable, "another change of the members is under way; try"+
			" again when it has ended"))
	default:
		m.request = &request{kind: kind, address: address, done: done}
		m.withRaft(m.reconcile)
	}
}

func (m *Member) finishRequest(err error) {
	if r := m.request; r != nil {
		m.request = nil
		m.host.Status(m.status())
		r.done(err)
	}
}

// reconcile proposes the next change of the group. Raft silently drops a change that overlaps
// another, so there is one at a time.
func (m *Member) reconcile() {
	if !m.settled() || m.withinPayload() {
		return
	}
	var next *Group
	switch g, r := m.group(), m.request; {
	case len(g.Outgoing) > 0:
		next = new(*g)
	case r != nil && r.proposed:
		m.finishRequest(nil)
	case r != nil:
		var err error
		if next, err = m.requested(r); err != nil {
			m.finishRequest(err)
		}
		r.proposed = true
	default:
		next = cmp.Or(m.fillSeat(), m.demoteVoter())
	}
	if next != nil && m.raft.ProposeConfChange(m.group().changeTo(next)) == nil {
		m.leadership.changed = never
	}
}

// fillSeat returns the group after the next step of a member that is joining, or nil.
func (m *Member) fillSeat() *Group {
	g := m.group()
	for _, s := range g.Seats {
		p := m.live(s.Address)
		switch {
		case p == nil || p.ID == 0 || p.Damaged || p.foreign(g):
		case g.addressOf(p.ID) == "":
			s.Learner = p.ID
			return g.with(s)
		case p.ID == s.Learner && s.Votes && m.keepsUp(p):
			s.Voter, s.Learner = p.ID, 0
			return g.with(s)
		case p.ID == s.Voter && s.Learner != 0: // its old disk is back
			s.Learner = 0
			return g.with(s)
		}
	}
	return nil
}

// requested returns the group after an operator's change.
func (m *Member) requested(r *request) (*Group, error) {
	g := m.group()
	s, adds := g.seat(r.address), r.kind == Add || r.kind == AddLearner
	switch {
	case adds && s != nil:
		return nil, message.Errorf(message.Duplicate, "%s is a member already", r.address)
	case adds && len(g.Seats) >= MaxMembers:
		return nil, message.Errorf(message.Limit, "a group has at most %d members", MaxMembers)
	case adds:
		return g.with(Seat{Address: r.address, Votes: r.kind == Add}), nil
	case s == nil:
		return nil, errNoMember(r.address)
	case r.kind == Switch:
		return m.switchTo(s)
	case r.kind == Promote && s.Votes:
		return nil, refuse("%s is not a learner", r.address)
	case r.kind == Promote:
		return g.with(Seat{Address: s.Address, Votes: true, Voter: s.Voter, Learner: s.Learner}), nil
	case r.kind != Remove:
		return nil, refuse("%q is not a change of the members", r.kind)
	case r.address == m.opts.Address:
		return nil, refuse("%s is the master; hand its role to another member first, with hopwire"+
			" members transfer", r.address)
	}
	next := *g
	next.Seats = slices.DeleteFunc(slices.Clone(g.Seats), func(x Seat) bool { return x == *s })
	if !slices.ContainsFunc(next.Seats, func(s Seat) bool { return s.Votes }) {
		return nil, refuse("%s is the last voter of an unfinished switch; switch back first", r.address)
	}
	if live, all := m.countVoters(&next, nil); 2*live <= all {
		return nil, refuse("without %s only %d of %d voters would be running, which is no majority;"+
			" start or remove the others first", r.address, live, all)
	}
	return &next, nil
}

// found creates a group if this member is its founder. The others then join like replacements.
func (m *Member) found() {
	// A learner may yet report a group, and so may a member that the file does not list.
	if m.env.Mono() < m.election.voteFrom || m.awaitsOtherSite() {
		return
	}
	if founder, _ := m.founder(); founder != m.opts.Address {
		return
	}
	g := &Group{ID: m.newID(), Formed: len(m.opts.Voters) == 1, Seats: m.seats()}
	g.seat(m.opts.Address).Voter = m.id
	// The log begins after this state, so the others get it, and the store's content, as a snapshot.
	state := State{Index: 1, Term: 1, Group: g}
	m.raft = nil
	m.host.Write(nil, state, true, func() { m.startRaft(state) })
}

// founder returns the voter that founds a new group: the one with data, or else the lowest address.
// It returns "" and the obstacle unless every voter runs, has the same list and is in no group.
func (m *Member) founder() (address string, obstacle Problem) {
	for _, other := range m.addresses() {
		switch p := m.live(other); {
		case p == nil || p.Group == 0:
		case m.opts.HasData: // as after a recovery, while an old member still runs
			return "", problem(Forming, "stop that group's members to found a new one, or give this member"+
				" an empty directory to join it", "this member has a store, but %s is in a group", other)
		default:
			return "", Problem{}
		}
	}
	own := m.ownReport()
	var withData []string
	for _, voter := range m.opts.Voters {
		r := &own
		if p := m.live(voter); p != nil {
			r = &p.report
		} else if voter != m.opts.Address {
			return "", problem(Forming, "start it; the first start needs all members",
				"the group cannot be formed until %s answers", voter)
		}
		switch {
		case r.Damaged:
			return "", problem(Forming, "repair it, or empty its directory",
				"the group cannot be formed, because the store of %s is damaged", voter)
		case r.Voters != own.Voters:
			return "", problem(Forming, "give all members the same list",
				"the group cannot be formed, because %s has other members in its file", voter)
		case r.HasData:
			withData = append(withData, voter)
		}
	}
	switch len(withData) {
	case 0:
		return slices.Min(m.opts.Voters), Problem{}
	case 1:
		return withData[0], Problem{}
	}
	return "", problem(Forming, "keep one, and give the others an empty directory",
		"the group cannot be formed, because both %s and %s have a store", withData[0], withData[1])
}
