package broker

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"hopwire/internal/broker/network/peering"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// inDoubtPage requests one page of in-doubt messages. It returns nil if there is no answer.
func (h *testBroker) inDoubtPage(peer message.BrokerID, after message.EntryRef,
	limit int) *[]network.InDoubtEntry {
	var got *[]network.InDoubtEntry
	h.b.InDoubt(peer, after, limit, func(p []network.InDoubtEntry) { got = &p })
	h.run()
	return got
}

func TestInDoubtListingContinuesAfterQueueRemoval(t *testing.T) {
	for _, recreate := range []bool{false, true} {
		h := startBroker(t, nil, nil)
		for _, q := range []string{"a", "b", "c"} {
			h.putInDoubt("ID:p", queueNamed(q), 2)
		}
		first := h.inDoubtPage("ID:p", message.EntryRef{}, 10)
		if first == nil || len(*first) != 2 || (*first)[0].Ref.Destination.Name != "a" {
			t.Fatalf("the first page is %v", first)
		}
		if err := h.b.dests.Find(queueNamed("a")).Remove(true); err != nil {
			t.Fatal(err)
		}
		if recreate { // the new queue is listed after the others
			h.b.dests.Get(queueNamed("a"))
		}
		next := h.inDoubtPage("ID:p", (*first)[1].Ref, 10)
		if next == nil || len(*next) != 2 || (*next)[0].Ref.Destination.Name != "b" {
			t.Errorf("recreated %v: the next page is %v, want the entries of b", recreate, next)
		}
		if stray := h.inDoubtPage("ID:other", (*first)[1].Ref, 10); stray == nil || len(*stray) != 0 {
			t.Errorf("recreated %v: the page of another peer is %v", recreate, stray)
		}
	}
}

func TestInDoubtListingEndsIfQueueIsRemovedDuringRead(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	h.putInDoubt("ID:p", q, 3)
	h = startBroker(t, h.disk, nil)
	answers := 0
	h.b.InDoubt("ID:p", message.EntryRef{}, 10, func([]network.InDoubtEntry) { answers++ })
	d := h.b.dests.Find(q)
	if err := d.Remove(true); err != nil {
		t.Fatal(err)
	}
	h.run()
	if answers != 1 || d.PageWaiters() != 0 {
		t.Errorf("%d answers, %d waits for a page; want 1 and 0", answers, d.PageWaiters())
	}
}

func TestInDoubtListingRetriesFailedRead(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.putInDoubt("ID:p", queueNamed("q"), 3)
	h = startBroker(t, h.disk, nil)
	h.failingReads = 2
	var page []network.InDoubtEntry
	h.b.InDoubt("ID:p", message.EntryRef{}, 10, func(p []network.InDoubtEntry) { page = p })
	h.run()
	h.advance(3 * time.Second)
	if len(page) != 3 {
		t.Errorf("the page has %d entries, want 3", len(page))
	}
}

// The message was forwarded over two links in turn, and both broke.
func TestMessageInDoubtWithTwoPeersCountsOneRedelivery(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	h.putInDoubt("ID:p", q, 1)
	d := h.b.dests.Find(q)
	c := d.Queue.HeldBy(nil)[0]
	c.InDoubtPeers = append(c.InDoubtPeers, "ID:r")
	ref := []message.EntryRef{{Destination: q, Seq: c.Seq}}
	h.b.Resolve("ID:p", ref, network.Unconfirmed)
	h.b.Resolve("ID:r", ref, network.Unconfirmed)
	h.run()
	if c.Redelivery != 1 || d.Queue.Pending() != 1 {
		t.Errorf("redelivery count %d, %d pending; want 1 and 1", c.Redelivery, d.Queue.Pending())
	}
	e := &testBridge{}
	id := h.subscribeBridge("ID:p", q, e)
	h.b.Settle(id, e.forwarded, network.InDoubt)
	h.b.Resolve("ID:p", ref, network.Unconfirmed)
	if c.Redelivery != 1 { // a peer's outages are no deliveries
		t.Errorf("redelivery count %d after being in doubt again, want 1", c.Redelivery)
	}
}

// putInDoubtWithTimeout subscribes a peer with an inDoubtTimeout and leaves one message in doubt.
func (h *testBroker) putInDoubtWithTimeout(peer message.BrokerID, timeout time.Duration) {
	h.t.Helper()
	e := &testBridge{}
	id := message.ConsumerID{Connection: message.ConnectionID(peer), Value: int64(h.Rand())}
	d := message.Destination{Kind: message.Queue, Name: id.String()}
	if err := h.b.Subscribe(&network.Subscription{Peer: peer, Filter: e, Sink: e, Hopwire: true,
		InDoubtTimeout: timeout,
		Info:           &message.ConsumerInfo{ID: id, Destination: d, PrefetchSize: 1000}}); err != nil {
		h.t.Fatal(err)
	}
	h.run()
	client := "client " + id.String()
	h.connect(client, client, "", nil).produce(client, d, 1)
	h.run()
	if len(e.forwarded) == 0 {
		h.t.Fatal("nothing was forwarded")
	}
	h.b.Settle(id, e.forwarded, network.InDoubt)
	h.run()
}

func TestPeersInDoubtTimeoutsSurviveRestart(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.putInDoubtWithTimeout("ID:a", network.NoTimeout)
	h.putInDoubtWithTimeout("ID:b \"\n", time.Minute)
	h.putInDoubtWithTimeout("ID:b \"\n", time.Second) // the first subscription is still open
	h.putInDoubtWithTimeout("ID:c", 0)
	stored, err := peering.ReadStored(h.disk)
	got := stored.InDoubt.Timeouts
	want := map[message.BrokerID]time.Duration{"ID:a": network.NoTimeout, "ID:b \"\n": time.Minute}
	if err != nil || !maps.Equal(got, want) {
		t.Fatalf("the store has %v, %v", got, err)
	}
	h = startBroker(t, h.disk, nil)
	if got := h.b.InDoubtTimeout("ID:a"); got != network.NoTimeout {
		t.Errorf("after a restart: %v", got)
	}
}

func TestInDoubtTimeoutOfPeerWithoutMarksIsForgotten(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.b.journal.PutMeta("inDoubtTimeout", fmt.Appendf(nil, "%d %q\n", time.Minute, "ID:gone"))
	h.run()
	h = startBroker(t, h.disk, nil)
	if got := h.b.InDoubtTimeout("ID:gone"); got != time.Minute {
		t.Fatalf("the restored timeout is %v, want 1m", got)
	}
	h.putInDoubtWithTimeout("ID:a", time.Second)
	stored, err := peering.ReadStored(h.disk)
	got := stored.InDoubt.Timeouts
	if err != nil || !maps.Equal(got, map[message.BrokerID]time.Duration{"ID:a": time.Second}) {
		t.Errorf("the store has %v, %v", got, err)
	}
}

// controls returns the control commands of one kind that the client has received.
func (g *testClient) controls(kind network.ControlKind) (out []network.Control) {
	for _, s := range g.received {
		if c, ok := s.(*message.ControlCommand); ok {
			if t, err := network.ParseControl(c.Command); err == nil && t.Kind == kind {
				out = append(out, t)
			}
		}
	}
	return out
}

func TestInDoubtAnswerIsDeferredOnlyForUnwrittenMessages(t *testing.T) {
	h := startBroker(t, nil, nil)
	q := queueNamed("q")
	x := h.connect("x", "x", "", peerNamed("x", "10"))
	x.produce("x", q, 1)
	x.submitThenFillStore(x.newMessage("x", q, 2)) // held, because the store is full
	key := func(n int64) network.InDoubtKey {
		m := x.newMessage("x", q, n)
		return network.InDoubtKey{Destination: q, Key: message.NewDedupKey(m, q, m.BrokerPath, h.b.rt.ID)}
	}
	ask := func(id uint64, seen bool, keys ...network.InDoubtKey) {
		x.do(&message.ControlCommand{Command: network.Control{Kind: network.Ask, ID: id, Keys: keys,
			Seen: seen}.Encode()})
	}
	ask(1, true, key(1), key(9))
	if got := x.controls(network.Known); len(got) != 1 || !got[0].Known[0] || got[0].Known[1] {
		t.Fatalf("the answers are %+v", got)
	}
	ask(2, true, key(1), key(2))
	ask(3, false, key(2)) // this request does not accept Later
	h.advance(3*network.LaterEvery + time.Second)
	later := x.controls(network.Later)
	if len(later) != 3 || later[2].ID != 2 || len(x.controls(network.Known)) != 1 {
		t.Fatalf("the answers are %+v, the deferrals %+v", x.controls(network.Known), later)
	}
	h.disk.SetCapacity(0, 0)
	h.advance(2 * time.Second)
	if got := x.controls(network.Known); len(got) != 3 || !got[1].Known[1] {
		t.Errorf("the answers are %+v", got)
	}
	h.advance(time.Minute)
	if len(x.controls(network.Later)) != 3 {
		t.Error("Later is still sent after the answer")
	}
}
