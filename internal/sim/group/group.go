package group

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"hopwire/internal/store/replicated/member"
	"hopwire/internal/store/replicated/raftlog"
)

// Scheduler is the simulated time.
type Scheduler interface {
	Now() time.Duration
	// Wall returns the true wall time, in Unix milliseconds.
	Wall() int64
	After(d time.Duration, f func())
}

// Options describe a group.
type Options struct {
	Voters, Learners int // they are named m1, m2 and so on, the voters first
	Tuning           member.Tuning
	Jitter           time.Duration // the most random extra latency of a packet
	DiskJitter       time.Duration // the most random extra time of a sync
	Fault            Fault

	// OnMaster gets the store of each new master. An earlier one may not have ended yet.
	OnMaster func(*Master)
	// Violate reports a broken rule.
	Violate func(text string)
	// Trace, if not nil, receives one line per event.
	Trace func(line string)
}

// Fault makes all hosts misbehave, to prove that the checks notice.
type Fault string

// The planted faults.
const (
	ConfirmsAtOnce Fault = "the master confirms before the commit"
	LogLies        Fault = "the log reports a write before its sync"
	KeepsID        Fault = "a wiped member keeps its id"
	PositionApart  Fault = "the position is stored apart from the data"
)

// Group is the machines of one replicated store, and the network between them.
type Group struct {
	clock    Scheduler
	rnd      *rand.Rand
	opt      Options
	machines []*Machine
	master   *Master // the newest
	stats    Stats

	history    *history
	successors map[uint64]*history // by the id of each recovered group
	// synced has the durable state of each raft id's log. It outlives the disk, because a member that
	// has synced an entry counts for its commit.
	synced map[uint64]*raftlog.Log
}

// Stats counts what has happened in a group.
type Stats struct {
	Masters, Confirmed, Copies, Rebuilds int
	LargestLogWrite                      int64 // in bytes of entries
}

// New creates a group whose machines have empty disks and are switched off.
func New(clock Scheduler, rnd *rand.Rand, o Options) *Group {
	g := &Group{clock: clock, rnd: rnd, opt: o, history: newHistory(),
		successors: map[uint64]*history{}, synced: map[uint64]*raftlog.Log{}}
	var names []string
	for range o.Voters + o.Learners {
		names = append(names, g.addMachine().Address)
	}
	for _, m := range g.machines {
		m.Voters, m.Learners = names[:o.Voters:o.Voters], names[o.Voters:]
	}
	return g
}

func (g *Group) addMachine() *Machine {
	m := &Machine{g: g, Address: "m" + strconv.Itoa(len(g.machines)+1), disk: newDisk(),
		rate: 975 + time.Duration(g.rnd.IntN(50)), links: map[*Machine]*Link{}}
	g.machines = append(g.machines, m)
	return m
}

// AddMachine adds a machine that is switched off and is not a member yet.
func (g *Group) AddMachine() *Machine {
	m := g.addMachine()
	m.Voters = append(slices.Clone(g.machines[0].Voters), m.Address)
	return m
}

// Machines returns all machines, oldest first.
func (g *Group) Machines() []*Machine { return g.machines }

// Machine returns the machine with an address, or nil.
func (g *Group) Machine(address string) *Machine {
	for _, m := range g.machines {
		if m.Address == address {
			return m
		}
	}
	return nil
}

// Master returns the newest master, or nil if that has ended.
func (g *Group) Master() *Master {
	if g.master == nil || g.master.ended {
		return nil
	}
	return g.master
}

// Stats returns the counts so far.
func (g *Group) Stats() Stats { return g.stats }

// Start starts the machines that are switched off.
func (g *Group) Start() {
	for _, m := range g.machines {
		m.Start()
	}
}

// EndFaults heals the network, and makes all machines run on disks that are fast and have room.
func (g *Group) EndFaults() {
	g.Heal()
	g.Repair(g.machines...)
}

// Repair is EndFaults for some machines and the links between them.
func (g *Group) Repair(machines ...*Machine) {
	for _, m := range machines {
		m.trace("is repaired")
		for _, other := range machines {
			*m.Link(other) = Link{}
		}
		m.Slow, m.LogStalls, m.StoreStalls = 0, false, false
		m.ReadsFail = false
		m.ReadsStall = false
		m.SetCapacity(0, 0)
		m.Readiness.Unreached = nil
		m.Readiness.Reached = nil
		m.Readiness.Expired = false
		m.Resume()
		m.Start()
	}
}

// Link is the network in one direction between two machines. The zero value is a healthy one.
type Link struct {
	Cut         bool          // all packets are lost, also those in transit
	DropsLarge  bool          // packets above mtu are lost, and so is a copy of the store
	LossPercent int           // of the packets
	LatePercent int           // of the packets; they take up to two seconds longer, and are overtaken
	Delay       time.Duration // added to all packets
	BulkDelay   time.Duration // added to the packets with log entries
}

// mtu is the size of the largest packet that passes a link with DropsLarge.
const mtu = 1400

// Link returns the link from m to another machine. Its fields may be changed.
func (m *Machine) Link(to *Machine) *Link {
	if m.links[to] == nil {
		m.links[to] = &Link{}
	}
	return m.links[to]
}

// Partition cuts all links between some machines and the others.
func (g *Group) Partition(side ...*Machine) {
	for _, a := range side {
		a.trace("is on one side of a partition")
		for _, b := range g.machines {
			if !slices.Contains(side, b) {
				a.Link(b).Cut, b.Link(a).Cut = true, true
			}
		}
	}
}

// Heal makes all links healthy.
func (g *Group) Heal() {
	for _, m := range g.machines {
		m.trace("its links are healed")
		for _, l := range m.links {
			*l = Link{}
		}
	}
}

// latency returns the time that a packet takes.
func (g *Group) latency() time.Duration { return 200*time.Microsecond + g.within(g.opt.Jitter) }

// within returns a random duration from 0 to d.
func (g *Group) within(d time.Duration) time.Duration {
	return time.Duration(g.rnd.Int64N(int64(d) + 1))
}

// lane is what a connection between two members carries.
type lane int

const (
	smallLane lane = iota
	bulkLane
	probeLane
)

// connection is one of those that a member has to another.
type connection struct {
	to   *Machine
	lane lane
}

// packetCount has the results of member.Host.Packets.
type packetCount struct{ sent, lost int }

// inOrder extends a delay so that a packet follows the earlier ones of its connection, as with TCP.
// Raft is safe in any order, but resends its entries many times over while most are overtaken.
func (p *process) inOrder(c connection, delay time.Duration) time.Duration {
	now := p.m.g.clock.Now()
	p.arrivals[c] = max(p.arrivals[c], now+delay)
	return p.arrivals[c] - now
}

// Send implements member.Host.
func (p *process) Send(to string, packet []byte, bulk bool) {
	if bulk {
		p.send(to, packet, bulkLane)
	} else {
		p.send(to, packet, smallLane)
	}
}

// SendProbe implements member.Host.
func (p *process) SendProbe(to string, packet []byte) { p.send(to, packet, probeLane) }

// Packets implements member.Host.
func (p *process) Packets(to string) (sent, lost int) {
	count := p.packets[to]
	delete(p.packets, to)
	return count.sent, count.lost
}

func (p *process) send(to string, packet []byte, way lane) {
	g := p.m.g
	target := g.Machine(to)
	if target == nil {
		return
	}
	l, delay := p.m.Link(target), g.latency()
	if l.Cut || (l.DropsLarge && len(packet) > mtu) {
		return
	}
	isLost := g.rnd.IntN(100) < l.LossPercent
	if way == smallLane {
		count := p.packets[to]
		count.sent++
		if isLost {
			count.lost++
		}
		p.packets[to] = count
	}
	// Raft must cope with any loss. But a probe is only late, because TCP sends it again.
	if isLost && way != probeLane {
		return
	}
	delay = p.inOrder(connection{target, way}, delay+l.Delay)
	if g.rnd.IntN(100) < l.LatePercent {
		delay += g.within(2 * time.Second)
	}
	if way == bulkLane {
		delay += l.BulkDelay
	}
	g.clock.After(delay, func() {
		if !l.Cut {
			target.Receive(p.m.Address, packet)
		}
	})
}

func (g *Group) violate(format string, args ...any) { g.opt.Violate(fmt.Sprintf(format, args...)) }
