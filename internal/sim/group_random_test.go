package sim_test

import (
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
	"hopwire/internal/sim/generate"
	"hopwire/internal/sim/group"
	"hopwire/internal/store"
	"hopwire/internal/store/replicated/member"
)

// cluster is a replicated store without a broker. While it is busy, each master writes to it.
type cluster struct {
	*group.Group
	w      *sim.World
	rnd    *rand.Rand
	broken []string // the rules that were broken

	busy  bool
	pause time.Duration            // the longest time between two writes
	batch func(n int) *store.Batch // the write after n others; nil if there is none
}

func newCluster(seed uint64, o group.Options) *cluster {
	c := &cluster{w: sim.New(seed, sim.Options{}), pause: 100 * time.Millisecond, busy: true}
	c.rnd, c.batch, o.OnMaster = c.w.Rand(), c.nextMessage, c.write
	o.Violate = func(text string) { c.broken = append(c.broken, c.w.Now().String()+": "+text) }
	if trace := o.Trace; trace != nil {
		o.Trace = func(line string) { trace(fmt.Sprintf("%10.6f %s", c.w.Now().Seconds(), line)) }
	}
	c.Group = group.New(c.w, c.rnd, o)
	return c
}

func (c *cluster) within(d time.Duration) time.Duration {
	return time.Duration(c.rnd.Int64N(int64(d) + 1))
}

func oneOf[T any](c *cluster, list ...T) T { return list[c.rnd.IntN(len(list))] }

func shuffle[T any](c *cluster, list []T) {
	c.rnd.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
}

func (c *cluster) write(s *group.Master) {
	again := func(error) { c.w.After(c.within(c.pause), func() { c.write(s) }) }
	switch b := c.batch(s.Writes()); {
	case c.busy && b != nil:
		s.Apply(b, again)
	case s == c.Master():
		c.w.After(100*time.Millisecond, func() { c.write(s) })
	}
}

func queueHeader(id store.DestID, reserved store.Seq) store.Op {
	return store.Op{Kind: store.PutHeader, Header: &store.Header{ID: id, Head: 1, Reserved: reserved,
		Destination: message.Destination{Kind: message.Queue, Name: fmt.Sprint("Q", id)}}}
}

// nextMessage keeps the last five messages in a queue. Its dedup records come in swapped pairs,
// which a store refuses if it was opened between the two.
func (c *cluster) nextMessage(n int) *store.Batch {
	seq := store.Seq(n + 1)
	body := make([]byte, oneOf(c, 10, 10, 100, 700))
	return &store.Batch{Ops: []store.Op{queueHeader(1, seq+1),
		{Kind: store.PutMessage, Dest: 1, Seq: seq,
			Message: &message.Message{Content: body, Timestamp: c.rnd.Int64()}},
		{Kind: store.DeleteMessage, Dest: 1, Seq: max(seq, 5) - 5},
		{Kind: store.PutDedup, Dest: 1, Peer: "peer", Dedup: store.DedupRecord{N: uint64(n^1) + 1}},
		{Kind: store.DropDedup, Dest: 1, Peer: "peer",
			Dedup: store.DedupRecord{N: uint64(max(n, 5) - 5)}},
	}}
}

// preload gives a machine a store from before the group, with a message in queue 2.
func (c *cluster) preload(m *group.Machine) {
	if err := m.Preload(&store.Batch{Ops: []store.Op{queueHeader(2, 2),
		{Kind: store.PutMessage, Dest: 2, Seq: 1, Message: &message.Message{}}}}); err != nil {
		panic(err)
	}
}

// await advances the time until is holds, and reports whether that was within the limit.
func (c *cluster) await(limit time.Duration, is func() bool) bool {
	for end := c.w.Now() + limit; !is(); c.w.Run(50 * time.Millisecond) {
		if c.w.Now() > end || c.broken != nil {
			return false
		}
	}
	return true
}

// settle ends the faults. The group must then confirm a write, and come to rest without writes.
func (c *cluster) settle() {
	c.EndFaults()
	before := c.Stats().Confirmed
	if c.busy && !c.await(time.Minute, func() bool { return c.Stats().Confirmed > before }) {
		c.broken = append(c.broken, fmt.Sprintf("nothing is confirmed: %v", c.Unsettled()))
	}
	busy := c.busy
	c.busy = false
	c.w.Run(time.Second)
	if !c.await(time.Minute, func() bool { return c.Unsettled() == nil }) {
		c.broken = append(c.broken, fmt.Sprintf("it does not come to rest: %v", c.Unsettled()))
	}
	c.busy = busy
}

// story is a random run of a cluster, in rounds. Each has faults, and ends with the group at rest.
type story struct {
	*cluster
	faults []func(m *group.Machine) (end func())
	round  int
	spare  *group.Machine
}

// playGroup plays the story of a seed.
func playGroup(seed uint64, o group.Options) (c *cluster) {
	r := rand.New(rand.NewPCG(seed, 1))
	o.Voters, o.Learners = 3+2*(r.IntN(4)/3), r.IntN(4)/3
	o.Jitter = []time.Duration{0, 1, 5, 30}[r.IntN(4)] * time.Millisecond
	o.DiskJitter = []time.Duration{0, 5, 50}[r.IntN(3)] * time.Millisecond
	o.Tuning.FragmentBytes = []int{150, 400, 0}[r.IntN(3)]
	o.Tuning.LogBytes = []int64{1, 4000, 0}[r.IntN(3)]
	c = newCluster(seed, o)
	defer func() {
		if cause := recover(); cause != nil {
			c.broken = append(c.broken, fmt.Sprintf("panic at %v: %v\n%s", c.w.Now(), cause, debug.Stack()))
		}
	}()
	c.pause = oneOf[time.Duration](c, 30, 150, 150, 2000) * time.Millisecond
	preloaded := r.IntN(3) == 0
	if preloaded {
		c.preload(c.Machines()[r.IntN(o.Voters)])
	}
	oneOf(c, c.Machines()...).Weight = r.IntN(2)
	if r.IntN(4) == 0 { // as while an operator changes it, one member at a time
		for _, m := range c.Machines() {
			m.ElectionTimeout = time.Duration(1+r.IntN(2)) * time.Second
		}
	}
	s := &story{cluster: c}
	s.chooseFaults()
	c.Start()
	for ; s.round < 3 && c.broken == nil; s.round++ {
		s.playRound()
	}
	if c.broken == nil {
		s.playLastingRound()
	}
	if c.broken == nil && preloaded {
		if page, _ := c.Master().Store().Page(store.PageRequest{Dest: 2, To: 2}); len(page) != 1 {
			c.broken = append(c.broken, "the content of the first store is lost")
		}
	}
	return c
}

// playRound changes the members, or harms disks, or neither. Both at once could leave a majority
// without a copy. So could harm at the first start.
func (s *story) playRound() {
	length := oneOf[time.Duration](s.cluster, 2, 4, 6) * time.Second
	switch kind := s.rnd.IntN(10); {
	case s.round == 0:
	case kind < 5:
		s.harmMinority(length)
	case kind < 8:
		for range 1 + s.rnd.IntN(4) {
			s.w.After(s.within(length), s.changeMembers)
		}
	case kind == 8:
		s.rollBack()
	}
	for range s.rnd.IntN(9) {
		fault, round := oneOf(s.cluster, s.faults...), s.round
		s.w.After(s.within(length), func() {
			end := fault(s.victim())
			s.w.After(s.within(oneOf[time.Duration](s.cluster, 100, 1500, 4000)*time.Millisecond), func() {
				if s.round == round {
					end()
				}
			})
		})
	}
	s.w.Run(length + oneOf[time.Duration](s.cluster, 0, 0, 0, 2, 12)*time.Second)
	s.settle()
}

// victim returns the master, or any machine.
func (s *story) victim() *group.Machine {
	if master := s.Master(); master != nil && s.rnd.IntN(2) == 0 {
		return master.Machine()
	}
	return oneOf(s.cluster, s.Machines()...)
}

// voters returns the voters of a group that is at rest.
func (c *cluster) voters() (list []*group.Machine) {
	for _, m := range c.Master().Machine().Status().Members {
		if m.Role != member.RoleLearner {
			list = append(list, c.Machine(m.Address))
		}
	}
	return list
}

func (s *story) harmMinority(length time.Duration) {
	voters := s.voters()
	shuffle(s.cluster, voters)
	for _, m := range s.Machines() {
		if slices.Contains(voters[(len(voters)-1)/2:], m) {
			continue
		}
		for range 1 + s.rnd.IntN(2) {
			s.w.After(s.within(length), func() {
				m.Harm(oneOf(s.cluster, group.Wipe, oneOf(s.cluster, group.Harms...)))
				s.w.After(s.within(oneOf(s.cluster, 0, time.Second)), m.Start)
			})
		}
	}
}

// rollBack gives a slave an older image of its disk. Only a master can notice that, so other faults
// wait until it has.
func (s *story) rollBack() {
	voters := s.voters()
	m := oneOf(s.cluster, voters...)
	if m == s.Master().Machine() || len(voters) < 3 {
		return
	}
	s.w.Run(s.within(time.Second))
	image := m.Image()
	s.w.Run(s.within(2 * time.Second))
	m.SetDisk(image)
	s.w.Run(200 * time.Millisecond)
	s.settle()
}

func (s *story) changeMembers() {
	if s.spare == nil {
		s.spare = s.AddMachine()
		s.spare.Start()
	}
	if master := s.Master(); master != nil {
		kind := oneOf(s.cluster, member.Add, member.AddLearner, member.Promote, member.Remove,
			member.Switch)
		target := oneOf(s.cluster, s.spare, oneOf(s.cluster, s.Machines()...))
		if s.rnd.IntN(4) == 0 {
			s.Partition(master.Machine())
		}
		master.Change(kind, target.Address, func(error) {})
	}
}

// chooseFaults picks some kinds of fault, so that none hides the effects of the others.
func (s *story) chooseFaults() {
	clocks := s.jump // a suspension and a jump together defeat both of a lease's clocks
	if s.rnd.IntN(2) == 0 {
		clocks = s.suspend
	}
	s.faults = []func(*group.Machine) func(){clocks, s.crash, s.powerLoss, s.stop, s.freeze, s.split,
		s.cutLinks, s.disturb, s.outlast, s.slowDisk, s.stallDisk, s.fillDisk, s.handOver, s.expire,
		s.dropLargePackets, s.failReads, s.loseRoute}
	shuffle(s.cluster, s.faults)
	s.faults = s.faults[:2+s.rnd.IntN(len(s.faults)-1)]
}

func (s *story) crash(m *group.Machine) func() {
	m.Crash()
	return m.Start
}

func (s *story) powerLoss(*group.Machine) func() {
	for _, m := range s.Machines() {
		m.Crash()
	}
	return s.Start
}

func (s *story) stop(m *group.Machine) func() {
	m.Stop()
	return m.Start
}

func (s *story) freeze(m *group.Machine) func() {
	m.Pause(false)
	return m.Resume
}

func (s *story) suspend(m *group.Machine) func() {
	m.Pause(true)
	return m.Resume
}

func (s *story) jump(m *group.Machine) func() {
	m.Skew(s.within(2*time.Hour) - time.Hour)
	return func() { m.Skew(0) }
}

func (s *story) split(m *group.Machine) func() {
	s.Partition(m, oneOf(s.cluster, m, oneOf(s.cluster, s.Machines()...)))
	return s.Heal
}

// cutLinks cuts each direction by chance, which gives all shapes of partition.
func (s *story) cutLinks(m *group.Machine) func() {
	for _, a := range oneOf(s.cluster, s.Machines(), []*group.Machine{m}) {
		for _, b := range s.Machines() {
			a.Link(b).Cut, b.Link(a).Cut = s.rnd.IntN(3) == 0, s.rnd.IntN(3) == 0
		}
	}
	return s.Heal
}

func (s *story) disturb(m *group.Machine) func() {
	l := group.Link{LossPercent: oneOf(s.cluster, 0, 10, 50), LatePercent: oneOf(s.cluster, 0, 10, 50),
		BulkDelay: oneOf(s.cluster, 0, s.within(3*time.Second))}
	for _, other := range s.Machines() {
		*m.Link(other), *other.Link(m) = l, l
	}
	return s.Heal
}

// outlast cuts a machine off and restarts the others, which forget what they have promised it.
func (s *story) outlast(m *group.Machine) func() {
	s.Partition(m)
	for _, other := range s.Machines() {
		if other != m {
			other.Crash()
			other.Start()
		}
	}
	return s.Heal
}

func (s *story) slowDisk(m *group.Machine) func() {
	m.Slow = s.within(time.Second)
	return func() { m.Slow = 0 }
}

// stallDisk sometimes lasts for the rest of the round, so that a master gives up.
func (s *story) stallDisk(m *group.Machine) func() {
	stalls := oneOf(s.cluster, &m.LogStalls, &m.StoreStalls)
	*stalls = true
	return func() { *stalls = *stalls && s.rnd.IntN(2) == 0 }
}

func (s *story) fillDisk(m *group.Machine) func() {
	m.SetCapacity(m.Space().UsedBytes+oneOf[int64](s.cluster, 1, 3000, 7000), 8000)
	return oneOf(s.cluster, func() {}, func() { m.SetCapacity(0, 0) })
}

func (s *story) expire(m *group.Machine) func() {
	m.Readiness.Expired = true
	return oneOf(s.cluster, func() {}, func() { m.Readiness.Expired = false })
}

// The next three faults last for the rest of the round, because the members take seconds to notice.

// dropLargePackets affects most of a machine's links, in each direction by chance.
func (s *story) dropLargePackets(m *group.Machine) func() {
	for _, other := range s.Machines() {
		m.Link(other).DropsLarge = s.rnd.IntN(4) > 0
		other.Link(m).DropsLarge = s.rnd.IntN(4) > 0
	}
	return func() {}
}

func (s *story) failReads(m *group.Machine) func() {
	*oneOf(s.cluster, &m.ReadsFail, &m.ReadsStall) = true
	return func() {}
}

func (s *story) loseRoute(m *group.Machine) func() {
	s.cutRoute(m, "west")
	return func() {}
}

func (s *story) handOver(m *group.Machine) func() {
	if master := s.Master(); master != nil {
		master.HandOver(oneOf(s.cluster, "", m.Address), func(string, error) {})
	}
	return func() {}
}

func traceOfGroup(seed uint64) (lines []string) {
	c := playGroup(seed, group.Options{Trace: func(line string) { lines = append(lines, line) }})
	return append(lines, fmt.Sprint(c.Stats(), c.rnd.Uint64()))
}

func TestAGroupKeepsItsRulesForEverySeed(t *testing.T) {
	var mu sync.Mutex
	var sum group.Stats
	var failed []uint64
	first, count := share(t, 50)
	generate.Sweep(t.Context(), first, count, func(seed uint64) {
		c := playGroup(seed, group.Options{})
		mu.Lock()
		defer mu.Unlock()
		s := c.Stats()
		sum = group.Stats{Masters: sum.Masters + s.Masters, Confirmed: sum.Confirmed + s.Confirmed,
			Copies: sum.Copies + s.Copies, Rebuilds: sum.Rebuilds + s.Rebuilds}
		if c.broken != nil {
			failed = append(failed, seed)
			t.Errorf("seed %d: %s", seed, c.broken[0])
		}
	})
	t.Logf("%d seeds: %+v", count, sum)
	if failed != nil {
		t.Logf("seed %d:\n%s", slices.Min(failed), strings.Join(traceOfGroup(slices.Min(failed)), "\n"))
	}
	if count >= 40 && sum.Rebuilds == 0 {
		t.Error("no member ever rebuilt itself")
	}
}

func TestAGroupRunsTheSameForTheSameSeed(t *testing.T) {
	for seed := uint64(1); seed <= 2; seed++ {
		if !slices.Equal(traceOfGroup(seed), traceOfGroup(seed)) {
			t.Errorf("two runs of seed %d differ", seed)
		}
	}
}

// A wiped member that keeps its id takes many seeds to show, so it has a test of its own.
func TestAGroupsChecksFindPlantedFaults(t *testing.T) {
	for name, o := range map[string]group.Options{
		string(group.ConfirmsAtOnce):           {Fault: group.ConfirmsAtOnce},
		string(group.LogLies):                  {Fault: group.LogLies},
		string(group.PositionApart):            {Fault: group.PositionApart},
		"a member votes right after its start": {Tuning: member.Tuning{StartWait: 1}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			for seed := uint64(1); seed <= 1000; seed++ {
				if c := playGroup(seed, o); c.broken != nil {
					t.Logf("seed %d: %.200s", seed, c.broken[0])
					if c = playGroup(seed, group.Options{}); c.broken != nil {
						t.Errorf("without the fault: %s", c.broken[0])
					}
					return
				}
			}
			t.Error("no seed shows it")
		})
	}
}
