package broker

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

var (
	virtualT = topicNamed("VirtualTopic.T")
	groupA   = queueNamed("Consumer.A.VirtualTopic.T")
	groupB   = queueNamed("Consumer.B.VirtualTopic.T")
)

// withFanOut configures virtual topic virtualT with the queues groupA and groupB, and makes queueQ
// a composite queue that forwards to virtualT.
func withFanOut(o *Options) {
	o.Predeclared = []message.Destination{groupA, groupB}
	o.Virtual = policy.Virtual{Topics: []policy.VirtualTopic{policy.BuiltInVirtualTopic()},
		Composites: []policy.Composite{
			{Name: queueQ, ForwardOnly: true, ForwardTo: []policy.Forward{{To: virtualT}}}}}
}

func TestFanOutIsAtomicAcrossCrashAndResend(t *testing.T) {
	for _, to := range []message.Destination{virtualT, queueQ} {
		h := startBroker(t, nil, withFanOut)
		g := h.connectFailover("g", false)
		sent := g.submit(g.newMessage("g", to, 1))
		for more := true; more; more = h.runOne() {
			after := startBroker(t, h.disk.CrashClone(0), withFanOut)
			a, b := len(after.storedMessages(groupA)), len(after.storedMessages(groupB))
			if a != b || g.answered(sent) && a != 1 {
				t.Errorf("%s: %d and %d copies; answered: %t", to, a, b, g.answered(sent))
			}
			after.connectFailover("g", true).produce("g", to, 1)
			after.wantQueueSize(groupA, 1)
			after.wantQueueSize(groupB, 1)
		}
		if !g.answered(sent) {
			t.Errorf("%s: the send is not answered", to)
		}
	}
}

func TestCompositeQueueDetectsPeerResend(t *testing.T) {
	h := startBroker(t, nil, withFanOut)
	for range 2 {
		if h.receive(network.Peer{ID: "ID:p", Hopwire: true}, 1, true) != 1 {
			t.Error("the forward is not answered")
		}
		h.wantQueueSize(groupA, 1)
		h.wantQueueSize(queueQ, 0)
		h = startBroker(t, h.disk.CrashClone(0), withFanOut)
	}
}

func TestPeerForwardingVirtualTopicAndItsQueueFeedsOnceWithWarning(t *testing.T) {
	h := startBroker(t, nil, withFanOut)
	for i, order := range [][]message.Destination{{virtualT, groupA}, {groupA, virtualT}} {
		for _, to := range order {
			m := &message.Message{Destination: to, Persistent: true, BrokerPath: []message.BrokerID{"x"},
				ID: message.MessageID{Sequence: int64(i)}}
			if to == groupA {
				m.OriginalDestination = virtualT
			}
			// ignored: any client of ActiveMQ can set it
			network.SetFedQueues(m, []network.FedQueue{{Queue: groupB}})
			h.b.Receive(m, network.Peer{ID: "x"}, func(error) {})
			h.run()
		}
	}
	h.wantQueueSize(groupA, 2)
	h.wantQueueSize(groupB, 2)
	reported := slices.DeleteFunc(h.events, func(e event.Event) bool {
		return e.Kind != event.SendWarning
	})
	if len(reported) != 1 || reported[0].Dest != groupA {
		t.Errorf("the warnings are %+v", reported)
	}
}

func TestSendToVirtualTopicIsBlockedByFullStore(t *testing.T) {
	h := startBroker(t, nil, withFanOut)
	g := h.connect("g", "g", "", nil)
	h.disk.SetCapacity(1, 1000)
	sent := g.submit(g.newMessage("g", virtualT, 1))
	h.run()
	if g.answered(sent) || h.blockedAt(virtualT) != 1 {
		t.Fatal("the send is not blocked")
	}
	h.disk.SetCapacity(1<<30, 1000)
	h.advance(ingress.SpacePoll)
	h.wantQueueSize(groupB, 1)
}

// withWideFanOut is withFanOut with 100 more consumer queues.
func withWideFanOut(o *Options) {
	withFanOut(o)
	for i := range 100 {
		o.Predeclared = append(o.Predeclared, queueNamed(fmt.Sprint("Consumer.", i, ".", virtualT.Name)))
	}
}

func TestFanOutThatCanNeverFitIsRefused(t *testing.T) {
	h := startBroker(t, nil, withWideFanOut)
	h.smallDisk(100 << 20)
	g := h.connect("g", "g", "", nil)
	e := g.do(g.newLargeMessage("g", virtualT, 1, 1<<20, true))
	if e == nil || !strings.Contains(e.Message, "102 queues") {
		t.Errorf("answered with %v", e)
	}
	var reported error
	h.b.Receive(g.newLargeMessage("g", queueQ, 3, 1<<20, true),
		network.Peer{ID: "ID:p", Hopwire: true}, func(err error) { reported = err })
	h.run()
	if reported == nil || message.Exception(reported).Class != message.FrameTooBig.Class() {
		t.Errorf("the peer is answered with %v", reported)
	}
	g.produce("g", virtualT, 2)
	h.wantQueueSize(groupA, 1)
}

func TestCommitBatchLimitCountsAllCopies(t *testing.T) {
	h := startBroker(t, nil, withWideFanOut)
	var most int64
	h.skipStoreCheck, h.onCommit = true, func(b *store.Batch) { most = max(most, b.Bytes) }
	g := h.connect("g", "g", "", nil)
	tx := g.begin("g", 1)
	for n := range int64(30) {
		m := g.newLargeMessage("g", virtualT, n+1, 10_000, true)
		m.Transaction = tx
		g.do(m)
	}
	if e := g.finish(tx, message.CommitOnePhase); e != nil ||
		most > ingress.MaxTransactionBytes+2<<20 {
		t.Errorf("answered with %v; the largest batch has %d bytes", e, most)
	}
	h.wantQueueSize(groupA, 30)
}

func TestLargeFanOutCommitsAreWrittenSeparatelyAndDropNothing(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		withWideFanOut(o)
		o.Shrink, o.SendFailIfNoSpace, o.Virtual.Topics[0].DropOnResourceLimit = 7, true, true
	})
	var most int64
	h.skipStoreCheck, h.onCommit = true, func(b *store.Batch) { most = max(most, b.Bytes) }
	var all []largeTx
	for _, id := range []string{"f", "g", "h"} {
		g := h.connect(id, id, "", nil)
		m := g.newLargeMessage(id, virtualT, 1, 60_000, true)
		m.Transaction = g.begin(id, 1)
		all = append(all, largeTx{g, m.Transaction})
		g.do(m)
	}
	for _, l := range all {
		l.submit(&message.TransactionInfo{Connection: l.conn.ID, ID: l.tx, Type: message.CommitOnePhase})
	}
	h.run()
	if most > h.b.ingress.MaxBatchBytes() {
		t.Errorf("a batch has %d bytes", most)
	}
	h.wantQueueSize(groupA, 3)
}

func TestPreparedBranchFeedsOnlyQueuesThatExistedAtSend(t *testing.T) {
	h := startBroker(t, nil, withFanOut)
	g, late := h.connect("g", "g", "", nil), queueNamed("Consumer.L.VirtualTopic.T")
	g.xaSteps(xid(1), begin, "ok")
	g.sendTx(xid(1), virtualT, 1)
	g.xaStep(xid(1), prepare)
	h = startBroker(t, h.disk.CrashClone(0), withFanOut)
	g = h.connect("g", "g", "", nil)
	g.consume("g", late)
	g.xaSteps(xid(1), message.CommitTwoPhase, "ok")
	h.wantQueueSize(groupB, 1)
	h.wantQueueSize(late, 0)
}

func TestFullConsumerQueueBlocksFailsOrIsSkipped(t *testing.T) {
	for _, c := range []struct {
		fails, drops bool
		a, b         int64 // queue sizes after groupA is purged
	}{{false, false, 1, 1}, {false, true, 1, 1}, {true, false, 0, 0}, {true, true, 0, 1}} {
		h := startBroker(t, nil, func(o *Options) {
			withFanOut(o)
			e := policy.NewEntry()
			e.Memory.LimitBytes, e.Memory.SendFailIfNoSpace = 10_000, &c.fails
			o.Policies, o.Virtual.Topics[0].DropOnResourceLimit = &policy.Map{Default: e}, c.drops
		})
		g := h.connect("g", "g", "", nil)
		g.do(g.newLargeMessage("g", groupA, 1, 20_000, false))
		sent := g.submit(g.newLargeMessage("g", virtualT, 2, 10, false))
		h.run()
		waits := strings.Contains(h.explain(virtualT).Remark, "sends are blocked by "+groupA.String())
		if g.answered(sent) != c.fails || waits == c.fails {
			t.Errorf("%+v: answered %t, explained as waiting %t", c, g.answered(sent), waits)
		}
		h.purge(groupA)
		a, b := h.b.dests.Find(groupA).Queue.Len(), h.b.dests.Find(groupB).Queue.Len()
		if refused := g.response(sent).Exception != nil; a != c.a || b != c.b || refused != (b == 0) {
			t.Errorf("%+v: %d and %d messages, refused %t", c, a, b, refused)
		}
		if n := h.b.dests.Find(groupA).Reasons[message.MemoryFull]; n != c.b-c.a {
			t.Errorf("%+v: %d messages are counted as skipped", c, n)
		}
	}
}

func TestWildcardConsumerQueueSurvivesRestartAndNeedsExactName(t *testing.T) {
	wild := queueNamed("Consumer.W.VirtualTopic.>")
	h := startBroker(t, nil, withFanOut)
	h.connect("w", "w", "", nil).consume("w", wild)
	h = startBroker(t, h.disk.CrashClone(0), withFanOut)
	all := h.connect("all", "all", "", nil)
	all.consume("all", queueNamed(">"))
	all.produce("all", virtualT, 1)
	w := h.connect("w", "w", "", nil)
	w.consume("w", wild)
	if len(w.delivered) != 1 || len(all.delivered) != 2 {
		t.Errorf("the queue's own consumer got %d, the consumer of all queues %d; want 1 and 2",
			len(w.delivered), len(all.delivered))
	}
}

func TestVirtualDeadLetterQueueForwards(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		withFanOut(o)
		o.Virtual.Composites[0].Name = queueNamed("ActiveMQ.DLQ")
	})
	g := h.connect("g", "g", "", nil)
	id := g.consume("g", queueQ)
	g.produce("g", queueQ, 1)
	g.ack(id, queueQ, g.delivered[0], message.PoisonAck, message.TransactionID{})
	h.wantQueueSize(groupA, 1)
	if n := h.b.rt.Counts.Reasons[message.NoConsumer]; n > 0 {
		t.Errorf("%d are counted as lost", n)
	}
}

func TestVirtualDeadLetterQueueDoesNotLoop(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) {
		withFanOut(o)
		o.Virtual.Composites[0].Name = queueNamed("ActiveMQ.DLQ")
	})
	g := h.connect("g", "g", "", nil)
	id := g.consume("g", groupA)
	g.produce("g", groupA, 1)
	for i := range 2 {
		g.ack(id, groupA, g.delivered[i], message.PoisonAck, message.TransactionID{})
	}
	h.wantQueueSize(groupA, 0)
	h.wantQueueSize(groupB, 1)
	if from := h.storedMessages(groupB)[0].Message.OriginalDestination; from != groupA {
		t.Errorf("the original destination is %s", from)
	}
}

// patternAuthorizer grants all permissions to destinations that overlap a pattern, which is how a
// wildcard consumer is authorized.
type patternAuthorizer string

func (patternAuthorizer) Groups(access.Permission, message.Destination) []string { return nil }
func (patternAuthorizer) Readable(*message.Principal) []message.Destination      { return nil }
func (o patternAuthorizer) May(_ *message.Principal, _ access.Permission,
	d message.Destination) bool {
	return policy.Overlap(queueNamed(string(o)), d)
}

func TestWildcardConsumerQueueNeedsPermissionsToAllMatches(t *testing.T) {
	const group = "Consumer.A.VirtualTopic."
	for _, c := range []struct {
		perm, consumed string
		may            bool
	}{
		{"Public", "*", false}, {"*", ">", false}, {"*.>", ">", false},
		{"X," + group + "X.*.*.>", "X.>", false},
		{"*", "*", true}, {">", "*.X", true}, {">", ">", true},
	} {
		h := startBroker(t, nil, func(o *Options) {
			withFanOut(o)
			o.Authenticator, o.Authorizer = acceptAll{}, patternAuthorizer(group+c.perm)
		})
		e := h.connect("g", "g", "u", nil).do(&message.ConsumerInfo{
			ID:          message.ConsumerID{Connection: "g", Session: 1},
			Destination: queueNamed(group + c.consumed)})
		if (e == nil) != c.may {
			t.Errorf("%+v: answered with %v", c, e)
		}
	}
}

func TestMirrorTopicIsRemovedWithItsQueue(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.Virtual.Mirrors = []policy.Mirror{{Prefix: "M."}} })
	g, mirror := h.connect("g", "g", "", nil), topicNamed("M."+queueQ.Name)
	g.produce("g", queueQ, 1)
	was := h.b.dests.Find(mirror) != nil
	g.remove(queueQ)
	if !was || h.b.dests.Find(mirror) != nil {
		t.Errorf("the mirror existed before: %t; it exists now: %t", was, h.b.dests.Find(mirror) != nil)
	}
}
