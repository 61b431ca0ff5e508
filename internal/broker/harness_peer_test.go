package broker

import (
	"testing"
	"time"

	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/domain/selector"
)

var (
	peerP     = network.Peer{ID: "ID:p", Hopwire: true, Prefetch: 1000}
	producerP = message.ProducerID{Connection: "p", Session: 1, Value: 1}
)

func peerNamed(name string, prefetch string) *message.BrokerInfo {
	return &message.BrokerInfo{ID: message.BrokerID("ID:" + name), Name: name,
		NetworkConnection: true, NetworkProperties: "prefetchSize=" + prefetch + "\n"}
}

// askerOnOurLink is a peer that asks over a connection which this broker opened.
func askerOnOurLink(peer message.BrokerID) network.Asker {
	return network.Asker{Peer: peer, Ours: true}
}

// testBridge is the bridge's side of a network subscription. It accepts every message unless decide
// is set.
type testBridge struct {
	decide      func(network.Candidate) message.Decision
	selector    *selector.Selector // of its remote consumers; may be nil
	decisions   int
	forwarded   []message.EntryRef
	closeReason string
	full        bool // takes no more messages
}

func (*testBridge) Gate(time.Duration) message.Decision { return message.Decision{} }

func (*testBridge) Took(message.Destination, network.Replay, time.Duration) {}

func (e *testBridge) Lookup() message.Lookup { return e.selector.Lookup() }

func (e *testBridge) Closed(why string) { e.closeReason = why }

func (e *testBridge) Deliver(d network.Delivery) bool {
	e.forwarded = append(e.forwarded, d.Ref)
	return !e.full
}

func (e *testBridge) Decide(c network.Candidate) message.Decision {
	e.decisions++
	if !e.selector.Matches(message.View{Message: c.Message()}) {
		return message.Refused(message.SelectorNoMatch)
	}
	if e.decide == nil {
		return message.Decision{}
	}
	return e.decide(c)
}

// subscribeBridge opens a network subscription for a peer.
func (h *testBroker) subscribeBridge(peer message.BrokerID, d message.Destination,
	e *testBridge) message.ConsumerID {
	h.t.Helper()
	id := message.ConsumerID{Connection: message.ConnectionID(peer + "/" + message.BrokerID(d.Name)),
		Value: int64(h.Rand())}
	if err := h.b.Subscribe(&network.Subscription{Peer: peer, Filter: e, Sink: e, Hopwire: true,
		Info: &message.ConsumerInfo{BrokerPath: []message.BrokerID{peer},
			ID: id, Destination: d, PrefetchSize: 1000}}); err != nil {
		h.t.Fatal(err)
	}
	h.run()
	return id
}

// putInDoubt sends n messages to a queue and leaves them in doubt with a peer.
func (h *testBroker) putInDoubt(peer message.BrokerID, d message.Destination, n int64) {
	h.t.Helper()
	g := h.connect("producer of "+d.Name, "p"+d.Name, "", nil)
	for i := range n {
		g.produce("producer of "+d.Name, d, i)
	}
	e := &testBridge{}
	id := h.subscribeBridge(peer, d, e)
	if int64(len(e.forwarded)) != n {
		h.t.Fatalf("%d of %d were forwarded", len(e.forwarded), n)
	}
	h.b.Settle(id, e.forwarded, network.InDoubt)
	h.b.Unsubscribe(id)
	h.run()
}

// receive has a peer forward message n to queueQ, and returns the number of answers.
func (h *testBroker) receive(from network.Peer, n int64, persistent bool) (answers int) {
	m := &message.Message{Destination: queueQ, Persistent: persistent,
		BrokerPath: []message.BrokerID{from.ID},
		ID:         message.MessageID{Producer: message.ProducerID{Connection: "x"}, Sequence: n}}
	h.b.Receive(m, from, func(error) { answers++ })
	h.run()
	return answers
}

// startWithPeerRequest returns a broker to which a peer has forwarded a request, and a client that
// is to reply.
func startWithPeerRequest(t *testing.T) (h *testBroker, g *testClient) {
	h = startBroker(t, nil, nil)
	h.b.Advise(network.Event{Peer: message.BrokerInfo{ID: "ID:a"}, Started: true, Temps: true})
	m := &message.Message{Destination: queueNamed("q"), ReplyTo: tempQueue,
		ID: message.MessageID{Producer: message.ProducerID{Connection: "ID:far-1"}, Sequence: 1}}
	h.b.Receive(m, network.Peer{ID: "ID:a"}, func(error) {})
	h.run()
	return h, h.connect("g", "g", "", nil)
}
