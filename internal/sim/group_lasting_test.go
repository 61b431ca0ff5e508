package sim_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/sim/group"
)

// playLastingRound causes faults, and ends only those within a bare majority of the voters. The
// other machines keep theirs, and so do their links.
func (s *story) playLastingRound() {
	voters := s.voters()
	shuffle(s.cluster, voters)
	healthy := voters[:len(voters)/2+1]
	faults := append(slices.Clone(s.faults), s.crashAtStarts)
	for _, m := range s.Machines() {
		if slices.Contains(healthy, m) && s.rnd.IntN(3) > 0 {
			continue
		}
		for range 1 + s.rnd.IntN(2) {
			oneOf(s.cluster, faults...)(m)
			s.w.Run(s.within(time.Second))
		}
	}
	s.Repair(healthy...)
	s.requireProgress()
	s.settle()
}

// crashAtStarts restarts a machine several times, each time before it has recovered.
func (s *story) crashAtStarts(m *group.Machine) func() {
	for range 2 + s.rnd.IntN(4) {
		m.Crash()
		m.Start()
		s.w.Run(s.within(oneOf[time.Duration](s.cluster, 0, 10, 100, 1500) * time.Millisecond))
	}
	return func() {}
}

// requireProgress demands several writes, seconds apart. One write could slip through before a
// fault has had its effect.
func (c *cluster) requireProgress() {
	for range 3 {
		c.w.Run(2 * time.Second)
		before := c.Stats().Confirmed
		if !c.await(time.Minute, func() bool { return c.Stats().Confirmed > before }) {
			c.broken = append(c.broken,
				fmt.Sprintf("nothing is confirmed while faults last: %v", c.Unsettled()))
			return
		}
	}
}

func TestAGroupWithoutAHealthyMajorityFailsTheCheckOfProgress(t *testing.T) {
	c := newCluster(1, group.Options{Voters: 3})
	c.Start()
	c.settle()
	c.Machine("m1").Crash()
	c.Machine("m2").LogStalls = true
	c.Repair(c.Machine("m3"))
	c.requireProgress()
	if want := "nothing is confirmed"; len(c.broken) != 1 || !strings.HasPrefix(c.broken[0], want) {
		t.Errorf("broken rules = %q, want only %q", c.broken, want)
	}
}

func TestAFullMasterHandsOverToAMajorityThatItHearsOnlyInPart(t *testing.T) {
	s := formed(t, group.Options{})
	master, slaves := s.roles()
	slaves[0].Link(master).Cut = true
	master.SetCapacity(1, 8000)
	s.requireProgress()
}

func TestAMasterGivesUpIfOnlyItsOwnMajorityHasAStalledDisk(t *testing.T) {
	for name, isCutBothWays := range map[string]bool{"one way": false, "both ways": true} {
		t.Run(name, func(t *testing.T) {
			s := formed(t, group.Options{Voters: 5})
			master, slaves := s.roles()
			slaves[0].LogStalls = true
			for _, unreachable := range slaves[2:] {
				master.Link(unreachable).Cut = true
				unreachable.Link(master).Cut = isCutBothWays
			}
			s.requireProgress()
		})
	}
}

func TestAMasterStaysIfNoMajorityCanSync(t *testing.T) {
	s := formed(t, group.Options{Voters: 3})
	master, slaves := s.roles()
	slaves[0].LogStalls = true
	master.Link(slaves[1]).Cut = true
	slaves[1].Link(master).Cut = true
	s.w.Run(time.Minute)
	if got := s.Master(); got == nil || got.Machine() != master || s.Stats().Masters != 1 {
		t.Errorf("after %d masters, %s is not master any more", s.Stats().Masters, master.Address)
	}
}
