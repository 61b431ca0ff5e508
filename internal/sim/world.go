package sim

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"time"
)

// epoch is the time of day at which every world begins, in ms since 1970.
const epoch = 1_700_000_000_000

// stallEvents is how many events may happen without time going on before the world takes it for
// a livelock.
const stallEvents = 200_000

// Options say how a world behaves where nothing else is said.
type Options struct {
	Latency    time.Duration // of a command between brokers or to a client; default 1 ms
	Jitter     time.Duration // up to this much is added to each; default none
	DiskDelay  time.Duration // of one commit or read; default 2 ms
	DiskJitter time.Duration // up to this much is added; default none
	TurnEvents int           // a turn ends after so many events; default 1000
	Flying     int           // messages on their way from one end that want no more; 0 is no bound
	Trusted    bool          // applications without a user are let in, and have all rights
	// Trace gets one line for each thing that happens; nil is none.
	Trace func(line string)
}

func (o Options) withDefaults() Options {
	if o.Latency == 0 {
		o.Latency = time.Millisecond
	}
	if o.DiskDelay == 0 {
		o.DiskDelay = 2 * time.Millisecond
	}
	if o.TurnEvents == 0 {
		o.TurnEvents = 1000
	}
	return o
}

// World is brokers, clients and what is between them, under one clock. It runs on one goroutine.
type World struct {
	opt   Options
	seed  uint64
	rnd   *rand.Rand
	now   time.Duration
	order uint64
	// Most events come within milliseconds, and most that wait are timers of seconds: kept apart,
	// the first do not pass through the second.
	near, far eventHeap
	stall     int

	nodes  []*Node
	cables []*cable
	// manager is that of the clients' transactions; nil when they have one phase.
	manager *manager
	tap     func(from, to string, cmd any)
	ledger  *Ledger
	notes   []string // what no run may show: refused acknowledgements and the like
}

// New makes an empty world.
func New(seed uint64, o Options) *World {
	w := &World{opt: o.withDefaults(), seed: seed, rnd: rand.New(rand.NewPCG(seed, 0x5ee_d0f_a11))}
	w.ledger = newLedger(w)
	return w
}

// Now is the time since the world began.
func (w *World) Now() time.Duration { return w.now }

// Wall is the true time of day, in ms since 1970.
func (w *World) Wall() int64 { return epoch + w.now.Milliseconds() }

// Rand is the world's source of chance.
func (w *World) Rand() *rand.Rand { return w.rnd }

// Ledger is what the world knows of all messages.
func (w *World) Ledger() *Ledger { return w.ledger }

// Notes are the things that happened and should not have, whatever the faults.
func (w *World) Notes() []string { return w.notes }

// Tap shows f every command that crosses between two brokers when it arrives.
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

// chance gives a part of the world a source of its own, so that what it draws stays the same when
// other parts are left out of a story.
func (w *World) chance(part string) *rand.Rand {
	h := fnv.New64a()
	h.Write([]byte(part))
	return rand.New(rand.NewPCG(w.seed, h.Sum64()))
}

func within(r *rand.Rand, d time.Duration) time.Duration {
	if d <= 0 {
		return 0
	}
	return time.Duration(r.Int64N(int64(d) + 1))
}

// event is something that will happen.
type event struct {
	at    time.Duration
	order uint64
	what  happening
}

// happening is what an event does. The frequent ones are objects that exist anyway, not closures.
type happening interface{ happen() }

type call func()

func (f call) happen() { f() }

// After lets f happen d from now.
func (w *World) After(d time.Duration, f func()) { w.after(d, call(f)) }

func (w *World) after(d time.Duration, what happening) {
	events := &w.near
	if d >= time.Second/4 {
		events = &w.far
	}
	w.order++
	events.push(event{w.now + max(0, d), w.order, what})
}

// Run lets the world go on for d.
func (w *World) Run(d time.Duration) {
	end := w.now + d
	for h := w.next(); len(*h) > 0 && (*h)[0].at <= end; h = w.next() {
		w.step(h.pop())
	}
	w.now = end
}

// next gives the heap that has the next event.
func (w *World) next() *eventHeap {
	if len(w.near) == 0 || len(w.far) > 0 && w.far[0].before(&w.near[0]) {
		return &w.far
	}
	return &w.near
}

func (w *World) step(e event) {
	if e.at > w.now {
		w.now, w.stall = e.at, 0
	}
	if w.stall++; w.stall > stallEvents {
		panic(fmt.Sprintf("sim: %d events at %v without an end", w.stall, w.now))
	}
	e.what.happen()
}

// Node gives a broker by its name, nil for none.
func (w *World) Node(name string) *Node {
	for _, n := range w.nodes {
		if n.cfg.Name == name {
			return n
		}
	}
	return nil
}

// Nodes gives all brokers in the order of their making.
func (w *World) Nodes() []*Node { return w.nodes }

// eventHeap has the next event first. By container/heap, which boxes each event and swaps them step
// by step, it took an eighth of a run.
type eventHeap []event

func (e *event) before(o *event) bool { return e.at < o.at || e.at == o.at && e.order < o.order }

func (h *eventHeap) push(e event) {
	*h = append(*h, e)
	h.rise(len(*h)-1, e)
}

// rise puts an event into the hole at i, or above it.
func (h eventHeap) rise(i int, e event) {
	for ; i > 0 && e.before(&h[(i-1)/2]); i = (i - 1) / 2 {
		h[i] = h[(i-1)/2]
	}
	h[i] = e
}

func (h *eventHeap) pop() event {
	all := *h
	first, last, hole := all[0], len(all)-1, 0
	for child := 1; child < last; child = 2*hole + 1 {
		if child+1 < last && all[child+1].before(&all[child]) {
			child++
		}
		all[hole], hole = all[child], child
	}
	all.rise(hole, all[last])
	all[last], *h = event{}, all[:last]
	return first
}
