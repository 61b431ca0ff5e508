package broker

import (
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/internal/store"
	"hopwire/internal/store/mem"
	"hopwire/test/kit/must"
)

// begin returns the first position of a request, as a caller reads it from its text.
func (h *testBroker) begin(r admin.Request) admin.Position {
	h.t.Helper()
	r.Begin = true
	got := h.apply(r)
	if got.err != nil || got.Done != 0 || got.Next.IsZero() {
		h.t.Fatalf("the beginning: %+v", got)
	}
	return must.Get(admin.ParsePosition(got.Next.String()))(h.t)
}

// step runs one step to its end.
func (h *testBroker) step(r admin.Request, at admin.Position) *applied {
	r.At = at
	got := h.apply(r)
	for !got.ended {
		h.advance(r.Interval)
	}
	return got
}

// finish runs the remaining steps, and adds up their results.
func (h *testBroker) finish(r admin.Request, at admin.Position) (sum admin.Result) {
	h.t.Helper()
	for !at.IsZero() {
		got := h.step(r, at)
		must.OK(h.t, got.err)
		sum.Done += got.Done
		sum.Gone += got.Gone
		sum.InFlight += got.InFlight
		sum.Repeated += got.Repeated
		at = got.Next
	}
	return sum
}

func TestAnActionInStepsSurvivesCrashesAndLostAnswers(t *testing.T) {
	const count = 150
	unchanged := func(*message.Message) {}
	for seed := range uint64(24) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := admin.Request{Action: admin.Copy, Queue: queueQ, To: queueTo,
			Interval: 50 * time.Millisecond}
		if seed%3 == 0 {
			r.Action = admin.Move
		}
		h := startBroker(t, nil, withPriorities)
		h.connect("early", "early", "", nil).sendPriorities(queueQ, count, unchanged)
		for at := h.begin(r); !at.IsZero(); {
			h.sendLate(3)
			disks := []*mem.Store{h.disk.CrashClone(0)}
			h.onCommit = func(*store.Batch) { disks = append(disks, h.disk.CrashClone(0)) }
			switch random.IntN(5) {
			case 0: // a crash at any point of the step
				h.step(r, at)
				h = startBroker(t, disks[random.IntN(len(disks))], withPriorities)
			case 1: // the answer is lost
				h.step(r, at)
			case 2: // the connection is cut, and the broker has not noticed when the next request comes
				cut := r
				cut.At = at
				h.apply(cut)
				h.advance(time.Duration(random.IntN(20)) * r.Interval)
			case 3: // a crash right after the answer
				at = h.step(r, at).Next
				h = h.crashWithPriorities()
			default:
				at = h.step(r, at).Next
			}
			h.onCommit = nil
		}
		h.wantEachEarlyMessage(count, r.Action == admin.Copy)
	}
}

// sendLate sends messages that no action which has begun may take.
func (h *testBroker) sendLate(n int64) {
	id := "late" + time.Duration(len(h.listed(queueQ))).String() + h.Now.String()
	late := h.connect(id, id, "", nil)
	late.sendPriorities(queueQ, n, func(m *message.Message) { m.Type = "late" })
}

// wantEachEarlyMessage checks the target of an action, in which each repeat must have the flag.
func (h *testBroker) wantEachEarlyMessage(count int, mayRepeat bool) {
	h.t.Helper()
	seen := map[string]bool{}
	for _, m := range h.listed(queueTo) {
		switch id := m.ID.String(); {
		case m.Type == "late":
			h.t.Fatalf("%s has arrived after the action began", id)
		case seen[id] && (!mayRepeat || m.RedeliveryCounter == 0):
			h.t.Fatalf("%s is repeated with the count %d", id, m.RedeliveryCounter)
		default:
			seen[id] = true
		}
	}
	if len(seen) != count {
		h.t.Fatalf("the target has %d of %d messages", len(seen), count)
	}
}

func TestAPositionCoversNoMessageThatReusesASequenceAfterACrash(t *testing.T) {
	h := startBroker(t, nil, withPriorities)
	early := h.connect("early", "early", "", nil)
	early.sendPriorities(queueQ, 40, func(m *message.Message) { m.Persistent = m.ID.Sequence <= 5 })
	r := admin.Request{Action: admin.Move, Queue: queueQ, To: queueTo}
	at := h.begin(r)
	h = h.crashWithPriorities()
	h.sendLate(40)
	if got := h.finish(r, at); got.Done != 5 || got.Gone != 35 {
		t.Errorf("%+v", got)
	}
	h.wantEachEarlyMessage(5, false)
}

func TestARepeatedMoveStaysWithinItsLimit(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 50)
	r := admin.Request{Action: admin.Move, Queue: queueQ, To: queueTo, Limit: 7,
		Interval: 200 * time.Millisecond}
	at := h.begin(r)
	h.step(r, at)
	h = h.crashAndRestart()
	if got := h.finish(r, at); got.Done != 2 || got.Gone != 5 {
		t.Errorf("%+v", got)
	}
	if got := bodiesOf(h.listed(queueTo)); !slices.Equal(got, numbers(1, 7)) {
		t.Errorf("the target has %v", got)
	}
}

func TestStepsReportWhatIsHeldOrGoneAndLogOneLine(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 10)
	r := admin.Request{Action: admin.Copy, Queue: queueQ, To: queueTo, Interval: time.Second / 2}
	at := h.step(r, h.begin(r)).Next
	h.apply(admin.Request{Action: admin.Delete, Queue: queueQ, Skip: 7})
	at = h.step(r, at).Next
	h.connect("g", "g", "", nil).consume("g", queueQ)
	if got := h.finish(r, at); got != (admin.Result{Gone: 3, InFlight: 3}) {
		t.Errorf("%+v", got)
	}
	var lines []string
	for _, e := range h.events {
		if e.Kind == event.AdminAction && strings.HasPrefix(e.Text, "copied") {
			lines = append(lines, e.Text)
		}
	}
	if len(lines) != 1 || !strings.HasPrefix(lines[0], "copied: 4 messages") {
		t.Errorf("the log has %q", lines)
	}
}

func TestAReplayKeepsItsMessagesBetweenStepsButNotForEver(t *testing.T) {
	h := startBroker(t, nil, keeping(time.Minute, 0))
	g := h.connect("g", "g", "", nil)
	g.pass(g.consume("g", queueQ), queueQ, 1, 5, 100)
	r := admin.Request{Action: admin.Copy, Queue: queueQ, To: queueTo, Consumed: true,
		Interval: time.Second}
	at := h.begin(r)
	h.advance(5 * time.Minute)
	got := h.step(r, at)
	if got.Done != 1 || got.Remaining != 4 || got.Repeated != 0 {
		t.Errorf("after five minutes: %+v", got)
	}
	h.advance(15 * time.Minute)
	if rest := h.finish(r, got.Next); rest.Done != 0 || rest.Gone != 4 {
		t.Errorf("after twenty minutes: %+v", rest)
	}
}

func TestAStepThatIsEndedEarlySaysWhereToGoOn(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 20)
	r := admin.Request{Action: admin.Copy, Queue: queueQ, To: queueTo, Interval: time.Second / 10}
	first := r
	first.At = h.begin(r)
	var got applied
	scan := h.b.Apply(first, func(r admin.Result, err error) { got = applied{r, err, true} })
	h.advance(time.Second / 3)
	scan.Cancel()
	h.run()
	if got.err == nil || got.Done == 0 || got.Done+got.Remaining != 20 {
		t.Fatalf("%+v", got)
	}
	h.finish(r, got.Next)
	h.wantEachEarlyMessage(20, false)
}

func TestAPositionIsRefusedByAnotherQueue(t *testing.T) {
	h := startedWithBacklog(t, queueQ, 3)
	r := admin.Request{Action: admin.Move, Queue: queueQ, To: queueTo}
	at := h.begin(r)
	must.OK(t, h.b.dests.Find(queueQ).Remove(false))
	h.sendLate(3)
	if got := h.step(r, at); got.err == nil || got.Done != 0 {
		t.Errorf("%+v", got)
	}
	for _, text := range []string{"x", "1.2.3", "0.1.1.1.1.2.1.1.0.5", "1.1.1.1.3.2.1.1.0.5",
		"1.1.1.1.1.2.1.0.1.5", "1.1.1.1.1.2.1.1.0.3w5e11264sgsf"} {
		if _, err := admin.ParsePosition(text); err == nil {
			t.Errorf("%q is taken for a position", text)
		}
	}
}
