package broker

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/broker/plugin/scheduler"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
	"hopwire/internal/store/record"
)

const (
	delayKey  = "AMQ_SCHEDULED_DELAY"
	periodKey = "AMQ_SCHEDULED_PERIOD"
	repeatKey = "AMQ_SCHEDULED_REPEAT"
	cronKey   = "AMQ_SCHEDULED_CRON"
	actionKey = "AMQ_SCHEDULER_ACTION"
	jobIDKey  = "scheduledJobId"
)

// withScheduler returns a change of options that switches the scheduler on and then applies others.
func withScheduler(more ...func(*Options)) func(*Options) {
	return func(o *Options) {
		o.JobEncoding = &scheduler.Encoding{Append: record.AppendJob, Decode: record.DecodeJob}
		o.Scheduler = &policy.Scheduler{MaxRepeat: 1000}
		for _, change := range more {
			change(o)
		}
	}
}

// scheduled returns the client's message n, with properties given as names and values. An int
// becomes a long.
func (g *testClient) scheduled(to message.Destination, n int64, props ...any) *message.Message {
	m := g.newMessage(string(g.conn.ID), to, n)
	m.Content = fmt.Append(nil, n)
	for pair := range slices.Chunk(props, 2) {
		if v, ok := pair[1].(int); ok {
			pair[1] = int64(v)
		}
		if err := m.SetProperties(message.Property{Name: pair[0].(string), Value: pair[1]}); err != nil {
			g.h.t.Fatal(err)
		}
	}
	return m
}

func (g *testClient) mustDo(c message.Command) {
	g.h.t.Helper()
	if e := g.do(c); e != nil {
		g.h.t.Fatal(e)
	}
}

// watcher is a consumer that notes what it gets, and when.
type watcher struct {
	*testClient
	id    message.ConsumerID
	got   []*message.Message
	trace []string // BODY@SECONDS
}

func (h *testBroker) watch(name string, d message.Destination) *watcher {
	w := h.newWatcher(h.connect(name, name, name, nil))
	w.id = w.consume(name, d)
	return w
}

func (h *testBroker) newWatcher(g *testClient) *watcher {
	w := &watcher{testClient: g}
	g.onDeliver = func(m *message.Message) {
		w.got = append(w.got, m)
		w.trace = append(w.trace, fmt.Sprintf("%s@%v", m.Content, h.Now.Seconds()))
	}
	return w
}

func (w *watcher) want(trace string) {
	w.h.t.Helper()
	if got := strings.Join(w.trace, " "); got != trace {
		w.h.t.Fatalf("deliveries: %s\nwant: %s", got, trace)
	}
}

// wantJobs checks the number of a destination's jobs in the status and in the store.
func (h *testBroker) wantJobs(to message.Destination, want int) {
	h.t.Helper()
	page, err := h.disk.Jobs(store.JobRequest{Destination: to, Until: math.MaxInt64})
	var shown int64
	for _, d := range h.b.Status().Destinations {
		if d.Name == to {
			shown += d.Scheduled
		}
	}
	if err != nil || len(page.Jobs) != want || shown != int64(want) {
		h.t.Fatalf("%s: %d jobs are stored and %d shown, want %d (%v)", to, len(page.Jobs), shown,
			want, err)
	}
}

func (h *testBroker) restartWith(change func(*Options)) *testBroker {
	return startBrokerAt(h.t, h.Now, h.disk.CrashClone(0), change)
}

func TestScheduledMessagesArriveWhenTheyAreDue(t *testing.T) {
	// The clock starts 40 s into a minute.
	for _, c := range []struct {
		props []any
		want  string
		left  int
	}{
		{[]any{delayKey, 5000}, "1@5", 0},
		{[]any{delayKey, 0}, "1@0", 0},
		{[]any{delayKey, " 90000"}, "1@90", 0},
		{[]any{delayKey, 1500.9}, "1@1.5", 0},
		{[]any{periodKey, int16(2000)}, "1@2", 0},
		{[]any{delayKey, int32(1000), periodKey, "2000", repeatKey, int8(2)}, "1@1 1@3 1@5", 0},
		{[]any{delayKey, 1000, repeatKey, 1}, "1@1 1@1", 0},
		{[]any{periodKey, 40000, repeatKey, -1}, "1@40 1@80", 1},
		{[]any{cronKey, "* * * * *"}, "1@20 1@80", 1},
		{[]any{cronKey, "* * * * *", delayKey, 1000, periodKey, 2000, repeatKey, 1},
			"1@22 1@24 1@81 1@83", 1},
		{[]any{repeatKey, 3}, "1@0", 0},
		{[]any{delayKey, 5000, jobIDKey, "elsewhere"}, "1@5", 0},
	} {
		for _, to := range []message.Destination{queueNamed("q"), topicNamed("t")} {
			for _, persistent := range []bool{true, false} {
				t.Run(fmt.Sprint(c.props, to, persistent), func(t *testing.T) {
					h := startBroker(t, nil, withScheduler(func(o *Options) { o.Persistent = persistent }))
					w, p := h.watch("w", to), h.connect("p", "p", "", nil)
					p.mustDo(p.scheduled(to, 1, c.props...))
					h.advance(100 * time.Second)
					w.want(c.want)
					h.wantJobs(to, c.left)
					if len(w.from) != len(w.got) {
						t.Errorf("the ids are not unique: %v", w.delivered)
					}
				})
			}
		}
	}
}

func TestAFiredMessageHasItsJobIDAndAFreshTimeToLive(t *testing.T) {
	h, q := startBroker(t, nil, withScheduler()), queueNamed("q")
	w, p := h.watch("w", q), h.connect("p", "p", "", nil)
	m := p.scheduled(q, 1, delayKey, 5000, "color", "red")
	m.Persistent, m.Timestamp, m.Expiration = false, h.Wall(), h.Wall()+1000
	p.mustDo(m)
	h.advance(5 * time.Second)
	w.want("1@5")
	got := w.got[0]
	job, _ := got.Property(jobIDKey)
	color, _ := got.Property("color")
	if _, has := got.Property(delayKey); has || job == nil || color != "red" || got.ID != m.ID ||
		got.Persistent || got.Timestamp != h.Wall() || got.Expiration != h.Wall()+1000 {
		t.Errorf("got %+v with job %v", got, job)
	}
}

func TestImpossibleSchedulesAreRefusedFromClientsAndDeliveredFromPeers(t *testing.T) {
	h, q := startBroker(t, nil, withScheduler()), queueNamed("q")
	p, peer := h.connect("p", "p", "", nil), h.connect("x", "x", "", peerNamed("x", "10"))
	cases := [][]any{{delayKey, -1}, {delayKey, "soon"}, {delayKey, true}, {delayKey, math.NaN()},
		{delayKey, math.MaxInt64}, {periodKey, -1}, {periodKey, 1, repeatKey, -2},
		{periodKey, 1, repeatKey, 1001}, {delayKey, 1, repeatKey, -1}, {cronKey, "0 0 30 2 *"},
		{cronKey, 5}, {cronKey, "* * * * *", periodKey, 1, repeatKey, -1}}
	for i, props := range cases {
		e := p.do(p.scheduled(q, int64(i+1), props...))
		if e == nil || e.Class != "javax.jms.MessageFormatException" ||
			!strings.Contains(e.Message, props[len(props)-2].(string)) {
			t.Errorf("%v: %v", props, e)
		}
		peer.mustDo(peer.scheduled(q, int64(i+1), props...))
	}
	h.wantJobs(q, 0)
	h.wantQueueSize(q, int64(len(cases)))
	if n := h.b.rt.Counts.Reasons[message.NotScheduled]; n != int64(len(cases)) {
		t.Errorf("%d are counted as not scheduled", n)
	}
}

func TestAPeersMessageThatASchedulerHasHadIsNotDelayedAgain(t *testing.T) {
	h, q := startBroker(t, nil, withScheduler()), queueNamed("q")
	peer := h.connect("x", "x", "", peerNamed("x", "10"))
	peer.mustDo(peer.scheduled(q, 1, delayKey, 5000, jobIDKey, "elsewhere"))
	h.wantJobs(q, 0)
	h.wantQueueSize(q, 1)
}

// The broker is killed after each of its steps in turn.
func TestAJobFiresOnceWhereverTheBrokerIsKilled(t *testing.T) {
	q := queueNamed("q")
	for steps, busy := 0, true; busy; steps++ {
		h := startBroker(t, nil, withScheduler())
		w, p := h.watch("w", q), h.connect("p", "p", "", nil)
		p.mustDo(p.scheduled(q, 1, delayKey, 1000))
		p.mustDo(p.scheduled(q, 2, periodKey, 1000, repeatKey, 2))
		h.Now = time.Second
		h.RunDue()
		for range steps {
			busy = h.runOne()
		}
		h = h.restartWith(withScheduler())
		if size := h.b.dests.Get(q).Queue.Len(); int64(len(w.got)) > size {
			t.Fatalf("after %d steps %d are delivered and %d durable", steps, len(w.got), size)
		}
		h.advance(time.Minute)
		after := h.watch("w", q)
		after.want("1@61 2@61 2@61 2@61")
		if len(after.from) != 4 {
			t.Fatalf("after %d steps the ids are %v", steps, after.delivered)
		}
		h.wantJobs(q, 0)
	}
}

func TestAResendMakesNoSecondJob(t *testing.T) {
	for _, to := range []message.Destination{queueNamed("q"), topicNamed("t")} {
		h := startBroker(t, nil, withScheduler())
		for again := range 3 {
			p, peer := h.connectFailover("p", again > 0), h.connect("x", "x", "", peerNamed("x", "10"))
			for range 1 + again {
				p.mustDo(p.scheduled(to, 1, delayKey, 1000))
				peer.mustDo(peer.scheduled(to, 2, delayKey, 1000))
			}
			h.wantJobs(to, 2)
			h = h.restartWith(withScheduler())
		}
		w := h.watch("w", to)
		h.advance(time.Second)
		w.want("1@1 2@1")
	}
}

func TestTransactionsScheduleAtTheirCommit(t *testing.T) {
	h, q := startBroker(t, nil, withScheduler()), queueNamed("q")
	p := h.connect("p", "p", "", nil)
	txs := []message.TransactionID{p.begin("p", 1), p.begin("p", 2), xid(3), xid(4)}
	for i, tx := range txs {
		if tx.XA {
			p.mustDo(&message.TransactionInfo{ID: tx, Type: message.Begin})
		}
		m := p.scheduled(q, int64(i+1), delayKey, 5000)
		m.Transaction = tx
		p.mustDo(m)
		if tx.XA {
			p.mustDo(&message.TransactionInfo{ID: tx, Type: message.Prepare})
		}
	}
	h.advance(10 * time.Second)
	h.wantJobs(q, 0)
	p.mustDo(commitOf(txs[0]))
	p.mustDo(&message.TransactionInfo{ID: txs[1], Type: message.Rollback})

	h = h.restartWith(withScheduler())
	w, p := h.watch("w", q), h.connect("p", "p", "", nil)
	h.advance(10 * time.Second)
	p.mustDo(&message.TransactionInfo{ID: txs[2], Type: message.CommitTwoPhase})
	p.mustDo(&message.TransactionInfo{ID: txs[3], Type: message.Rollback})
	h.advance(time.Minute)
	w.want("1@15 3@25")
}

func TestALargeTransactionSchedulesAllItsMessages(t *testing.T) {
	h, q := startBroker(t, nil, withScheduler()), queueNamed("q")
	p := h.connect("p", "p", "", nil)
	tx := p.begin("p", 1)
	for n := range int64(20) {
		m := p.scheduled(q, n+1, delayKey, 1000)
		m.Transaction, m.Content = tx, make([]byte, 1<<20)
		p.mustDo(m)
	}
	p.mustDo(commitOf(tx))
	h.wantJobs(q, 20)
	h.advance(time.Second)
	h.wantQueueSize(q, 20)
}

func TestCompositesAndVirtualTopicsGetTheirCopiesWhenTheJobFires(t *testing.T) {
	h := startBroker(t, nil, withScheduler(func(o *Options) {
		o.Virtual = policy.Virtual{Topics: []policy.VirtualTopic{policy.BuiltInVirtualTopic()}}
	}))
	p := h.connect("p", "p", "", nil)
	p.mustDo(p.scheduled(queueNamed("a,topic://VirtualTopic.T"), 1, delayKey, 1000))
	h.wantJobs(queueNamed("a"), 1)
	h.wantJobs(topicNamed("VirtualTopic.T"), 1)
	a, late := h.watch("a", queueNamed("a")), h.watch("b", queueNamed("Consumer.B.VirtualTopic.T"))
	h.advance(time.Minute)
	a.want("1@1")
	late.want("1@1")
}

func TestJobsOfATemporaryQueueEndWithIt(t *testing.T) {
	h := startBroker(t, nil, withScheduler())
	temp := message.Destination{Kind: message.TempQueue, Name: "w:1"}
	w, p := h.watch("w", temp), h.connect("p", "p", "", nil)
	p.mustDo(p.scheduled(temp, 1, periodKey, 1000, repeatKey, -1))
	h.advance(2 * time.Second)
	w.want("1@1 1@2")

	h = h.restartWith(withScheduler())
	h.advance(5 * time.Second)
	w = h.watch("w", temp) // its owner has failed over
	h.advance(time.Second)
	w.want("1@7.1")
	w.conn.Close("gone")
	h.advance(scheduler.TempGrace + 2*time.Second)
	h.wantJobs(temp, 0)
	if n := h.b.rt.Counts.Reasons[message.NoConsumer]; n != 2 {
		t.Errorf("%d messages are counted as dropped, want the delivered one and the job", n)
	}
}

func TestAFullSchedulerBlocksOnlyScheduledSends(t *testing.T) {
	h, q := startBroker(t, nil, withScheduler(func(o *Options) {
		o.Scheduler.LimitBytes, o.StoreLimitBytes = 10_000, 5000
	})), queueNamed("q")
	p, other := h.connect("p", "p", "", nil), h.connect("o", "o", "", nil)
	big := p.scheduled(q, 1, delayKey, 1000)
	big.Content = make([]byte, 10_000)
	p.mustDo(big)
	n := p.submit(p.scheduled(q, 2, delayKey, 1000))
	other.mustDo(other.scheduled(queueNamed("other"), 3))
	if p.answered(n) || !slices.Contains(h.waitsOf(q), message.SchedulerFull) {
		t.Fatalf("the send is not blocked; the queue waits for %v", h.waitsOf(q))
	}
	h.advance(time.Second)
	if r := p.response(n); r == nil || r.Exception != nil {
		t.Fatalf("the answer after the first job has fired is %v", r)
	}
	h.wantJobs(q, 1)
}

func TestAFullDestinationDelaysOnlyItsOwnJobs(t *testing.T) {
	h, full := startBroker(t, nil, withScheduler(func(o *Options) {
		e := *policy.Unconfigured()
		e.Memory.LimitBytes = 1000
		o.Policies = &policy.Map{Default: &e}
	})), queueNamed("full")
	p, rival := h.connect("p", "p", "", nil), h.connect("r", "r", "", nil)
	for n := range int64(10) {
		m := rival.scheduled(full, n+1)
		m.Persistent, m.Content = false, make([]byte, 1<<20)
		rival.submit(m)
		h.run()
	}
	m := p.scheduled(full, 1, delayKey, 1000)
	m.Persistent = false
	p.mustDo(m)
	p.mustDo(p.scheduled(queueNamed("q"), 2, delayKey, 2000))
	w := h.watch("w", queueNamed("q"))
	h.advance(10 * time.Second)
	w.want("2@2")
	h.wantJobs(full, 1)
	if rows := h.explain(full).Rows; !slices.ContainsFunc(rows, func(r inspect.ExplainRow) bool {
		return r.Reason == message.MemoryFull && strings.Contains(r.Remark, "overdue by 9s")
	}) {
		t.Errorf("the explanation is %+v", rows)
	}
	// A blocked producer takes the space that a consumer frees, and the job still gets its turn.
	c := h.watch("c", full)
	c.ackFirst(c.id, full)
	h.advance(time.Second)
	h.wantJobs(full, 0)
	if h.b.ingress.BlockedCount(h.b.dests.Find(full)) == 0 {
		t.Error("the producer is no longer blocked")
	}
}

func TestJobsThatShareAFullQueueDoNotGiveEachOtherTurns(t *testing.T) {
	full, virtual := queueNamed("Consumer.A.VirtualTopic.T"), topicNamed("VirtualTopic.T")
	h := startBroker(t, nil, withScheduler(func(o *Options) {
		e := *policy.Unconfigured()
		e.Memory.LimitBytes = 1000
		o.Policies = &policy.Map{Default: &e}
		o.Virtual = policy.Virtual{Topics: []policy.VirtualTopic{policy.BuiltInVirtualTopic()}}
	}))
	p := h.connect("p", "p", "", nil)
	for n, to := range []message.Destination{full, virtual} {
		m := p.scheduled(to, int64(n+1), delayKey, 1000+50*n, periodKey, 1, repeatKey, -1)
		m.Persistent, m.Content = false, make([]byte, 2000)
		p.mustDo(m)
	}
	h.advance(2 * time.Second)
	p.mustDo(p.scheduled(queueQ, 3))
	h.apply(admin.Request{Action: admin.Move, Queue: queueQ, To: full}) // gives each of them a turn
	h.advance(time.Second)
	size := h.b.dests.Find(full).Queue.Len()
	h.advance(10 * time.Second)
	if later := h.b.dests.Find(full).Queue.Len(); later != size {
		t.Errorf("the full queue has grown from %d to %d messages", size, later)
	}
}

func TestAScheduledMessageIsRefusedIfItsCopiesWouldNotFitIntoOneWrite(t *testing.T) {
	h := startBroker(t, nil, withScheduler(func(o *Options) {
		o.Virtual = policy.Virtual{Topics: []policy.VirtualTopic{policy.BuiltInVirtualTopic()}}
	}))
	p, virtual := h.connect("p", "p", "", nil), topicNamed("VirtualTopic.T")
	for n := range 300 {
		h.b.dests.Get(queueNamed(fmt.Sprintf("Consumer.%d.VirtualTopic.T", n)))
	}
	m := p.scheduled(virtual, 1, delayKey, 1000)
	m.Content = make([]byte, 4<<20)
	if e := p.do(m); e == nil || !strings.Contains(e.Message, "300 queues") {
		t.Errorf("the answer is %v", e)
	}
	p.mustDo(p.scheduled(virtual, 2, delayKey, 1000))
	h.wantJobs(virtual, 1)
}

func TestJobsOutlastFailedReadsAndAFullDisk(t *testing.T) {
	h, q := startBroker(t, nil, withScheduler()), queueNamed("q")
	w, p := h.watch("w", q), h.connect("p", "p", "", nil)
	p.mustDo(p.scheduled(q, 1, delayKey, 1000))
	h.failingReads = 2
	h.disk.SetCapacity(1, 1000)
	h.advance(10 * time.Second)
	w.want("")
	h.disk.SetCapacity(0, 0)
	h.advance(time.Minute)
	h.wantJobs(q, 0)
	if len(w.got) != 1 {
		t.Errorf("deliveries: %v", w.trace)
	}
}

func TestJobsOutlastPurgeDeleteAndARunWithoutScheduler(t *testing.T) {
	h, q := startBroker(t, nil, withScheduler()), queueNamed("q")
	p := h.connect("p", "p", "", nil)
	p.mustDo(p.scheduled(q, 1, delayKey, 5000))
	if purged := h.purge(q); purged.Scheduled != 1 {
		t.Errorf("purged: %+v", purged)
	}
	p.remove(q)
	if e := h.explain(q); e == nil || len(e.Rows) != 1 || e.Rows[0].Reason != message.Scheduled ||
		e.Rows[0].Remark != "the next is due in 5s" {
		t.Errorf("the explanation is %+v", e)
	}
	h = h.restartWith(nil)
	h.advance(time.Minute)
	h.wantJobs(q, 1)
	if !slices.Contains(h.waitsOf(q), message.SchedulerOff) ||
		h.events[0].Reason != message.SchedulerOff {
		t.Errorf("it waits for %v, and the log has %v", h.waitsOf(q), h.events)
	}
	h = h.restartWith(withScheduler())
	h.advance(0)
	h.wantQueueSize(q, 1)
}

var management = topicNamed(scheduler.ManagementName)

// browseJobs returns the answers to a BROWSE.
func (g *testClient) browseJobs(props ...any) []*message.Message {
	reply := topicNamed("reply")
	w := g.h.newWatcher(g)
	id := g.consumeWith(string(g.conn.ID), reply, 30000, "")
	m := g.scheduled(management, int64(g.lastCommand), append(props, actionKey, "BROWSE")...)
	m.ReplyTo = reply
	g.mustDo(m)
	g.mustDo(&message.RemoveInfo{Object: id})
	return w.got
}

func (g *testClient) manage(action string, props ...any) *message.Throwable {
	return g.do(g.scheduled(management, int64(g.lastCommand), append(props, actionKey, action)...))
}

func TestTheManagementTopicListsAndRemovesJobs(t *testing.T) {
	h, q, other := startBroker(t, nil, withScheduler()), queueNamed("q"), topicNamed("t")
	p, start := h.connect("p", "p", "", nil), h.Wall()
	for n := range 1200 {
		p.mustDo(p.scheduled(q, int64(n+1), delayKey, 1000*(n+1)))
	}
	p.mustDo(p.scheduled(other, 1, cronKey, "0 0 1 1 *"))
	if n := len(p.browseJobs()); n != 1201 {
		t.Fatalf("%d jobs are listed", n)
	}
	some := p.browseJobs("ACTION_START_TIME", fmt.Sprint(start+2000), "ACTION_END_TIME", start+3000)
	if len(some) != 2 || some[0].OriginalDestination != q || string(some[0].Content) != "2" {
		t.Fatalf("the range has %v", some)
	}
	id, _ := some[0].Property(jobIDKey)
	for _, text := range []any{"x" + id.(string), "nonsense"} {
		if e := p.manage("REMOVE", jobIDKey, text); e != nil {
			t.Fatal(e)
		}
		h.wantJobs(q, 1200)
	}
	twice := []*message.Message{p.scheduled(management, 9001, actionKey, "REMOVE", jobIDKey, id),
		p.scheduled(management, 9002, actionKey, "REMOVE", jobIDKey, id)}
	p.submit(p.scheduled(management, 9000, actionKey, "REMOVE", jobIDKey, "a:99999"))
	p.submit(twice[0])
	p.mustDo(twice[1])
	h.wantJobs(q, 1199)
	for _, bad := range []*message.Throwable{p.manage("REMOVE"), p.manage("BROWSE"), p.manage("PURGE"),
		p.manage("REMOVEALL", "ACTION_END_TIME", "noon")} {
		if bad == nil {
			t.Error("an impossible request is accepted")
		}
	}
	if e := p.manage("REMOVEALL", "ACTION_START_TIME", start+4000,
		"ACTION_END_TIME", start+1_199_000); e != nil {
		t.Fatal(e)
	}
	w := h.watch("w", q)
	h.advance(time.Hour)
	w.want("1@1 3@3 1200@1200")
	h.wantJobs(other, 1)

	// A job that is sent after the request stays, even if the sender does not wait for the answer.
	later := p.scheduled(other, 2, delayKey, 1000)
	p.submit(p.scheduled(management, 9003, actionKey, "REMOVEALL"))
	p.mustDo(later)
	h.wantJobs(other, 1)
	h.advance(time.Second)
	h.wantJobs(other, 0)
}

func TestABrowseWaitsForSpaceAtItsReplyQueue(t *testing.T) {
	h, reply := startBroker(t, nil, withScheduler(func(o *Options) {
		e := *policy.Unconfigured()
		e.Memory.LimitBytes = 1000
		o.Policies = &policy.Map{Default: &e}
	})), queueNamed("reply")
	p := h.connect("p", "p", "", nil)
	p.mustDo(p.scheduled(queueNamed("q"), 1, delayKey, 3_600_000))
	p.mustDo(p.newLargeMessage("p", reply, 2, 2000, false))
	m := p.scheduled(management, 3, actionKey, "BROWSE")
	m.ReplyTo = reply
	p.mustDo(m)
	h.advance(time.Second)
	if len(h.listed(reply)) != 1 {
		t.Fatal("the answer was put into a full queue")
	}
	h.purge(reply)
	h.advance(time.Second)
	if !slices.Equal(bodiesOf(h.listed(reply)), []string{"1"}) {
		t.Errorf("the answers are %q", bodiesOf(h.listed(reply)))
	}
}

func TestTheSchedulerGivesNoPermissionsThatAUserLacks(t *testing.T) {
	_, rules := withRules("root all >", "root all topic://>", "eve all own", "eve all topic://reply",
		"eve all topic://ActiveMQ.>", "guest all own")
	h := startBroker(t, nil, withScheduler(rules))
	secret, own := queueNamed("secret"), queueNamed("own")
	root, eve := h.connect("r", "r", "root", nil), h.connect("e", "e", "eve", nil)
	root.mustDo(root.scheduled(secret, 1, delayKey, 1000))
	eve.mustDo(eve.scheduled(own, 2, delayKey, 1000))
	id, _ := root.browseJobs()[1].Property(jobIDKey)
	into := eve.scheduled(management, 3, actionKey, "BROWSE")
	into.ReplyTo = secret
	for i, e := range []*message.Throwable{eve.do(eve.scheduled(secret, 4, delayKey, 1)), eve.do(into),
		eve.manage("REMOVE", jobIDKey, id), h.connect("g", "g", "guest", nil).manage("REMOVEALL")} {
		if e == nil || e.Kind != message.Denied {
			t.Errorf("attempt %d: %v", i, e)
		}
	}
	if seen := eve.browseJobs(); len(seen) != 1 || seen[0].OriginalDestination != own {
		t.Errorf("she sees %v", seen)
	}
	if e := eve.manage("REMOVEALL"); e != nil {
		t.Fatal(e)
	}
	h.wantJobs(own, 0)
	h.wantJobs(secret, 1)
}

func withRedelivery(r policy.Redelivery) func(*Options) {
	return withScheduler(func(o *Options) { o.Scheduler.Redelivery = &r })
}

func (w *watcher) rejectLast(d message.Destination) {
	w.ack(w.id, d, w.got[len(w.got)-1].ID, message.PoisonAck, message.TransactionID{})
}

func TestARejectedMessageReturnsUntilItsRedeliveriesAreUsedUp(t *testing.T) {
	twice := &policy.RedeliveryPolicy{Destination: queueNamed("q.>"), MaximumRedeliveries: 2,
		InitialDelay: time.Second, Delay: 3 * time.Second}
	for _, c := range []struct {
		queue                string
		ifExceeded, fallback bool
		want                 string
		dead                 int64
	}{
		{"q.a", true, false, "1@0 1@1 1@13", 1}, {"q.a", false, true, "1@0 1@1 1@13", 0},
		{"other", false, true, "1@0", 1}, {"other", true, false, "1@0", 0},
	} {
		h := startBroker(t, nil, withRedelivery(policy.Redelivery{DeadLetterIfExceeded: c.ifExceeded,
			DeadLetterIfNoPolicy: c.fallback, Entries: []*policy.RedeliveryPolicy{twice}}))
		q := queueNamed(c.queue)
		w := h.watch("w", q)
		w.mustDo(w.scheduled(q, 1))
		for n := 0; n < len(w.got) && n < 5; n++ {
			if w.redeliveries[n] != int32(n) {
				t.Errorf("%+v: the counts are %v", c, w.redeliveries)
			}
			w.rejectLast(q)
			h.advance(10 * time.Second)
		}
		w.want(c.want)
		h.wantQueueSize(q, 0)
		if n := h.b.rt.Counts; n.DeadLetters != c.dead || n.Reasons[message.Poisoned] != 1-c.dead {
			t.Errorf("%+v: %+v", c, n)
		}
	}
}

func TestARedeliveryIsStoredWithTheAcknowledgementAndIsForItsSubscriptionOnly(t *testing.T) {
	options := withRedelivery(policy.Redelivery{Default: &policy.RedeliveryPolicy{
		MaximumRedeliveries: -1, InitialDelay: time.Second}})
	h, topic := startBroker(t, nil, options), topicNamed("t")
	failing, other := h.subscribe("a", "s", "t", nil), h.subscribe("b", "s", "t", nil)
	h.publish("t", 1, 1)
	other.ackAll()
	batches := 0
	h.onCommit = func(*store.Batch) { batches++ }
	failing.ack(failing.id, topic, failing.delivered[0], message.PoisonAck, message.TransactionID{})
	h.wantJobs(topic, 1)
	if batches != 1 {
		t.Errorf("%d batches", batches)
	}
	h = h.restartWith(options)
	failing, other = h.subscribe("a", "s", "t", nil), h.subscribe("b", "s", "t", nil)
	w := h.watch("w", topic)
	h.advance(time.Minute)
	w.want("")
	if deliveredSequences(failing.testClient) != "1*" || len(other.delivered) > 0 {
		t.Errorf("they got %v and %v", deliveredSequences(failing.testClient), other.delivered)
	}
}
