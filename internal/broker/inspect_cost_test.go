package broker

import (
	"fmt"
	"testing"

	"hopwire/internal/domain/message"
)

// withBusyWorkers returns a broker with pending messages, and workers that each hold one more.
func withBusyWorkers(t *testing.T, workers, pending int) *testBroker {
	h := startedWithBacklog(t, queueQ, int64(workers+pending))
	for i := range workers {
		name := fmt.Sprint("w", i)
		h.connect(name, name, "", nil).consumeWith(name, queueQ, 1, "")
	}
	return h
}

func TestExplainingBusyWorkersCostsTheirSumWithTheMessages(t *testing.T) {
	const workers, pending = 100, 1500
	h := withBusyWorkers(t, workers, pending)
	inMemory := h.b.dests.Find(queueQ).Queue.Resident() - workers
	full := 0
	for _, row := range h.explain(queueQ).Rows {
		if row.Reason == message.WindowFull && row.Count == inMemory {
			full++
		}
	}
	if full != workers {
		t.Errorf("%d workers are said to refuse all %d messages, want %d", full, inMemory, workers)
	}
	if n := testing.AllocsPerRun(1, func() { h.explain(queueQ) }); n > 3*(workers+pending) {
		t.Errorf("the explanation takes %v allocations", n)
	}
}

func TestAQueuesFiguresCostAboutTheSameWithTenTimesTheWorkers(t *testing.T) {
	cost := func(workers int) float64 {
		h := withBusyWorkers(t, workers, 100)
		if waits := h.waitsOf(queueQ); len(waits) != 1 || waits[0] != message.WindowFull {
			t.Errorf("the messages wait for %v", waits)
		}
		return testing.AllocsPerRun(1, func() { h.b.Details([]message.Destination{queueQ}) })
	}
	if few, many := cost(20), cost(200); many > 2*few {
		t.Errorf("%v allocations with 20 workers, and %v with 200", few, many)
	}
}
