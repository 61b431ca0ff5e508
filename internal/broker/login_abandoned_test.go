package broker

import (
	"testing"
	"time"

	"hopwire/internal/domain/message"
)

func TestAnAbandonedLoginSendsItsMessagesBesideTheNewerConnection(t *testing.T) {
	h := startLoginBroker(t)
	old := h.arrive("old", "c", stealing)
	old.pipelineSend("old")
	old.inflow.Ended = true
	next := h.enter("new", "c", stealing)
	next.wantAfter(earlierLoginTime, true)
	old.finishCheck()
	old.wantAfter(time.Second, true)
	h.wantQueueSize(queueQ, 1)
	if next.conn.Closed || next.drained {
		t.Error("the newer connection is disturbed")
	}
}

func TestALoginThatEndsEmptyKeepsTheOrderOfTheOthers(t *testing.T) {
	for _, endsFirst := range []bool{false, true} {
		h := startLoginBroker(t)
		old := h.arrive("old", "c", stealing)
		old.pipeline(&message.ShutdownInfo{})
		old.inflow.Ended = true
		empty := h.arrive("empty", "c", stealing)
		empty.inflow.Ended = true
		if endsFirst {
			empty.Gone()
		}
		next := h.enter("new", "c", stealing)
		empty.Gone()
		next.wantAfter(time.Second, false)
		old.finishCheck()
		next.wantAfter(0, true)
	}
}
