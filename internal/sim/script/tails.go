package script

import (
	"fmt"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// tail starts a watcher, in place of an earlier one with the same name, unless the broker is
// down.
func (s *Script) tail(l line, n *sim.Node) error {
	name := l.as()
	spec := sim.TailSpec{From: destination(l.word(1)), Selector: l.option("selector", ""),
		Stalled: l.has("stalled")}
	if t := s.tails[name]; t != nil {
		t.Client().Close()
	}
	c := s.w.Client(fmt.Sprint(name, ".", len(s.w.Tails())))
	logIn(c, l)
	if c.Connect(n) {
		s.tails[name] = c.Tail(spec)
	}
	return nil
}

// tailed prints what watchers have seen. A stalled one first catches up.
func (s *Script) tailed(l line) error {
	for _, name := range l.words() {
		t := s.tails[name]
		if t == nil {
			return fmt.Errorf("no watcher %q", name)
		}
		t.Resume()
		s.w.Run(100 * time.Millisecond)
		s.printTail(name, t)
	}
	return nil
}

func (s *Script) printTail(name string, t *sim.Tail) {
	if t.Refusal != nil {
		s.printf("%s is refused: %v", name, t.Refusal)
		return
	}
	s.printf("%s saw %d and skipped %d", name, len(t.Seen), t.Skipped)
	var order []message.Destination
	ids := map[message.Destination][]message.MessageID{}
	for _, d := range t.Seen {
		if ids[d.Destination] == nil {
			order = append(order, d.Destination)
		}
		ids[d.Destination] = append(ids[d.Destination], d.Message.ID)
	}
	for _, d := range order {
		s.printf("  %s: %s", d, s.named(ids[d]))
	}
}
