package broker

import (
	"testing"
	"time"

	"hopwire/internal/domain/message"
)

func TestMessagesThatADatabaseShowsLateAreReadAgainForAWhile(t *testing.T) {
	for hiddenFor, want := range map[time.Duration]string{
		3 * time.Second: "1 2 3 4 5", time.Minute: "1 2 3"} {
		h := startBroker(t, startedWithBacklog(t, queueQ, 5).disk,
			func(o *Options) { o.MissingRereads = 10 })
		h.hiddenFrom, h.skipStoreCheck = h.storedMessages(queueQ)[3].Seq, true // it has the hidden ones
		g := h.connect("g", "g", "", nil)
		g.consume("g", queueQ)
		h.advance(hiddenFor)
		h.hiddenFrom = 0
		h.advance(2 * time.Second)
		lost := h.b.dests.Find(queueQ).Reasons[message.Unreadable]
		if got := deliveredSequences(g); got != want || lost != int64(5-len(g.delivered)) {
			t.Errorf("hidden for %v: got %s, want %s; %d count as lost", hiddenFor, got, want, lost)
		}
	}
}
