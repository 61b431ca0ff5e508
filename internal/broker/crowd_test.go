package broker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/store"
)

// smallDisk gives the disk a size, and has it refuse as a real one does: a batch that it has no
// room for twice.
func (h *house) smallDisk(bytes int64) {
	h.disk.SetCapacity(bytes, 1000)
	var free int64
	h.committing = func(*store.Batch) { free = h.disk.Space().FreeBytes }
	h.disk.SetFault(func(batches []*store.Batch) error {
		if 2*batches[0].Bytes > free {
			return message.Errorf(message.Limit, "no room")
		}
		return nil
	})
}

// crowd has clients send in turn, each in a transaction of its own.
func (h *house) crowd(clients int, xa bool, d message.Destination, sends int64) (all []large) {
	for i := range clients {
		id := fmt.Sprint("g", i)
		l := large{h.connect(id, id, "", nil), xid(i)}
		if !xa {
			l.tx = message.TransactionID{Connection: l.id, Value: 1}
		}
		l.walk(l.tx, begin, "ok")
		all = append(all, l)
	}
	for n := range sends {
		for _, l := range all {
			m := l.mail(string(l.id), d, n+1)
			m.Content, m.Transaction = largeBody, l.tx
			l.do(m) // one that is refused leaves the others to the commit
		}
	}
	return all
}

// commitAtOnce wants all commits done, which come in one turn.
func (h *house) commitAtOnce(all []large) {
	h.t.Helper()
	for _, l := range all {
		if l.tx.XA {
			l.walk(l.tx, prepare, "vote 0")
		}
	}
	for _, l := range all {
		l.hand(&message.TransactionInfo{ID: l.tx, Type: commit1})
	}
	h.turn()
	h.pass(time.Minute)
	for _, l := range all {
		if got := l.outcome(l.number, nil); got != "ok" {
			h.t.Errorf("%s is answered with %s", l.tx, got)
		}
	}
	if h.b.claimedBytes != 0 {
		h.t.Errorf("%d bytes are still expected on the disk", h.b.claimedBytes)
	}
}

func TestWhatTransactionsWereLetSendHasRoomToCommit(t *testing.T) {
	for name, c := range map[string]struct {
		clients int
		to      string
		sends   int64
	}{
		"small ones": {12, "q", 30},
		"large ones": {6, "q", 100},
		"composite":  {1, "q,r,s", 400},
		"composites": {2, "q,r", 200},
		"wide":       {1, wide(20).Name, 28},
	} {
		for _, xa := range []bool{false, true} {
			t.Run(fmt.Sprint(name, " ", xa), func(t *testing.T) {
				h := open(t, nil, nil)
				h.smallDisk(128 << 20)
				h.commitAtOnce(h.crowd(c.clients, xa, queueNamed(c.to), c.sends))
			})
		}
	}
}

func TestACommitThatWaitsItsTurnAtAStopIsDoneIfItIsAnswered(t *testing.T) {
	for _, xa := range []bool{false, true} {
		h := open(t, nil, nil)
		all := h.crowd(3, xa, queueQ, 30)
		for _, l := range all {
			if xa {
				l.walk(l.tx, prepare, "vote 0")
			}
		}
		h.smallDisk(h.disk.Space().UsedBytes + 20<<20)
		for _, l := range all {
			l.hand(&message.TransactionInfo{ID: l.tx, Type: commit1})
		}
		h.stop()
		var want int64
		for _, l := range all {
			if l.outcome(l.number, nil) == "ok" {
				want += 30
			}
		}
		if got := h.killed().b.find(queueQ).stored; got != want || want == 0 {
			t.Errorf("xa %v: %d are there, %d were confirmed", xa, got, want)
		}
	}
}

// The turns of the house would not end.
func TestABatchThatIsTooLargeIsNotTriedWithoutPause(t *testing.T) {
	h := open(t, nil, nil)
	l := h.crowd(1, false, queueQ, 30)[0]
	h.smallDisk(10 << 20)
	l.walk(l.tx, commit1, "nothing")
	h.smallDisk(20 << 20)
	if h.pass(retryMost); l.outcome(l.number, nil) != "ok" {
		t.Errorf("with room it is answered with %s", l.outcome(l.number, nil))
	}
}

// wide is a composite of so many queues.
func wide(members int) message.Destination {
	name := "q"
	for i := 1; i < members; i++ {
		name += fmt.Sprint(",q", i)
	}
	return queueNamed(name)
}

// sender has an open transaction with so many sends of largeBody.
func (h *house) sender(id string, d message.Destination, sends int64) large {
	g := h.connect(id, id, "", nil)
	l := large{g, g.begin(id, 1)}
	for n := range sends {
		m := l.mail(id, d, n+1)
		m.Content, m.Transaction = largeBody, l.tx
		l.do(m)
	}
	return l
}

func TestCommitsThatFitOneByOneDoNotMeet(t *testing.T) {
	h := open(t, nil, nil)
	all := []large{h.sender("a", queueQ, 15), h.sender("b", queueQ, 31)}
	h.smallDisk(21 << 20)
	h.commitAtOnce(all)
}

func TestNothingThatIsStoredPassesACommitThatWaitsItsTurn(t *testing.T) {
	h := open(t, nil, nil)
	all := []large{h.sender("a", queueQ, 30), h.sender("b", queueQ, 30), h.sender("c", queueQ, 1)}
	p := h.connect("p", "p", "", nil)
	plain := p.mail("p", queueQ, 1)
	h.smallDisk(26 << 20)
	for _, l := range all {
		l.askCommit()
	}
	p.hand(plain)
	if n := h.b.find(queueQ).stored; n != 30 {
		t.Errorf("%d are on their way, want the 30 of the first", n)
	}
	if !slices.ContainsFunc(h.events, func(e Event) bool {
		return e.Kind == SendParked && e.Dest.IsZero() && e.Reason == message.StoreFull
	}) {
		t.Error("the wait is not told")
	}
	if h.turn(); h.b.find(queueQ).stored != 62 {
		t.Errorf("%d of 62 are there", h.b.find(queueQ).stored)
	}
}

func TestOneWideSendDoesNotMakeAllOthersWide(t *testing.T) {
	h := open(t, nil, nil)
	h.smallDisk(128 << 20)
	l := h.sender("g", wide(50), 1)
	l.pour(queueQ, 2, largeCount)
	h.commitAtOnce([]large{l})
}

func TestWhatIsNotStoredClaimsNoRoomOnTheDisk(t *testing.T) {
	h := open(t, nil, nil)
	h.smallDisk(80 << 20)
	h.sender("t", message.Destination{Kind: message.Topic, Name: "t"}, 200)
	l := h.sender("g", queueQ, 0)
	for n := range int64(largeCount) {
		l.pour(queueQ, n+1, n+1)
		h.turn()
	}
	h.commitAtOnce([]large{l})
}
