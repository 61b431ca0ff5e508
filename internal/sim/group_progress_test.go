package sim_test

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/base/progress"
	"hopwire/internal/domain/message"
	"hopwire/internal/sim/group"
	"hopwire/internal/store"
	"hopwire/internal/store/replicated/member"
)

// The tests here are about machines that answer heartbeats, but whose work does not advance.

// setLinks gives all links of some machines, in both directions, the same fault.
func (c *cluster) setLinks(l group.Link, machines ...*group.Machine) {
	for _, m := range machines {
		for _, other := range c.Machines() {
			*m.Link(other) = l
			*other.Link(m) = l
		}
	}
}

// cutRoute makes a machine lose the peer of a bridge, which the other machines still reach.
func (c *cluster) cutRoute(m *group.Machine, peer string) {
	m.Readiness.Unreached = []string{peer}
	for _, other := range c.Machines() {
		other.Readiness.Reached = nil
		if !slices.Contains(other.Readiness.Unreached, peer) {
			other.Readiness.Reached = []string{peer}
		}
	}
}

// writeLarge makes each write larger than a packet.
func (s *scene) writeLarge() {
	s.batch = func(n int) *store.Batch {
		b := s.nextMessage(n)
		b.Ops[1].Message = &message.Message{Content: make([]byte, 2000)}
		return b
	}
}

// showsLinks reports whether a machine shows exactly the links between m and the others as faulty.
func showsLinks(viewer *group.Machine, fault member.LinkFault, m *group.Machine,
	others ...*group.Machine) bool {
	links := viewer.Status().Links
	isMissing := func(other *group.Machine) bool {
		return !slices.ContainsFunc(links, func(l member.Link) bool {
			return l.Fault == fault && slices.Contains(l.Ends[:], m.Address) &&
				slices.Contains(l.Ends[:], other.Address)
		})
	}
	return len(links) == len(others) && !slices.ContainsFunc(others, isMissing)
}

var sicknesses = map[string]func(s *scene, m *group.Machine){
	"large packets are dropped": func(s *scene, m *group.Machine) {
		s.writeLarge()
		s.setLinks(group.Link{DropsLarge: true}, m)
	},
	"large packets are dropped while it is idle": func(s *scene, m *group.Machine) {
		s.busy = false
		s.setLinks(group.Link{DropsLarge: true}, m)
	},
	"packets are lost": func(s *scene, m *group.Machine) {
		s.setLinks(group.Link{LossPercent: 20}, m)
	},
	"reads fail":       func(_ *scene, m *group.Machine) { m.ReadsFail = true },
	"reads stall":      func(_ *scene, m *group.Machine) { m.ReadsStall = true },
	"writes stall":     func(_ *scene, m *group.Machine) { m.LogStalls = true },
	"it lacks a route": func(s *scene, m *group.Machine) { s.cutRoute(m, "west") },
}

func TestASickMasterIsReplacedOnceWithinFifteenSeconds(t *testing.T) {
	for name, sicken := range sicknesses {
		t.Run(name, func(t *testing.T) {
			s := formed(t, group.Options{})
			sick, _ := s.roles()
			sick.Weight = 9
			sicken(s, sick)
			s.expect("another master", 15*time.Second, func() bool {
				return s.Master() != nil && s.Master().Machine() != sick
			})
			s.busy = true
			s.confirms(time.Second)
			s.pause = time.Second
			if n := s.handOversWithin(time.Minute); n > 0 {
				t.Errorf("%d further hand-overs", n)
			}
			s.rests()
		})
	}
}

func TestASickSlaveCausesNoElectionAndDoesNotWinTheNext(t *testing.T) {
	for name, sicken := range sicknesses {
		if name == "reads stall" {
			continue // a slave has no reads that could stall
		}
		t.Run(name, func(t *testing.T) {
			s := formed(t, group.Options{Voters: 5})
			master, slaves := s.roles()
			sick := slaves[0]
			sick.Weight = 9
			sick.Crash()
			sick.Start()
			s.rests()
			sicken(s, sick)
			if n := s.handOversWithin(20 * time.Second); n > 0 {
				t.Errorf("%d elections", n)
			}
			s.busy = false
			s.w.Run(time.Second)
			master.Stop()
			if n := s.handOversWithin(5 * time.Second); n != 1 || s.Master().Machine() == sick {
				t.Errorf("%d elections, or the sick member has won", n)
			}
		})
	}
}

func TestAMasterStaysIfAllMachinesAreEquallySick(t *testing.T) {
	for name, sicken := range sicknesses {
		if name == "reads stall" {
			continue // only the master knows; see TestHandOversBecomeRareIfAFaultMovesWithTheRole
		}
		t.Run(name, func(t *testing.T) {
			s := formed(t, group.Options{})
			for _, m := range s.Machines() {
				sicken(s, m)
			}
			master := s.Master()
			s.stays("the master", 40*time.Second, func() bool { return s.Master() == master })
			s.EndFaults()
			s.stays("the master", 20*time.Second, func() bool { return s.Master() == master })
			s.rests()
		})
	}
}

func TestAFaultBelowTheLimitsKeepsTheMaster(t *testing.T) {
	for name, c := range map[string]struct {
		sicken func(s *scene, m *group.Machine)
		length time.Duration
	}{
		"large packets": {sicknesses["large packets are dropped"], 3 * time.Second},
		"reads fail":    {sicknesses["reads fail"], 4 * time.Second},
		"reads stall":   {sicknesses["reads stall"], 9 * time.Second},
		"writes stall":  {sicknesses["writes stall"], 9 * time.Second},
		"route":         {sicknesses["it lacks a route"], 6 * time.Second},
		"a little loss": {func(s *scene, m *group.Machine) {
			s.setLinks(group.Link{LossPercent: 2}, m)
		}, time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			s := formed(t, group.Options{})
			master := s.Master()
			c.sicken(s, master.Machine())
			s.w.Run(c.length)
			s.EndFaults()
			s.stays("the master", 15*time.Second, func() bool { return s.Master() == master })
		})
	}
}

func TestAMasterKeepsTheRoutesThatASlaveLacks(t *testing.T) {
	s := formed(t, group.Options{})
	master, slaves := s.roles()
	s.cutRoute(master, "west")
	for _, m := range slaves {
		m.Readiness.Unreached = []string{"north"}
	}
	if n := s.handOversWithin(30 * time.Second); n > 0 {
		t.Errorf("%d hand-overs", n)
	}
	for m, want := range map[*group.Machine]string{master: "west", slaves[0]: "north"} {
		if got := infoOf(slaves[1], m).LostRoutes; !slices.Equal(got, []string{want}) {
			t.Errorf("%s has lost the routes %q, want %s", m.Address, got, want)
		}
	}
}

func TestHandOversBecomeRareIfAFaultMovesWithTheRole(t *testing.T) {
	s := formed(t, group.Options{})
	s.busy = false
	for _, m := range s.Machines() {
		m.ReadsStall = true
	}
	if n := s.handOversWithin(5 * time.Minute); n != 3 { // at once, after 30 s, and 2 minutes later
		t.Errorf("%d hand-overs in five minutes", n)
	}
}

func TestTenMinutesOfOverloadCauseNoElection(t *testing.T) {
	for name, overload := range map[string]func(s *scene, m *group.Machine){
		"of the disks": func(s *scene, m *group.Machine) {
			m.Slow = 4*time.Second + s.within(8*time.Second)
		},
		"of the network": func(s *scene, m *group.Machine) {
			for _, other := range s.Machines() {
				*m.Link(other) = group.Link{Delay: 100*time.Millisecond + s.within(100*time.Millisecond),
					BulkDelay: 8 * time.Second, LossPercent: 1}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := formed(t, group.Options{})
			s.pause = 0
			s.writeLarge()
			master, before := s.Master(), s.Stats().Confirmed
			term := master.Machine().Status().Term
			for range 10 * 60 / 5 {
				for _, m := range s.Machines() {
					overload(s, m)
				}
				s.w.Run(5 * time.Second)
			}
			if s.Master() != master || master.Machine().Status().Term != term {
				t.Error("there was an election")
			}
			if n := s.Stats().Confirmed - before; n < 10 {
				t.Errorf("only %d writes were confirmed", n)
			}
		})
	}
}

func TestEveryMemberNamesTheFaultyLinks(t *testing.T) {
	for fault, l := range map[member.LinkFault]group.Link{
		member.NoLargePackets: {DropsLarge: true},
		member.Lossy:          {LossPercent: 20},
	} {
		t.Run(string(fault), func(t *testing.T) {
			s := formed(t, group.Options{})
			master, slaves := s.roles()
			s.setLinks(l, slaves[0])
			for _, viewer := range s.Machines() {
				s.expect("the links are shown", 20*time.Second, func() bool {
					return showsLinks(viewer, fault, slaves[0], master, slaves[1])
				})
			}
			s.rests()
		})
	}
}

func TestBreaksOfALinkAreCountedButRestartsAreNot(t *testing.T) {
	s := formed(t, group.Options{})
	s.busy = false
	master, slaves := s.roles()
	for breaks := range 3 {
		if links := master.Status().Links; links != nil {
			t.Fatalf("after %d breaks: %+v", breaks, links)
		}
		slaves[1].Crash()
		s.w.Run(2 * time.Second)
		s.rests()
		slaves[0].Pause(false) // it must not blame the others for its own pause
		s.w.Run(2 * time.Second)
		s.rests()
	}
	if !showsLinks(master, member.Flapping, slaves[0], master) {
		t.Errorf("the links are %+v", master.Status().Links)
	}
	s.expect("the breaks are forgotten", 6*time.Minute, func() bool {
		return master.Status().Links == nil
	})
}

func TestAGroupWhoseSlavesCannotReachEachOtherHasNoSpareVoter(t *testing.T) {
	for fault, l := range map[member.LinkFault]group.Link{
		member.Cut:            {Cut: true},
		member.NoLargePackets: {DropsLarge: true},
	} {
		for voters, want := range map[int]int{3: 0, 5: 2} {
			t.Run(string(fault), func(t *testing.T) {
				s := formed(t, group.Options{Voters: voters})
				master, slaves := s.roles()
				*slaves[0].Link(slaves[1]) = l
				s.expect("the link is shown", 10*time.Second, func() bool {
					return showsLinks(master, fault, slaves[0], slaves[1])
				})
				if got := master.Status().SpareVoters(); got != want {
					t.Errorf("%d of %d voters may fail, want %d", got, voters, want)
				}
				s.expect("a slave does not stand by", time.Second, func() bool { return !standsBy(slaves[1]) })
				s.rests()
			})
		}
	}
}

func TestASlaveWhoseLinkHasStalledRelaysAgainLaterAfterEachRelapse(t *testing.T) {
	s := formed(t, group.Options{})
	_, slaves := s.roles()
	stalls := func() bool { return slaves[0].Status().MasterLinkStalls }
	for _, recovery := range []time.Duration{10 * time.Second, 20 * time.Second} {
		s.setLinks(group.Link{DropsLarge: true}, slaves[0])
		s.expect("the link stalls", 6*time.Second, stalls)
		s.Heal()
		s.stays("the link is not trusted", recovery-time.Second, stalls)
		s.expect("the link is trusted", 4*time.Second, func() bool { return !stalls() })
		if slaves[1].Status().MasterLinkStalls {
			t.Error("the sound slave does not trust its link")
		}
	}
}

func TestEveryMemberNamesADiskThatIsStuck(t *testing.T) {
	s := formed(t, group.Options{})
	master, slaves := s.roles()
	slaves[0].LogStalls = true
	slaves[1].ReadsFail = true
	s.w.Run(7 * time.Second)
	for _, viewer := range s.Machines() {
		writer, reader := infoOf(viewer, slaves[0]), infoOf(viewer, slaves[1])
		if writer.Stuck != progress.Writing || reader.Stuck != progress.Reading ||
			reader.StuckError == "" || infoOf(viewer, master).Stuck != "" {
			t.Errorf("%s sees %+v", viewer.Address, viewer.Status().Members)
		}
	}
	if got := master.Status().SpareVoters(); got != 0 {
		t.Errorf("%d voters may fail", got)
	}
}
