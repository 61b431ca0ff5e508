package broker

import (
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/admin"
)

func backlogsOf(t *testing.T, count int64) map[string]*testBroker {
	t.Helper()
	return map[string]*testBroker{"in memory": startedWithBacklog(t, queueQ, count),
		"paged out": restartedWithBacklog(t, queueQ, count)}
}

func TestAMoveKeepsItsRateAndItsOrder(t *testing.T) {
	const count = 2500
	for _, perSecond := range []int64{10, 1000} {
		for name, h := range backlogsOf(t, count) {
			request := moveAll
			request.Interval = time.Second / time.Duration(perSecond)
			got := h.apply(request)
			for seconds := int64(1); seconds*perSecond < count; seconds++ {
				h.advance(time.Second)
				// The first messages may use up the 10 ms for catching up.
				moved, want := h.b.dests.Find(queueTo).Queue.Len(), seconds*perSecond
				if moved < want || moved > want+1+perSecond/100 || got.ended {
					t.Fatalf("%s: %d are moved after %d s at %d a second", name, moved, seconds, perSecond)
				}
			}
			h.advance(2 * time.Second)
			moved := bodiesOf(h.listed(queueTo))
			if !got.ended || got.err != nil || !slices.Equal(moved, numbers(1, count)) {
				t.Errorf("%s: %+v", name, got)
			}
			h.crashAndRestart().wantQueueSize(queueQ, 0)
		}
	}
}

func TestASlowMoveLeavesOutWhatIsRemovedOrSentMeanwhile(t *testing.T) {
	for name, h := range backlogsOf(t, 100) {
		request := moveAll
		request.Interval = time.Minute
		got := h.apply(request)
		h.advance(time.Minute)
		h.apply(admin.Request{Action: admin.Delete, Queue: queueQ, Limit: 96})
		p := h.connect("late", "late", "", nil)
		p.mustDo(p.newMessage("late", queueQ, 101))
		h.advance(time.Hour)
		moved := bodiesOf(h.listed(queueTo))
		if !got.ended || !slices.Equal(moved, []string{"1", "2", "99", "100"}) {
			t.Errorf("%s: %q are moved: %+v", name, moved, got)
		}
	}
}

func TestADryRunCountsWhatTheActionDoesAndChangesNothing(t *testing.T) {
	for _, request := range []admin.Request{moveAll, {Action: admin.Copy, Queue: queueQ, To: queueTo},
		{Action: admin.Delete, Queue: queueQ}, {Action: admin.Delete, Queue: queueQ, Limit: 7},
		{Action: admin.Retry, Queue: queueQ}, {Action: admin.Move, Queue: queueQ, To: topicNamed("T")},
	} {
		for name, h := range backlogsOf(t, 2500) {
			dry, destinations := request, len(h.b.dests.All())
			dry.DryRun = true
			foreseen := h.apply(dry)
			if len(h.b.dests.All()) != destinations ||
				!slices.Equal(bodiesOf(h.listed(queueQ)), numbers(1, 2500)) {
				t.Errorf("%s: the dry run of %+v has changed something", name, request)
			}
			got := h.apply(request)
			failsAlike := (foreseen.err == nil) == (got.err == nil)
			if !foreseen.ended || foreseen.Result != got.Result || !failsAlike {
				t.Errorf("%s: %+v gives %+v, but its dry run %+v", name, request, got, foreseen)
			}
		}
	}
}
