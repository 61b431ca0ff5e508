package broker

import (
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// withMaxDestinations limits the queues that match a pattern, or by default everything.
func withMaxDestinations(pattern string, limit int) func(*Options) {
	return func(o *Options) {
		e := policy.NewEntry()
		e.MaxDestinations = limit
		o.Policies = (&policy.Map{Default: e})
		if pattern != "" {
			e.Destination = queueNamed(pattern)
			o.Policies = &policy.Map{Entries: []*policy.Entry{e}}
		}
	}
}

func wantLimitError(t *testing.T, what string, e *message.Throwable) {
	t.Helper()
	if e == nil || e.Kind != message.IllegalState {
		t.Errorf("%s: got %v, want the error of maxDestinations", what, e)
	}
}

func TestMaxDestinationsCountsStoredDestinationsAndCompositeMembers(t *testing.T) {
	h := startBroker(t, nil, withMaxDestinations("few.>", 2))
	h.connect("p", "p", "", nil).produce("p", queueNamed("few.1"), 1)
	h = startBroker(t, h.disk.CrashClone(0), withMaxDestinations("few.>", 2))
	p := h.connect("p", "p", "", nil)
	wantLimitError(t, "two more", p.produce("p", queueNamed("few.2,few.3"), 2))
	if e := p.produce("p", queueNamed("few.1,few.2,few.2,other"), 3); e != nil {
		t.Errorf("one more: %v", e)
	}
	wantLimitError(t, "a third", p.produce("p", queueNamed("few.3"), 4))
	p.consume("p", queueNamed("few.*"))
	if len(p.delivered) == 0 {
		t.Error("a wildcard consumer creates nothing, but got no message")
	}
}

func TestATransactionCannotExceedMaxDestinations(t *testing.T) {
	p := startBroker(t, nil, withMaxDestinations("few.>", 2)).connect("p", "p", "", nil)
	tx := p.begin("p", 1)
	p.sendTx(tx, queueNamed("few.1,few.2"), 1)
	m := p.newMessage("p", queueNamed("few.3"), 2)
	m.Transaction = tx
	wantLimitError(t, "a third", p.do(m))
}

func TestADefaultMaxDestinationsLimitsEachKindButNotPeers(t *testing.T) {
	h := startBroker(t, nil, withMaxDestinations("", 1))
	p := h.connect("p", "p", "", nil)
	for n, d := range []message.Destination{queueNamed("A"), topicNamed("A")} {
		if e := p.produce("p", d, int64(n+1)); e != nil {
			t.Errorf("%s: %v", d, e)
		}
	}
	wantLimitError(t, "a second topic", p.produce("p", topicNamed("B"), 3))
	h.receive(peerP, 1, true)
	h.wantQueueSize(queueQ, 1)
}
