package broker

import (
	"strings"
	"testing"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// exemptions opens a consumer of queueQ, and returns how many of its deliveries are exempt from a
// client's check of maximumRedeliveries.
func (g *testClient) exemptions(info message.ConsumerInfo) (n int) {
	g.onDeliver = func(m *message.Message) {
		if _, isExempt := m.Property(message.RedeliveryDelay); isExempt {
			n++
		}
	}
	info.ID = message.ConsumerID{Connection: g.conn.ID, Session: 1, Value: 9}
	info.Destination, info.PrefetchSize = queueQ, 10
	g.mustDo(&info)
	return n
}

// restartedWithAFlaggedMessage returns a broker whose only message has the flag from a crash.
func restartedWithAFlaggedMessage(t *testing.T) *testBroker {
	h := startedWithBacklog(t, queueQ, 1)
	h.connect("first", "first", "", nil).consume("first", queueQ)
	return h.crashAndRestart()
}

func TestOnlyAnApplicationsConsumerGetsTheExemption(t *testing.T) {
	for name, c := range map[string]struct {
		id   string
		peer *message.BrokerInfo
		info message.ConsumerInfo
		want int
	}{
		"a consumer": {id: "c", want: 1},
		"a selector that excludes the property": {id: "c", want: 1,
			info: message.ConsumerInfo{Selector: "redeliveryDelay IS NULL"}},
		"a browser": {id: "c", info: message.ConsumerInfo{Browser: true}},
		"a drain":   {id: network.DrainPrefix + "1"},
		"a bridge":  {id: "c", peer: peerNamed("p", "10")},
	} {
		g := restartedWithAFlaggedMessage(t).connect(c.id, c.id, "", c.peer)
		if got := g.exemptions(c.info); got != c.want || deliveredSequences(g) != "1*" {
			t.Errorf("%s has received %q, with %d exemptions", name, deliveredSequences(g), got)
		}
	}
}

func TestTheRecordOfAConsumersFailureEndsWithItsMessage(t *testing.T) {
	h := restartedWithAFlaggedMessage(t)
	h.crashConsumer(queueQ)
	h = h.crashAndRestart()
	g := h.connect("c", "c", "", nil)
	if n := g.exemptions(message.ConsumerInfo{}); n != 0 || g.redeliveries[0] != 1 {
		t.Fatalf("the redelivery counts are %v, with %d exemptions", g.redeliveries, n)
	}
	const sample = "failures/1/1=010000"
	if got := strings.Join(h.failureRecords(), " "); got != sample {
		t.Fatalf("the store has the records %q, want %q", got, sample)
	}
	g.ackFirst(message.ConsumerID{Connection: "c", Session: 1, Value: 9}, queueQ)
	h.stop()
	if n := len(h.failureRecords()); n != 0 {
		t.Errorf("%d records of failures have outlived the message", n)
	}
}

func TestOnlyAHopwirePeerCanSetTheMarksOfAMessage(t *testing.T) {
	for _, isBridge := range []bool{false, true} {
		h := startBroker(t, nil, nil)
		var peer *message.BrokerInfo
		var want message.Marks
		if isBridge {
			peer, want = peerNamed("p", "10"), message.StoredUnasked
		}
		g := h.connect("g", "g", "", peer)
		m := g.newMessage("g", queueQ, 1)
		m.SetExtra(message.Extra{Cluster: message.StoredUnasked.AddTo(nil)})
		g.mustDo(m)
		got := h.crashAndRestart().listed(queueQ)[0]
		if got.Marks != want || len(got.Extras().Cluster) > 0 {
			t.Errorf("bridge %v: the marks are %d, and clients would get the cluster field %q", isBridge,
				got.Marks, got.Extras().Cluster)
		}
	}
}
