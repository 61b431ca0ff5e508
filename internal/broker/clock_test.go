package broker

import (
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/message"
	"hopwire/internal/policy"
)

// timed is a client that sends messages with their times.
func timed(h *house, peer *message.BrokerInfo) func(times [2]int64) *message.Message {
	g := h.connect("c1", "client", "u", peer)
	p := message.ProducerID{Connection: "c1", Session: 1, Value: 1}
	g.do(&message.ProducerInfo{ID: p})
	n := int64(0)
	return func(times [2]int64) *message.Message {
		n++
		m := &message.Message{Producer: p, Destination: queueNamed("q"), Persistent: true,
			ID: message.MessageID{Producer: p, Sequence: n}, Timestamp: times[0], Expiration: times[1]}
		if peer != nil {
			m.BrokerPath = []message.BrokerID{peer.ID}
		}
		g.do(m)
		return m
	}
}

func TestB035AProducerWhoseClockIsBehindIsToldOfOnce(t *testing.T) {
	var told []Event
	h := open(t, nil, func(o *Options) { o.Observe = func(e Event) { told = append(told, e) } })
	send := timed(h, nil)
	for range 3 {
		send([2]int64{h.Wall() - 600_000, h.Wall() - 540_000})
	}
	for words, want := range map[string]int{"about 600 s behind": 1, "by the producer's clock": 3} {
		if n := len(slices.DeleteFunc(slices.Clone(told), func(e Event) bool {
			return !strings.Contains(e.Text, words)
		})); n != want {
			t.Errorf("%q is told %d times, want %d: %v", words, n, want, told)
		}
	}
	if c := h.b.counts; c.Reasons[message.ClockSkew] != 3 || c.DeadLetters != 3 {
		t.Errorf("counted: %+v", c)
	}
}

func TestB035ThePluginPutsMessagesOnTheBrokersClock(t *testing.T) {
	const now = 1_000_000
	type plugin = policy.TimeStamping
	slow, fast := [2]int64{now - 600_000, now - 540_000}, [2]int64{now + 600_000, now + 660_000}
	right, peer := [2]int64{now, now + 60_000}, peerNamed("p", "10")
	for _, c := range []struct {
		plugin     plugin
		from       *message.BrokerInfo
		sent, want [2]int64 // timestamp and expiration
	}{
		{plugin{}, nil, slow, right},
		{plugin{}, nil, fast, right},
		{plugin{FutureOnly: true}, nil, fast, fast},
		{plugin{FutureOnly: true}, nil, slow, right},
		{plugin{}, peer, slow, slow},
		{plugin{ProcessNetworkMessages: true}, peer, slow, right},
		{plugin{ZeroExpirationOverride: time.Minute}, nil, [2]int64{}, [2]int64{}},
		{plugin{ZeroExpirationOverride: time.Minute}, nil, [2]int64{5, 0}, right},
		{plugin{ZeroExpirationOverride: time.Hour}, nil, slow, right},
		{plugin{Ceiling: time.Second}, nil, slow, [2]int64{now, now + 1000}},
		{plugin{Ceiling: time.Second}, nil, [2]int64{5, 0}, [2]int64{now, 0}},
	} {
		m := timed(open(t, nil, func(o *Options) { o.TimeStamping = &c.plugin }), c.from)(c.sent)
		if got := [2]int64{m.Timestamp, m.Expiration}; got != c.want {
			t.Errorf("%+v: %v", c, got)
		}
	}
}
