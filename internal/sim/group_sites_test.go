package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/sim/generate"
	"hopwire/internal/sim/group"
	"hopwire/internal/store/replicated/member"
)

// twoSites returns a busy group with three voters, and three learners that are 80 ms away.
func twoSites(t *testing.T) (s *scene, near, far []*group.Machine) {
	s = formed(t, group.Options{Learners: 3})
	near, far = s.Machines()[:3], s.Machines()[3:]
	for _, a := range near {
		for _, b := range far {
			a.Link(b).Delay = 80 * time.Millisecond
			b.Link(a).Delay = 80 * time.Millisecond
		}
	}
	s.pause = 20 * time.Millisecond
	s.w.Run(time.Second)
	return s, near, far
}

// isAt reports whether exactly these machines vote, and one of them is the master.
func (c *cluster) isAt(site []*group.Machine) bool {
	return c.Master() != nil && !c.Master().Machine().Status().Switching &&
		slices.Equal(c.voters(), site)
}

func infoOf(viewer, m *group.Machine) member.Info {
	list := viewer.Status().Members
	return list[slices.IndexFunc(list, func(x member.Info) bool { return x.Address == m.Address })]
}

func crashAll(site []*group.Machine) {
	for _, m := range site {
		m.Crash()
	}
}

func (s *scene) recover(asked *group.Machine) (result error) {
	s.t.Helper()
	ended := false
	asked.Recover(func(err error) {
		ended = true
		result = err
	})
	s.expect("the request is answered", time.Second, func() bool { return ended })
	return result
}

func (s *scene) mustRecover(asked *group.Machine) {
	s.t.Helper()
	s.expect("a best copy", 5*time.Second, func() bool { return asked.Status().BestCopy != "" })
	founder := s.Machine(asked.Status().BestCopy)
	if err := s.recover(asked); err != nil {
		s.t.Fatal(err)
	}
	s.expect("the founder serves", 2*time.Second, founder.IsServing)
}

func TestASwitchThereAndBackTakesOneHandOverEach(t *testing.T) {
	s, near, far := twoSites(t)
	for _, site := range [][]*group.Machine{far, near} {
		masters := s.Stats().Masters
		for range 2 { // the second changes nothing
			if err := s.change(member.Switch, site[1]); err != nil {
				t.Fatal(err)
			}
			s.expect("the votes have moved", 3*time.Second, func() bool { return s.isAt(site) })
			s.confirms(time.Second)
			s.w.Run(time.Second)
		}
		if n := s.Stats().Masters - masters; n != 1 {
			t.Errorf("new masters = %d, want 1", n)
		}
	}
	s.rests()
}

func TestASwitchIsRefusedUnlessAllOfTheOtherSiteAreReady(t *testing.T) {
	for want, fault := range map[string]func(*group.Machine){
		"m6 is not up to date": (*group.Machine).Crash,
		"m6 could not serve":   func(m *group.Machine) { m.Readiness.Expired = true },
		"m6 has other users": func(m *group.Machine) {
			m.Readiness.Digests = map[string]string{"users": "old"}
		},
	} {
		t.Run(want, func(t *testing.T) {
			s, near, far := twoSites(t)
			s.Master().Machine().Readiness.Digests = map[string]string{"users": "new"}
			fault(far[2])
			s.w.Run(time.Second)
			if err := s.change(member.Switch, far[0]); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("error = %v, want %q", err, want)
			}
			if !s.isAt(near) {
				t.Error("the voters have changed")
			}
		})
	}
}

// Faults hit at any step of a switch. Once it has been accepted, it must end by itself.
func TestAnInterruptedSwitchEndsForEverySeed(t *testing.T) {
	first, count := share(t, 100)
	generate.Sweep(t.Context(), first, count, func(seed uint64) {
		s := &story{cluster: newCluster(seed,
			group.Options{Voters: 3, Learners: 3, Jitter: 30 * time.Millisecond})}
		near, far := s.Machines()[:3], s.Machines()[3:]
		s.chooseFaults()
		s.faults = append(s.faults, func(*group.Machine) func() {
			s.Partition(near...)
			return s.Heal
		})
		s.settle()
		accepted := false
		s.Master().Change(member.Switch, far[0].Address, func(err error) { accepted = err == nil })
		for range 3 {
			s.w.Run(s.within(400 * time.Millisecond))
			s.w.After(s.within(3*time.Second), oneOf(s.cluster, s.faults...)(s.victim()))
		}
		s.w.Run(3 * time.Second)
		s.settle()
		if s.broken != nil {
			t.Errorf("seed %d: %s", seed, s.broken[0])
		} else if !s.isAt(far) && (accepted || !s.isAt(near)) {
			t.Errorf("seed %d: members = %+v", seed, s.Master().Machine().Status().Members)
		}
	})
}

func TestBothSitesKnowHowFarTheLearnersAreBehind(t *testing.T) {
	s, near, far := twoSites(t)
	check := func(want time.Duration) {
		t.Helper()
		for _, viewer := range s.Machines() {
			got := infoOf(viewer, far[0])
			if !got.IsBehindKnown || (got.Behind-want).Abs() > time.Second {
				t.Errorf("%s sees %+v, want about %v behind", viewer.Address, got, want)
			}
		}
	}
	check(0)
	s.Partition(near...)
	s.w.Run(10 * time.Second)
	check(10 * time.Second)
	s.rests()
	check(0)
}

func TestARecoveryIsRefusedWhileAnyMemberHearsAMaster(t *testing.T) {
	s, near, far := twoSites(t)
	for _, m := range near {
		m.Link(far[0]).Cut = true
	}
	s.w.Run(10 * time.Second)
	for _, m := range s.Machines() {
		if err := s.recover(m); err == nil {
			t.Errorf("%s has begun a recovery", m.Address)
		}
	}
	s.rests()
}

func TestARecoveryTakesTheLongestLogAndItsSiteGetsTheVotes(t *testing.T) {
	s, near, far := twoSites(t)
	s.Partition(far[0], far[2])
	s.w.Run(2 * time.Second)
	crashAll(near)
	s.Heal()
	s.w.Run(time.Second)
	confirmed := s.Stats().Confirmed
	s.busy = false
	s.mustRecover(far[0])
	if !far[1].IsServing() || far[1].Writes() < confirmed {
		t.Fatalf("%s serves with %d writes, want m5 with %d", s.Master().Machine().Address,
			s.Master().Writes(), confirmed)
	}
	s.busy = true
	s.w.Run(5 * time.Second)
	far[1].Crash() // the other two have their votes by now
	s.confirms(3 * time.Second)
	if !s.isAt(far) {
		t.Errorf("members = %+v, want the voters at the far site", s.Master().Machine().Status().Members)
	}
}

func TestAnOldGroupStopsForGoodWhenOneMemberHearsItsSuccessor(t *testing.T) {
	s, near, far := twoSites(t)
	old, slaves := s.roles()
	s.Partition(near...)
	s.mustRecover(far[0])
	if !old.IsServing() {
		t.Fatal("the old master has stopped before it could know")
	}
	writes := old.Writes()
	s.Master().Machine().Link(slaves[0]).Cut = false
	s.expect("the old master stops", time.Second, func() bool { return !old.IsServing() })
	for _, then := range []func(){s.Heal, func() {
		s.Partition(near...)
		crashAll(near)
		s.Start()
	}} {
		then()
		s.w.Run(10 * time.Second)
		for _, m := range near {
			s.hasProblem(m, member.Superseded)
			if m.IsServing() || m.Writes() < writes {
				t.Errorf("%s: serving = %t with %d writes, want false with %d", m.Address, m.IsServing(),
					m.Writes(), writes)
			}
		}
	}
	for _, m := range near {
		m.Harm(group.Wipe)
	}
	s.rests()
	if err := s.change(member.Switch, near[0]); err != nil {
		t.Fatal(err)
	}
	s.expect("the votes are back", 3*time.Second, func() bool { return s.isAt(near) })
}

func TestASiteThatReturnsListensForASuccessorBeforeItServes(t *testing.T) {
	for name, harm := range map[string]func(*group.Machine){
		"with its disks":   func(*group.Machine) {},
		"with empty disks": func(m *group.Machine) { m.Harm(group.Wipe) },
	} {
		t.Run(name, func(t *testing.T) {
			s, near, far := twoSites(t)
			s.Partition(near...)
			crashAll(near)
			s.mustRecover(far[0])
			masters := s.Stats().Masters
			for _, m := range near {
				harm(m)
			}
			s.Start()
			s.w.Run(4 * time.Second) // as long as a dial to a silent host can last
			s.Heal()
			s.w.Run(10 * time.Second)
			if n := s.Stats().Masters - masters; n != 0 {
				t.Errorf("further masters = %d, want 0", n)
			}
		})
	}
}

func TestVotersStartWithoutTheirLearners(t *testing.T) {
	s, near, _ := twoSites(t)
	crashAll(s.Machines())
	s.Repair(near...)
	s.confirms(8 * time.Second)
}

func TestARemovedMemberCannotStopItsGroup(t *testing.T) {
	s, _, far := twoSites(t)
	s.Partition(far[0])
	if err := s.change(member.Remove, far[0]); err != nil {
		t.Fatal(err)
	}
	old, _ := s.roles()
	s.expect("a best copy", 5*time.Second, func() bool { return far[0].Status().BestCopy != "" })
	if err := s.recover(far[0]); err != nil {
		t.Fatal(err)
	}
	s.Heal()
	s.w.Run(10 * time.Second)
	for _, m := range s.Machines() {
		got := m.Status()
		if m != far[0] && (got.Master != old.Address || got.OtherMaster != far[0].Address) {
			t.Errorf("status = %+v, want the master %s, and m4 as another", got, old.Address)
		}
	}
}

func TestTwoLostDisksAreNamedAndRecoveredFromAnyMember(t *testing.T) {
	s := formed(t, group.Options{})
	master, slaves := s.roles()
	master.Harm(group.Wipe)
	slaves[0].Harm(group.Wipe)
	s.Start()
	s.w.Run(5 * time.Second)
	for _, m := range s.Machines() {
		got := m.Status().Problem
		if !strings.Contains(got.Text, "waiting will not help") ||
			!strings.HasSuffix(got.Fix, slaves[1].Address) {
			t.Errorf("%s advises %q, want a recovery on %s", m.Address, got, slaves[1].Address)
		}
	}
	s.mustRecover(master)
	s.rests()
	if !s.isAt(s.Machines()) {
		t.Error("not all members vote again")
	}
}

// The first site is lost at any moment, also within a switch, and faults hit the recovery.
func TestARecoveryKeepsWhatAnySurvivorHasForEverySeed(t *testing.T) {
	first, count := share(t, 100)
	generate.Sweep(t.Context(), first, count, func(seed uint64) {
		c := newCluster(seed, group.Options{Voters: 3, Learners: 3, Jitter: 30 * time.Millisecond,
			DiskJitter: 20 * time.Millisecond, Tuning: member.Tuning{FragmentBytes: 300}})
		near, far := c.Machines()[:3], c.Machines()[3:]
		c.settle()
		if c.rnd.IntN(2) == 0 {
			c.Master().Change(member.Switch, far[0].Address, func(error) {})
		}
		oneOf(c, far...).Pause(false)
		c.w.Run(c.within(time.Second))
		crashAll(near)
		c.Repair(far...)
		c.busy = false
		c.w.Run(5 * time.Second)
		most := max(far[0].Writes(), far[1].Writes(), far[2].Writes())
		for try := 0; try < 10 && c.Master() == nil; try++ {
			oneOf(c, far...).Recover(func(error) {})
			c.w.Run(c.within(300 * time.Millisecond))
			oneOf(c, far...).Crash()
			c.Repair(far...)
			c.w.Run(10 * time.Second)
		}
		if c.Master() == nil || c.Master().Writes() < most {
			t.Errorf("seed %d: no master has %d writes: %+v", seed, most, far[0].Status())
			return
		}
		c.busy = true
		for _, m := range near {
			m.Harm(group.Wipe)
		}
		c.settle()
		if c.broken != nil {
			t.Errorf("seed %d: %s", seed, c.broken[0])
		}
	})
}
