package broker

import (
	"testing"

	"hopwire/internal/message"
)

// prepareOver has a client that fails over prepare a branch of n messages.
func prepareOver(p *guest, d message.Destination, n int64) {
	p.walk(xid(1), begin, "ok")
	large{p, xid(1)}.pour(d, 1, n)
	p.walk(xid(1), prepare, "vote 0")
}

// The client did not hear of the commit and plays the branch again; another connection ends it.
func TestABranchThatFailoverRepeatsIsThereOnce(t *testing.T) {
	for _, d := range []message.Destination{queueQ, topicNamed("t")} {
		for _, c := range []struct {
			sends  int64
			killed bool
		}{{2, false}, {2, true}, {40, false}, {40, true}} {
			h := open(t, nil, nil)
			h.slowBesideDurable(topicNamed("t"))
			for _, again := range []bool{false, true} {
				h = h.killed()
				if prepareOver(h.tolerant("g", again), d, c.sends); c.killed {
					h = h.killed()
				}
				h.connect("m", "m", "", nil).walk(xid(1), commit2, "ok")
			}
			if n := h.b.counts.Duplicates; n != c.sends {
				t.Errorf("%s, %+v: %d are recognised", d, c, n)
			}
		}
	}
}

func TestAStopLeavesABranchPreparedWhoseNumbersCannotBeRead(t *testing.T) {
	h := open(t, nil, nil)
	prepareOver(h.tolerant("g", false), queueQ, 1)
	h = h.killed()
	m := h.connect("m", "m", "", nil)
	n := m.hand(&message.TransactionInfo{ID: xid(1), Type: commit2})
	for len(h.b.reading) == 0 && h.step() {
	}
	h.broken = 1 << 30
	h.stop()
	if left := h.killed().b.transactions(); m.answer(n) != nil || len(left) != 1 {
		t.Errorf("answered with %s; prepared: %v", m.outcome(n, nil), left)
	}
}
