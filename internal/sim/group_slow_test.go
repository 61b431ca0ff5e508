package sim_test

import (
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim/group"
	"hopwire/internal/store"
	"hopwire/internal/store/replicated/member"
)

// handOversWithin runs the group, and returns how many new masters it has had meanwhile.
func (s *scene) handOversWithin(d time.Duration) int {
	before := s.Stats().Masters
	s.w.Run(d)
	return s.Stats().Masters - before
}

func TestAMasterHandsOverOnlyIfAnotherWouldBeMuchQuicker(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		master, second, third time.Duration
		thirdIsDown           bool
		want                  int
	}{
		"its disk is slow":               {master: 200 * ms, want: 1},
		"its disk is very slow":          {master: 2000 * ms, want: 1},
		"just slow enough":               {master: 55 * ms, want: 1},
		"too little to gain":             {master: 45 * ms},
		"over four times the others":     {master: 450 * ms, second: 100 * ms, third: 100 * ms, want: 1},
		"under three times the others":   {master: 250 * ms, second: 100 * ms, third: 100 * ms},
		"all disks are slow":             {master: 200 * ms, second: 200 * ms, third: 200 * ms},
		"a majority has slow disks":      {master: 200 * ms, second: 200 * ms},
		"the majority needs its disk":    {master: 200 * ms, thirdIsDown: true},
		"only the disk of a slave is so": {second: 2000 * ms},
	} {
		t.Run(name, func(t *testing.T) {
			s := formed(t, group.Options{})
			master, slaves := s.roles()
			master.Slow = c.master
			slaves[0].Slow = c.second
			slaves[1].Slow = c.third
			if c.thirdIsDown {
				slaves[1].Crash()
			}
			soon := s.handOversWithin(30 * time.Second)
			if later := s.handOversWithin(time.Minute); soon != c.want || later != 0 {
				t.Errorf("%d hand-overs and later %d, want %d", soon, later, c.want)
			}
			s.rests()
		})
	}
}

func TestAShortStallOfItsDiskKeepsTheMaster(t *testing.T) {
	s := formed(t, group.Options{})
	master, _ := s.roles()
	for range 5 {
		master.Slow = 200 * time.Millisecond
		n := s.handOversWithin(4 * time.Second)
		master.Slow = 0
		n += s.handOversWithin(5 * time.Second)
		if n > 0 {
			t.Fatal("it has handed over")
		}
	}
}

func TestANearlyIdleMasterHandsOverOnlyWhenItsWaitsAddUp(t *testing.T) {
	s := formed(t, group.Options{})
	master, _ := s.roles()
	s.pause = 5 * time.Second
	handsOverWithin := func(writes int) bool {
		before := s.Stats()
		handedOver := func() bool { return s.Stats().Masters > before.Masters }
		s.expect("writes", 2*time.Minute, func() bool {
			return handedOver() || s.Stats().Confirmed >= before.Confirmed+writes
		})
		return handedOver()
	}
	for range 2 { // the sound writes in between end the first streak
		master.Slow = 0
		s.w.Run(15 * time.Second)
		master.Slow = 200 * time.Millisecond
		if handsOverWithin(13) {
			t.Fatal("it has handed over after less than 3 s of waiting")
		}
	}
	if !handsOverWithin(5) {
		t.Error("it stays after more than 3 s of waiting")
	}
}

func TestHandOversBecomeRareIfEveryMastersDiskIsSlow(t *testing.T) {
	s := formed(t, group.Options{})
	s.pause = time.Second
	handOvers := 0
	for range 10 * 60 {
		for _, m := range s.Machines() {
			m.Slow = 0
		}
		if master := s.Master(); master != nil {
			master.Machine().Slow = 200 * time.Millisecond
		}
		handOvers += s.handOversWithin(time.Second)
	}
	if handOvers != 3 { // at once, after 30 s, and after 2 minutes more
		t.Errorf("%d hand-overs in ten minutes", handOvers)
	}
}

func TestEveryMemberKnowsASlowDiskAndItsMemberIsNotPreferred(t *testing.T) {
	s := formed(t, group.Options{})
	_, slaves := s.roles()
	slow := slaves[0]
	s.pause = time.Second // so that it keeps up
	slow.Stop()
	s.w.Run(time.Second)
	slow.Weight = 9
	slow.Slow = 110 * time.Millisecond
	slow.Start()
	s.w.Run(20 * time.Second)
	for _, m := range s.Machines() {
		for _, x := range m.Status().Members {
			if (x.SlowWrite > 0) != (x.Address == slow.Address) {
				t.Errorf("%s sees %+v", m.Address, x)
			}
		}
	}
	s.busy = false
	s.w.Run(2 * time.Second) // it catches up
	s.Master().Machine().Stop()
	s.w.Run(2 * time.Second)
	if next, _ := s.roles(); next == slow {
		t.Error("the member with the slow disk has become master")
	}
}

func TestAMasterOutlastsAPauseBelowTheElectionTimeout(t *testing.T) {
	s := formed(t, group.Options{Tuning: member.Tuning{ElectionTimeout: 5 * time.Second}})
	for _, c := range []struct {
		pause time.Duration
		want  int
	}{{4500 * time.Millisecond, 0}, {6 * time.Second, 1}} {
		master, _ := s.roles()
		master.Pause(false)
		n := s.handOversWithin(c.pause)
		master.Resume()
		n += s.handOversWithin(10 * time.Second)
		if n != c.want {
			t.Errorf("a pause of %v has caused %d elections", c.pause, n)
		}
		s.confirms(time.Second)
	}
}

func TestASplitVoteDoesNotCostASecondElectionTimeout(t *testing.T) {
	const timeout = 10 * time.Second
	s := formed(t, group.Options{Tuning: member.Tuning{ElectionTimeout: timeout},
		Jitter: 100 * time.Millisecond}) // so that the slaves often campaign at once
	s.pause = time.Second
	for range 12 {
		master, _ := s.roles()
		master.Crash()
		s.expect("a new master", timeout*3/2, func() bool { return s.Master() != nil })
		master.Start()
		s.w.Run(3 * time.Second)
	}
}

// The group checks that two leases never overlap.
func TestALongerElectionTimeoutOfTheMasterAloneMakesNoSecondMaster(t *testing.T) {
	s := newScene(t, group.Options{})
	founder := s.Machines()[0]
	founder.ElectionTimeout = 10 * time.Second
	s.rests()
	if master, _ := s.roles(); master != founder {
		t.Fatalf("%s is the master", master.Address)
	}
	s.Partition(founder)
	s.confirms(3 * time.Second)
	s.rests()
}

func TestALargeWriteGoesThroughRaftInSmallStepsAndBesideAChange(t *testing.T) {
	const fragment = 100
	s := formed(t, group.Options{Tuning: member.Tuning{FragmentBytes: fragment}})
	s.pause = 0
	s.batch = func(n int) *store.Batch {
		b := s.nextMessage(n)
		b.Ops[1].Message = &message.Message{Content: make([]byte, 100*fragment)}
		return b
	}
	s.confirms(time.Second)
	if got := s.Stats().LargestLogWrite; got > 10*fragment {
		t.Errorf("one step has handled %d bytes", got)
	}
	learner := s.AddMachine()
	learner.Start()
	if err := s.change(member.AddLearner, learner); err != nil {
		t.Fatal(err)
	}
	s.batch = s.nextMessage
	s.pause = 100 * time.Millisecond
	s.Master().Machine().Crash()
	s.rests()
}

// A store that flushes or compacts makes a write wait for many syncs. If all disks are slow, each
// member has such long stalls in turn, so another master would gain nothing.
func TestIfAllDisksAreSlowOnlyAVeryLongStallCostsTheMasterItsRole(t *testing.T) {
	s := formed(t, group.Options{})
	master, _ := s.roles()
	for _, m := range s.Machines() {
		m.Slow = 500 * time.Millisecond
	}
	s.w.Run(20 * time.Second)
	master.LogStalls = true
	if n := s.handOversWithin(50 * time.Second); n != 0 {
		t.Fatalf("%d hand-overs before the others could have made a hundred writes", n)
	}
	if n := s.handOversWithin(15 * time.Second); n != 1 {
		t.Errorf("%d hand-overs after that, want 1", n)
	}
}
