package script

import (
	"fmt"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/sim"
	"hopwire/openwire/primitive"
)

// outbox is an application that sends the rows of a table, each with its number as an id. It notes
// its progress only after a whole batch, so on a new connection it repeats confirmed rows too.
type outbox struct {
	s            *Script
	c            *sim.Client
	brokers      []*sim.Node
	to           message.Destination
	every        time.Duration
	batch        int
	isTransacted bool

	turn      int    // of brokers
	next      int    // the row to send
	confirmed []bool // by row
	rows      map[message.MessageID]int
}

func (s *Script) outbox(l line) error {
	brokers, err := s.nodes(l.word(0))
	if err != nil {
		return err
	}
	o := &outbox{s: s, c: s.w.Client(l.as()), brokers: brokers, to: destination(l.word(1)),
		every: max(time.Microsecond, l.time("every", 10*time.Millisecond)),
		batch: max(1, l.amount("batch", 1, maxMessages)), isTransacted: l.has("commit"),
		confirmed: make([]bool, l.amount("n", 1, maxMessages)), rows: map[message.MessageID]int{}}
	o.c.Anonymous = true
	s.sender[l.as()] = o.c
	s.outboxes[l.as()] = o
	o.step()
	return nil
}

// done returns how many rows are confirmed, up to the first one that is not.
func (o *outbox) done() (rows int) {
	for rows < len(o.confirmed) && o.confirmed[rows] {
		rows++
	}
	return rows
}

func (o *outbox) step() {
	done := o.done()
	switch {
	case done == len(o.confirmed):
		return
	case o.c.Node() == nil:
		o.c.Connect(o.brokers[o.turn%len(o.brokers)])
		o.turn++
		o.next = done - done%o.batch
	case o.next < len(o.confirmed):
		o.sendRow()
	}
	o.s.w.After(o.every, o.step)
}

func (o *outbox) sendRow() {
	row := o.next
	o.next++
	var id primitive.Map
	id.Set(policy.DefaultIDProperty, fmt.Sprint(o.c.Name(), "-", row))
	properties, _ := primitive.AppendMap(nil, id) // it cannot fail for a string
	if o.isTransacted {
		o.c.Begin()
	}
	sent := o.c.Send(sim.MessageSpec{To: o.to, Properties: properties}, o.confirmation(row, row))
	o.rows[sent] = row
	o.s.numbers[sent] = len(o.s.numbers)
	if o.isTransacted && (o.next%o.batch == 0 || o.next == len(o.confirmed)) {
		o.c.Commit(o.confirmation(row-row%o.batch, row))
	}
}

// confirmation returns the function for the answer about some rows. A refusal ends the connection.
func (o *outbox) confirmation(first, last int) func(error) {
	return func(refusal error) {
		if refusal != nil {
			o.c.Close()
			return
		}
		for row := first; row <= last; row++ {
			o.confirmed[row] = true
		}
	}
}

// outboxed prints what the applications have received of an outbox's rows. A redelivery of one
// message is no second copy.
func (s *Script) outboxed(l line) error {
	o := s.outboxes[l.word(0)]
	if o == nil {
		return fmt.Errorf("no outbox %q", l.word(0))
	}
	copies := make([]int, len(o.confirmed))
	unmarked := make([]int, len(o.confirmed))
	for _, h := range s.w.Ledger().Order {
		row, isRow := o.rows[h.ID]
		if !isRow || len(h.Deliveries) == 0 {
			continue
		}
		copies[row]++
		if h.Deliveries[0].Redelivery == 0 {
			unmarked[row]++
		}
	}
	var missing, doubled, doubledUnmarked int
	for row, n := range copies {
		switch {
		case n == 0:
			missing++
		case unmarked[row] > 1:
			doubledUnmarked++
		case n > 1:
			doubled++
		}
	}
	s.printf("%d confirmed, %d missing, %d duplicated without the flag, %d with it", o.done(),
		missing, doubledUnmarked, doubled)
	return nil
}
