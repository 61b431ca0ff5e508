package queue

import (
	"testing"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/domain/message"
)

// still is a world in which no time passes.
type still struct{ now time.Duration }

func (*still) Wall() int64           { return 0 }
func (s *still) Mono() time.Duration { return s.now }
func (s *still) Look() time.Duration { return s.now }
func (*still) Soon(func())           {}
func (*still) Rand() uint64          { return 0 }
func (*still) After(time.Duration, func()) loop.Timer {
	return stopped{}
}

type stopped struct{}

func (stopped) Stop() {}

// quiet is a host that expects no calls.
type quiet struct{}

func (quiet) Wake(*Queue)                             {}
func (quiet) ReadPage(*Queue, uint64, uint64)         {}
func (quiet) Refused(*Cursor, *Entry, message.Reason) {}
func (quiet) Expire(*Queue, *Entry)                   {}
func (quiet) Deliverable(*Cursor, *Entry) bool        { return true }
func (quiet) MinIndexed() int64                       { return 1 }
func (quiet) DisplaceIndexes(int64, IndexRank) bool   { return false }
func (quiet) ChargeIndex(int64) bool                  { return false }
func (quiet) BacklogFits() bool                       { return false }
func (quiet) RaiseMark(s *Cursor, seq uint64)         { s.SetMark(seq + 1000) }

// taker is a subscription that records the entries it takes. It has capacity for room entries, and
// refuses those that its rule rejects.
type taker struct {
	room  int
	rule  func(c *Entry) message.Decision
	took  []uint64
	inUse int
}

func (t *taker) Gate(time.Duration) message.Decision {
	if t.inUse >= t.room {
		return message.Decision{Outcome: message.Refuse, Wake: message.WakeEvent}
	}
	return message.Decision{}
}

func (t *taker) DecideEntry(c *Entry, _ time.Duration) message.Decision {
	if t.rule == nil {
		return message.Decision{}
	}
	return t.rule(c)
}

func (t *taker) Take(c *Entry) bool {
	c.Owner = t
	t.took = append(t.took, c.Seq)
	t.inUse++
	return t.inUse < t.room
}

func (t *taker) Claim(*Entry) bool {
	t.inUse++
	return t.inUse < t.room
}

func (t *taker) Unclaim(*Entry) { t.inUse-- }

func fresh(n int, stored bool) (*Queue, *still, []*Entry) {
	env := &still{}
	q := New(message.Destination{Kind: message.Queue, Name: "Q"}, env, quiet{}, 1)
	var entries []*Entry
	for range n {
		c := q.Add(&message.Message{Persistent: stored}, 0)
		c.Stored = stored
		entries = append(entries, c)
	}
	return q, env, entries
}

func want(t *testing.T, who string, got []uint64, seqs ...uint64) {
	t.Helper()
	if len(got) != len(seqs) {
		t.Fatalf("%s took %v, want %v", who, got, seqs)
	}
	for i := range seqs {
		if got[i] != seqs[i] {
			t.Fatalf("%s took %v, want %v", who, got, seqs)
		}
	}
}

func TestBridgeKeepsItsTurnUntilTheEntryIsDurable(t *testing.T) {
	q, _, entries := fresh(4, true)
	local, bridge := &taker{room: 10}, &taker{room: 10}
	q.Attach(local, Traits{})
	q.Attach(bridge, Traits{Network: true, UsesMark: true})
	q.Dispatch(NewBudget(q.env))
	want(t, "the local consumer", local.took, 1, 3)
	want(t, "the bridge", bridge.took)
	for _, c := range entries {
		q.Committed(c)
	}
	q.Dispatch(NewBudget(q.env))
	want(t, "the bridge", bridge.took, 2, 4)
}

func TestClaimsGoBackWhenTheirSubscriptionLeaves(t *testing.T) {
	q, _, _ := fresh(2, true)
	bridge, local := &taker{room: 10}, &taker{room: 10}
	s := q.Attach(bridge, Traits{Network: true})
	q.Dispatch(NewBudget(q.env))
	q.Attach(local, Traits{})
	q.Detach(s)
	q.Dispatch(NewBudget(q.env))
	want(t, "the local consumer", local.took, 1, 2)
}

func TestARefusedClaimFreesCapacity(t *testing.T) {
	q, _, entries := fresh(3, true)
	refuse := false
	bridge := &taker{room: 1, rule: func(c *Entry) message.Decision {
		if refuse && c.Seq == 1 {
			return message.Refused(message.SelectorNoMatch)
		}
		return message.Decision{}
	}}
	q.Attach(bridge, Traits{Network: true})
	q.Dispatch(NewBudget(q.env)) // claims the first entry and is then full
	refuse = true
	for _, c := range entries {
		q.Committed(c)
	}
	q.Dispatch(NewBudget(q.env))
	q.Dispatch(NewBudget(q.env))
	want(t, "the bridge", bridge.took, 2)
}

// A retried entry comes before older entries that the cursor has not seen yet.
func TestARetryDoesNotSkipOlderEntries(t *testing.T) {
	q, env, _ := fresh(2, false)
	early := true
	s := &taker{room: 10, rule: func(c *Entry) message.Decision {
		switch {
		case c.Seq == 1 && early:
			return message.Decision{Outcome: message.Refuse, Wake: message.WakeConsumers}
		case c.Seq == 2 && env.now < time.Second:
			return message.RefusedUntil(message.ReplayDelay, time.Second)
		}
		return message.Decision{}
	}}
	q.Attach(s, Traits{})
	q.Dispatch(NewBudget(q.env))
	early, env.now = false, time.Second
	other := q.Attach(&taker{}, Traits{}) // the consumers change, and the time of the second comes
	q.Detach(other)
	q.Dispatch(NewBudget(q.env))
	if len(s.took) != 2 {
		t.Fatalf("took %v, want both", s.took)
	}
	if err := q.Check(); err != nil {
		t.Fatal(err)
	}
}
