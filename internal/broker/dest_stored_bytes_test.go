package broker

import (
	"testing"

	"hopwire/internal/domain/message"
)

// wantStoredMessages checks that a destination's stored bytes are those of n messages of one size.
func (h *testBroker) wantStoredMessages(d message.Destination, n, size int64) {
	h.t.Helper()
	if got := h.b.dests.Find(d).StoredBytes(); got != n*size {
		h.t.Errorf("%s has %d stored bytes, want %d times %d", d, got, n, size)
	}
}

// sizeOfPublished returns the size of each message in the backlog of a client's subscription.
func (h *testBroker) sizeOfPublished(client string) int64 {
	d := h.b.dests.FindDurable(client, "s").Dest
	return d.StoredBytes() / d.StoredCount()
}

func TestStoredBytesOfATopicCountASharedMessageOnce(t *testing.T) {
	h := startBroker(t, nil, nil)
	topic := topicNamed("T")
	h.subscribe("a", "s", "T", nil).leave()
	h.publish("T", 1, 4)
	h.subscribe("b", "s", "T", nil).leave()
	h.subscribe("c", "s", "T", nil).leave()
	h.publish("T", 5, 10)
	size := h.sizeOfPublished("a")
	h.wantStoredMessages(topic, 10, size)

	h = h.crashAndRestart()
	if got := h.b.dests.FindDurable("b", "s").Dest.StoredBytes(); got != 6*size {
		t.Errorf("b has %d stored bytes after a restart, want 6 times %d", got, size)
	}
	h.wantStoredMessages(topic, 10, size)
	for _, client := range []string{"a", "b", "c"} {
		h.subscribe(client, "s", "T", nil).ackAll()
	}
	h.wantStoredMessages(topic, 0, size)
}

func TestStoredBytesOfATopicAddUpWhereSelectorsDivideIt(t *testing.T) {
	h := startBroker(t, nil, nil)
	for _, client := range []string{"a", "b"} {
		selects := func(c *message.ConsumerInfo) { c.Selector = "JMSType = '" + client + "'" }
		h.subscribe(client, "s", "T", selects).leave()
	}
	g := h.connect("p", "p", "", nil)
	for n, client := range []string{"a", "b", "b"} {
		m := g.newMessage("p", topicNamed("T"), int64(n+1))
		m.Type = client
		if e := g.do(m); e != nil {
			t.Fatal(e)
		}
	}
	h.wantStoredMessages(topicNamed("T"), 3, h.sizeOfPublished("a"))
}

func TestStoredBytesOfAWildcardAreDividedAmongItsTopics(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.subscribe("a", "s", "T.>", nil).leave()
	h.publish("T.busy", 1, 9)
	h.publish("T.calm", 10, 10)
	size := h.sizeOfPublished("a")
	h.wantStoredMessages(topicNamed("T.busy"), 9, size)
	h.wantStoredMessages(topicNamed("T.calm"), 1, size)

	h = h.crashAndRestart() // only their sum is stored
	h.wantStoredMessages(topicNamed("T.busy"), 5, size)
	h.wantStoredMessages(topicNamed("T.calm"), 5, size)
}
