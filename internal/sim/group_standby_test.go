package sim_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/sim/group"
	"hopwire/internal/store/replicated/member"
)

func standsBy(m *group.Machine) bool { return m.Status() != nil && m.Status().StandsBy }

// stays expects a condition to hold for some time.
func (s *scene) stays(what string, d time.Duration, is func() bool) {
	s.t.Helper()
	if s.await(d, func() bool { return !is() }) {
		s.t.Fatalf("not for %v: %s", d, what)
	}
}

func TestARestartedMemberStandsByOnlyWhenTheMasterCouldStop(t *testing.T) {
	for name, fault := range map[string]func(m, master, other *group.Machine){
		"the master has its old address":      func(m, x, _ *group.Machine) { x.Link(m).Cut = true },
		"the other slave has its old address": func(m, _, x *group.Machine) { x.Link(m).Cut = true },
		"it does not reach the master":        func(m, x, _ *group.Machine) { m.Link(x).Cut = true },
		"it does not reach the other slave":   func(m, _, x *group.Machine) { m.Link(x).Cut = true },
		"it gets no entries": func(m, master, _ *group.Machine) {
			master.Link(m).BulkDelay = 10 * time.Second
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := formed(t, group.Options{})
			master, slaves := s.roles()
			m := slaves[0]
			m.Stop()
			s.stays("the other slave stands by", 3*time.Second, func() bool { return standsBy(slaves[1]) })
			fault(m, master, slaves[1])
			m.Start()
			s.stays("it does not stand by", 5*time.Second, func() bool { return !standsBy(m) })
			s.Heal()
			s.expect("it stands by", 20*time.Second, func() bool { return standsBy(m) })
			master.Stop()
			s.confirms(time.Second)
		})
	}
}

func TestAnEmptyMemberStandsByOnlyWhenItHasItsVote(t *testing.T) {
	s := newScene(t, group.Options{})
	empty := s.Machines()[0].Image()
	s.rests()
	master, slaves := s.roles()
	m := slaves[0]
	m.SetDisk(empty)
	m.Start()
	s.expect("it stands by", 20*time.Second, func() bool { return standsBy(m) })
	s.stays("it stands by under load", 3*time.Second, func() bool { return standsBy(m) })
	master.Crash()
	s.confirms(3 * time.Second)
}

// In Kubernetes, a name server may give out a replaced pod's old address for half a minute.
func TestASlaveKeepsStandingByWhileARestartedMemberWaitsForItsLink(t *testing.T) {
	s := formed(t, group.Options{})
	_, slaves := s.roles()
	restarted, other := slaves[0], slaves[1]
	s.expect("the other slave stands by", 20*time.Second, func() bool { return standsBy(other) })
	restarted.Stop()
	other.Link(restarted).Cut = true
	restarted.Start()
	s.stays("the other slave stands by", 30*time.Second, func() bool { return standsBy(other) })
	if standsBy(restarted) {
		t.Fatal("both slaves stand by, although they could elect no master")
	}
}

func TestNeitherOfTwoRestartedSlavesStandsByWithoutTheirLink(t *testing.T) {
	s := formed(t, group.Options{})
	_, slaves := s.roles()
	a, b := slaves[0], slaves[1]
	a.Stop()
	b.Stop()
	s.expect("both have stopped", time.Second, func() bool { return !standsBy(a) && !standsBy(b) })
	a.Link(b).Cut = true
	a.Start()
	b.Start()
	s.stays("neither stands by", 30*time.Second, func() bool { return !standsBy(a) && !standsBy(b) })
	s.Heal()
	s.expect("both stand by", 20*time.Second, func() bool { return standsBy(a) && standsBy(b) })
}

func TestAMemberOfATooOldReleaseIsShutOutUntilItIsUpgraded(t *testing.T) {
	s := formed(t, group.Options{})
	master, slaves := s.roles()
	old := slaves[0]
	old.Stop()
	old.Version = "0.9.0"
	old.Start()
	s.expect("the master names the cure", 10*time.Second, func() bool {
		return slices.ContainsFunc(master.Status().Members, func(m member.Info) bool {
			return m.Condition == member.Unreachable && strings.Contains(m.Fault, "to 0.10.0 first")
		})
	})
	s.confirms(time.Second)
	slaves[1].Crash()
	s.confirmsNothing(10 * time.Second)
	old.Stop()
	old.Version = "0.10.0"
	old.Start()
	s.confirms(20 * time.Second)
}
