package server

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/base/progress"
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

func TestTheFindingsNameTheSickMachineOrTheLink(t *testing.T) {
	const last = "if one more voter fails"
	link := func(a, b string, fault member.LinkFault) member.Link {
		return member.Link{Ends: [2]string{a, b}, Fault: fault, LossPercent: 20, Breaks: 4}
	}
	for name, c := range map[string]struct {
		links []member.Link
		third member.Info
		want  []string
	}{
		"two slaves are cut": {links: []member.Link{link("b", "c", member.Cut)},
			want: []string{"b has a faulty link to c: they cannot reach each other", last}},
		"an MTU black hole": {
			links: []member.Link{link("a", "c", member.NoLargePackets),
				link("b", "c", member.NoLargePackets)},
			want: []string{"c has faulty links to a and b: large packets are dropped", last}},
		"one machine loses packets": {
			links: []member.Link{link("a", "b", member.Lossy), link("b", "c", member.Lossy)},
			want:  []string{"b has faulty links to a and c: 20 % of the packets are lost"}},
		"all links flap": {
			links: []member.Link{link("a", "b", member.Flapping), link("a", "c", member.Flapping),
				link("b", "c", member.Flapping)},
			want: []string{"a has a faulty link to b: contact was lost 4 times",
				"a has a faulty link to c", "b has a faulty link to c"}},
		"reads fail": {third: member.Info{Stuck: progress.Reading, StuckError: "EIO"},
			want: []string{"c cannot read its disk: EIO"}},
		"a member has exited after failed reads": {
			third: member.Info{Condition: member.Unreachable, Stuck: progress.Reading, StuckError: "EIO"},
			want: []string{"c cannot be reached; its last report says that it cannot read its disk: EIO",
				last}},
		"writes stall": {third: member.Info{Stuck: progress.Writing},
			want: []string{"c has a disk that does not respond", last}},
		"no route": {third: member.Info{LostRoutes: []string{"west:1"}},
			want: []string{"c cannot reach the bridge's peer at west:1, so a failover"}},
	} {
		c.third.Address = "c"
		c.third.Role = member.RoleSlave
		c.third.Condition = cmp.Or(c.third.Condition, member.OK)
		group := groupOf(&member.Status{Address: "b", Master: "a", Links: c.links, Members: []member.Info{
			{Address: "a", Role: member.RoleMaster, Condition: member.OK},
			{Address: "b", Role: member.RoleSlave, Condition: member.OK}, c.third}})
		h := operate.HealthOf(&manage.Status{Waits: "x", WaitKind: manage.WaitsForMaster, Group: group})
		if !h.Healthy || !slices.EqualFunc(h.Warnings, c.want, strings.Contains) {
			t.Errorf("%s: %q, want %q", name, h.Warnings, c.want)
		}
	}
}

func TestAMasterThatCannotReadIsNotHealthy(t *testing.T) {
	group := groupOf(&member.Status{Address: "a", Master: "a", Members: []member.Info{
		{Address: "a", Role: member.RoleMaster, Condition: member.OK, Stuck: progress.Reading}}})
	h := operate.HealthOf(&manage.Status{Group: group})
	if h.Healthy || !strings.Contains(h.Problems[0].Text, "cannot read its disk") {
		t.Errorf("%+v", h)
	}
}
