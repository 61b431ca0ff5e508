package bridge

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/bridge/session"
	"hopwire/internal/domain/message"
)

// A peer may abort the bridge's advisory consumer as slow.
func TestAnAbortedAdvisoryConsumerIsReopened(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.consume(1, "Q")
	w.link.take()
	for n := range 3 {
		old := w.link.advisories
		w.dial.receive(&message.ConsumerControl{Consumer: old, Close: true})
		opened, removed := message.ConsumerID{}, message.ConsumerID{}
		for _, c := range w.link.take() {
			switch c := c.(type) {
			case *message.ConsumerInfo:
				opened = c.ID
				if removed != (message.ConsumerID{}) {
					t.Error("advisories may be missed")
				}
			case *message.RemoveInfo:
				removed, _ = c.Object.(message.ConsumerID)
			}
		}
		if opened == old || opened == w.link.probe ||
			removed != old {
			t.Fatalf("opened %v, removed %v", opened, removed)
		}
		// The peer replays its current consumers to the new advisory consumer.
		w.consume(1, "Q")
		w.consume(int64(2+n), "Q")
		if got := w.c.Status().Demands[0].Members; got != 2+n {
			t.Fatalf("%d members, want %d", got, 2+n)
		}
	}
	w.local.sub(t, "queue://Q")
	w.state(Running)
	counts := w.c.Status().Counts
	if !slices.Contains(counts, session.Count{Reason: message.SlowConsumer, N: 3}) {
		t.Errorf("counts %v", counts)
	}
	for _, other := range []*message.ConsumerControl{{Consumer: w.link.advisories, Prefetch: 5},
		{Consumer: message.ConsumerID{Connection: "x"}, Close: true}} {
		w.dial.receive(other)
	}
	if sent := w.link.take(); slices.ContainsFunc(sent, func(c message.Command) bool {
		_, opens := c.(*message.ConsumerInfo)
		return opens
	}) {
		t.Errorf("it is opened anew: %v", sent)
	}
}

func notAllowed(topic string) *message.Throwable {
	return &message.Throwable{Class: "java.lang.SecurityException",
		Message: "User b is not authorized to read from: " + topic}
}

// retries returns the command ids with which the bridge reopened its advisory consumer.
func (w *world) retries() (ids []int32) {
	for _, c := range w.link.take() {
		if info, ok := c.(*message.ConsumerInfo); ok && info.ResponseRequired {
			ids = append(ids, info.CommandID)
		}
	}
	return ids
}

func TestARefusedAdvisoryConsumerIsRetried(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	filter := "topic://ActiveMQ.Advisory.Consumer.>"
	w.dial.receive(&message.ConnectionError{Exception: notAllowed(filter)})
	w.state(Degraded)
	w.link.take()
	if got := w.c.Status().Unseen; !strings.Contains(got, "User b is not authorized to read from: "+
		filter) {
		t.Errorf("status says %q", got)
	}
	if r, said := w.c.Explain(queue("Q")), w.c.Detail(queue("Q")).Text; r != message.DemandUnseen ||
		!strings.Contains(said, "User b") {
		t.Errorf("explained as %s %q", r, said)
	}
	began := w.env.Now
	var at []int
	for len(at) < 8 {
		w.env.advance(tick)
		ids := w.retries()
		if len(ids) == 0 {
			continue
		}
		at = append(at, int((w.env.Now - began).Seconds()))
		w.dial.receive(&message.Response{Correlation: ids[0], Exception: notAllowed(filter)})
		began = w.env.Now
	}
	if !slices.Equal(at, []int{1, 2, 4, 8, 16, 32, 60, 60}) {
		t.Errorf("asked after %v s", at)
	}
	if !slices.Contains(w.c.Status().Counts, session.Count{Reason: message.RemoteDenied, N: 9}) {
		t.Errorf("counts %v", w.c.Status().Counts)
	}
	w.state(Degraded)
	w.env.advance(time.Minute)
	w.dial.receive(&message.Response{Correlation: w.retries()[0]})
	w.state(Running)
	w.consume(1, "Q")
	w.local.sub(t, "queue://Q")
}

// A user may be allowed to read connection advisories but not consumer advisories.
func TestAReadableConnectionTopicIsNoDemandSignal(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.dial.receive(&message.ConnectionError{Exception: notAllowed(
		"ActiveMQ.Advisory.Consumer.>,ActiveMQ.Advisory.TempQueue,ActiveMQ.Advisory.TempTopic")})
	w.dial.receive(&message.MessageDispatch{Consumer: w.link.probe,
		Message: advisoryMessage("Connection", &message.ConnectionInfo{ID: w.link.conn})})
	w.state(Degraded)
}

// Typical configurations let a bridge's user read only consumer advisories.
func TestARefusedProbeIsNoRefusedDemand(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.dial.receive(&message.ConnectionError{Exception: notAllowed(
		"topic://ActiveMQ.Advisory.Connection")})
	w.env.advance(2 * probeAgain)
	w.state(Running)
}

func TestALocallyDeniedSubscriptionIsRetriedAndExplained(t *testing.T) {
	w := newWorld(t, nil)
	w.connect(Hello{})
	w.local.refuse = message.Errorf(message.Denied, "User a is not authorized to read from: queue://S")
	w.consume(1, "S")
	if e := w.events[len(w.events)-1]; e.Kind != session.DemandRefused ||
		e.Reason != message.AccessDenied {
		t.Errorf("event %+v", e)
	}
	if r, said := w.c.Explain(queue("S")), w.c.Detail(queue("S")).Text; r != message.AccessDenied ||
		said != w.local.refuse.Error() {
		t.Errorf("explained as %s %q", r, said)
	}
	if !slices.Contains(w.c.Status().Counts, session.Count{Reason: message.AccessDenied, N: 1}) {
		t.Errorf("counts %v", w.c.Status().Counts)
	}
	w.local.refuse = nil
	w.env.advance(2 * time.Second)
	w.local.sub(t, "queue://S")
	if r := w.c.Explain(queue("S")); r != "" {
		t.Errorf("explained as %s", r)
	}
}
