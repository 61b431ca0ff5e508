package script

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/sim"
)

// confirmTimeout is how long a pool waits for a confirmation.
const confirmTimeout = time.Minute

// pool sends as one thread does through a connection pool: over the next connection, as soon as the
// previous send or commit is confirmed. It runs the world until the last confirmation.
func (s *Script) pool(l line) error {
	connections, err := s.poolConnections(l)
	if err != nil {
		return err
	}
	count := l.amount("n", 1, maxMessages)
	groups := l.amount("groups", 0, maxMessages)
	groupSize := l.amount("fresh", 0, maxMessages)
	batch := l.amount("commit", 0, maxMessages)
	within := l.time("within", 0)
	each := l.time("each", 0)
	spec, err := s.messageOf(l)
	if err != nil {
		return err
	}
	specs := slices.Repeat([]sim.MessageSpec{spec}, count)
	for i := range specs {
		if groupSize > 0 {
			specs[i].Group = fmt.Sprint("f", len(s.numbers)+i-i%groupSize)
		} else if groups > 0 {
			specs[i].Group = fmt.Sprint("g", i%groups)
		}
	}
	var total, longest time.Duration
	for turn, part := range slices.Collect(slices.Chunk(specs, max(1, batch))) {
		took, err := s.sendAndWait(connections[turn%len(connections)], part, batch > 0)
		if err != nil {
			return fmt.Errorf("m%d: %w", len(s.numbers)-1, err)
		}
		total += took
		longest = max(longest, took)
	}
	if each > 0 && longest > each {
		s.printf("a send took %v, more than %v", longest, each)
	}
	if within > 0 && total > within {
		s.printf("the sends took %v, more than %v", total, within)
	}
	return nil
}

// poolConnections returns the pool's connections to the brokers of a line, and opens missing ones.
func (s *Script) poolConnections(l line) (connections []*sim.Client, err error) {
	brokers, err := s.nodes(l.word(0))
	if err != nil {
		return nil, err
	}
	for _, n := range brokers {
		name := "pool-" + n.Name()
		c := s.sender[name]
		if c == nil {
			c = s.w.Client(name)
			c.Anonymous = true
			s.sender[name] = c
		}
		if c.Node() == nil && !c.Connect(n) {
			return nil, fmt.Errorf("broker %s is down", n.Name())
		}
		connections = append(connections, c)
	}
	return connections, nil
}

// sendAndWait sends one message, or several in a transaction, and waits for the answer.
func (s *Script) sendAndWait(c *sim.Client, specs []sim.MessageSpec,
	isTransacted bool) (took time.Duration, err error) {
	start := s.w.Now()
	isAnswered := false
	answer := func(refusal error) {
		isAnswered = true
		err = refusal
	}
	if isTransacted {
		c.Begin()
	}
	for _, spec := range specs {
		s.numbers[c.Send(spec, answer)] = len(s.numbers)
	}
	if isTransacted {
		c.Commit(answer)
	}
	for !isAnswered {
		if s.w.Now()-start > confirmTimeout {
			return 0, errors.New("no confirmation")
		}
		s.w.Run(100 * time.Microsecond)
	}
	return s.w.Now() - start, err
}

// groupOrder prints whether the applications together have received each group in order.
func (s *Script) groupOrder(l line) error {
	var all []received
	if err := s.each(l, func(_ string, x *client) { all = append(all, x.got...) }); err != nil {
		return err
	}
	slices.SortStableFunc(all, func(a, b received) int { return cmp.Compare(a.at, b.at) })
	groupOf := map[message.MessageID]string{}
	for _, h := range s.w.Ledger().Order {
		groupOf[h.ID] = h.Origin.Group
	}
	latest := map[string]int{}
	for _, r := range all {
		group := groupOf[r.id]
		number := s.numbers[r.id]
		if before, ok := latest[group]; ok && number <= before {
			s.printf("%d messages, and m%d came after m%d", len(all), number, before)
			return nil
		}
		latest[group] = number
	}
	s.printf("%d messages, each group in order", len(all))
	return nil
}

// shares prints whether the number of each application's messages is in a range.
func (s *Script) shares(l line) error {
	first := l.number("from", 0)
	least := l.number("least", 0)
	most := l.number("most", len(s.numbers)-first)
	return s.each(l, func(name string, x *client) {
		count := 0
		for _, r := range x.got {
			if s.numbers[r.id] >= first {
				count++
			}
		}
		if count < least || count > most {
			s.printf("%s got %d, not %d to %d", name, count, least, most)
		} else {
			s.printf("%s got %d to %d", name, least, most)
		}
	})
}
