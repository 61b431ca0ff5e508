package broker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/broker/event"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
)

func (h *testBroker) attention() (found *inspect.Attention) {
	h.b.Attention(10, func(a *inspect.Attention) { found = a })
	h.run()
	return found
}

// wantFailing requires one finding about a failure, and returns it.
func wantFailing(t *testing.T, h *testBroker, s inspect.Severity, r message.Reason,
) inspect.Failing {
	t.Helper()
	got := h.attention().Failing
	if len(got) != 1 || got[0].Severity != s || got[0].Reason != r || got[0].Fix == "" {
		t.Fatalf("findings = %+v, want one of %s with severity %d and a fix", got, r, s)
	}
	return got[0]
}

func TestEveryReasonIsAFindingWhileItRepeats(t *testing.T) {
	byDesign := []message.Reason{message.Expired, message.PendingLimit, message.OfflineTimeout,
		message.NoConsumer, message.SelectorNoMatch}
	h := startBroker(t, nil, nil)
	c := h.connect("c", "billing", "", nil)
	connection := h.b.conns.ByID(c.cid("c"))
	connection.Remote.Address = "tcp://10.0.0.7:4711"
	for _, group := range message.ReasonGroups() {
		for _, text := range group.Texts {
			for range 3 {
				connection.Answer(&message.ProducerInfo{},
					message.WithReason(text.Reason, message.Errorf(message.Limit, "no")))
				h.advance(6 * time.Second)
			}
			if text.Reason == message.LoginUnavailable { // which is critical until a login is checked
				wantFailing(t, h, inspect.Critical, text.Reason)
				h.b.rt.Failures.LoginCheckedAt = h.b.rt.Mono()
			}
			want := inspect.Warning
			if slices.Contains(byDesign, text.Reason) {
				want = inspect.Notice
			}
			f := wantFailing(t, h, want, text.Reason)
			if !strings.Contains(f.Text, "(10 a minute)") ||
				!strings.Contains(f.Details, "client billing at 10.0.0.7") {
				t.Errorf("finding = %q, want the rate and the client", f.Sentence())
			}
			h.advance(30 * time.Second)
			if text.Reason != message.IDReused { // which is a warning for as long as it is shown
				want = inspect.Notice
			}
			wantFailing(t, h, want, text.Reason)
			h.advance(10 * time.Minute) // the next round requires that it is gone
		}
	}
}

func TestDropsForLackOfRoomAreOneFindingForAllDestinations(t *testing.T) {
	h := startBroker(t, nil, nil)
	for _, name := range []string{"a", "b", "c"} {
		h.b.rt.Emit(event.Event{Kind: event.MessageDropped, Reason: message.MemoryFull,
			Dest: topicNamed(name)})
		h.advance(6 * time.Second)
	}
	wantFailing(t, h, inspect.Warning, message.MemoryFull)
}

func TestLateRepliesAreAWarningUnlessTheyAreRare(t *testing.T) {
	h := startBroker(t, nil, nil)
	p := h.connect("p", "p", "", nil)
	var sequence int64
	reply := func(inTime int) {
		for range 4 {
			gone := message.Destination{Kind: message.TempQueue, Name: "ID:gone:1"}
			for _, to := range append(slices.Repeat([]message.Destination{topicNamed("t")}, inTime), gone) {
				sequence++
				p.do(p.newMessage("p", to, sequence))
			}
			h.advance(6 * time.Second)
		}
	}
	reply(30)
	if got := h.attention().Failing; len(got) > 0 {
		t.Errorf("findings = %+v, want none", got)
	}
	reply(1)
	wantFailing(t, h, inspect.Warning, message.TempGone)
}

func TestAMessageThatAWorkingConsumerNeverAcknowledgesIsAWarning(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("orders")
	c := h.connect("c", "c", "", nil)
	id := c.consume("c", q)
	for n := int64(1); n <= 30; n++ {
		h.advance(5 * time.Second)
		m := c.newMessage("c", q, n)
		c.do(m)
		if n > 1 {
			c.ack(id, q, m.ID, message.IndividualAck, message.TransactionID{})
		}
	}
	got := h.attention().Worst
	if len(got) != 1 || got[0].Severity != inspect.Warning ||
		!strings.Contains(got[0].Row.Remark, "acknowledges later messages") {
		t.Errorf("findings = %+v, want a warning of the first message", got)
	}
}

func TestAnExpirationInSecondsNamesItsProducer(t *testing.T) {
	h := startBrokerAt(t, 50*365*24*time.Hour, nil, nil) // its clock begins in 1970
	p := h.connect("p", "billing", "", nil)
	h.b.conns.ByID(p.cid("p")).Remote.Address = "tcp://10.0.0.7:4711"
	var sequence int64
	send := func(unitMs int64) inspect.Failing {
		for range 7 {
			sequence++
			m := p.newMessage("p", queueNamed("orders"), sequence)
			m.Expiration = (h.b.rt.Wall() + 600_000) / unitMs
			p.do(m)
			h.advance(6 * time.Second)
		}
		for _, f := range h.attention().Failing {
			if f.Reason == "WRONG_TIME" {
				return f
			}
		}
		return inspect.Failing{}
	}
	const want = "billing at 10.0.0.7: it expired on 1970"
	if got := send(1000); got.Severity != inspect.Warning || !strings.Contains(got.Details, want) {
		t.Errorf("finding = %+v, want a warning with %q", got, want)
	}
	if got := send(1); got.Severity != inspect.Notice {
		t.Errorf("finding after the fix = %+v, want a notice", got)
	}
}
