package trace

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/test/kit/must"
)

const someParent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-"

func withParent(t *testing.T, parent string, arrivedMs int64) *message.Message {
	m := numbered(1)
	m.BrokerInTime = arrivedMs
	must.OK(t, m.SetProperties(message.Property{Name: "before", Value: "traceparent"},
		message.Property{Name: "traceparent", Value: parent}))
	return m
}

// spanner returns a recorder that keeps no steps, its clock, and the spans that it has made.
func spanner() (r *Recorder, now *int64, spans *[]*Span) {
	now, spans = new(int64), new([]*Span)
	r = New(func() int64 { return *now })
	r.Sample(0)
	r.SendSpans(func(s *Span) { *spans = append(*spans, s) })
	return r, now, spans
}

func TestOnlyTheSampledFlagMakesARecorderFollowAMessage(t *testing.T) {
	r, _, _ := spanner()
	for parent, want := range map[string]bool{someParent + "01": true, someParent + "03": true,
		someParent + "0f-later": true, someParent + "00": false, someParent + "02": false,
		someParent + "0a": false, someParent + "1": false, "": false} {
		m := withParent(t, parent, 0)
		if r.Follows(m) != want || r.Wants(m) {
			t.Errorf("%q: Follows is %t, and Wants %t", parent, r.Follows(m), r.Wants(m))
		}
		Mark(m)
		if r.Follows(m) != want || m.Unsampled == want {
			t.Errorf("%q: after Mark, Follows is %t", parent, r.Follows(m))
		}
		if allocs := testing.AllocsPerRun(10, func() { r.Follows(m) }); allocs > 0 {
			t.Errorf("%q: Follows allocates %v times", parent, allocs)
		}
	}
}

func TestAMessageIsFollowedIfItGetsItsTraceContextAfterItsArrival(t *testing.T) {
	r, _, _ := spanner()
	m := numbered(1)
	Mark(m)
	must.OK(t, m.SetProperties(message.Property{Name: "traceparent", Value: someParent + "01"}))
	if !r.Follows(m) {
		t.Error("the message is not followed")
	}
}

func TestASpanHasTheReasonsThatWereSeenWhileItsMessageWaited(t *testing.T) {
	r, now, spans := spanner()
	q := Queue{Name: message.Destination{Kind: message.Queue, Name: "q"}}
	look := func(atMs int64, reason message.Reason, oldestMs int64) {
		*now = atMs
		r.NoteWait(q, reason, oldestMs)
		r.EndRound()
	}
	finish := func(arrivedMs int64, want ...Wait) {
		t.Helper()
		r.Finish(withParent(t, someParent+"01", arrivedMs),
			Step{Kind: Delivered, Dest: q.Name, Detail: "an error's text"})
		s := (*spans)[len(*spans)-1]
		if !slices.Equal(s.Waits, want) || s.StartMs != arrivedMs || s.Detail != "" {
			t.Errorf("got %+v, want the waits %v", s, want)
		}
	}
	look(100, message.NoConsumer, 50)
	look(9000, message.NoConsumer, 50)
	look(9100, message.WindowFull, 60)
	look(9500, message.WindowFull, 8900)
	finish(50, Wait{message.NoConsumer, 100, 9000}, Wait{message.WindowFull, 9100, 9500})
	finish(8900, Wait{message.WindowFull, 9100, 9500}, Wait{message.NoConsumer, 8900, 9000})
	finish(9200, Wait{message.WindowFull, 9200, 9500})

	look(9600, message.NoConsumer, 9300) // a second time, which the first must not be added to
	finish(9300, Wait{message.WindowFull, 9300, 9500}, Wait{message.NoConsumer, 9600, 9600})

	r.EndRound() // the queue is empty
	finish(9300)
	if len(r.waits)+len(r.steps) > 0 {
		t.Errorf("the recorder keeps %v and %v", r.waits, r.steps)
	}
}

func TestABlockedSendGetsASpanOfItsOwn(t *testing.T) {
	r, now, spans := spanner()
	*now = 5000
	r.Unblock(withParent(t, someParent+"01", 0), Step{Kind: Blocked, Reason: message.StoreFull},
		2*time.Second)
	if s := (*spans)[0]; s.StartMs != 3000 || s.Waits[0] != (Wait{message.StoreFull, 3000, 5000}) {
		t.Errorf("got %+v", s)
	}
}
