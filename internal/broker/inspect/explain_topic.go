package inspect

import (
	"hopwire/internal/broker/consumer"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/queue"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
)

// explainBacklogs examines the backlogs of a topic's subscribers, at least one per slice, and then
// answers.
func (x *explainer) explainBacklogs(subscribers []dest.Subscriber) {
	for examined := 0; len(subscribers) > 0 && !x.named.Gone; subscribers = subscribers[1:] {
		if examined > explainSlice {
			x.Runtime.Soon(func() { x.explainBacklogs(subscribers) })
			return
		}
		s := subscribers[0]
		examined += s.Backlog().Len() - int(s.Backlog().Spilled())
		x.scanBacklog(s)
		switch n := s.Backlog().SpilledOf(x.named.Name); {
		case n == 0 || x.id != nil && x.foundIn == s:
		case x.id == nil:
			x.backlogRow(s).Count += n
			x.spilled += n
		default:
			search := &spillSearch{x: x, sub: s, then: func() { x.explainBacklogs(subscribers[1:]) }}
			search.records, search.next, search.end = s.Backlog().SpillRange()
			search.read()
			return
		}
		if c, ok := s.(*consumer.Consumer); ok && x.id == nil && c.Durable() == nil {
			x.explainSubscriberRates(c)
			if x.named.Counts.Enqueued > 0 && hasHung(c) {
				x.addHungSubscriber(c)
			}
		}
	}
	if x.named.Gone {
		x.done(nil)
		return
	}
	x.answer()
}

// addHungSubscriber adds the row of the messages that a topic's consumer holds. They are only
// counted, for all its topics together.
func (x *explainer) addHungSubscriber(c *consumer.Consumer) *ExplainRow {
	row := x.row(message.InFlight, c.Label())
	row.setConsumer(c)
	row.Count = c.Stats().InFlight
	row.Oldest.Age = c.Progress().Silence
	return row
}

func (x *explainer) backlogRow(s dest.Subscriber) *ExplainRow {
	x.found = true
	if c, ok := s.(*consumer.Consumer); ok {
		row := x.row(c.CapacityReason(), c.Label())
		row.setConsumer(c)
		return row
	}
	reason := message.RemoteWindowFull
	if v := s.(queue.Subscriber).Gate(x.now); v.Outcome == message.Refuse {
		reason = v.Reason
	}
	return x.row(reason, s.Label())
}

// scanBacklog counts the matching messages that are in memory.
func (x *explainer) scanBacklog(s dest.Subscriber) {
	var row *ExplainRow
	s.Backlog().Each(func(it dest.BacklogItem) {
		if it.Dest != x.named || x.id != nil && !it.Message.ID.Is(*x.id) {
			return
		}
		if row == nil { // the first is the oldest
			row = x.backlogRow(s)
			row.Oldest.merge(x.asOldest(it.Message))
		}
		row.Count++
		x.foundIn = s
	})
}

func (x *explainer) asOldest(m *message.Message) Oldest {
	return Oldest{ID: m.ID, Age: x.now - x.Dests.ArrivalTime(m)}
}

// spillSearch looks for a message in the part of a backlog that is in the temp store. If the
// backlog loads pages meanwhile, its memory is searched again at the end.
type spillSearch struct {
	x         *explainer
	sub       dest.Subscriber
	records   *dest.Destination
	next, end store.Seq
	overtaken bool
	then      func()
}

// firstSpilled returns the sequence at which the backlog's records now begin.
func (s *spillSearch) firstSpilled() store.Seq {
	_, first, _ := s.sub.Backlog().SpillRange()
	return first
}

func (s *spillSearch) read() {
	if s.records.Gone { // the subscriber has closed
		s.then()
		return
	}
	if first := s.firstSpilled(); s.next < first {
		s.next, s.overtaken = first, true
	}
	if s.next >= s.end {
		s.finish()
		return
	}
	s.x.Journal.Storage().Page(store.PageRequest{Dest: s.records.ID, From: s.next, To: s.end,
		Count: queue.PageEntries, Bytes: queue.PageBytes}, func(page []store.Stored, err error) {
		switch {
		case s.records.Gone:
			s.then()
		case err != nil:
			s.x.unreadable += s.sub.Backlog().SpilledOf(s.x.named.Name)
			s.finish()
		case s.search(page):
			s.then()
		default:
			s.read()
		}
	})
}

// search reports whether the message is in a page and still in the temp store.
func (s *spillSearch) search(page []store.Stored) bool {
	x := s.x
	if len(page) == 0 {
		s.next = s.end
	}
	for i := range page {
		record := &page[i]
		s.next = record.Next()
		switch m := record.Message; {
		case record.Seq < s.firstSpilled():
			s.overtaken = true
		case record.To > 0 || m == nil:
			x.unreadable++ // a range may hold more
		case m.ID.Is(*x.id) && m.Destination == x.named.Name:
			row := x.backlogRow(s.sub)
			row.Count++
			row.Oldest.merge(x.asOldest(m))
			x.spilled++
			return true
		}
	}
	return false
}

func (s *spillSearch) finish() {
	if s.overtaken || s.next < s.firstSpilled() {
		s.x.scanBacklog(s.sub)
	}
	s.then()
}
