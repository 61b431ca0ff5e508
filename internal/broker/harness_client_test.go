package broker

import (
	"fmt"
	"strings"
	"testing"

	"hopwire/internal/broker/ingress"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

// testClient is one connection and the output that it has received. It implements Outbox.
type testClient struct {
	*Connection
	h            *testBroker
	lastCommand  int32
	received     []message.Command // everything but deliveries
	delivered    []message.MessageID
	redeliveries []int32 // one count for each of delivered
	from         map[message.MessageID]message.Destination
	advisories   []*message.Message
	advisoryData []message.Command
	closeReason  string
	gone         bool
	paused       bool   // the broker has stopped reading
	full         bool   // the client does not read
	sawEOF       bool   // the broker has half-closed the connection
	staysOpen    bool   // the client does not close after EOF
	cut          bool   // the broker has cut off deliveries
	unsent       uint64 // deliveries that have not reached the socket
	writtenCalls int
	onDeliver    func(*message.Message)
	onCut        func()
	onRoom       func()
}

func (g *testClient) Hold(on bool) { g.paused = on }

func (g *testClient) Deliver(_ message.ConsumerID, d message.Destination, m *message.Message,
	n int32) {
	if g.onDeliver != nil {
		g.onDeliver(m)
	}
	if g.cut {
		return
	}
	g.delivered = append(g.delivered, m.ID)
	if m.Data != nil {
		g.advisoryData = append(g.advisoryData, m.Data)
	}
	if m.Type == "Advisory" {
		g.advisories = append(g.advisories, m)
	}
	g.redeliveries = append(g.redeliveries, n)
	if g.from == nil {
		g.from = map[message.MessageID]message.Destination{}
	}
	g.from[m.ID] = d
}

func (g *testClient) Room() bool { return !g.full }

func (g *testClient) OnRoom(f func()) { g.onRoom = f }

func (g *testClient) Written() uint64 {
	g.writtenCalls++
	return uint64(len(g.delivered)) - g.unsent
}

func (g *testClient) Cut() {
	g.cut = true
	if g.onCut != nil {
		g.onCut()
	}
}

func (g *testClient) Respond(id int32) {
	if g.sawEOF {
		return
	}
	g.received = append(g.received, &message.Response{Correlation: id})
}

func (g *testClient) Send(c message.Command) {
	if !g.sawEOF {
		g.received = append(g.received, c)
	}
}

func (g *testClient) Close(why string) { g.closeReason, g.gone = why, true }

// Finish receives EOF and closes, unless staysOpen is set.
func (g *testClient) Finish() {
	if g.sawEOF {
		return
	}
	g.sawEOF = true
	if !g.staysOpen {
		g.h.Soon(func() { g.gone = true; g.Gone() })
	}
}

// connect opens a connection with one session. With peer, it is a bridge's connection.
func (h *testBroker) connect(id, clientID, user string, peer *message.BrokerInfo) *testClient {
	g := &testClient{h: h}
	level := 0
	if peer != nil {
		level = network.OldestLevel
	}
	g.Connection = h.b.Connect(g, Remote{Address: "test", HopwireLevel: level}, nil)
	if peer != nil {
		g.do(peer)
	}
	g.do(&message.ConnectionInfo{ID: message.ConnectionID(id), ClientID: clientID, UserName: user})
	g.do(&message.SessionInfo{ID: message.SessionID{Connection: g.cid(id), Value: 1}})
	return g
}

// connectFailover opens the connection of a failover client; again marks it as a reconnect.
func (h *testBroker) connectFailover(id string, again bool) *testClient {
	g := &testClient{h: h}
	g.Connection = h.b.Connect(g, Remote{Address: "test"}, nil)
	g.do(&message.ConnectionInfo{ID: message.ConnectionID(id), ClientID: id, FaultTolerant: true,
		FailoverReconnect: again})
	g.do(&message.SessionInfo{ID: message.SessionID{Connection: g.cid(id), Value: 1}})
	if again && h.b.ingress.HasCrashed() {
		h.advance(ingress.BurstTime) // until then, its sends would wait
	}
	return g
}

func (g *testClient) cid(id string) message.ConnectionID { return message.ConnectionID(id) }

// do executes a command and returns the exception in its response.
func (g *testClient) do(c message.Command) *message.Throwable {
	g.h.t.Helper()
	n := g.submit(c)
	g.h.run()
	r := g.response(n)
	if r == nil {
		g.h.t.Fatalf("%T is not answered", c)
	}
	return r.Exception
}

// doBlocked executes a command that must not be answered yet.
func (g *testClient) doBlocked(c message.Command) {
	g.h.t.Helper()
	n := g.submit(c)
	g.h.run()
	if r := g.response(n); r != nil {
		g.h.t.Fatalf("%T was answered (%v), but should wait", c, r.Exception)
	}
}

// submit passes a command that requires a response to the broker, and returns its id.
func (g *testClient) submit(c message.Command) int32 {
	g.lastCommand++
	c.Head().CommandID, c.Head().ResponseRequired = g.lastCommand, true
	g.Handle(c)
	return g.lastCommand
}

// response returns the response to command n, or nil.
func (g *testClient) response(n int32) *message.Response {
	for _, s := range g.received {
		if r, ok := s.(*message.Response); ok && r.Correlation == n {
			return r
		}
	}
	return nil
}

func (g *testClient) answered(n int32) bool { return g.response(n) != nil }

func (g *testClient) consume(id string, d message.Destination) message.ConsumerID {
	c := message.ConsumerID{Connection: g.cid(id), Session: 1, Value: int64(g.lastCommand)}
	if e := g.do(&message.ConsumerInfo{ID: c, Destination: d, PrefetchSize: 1000}); e != nil {
		g.h.t.Fatal(e)
	}
	return c
}

// consumeWith is consume with a prefetch size and a selector.
func (g *testClient) consumeWith(id string, d message.Destination, prefetch int32, selector string,
) message.ConsumerID {
	c := message.ConsumerID{Connection: g.cid(id), Session: 1, Value: int64(g.lastCommand)}
	if e := g.do(&message.ConsumerInfo{ID: c, Destination: d, PrefetchSize: prefetch,
		Selector: selector}); e != nil {
		g.h.t.Fatal(e)
	}
	return c
}

func (g *testClient) browse(id string, d message.Destination, prefetch int32) message.ConsumerID {
	c := message.ConsumerID{Connection: g.cid(id), Session: 1, Value: 99}
	if e := g.do(&message.ConsumerInfo{ID: c, Destination: d, PrefetchSize: prefetch,
		Browser: true}); e != nil {
		g.h.t.Fatal(e)
	}
	return c
}

func (g *testClient) endOfBrowseCount() int {
	n := 0
	for _, s := range g.received {
		if d, ok := s.(*message.MessageDispatch); ok && d.Message == nil {
			n++
		}
	}
	return n
}

// produce sends persistent message n of the client's producer.
func (g *testClient) produce(id string, d message.Destination, n int64,
	path ...message.BrokerID) *message.Throwable {
	p := message.ProducerID{Connection: g.cid(id), Session: 1, Value: 1}
	g.do(&message.ProducerInfo{ID: p})
	return g.do(&message.Message{Producer: p, Destination: d, Persistent: true, BrokerPath: path,
		ID: message.MessageID{Producer: p, Sequence: n}, Content: fmt.Append(nil, n)})
}

// newMessage registers the client's producer and returns its persistent message n, unsent.
func (g *testClient) newMessage(id string, d message.Destination, n int64) *message.Message {
	p := message.ProducerID{Connection: g.cid(id), Session: 1, Value: 1}
	g.do(&message.ProducerInfo{ID: p})
	return &message.Message{Producer: p, Destination: d, Persistent: true,
		ID: message.MessageID{Producer: p, Sequence: n}}
}

// newLargeMessage is newMessage with a body of size bytes.
func (g *testClient) newLargeMessage(id string, d message.Destination, n int64, size int,
	persistent bool) *message.Message {
	m := g.newMessage(id, d, n)
	m.Content, m.Persistent = make([]byte, size), persistent
	return m
}

func (g *testClient) ack(id message.ConsumerID, d message.Destination, m message.MessageID,
	how message.AckType, tx message.TransactionID) {
	g.h.t.Helper()
	if e := g.do(&message.MessageAck{Destination: d, Consumer: id, Type: how, Transaction: tx,
		First: m, Last: m, HasFirst: true, HasLast: true, Count: 1}); e != nil {
		g.h.t.Errorf("%s is not acknowledged: %v", m, e)
	}
}

// ackFirst acknowledges the first delivered message.
func (g *testClient) ackFirst(c message.ConsumerID, d message.Destination) {
	g.do(&message.MessageAck{Consumer: c, Destination: d, Last: g.delivered[0], HasLast: true,
		Count: 1,
		Type:  message.StandardAck})
}

func (g *testClient) remove(d message.Destination) {
	if e := g.do(&message.DestinationInfo{Destination: d, Op: message.RemoveDestination,
		Timeout: 1}); e != nil {
		g.h.t.Error(e)
	}
}

// deliveredSequences lists the sequence numbers of the delivered messages; * marks a redelivery.
func deliveredSequences(g *testClient) string {
	var out []string
	for i, id := range g.delivered {
		text := fmt.Sprint(id.Sequence)
		if g.redeliveries[i] > 0 {
			text += "*"
		}
		out = append(out, text)
	}
	return strings.Join(out, " ")
}

// durableClient is a client with one durable subscription.
type durableClient struct {
	*testClient
	id message.ConsumerID
}

// subscribe connects a client and opens its durable consumer.
func (h *testBroker) subscribe(client, name, topics string,
	change func(*message.ConsumerInfo)) *durableClient {
	h.t.Helper()
	r := &durableClient{testClient: h.connect(client, client, "", nil)}
	if e := r.subscribe(name, topics, change); e != nil {
		h.t.Fatal(e)
	}
	return r
}

func (r *durableClient) subscribe(name, topics string,
	change func(*message.ConsumerInfo)) *message.Throwable {
	d, _ := message.ParseDestination(topics, message.Topic)
	r.id = message.ConsumerID{Connection: r.conn.ID, Session: 1, Value: int64(r.lastCommand) + 1}
	info := &message.ConsumerInfo{ID: r.id, Destination: d, PrefetchSize: 100,
		SubscriptionName: name}
	if change != nil {
		change(info)
	}
	return r.do(info)
}

// leave closes the connection cleanly, without having seen its unacknowledged messages.
func (r *durableClient) leave() {
	r.do(&message.RemoveInfo{Object: r.id, LastDelivered: message.LastDeliveredUnset})
	r.Gone()
	r.h.run()
}

func (r *durableClient) ackAll() {
	for _, id := range r.delivered {
		r.do(&message.MessageAck{Consumer: r.id, Destination: r.from[id], Last: id,
			HasLast: true, Count: 1, Type: message.StandardAck})
	}
	r.delivered = nil
}

// sequences lists the sequence numbers of the delivered messages.
func (r *durableClient) sequences() string {
	var out []string
	for _, id := range r.delivered {
		out = append(out, fmt.Sprint(id.Sequence))
	}
	return strings.Join(out, " ")
}

// publish sends the messages from..to to topics.
func (h *testBroker) publish(topics string, from, to int64) {
	d, _ := message.ParseDestination(topics, message.Topic)
	g := h.connect("p", "p", "", nil)
	defer g.Gone()
	for n := from; n <= to; n++ {
		if e := g.produce("p", d, n); e != nil {
			h.t.Fatal(e)
		}
	}
}

func queueNamed(name string) message.Destination {
	return message.Destination{Kind: message.Queue, Name: name}
}

func topicNamed(name string) message.Destination {
	return message.Destination{Kind: message.Topic, Name: name}
}

var queueQ = message.Destination{Kind: message.Queue, Name: "q"}

var tempQueue = message.Destination{Kind: message.TempQueue, Name: "ID:far-1:1"}

// restartedWithBacklog returns a broker whose queue has n messages that are only in the store.
func restartedWithBacklog(t *testing.T, d message.Destination, n int64) *testBroker {
	h := startBroker(t, nil, nil)
	p := h.connect("p", "p", "", nil)
	for i := range n {
		p.produce("p", d, i+1)
	}
	return startBroker(t, h.disk, nil)
}

// startedWithBacklog returns a broker whose queue has n durable messages in memory.
func startedWithBacklog(t *testing.T, q message.Destination, n int64) *testBroker {
	h := startBroker(t, nil, nil)
	p := h.connect("p", "p", "", nil)
	for i := range n {
		p.produce("p", q, i+1)
	}
	return h
}

// startWithFullMemory returns a broker whose memory is filled by one message, and that message's
// sender.
func startWithFullMemory(t *testing.T, change func(*Options)) (h *testBroker, keeper *testClient,
	q message.Destination) {
	t.Helper()
	h = startBroker(t, nil, func(o *Options) { withSmallMemory(o); change(o) })
	q = queueNamed("q")
	keeper = h.connect("m", "m", "", nil)
	keeper.Handle(keeper.newLargeMessage("m", q, 1, 2<<20, false))
	h.run()
	return h, keeper, q
}
