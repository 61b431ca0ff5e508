package script

import (
	"fmt"
	"math"
	"strings"
	"time"

	"hopwire/internal/sim"
)

// at calls f for the broker that the line names.
func (s *Script) at(l line, f func(*sim.Node)) error {
	n, err := s.node(l.word(0))
	if err == nil {
		f(n)
	}
	return err
}

// between calls f for the two brokers of a-b or a->b. Their names may contain dashes.
func (s *Script) between(l line, f func(a, b string)) error {
	pair := l.word(0)
	for _, n := range s.w.Nodes() {
		other, ok := strings.CutPrefix(pair, n.Name()+"-")
		if other = strings.TrimPrefix(other, ">"); ok && s.w.Node(other) != nil {
			f(n.Name(), other)
			return nil
		}
	}
	return fmt.Errorf("%q does not name two brokers", pair)
}

func (s *Script) crash(l line, n *sim.Node) error {
	noticed := l.time("noticed", -1)
	forever := l.cmd == "crash" && l.has("forever")
	if forever && n.Group() != nil {
		return fmt.Errorf("another member would take over from %s; cut its links instead", n.Name())
	}
	n.Crash(noticed >= 0, noticed)
	if forever {
		n.KeepDown()
	}
	return nil
}

func (s *Script) start(l line, n *sim.Node) error {
	if l.has("empty") && !n.Up() {
		n.ReplaceDisk()
	}
	if l.has("restored") && !n.Up() {
		if err := n.Restore(); err != nil {
			return err
		}
	}
	if l.has("lastRun") && !n.Up() {
		n.StartLastRun()
		return nil
	}
	n.Start()
	return nil
}

func (s *Script) discard(l line) error { return s.at(l, (*sim.Node).Discard) }

func (s *Script) backup(l line, n *sim.Node) error {
	return n.Backup()
}

func (s *Script) restart(l line, n *sim.Node) error {
	if err := s.crash(l, n); err != nil {
		return err
	}
	return s.start(l, n)
}

func (s *Script) stop(l line) error {
	pause := l.time("for", -1)
	return s.at(l, func(n *sim.Node) {
		if n.Stopping() {
			return
		}
		n.Stop(func() {
			if pause >= 0 {
				s.w.After(pause, n.Start)
			}
		})
	})
}

func (s *Script) lock(l line) error { return s.at(l, func(n *sim.Node) { n.Lock(true) }) }

func (s *Script) unlock(l line) error { return s.at(l, func(n *sim.Node) { n.Lock(false) }) }

func (s *Script) clock(l line) error {
	return s.at(l, func(n *sim.Node) { n.Skew(value(l, "ahead", 0, time.ParseDuration)) })
}

func (s *Script) disk(l line) error {
	return s.at(l, func(n *sim.Node) {
		n.Slow(l.time("slow", 0))
		n.FailReads(l.number("unreadable", 0))
		if stall := l.time("stalls", 0); stall > 0 {
			n.StallDisk(stall)
		}
		if after := l.time("leaves", 0); after > 0 {
			s.w.After(after, n.Withdraw)
		}
		switch room := l.number("room", 0); {
		case room > 0:
			n.LimitFreeSpace(int64(room))
		case l.has("full"):
			n.Capacity(1, 1<<20)
		case l.has("free"):
			n.Capacity(0, 0)
			n.TempStoreCapacity(0, 0)
		}
	})
}

func (s *Script) cut(l line) error {
	return s.breakLink(l, s.w.Cut, 0)
}

func (s *Script) mute(l line) error {
	return s.breakLink(l, s.w.Mute, 30*time.Second)
}

// breakLink cuts or mutes a link. noticed is the default of that option.
func (s *Script) breakLink(l line, fault func(a, b string, detect time.Duration),
	noticed time.Duration) error {
	return s.between(l, func(a, b string) {
		fault(a, b, l.time("noticed", noticed))
		if l.has("forever") {
			s.w.KeepCut(a, b)
		}
	})
}

func (s *Script) reset(l line) error {
	return s.between(l, func(a, b string) { s.w.Reset(a, b, l.time("noticed", 0)) })
}

func (s *Script) heal(l line) error { return s.between(l, s.w.Heal) }

func (s *Script) clog(l line) error { return s.between(l, s.w.Clog) }

func (s *Script) stall(l line) error {
	return s.between(l, func(a, b string) { s.w.Stall(a, b, l.time("for", time.Second)) })
}

func (s *Script) linger(l line) error {
	return s.between(l, func(a, b string) { s.w.Linger(a, b, l.time("for", time.Second)) })
}

func (s *Script) pause(l line) error {
	return s.between(l, func(a, b string) {
		s.w.Node(a).Pause(b, l.time("for", time.Second))
		s.w.Node(b).Pause(a, l.time("for", time.Second))
	})
}

// mayTry lets a verb take the option "tries". With that option, a line is skipped if it names a
// broker that is down or stopping. The rest of the line then counts as read.
func mayTry(verb func(*Script, line) error) func(*Script, line) error {
	return func(s *Script, l line) error {
		n := s.w.Node(l.word(0))
		if !l.has("tries") || n == nil || (n.Up() && !n.Stopping()) {
			return verb(s, l)
		}
		l.words()
		l.rest()
		return nil
	}
}

func (s *Script) delay(l line) error {
	by := max(0, l.time("by", 50*time.Millisecond))
	return s.between(l, func(a, b string) { s.w.Delay(a, b, by) })
}

func (s *Script) bandwidth(l line) error {
	bytes := l.amount("bytes", 0, math.MaxInt32)
	buffer := l.amount("buffer", sim.DefaultBufferBytes, math.MaxInt32)
	return s.between(l, func(a, b string) { s.w.Bandwidth(a, b, bytes, buffer) })
}
