package sim

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"time"

	"hopwire/internal/bridge/options"
)

// epoch is the wall time at which every world begins, in Unix milliseconds.
const epoch = 1_700_000_000_000

// livelockEvents is the number of events at one instant above which the world panics with a
// livelock.
const livelockEvents = 200_000

// Options are the basic parameters of a world.
type Options struct {
	Latency            time.Duration // of every command; default 1 ms
	Jitter             time.Duration // the most random extra latency; default none
	DiskJitter         time.Duration // the most random extra disk delay; default none
	EventsPerIteration int           // the most events per loop iteration; default 1000
	MaxInTransit       int           // messages in transit that fill a connection; 0 means no limit
	Trusted            bool          // applications without a user have all permissions
	// UncheckedStores saves the check of a whole store after each commit, for tests of cost.
	UncheckedStores bool
	// Trace, if not nil, receives one line per event.
	Trace func(line string)
}

// World holds brokers, clients and their connections under one clock. It runs on one goroutine.
type World struct {
	consumers []*Consumer // some may have closed
	tails     []*Tail

	opt   Options
	seed  uint64
	rnd   *rand.Rand
	now   time.Duration
	order uint64
	// Most events are due within milliseconds, while most queued events are timers of seconds. Two
	// heaps keep the frequent ones from being sorted past the others.
	near, far eventHeap
	sameTime  int // events run since the clock last advanced

	nodes        []*Node
	cables       []*cable
	cablesByEnds map[[2]string]*cable
	// txManager is nil unless transactions are XA branches.
	txManager *txManager
	tap       func(from, to string, cmd any)
	attach    func(*Node) *Observer // see Observe; may be nil
	ledger    *Ledger
	clockLead time.Duration
	hadCut    bool
	lag       time.Duration // the sum of the cables' lags
	notes     []string      // see Notes

	lastBridgeCommand sentCommand
	lastClientCommand time.Duration
}

// New creates an empty world.
func New(seed uint64, o Options) *World {
	o.Latency = cmp.Or(o.Latency, time.Millisecond)
	o.EventsPerIteration = cmp.Or(o.EventsPerIteration, 1000)
	w := &World{opt: o, seed: seed, rnd: rand.New(rand.NewPCG(seed, 0x5ee_d0f_a11))}
	w.cablesByEnds = map[[2]string]*cable{}
	w.ledger = newLedger(w)
	return w
}

// Now returns the time since the world began.
func (w *World) Now() time.Duration { return w.now }

// Wall returns the true wall time, in Unix milliseconds.
func (w *World) Wall() int64 { return epoch + w.now.Milliseconds() }

// ClockLead returns the most that a broker's clock has been ahead of the true time.
func (w *World) ClockLead() time.Duration { return w.clockLead }

// Rand returns the world's random source.
func (w *World) Rand() *rand.Rand { return w.rnd }

// Ledger returns the world's record of all messages.
func (w *World) Ledger() *Ledger { return w.ledger }

// Notes lists the incidents that no fault can excuse, such as a refused acknowledgement.
func (w *World) Notes() []string { return w.notes }

// Tap calls f for every command when it arrives over a connection.
func (w *World) Tap(f func(from, to string, cmd any)) { w.tap = f }

func (w *World) note(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	w.notes = append(w.notes, line)
	w.trace("NOTE %s", line)
}

func (w *World) trace(format string, args ...any) {
	if w.opt.Trace != nil {
		w.opt.Trace(fmt.Sprintf("%12.6f ", w.now.Seconds()) + fmt.Sprintf(format, args...))
	}
}

// randFor returns a separate random source for one part of the world, so that the part behaves the
// same when shrinking removes other parts.
func (w *World) randFor(part string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(part))
	return rand.New(rand.NewPCG(w.seed, h.Sum64()))
}

// within returns a random duration from 0 to d.
func within(r *rand.Rand, d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	return time.Duration(r.Int64N(int64(d) + 1))
}

// occurrence is an action scheduled for a point in time.
type occurrence struct {
	at     time.Duration
	order  uint64
	action action
}

// action is the body of an event. Frequent actions are existing objects, to avoid allocating
// closures.
type action interface{ run() }

type call func()

func (f call) run() { f() }

// After schedules f to run d from now.
func (w *World) After(d time.Duration, f func()) { w.after(d, call(f)) }

func (w *World) after(d time.Duration, what action) {
	events := &w.near
	if d >= time.Second/4 {
		events = &w.far
	}
	w.order++
	events.push(occurrence{w.now + max(0, d), w.order, what})
}

// Run advances the world by d.
func (w *World) Run(d time.Duration) {
	end := w.now + d
	for h := w.next(); len(*h) > 0 && (*h)[0].at <= end; h = w.next() {
		w.step(h.pop())
	}
	w.now = end
}

// next returns the heap that holds the next event.
func (w *World) next() *eventHeap {
	if len(w.near) == 0 || len(w.far) > 0 && w.far[0].before(&w.near[0]) {
		return &w.far
	}
	return &w.near
}

func (w *World) step(e occurrence) {
	if e.at > w.now {
		w.now, w.sameTime = e.at, 0
	}
	w.sameTime++
	if w.sameTime > livelockEvents {
		panic(fmt.Sprintf("sim: %d events at %v without an end", w.sameTime, w.now))
	}
	e.action.run()
}

// Node returns the broker with the given name, or nil.
func (w *World) Node(name string) *Node {
	for _, n := range w.nodes {
		if n.cfg.Name == name {
			return n
		}
	}
	return nil
}

// Nodes returns all brokers, oldest first.
func (w *World) Nodes() []*Node { return w.nodes }

// eventHeap is a min-heap of events. It is written by hand, because container/heap allocates for
// each event and was a large share of a run's time.
type eventHeap []occurrence

func (e *occurrence) before(o *occurrence) bool {
	return e.at < o.at || e.at == o.at && e.order < o.order
}

func (h *eventHeap) push(e occurrence) {
	*h = append(*h, e)
	h.siftUp(len(*h)-1, e)
}

// siftUp places an occurrence in the free slot at i, or above it.
func (h eventHeap) siftUp(i int, e occurrence) {
	for ; i > 0 && e.before(&h[(i-1)/2]); i = (i - 1) / 2 {
		h[i] = h[(i-1)/2]
	}
	h[i] = e
}

func (h *eventHeap) pop() occurrence {
	all := *h
	first, last, hole := all[0], len(all)-1, 0
	for child := 1; child < last; child = 2*hole + 1 {
		if child+1 < last && all[child+1].before(&all[child]) {
			child++
		}
		all[hole], hole = all[child], child
	}
	all.siftUp(hole, all[last])
	all[last], *h = occurrence{}, all[:last]
	return first
}

// Link is one address of a connector, with the broker that it leads to.
type Link struct {
	From, To *Node // To is nil if no broker of the world has the address
	URI      string
	Options  *options.Options
}

// Links returns all configured links, whether they are running or not.
func (w *World) Links() []Link {
	var all []Link
	for _, n := range w.nodes {
		for i := range n.connectors {
			for _, uri := range n.connectors[i].URIs {
				all = append(all, Link{n, w.Node(w.hostOf(uri)), uri, &n.connectors[i]})
			}
		}
	}
	return all
}

// CleanCopy returns a new world with the same brokers, connectors and lasting faults, and without
// planted faults and replication.
func (w *World) CleanCopy() *World {
	t := New(w.seed, Options{Trusted: w.opt.Trusted})
	for _, n := range w.nodes {
		cfg := n.cfg
		cfg.Fault, cfg.Members = nil, 0
		twin := t.Broker(cfg)
		for _, o := range n.connectors[min(len(twin.connectors), len(n.connectors)):] {
			twin.Connect(o)
		}
	}
	w.copyLastingFaults(t)
	return t
}

// EndFaults heals all links, repairs all disks and starts all brokers. Clocks keep their skew,
// and the faults of KeepDown and KeepCut last.
func (w *World) EndFaults() {
	w.trace("the faults are over")
	for _, c := range w.cables {
		if c.refuses() != nil {
			w.Heal(c.a, c.b)
		}
	}
	for _, n := range w.nodes {
		for _, x := range n.disks() {
			x.slow, x.failPercent = 0, 0
			x.store.SetCapacity(0, 0)
		}
		if n.group != nil {
			n.group.EndFaults()
		}
		n.locked = false
		n.limited = false
		n.Start()
	}
}

// Deciding reports whether the transaction manager still has a branch to commit.
func (w *World) Deciding() bool { return w.txManager != nil && len(w.txManager.decided) > 0 }
