package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/policy"
	"hopwire/internal/store"
)

var (
	virtualT = topicNamed("VirtualTopic.T")
	groupA   = queueNamed("Consumer.A.VirtualTopic.T")
	groupB   = queueNamed("Consumer.B.VirtualTopic.T")
)

// fanning has groupA and groupB, which virtualT feeds, and queueQ, which forwards to that.
func fanning(o *Options) {
	o.Predeclared = []message.Destination{groupA, groupB}
	o.Virtual = policy.Virtual{Topics: []policy.VirtualTopic{policy.BuiltInVirtualTopic()},
		Composites: []policy.Composite{
			{Name: queueQ, ForwardOnly: true, ForwardTo: []policy.Forward{{To: virtualT}}}}}
}

func TestAllCopiesOrNoneOutliveACrashAndAResendAddsWhatIsMissing(t *testing.T) {
	for _, to := range []message.Destination{virtualT, queueQ} {
		h := open(t, nil, fanning)
		g := h.tolerant("g", false)
		sent := g.hand(g.mail("g", to, 1))
		for more := true; more; more = h.step() {
			after := open(t, h.disk.CrashClone(0), fanning)
			a, b := len(after.stored(groupA)), len(after.stored(groupB))
			if a != b || g.answered(sent) && a != 1 {
				t.Errorf("%s: %d and %d copies; answered: %t", to, a, b, g.answered(sent))
			}
			after.tolerant("g", true).produce("g", to, 1)
			after.has(groupA, 1)
			after.has(groupB, 1)
		}
		if !g.answered(sent) {
			t.Errorf("%s: the send is not answered", to)
		}
	}
}

func TestACompositeQueueKnowsWhatAPeerForwardedBefore(t *testing.T) {
	h := open(t, nil, fanning)
	for range 2 {
		if h.receive(network.Peer{ID: "ID:p", Hopwire: true}, 1, true) != 1 {
			t.Error("it is not answered")
		}
		h.has(groupA, 1)
		h.has(queueQ, 0)
		h = open(t, h.disk.CrashClone(0), fanning)
	}
}

func TestAPeerThatForwardsTopicAndQueueUnsaidFeedsOnceAndIsWarnedOf(t *testing.T) {
	h := open(t, nil, fanning)
	for i, order := range [][]message.Destination{{virtualT, groupA}, {groupA, virtualT}} {
		for _, to := range order {
			m := &message.Message{Destination: to, Persistent: true, BrokerPath: []message.BrokerID{"x"},
				ID: message.MessageID{Sequence: int64(i)}}
			if to == groupA {
				m.OriginalDestination = virtualT
			}
			network.SetFedQueues(m, []network.FedQueue{{Queue: groupB}}) // a client of ActiveMQ may write that
			h.b.Receive(m, network.Peer{ID: "x"}, func(error) {})
			h.turn()
		}
	}
	h.has(groupA, 2)
	h.has(groupB, 2)
	told := slices.DeleteFunc(h.events, func(e Event) bool { return e.Kind != NotAsMeant })
	if len(told) != 1 || told[0].Dest != groupA {
		t.Errorf("told %+v", told)
	}
}

func TestASendToAVirtualTopicWaitsForTheStore(t *testing.T) {
	h := open(t, nil, fanning)
	g := h.connect("g", "g", "", nil)
	h.disk.SetCapacity(1, 1000)
	sent := g.hand(g.mail("g", virtualT, 1))
	if h.turn(); g.answered(sent) || h.b.find(virtualT).parkedCount() != 1 {
		t.Fatal("it does not wait")
	}
	h.disk.SetCapacity(1<<30, 1000)
	h.pass(storeLook)
	h.has(groupB, 1)
}

// populous has 100 groups more.
func populous(o *Options) {
	fanning(o)
	for i := range 100 {
		o.Predeclared = append(o.Predeclared, queueNamed(fmt.Sprint("Consumer.", i, ".", virtualT.Name)))
	}
}

func TestASendWhoseCopiesCanNeverFitIsRefusedAndHoldsNobody(t *testing.T) {
	h := open(t, nil, populous)
	h.smallDisk(100 << 20)
	g := h.connect("g", "g", "", nil)
	e := g.do(g.big("g", virtualT, 1, 1<<20, true))
	if e == nil || !strings.Contains(e.Message, "102 queues") {
		t.Errorf("answered with %v", e)
	}
	var told error
	h.b.Receive(g.big("g", queueQ, 3, 1<<20, true), network.Peer{ID: "ID:p", Hopwire: true},
		func(err error) { told = err })
	if h.turn(); told == nil || message.Exception(told).Class != message.FrameTooBig.Class() {
		t.Errorf("a peer is told %v", told)
	}
	g.produce("g", virtualT, 2)
	h.has(groupA, 1)
}

func TestTheBatchesOfACommitAreBoundedByItsCopies(t *testing.T) {
	h := open(t, nil, populous)
	var most int64
	h.unchecked, h.committing = true, func(b *store.Batch) { most = max(most, b.Bytes) }
	g := h.connect("g", "g", "", nil)
	tx := g.begin("g", 1)
	for n := range int64(30) {
		m := g.big("g", virtualT, n+1, 10_000, true)
		m.Transaction = tx
		g.do(m)
	}
	if e := g.finish(tx, message.CommitOnePhase); e != nil || most > transactionBytes+2<<20 {
		t.Errorf("answered with %v; the largest batch has %d bytes", e, most)
	}
	h.has(groupA, 30)
}

func TestCommitsThatAreTooLargeTogetherTakeTurnsAndShedNothing(t *testing.T) {
	h := open(t, nil, func(o *Options) {
		populous(o)
		o.Shrink, o.SendFailIfNoSpace, o.Virtual.Topics[0].DropOnResourceLimit = 7, true, true
	})
	var most int64
	h.unchecked, h.committing = true, func(b *store.Batch) { most = max(most, b.Bytes) }
	var all []large
	for _, id := range []string{"f", "g", "h"} {
		g := h.connect(id, id, "", nil)
		m := g.big(id, virtualT, 1, 60_000, true)
		m.Transaction = g.begin(id, 1)
		all = append(all, large{g, m.Transaction})
		g.do(m)
	}
	for _, l := range all {
		l.hand(&message.TransactionInfo{Connection: l.id, ID: l.tx, Type: message.CommitOnePhase})
	}
	if h.turn(); most > h.b.batchMost() {
		t.Errorf("a batch has %d bytes", most)
	}
	h.has(groupA, 3)
}

func TestABranchFeedsTheQueuesOfItsTimeAfterARestart(t *testing.T) {
	h := open(t, nil, fanning)
	g, late := h.connect("g", "g", "", nil), queueNamed("Consumer.L.VirtualTopic.T")
	g.walk(xid(1), begin, "ok")
	g.sendTx(xid(1), virtualT, 1)
	g.step(xid(1), prepare)
	h = open(t, h.disk.CrashClone(0), fanning)
	g = h.connect("g", "g", "", nil)
	g.consume("g", late)
	g.walk(xid(1), message.CommitTwoPhase, "ok")
	h.has(groupB, 1)
	h.has(late, 0)
}

func TestAFullQueueHoldsFailsOrMissesASend(t *testing.T) {
	for _, c := range []struct {
		fails, drops bool
		a, b         int64 // messages when A was purged
	}{{false, false, 1, 1}, {false, true, 1, 1}, {true, false, 0, 0}, {true, true, 0, 1}} {
		h := open(t, nil, func(o *Options) {
			fanning(o)
			e := policy.NewEntry()
			e.Memory.LimitBytes, e.Memory.SendFailIfNoSpace = 10_000, &c.fails
			o.Policies, o.Virtual.Topics[0].DropOnResourceLimit = &policy.Map{Default: e}, c.drops
		})
		g := h.connect("g", "g", "", nil)
		g.do(g.big("g", groupA, 1, 20_000, false))
		sent := g.hand(g.big("g", virtualT, 2, 10, false))
		h.turn()
		waits := strings.Contains(h.explain(virtualT).Remark, "sends are blocked by "+groupA.String())
		if g.answered(sent) != c.fails || waits == c.fails {
			t.Errorf("%+v: answered %t, explained as waiting %t", c, g.answered(sent), waits)
		}
		h.purge(groupA)
		a, b := h.b.find(groupA).queue.Len(), h.b.find(groupB).queue.Len()
		if refused := g.answer(sent).Exception != nil; a != c.a || b != c.b || refused != (b == 0) {
			t.Errorf("%+v: %d and %d messages, refused %t", c, a, b, refused)
		}
		if n := h.b.find(groupA).reasons[message.MemoryFull]; n != c.b-c.a {
			t.Errorf("%+v: %d are counted as missed", c, n)
		}
	}
}

func TestAWildQueueOutlivesARestartAndIsForWhoNamesIt(t *testing.T) {
	wild := queueNamed("Consumer.W.VirtualTopic.>")
	h := open(t, nil, fanning)
	h.connect("w", "w", "", nil).consume("w", wild)
	h = open(t, h.disk.CrashClone(0), fanning)
	all := h.connect("all", "all", "", nil)
	all.consume("all", queueNamed(">"))
	all.produce("all", virtualT, 1)
	w := h.connect("w", "w", "", nil)
	if w.consume("w", wild); len(w.got) != 1 || len(all.got) != 2 {
		t.Errorf("its consumer has %d, that of all queues %d; want 1 and 2", len(w.got), len(all.got))
	}
}

func TestDeadLettersAreForwardedToo(t *testing.T) {
	h := open(t, nil, func(o *Options) {
		fanning(o)
		o.Virtual.Composites[0].Name = queueNamed("ActiveMQ.DLQ")
	})
	g := h.connect("g", "g", "", nil)
	id := g.consume("g", queueQ)
	g.produce("g", queueQ, 1)
	g.ack(id, queueQ, g.got[0], message.PoisonAck, message.TransactionID{})
	h.has(groupA, 1)
	if n := h.b.counts.Reasons[message.NoConsumer]; n > 0 {
		t.Errorf("%d are counted as lost", n)
	}
}

func TestADeadLetterDoesNotGoRoundAVirtualGrave(t *testing.T) {
	h := open(t, nil, func(o *Options) {
		fanning(o)
		o.Virtual.Composites[0].Name = queueNamed("ActiveMQ.DLQ")
	})
	g := h.connect("g", "g", "", nil)
	id := g.consume("g", groupA)
	g.produce("g", groupA, 1)
	for i := range 2 {
		g.ack(id, groupA, g.got[i], message.PoisonAck, message.TransactionID{})
	}
	h.has(groupA, 0)
	h.has(groupB, 1)
	if from := h.stored(groupB)[0].Message.OriginalDestination; from != groupA {
		t.Errorf("it is said to have died in %s", from)
	}
}

// only gives all rights to what overlaps a pattern, as a consumer's pattern is judged.
type only string

func (only) Groups(Right, message.Destination) []string { return nil }
func (o only) May(_ *message.Principal, _ Right, d message.Destination) bool {
	return policy.Overlap(queueNamed(string(o)), d)
}

func TestAWildQueueTakesTheRightToAllThatItStandsFor(t *testing.T) {
	const group = "Consumer.A.VirtualTopic."
	for _, c := range []struct {
		right, consumed string
		may             bool
	}{
		{"Public", "*", false}, {"*", ">", false}, {"*.>", ">", false},
		{"X," + group + "X.*.*.>", "X.>", false},
		{"*", "*", true}, {">", "*.X", true}, {">", ">", true},
	} {
		h := open(t, nil, func(o *Options) {
			fanning(o)
			o.Authenticator, o.Authorizer = anyone{}, only(group+c.right)
		})
		e := h.connect("g", "g", "u", nil).do(&message.ConsumerInfo{
			ID:          message.ConsumerID{Connection: "g", Session: 1},
			Destination: queueNamed(group + c.consumed)})
		if (e == nil) != c.may {
			t.Errorf("%+v: answered with %v", c, e)
		}
	}
}

func TestAMirrorGoesWithItsQueue(t *testing.T) {
	h := open(t, nil, func(o *Options) { o.Virtual.Mirrors = []policy.Mirror{{Prefix: "M."}} })
	g, mirror := h.connect("g", "g", "", nil), topicNamed("M."+queueQ.Name)
	g.produce("g", queueQ, 1)
	was := h.b.find(mirror) != nil
	if g.remove(queueQ); !was || h.b.find(mirror) != nil {
		t.Errorf("it was there: %t; it is there: %t", was, h.b.find(mirror) != nil)
	}
}
