package sim

import (
	"math/rand/v2"
	"strconv"
	"time"

	"hopwire/internal/loop"
)

// turnCost is how much time a turn takes, so that a world in which two turns call each other for
// ever gets on.
const turnCost = 10 * time.Microsecond

// env is one life's loop: events in order, timers, turns.
type env struct {
	w       *World
	node    *Node
	start   time.Duration
	rnd     *rand.Rand
	ready   []happening
	next    int // ready[next:] wait
	pending bool
	dead    bool
	end     func() // of each turn
}

func newEnv(n *Node) *env {
	rnd := n.w.chance(n.cfg.Name + " life " + strconv.Itoa(n.lives))
	return &env{w: n.w, node: n, start: n.w.now - within(rnd, time.Hour), rnd: rnd}
}

// Wall implements loop.Env.
func (e *env) Wall() int64 { return epoch + (e.w.now + e.node.skew).Milliseconds() }

// Mono implements loop.Env.
func (e *env) Mono() time.Duration { return e.w.now - e.start }

// Look implements loop.Env.
func (e *env) Look() time.Duration { return e.Mono() }

// Rand implements loop.Env.
func (e *env) Rand() uint64 { return e.rnd.Uint64() }

// Soon implements loop.Env.
func (e *env) Soon(f func()) { e.post(f) }

// After implements loop.Env.
func (e *env) After(d time.Duration, f func()) loop.Timer {
	t := &timer{env: e, f: f}
	e.w.after(d, t)
	return t
}

// timer happens twice: in the world when it is due, and then on its loop.
type timer struct {
	env          *env
	f            func()
	due, stopped bool
}

func (t *timer) happen() {
	switch {
	case t.stopped:
	case t.due:
		t.f()
	default:
		t.due = true
		t.env.hand(t)
	}
}

// Stop implements loop.Timer.
func (t *timer) Stop() { t.stopped = true }

// post hands an event to the loop.
func (e *env) post(f func()) { e.hand(call(f)) }

func (e *env) hand(what happening) {
	if e.dead {
		return
	}
	e.ready = append(e.ready, what)
	e.schedule()
}

func (e *env) schedule() {
	if !e.pending {
		e.pending = true
		e.w.after(turnCost, e)
	}
}

// happen is a turn: what waits, and its end.
func (e *env) happen() {
	e.pending = false
	e.node.turns++
	for n := 0; n < e.w.opt.TurnEvents && e.next < len(e.ready) && !e.dead; n++ {
		what := e.ready[e.next]
		e.ready[e.next] = nil
		e.next++
		what.happen()
	}
	if e.dead {
		return
	}
	e.end()
	if e.next == len(e.ready) {
		e.ready, e.next = e.ready[:0], 0
		return
	}
	e.schedule()
}

// clockOf is the time that a peer tells in its hello. Brokers whose clocks agree tell none, and so
// do not ask each other again and again in hours of simulated rest; but slow links are measured so.
func (n *Node) clockOf(name string) int64 {
	for _, peer := range n.w.Nodes() {
		if peer.cfg.Name == name && (peer.skew != n.skew || n.w.opt.Latency > time.Second/10) {
			return epoch + (n.w.now + peer.skew).Milliseconds()
		}
	}
	return 0
}
