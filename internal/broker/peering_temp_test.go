package broker

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/network/temps"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/policy"
	"hopwire/internal/store"
)

// Neither its messages nor its sequence reservations are stored.
func TestTempDestinationsAreNotStored(t *testing.T) {
	h := startBroker(t, nil, nil)
	ops := 0
	h.onCommit = func(b *store.Batch) { ops += len(b.Ops) }
	g := h.connect("ID:g", "g", "", nil)
	for _, kind := range []message.Kind{message.TempQueue, message.TempTopic} {
		d := message.Destination{Kind: kind, Name: "ID:g:1"}
		if e := g.do(&message.DestinationInfo{Connection: "ID:g", Destination: d}); e != nil {
			t.Fatal(e)
		}
		if e := g.produce("ID:g", d, 1); e != nil {
			t.Fatal(e)
		}
		tx := g.begin("ID:g", 1)
		m := g.newMessage("ID:g", d, 2)
		m.Transaction = tx
		g.do(m)
		if e := g.finish(tx, message.CommitOnePhase); e != nil {
			t.Fatal(e)
		}
		if h.crashAndRestart().b.dests.Find(d) != nil {
			t.Errorf("%s exists after a crash, without an owner", d)
		}
	}
	g.Gone()
	h.run()
	if ops != 0 {
		t.Errorf("%d changes were written for temporary destinations", ops)
	}
}

// Earlier versions wrote headers of temporary queues.
func TestStoredTempDestinationsAreDropped(t *testing.T) {
	h := startBroker(t, nil, nil)
	left := store.Header{ID: 7, Destination: tempQueue, Reserved: 1000}
	put := &store.Batch{Ops: []store.Op{{Kind: store.PutHeader, Header: &left}}}
	if err := h.disk.Apply([]*store.Batch{put}); err != nil {
		t.Fatal(err)
	}
	h = startBroker(t, h.disk, nil)
	h.run()
	if h.b.dests.Find(tempQueue) != nil || len(durableHeaders(t, h)) != 0 {
		t.Errorf("the temporary queue was not dropped; the store has %v", durableHeaders(t, h))
	}
	h = startBroker(t, h.disk, nil)
	if d := h.b.dests.Get(queueNamed("q")); d.ID <= 7 {
		t.Errorf("destination id %d is reused", d.ID)
	}
}

func TestSendCreatesTempDestinationIfAllowed(t *testing.T) {
	h := startBroker(t, nil, func(o *Options) { o.CreateTempsOnSend = true })
	claimed := message.Destination{Kind: message.TempQueue, Name: "ID:o:1"}
	left := message.Destination{Kind: message.TempQueue, Name: "ID:o:2"}
	g := h.connect("g", "g", "", nil)
	if e := g.produce("g", claimed, 1); e != nil {
		t.Fatal(e)
	}
	if e := g.do(&message.ProducerInfo{Destination: left,
		ID: message.ProducerID{Connection: "g", Session: 1, Value: 2}}); e != nil {
		t.Fatal(e)
	}
	owner := h.connect("ID:o", "o", "", nil)
	owner.do(&message.DestinationInfo{Connection: "ID:o", Destination: claimed})
	g.Gone()
	owner.consume("ID:o", claimed)
	if len(owner.delivered) != 1 || h.b.dests.Find(left) != nil {
		t.Errorf("the owner got %d messages; the unclaimed queue is %v", len(owner.delivered),
			h.b.dests.Find(left))
	}
}

func TestGuardTempsRestrictsForeignConsumers(t *testing.T) {
	temp := message.Destination{Kind: message.TempQueue, Name: "ID:o:1"}
	for _, c := range []struct{ guard, allow, may bool }{
		{false, false, true}, {true, false, false}, {true, true, true},
	} {
		for _, name := range []string{temp.Name, ">"} {
			h := startBroker(t, nil, func(o *Options) { o.GuardTemps = c.guard })
			owner, g := h.connect("ID:o", "o", "", nil), h.connect("g", "g", "", nil)
			owner.do(&message.DestinationInfo{Connection: "ID:o", Destination: temp})
			d := h.b.dests.Find(temp)
			d.Policy = policy.NewEntry()
			d.Policy.AllowTempDestinationStealing = c.allow
			g.produce("g", temp, 1)
			e := g.do(&message.ConsumerInfo{ID: message.ConsumerID{Connection: "g", Session: 1},
				Destination: message.Destination{Kind: temp.Kind, Name: name}, PrefetchSize: 1})
			if (len(g.delivered) == 1) != c.may || (e == nil) != (c.may || name == ">") {
				t.Errorf("%+v, %s: %d delivered, error %v", c, name, len(g.delivered), e)
			}
			owner.consume("ID:o", temp)
		}
	}
}

// setLink starts or stops a link over which peer "ID:a" advertises temporary destinations.
func (h *testBroker) setLink(up bool) { h.setNamedLink("ID:l", true, up) }

// setNamedLink starts or stops a link to peer "ID:a". temps says whether it carries the advisories
// of temporary destinations.
func (h *testBroker) setNamedLink(name message.ConnectionID, temps, up bool) {
	h.b.Advise(network.Event{Peer: message.BrokerInfo{ID: "ID:a"}, Link: name, Started: up,
		Temps: temps})
	h.run()
}

// startWithRemoteTemp returns a broker with a peer's temporary queue that holds one reply.
func startWithRemoteTemp(t *testing.T) *testBroker {
	h := startBroker(t, nil, nil)
	h.setLink(true)
	h.advertiseTemp(message.AddDestination)
	g := h.connect("g", "g", "", nil)
	if e := g.produce("g", tempQueue, 1); e != nil {
		t.Fatal(e)
	}
	return h
}

func (h *testBroker) wantRemoteTemp(want bool, when string) {
	h.t.Helper()
	if d := h.b.dests.Find(tempQueue); (d != nil) != want {
		h.t.Errorf("%s: the remote temporary queue exists: %v", when, d != nil)
	} else if want && d.Queue.Len() != 1 {
		h.t.Errorf("%s: the remote temporary queue has %d replies, want 1", when, d.Queue.Len())
	}
}

func TestRemoteTempNotAdvertisedAgainIsRemoved(t *testing.T) {
	h := startWithRemoteTemp(t)
	h.setLink(false)
	h.advance(10 * time.Second)
	h.setLink(true) // the peer does not advertise the queue again
	h.advance(temps.UnconfirmedTimeout - time.Second)
	h.wantRemoteTemp(true, "before the timeout")
	h.advance(2 * time.Second)
	h.wantRemoteTemp(false, "after the timeout")
	if n := h.b.rt.Counts.Reasons[message.NoConsumer]; n != 1 {
		t.Errorf("%d replies are counted", n)
	}
	g := h.connect("x", "x", "", nil)
	if e := g.produce("x", tempQueue, 2); e == nil {
		t.Error("a later reply is accepted")
	}
}

func TestRemoteTempSurvivesShortOutage(t *testing.T) {
	h := startWithRemoteTemp(t)
	for range 3 {
		h.setLink(false)
		h.advance(temps.UnconfirmedTimeout - time.Second)
		h.setLink(true)
		h.advance(temps.UnconfirmedTimeout - time.Second)
		h.advertiseTemp(message.AddDestination) // late in a long replay
		h.advance(3 * temps.UnconfirmedTimeout)
	}
	h.wantRemoteTemp(true, "after short outages")
	h.advertiseTemp(message.RemoveDestination)
	h.wantRemoteTemp(false, "after the removal advisory")
}

func TestRemoteTempTimesOutWithoutLink(t *testing.T) {
	h := startWithRemoteTemp(t)
	h.setLink(false)
	h.advance(temps.UnconfirmedTimeout - time.Second)
	h.wantRemoteTemp(true, "before the timeout")
	h.advance(time.Second)
	h.wantRemoteTemp(false, "after a minute")
	if n := h.b.rt.Counts.Reasons[message.BridgeDown]; n != 1 {
		t.Errorf("%d replies are counted", n)
	}
}

func TestRemoteTempStaysWhileAnotherBridgeLeadsToIt(t *testing.T) {
	h := startWithRemoteTemp(t)
	h.setNamedLink("ID:l2", true, true)     // of a second connector
	h.advertiseTemp(message.AddDestination) // every new link repeats this
	h.setLink(false)
	h.advance(3 * temps.UnconfirmedTimeout)
	h.wantRemoteTemp(true, "with one of two links")
	h.setNamedLink("ID:l2", true, false)
	e := &testBridge{decide: func(network.Candidate) message.Decision {
		return message.Refused(message.SelectorNoMatch)
	}}
	id := message.ConsumerID{Connection: "n", Value: 1}
	if err := h.b.Subscribe(&network.Subscription{Peer: "ID:other", Filter: e, Sink: e,
		Info: &message.ConsumerInfo{ID: id, Destination: tempQueue, PrefetchSize: 10}}); err != nil {
		t.Fatal(err)
	}
	h.advance(3 * temps.UnconfirmedTimeout)
	h.wantRemoteTemp(true, "while another bridge leads to it")
	h.b.Unsubscribe(id)
	h.advance(temps.UnconfirmedTimeout)
	h.wantRemoteTemp(false, "when no bridge does")
}

func TestLinksToOnePeerAreTrackedSeparately(t *testing.T) {
	for name, temps := range map[string]bool{"a second link with temps": true,
		"a second link without temps": false} {
		h, g := startWithPeerRequest(t) // its link has the name ""
		h.setNamedLink("ID:second", temps, true)
		g.doBlocked(g.newMessage("g", tempQueue, 1)) // a link may still advertise the queue
		h.setNamedLink("ID:second", temps, false)
		g.doBlocked(g.newMessage("g", tempQueue, 2))
		if n := len(h.b.peers.Links()); n != 1 {
			t.Errorf("%s: %d links are up, want 1", name, n)
		}
		h.setNamedLink("", true, false)
		if n := len(h.b.peers.Links()); n != 0 {
			t.Errorf("%s: %d links are up in the end, want 0", name, n)
		}
	}
}

// Demand for a temporary destination may arrive before its advisory, or without one.
func TestBridgeDemandCreatesRemoteTemp(t *testing.T) {
	h := startBroker(t, nil, nil)
	h.setLink(true)
	e := &testBridge{}
	id := message.ConsumerID{Connection: "n", Value: 1}
	if err := h.b.Subscribe(&network.Subscription{Peer: "ID:a", Filter: e, Sink: e,
		Info: &message.ConsumerInfo{ID: id, Destination: tempQueue, PrefetchSize: 10}}); err != nil {
		t.Fatal(err)
	}
	h.advertiseTemp(message.RemoveDestination)
	h.wantRemoteTemp(false, "after the removal advisory")
}

// advertiseVia has the last broker of path advertise the creation or removal of tempQueue.
func (h *testBroker) advertiseVia(op message.DestinationOp, path ...message.BrokerID) {
	h.t.Helper()
	info := &message.DestinationInfo{Destination: tempQueue, Op: op, BrokerPath: path}
	if err := h.b.Temp(network.Peer{ID: path[len(path)-1]}, info, ""); err != nil {
		h.t.Fatal(err)
	}
	h.run()
}

// connectRequester connects the owner of tempQueue, which creates the queue and consumes from it.
func (h *testBroker) connectRequester() *testClient {
	h.t.Helper()
	r := h.connect("ID:far-1", "r", "", nil)
	if e := r.do(&message.DestinationInfo{Connection: "ID:far-1", Destination: tempQueue}); e != nil {
		h.t.Fatal(e)
	}
	r.consume("ID:far-1", tempQueue)
	return r
}

// wantReplyAccepted checks whether a local client can send to tempQueue.
func (h *testBroker) wantReplyAccepted(want bool, when string) {
	h.t.Helper()
	g := h.connect("ID:g", "g", "", nil)
	if e := g.produce("ID:g", tempQueue, 7); (e == nil) != want {
		h.t.Errorf("%s: a reply is accepted: %v (%v)", when, e == nil, e)
	}
	g.Gone()
}

const tempRemoved, tempAdded = message.RemoveDestination, message.AddDestination

func TestRequesterKeepsTempQueueAcrossFailover(t *testing.T) {
	for name, c := range map[string]struct {
		setup func(h *testBroker)
		end   func(h *testBroker)
		last  message.BrokerID // the peer that leads to the owner in the end; "" if it is here
	}{
		"moved here, old broker advertises the removal": {
			func(h *testBroker) { h.advertiseVia(tempAdded, "ID:a"); h.connectRequester() },
			func(h *testBroker) { h.advertiseVia(tempRemoved, "ID:a") }, ""},
		"moved here, old broker stops": {
			func(h *testBroker) { h.advertiseVia(tempAdded, "ID:a"); h.connectRequester() },
			func(h *testBroker) { h.setLink(false); h.advance(2 * temps.UnconfirmedTimeout) }, ""},
		"moved here while the link was down": {
			func(h *testBroker) {
				h.advertiseVia(tempAdded,
					"ID:a")
				h.setLink(false)
				h.connectRequester()
			},
			func(h *testBroker) { h.setLink(true); h.advance(2 * temps.UnconfirmedTimeout) }, ""},
		"moved here, old broker advertises it again": {
			func(h *testBroker) { h.connectRequester(); h.advertiseVia(tempAdded, "ID:a") },
			func(h *testBroker) { h.advertiseVia(tempRemoved, "ID:a") }, ""},
		"created by another client first": {
			func(h *testBroker) {
				g := h.connect("ID:s", "s", "", nil)
				g.do(&message.DestinationInfo{Connection: "ID:s", Destination: tempQueue})
				h.connectRequester()
			},
			func(h *testBroker) { h.b.connections[h.b.conns.ByID("ID:s")].Gone(); h.run() }, ""},
		"moved to a peer": {
			func(h *testBroker) { h.connectRequester(); h.advertiseVia(tempAdded, "ID:c") },
			func(h *testBroker) { h.b.connections[h.b.conns.ByID("ID:far-1")].Gone(); h.run() }, "ID:c"},
		"moved from one peer to another": {
			func(h *testBroker) {
				h.advertiseVia(tempAdded, "ID:a")
				h.advertiseVia(tempAdded, "ID:d",
					"ID:c")
			},
			func(h *testBroker) { h.advertiseVia(tempRemoved, "ID:a") }, "ID:c"},
		"reached through another peer": {
			func(h *testBroker) {
				h.advertiseVia(tempAdded, "ID:a")
				h.setLink(false)
				h.advertiseVia(tempAdded, "ID:a", "ID:c")
			},
			func(h *testBroker) { h.advance(2 * temps.UnconfirmedTimeout) }, "ID:c"},
	} {
		h := startBroker(t, nil, nil)
		h.setLink(true)
		c.setup(h)
		c.end(h)
		h.wantReplyAccepted(true, name)
		if c.last == "" {
			r := h.b.connections[h.b.conns.ByID("ID:far-1")]
			if n := len(r.conn.Out.(*testClient).delivered); n != 1 {
				t.Errorf("%s: the requester got %d replies", name, n)
			}
			r.Gone()
			h.run()
		} else {
			h.advertiseVia(tempRemoved, c.last)
		}
		h.wantReplyAccepted(false, name+": when its owner is gone")
		if u := h.b.dests.Memory.Used(); u != 0 {
			t.Errorf("%s: %d bytes are used in the end", name, u)
		}
	}
}

// Without the path, two brokers that each know the queue through the other would keep it forever.
func TestTempAdvisoryCarriesPathToOwner(t *testing.T) {
	h := startBroker(t, nil, nil)
	listener := h.connect("ID:l", "l", "", nil)
	listener.consume("ID:l", dest.AdvisoryTopic("TempQueue"))
	h.connectRequester()
	h.advertiseVia(tempAdded, "ID:c", "ID:a")
	h.b.connections[h.b.conns.ByID("ID:far-1")].Gone()
	h.run()
	want := []string{"[]", "[ID:c ID:a]"}
	var got []string
	for _, m := range listener.advisoryData {
		if d, ok := m.(*message.DestinationInfo); ok && d.Op == tempAdded {
			got = append(got, fmt.Sprint(d.BrokerPath))
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("advertised with the paths %v, want %v", got, want)
	}
	h.advertiseVia(tempAdded, "ID:x", "ID:a", "ID:b2") // a path through the current peer
	h.advertiseVia(tempRemoved, "ID:a")
	h.wantReplyAccepted(false, "after the removal by the peer on both paths")
}

// A queue that was removed earlier is not removed again when its owner leaves, and neither is a new
// queue with the same name.
func TestTempDestinationIsRemovedOnce(t *testing.T) {
	h := startBroker(t, nil, nil)
	r := h.connectRequester()
	d := h.b.dests.Find(tempQueue)
	if err := d.Remove(true); err != nil {
		t.Fatal(err)
	}
	h.advertiseVia(tempAdded, "ID:a")
	h.wantReplyAccepted(true, "with the new queue")
	used := h.b.dests.Memory.Used()
	r.Gone()
	h.run()
	_ = d.Remove(true)
	if n := h.b.dests.Memory.Used(); n != used || h.b.dests.Stats().TempOwners > 0 ||
		h.b.dests.Find(tempQueue) == nil {
		t.Errorf("%d bytes are used, want %d; the new queue exists: %v", n, used,
			h.b.dests.Find(tempQueue) != nil)
	}
}

func TestTempEchoedByActiveMQIsRemovedWithItsOwner(t *testing.T) {
	for by, stays := range map[message.ConnectionID]bool{"ID:bridge": false, "ID:far-1": true} {
		h := startWithRemoteTemp(t)
		if err := h.b.Temp(network.Peer{ID: "ID:real"}, &message.DestinationInfo{
			Destination: tempQueue, Op: message.AddDestination, Connection: by}, ""); err != nil {
			t.Fatal(err)
		}
		h.advertiseTemp(message.RemoveDestination)
		h.wantRemoteTemp(stays, "advertised by connection"+string(by))
	}
}

func TestManyRemoteTempsAreRemovedWithTheirPeer(t *testing.T) {
	h := startBroker(t, nil, nil)
	link := network.Event{Peer: message.BrokerInfo{ID: "ID:p"}, Link: "l", Started: true, Temps: true}
	h.b.Advise(link)
	for n := range 10_000 {
		if err := h.b.Temp(network.Peer{ID: "ID:p"}, &message.DestinationInfo{Op: message.AddDestination,
			Destination: message.Destination{Kind: message.TempQueue, Name: fmt.Sprint("ID:c:", n)},
			BrokerPath:  []message.BrokerID{"ID:p"}}, ""); err != nil {
			t.Fatal(err)
		}
	}
	h.connect("g", "g", "", nil).produce("g", queueQ, 1)
	if there, stored := len(h.b.dests.All()), len(durableHeaders(t, h)); there != 10_001 ||
		stored != 1 {
		t.Errorf("%d destinations, %d in the store", there, stored)
	}
	link.Started = false
	h.b.Advise(link)
	h.advance(2 * temps.UnconfirmedTimeout)
	h.wantQueueSize(queueQ, 1)
	if h.b.dests.Stats().Named != 1 || h.b.TempPeerCount() > 0 {
		t.Errorf("%d destinations are left, and %d peers", h.b.dests.Stats().Named, h.b.TempPeerCount())
	}
}

func TestTempAdvisoriesPrecedeConsumerResponse(t *testing.T) {
	const n = 1500
	h := startBroker(t, nil, nil)
	owner := h.connect("o", "o", "", nil)
	for i := range n {
		owner.do(&message.DestinationInfo{Connection: "o", Op: message.AddDestination,
			Destination: message.Destination{Kind: message.TempQueue, Name: fmt.Sprint("o:", i)}})
	}
	for _, id := range []string{"fast", "slow"} {
		g := h.connect(id, id, "", nil)
		g.do(&message.SessionInfo{ID: message.SessionID{Connection: g.cid(id), Value: -1}})
		g.full = id == "slow"
		asked := g.submit(&message.ConsumerInfo{PrefetchSize: 1000,
			ID:          message.ConsumerID{Connection: g.cid(id), Session: -1, Value: 1},
			Destination: topicNamed(network.TempQueueAdvisory + "," + network.TempTopicAdvisory)})
		h.run()
		if g.full {
			if g.response(asked) != nil {
				t.Error("the consumer is answered before its advisories are sent")
			}
			g.full = false
			g.onRoom()
			h.run()
		}
		if r := g.response(asked); r == nil || r.Exception != nil || len(g.advisories) != n {
			t.Errorf("%s: answer %+v after %d advisories, want %d", id, r, len(g.advisories), n)
		}
	}
}

func TestOnlyABrokerWithPeersMayMissTempsAndOnlyInItsFirstMinute(t *testing.T) {
	if startBroker(t, nil, nil).connect("g", "g", "", nil).MayMissTemps() {
		t.Error("a lone broker may miss a temporary destination")
	}
	h, _ := startWithPeerRequest(t)
	h = h.crashAndRestart()
	g := h.connect("g", "g", "", nil)
	h.advance(temps.UnconfirmedTimeout - time.Second)
	early := g.MayMissTemps()
	h.advance(2 * time.Second)
	if !early || g.MayMissTemps() {
		t.Errorf("got %t just before the minute is over, and %t after it", early, g.MayMissTemps())
	}
}
