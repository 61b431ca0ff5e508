package member

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/advice"
)

// Status is one member's view of its group. It is not modified after Host.Status.
type Status struct {
	Address string // of this member
	Master  string // its address, or "" if this member knows of none
	Term    uint64
	Members []Info
	// Problem says why the group confirms nothing, or why this member takes no part in it. It is zero
	// on a working master and its slaves.
	Problem Problem
	// StandsBy means that this member is a slave that has caught up with the master, has its vote
	// unless it is a learner, and is linked in both directions with each voter that the master hears.
	// A voter that has restarted, and does not stand by yet, need not hear this member.
	StandsBy bool
	// Electing means that this member knows of no master, but hears a majority of the voters.
	Electing bool
	// MasterTakesRelayed is the master's Options.TakesRelayed. MasterHears means that the master has
	// heard this member lately.
	MasterTakesRelayed, MasterHears bool
	// NoRoom means that a majority runs, but no majority has free disk space.
	NoRoom bool
	// HandOverTo names a successor once the master's slow disk holds up the group. The host should
	// then stop its broker cleanly, and call Leave.
	HandOverTo string
}

// Info describes one member.
type Info struct {
	Address   string
	Role      Role
	Condition Condition
	// IsNew means that it was added to a running group and has never voted, so no majority needs it.
	IsNew bool
	// Lag is the number of committed log entries, about one for each write, that it lacks. The master
	// knows it exactly, and the others to within a tick. It is 0 for a member that was never heard.
	Lag     uint64
	Silent  time.Duration // since it was last heard; 0 for this member, and if it never was
	Version string        // of Hopwire; "" if it was never heard
	// SlowWrite is how long a write to its disk takes if that is slow, and otherwise 0.
	SlowWrite time.Duration
	// Fault says why no connection to it can be made, or is "". The host fills it in.
	Fault string
}

// Role is the part that a member has in its group.
type Role string

// The roles.
const (
	RoleMaster  Role = "master"
	RoleSlave   Role = "slave"   // it votes
	RoleLearner Role = "learner" // it never votes
	RoleJoining Role = "joining" // it will vote when it has caught up
)

// Condition says whether a member keeps a copy of the store.
type Condition string

// The conditions.
const (
	OK          Condition = "ok"
	Unreachable Condition = "unreachable"
	Copying     Condition = "copying" // it gets a copy of the store, or waits for one
	DiskFull    Condition = "full"
	DiskDamaged Condition = "damaged"
	OtherData   Condition = "other-data" // its directory has a store that is not this group's
)

// Problem is a cause and its fix.
type Problem struct {
	Kind ProblemKind // "" if there is none
	advice.Advice
}

// ProblemKind is the kind of a Problem.
type ProblemKind string

// The kinds of Problem.
const (
	NoMajority ProblemKind = "no-majority" // also during an election
	Forming    ProblemKind = "forming"     // a new group waits for its members
	Rebuilding ProblemKind = "rebuilding"  // this member has no copy yet, and the group works
	Damaged    ProblemKind = "damaged"     // this member's disk is, and the others have no leader
	Excluded   ProblemKind = "excluded"    // the group works, but will not take this member
)

func problem(kind ProblemKind, fix, format string, args ...any) Problem {
	return Problem{kind, advice.Advice{Text: fmt.Sprintf(format, args...), Fix: fix}}
}

func (m *Member) status() *Status {
	s := &Status{Address: m.opts.Address, HandOverTo: m.disk.successor}
	own := m.ownReport()
	reports := map[string]*report{m.opts.Address: &own}
	var leader string
	for _, address := range m.addresses() {
		if p := m.peers[address]; p != nil {
			reports[address] = &p.report
			if p.Leads && m.env.Mono()-p.heard < m.times(1) {
				leader = address
			}
		}
	}
	if own.Leads {
		leader = m.opts.Address
	}
	if leader != "" && reports[leader].Master {
		s.Master = leader
		s.MasterTakesRelayed = reports[leader].TakesRelayed
		s.MasterHears = !slices.Contains(reports[leader].Unheard, m.opts.Address)
	}
	if m.raft != nil {
		s.Term = m.raft.BasicStatus().GetTerm()
	}
	s.Members = m.describe(reports, s.Master)
	s.Problem = m.problem(s, leader)
	s.StandsBy = m.standsBy(s)
	m.stoodBy = m.stoodBy || s.StandsBy
	if g := m.group(); g != nil {
		live, all := m.countVoters(g, nil)
		s.Electing = 2*live > all && s.Master == ""
		s.NoRoom = 2*live > all && !m.majorityHasRoom()
	}
	return s
}

// seats returns the seats of the group, or those of the file if the member has no group.
func (m *Member) seats() (seats []Seat) {
	if g := m.group(); g != nil {
		return g.Seats
	}
	for _, address := range slices.Concat(m.opts.Voters, m.opts.Learners) {
		seats = append(seats, Seat{Address: address, Votes: slices.Contains(m.opts.Voters, address)})
	}
	return seats
}

func (m *Member) describe(reports map[string]*report, master string) (list []Info) {
	g, newest := m.group(), uint64(0)
	for _, r := range reports {
		if !r.foreign(g) {
			newest = max(newest, r.Index)
		}
	}
	for _, s := range m.seats() {
		info, r := Info{Address: s.Address, Condition: Unreachable}, reports[s.Address]
		if r != nil {
			info.Version, info.Lag = r.Version, newest-min(newest, r.Index)
			info.Condition = m.conditionOf(s.Address, r)
			if info.Condition != Unreachable {
				info.SlowWrite = time.Duration(r.SlowWriteMs) * time.Millisecond
			}
		}
		if p := m.peers[s.Address]; p != nil {
			info.Silent = m.env.Mono() - p.heard
			if m.leadership != nil && s.has(p.ID) {
				info.Lag = newest - min(newest, m.progress()[p.ID].Match)
			}
		}
		switch {
		case s.Address == master:
			info.Role = RoleMaster
		case !s.Votes:
			info.Role = RoleLearner
		case r != nil && r.Group == 0, g != nil && g.joins(s):
			info.Role = RoleJoining
			info.IsNew = g != nil && g.Formed && s.Voter == 0
		default:
			info.Role = RoleSlave
		}
		list = append(list, info)
	}
	return list
}

func (m *Member) conditionOf(address string, r *report) Condition {
	switch g := m.group(); {
	case address != m.opts.Address && m.live(address) == nil:
		return Unreachable
	case r.Damaged:
		return DiskDamaged
	case g != nil && r.foreign(g):
		return OtherData
	case r.Full:
		return DiskFull
	case r.Group == 0 && !r.HasData:
		return Copying
	}
	return OK
}

const recoverFix = "start the other members and check the network between them; if a majority" +
	" is lost for good, see hopwire recover"

// problem explains a status. leader is the address of the member that holds a lease, or "".
func (m *Member) problem(s *Status, leader string) Problem {
	g, p := m.group(), m.peers[leader]
	switch {
	case m.opts.Damage != nil:
		return problem(Damaged, "it rebuilds itself as soon as the other members have a master;"+
			" without them, run hopwire repair and hopwire recover", "this member's store is damaged: %s",
			m.opts.Damage)
	case p != nil && (g == nil && m.opts.HasData || g != nil && p.Group != g.ID):
		return problem(Excluded, "it is never overwritten, so give this member an empty directory",
			"this member's directory has a store that does not belong to the group of %s", leader)
	case p != nil && !p.Seated:
		return problem(Excluded, "run hopwire members add "+m.opts.Address+" there, or stop this broker",
			"this broker is not a member of the group of %s", leader)
	case p != nil && g == nil:
		return problem(Rebuilding, "", "this member gets a copy of the store from %s", leader)
	case g == nil:
		if founder, obstacle := m.founder(); founder != "" {
			return problem(Forming, "", "%s is forming the group", founder)
		} else if obstacle.Kind != "" {
			return obstacle
		}
		return problem(NoMajority, recoverFix, "this member is empty, and the others have no master")
	case !g.Formed:
		return problem(Forming, formingFix(s), "the group is being formed, and waits for %s", missing(s))
	case m.proposal != nil && m.env.Mono()-m.proposal.progressed > m.times(2):
		return problem(NoMajority, "check the disks of the members",
			"a majority of the members has not synced a write for over %s", m.times(2))
	case s.Master != "":
		return Problem{}
	}
	live, all := m.countVoters(g, nil)
	if 2*live > all {
		return problem(NoMajority, "if this lasts, check the members' disks and the network between"+
			" them", "the members are electing a master")
	}
	return problem(NoMajority, recoverFix, "only %d of %d voters can be reached, which is no"+
		" majority, without %s", live, all, missing(s))
}

// formingFix returns "" if a new group only waits for copies.
func formingFix(s *Status) string {
	for _, x := range s.Members {
		if x.Role != RoleLearner && x.Condition != OK && x.Condition != Copying {
			return "start them with empty directories"
		}
	}
	return ""
}

// missing lists the members that should vote and cannot, with their conditions.
func missing(s *Status) string {
	var list []string
	for _, x := range s.Members {
		works := x.Role != RoleJoining && (x.Condition == OK || x.Condition == DiskFull)
		if x.Role != RoleLearner && !works {
			list = append(list, fmt.Sprintf("%s (%s)", x.Address, x.Condition))
		}
	}
	return strings.Join(list, ", ")
}
