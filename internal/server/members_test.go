package server

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/store/replicated/member"
)

func TestHealthWarnsOfEachMemberInTroubleAndOfTheLastSpareVoter(t *testing.T) {
	const last = "if one more voter fails"
	for _, c := range []struct {
		third member.Info
		want  []string
	}{
		{member.Info{Role: member.RoleSlave, Condition: member.OK, Lag: 100}, nil},
		{member.Info{Role: member.RoleSlave, Condition: member.OK, Lag: 9000}, []string{"c lags"}},
		{member.Info{Role: member.RoleSlave, Condition: member.Unreachable, Fault: "no route"},
			[]string{"c cannot be reached: no route", last}},
		{member.Info{Role: member.RoleSlave, Condition: member.DiskFull}, []string{"full disk", last}},
		{member.Info{Role: member.RoleSlave, Condition: member.DiskDamaged}, []string{"damaged", last}},
		{member.Info{Role: member.RoleSlave, Condition: member.OtherData}, []string{"group's", last}},
		{member.Info{Role: member.RoleJoining, Condition: member.Copying}, []string{"no copy", last}},
		{member.Info{Role: member.RoleJoining, Condition: member.OK}, []string{last}},
		{member.Info{Role: member.RoleLearner, Condition: member.OK}, []string{last}},
	} {
		c.third.Address = "c"
		group := groupOf(&member.Status{Address: "b", Master: "a", Members: []member.Info{
			{Address: "a", Role: member.RoleMaster, Condition: member.OK},
			{Address: "b", Role: member.RoleSlave, Condition: member.OK}, c.third}})
		h := operate.HealthOf(&manage.Status{Waits: "x", WaitKind: manage.WaitsForMaster, Group: group})
		if !h.Healthy || len(h.Warnings) != len(c.want) {
			t.Errorf("%+v: %+v", c.third, h)
			continue
		}
		for i, want := range c.want {
			if !strings.Contains(h.Warnings[i], want) {
				t.Errorf("%+v: %q, want %q", c.third, h.Warnings[i], want)
			}
		}
	}
}

func TestAMemberThatHasNeverVotedTakesNoSpareVoterAway(t *testing.T) {
	members := []member.Info{{Role: member.RoleMaster, Condition: member.OK},
		{Role: member.RoleSlave, Condition: member.OK}, {Role: member.RoleSlave, Condition: member.OK},
		{Role: member.RoleJoining, Condition: member.Unreachable, IsNew: true}}
	if spare := groupOf(&member.Status{Members: members}).SpareVoters; spare != 1 {
		t.Errorf("spare voters = %d, want 1", spare)
	}
}

func TestAMasterStartsAgainUnlessItWasAskedToStopOrHasFailed(t *testing.T) {
	b := &Broker{log: slog.New(slog.DiscardHandler)}
	lost, broken := fmt.Errorf("deposed: %w", ErrLeaseLost), errors.New("broken")
	for _, c := range []struct {
		err                error
		asked, transferred bool
		want               error
	}{
		{lost, false, false, ErrLeaseLost},
		{nil, false, true, ErrLeaseLost},
		{broken, false, true, ErrLeaseLost},
		{nil, true, true, nil},
		{lost, true, false, nil},
		{broken, true, false, broken},
		{broken, false, false, broken},
	} {
		if got := b.memberOutcome(c.err, c.asked, c.transferred); !errors.Is(got, c.want) {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
