package broker

import (
	"fmt"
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
	if h.b.copiesBytes != 0 {
		h.t.Errorf("%d bytes are still expected on the disk", h.b.copiesBytes)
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
