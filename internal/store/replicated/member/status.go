package member

import (
	"slices"
	"time"

	"hopwire/internal/base/progress"
)

// Status is one member's view of its group. It is not modified after Host.Status.
type Status struct {
	Address string // of this member
	Master  string // its address, or "" if this member knows of none
	Term    uint64
	Members []Info
	Links   []Link // only those with a fault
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
	// MasterLinkStalls means that large packets do not pass between this member and the master, or
	// did not a short time ago.
	MasterLinkStalls bool
	// NoRoom means that a majority runs, but no majority has free disk space.
	NoRoom bool
	// HandOver is set once the master should give up its role. The host then stops its broker
	// cleanly, and calls Leave.
	HandOver HandOver
	// Group is the id of this member's group, or 0.
	Group uint64
	// Switching means that the votes are moving to the other site.
	Switching bool
	// OtherMaster is the address of the master of another group that shares a member's address with
	// this one, or "". Both may be serving the same clients.
	OtherMaster string
	// BestCopy is the argument for Recover. If it is "", NoRecovery says why. Both are zero while the
	// group has a master.
	BestCopy   string
	NoRecovery error
}

// IsLearner reports whether this member is one.
func (s *Status) IsLearner() bool {
	return slices.ContainsFunc(s.Members,
		func(x Info) bool { return x.Address == s.Address && x.Role == RoleLearner })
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
	// Fault says why no connection to it can be made, or is "". The host fills in network faults.
	Fault string

	// Behind is the time since it was last known to have all confirmed writes. That grows while it is
	// cut off from the master, even if nothing is written.
	Behind        time.Duration
	IsBehindKnown bool
	// Readiness is nil if it cannot be reached.
	Readiness *Readiness
	// Differs names the Readiness.Digests that have differed from the master's for DifferenceGrace.
	Differs []string
	// IsSuperseded means that it has the store of a group from which this one was recovered.
	IsSuperseded bool

	// Stuck is progress.Writing or progress.Reading if that work of its disk has stalled or keeps
	// failing, and otherwise "". StuckError is the last error of work that keeps failing. For a
	// member that cannot be reached, both come from its last report: a member exits if it cannot open
	// its store, and that report is then the only sign of the cause.
	Stuck      progress.Kind
	StuckError string
	// LostRoutes names the peers of bridges that it has not reached for some time, although the
	// master does. For the master, it names those that a slave reaches.
	LostRoutes []string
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

func (m *Member) status() *Status {
	o := m.outlook()
	own := &o.own
	s := &Status{Address: m.opts.Address, HandOver: m.handOver, Group: own.Group,
		Switching: m.group().isSwitching()}
	reports := map[string]*report{m.opts.Address: own}
	var leader string
	for _, address := range m.addresses() {
		p := m.peers[address]
		if p == nil {
			continue
		}
		reports[address] = &p.report
		switch {
		case !p.Leads || m.env.Mono()-p.heard >= m.times(1):
		case p.foreign(m.group()):
			s.OtherMaster = address
		case own.Successor == "":
			leader = address
		}
	}
	if own.Leads {
		leader = m.opts.Address
	}
	if leader != "" && reports[leader].Master {
		s.Master = leader
		s.MasterTakesRelayed = reports[leader].TakesRelayed
		s.MasterHears = !slices.Contains(reports[leader].Unheard, m.opts.Address)
		s.MasterLinkStalls = !o.movesLargePackets(leader)
	}
	if m.raft != nil {
		s.Term = m.raft.BasicStatus().GetTerm()
	}
	if s.Master == "" {
		s.BestCopy, s.NoRecovery = m.bestCopy(own)
	}
	s.Members = m.describe(reports, s.Master)
	s.Links = o.faultyLinks()
	s.Problem = m.problem(s, leader)
	s.StandsBy = m.standsBy(s)
	m.stoodBy = m.stoodBy || s.StandsBy
	if g := m.group(); g != nil {
		live, all := m.countVoters(g, nil)
		s.Electing = 2*live > all && s.Master == "" && own.Successor == ""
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
			info.Stuck, info.StuckError = r.stuckDisk()
			if info.Condition != Unreachable {
				info.SlowWrite = time.Duration(r.SlowWriteMs) * time.Millisecond
				info.Readiness = r.Readiness
				info.Differs = r.Differs
				info.LostRoutes = m.routesLostAlone(r, reports[master])
				info.IsSuperseded = g != nil && predecessor(g.Predecessors, r.Group) != nil
			}
		}
		info.Fault = m.versionFault(s.Address)
		info.Behind, info.IsBehindKnown = m.behind(s.Address)
		if p := m.peers[s.Address]; p != nil {
			info.Silent = m.env.Mono() - p.heard
			if m.leadership != nil && s.has(p.ID) {
				info.Lag = newest - min(newest, m.progress()[p.ID].Match)
			}
		}
		switch {
		case s.Address == master:
			info.Role = RoleMaster
		case s.awaitsDemotion():
			info.Role = RoleSlave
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

// routesLostAlone returns Info.LostRoutes. A peer that nobody reaches is probably down.
func (m *Member) routesLostAlone(r, master *report) []string {
	if m.group() == nil || master == nil || master.Readiness == nil {
		return nil
	}
	return slices.DeleteFunc(r.lostRoutes(), func(peer string) bool {
		if r != master {
			return slices.Contains(master.Readiness.Unreached, peer)
		}
		reachesIt := func(other *report) bool {
			return other.Readiness != nil && slices.Contains(other.Readiness.Reached, peer)
		}
		witnesses, _ := m.countVoters(m.group(), reachesIt)
		return witnesses == 0
	})
}
