package script

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/bridge"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

func (s *Script) got(l line) error {
	for _, name := range l.words() {
		x, err := s.consumer(name)
		if err != nil {
			return err
		}
		s.printMessages(x.ids(), "%s got %d", name, len(x.got))
		if x.refused > 0 {
			s.printf("%s had %d replies refused", name, x.refused)
		}
	}
	return nil
}

func (s *Script) printMessages(ids []message.MessageID, format string, args ...any) {
	s.printf("%s", strings.TrimSpace(fmt.Sprintf(format, args...)+": "+s.named(ids)))
}

// each calls f for the named applications, or for all in name order if the line names none.
func (s *Script) each(l line, f func(name string, x *client)) error {
	names := l.words()
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(s.clients))
	}
	for _, name := range names {
		x, err := s.consumer(name)
		if err != nil {
			return err
		}
		f(name, x)
	}
	return nil
}

func (s *Script) count(l line) error {
	return s.each(l, func(name string, x *client) {
		different := map[message.MessageID]bool{}
		for _, r := range x.got {
			different[r.id] = true
		}
		s.printf("%s got %d, %d different", name, len(x.got), len(different))
	})
}

func (s *Script) redelivered(l line) error {
	return s.each(l, func(name string, x *client) {
		var ids []message.MessageID
		for _, r := range x.got {
			if r.redelivered {
				ids = append(ids, r.id)
			}
		}
		s.printMessages(ids, "%s got %d redelivered", name, len(ids))
	})
}

// unflagged prints the messages that the named applications together have received again without
// the redelivered flag.
func (s *Script) unflagged(l line) error {
	var all []received
	err := s.each(l, func(_ string, x *client) { all = append(all, x.got...) })
	slices.SortStableFunc(all, func(a, b received) int { return cmp.Compare(a.at, b.at) })
	var ids []message.MessageID
	seen := map[message.MessageID]bool{}
	for _, r := range all {
		if seen[r.id] && !r.redelivered {
			ids = append(ids, r.id)
		}
		seen[r.id] = true
	}
	s.printMessages(ids, "%d repeats lack the flag", len(ids))
	return err
}

// unique counts the messages that all applications together received.
func (s *Script) unique(line) error {
	different, total := map[message.MessageID]bool{}, 0
	for _, x := range s.clients {
		for _, r := range x.got {
			different[r.id] = true
			total++
		}
	}
	s.printf("%d sent, all together got %d, %d different", len(s.numbers), total, len(different))
	return nil
}

// finished prints how long the applications took, from the first message that one of them handled
// to the last.
func (s *Script) finished(l line) error {
	var times []time.Duration
	err := s.each(l, func(_ string, x *client) {
		for _, r := range x.got {
			times = append(times, r.at)
		}
	})
	took := time.Duration(0)
	if len(times) > 0 {
		took = slices.Max(times) - slices.Min(times)
	}
	s.printf("%d finished in %v", len(times), took.Round(10*time.Millisecond))
	return err
}

// longest prints the longest broker path of any received message.
func (s *Script) longest(line) error {
	most := 0
	for _, x := range s.clients {
		for _, r := range x.got {
			most = max(most, r.path)
		}
	}
	s.printf("the longest path has %d brokers", most)
	return nil
}

func (s *Script) ordered(l line) error {
	return s.each(l, func(name string, x *client) {
		for i := 1; i < len(x.got); i++ {
			if s.numbers[x.got[i].id] < s.numbers[x.got[i-1].id] {
				s.printf("%s: m%d came after m%d", name, s.numbers[x.got[i].id],
					s.numbers[x.got[i-1].id])
				return
			}
		}
		s.printf("%s: in order", name)
	})
}

// rate prints the most messages that an application received in any window of the given length.
func (s *Script) rate(l line) error {
	per := l.time("per", time.Second)
	return s.each(l, func(name string, x *client) {
		most, from := 0, 0
		for i, r := range x.got {
			for from < i && r.at-x.got[from].at >= per {
				from++
			}
			most = max(most, i-from+1)
		}
		s.printf("%s got at most %d in %v", name, most, per)
	})
}

func (s *Script) state(l line, n *sim.Node) error {
	want, hops := destination(l.word(1)), l.has("received")
	if !n.Up() {
		s.printf("%s is down", n.Name())
		return nil
	}
	st := n.Core().Status()
	for _, d := range st.Destinations {
		if d.Name != want {
			continue
		}
		s.printf("size=%d inflight=%d consumers=%d networks=%d enqueued=%d dequeued=%d forwarded=%d"+
			" duplicates=%d blocked=%d", d.Size, d.InFlight, d.Consumers, d.Networks,
			d.Counts.Enqueued, d.Counts.Dequeued, d.Counts.Forwarded, d.Counts.Duplicates, d.Parked)
		if hops {
			s.printf("  received=%d", d.Counts.Received)
		}
		return nil
	}
	s.printf("no such destination")
	return nil
}

// browse prints the messages that a browser sees.
func (s *Script) browse(l line, n *sim.Node) error {
	c := s.w.Client("browser")
	c.Connect(n)
	ids, done := []message.MessageID{}, false
	c.Browse(destination(l.word(1)), func(m *message.Message) {
		if m == nil {
			done = true
			return
		}
		ids = append(ids, m.ID)
	})
	for i := 0; i < 100 && !done; i++ {
		s.w.Run(10 * time.Millisecond)
	}
	c.Close()
	s.w.Run(10 * time.Millisecond)
	if !done {
		s.printf("the browse does not finish")
	}
	s.printMessages(ids, "browsed %d", len(ids))
	return nil
}

func (s *Script) explain(l line, n *sim.Node) error {
	done := false
	n.Core().Explain(destination(l.word(1)), nil, func(e *inspect.Explanation) {
		done = true
		if e == nil {
			s.printf("no such queue")
			return
		}
		s.printf("%d messages", e.Status.Size)
		for _, r := range e.Rows {
			s.printf("  %d %s %s. To fix: %s", r.Count, r.Reason, withoutIDPrefix(r.Who),
				cmp.Or(withoutIDPrefix(r.Remedy), "nothing"))
			if r.Remark != "" {
				s.printf("    %s", r.Remark)
			}
		}
		if l.has("hints") {
			for _, h := range e.Hints {
				s.printf("  hint: %s. To fix: %s", h.Text, h.Fix)
			}
		}
		for _, r := range e.Refused {
			s.printf("  refused %d, last %v ago: user %s, who may not %s (%s)", r.Count,
				r.Ago.Round(10*time.Millisecond), r.User, r.What, withoutIDPrefix(r.Who))
		}
	})
	for i := 0; i < 100 && !done; i++ {
		s.w.Run(10 * time.Millisecond)
	}
	if !done {
		s.printf("the explanation does not finish")
	}
	for _, c := range n.Connectors() {
		if why := c.Explain(destination(l.word(1))); why != "" {
			s.printf("  connector %s: %s%s", c.Status().Name, why, detail(c, destination(l.word(1)), why))
		}
	}
	return nil
}

// attention prints the destinations and failures of a broker that need attention.
func (s *Script) attention(l line, n *sim.Node) error {
	const limit = 20
	severities := [...]string{inspect.Notice: "notice", inspect.Warning: "warning",
		inspect.Critical: "critical"}
	n.Core().Attention(limit, func(a *inspect.Attention) {
		if len(a.Worst)+len(a.Failing) == 0 {
			s.printf("nothing needs attention on %s", n.Name())
		}
		for i := range a.Worst {
			f := &a.Worst[i]
			s.printf("%s", strings.TrimSpace(fmt.Sprintf("%s %s: %d %s %s", severities[f.Severity], f.Name,
				f.Row.Count, f.Row.Reason, withoutIDPrefix(f.Row.Who))))
			if f.Row.Remark != "" {
				s.printf("  %s", f.Row.Remark)
			}
			if f.Note != "" {
				s.printf("  %s", f.Note)
			}
		}
		for i := range a.Failing {
			f := &a.Failing[i]
			s.printf("%s %s: %s", severities[f.Severity], f.Reason, f.Sentence())
		}
	})
	s.w.Run(10 * time.Millisecond)
	return nil
}

// departures prints where the messages of a destination have gone.
func (s *Script) departures(l line, n *sim.Node) error {
	n.Core().Explain(destination(l.word(1)), nil, func(e *inspect.Explanation) {
		if e == nil {
			s.printf("no such destination")
			return
		}
		for _, d := range e.Departures {
			s.printf("%s", strings.Join(strings.Fields(fmt.Sprintf("%d %s %s %s from %v to %v ago", d.Count,
				d.How, d.Reason, d.To, d.FirstAgo.Round(time.Second), d.LastAgo.Round(time.Second))), " "))
		}
	})
	s.w.Run(10 * time.Millisecond)
	return nil
}

// detail returns the error text behind a refusal for lack of permissions or TTL.
func detail(c *bridge.Connector, d message.Destination, why message.Reason) string {
	switch why {
	case message.RemoteDenied, message.AccessDenied, message.TTLConsumer:
		return "; " + c.Detail(d).String()
	}
	return ""
}

func withoutIDPrefix(text string) string { return strings.ReplaceAll(text, "ID:", "") }

// spilled prints how many messages a broker has ever spilled to its temp store.
func (s *Script) spilled(l line) error {
	return s.at(l, func(n *sim.Node) { s.printf("%d spilled", n.Spilled()) })
}

func (s *Script) links(line) error {
	for _, n := range s.w.Nodes() {
		s.linksOf(n)
	}
	return nil
}

func (s *Script) linksOf(n *sim.Node) {
	if !n.Up() {
		return
	}
	for _, c := range n.Connectors() {
		st := c.Status()
		s.printf("%s %s %s forwarded=%d received=%d", n.Name(), st.Name, st.State, st.Forwarded,
			st.Received)
		for _, p := range st.Suspended {
			s.printf("  suspended %s %s", p.Destination.Name, p.Reason)
		}
		if st.Unseen != "" {
			s.printf("  %s", st.Unseen)
		}
	}
	for _, a := range n.Bridges().Accepted() {
		st := a.Status()
		s.printf("%s accepted %s %s forwarded=%d received=%d", n.Name(), st.Name, st.State,
			st.Forwarded, st.Received)
	}
}

func (s *Script) capturedBetween(l line) error {
	from, to, _ := strings.Cut(l.word(0), "->")
	only := l.word(1)
	for _, c := range s.captured {
		kind := strings.TrimPrefix(fmt.Sprintf("%T", c.cmd), "*message.")
		if c.from != from || c.to != to || only != "" && kind != only {
			continue
		}
		s.printf("%s%s", kind, s.details(c.cmd))
	}
	return nil
}

func (s *Script) details(cmd any) string {
	switch c := cmd.(type) {
	case *message.ConsumerInfo:
		return fmt.Sprintf(" %s prefetch=%d", c.Destination, c.PrefetchSize)
	case *message.Message:
		return fmt.Sprintf(" %s %s", c.Destination, s.named([]message.MessageID{c.ID}))
	case *message.ConnectionInfo:
		return " " + c.ClientID
	case *message.ControlCommand:
		head, _, _ := strings.Cut(c.Command, "\n")
		return " " + head
	}
	return ""
}

// demand prints what a broker's bridges know about the consumers of a destination.
func (s *Script) demand(l line, n *sim.Node) error {
	dest := destination(l.word(1))
	report := func(st bridge.Status) {
		for _, d := range st.Demands {
			if d.Destination == dest {
				s.printf("%s to %s: %s distance=%d priority=%d", n.Name(), st.Peer.Name, d.State,
					d.Distance, d.Priority)
			}
		}
	}
	for _, c := range n.Connectors() {
		report(c.Status())
	}
	for _, a := range n.Bridges().Accepted() {
		report(a.Status())
	}
	return nil
}

// trace switches a broker's tracing, or prints the steps that it has recorded for a message.
func (s *Script) trace(l line, n *sim.Node) error {
	if oneIn, ok := map[string]uint32{"off": 0, "on": 1}[l.word(1)]; ok {
		n.Core().SetTracing(oneIn, "the script")
		return nil
	}
	for id, number := range s.numbers {
		if runs([]int{number}) != l.word(1) {
			continue
		}
		steps, _ := n.Core().Traced(id.String(), "")
		s.printf("%s has %d steps of %s", n.Name(), len(steps), l.word(1))
		for i := range steps {
			x := &steps[i]
			s.printf("  %s", strings.Join(strings.Fields(fmt.Sprintf("%s %s %s %s %s", x.Kind, x.Dest,
				withoutIDPrefix(x.Party), x.Reason, x.Detail)), " "))
		}
		return nil
	}
	return fmt.Errorf("there is no message %s", l.word(1))
}
