package broker

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/store"
)

// killSealed commits, and gives the house after a kill at the moment that the seal is durable.
func (l large) killSealed() *house {
	h := l.h
	l.askCommit()
	for more := true; more && (len(h.b.overflows) == 0 || !h.b.overflows[0].sealed); {
		more = h.step()
	}
	next := open(h.t, h.disk.CrashClone(0), nil)
	next.turn()
	return next
}

func (h *house) storedPieces() (ids []store.DestID) {
	h.turn()
	for _, x := range headersOf(h.t, h) {
		if overflowOf(&x) != 0 {
			ids = append(ids, x.ID)
		}
	}
	return ids
}

func TestALargeCommitThatIsRepeatedAndKilledIsThereOnce(t *testing.T) {
	g := open(t, nil, nil).connect("g", "g", "", nil)
	g.info.FaultTolerant = true
	l := large{g, g.begin("g", 1)}
	l.pour(queueQ, 1, largeCount)
	l.walk(l.tx, message.CommitOnePhase, "ok")
	g.info.FailoverReconnect = true
	g.begin("g", 1)
	l.pour(queueQ, 1, largeCount)
	l.killSealed().tookEffect(largeCount)
}

func TestALargeCommitCountsWhatARestartEnds(t *testing.T) {
	eachLarge(t, func(t *testing.T, begin func() large) {
		l := begin()
		m := l.big("g", queueQ, largeCount+1, 10, false)
		m.Transaction = l.tx
		l.Handle(m)
		if n := l.killSealed().b.counts.Reasons[message.ConnectionGone]; n != 1 {
			t.Errorf("%d are counted", n)
		}
	})
}

func TestALargeCommitDoesNotWaitForWhatIsNotStored(t *testing.T) {
	eachLarge(t, func(t *testing.T, begin func() large) {
		for n, fits := range map[int64]bool{30: true, 100: false} {
			l, topic := begin(), topicNamed("t")
			c := l.h.connect("c", "c", "", nil)
			c.do(&message.ConsumerInfo{Destination: topic, PrefetchSize: 1,
				ID: message.ConsumerID{Connection: "c", Session: 1}})
			l.pour(topic, 1, n)
			k := l.hand(&message.TransactionInfo{ID: l.tx, Type: message.CommitOnePhase})
			l.h.turn()
			waits := l.answer(k) == nil
			if c.Gone(); waits || l.h.tookEffect(largeCount) != fits {
				t.Errorf("with %d for the topic: %s", n, l.outcome(k, nil))
			}
		}
	})
}

func TestALargeCommitThatWaitsSaysSo(t *testing.T) {
	eachLarge(t, func(t *testing.T, begin func() large) {
		l, topic := begin(), topicNamed("t")
		l.h.slowBesideDurable(topic)
		l.pour(topic, 1, largeCount)
		l.askCommit()
		l.h.turn()
		l.h.pass(time.Second)
		told := slices.ContainsFunc(l.h.events, func(e Event) bool {
			return e.Kind == SendParked && e.Dest == topic
		})
		d := l.h.b.find(topic)
		if why := d.waits(l.h.b, new(1)); !told || d.reasons[message.MemoryFull] != 1 ||
			!slices.Contains(why, message.MemoryFull) {
			t.Errorf("told: %v; counted: %v; in the status: %v", told, d.reasons, why)
		}
	})
}

// slowBesideDurable has a topic's messages stored, and gives a consumer that has them in memory.
func (h *house) slowBesideDurable(topic message.Destination) (*guest, message.ConsumerID) {
	d := h.connect("d", "d", "", nil)
	d.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "d", Session: 1},
		Destination: topic, SubscriptionName: "s"})
	d.Gone()
	c, id := h.connect("c", "c", "", nil), message.ConsumerID{Connection: "c", Session: 1}
	c.do(&message.ConsumerInfo{ID: id, Destination: topic, PrefetchSize: 1})
	return c, id
}

func TestALargeCommitWithAnUnreadablePieceIsNoSuccess(t *testing.T) {
	eachLarge(t, func(t *testing.T, begin func() large) {
		l := begin()
		l.h.disk.Damage(l.h.storedPieces()[1], 2, 3)
		asked := []int32{l.askCommit(),
			l.hand(&message.TransactionInfo{ID: l.tx, Type: message.CommitOnePhase})}
		l.h.turn()
		for _, n := range asked {
			if got := l.outcome(n, nil); l.answer(n) == nil || got == "ok" || l.tx.XA && got != "5" {
				t.Errorf("answered with %s", got)
			}
		}
		l.h.disk.Repair()
		h := open(t, l.h.disk.CrashClone(0), nil)
		if left := h.storedPieces(); len(left) > 0 || h.b.find(queueQ).queue.Len() != largeCount {
			t.Errorf("after a repair %d are there; pieces: %v", h.b.find(queueQ).queue.Len(), left)
		}
	})
}

func TestALargeBranchWithoutAPieceIsNotCommitted(t *testing.T) {
	l := large{open(t, nil, nil).connect("g", "g", "", nil), xid(1)}
	l.walk(l.tx, message.Begin, "ok")
	l.pour(queueQ, 1, largeCount)
	l.walk(l.tx, message.Prepare, "vote 0")
	for _, id := range slices.Backward(l.h.storedPieces()) {
		lose := []store.Op{{Kind: store.DropDestination, Dest: id}}
		if err := l.h.disk.Apply([]*store.Batch{{Ops: lose}}); err != nil {
			t.Fatal(err)
		}
		h := open(t, l.h.disk.CrashClone(0), nil)
		if x := h.b.transactions()[0]; x.Lost == 0 || x.Lost+x.Sends != largeCount {
			t.Errorf("prepared: %+v", x)
		}
		h.connect("m", "m", "", nil).walk(l.tx, commit2, "-3", rollback, "ok")
	}
}

func TestALargeBranchAtAFullDiskIsRolledBackAndHoldsNothing(t *testing.T) {
	for name, end := range map[string]func(large){
		"prepare":    func(l large) { l.walk(l.tx, message.Prepare, "107") },
		"collected":  func(l large) { l.walk(l.tx, rollback, "ok") },
		"on its way": func(l large) { l.h.b.EndIteration(); l.walk(l.tx, rollback, "ok") },
		"held":       func(l large) { l.h.turn(); l.walk(l.tx, rollback, "ok") },
	} {
		h := open(t, nil, nil)
		l := large{h.connect("g", "g", "", nil), xid(1)}
		l.walk(l.tx, message.Begin, "ok")
		l.pour(queueQ, 1, largeCount)
		h.disk.SetCapacity(1, 1000)
		end(l)
		h.pass(time.Minute)
		if j := &h.b.journal; len(h.storedPieces()) > 0 || !j.held.empty() || j.undurable != 0 {
			t.Errorf("%s: %d units are held, %d bytes", name, len(j.held.units), j.undurable)
		}
	}
}

func TestALargeTransactionIsRefusedOrHasRoomToCommit(t *testing.T) {
	for mib := int64(14); mib <= 62; mib += 4 {
		h := open(t, nil, nil)
		g := h.connect("g", "g", "", nil)
		h.disk.SetCapacity(mib<<20, 1000)
		l := large{g, g.begin("g", 1)}
		for n := range int64(largeCount) {
			l.pour(queueQ, n+1, n+1)
			h.turn()
		}
		n := l.askCommit()
		if h.turn(); l.answer(n) == nil || mib == 62 && l.outcome(n, nil) != "ok" {
			t.Errorf("with %d MiB: %s", mib, l.outcome(n, nil))
		}
	}
}
