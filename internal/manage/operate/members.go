package operate

import (
	"context"
	"fmt"
	"time"

	"hopwire/internal/base/plural"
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

// MemberAction is a change of one member.
type MemberAction string

// The changes of a member.
const (
	AddMember     MemberAction = "add"
	AddLearner    MemberAction = "add-learner"
	PromoteMember MemberAction = "promote"
	RemoveMember  MemberAction = "remove"
)

// Successor is the member to which a master hands over.
type Successor struct {
	Address string `json:"address"`
}

// maxLag is the lag above which a member is behind. A member that keeps up can seem to lack the
// writes of one tick.
const maxLag = 5000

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

// MemberTrouble says what is wrong with a member, as a clause after its address, or returns "".
func MemberTrouble(m *manage.Member) string {
	switch m.Condition {
	case manage.MemberUnreachable:
		text := "cannot be reached"
		if m.SilentMs > 0 {
			text = fmt.Sprint("has not been heard for ",
				(time.Duration(m.SilentMs) * time.Millisecond).Round(time.Second))
		}
		if m.Error != "" {
			text += ": " + m.Error
		}
		return text
	case manage.MemberCopying:
		return "has no copy of the store yet"
	case manage.MemberFull:
		return "has a full disk, and keeps no further writes; free some space"
	case manage.MemberDamaged:
		return "has a damaged store; it rebuilds itself while the group has a master"
	case manage.MemberOtherData:
		return "has a store that is not this group's; give it an empty directory"
	}
	if m.SlowWriteMs > 0 {
		return "has a slow disk: " + writeTime(m.SlowWriteMs)
	}
	if m.Lag > maxLag {
		return "lags by " + plural.Of(m.Lag, "write") + "; check its disk and its network"
	}
	return ""
}

func groupProblems(s *manage.Status) (list []Problem) {
	if line := GroupProblem(s.Group); line != "" {
		list = append(list, Problem{"store", line})
	}
	if s.Group.Full && !s.StoreFull {
		list = append(list, Problem{"store", "no majority of the members has free disk space; " +
			message.StoreFull.Releases()})
	}
	return list
}

func groupWarnings(g *manage.Group) (lines []string) {
	for i := range g.Members {
		if line := memberWarning(&g.Members[i]); line != "" {
			lines = append(lines, line)
		}
	}
	if g.SpareVoters == 0 {
		lines = append(lines, noSpareVoter)
	}
	return lines
}

const noSpareVoter = "if one more voter fails, the group has no majority and confirms nothing"

// memberWarning returns "" for a member without trouble.
func memberWarning(m *manage.Member) string {
	if text := MemberTrouble(m); text != "" {
		return "member " + m.Address + " " + text
	}
	return ""
}
