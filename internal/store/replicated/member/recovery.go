package member

import (
	"cmp"
	"encoding/binary"
	"errors"
	"slices"

	"hopwire/internal/domain/message"
)

// When a majority is lost, an operator lets the member with the longest log found a successor: a
// group with a new id and the same seats, in which only the founder has a vote yet. Its reports
// name the old group. A member of the old group that hears one is superseded, and never runs raft
// again. If the successor has all that is in its log, it joins with an empty store. Otherwise it
// keeps its store, which has the only copy of some writes.

// Position is the end of a log.
type Position struct {
	Term  uint64 `json:"term"`
	Index uint64 `json:"index"`
}

// compare orders logs as an election does. A log has all committed entries of a lesser one.
func (p Position) compare(other Position) int {
	return cmp.Or(cmp.Compare(p.Term, other.Term), cmp.Compare(p.Index, other.Index))
}

// Predecessor is a group from which another was recovered.
type Predecessor struct {
	ID  uint64   `json:"id"`
	End Position `json:"end"` // of the founder's log
}

// maxPredecessors is how many earlier groups a group remembers.
const maxPredecessors = 16

// Succession records that a group has been replaced.
type Succession struct {
	Group uint64 `json:"group"` // the id of the old group
	By    string `json:"by"`    // the address of a member of the successor
}

// survey is what a member without a leader adds to its report.
type survey struct {
	End        Position `json:"end"`
	Votes      bool     `json:"votes,omitempty"`
	NoMajority bool     `json:"noMajority,omitempty"` // the voters that it hears cannot elect one
}

// ownSurvey returns nil unless the member has missed a leader for longer than an election takes.
func (m *Member) ownSurvey() *survey {
	g := m.group()
	seat := g.seat(m.opts.Address)
	if seat == nil || m.raft == nil || m.deposed != nil || m.leadership != nil ||
		m.env.Mono() < m.election.voteFrom+m.times(2) {
		return nil
	}
	if s := m.raft.BasicStatus(); s.Applied < s.GetCommit() || m.snapshots.installing {
		return nil // the rest of its log may be too much for one write
	}
	hasMajority := func(voters []uint64) bool {
		heard := 0
		for _, id := range voters {
			if p := m.live(g.addressOf(id)); id == m.id || (p != nil && p.ID == id && !p.Damaged) {
				heard++
			}
		}
		return 2*heard > len(voters)
	}
	canElect := hasMajority(g.confState().Voters) && (len(g.Outgoing) == 0 || hasMajority(g.Outgoing))
	return &survey{End: m.logEnd(), Votes: seat.Votes, NoMajority: !canElect}
}

// logEnd also counts a copy of the store that the log does not know of yet.
func (m *Member) logEnd() Position {
	term, _ := m.log.Term(m.log.Last()) // the last entry always has one
	state := m.reader.State
	return slices.MaxFunc([]Position{{term, m.log.Last()}, {state.Term, state.Index}},
		Position.compare)
}

// bestCopy returns the member that would found a successor now, or the reason why none may.
func (m *Member) bestCopy(own *report) (address string, err error) {
	var best *report
	for _, s := range m.seats() {
		r := own
		if p := m.live(s.Address); p != nil {
			r = &p.report
		} else if s.Address != m.opts.Address {
			continue
		}
		switch {
		case r.Successor != "" && !r.foreign(m.group()) && own.Group != 0:
			return "", refuse("the group has been recovered already, by %s; if that group is lost too,"+
				" see hopwire help recover", r.Successor)
		case r.Group == 0 || r.Damaged || r.Successor != "" || r.foreign(m.group()):
		case r.Leads:
			return "", refuse("%s leads the group, so there is nothing to recover", s.Address)
		case r.Survey == nil:
			return "", message.Errorf(message.Unavailable, "%s has just started or heard a master; try"+
				" again when the group has had none for some seconds", s.Address)
		case best != nil && best.Group != r.Group:
			return "", refuse("%s and %s belong to different groups; run the command on the one whose"+
				" data you want", address, s.Address)
		case best == nil || r.isBetterCopy(best):
			best = r
			address = s.Address
		}
	}
	switch {
	case best == nil:
		return "", refuse("no running member has an undamaged copy; start one, or recover from the" +
			" set-aside in a member's directory, or else restore a backup")
	case !best.Survey.NoMajority:
		return "", refuse("a majority of the voters is running, and can elect a master without a loss")
	}
	return address, nil
}

func (r *report) isBetterCopy(other *report) bool {
	if order := r.Survey.End.compare(other.Survey.End); order != 0 {
		return order > 0
	}
	if r.Survey.Votes != other.Survey.Votes {
		return r.Survey.Votes
	}
	return r.preferredTo(other)
}

// Recover begins to found a successor on a member, if that still has the best copy. What the group
// has confirmed without that member is lost.
func (m *Member) Recover(founder string) error {
	switch best, err := m.bestCopy(new(m.ownReport())); {
	case err != nil:
		return err
	case best != founder:
		return refuse("%s has the best copy now; repeat the command", best)
	case founder == m.opts.Address:
		m.foundSuccessor()
	default:
		m.host.Send(founder, binary.BigEndian.AppendUint64([]byte{recoverPacket},
			m.peers[founder].Group), false)
	}
	return nil
}

// receiveRecover takes another member's request to found a successor.
func (m *Member) receiveRecover(from string, group []byte) {
	g := m.group()
	if g.seat(from) != nil && len(group) == 8 && binary.BigEndian.Uint64(group) == g.ID {
		_ = m.Recover(m.opts.Address) // the operator's command notices that no master follows
	}
}

var errRecovered = errors.New("it has founded a successor of its group")

// foundSuccessor applies the rest of the log, which may have been committed, in the same write
// that leaves the old group. The member then starts again.
func (m *Member) foundSuccessor() {
	end, term := m.logEnd(), m.raft.BasicStatus().GetTerm()
	payloads, err := m.unappliedPayloads()
	if err != nil {
		m.distrustLog(err)
		return
	}
	g := m.group()
	if !g.seat(m.opts.Address).Votes {
		g = g.withSitesExchanged()
	}
	kept := g.Predecessors[max(0, len(g.Predecessors)-maxPredecessors+1):]
	next := &Group{ID: m.newID(), Formed: true,
		Predecessors: append(slices.Clone(kept), Predecessor{ID: g.ID, End: end})}
	for _, s := range g.Seats {
		next.Seats = append(next.Seats, Seat{Address: s.Address, Votes: s.Votes})
	}
	next.seat(m.opts.Address).Voter = m.id
	m.raft = nil
	m.host.FoundSuccessor(payloads, State{Index: end.Index + 1, Term: term + 1, Group: next},
		func() { m.depose(errRecovered) })
}

func (m *Member) unappliedPayloads() (payloads []Payload, err error) {
	r := Reader{State: m.reader.State}
	for next := r.State.Index + 1; next <= m.log.Last(); {
		entries, err := m.log.Entries(next, m.log.Last()+1, applyBytes)
		if err != nil {
			return nil, err
		}
		more, err := r.Payloads(entries)
		if err != nil {
			return nil, err
		}
		payloads = append(payloads, more...)
		next += uint64(len(entries))
	}
	return payloads, nil
}

// successorAddress returns a member of the group that has replaced this member's, or "".
func (m *Member) successorAddress() string {
	if g := m.group(); g != nil && g.ID == m.opts.Superseded.Group {
		return m.opts.Superseded.By
	}
	return ""
}

// predecessor returns the entry for a group, or nil.
func predecessor(list []Predecessor, group uint64) *Predecessor {
	if i := slices.IndexFunc(list, func(p Predecessor) bool { return p.ID == group }); i >= 0 {
		return &list[i]
	}
	return nil
}

// noteSuccessor acts on a report that says that this member's group has been replaced.
func (m *Member) noteSuccessor(from string, r *report) {
	g := m.group()
	if g.seat(from) == nil || m.deposed != nil {
		return
	}
	switch old := predecessor(r.Predecessors, g.ID); {
	case m.successorAddress() != "":
		if old != nil && r.Leads && r.Seated && m.logEnd().compare(old.End) <= 0 {
			m.deposed = errRecovered
			m.host.Rebuild()
		}
	case old != nil:
		m.supersede(from)
	case r.Group == g.ID && r.Successor != "": // the successor may not reach all old members
		m.supersede(r.Successor)
	}
}

func (m *Member) supersede(by string) {
	m.opts.Superseded = Succession{Group: m.group().ID, By: by}
	m.raft = nil
	m.leadership = nil
	m.log.Seal()
	m.host.Superseded(m.opts.Superseded)
	m.depose(errors.New("its group has been replaced by that of " + by))
}
