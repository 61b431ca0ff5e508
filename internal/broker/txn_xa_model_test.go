package broker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"hopwire/internal/domain/message"
)

// modelBranch records the commands of one branch and their results.
type modelBranch struct {
	id     message.TransactionID
	on     *testClient
	sends  []int64
	acks   []int64
	asked  message.TransactionType // the last step; 0 is begin
	result string                  // its result; "" until it is answered
	at     int32                   // its command id
}

// modelManager is a transaction manager that drives branches across crashes. It checks that a
// branch whose commit was answered took effect completely, that one whose rollback was answered had
// no effect, and that a prepared one survives.
type modelManager struct {
	t         *rapid.T
	h         *testBroker
	clients   []*testClient
	consumers map[*testClient]message.ConsumerID
	acked     map[*testClient]int // how many of its deliveries each client has acknowledged
	open      []*modelBranch
	finished  []*modelBranch
	next      int64
	xids      int
}

func (m *modelManager) connect() {
	m.clients, m.consumers, m.acked = nil, map[*testClient]message.ConsumerID{}, map[*testClient]int{}
	for range 3 {
		m.next++
		id := fmt.Sprint("c", m.next)
		g := m.h.connect(id, id, "", nil)
		m.clients = append(m.clients, g)
		m.consumers[g] = g.consumeWith(id, queueNamed("q"), int32(1+m.below(4, "window")), "")
	}
}

func (m *modelManager) below(n int, what string) int { return hostileClient{t: m.t}.below(n, what) }

func (m *modelManager) ask(s *modelBranch, how message.TransactionType, on *testClient) {
	on.lastCommand++
	c := &message.TransactionInfo{Connection: on.conn.ID, ID: s.id, Type: how}
	c.CommandID, c.ResponseRequired = on.lastCommand, true
	s.asked, s.result, s.at, s.on = how, "", on.lastCommand, on
	on.Handle(c)
}

// collectResults records the responses that have arrived.
func (m *modelManager) collectResults() {
	m.open = slices.DeleteFunc(m.open, func(s *modelBranch) bool {
		if s.asked != begin && s.result == "" {
			if got := s.on.xaOutcome(s.at, nil); got != "nothing" {
				s.result = got
			}
		}
		finished := s.result != "" && s.asked != begin && s.result != "vote 0"
		if finished {
			m.finished = append(m.finished, s)
		}
		return finished
	})
}

func (m *modelManager) step() {
	h := m.h
	g := m.clients[m.below(len(m.clients), "client")]
	var s *modelBranch
	if len(m.open) > 0 {
		s = m.open[m.below(len(m.open), "branch")]
	}
	switch what := m.below(12, "step"); {
	case s == nil || what == 0:
		m.xids++
		s = &modelBranch{id: xid(m.xids), on: g}
		m.open = append(m.open, s)
		g.Handle(&message.TransactionInfo{Connection: g.conn.ID, ID: s.id, Type: begin})
	case what < 4 && s.asked == begin:
		m.next++
		x := s.on.newMessage(string(s.on.conn.ID), queueNamed("q"), m.next)
		x.Transaction, x.Content = s.id, make([]byte, 300)
		s.on.Handle(x)
		s.sends = append(s.sends, m.next)
	case what < 6 && s.asked == begin:
		h.run()
		if at := m.acked[g]; at < len(g.delivered) {
			m.acked[g]++
			g.Handle(&message.MessageAck{Consumer: m.consumers[g], Destination: queueNamed("q"),
				Type: message.StandardAck, Transaction: s.id, First: g.delivered[at], Last: g.delivered[at],
				HasFirst: true, HasLast: true, Count: 1})
			s.acks = append(s.acks, g.delivered[at].Sequence)
		}
	case what < 8 && s.asked == begin:
		how := []message.TransactionType{prepare, prepare, prepare, rollback, commit1}
		m.ask(s, how[m.below(5, "how")], s.on)
	case what < 8 && s.result == "vote 0":
		m.ask(s, []message.TransactionType{commit2, commit2, rollback}[m.below(3, "how")], g)
	case what == 8:
		h.run()
	case what == 9:
		for range m.below(4, "steps") {
			h.runOne()
		}
	case what == 10 && m.below(4, "full") == 0:
		h.disk.SetCapacity(0, 0)
		if m.below(2, "or not") == 0 {
			h.disk.SetCapacity(1, 1000)
		}
		h.advance(time.Second)
	case what == 11 && m.below(4, "crash") == 0:
		m.collectResults()
		m.h = h.crashAndRestart()
		m.h.disk.SetCapacity(0, 0)
		m.recoverAfterCrash()
		m.connect()
	}
	m.collectResults()
}

// recoverAfterCrash determines the state of the branches whose last step was not answered.
func (m *modelManager) recoverAfterCrash() {
	r := m.h.connect("r", "r", "", nil)
	ids := r.recovered()
	r.Gone()
	for _, s := range slices.Clone(m.open) {
		is := slices.Contains(ids, s.id)
		switch {
		case is:
			if s.asked == begin {
				m.t.Errorf("%s was never prepared, but is recovered", s.id)
			}
			s.asked, s.result = prepare, "vote 0"
		case s.asked == prepare && s.result == "vote 0":
			m.t.Errorf("%s was prepared, but is not recovered", s.id)
		case s.asked == begin || s.asked == prepare:
			s.asked, s.result = rollback, "ok" // it was rolled back with its connection
		default:
			s.result = "either"
		}
	}
}

// check completes all branches, consumes the queue and compares it with the model.
func (m *modelManager) check() {
	m.h.disk.SetCapacity(0, 0)
	m.h.run()
	m.h.advance(10 * time.Second)
	m.collectResults()
	for _, s := range slices.Clone(m.open) {
		switch {
		case s.result == "vote 0":
			m.ask(s, []message.TransactionType{commit2, rollback}[m.below(2, "last")], m.clients[0])
		case s.asked == begin:
			m.ask(s, rollback, s.on)
		default:
			m.t.Errorf("%s: step %d was never answered", s.id, s.asked)
		}
		m.h.run()
		m.collectResults()
	}
	for _, g := range m.clients {
		g.Gone()
	}
	m.h.run()
	m.h.advance(10 * time.Second)
	all := m.h.connect("all", "all", "", nil)
	all.consumeWith("all", queueNamed("q"), 1000, "")
	got := map[int64]int{}
	for _, id := range all.delivered {
		got[id.Sequence]++
	}
	var either []int64
	want := map[int64]int{}
	for _, s := range m.finished {
		switch {
		case s.result == "either":
			either = append(either, slices.Concat(s.sends, s.acks)...)
		case s.result == "ok" && s.asked != rollback:
			for _, n := range s.sends {
				want[n]++
			}
			for _, n := range s.acks {
				want[n]--
			}
		}
	}
	for n := range m.next + 1 {
		if !slices.Contains(either, n) && got[n] != want[n] {
			m.t.Errorf("message %d is in the queue %d times, want %d", n, got[n], want[n])
		}
	}
	for _, s := range m.finished {
		if s.result != "either" {
			continue
		}
		in := 0
		for _, n := range s.sends {
			in += min(1, got[n])
		}
		if len(s.acks) == 0 && in != 0 && in != len(s.sends) && !m.consumedByOther(s) {
			m.t.Errorf("of the %d messages that %s sent, %d are in the queue", len(s.sends), s.id, in)
		}
	}
	all.Gone()
	m.h.run()
	if err := m.h.checkAccounts(); err != nil {
		m.t.Error(err)
	}
	if m.h.b.transactions.Stats().Branches != 0 {
		m.t.Errorf("%d branches are left", m.h.b.transactions.Stats().Branches)
	}
}

// consumedByOther reports whether another branch may have consumed a message that s has sent.
func (m *modelManager) consumedByOther(s *modelBranch) bool {
	return slices.ContainsFunc(m.finished, func(o *modelBranch) bool {
		return slices.ContainsFunc(o.acks, func(n int64) bool { return slices.Contains(s.sends, n) })
	})
}

func TestRandomBranchesAreAtomic(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		m := &modelManager{t: rt, h: startBroker(t, nil, nil)}
		m.connect()
		for range 50 + m.below(150, "steps") {
			m.step()
		}
		m.check()
	})
}
