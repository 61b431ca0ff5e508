package broker

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/domain/message"
	"hopwire/test/kit/wait"
)

// checkAccounts compares the broker's counters with the messages that it holds. No client may be
// connected.
func (h *testBroker) checkAccounts() error {
	resident := int64(0)
	for _, d := range h.b.dests.All() {
		if d.Queue != nil {
			resident += d.Queue.ResidentBytes() + d.Queue.IndexBytes()
		}
		resident += d.RecoveryBytes()
	}
	used, pending := h.b.dests.Memory.Used(), h.b.journal.PendingBytes()
	if used != resident || pending != 0 {
		return fmt.Errorf("memory use is %d bytes, but messages hold %d; %d bytes are not durable", used,
			resident, pending)
	}
	return errors.Join(h.disk.Check(), h.b.Check(), h.checkTempStoreAccounts())
}

func (h *testBroker) checkTempStoreAccounts() error {
	if h.tempStore == nil {
		return nil
	}
	return errors.Join(h.b.dests.Temp.CheckIdle(), h.tempStore.Check())
}

// wantQueueSize checks a queue's size now and after a crash, and that an empty queue uses no space.
func (h *testBroker) wantQueueSize(d message.Destination, want int64) {
	h.t.Helper()
	x := h.b.dests.Find(d)
	if n := x.Queue.Len(); n != want {
		h.t.Errorf("%s has %d messages, want %d", d, n, want)
	}
	if want == 0 && (x.Usage.Used() != 0 || x.StoredCount() != 0 || x.StoredBytes() != 0) {
		h.t.Errorf("empty %s has %d bytes in memory and %d messages of %d bytes in the store", d,
			x.Usage.Used(), x.StoredCount(), x.StoredBytes())
	}
	if err := x.Queue.Check(); err != nil {
		h.t.Error(err)
	}
	again := h.crashAndRestart().b.dests.Find(d)
	if again == nil {
		if want > 0 {
			h.t.Errorf("%s is gone after a crash", d)
		}
		return
	}
	if n := again.Queue.Len() + again.Queue.Withheld(); n != want {
		h.t.Errorf("%s has %d messages after a crash, want %d", d, n, want)
	}
}

// wantRemoved checks how many messages or sends were counted and logged with a reason.
func (h *testBroker) wantRemoved(why string, d message.Destination, r message.Reason, want int64) {
	h.t.Helper()
	reported := int64(0)
	for _, e := range h.events {
		ends := slices.Contains([]event.Kind{event.MessageDropped, event.SendRefused,
			event.SubscriptionRemoved,
			event.ForwardReclaimed}, e.Kind)
		if ends && e.Reason == r && e.Dest == d {
			reported += e.Count
		}
	}
	if n := h.b.rt.Counts.Reasons[r]; n != want || reported != want {
		h.t.Errorf("%s: %d are counted and %d reported as %s, want %d", why, n, reported, r, want)
	}
}

// wantTopicDrops checks how many messages of topic "t" were counted and logged with a reason.
func (h *testBroker) wantTopicDrops(r message.Reason, want int64) {
	h.t.Helper()
	d, reported := h.b.dests.Find(topicNamed("t")), int64(0)
	for _, e := range h.events {
		if e.Kind == event.MessageDropped && e.Reason == r && e.Dest == d.Name {
			reported += e.Count
		}
	}
	if d.Reasons[r] != want || h.b.rt.Counts.Reasons[r] != want || reported != want {
		h.t.Errorf("%s: %d at the topic, %d at the broker, %d reported, want %d", r, d.Reasons[r],
			h.b.rt.Counts.Reasons[r], reported, want)
	}
	if used := h.b.dests.Memory.Used(); used != 0 && r == message.BridgeDown {
		h.t.Errorf("%d bytes stay charged", used)
	}
}

// unreadableEvents counts the log events about unreadable data.
func (h *testBroker) unreadableEvents() (n int) {
	for _, e := range h.events {
		if e.Kind == event.StoreProblem && e.Reason == message.Unreadable {
			n++
		}
	}
	return n
}

// redeliveryCounts consumes a queue and returns the redelivery counts.
func (h *testBroker) redeliveryCounts(q message.Destination) []int32 {
	h.t.Helper()
	c := h.connect("all", "all", "", nil)
	c.consumeWith("all", q, 1000, "")
	return c.redeliveries
}

// sequencesExcept lists from..to without the range but[0]..but[1].
func sequencesExcept(from, to int64, but ...int64) string {
	var out []string
	for n := from; n <= to; n++ {
		if n < but[0] || n > but[1] {
			out = append(out, fmt.Sprint(n))
		}
	}
	return strings.Join(out, " ")
}

// withinCPUTime fails if f uses more CPU time than limit. Wall time would depend on the machine's
// load.
func withinCPUTime(t *testing.T, what string, limit time.Duration, f func()) {
	t.Helper()
	began := cpuTime(t)
	f()
	took := cpuTime(t) - began
	t.Logf("%s: %v", what, took)
	if limit = wait.CPULimit(limit); took > limit {
		t.Errorf("%s took %v, the limit is %v", what, took, limit)
	}
}

// cpuTime returns the CPU time that the process has used.
func cpuTime(t *testing.T) time.Duration {
	t.Helper()
	var r syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &r); err != nil {
		t.Fatal(err)
	}
	return time.Duration(r.Utime.Nano() + r.Stime.Nano())
}
