package operate

import (
	"context"

	"hopwire/internal/base/progress"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// Membership changes the group of a replicated store. An address is HOST:PORT, with or without a
// scheme.
type Membership interface {
	// ChangeMember returns when a majority has stored the change.
	ChangeMember(ctx context.Context, action MemberAction, address string) error
	// Transfer begins to hand the master's role to a member, or to the best one if address is "". The
	// broker then stops, and starts again as a slave.
	Transfer(ctx context.Context, address string) (*Successor, error)
}

// Recoverer is implemented by a Subject that may be a member of a group without a master.
type Recoverer interface {
	// Recover begins to found a new group on a member, which must be manage.Group.BestCopy.
	Recover(ctx context.Context, founder string) error
}

// Recover calls the Recover of a subject that has one.
func Recover(ctx context.Context, subject Subject, founder string) error {
	if r, is := subject.(Recoverer); is {
		return r.Recover(ctx, founder)
	}
	return message.Errorf(message.IllegalState, "the broker serves clients, so there is nothing to"+
		" recover")
}

// MemberAction is a change of one member.
type MemberAction string

// The changes of a member.
const (
	AddMember     MemberAction = "add"
	AddLearner    MemberAction = "add-learner"
	PromoteMember MemberAction = "promote"
	RemoveMember  MemberAction = "remove"
	// SwitchSites begins to make the learners voters and the voters learners, unless the member is a
	// voter already.
	SwitchSites MemberAction = "switch"
)

// Successor is the member to which a master hands over.
type Successor struct {
	Address string `json:"address"`
}

// GroupProblem returns a group's problem and its fix on one line, or "".
func GroupProblem(g *manage.Group) string {
	switch {
	case g.Advice == nil:
		return ""
	case g.Advice.Fix == "":
		return g.Advice.Text
	}
	return g.Advice.Text + "; " + g.Advice.Fix
}

// CannotAskMaster ends the answer of a slave that shares a directory or a database with its master.
const CannotAskMaster = "a slave of a shared store cannot ask its master, so run the command" +
	" there, or give --url with the master's HTTP port"

// SlaveRefusal says why a member that is not the master answers no question about messages, and
// makes no change.
func SlaveRefusal(p *manage.Presence) string {
	if g := p.Group; g.Problem == "" && g.Master != g.Address {
		return p.Waits + "; run the command there, or give --url with its HTTP port"
	}
	return p.Waits
}

func groupProblems(s *manage.Status) (list []Problem) {
	if line := GroupProblem(s.Group); line != "" {
		list = append(list, Problem{"store", line})
	}
	for i := range s.Group.Members {
		if m := &s.Group.Members[i]; m.Address == s.Group.Address && m.Role == manage.RoleMaster &&
			m.Stuck == string(progress.Reading) {
			list = append(list, Problem{"store", "the master cannot read its disk, so stored messages may" +
				" not be delivered; check that disk, or run hopwire members transfer"})
		}
	}
	if s.Group.Full && !s.StoreFull {
		list = append(list, Problem{"store", "no majority of the members has free disk space; " +
			message.StoreFull.Releases()})
	}
	return list
}
