package script

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
	"hopwire/internal/sim/check"
)

// world sets the world's parameters. It must be the first command.
func (s *Script) world(l line) error {
	if len(s.w.Nodes()) > 0 || s.monitor != nil {
		return errors.New("it must be the first command")
	}
	s.begin(uint64(l.number("seed", 1)), sim.Options{Jitter: l.time("jitter", 0),
		DiskJitter: l.time("diskJitter", 0), EventsPerIteration: max(0, l.amount("turn", 0, maxMessages)),
		MaxInTransit: l.amount("flying", 0, maxMessages), Trusted: l.has("trusted")})
	if l.has("xa") {
		s.w.EnableXA()
	}
	return nil
}

// guarantees starts the checkers.
func (s *Script) guarantees(l line) error {
	if s.monitor != nil {
		return errors.New("the guarantees are already being checked")
	}
	extras := check.Extras{Ordered: l.has("ordered"), Roaming: l.has("roaming"),
		Steady: l.has("steady"), Detour: l.has("detour"),
		Thrifty: l.amount("thrifty", 0, maxMessages)}
	if extras.Steady && !check.AreLinked(s.w) {
		return errors.New("steady needs links that have been up for 10 s")
	}
	for name := range strings.SplitSeq(l.option("kept", ""), ",") {
		extras.Kept = append(extras.Kept, destination(name))
	}
	s.monitor = check.Watch(s.w, extras)
	return nil
}

// settle ends the faults, closes the consumers, drains all messages and prints the result.
func (s *Script) settle(l line) (err error) {
	if s.monitor == nil {
		return errors.New(`"guarantees" must come first, before the faults`)
	}
	o := check.SettleOptions{All: l.has("all"), Connected: l.has("connected"),
		Paths: l.has("paths"), Replays: l.has("replays")}
	if topic := l.option("probe", ""); topic != "" {
		o.Probe = destination(topic)
	}
	if name := l.option("at", ""); name != "" {
		if o.At, err = s.node(name); err != nil {
			return err
		}
	}
	s.w.EndFaults()
	s.w.Run(time.Second)
	s.retireGoneBrokers()
	s.checkRequesters()
	if l.has("silent") {
		s.monitor.RequireSilence()
	}
	for _, name := range slices.Sorted(maps.Keys(s.clients)) {
		x := s.clients[name]
		if !o.Probe.IsZero() && policy.Matches(x.spec.From, o.Probe) && x.spec.Durable == "" {
			continue // A new subscription would forget by which paths its demand has come.
		}
		x.leave()
		x.c.Close()
		if x.spec.Durable != "" {
			x.spec.Mode, x.spec.Work = sim.Auto, 0
			if x.at.IsGone() {
				x.at = s.survivor()
			}
			s.stay(x)
		}
	}
	s.w.Run(time.Second)
	s.monitor.Settle(o)
	if l.has("silent") {
		s.monitor.RequireSilence()
	}
	for _, v := range s.Violations() {
		s.printf("%s", v)
	}
	if len(s.Violations()) == 0 {
		s.printf("the guarantees hold")
	}
	return nil
}

// survivor returns the first broker that has not been discarded, or else the first.
func (s *Script) survivor() *sim.Node {
	i := slices.IndexFunc(s.w.Nodes(), func(n *sim.Node) bool { return !n.IsGone() })
	return s.w.Nodes()[max(0, i)]
}

// retireGoneBrokers retires the broker ids that have gone with their disks, as an operator must.
// With inDoubtTimeout="never", not even a successor under the same name releases what waits.
func (s *Script) retireGoneBrokers() {
	const noticeTime = time.Minute // until no link to them seems to be up
	for _, loss := range s.w.Ledger().DiskLosses() {
		if loss.ID == loss.Node.ID() && !loss.Node.IsGone() { // it was restored
			continue
		}
		s.w.Run(noticeTime)
		for _, n := range s.w.Nodes() { // a broker with a new disk may not know it
			if n.Up() {
				n.Retire(string(loss.ID), func(error) {})
			}
		}
	}
}

// Violations returns the broken guarantees found so far.
func (s *Script) Violations() []check.Violation {
	if s.monitor == nil {
		return nil
	}
	return s.monitor.Found()
}

// Allowed returns the allowances that the checkers have used so far.
func (s *Script) Allowed() check.Allowances {
	if s.monitor == nil {
		return nil
	}
	return s.monitor.Allowed()
}

// retryAfter is the reconnect delay of an application with "stays".
const retryAfter = 700 * time.Millisecond

// stay keeps an application consuming on its broker, reconnecting as needed, until it leaves.
func (s *Script) stay(x *client) {
	visit := x.visit
	var try func()
	later := func() { s.w.After(retryAfter, try) }
	try = func() {
		switch {
		case x.visit != visit:
		case x.c.Connect(x.at):
			x.s = x.c.Consume(x.spec)
		default:
			x.s = x.c.Consume(x.spec) // not connected, so this consumer is closed
			later()
		}
	}
	x.c.OnDown(later)
	try()
}

func (c *client) leave() {
	c.visit++
	if c.relay != nil {
		c.relay.Stop()
	}
}
