package script

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/sim"
	"hopwire/internal/sim/check"
)

// world says what the world is like, before anything is in it.
func (s *Script) world(l line) error {
	if len(s.w.Nodes()) > 0 || s.judge != nil {
		return errors.New("it must be the first command")
	}
	s.begin(uint64(l.number("seed", 1)), sim.Options{Jitter: l.time("jitter", 0),
		DiskJitter: l.time("diskJitter", 0), TurnEvents: max(0, l.amount("turn", 0, messagesMost)),
		Flying: l.amount("flying", 0, messagesMost), Trusted: l.has("trusted")})
	if l.has("xa") {
		s.w.Manage()
	}
	return nil
}

// promises has the checkers watch from here on.
func (s *Script) promises(l line) error {
	if s.judge != nil {
		return errors.New("the promises are already being checked")
	}
	t := check.Terms{Ordered: l.has("ordered")}
	for name := range strings.SplitSeq(l.option("kept", ""), ",") {
		t.Kept = append(t.Kept, destination(name))
	}
	s.judge = check.Watch(s.w, t)
	return nil
}

// settle ends the faults and the consumers, has everything arrive, and tells the verdict.
func (s *Script) settle(l line) (err error) {
	if s.judge == nil {
		return errors.New(`"promises" must come first, before the faults`)
	}
	e := check.Ending{All: l.has("all"), Connected: l.has("connected")}
	if name := l.option("at", ""); name != "" {
		if e.At, err = s.node(name); err != nil {
			return err
		}
	}
	s.w.Mend()
	s.w.Run(time.Second)
	for _, name := range slices.Sorted(maps.Keys(s.clients)) {
		x := s.clients[name]
		x.leave()
		x.c.Close()
		if x.wants.Durable != "" {
			x.wants.Mode, x.wants.Work = sim.Auto, 0
			s.stay(x)
		}
	}
	s.w.Run(time.Second)
	s.judge.Settle(e)
	for _, v := range s.Violations() {
		s.printf("%s", v)
	}
	if len(s.Violations()) == 0 {
		s.printf("the promises hold")
	}
	return nil
}

// Violations are the promises that the script has seen broken.
func (s *Script) Violations() []check.Violation {
	if s.judge == nil {
		return nil
	}
	return s.judge.Found()
}

// retryAfter is how long an application that stays waits before it connects again.
const retryAfter = 700 * time.Millisecond

// stay has an application consume at its broker whenever that lets it, until it leaves.
func (s *Script) stay(x *client) {
	visit := x.visit
	var try func()
	later := func() { s.w.After(retryAfter, try) }
	try = func() {
		switch {
		case x.visit != visit:
		case x.c.Connect(x.at):
			x.s = x.c.Consume(x.wants)
		default:
			x.s = x.c.Consume(x.wants) // one that is closed
			later()
		}
	}
	x.c.OnDown(later)
	try()
}

func (c *client) leave() { c.visit++ }
