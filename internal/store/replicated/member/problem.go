package member

import (
	"fmt"
	"strings"

	"hopwire/internal/base/advice"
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
	Superseded ProblemKind = "superseded"  // a recovered group has replaced this member's
)

func problem(kind ProblemKind, fix, format string, args ...any) Problem {
	return Problem{kind, advice.Advice{Text: fmt.Sprintf(format, args...), Fix: fix}}
}

const recoverFix = "start the other members and check the network between them; if a majority" +
	" is lost for good, see hopwire members recover"

// problem explains a status. leader is the address of the member that holds a lease, or "".
func (m *Member) problem(s *Status, leader string) Problem {
	g, p := m.group(), m.peers[leader]
	switch {
	case m.opts.Damage != nil:
		return problem(Damaged, "it rebuilds itself as soon as the other members have a master;"+
			" without them, run hopwire repair and hopwire recover", "this member's store is damaged: %s",
			m.opts.Damage)
	case m.successorAddress() != "":
		return problem(Superseded, supersededFix(s),
			"this member serves no more, because hopwire members recover has replaced its group by"+
				" that of %s", m.successorAddress())
	case p != nil && g == nil && m.opts.HasData:
		return otherStore(leader)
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
		return noMajority(s, "this member is empty, and the others have no master")
	case !g.Formed:
		return problem(Forming, formingFix(s), "the group is being formed, and waits for %s", missing(s))
	case m.proposal != nil && m.env.Mono()-m.proposal.progressed > m.times(2):
		return problem(NoMajority, "check the disks of the members, and the network between them",
			"a majority of the members has not synced a write for over %s", m.times(2))
	case s.Master != "":
		return Problem{}
	}
	live, all := m.countVoters(g, nil)
	if 2*live > all {
		return problem(NoMajority, "if this lasts, check the members' disks and the network between"+
			" them", "the members are electing a master")
	}
	if s.OtherMaster != "" && m.peers[s.OtherMaster].Seated {
		return otherStore(s.OtherMaster)
	}
	return noMajority(s, fmt.Sprintf("only %d of %d voters can be reached, which is no majority,"+
		" without %s", live, all, missing(s)))
}

// supersededFix offers to join only a successor that is heard. Empty members that hear no group
// would found a new one.
func supersededFix(s *Status) string {
	const keep = "its store may have messages that the new group lacks, so keep it"
	if s.OtherMaster == "" {
		return keep + ", and restore the link to that group; if that is lost too, see hopwire help" +
			" recover"
	}
	return keep + ": stop this member, move its directory aside, and start it again to join"
}

func otherStore(leader string) Problem {
	return problem(Excluded, "it is never overwritten; to join that group, stop this member and move"+
		" its directory aside, because it may have the only copy of some messages",
		"this member's directory has a store that does not belong to the group of %s", leader)
}

// noMajority returns the problem with a text, unless so many voters have lost their stores that
// starting the others cannot help.
func noMajority(s *Status, text string) Problem {
	lost, voters := 0, 0
	for _, x := range s.Members {
		if x.Role == RoleLearner || x.IsNew {
			continue
		}
		voters++
		if x.Condition == Copying || x.Condition == DiskDamaged {
			lost++
		}
	}
	if s.BestCopy == "" || 2*lost < voters {
		return problem(NoMajority, recoverFix, "%s", text)
	}
	return problem(NoMajority, "run hopwire members recover, which founds a new group on the copy of "+
		s.BestCopy, "the majority is lost, and waiting will not help: %d of %d voters have lost their"+
		" stores", lost, voters)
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
