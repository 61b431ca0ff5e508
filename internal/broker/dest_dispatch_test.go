package broker

import (
	"fmt"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
)

// orderOutbox records which consumer gets each delivery.
type orderOutbox struct {
	*testClient
	order string
}

func (o *orderOutbox) Deliver(c message.ConsumerID, _ message.Destination, _ *message.Message,
	_ int32) {
	o.order += fmt.Sprint(c.Value)
}

func TestDispatchPolicyOrdersTopicConsumers(t *testing.T) {
	for kind, want := range map[policy.DispatchKind]string{
		policy.DispatchSimple: "012012", policy.DispatchStrictOrder: "012012",
		policy.DispatchRoundRobin: "012120", policy.DispatchPriority: "210210",
	} {
		e, topic := policy.NewEntry(), topicNamed("T")
		e.DispatchPolicy.Kind = kind
		h := startBroker(t, nil, func(o *Options) { o.Policies = &policy.Map{Default: e} })
		g := &orderOutbox{testClient: h.connect("g", "g", "", nil)}
		g.conn.Out = g
		for n := range int8(3) {
			g.do(&message.ConsumerInfo{Destination: topic, PrefetchSize: 9, Priority: n,
				ID: message.ConsumerID{Connection: "g", Session: 1, Value: int64(n)}})
		}
		g.produce("g", topic, 1)
		g.produce("g", topic, 2)
		if g.order != want {
			t.Errorf("policy %d: %s, want %s", kind, g.order, want)
		}
	}
}

// submitTypeConsumer opens a consumer for one JMSType, without running the loop.
func (g *testClient) submitTypeConsumer(id string, d message.Destination, kind string) {
	g.lastCommand++
	g.Handle(&message.ConsumerInfo{ID: message.ConsumerID{Connection: g.cid(id), Session: 1,
		Value: int64(g.lastCommand)}, Destination: d, PrefetchSize: 1000,
		Selector: "JMSType='" + kind + "'"})
}

// newTypedMessage is newMessage with a JMSType.
func (g *testClient) newTypedMessage(id string, d message.Destination, n int64,
	kind string) *message.Message {
	m := g.newMessage(id, d, n)
	m.Type = kind
	return m
}

func TestLongSelectorScanDoesNotDelayOtherConsumers(t *testing.T) {
	q := queueNamed("q")
	h := restartedWithBacklog(t, q, 4000)
	b, p := h.connect("b", "b", "", nil), h.connect("p", "p", "", nil)
	b.submitTypeConsumer("b", q, "b")
	h.run()
	fresh := p.newTypedMessage("p", q, 5000, "b")
	h.connect("a", "a", "", nil).submitTypeConsumer("a", q, "a")
	h.runOne()
	p.Handle(fresh)
	steps := 0
	for len(b.delivered) == 0 && h.runOne() {
		steps++
	}
	if len(b.delivered) != 1 || steps > 10 {
		t.Errorf("%d messages were delivered after %d tasks", len(b.delivered), steps)
	}
}

func TestUnreadablePageDoesNotBlockOtherConsumers(t *testing.T) {
	q := queueNamed("q")
	h := restartedWithBacklog(t, q, 1000)
	b, p := h.connect("b", "b", "", nil), h.connect("p", "p", "", nil)
	b.submitTypeConsumer("b", q, "b")
	h.run()
	h.failingReads = 1 << 30
	h.connect("a", "a", "", nil).submitTypeConsumer("a", q, "a")
	h.advance(time.Minute)
	p.do(p.newTypedMessage("p", q, 5000, "b"))
	if len(b.delivered) != 1 {
		t.Error("the new message was not delivered")
	}
	if n := len(h.events); n > 100 {
		t.Errorf("%d events were logged in a minute", n)
	}
}

func TestPullIsAnsweredAfterAllReadableMessages(t *testing.T) {
	q := queueNamed("q")
	pull := func(h *testBroker) *testClient {
		g := h.connect("g", "g", "", nil)
		id := message.ConsumerID{Connection: "g", Session: 1}
		g.do(&message.ConsumerInfo{ID: id, Destination: q, Selector: "JMSType='b'"})
		g.do(&message.MessagePull{Consumer: id, Destination: q, Timeout: -1})
		return g
	}
	h := startBroker(t, nil, nil)
	p := h.connect("p", "p", "", nil)
	for n := range int64(5000) { // more than one dispatch pass examines
		p.Handle(p.newMessage("p", q, n+1))
	}
	p.do(p.newTypedMessage("p", q, 5001, "b"))
	if g := pull(h); len(g.delivered) != 1 || g.endOfBrowseCount() != 0 {
		t.Errorf("after a long scan: %d messages, %d empty dispatches; want 1 and 0", len(g.delivered),
			g.endOfBrowseCount())
	}
	h = restartedWithBacklog(t, q, 1000)
	h.failingReads = 1 << 30
	if g := pull(h); len(g.delivered) != 0 || g.endOfBrowseCount() != 1 {
		t.Errorf("with failing reads: %d messages, %d empty dispatches; want 0 and 1", len(g.delivered),
			g.endOfBrowseCount())
	}
}

func TestDispatchBudgetIsSharedByAllQueues(t *testing.T) {
	h := startBroker(t, nil, nil)
	c, p := h.connect("c", "c", "", nil), h.connect("p", "p", "", nil)
	const queues, each = 30, 200
	name := func(i int64) message.Destination { return queueNamed(string(rune('A' + i))) }
	for n := range int64(queues * each) {
		p.Handle(p.newMessage("p", name(n/each), n+1))
	}
	h.run()
	for i := range int64(queues) {
		c.submitTypeConsumer("c", name(i), "none")
	}
	last := h.b.dests.Find(name(queues - 1)).Queue
	for iterations := 1; ; iterations++ {
		before := h.b.dests.Stats().AwaitingDispatch
		h.b.EndIteration()
		if n := before - h.b.dests.Stats().AwaitingDispatch; n > 2000/each {
			t.Fatalf("one iteration scanned %d queues with %d entries each", n, each)
		}
		if h.b.dests.Stats().AwaitingDispatch == 0 {
			if iterations < queues*each/2000 {
				t.Errorf("the scans took only %d iterations", iterations)
			}
			break
		}
	}
	if err := last.Check(); err != nil {
		t.Error(err)
	}
}

// collectingOutbox collects deliveries and does no other bookkeeping.
type collectingOutbox struct {
	*testClient
	got []*message.Message
}

func (s *collectingOutbox) Deliver(_ message.ConsumerID, _ message.Destination, m *message.Message,
	_ int32) {
	s.got = append(s.got, m)
}

// passBatch is the number of messages in one call of pass; see startPassThrough.
const passBatch = 100

// startPassThrough starts a broker without codec or socket. pass sends non-persistent messages to
// one consumer, which acknowledges them one by one.
func startPassThrough(t *testing.T, to message.Destination) (b *Broker, pass func()) {
	h := &testBroker{t: t, disk: mem.New()}
	o := Options{Name: "b", ID: "ID:b", Persistent: true, Advisories: true,
		Observe: func(event.Event) {}}
	h.b = New(h, h.storage(&o), nil, o)
	p, c := h.connect("p", "p", "", nil), &collectingOutbox{testClient: h.connect("c", "c", "", nil)}
	template := p.newMessage("p", to, 1)
	template.Persistent = false
	id := c.consume("c", to)
	c.conn.Out = c
	ack := message.MessageAck{Consumer: id, Destination: to, HasLast: true, HasFirst: true,
		Count: 1, Type: message.StandardAck}
	var messages [passBatch]message.Message
	return h.b, func() {
		for n := range messages {
			m := &messages[n]
			*m = *template
			template.ID.Sequence++
			p.Handle(m)
		}
		h.b.EndIteration()
		for _, m := range c.got {
			ack.First, ack.Last = m.ID, m.ID
			c.Handle(&ack)
		}
		h.b.EndIteration()
		c.got = c.got[:0]
	}
}

func TestTopicPassThroughDoesNotAllocate(t *testing.T) {
	_, pass := startPassThrough(t, topicNamed("T"))
	if n := testing.AllocsPerRun(20, pass); n > passBatch/2 {
		t.Errorf("%v allocations for %d messages", n, passBatch)
	}
}

func TestSequenceReservationsOfBusyQueueDouble(t *testing.T) {
	const sequenceBlock = 1000 // the size of the first reservation
	b, pass := startPassThrough(t, queueQ)
	blocks, d := map[uint64]bool{}, b.dests.Find(queueQ)
	for range 30 * sequenceBlock / passBatch {
		pass()
		if d.Reserved() < d.Queue.NextSeq(0) {
			t.Fatalf("sequences below %d are reserved, but %d is next", d.Reserved(), d.Queue.NextSeq(0))
		}
		blocks[d.Reserved()] = true
	}
	if len(blocks) != 6 {
		t.Errorf("blocks end at %v, want six that double", blocks)
	}
}

func BenchmarkPassThrough(b *testing.B) {
	for name, to := range map[string]message.Destination{
		"queue": queueQ, "topic": topicNamed("T"),
	} {
		b.Run(name, func(b *testing.B) {
			_, pass := startPassThrough(&testing.T{}, to)
			b.ReportAllocs()
			for i := 0; i < b.N; i += passBatch {
				pass()
			}
		})
	}
}

func TestDispatchedIsCalledBeforeStoreCommit(t *testing.T) {
	h := startBroker(t, nil, nil)
	g := h.connect("g", "g", "", nil)
	g.consume("g", queueQ)
	m, written, commits := g.newMessage("g", queueQ, 1), 0, 0
	h.b.dispatched = func() { written = len(g.delivered) }
	h.onCommit = func(*store.Batch) {
		commits++
		if written != 1 {
			t.Errorf("%d deliveries were written before batch %d", written, commits)
		}
	}
	g.do(m)
	if commits == 0 {
		t.Error("nothing was stored")
	}
}
