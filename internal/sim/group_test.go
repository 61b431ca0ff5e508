package sim_test

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim/group"
	"hopwire/internal/store"
	"hopwire/internal/store/replicated/member"
	"hopwire/internal/store/storetest"
)

// The tests here lead a replicated store into situations that random runs rarely reach. Several are
// faults that other systems have had. The group checks its rules throughout.

// scene is a cluster in a test, which fails if a rule is broken.
type scene struct {
	*cluster
	t     *testing.T
	trace []string
}

// newScene returns a group whose machines are still switched off.
func newScene(t *testing.T, o group.Options) *scene {
	t.Parallel()
	s := &scene{t: t}
	o.Voters, o.Trace = max(o.Voters, 3), func(line string) { s.trace = append(s.trace, line) }
	s.cluster = newCluster(1, o)
	t.Cleanup(func() {
		for _, rule := range s.broken {
			t.Error(rule)
		}
		for i := max(0, len(s.trace)-60); t.Failed() && i < len(s.trace); i++ {
			t.Log(s.trace[i])
		}
	})
	return s
}

// formed returns a group at rest, whose master is about to write.
func formed(t *testing.T, o group.Options) *scene {
	s := newScene(t, o)
	s.rests()
	return s
}

func (s *scene) rests() {
	s.t.Helper()
	s.settle()
	if s.broken != nil {
		s.t.FailNow()
	}
}

// roles returns the master's machine and the others.
func (s *scene) roles() (master *group.Machine, slaves []*group.Machine) {
	master = s.Master().Machine()
	return master, slices.DeleteFunc(slices.Clone(s.Machines()),
		func(m *group.Machine) bool { return m == master })
}

func (s *scene) expect(what string, limit time.Duration, is func() bool) {
	s.t.Helper()
	if !s.await(limit, is) {
		s.t.Fatalf("not within %v: %s", limit, what)
	}
}

// confirms expects a write that begins after now to be confirmed.
func (s *scene) confirms(limit time.Duration) {
	s.t.Helper()
	before := s.Stats().Confirmed
	s.expect("a write is confirmed", limit, func() bool { return s.Stats().Confirmed > before+1 })
}

// confirmsNothing expects no confirmation, apart from one that is under way.
func (s *scene) confirmsNothing(d time.Duration) {
	s.t.Helper()
	s.w.Run(10 * time.Millisecond)
	before := s.Stats().Confirmed
	s.w.Run(d)
	if n := s.Stats().Confirmed - before; n > 0 {
		s.t.Fatalf("%d writes were confirmed", n)
	}
}

func (s *scene) hasProblem(m *group.Machine, kind member.ProblemKind) {
	s.t.Helper()
	if got := m.Status().Problem; got.Kind != kind {
		s.t.Fatalf("%s has the problem %q (%s), want %q", m.Address, got.Kind, got.Text, kind)
	}
}

// change makes a change of the members, and returns its result.
func (s *scene) change(kind member.ChangeKind, m *group.Machine) (result error) {
	s.t.Helper()
	ended := false
	s.Master().Change(kind, m.Address, func(err error) { ended, result = true, err })
	s.expect("the change ends", 10*time.Second, func() bool { return ended })
	return result
}

func TestAGroupGoesOnWhateverHappensToItsMaster(t *testing.T) {
	const election, stall = 3 * time.Second, 15 * time.Second
	for name, c := range map[string]struct {
		limit time.Duration
		fault func(s *scene, m, other, third *group.Machine)
	}{
		"crash":   {election, func(_ *scene, m, _, _ *group.Machine) { m.Crash() }},
		"stop":    {time.Second / 2, func(_ *scene, m, _, _ *group.Machine) { m.Stop() }},
		"freeze":  {election, func(_ *scene, m, _, _ *group.Machine) { m.Pause(false) }},
		"suspend": {election, func(_ *scene, m, _, _ *group.Machine) { m.Pause(true) }},
		"isolate": {election, func(s *scene, m, _, _ *group.Machine) { s.Partition(m) }},
		"mute": {election, func(_ *scene, m, a, b *group.Machine) {
			m.Link(a).Cut, m.Link(b).Cut = true, true
		}},
		"deaf": {2 * election, func(_ *scene, m, a, b *group.Machine) {
			a.Link(m).Cut, b.Link(m).Cut = true, true
		}},
		"one slave unreachable": {time.Second / 2, func(_ *scene, m, a, _ *group.Machine) {
			a.Link(m).Cut, m.Link(a).Cut = true, true
		}},
		"log stalls":   {stall, func(_ *scene, m, _, _ *group.Machine) { m.LogStalls = true }},
		"store stalls": {stall, func(_ *scene, m, _, _ *group.Machine) { m.StoreStalls = true }},
		"disk full":    {stall, func(_ *scene, m, _, _ *group.Machine) { m.SetCapacity(1, 8000) }},
	} {
		t.Run(name, func(t *testing.T) {
			s := formed(t, group.Options{})
			master, slaves := s.roles()
			s.confirms(time.Second)
			c.fault(s, master, slaves[0], slaves[1])
			s.confirms(c.limit)
			s.w.Run(3 * time.Second)
			s.confirms(time.Second)
			s.rests()
		})
	}
}

func TestAGroupLosesAndRegainsItsMajorityAHundredTimes(t *testing.T) {
	s := formed(t, group.Options{})
	for i := range 100 {
		for _, m := range []*group.Machine{s.Machines()[i%3], s.Machines()[(i+1)%3]} {
			if i%2 == 0 {
				m.Crash()
			} else {
				s.Partition(m)
			}
		}
		s.confirmsNothing(time.Second + s.within(2*time.Second))
		if master := s.Master(); master != nil && master.Leased() {
			t.Fatal("a master without a majority has a lease")
		}
		s.EndFaults()
		s.confirms(5 * time.Second)
	}
	s.rests()
}

func TestAGroupLosesNothingWhenAllMembersLosePower(t *testing.T) {
	s := formed(t, group.Options{DiskJitter: 20 * time.Millisecond})
	s.pause = 0
	for range 15 {
		s.confirms(5 * time.Second)
		s.w.Run(s.within(100 * time.Millisecond))
		for _, m := range s.Machines() {
			m.Crash()
		}
		s.Start()
	}
	s.rests()
}

func TestAGroupDoesNotSplitAfterAPowerLossBetweenTwoPauses(t *testing.T) {
	s := formed(t, group.Options{})
	a, slaves := s.roles()
	b, c := slaves[0], slaves[1]
	s.Partition(c)
	c.Pause(false)
	s.confirms(time.Second)
	b.Crash()
	a.Pause(false)
	b.Start()
	c.Resume()
	s.Heal()
	s.confirms(5 * time.Second)
	if s.Master().Machine() != b {
		t.Errorf("%s is master without the last writes", s.Master().Machine().Address)
	}
	s.rests()
}

// harmSecondCopy leaves the last writes only on the master, which is down, while the others run.
func (s *scene) harmSecondCopy(harm group.Harm) {
	master, slaves := s.roles()
	harmed, lagging := slaves[0], slaves[1]
	lagging.Crash()
	s.w.Run(2 * time.Second)
	master.Crash()
	harmed.Harm(harm)
	harmed.Crash()
	harmed.Weight = 9
	harmed.Start()
	lagging.Start()
	s.w.Run(10 * time.Second)
}

func TestAHarmedMemberCannotMakeAGroupForget(t *testing.T) {
	for _, harm := range group.Harms {
		t.Run(string(harm), func(t *testing.T) {
			s := formed(t, group.Options{})
			s.harmSecondCopy(harm)
			s.rests()
		})
	}
}

func TestAGroupsChecksFindAWipedMemberThatKeepsItsID(t *testing.T) {
	s := formed(t, group.Options{Fault: group.KeepsID})
	s.harmSecondCopy(group.Wipe)
	if s.broken == nil {
		t.Fatal("no rule is broken")
	}
	t.Log(s.broken[0])
	s.broken = nil
}

func TestAGroupNoticesADiskThatWasRolledBack(t *testing.T) {
	t.Run("to a shorter log", func(t *testing.T) {
		s := formed(t, group.Options{})
		_, slaves := s.roles()
		image := slaves[0].Image()
		s.confirms(time.Second)
		s.w.Run(time.Second)
		slaves[0].SetDisk(image)
		s.rests()
		if s.Stats().Rebuilds != 1 {
			t.Error("the member has not rebuilt itself")
		}
	})
	t.Run("to a longer log that was never committed", func(t *testing.T) {
		s := formed(t, group.Options{Tuning: member.Tuning{FragmentBytes: 100}})
		old, _ := s.roles()
		s.busy = false
		s.Partition(old)
		s.Master().Apply(&store.Batch{Ops: []store.Op{
			{Kind: store.PutMeta, Name: "large", Value: make([]byte, 250)}}}, func(error) {})
		s.w.Run(100 * time.Millisecond)
		image := old.Image()
		s.w.Run(3 * time.Second)
		s.rests()
		old.SetDisk(image)
		s.busy = true
		s.w.Run(10 * time.Millisecond)
		old.Start()
		s.rests()
		if s.Stats().Rebuilds != 1 {
			t.Error("the member has not rebuilt itself")
		}
	})
}

func TestAnIsolatedMasterCannotRemoveTheOthers(t *testing.T) {
	s := formed(t, group.Options{Voters: 5})
	old, slaves := s.roles()
	master := s.Master()
	s.Partition(old, slaves[0])
	for _, m := range slaves[1:] {
		master.Change(member.Remove, m.Address, func(err error) {
			if err == nil {
				t.Errorf("%s was removed", m.Address)
			}
		})
		s.w.Run(200 * time.Millisecond)
	}
	s.confirms(5 * time.Second)
	s.rests()
	if n := len(s.voters()); n != 5 {
		t.Errorf("%d voters are left", n)
	}
}

func TestAGroupCanReplaceAllItsMembers(t *testing.T) {
	s := formed(t, group.Options{})
	for _, old := range s.Machines() {
		fresh := s.AddMachine()
		fresh.Start()
		for _, kind := range []member.ChangeKind{member.AddLearner, member.Promote} {
			if err := s.change(kind, fresh); err != nil {
				t.Fatal(err)
			}
			s.rests()
		}
		if s.Master().Machine() == old {
			s.Master().HandOver(fresh.Address, func(string, error) {})
			s.expect("the hand-over", time.Second/2, func() bool {
				return s.Master() != nil && s.Master().Machine() == fresh
			})
		}
		if err := s.change(member.Remove, old); err != nil {
			t.Fatal(err)
		}
		s.rests()
		s.hasProblem(old, member.Excluded)
	}
	if got := s.voters(); !slices.Equal(got, s.Machines()[3:]) {
		t.Errorf("it has %d voters, the first is %s", len(got), got[0].Address)
	}
}

func TestAGroupRefusesARemovalThatLeavesNoMajority(t *testing.T) {
	s := formed(t, group.Options{})
	_, slaves := s.roles()
	slaves[0].Crash()
	s.w.Run(3 * time.Second)
	if err := s.change(member.Remove, slaves[1]); message.KindOf(err) != message.IllegalState {
		t.Errorf("the result is %v", err)
	}
	s.confirms(time.Second)
}

func TestEveryKindOfOperationSurvivesFailoversAndCopies(t *testing.T) {
	s := newScene(t, group.Options{Tuning: member.Tuning{LogBytes: 1}})
	batches, seen := storetest.Batches(1, 200), map[store.OpKind]bool{}
	for i, b := range batches[:80] {
		job := func(i int) *store.Job {
			return &store.Job{ID: store.JobID(i + 1), Due: 1000,
				Message: &message.Message{Destination: message.Destination{Kind: message.Queue, Name: "Q"}}}
		}
		b.Ops = append(b.Ops, store.Op{Kind: store.PutJob, Job: job(i)}, store.Op{Kind: store.Nothing})
		if i >= 3 {
			b.Ops = append(b.Ops, store.Op{Kind: store.DeleteJob, Job: job(i - 3)})
		}
		for _, op := range b.Ops {
			seen[op.Kind] = true
		}
	}
	if len(seen) != int(store.DeleteRecord)+1 {
		t.Fatalf("the batches have only these kinds: %v", seen)
	}
	s.batch = func(n int) *store.Batch { return batches[n] }
	s.rests()
	for s.Master().Writes() < 80 {
		s.w.Run(1500 * time.Millisecond)
		s.Master().Machine().Harm(group.Wipe)
		s.rests()
	}
}

func TestThereIsNoMasterUntilItsTermHasAnEntry(t *testing.T) {
	s := formed(t, group.Options{})
	master, slaves := s.roles()
	s.confirms(time.Second)
	master.Crash()
	slaves[0].Link(slaves[1]).BulkDelay, slaves[1].Link(slaves[0]).BulkDelay = time.Hour, time.Hour
	term := slaves[0].Status().Term
	s.w.Run(5 * time.Second)
	if slaves[0].Status().Term == term || s.Master() != nil {
		t.Fatal("there should have been an election, but no master")
	}
	s.rests()
}

func TestARestartedMemberKeepsItsPromiseToTheMaster(t *testing.T) {
	s := formed(t, group.Options{})
	s.busy = false
	old, slaves := s.roles()
	old.Link(slaves[0]).Cut = true
	s.w.Run(3 * time.Second) // it campaigns, in vain
	s.Partition(old)
	slaves[1].Crash()
	slaves[1].Start()
	s.busy = true
	s.confirms(3 * time.Second)
	s.rests()
}

func TestAReplacedMasterHasNoLeaseWhenItResumes(t *testing.T) {
	s := formed(t, group.Options{})
	for _, suspend := range []bool{false, true} {
		old := s.Master()
		old.Machine().Pause(suspend)
		s.confirms(3 * time.Second)
		s.Partition(old.Machine())
		old.Machine().Resume()
		if s.await(3*time.Second, old.Leased) {
			t.Fatal("it has a lease")
		}
		s.rests()
	}
}

func TestLateFragmentsOfAnOldTermAreDiscarded(t *testing.T) {
	s := formed(t, group.Options{Tuning: member.Tuning{FragmentBytes: 40}})
	for _, delay := range []time.Duration{500, 1100, 1200, 1300, 2500} {
		old, slaves := s.roles()
		for _, m := range slaves {
			*old.Link(m) = group.Link{LossPercent: 20, BulkDelay: delay * time.Millisecond}
		}
		s.w.Run(200 * time.Millisecond)
		old.Crash()
		s.confirms(5 * time.Second)
		s.w.Run(2 * time.Second)
		s.rests()
	}
}

func TestEitherSideCanCrashDuringACopy(t *testing.T) {
	s := formed(t, group.Options{DiskJitter: 50 * time.Millisecond})
	for i := range 16 {
		master, slaves := s.roles()
		slaves[0].Harm(group.Wipe)
		slaves[0].Start()
		s.w.Run(time.Duration(100+40*i) * time.Millisecond)
		[]*group.Machine{master, slaves[0]}[i%2].Crash()
		s.rests()
	}
}

// While a rebuilt member takes its predecessor's vote, a majority of the old voters is needed too.
func TestAnyMemberCanBeStoppedAsSoonAsARebuiltOneVotes(t *testing.T) {
	s := formed(t, group.Options{DiskJitter: 50 * time.Millisecond})
	shows := func(master, m *group.Machine, role member.Role) bool {
		return slices.ContainsFunc(master.Status().Members,
			func(x member.Info) bool { return x.Address == m.Address && x.Role == role })
	}
	for i := range 24 {
		master, slaves := s.roles()
		slaves[0].Harm(group.Wipe)
		slaves[0].Start()
		for _, role := range []member.Role{member.RoleJoining, member.RoleSlave} {
			for end := s.w.Now() + 10*time.Second; !shows(master, slaves[0], role); {
				s.w.Run(time.Millisecond)
				if s.w.Now() > end {
					t.Fatalf("the wiped member never has the role %s", role)
				}
			}
		}
		[]*group.Machine{master, master, slaves[1]}[i%3].Stop()
		s.confirms(5 * time.Second)
		s.rests()
	}
}

func TestAMemberThatTheMajorityNeedsGetsACopy(t *testing.T) {
	s := formed(t, group.Options{Tuning: member.Tuning{LogBytes: 1}})
	_, slaves := s.roles()
	slaves[0].Crash()
	s.w.Run(10 * time.Second)
	slaves[1].Crash()
	s.w.Run(200 * time.Millisecond) // a write now waits for its commit, and holds up the copy
	slaves[0].Start()
	s.confirms(10 * time.Second)
	s.rests()
}

func TestLogsStayBoundedWhileAMemberIsDown(t *testing.T) {
	const limit = 50_000
	s := formed(t, group.Options{Tuning: member.Tuning{LogBytes: limit}})
	master, slaves := s.roles()
	slaves[0].Crash()
	for range 60 {
		s.w.Run(time.Second)
		if size := max(master.LogBytes(), slaves[1].LogBytes()); size > 10*limit {
			t.Fatalf("a log has %d bytes", size)
		}
	}
	copies := s.Stats().Copies
	s.rests()
	if s.Stats().Copies != copies+1 {
		t.Error("the member should have needed one copy")
	}
}

func TestAGroupIsNotFormedFromDoubtfulParts(t *testing.T) {
	for name, prepare := range map[string]func(s *scene, m []*group.Machine){
		"two stores":      func(s *scene, m []*group.Machine) { s.preload(m[1]); s.preload(m[2]) },
		"different lists": func(_ *scene, m []*group.Machine) { m[2].Voters = m[2].Voters[1:] },
		"a damaged store": func(_ *scene, m []*group.Machine) { m[1].Harm(group.Unopenable) },
		"a missing voter": func(s *scene, m []*group.Machine) { s.Partition(m[2]) },
		"an old member": func(s *scene, m []*group.Machine) {
			old := newCluster(2, group.Options{Voters: 3})
			old.settle()
			s.preload(m[0])
			m[2].SetDisk(old.Machines()[2].Image())
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newScene(t, group.Options{})
			prepare(s, s.Machines())
			s.Start()
			s.confirmsNothing(10 * time.Second)
			s.hasProblem(s.Machines()[0], member.Forming)
			if s.Stats().Copies > 0 {
				t.Error("a store was overwritten")
			}
		})
	}
}

// The file of a group's founder may be from the time when it was the only member.
func TestAnEmptyMemberWhoseFileListsNoOtherFoundsNoSecondGroup(t *testing.T) {
	s := formed(t, group.Options{})
	_, slaves := s.roles()
	masters := s.Stats().Masters
	slaves[0].Voters = []string{slaves[0].Address}
	slaves[0].Harm(group.Wipe)
	s.Partition(slaves[0]) // the others take a moment to connect
	slaves[0].Start()
	s.w.Run(500 * time.Millisecond)
	s.rests()
	if s.Stats().Masters != masters {
		t.Error("there was another master")
	}
}

func TestAGroupNeverOverwritesAnotherStore(t *testing.T) {
	for name, prepare := range map[string]func(other *cluster){
		"of another group": (*cluster).settle,
		"of no group":      func(other *cluster) { other.preload(other.Machines()[2]) },
	} {
		t.Run(name, func(t *testing.T) {
			s, other := formed(t, group.Options{}), newCluster(2, group.Options{Voters: 3})
			prepare(other)
			m, copies := s.Machines()[2], s.Stats().Copies
			m.SetDisk(other.Machines()[2].Image())
			m.Start()
			s.w.Run(10 * time.Second)
			s.confirms(time.Second)
			s.hasProblem(m, member.Excluded)
			got := s.Master().Machine().Status().Members[2].Condition
			if got != member.OtherData || s.Stats().Copies != copies {
				t.Errorf("its condition is %s, after %d copies", got, s.Stats().Copies-copies)
			}
		})
	}
}
