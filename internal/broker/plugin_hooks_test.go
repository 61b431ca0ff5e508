package broker

import (
	"slices"
	"strings"
	"testing"

	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/ingress"
	"hopwire/internal/broker/plugin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
)

func withPlugins(list ...plugin.Plugin) func(*Options) {
	return func(o *Options) { o.Plugins = list }
}

// firstBroker is the example of docs/contributing/extending.md.
type firstBroker struct{ broker string }

func (p *firstBroker) Start(h *plugin.Host) {
	p.broker = h.Name
	h.Ingress.AddInterceptor(p)
}

func (p *firstBroker) InterceptSend(m *message.Message, from ingress.Origin) error {
	if from.Peer != nil {
		return nil
	}
	return m.SetProperties(message.Property{Name: "firstBroker", Value: p.broker})
}

func TestPropertySetByInterceptorIsStoredAndSelectable(t *testing.T) {
	h := startBroker(t, nil, withPlugins(&firstBroker{}))
	h.connect("p", "p", "", nil).produce("p", queueQ, 1)
	h.receive(peerP, 2, true)

	c := h.crashAndRestart().connect("c", "c", "", nil)
	c.consumeWith("c", queueQ, 10, "firstBroker = 'b'")
	if got := deliveredSequences(c); !strings.HasPrefix(got, "1") || len(c.delivered) != 1 {
		t.Errorf("the selector matched %q, want only the client's message 1", got)
	}
}

// refuseEven refuses the messages with an even sequence number.
type refuseEven struct{}

func (p refuseEven) Start(h *plugin.Host) { h.Ingress.AddInterceptor(p) }

func (refuseEven) InterceptSend(m *message.Message, _ ingress.Origin) error {
	if m.ID.Sequence%2 == 0 {
		return message.Errorf(message.Denied, "even")
	}
	return nil
}

func TestInterceptorErrorGoesToTheSender(t *testing.T) {
	h := startBroker(t, nil, withPlugins(refuseEven{}))
	p := h.connect("p", "p", "", nil)
	if e := p.produce("p", queueQ, 1); e != nil {
		t.Errorf("message 1 was refused: %v", e)
	}
	if e := p.produce("p", queueQ, 2); e == nil || e.Kind != message.Denied {
		t.Errorf("message 2 got %v, want the interceptor's error", e)
	}
	var answers []error
	h.b.Receive(&message.Message{Destination: queueQ, Persistent: true,
		ID: message.MessageID{Producer: message.ProducerID{Connection: "x"}, Sequence: 4}},
		network.Peer{ID: "ID:p", Hopwire: true}, func(err error) { answers = append(answers, err) })
	h.run()
	if len(answers) != 1 || message.KindOf(answers[0]) != message.Denied {
		t.Errorf("the peer got %v, want the interceptor's error", answers)
	}
	h.wantQueueSize(queueQ, 1)
}

func TestAsyncSendRefusedByInterceptorFailsItsTransaction(t *testing.T) {
	h := startBroker(t, nil, withPlugins(refuseEven{}))
	p := h.connect("p", "p", "", nil)
	tx := p.begin("p", 1)
	p.sendTx(tx, queueQ, 1)
	m := p.newMessage("p", queueQ, 2)
	m.Transaction = tx
	p.Handle(m)
	if e := p.finish(tx, message.CommitOnePhase); e == nil {
		t.Error("the commit succeeded without message 2")
	}
	h.wantQueueSize(queueQ, 0)
}

// ownDeadLetters moves the dead letters of queue "in" to queue "mine".
type ownDeadLetters struct{ dests *dest.Registry }

func (p *ownDeadLetters) Start(h *plugin.Host) {
	p.dests = h.Dests
	h.Dests.AddDeadLetterHandler(p)
}

func (*ownDeadLetters) Wants(l dest.DeadLetter) bool { return l.From.Name == queueNamed("in") }

func (p *ownDeadLetters) Take(l dest.DeadLetter) {
	m := l.Message.Clone()
	m.Destination = queueNamed("mine")
	p.dests.Get(m.Destination).Put(m, l.Waiter)
}

func TestDeadLetterHandlerOfPluginComesBeforeTheStrategy(t *testing.T) {
	h := startBroker(t, nil, withPlugins(&ownDeadLetters{}))
	for i, name := range []string{"in", "other"} {
		q, c := queueNamed(name), h.connect(name, name, "", nil)
		c.produce(name, q, int64(i+1))
		id := c.consume(name, q)
		c.ack(id, q, c.delivered[0], message.PoisonAck, noTx)
		h.wantQueueSize(q, 0)
	}
	h.wantQueueSize(queueNamed("mine"), 1)
	h.wantQueueSize(queueNamed("ActiveMQ.DLQ"), 1)
}

// recorder lists the events of queueQ.
type recorder struct{ events []string }

func (p *recorder) Start(h *plugin.Host) {
	add := func(what string, d *dest.Destination) {
		if d.Name == queueQ {
			p.events = append(p.events, what)
		}
	}
	e := &h.Dests.Events
	e.Created.Add(func(d *dest.Destination) { add("created", d) })
	e.Enqueued.Add(func(x dest.Enqueued) { add("enqueued", x.Dest) })
	e.Dispatched.Add(func(x dest.Dispatched) { add("dispatched", x.Dest) })
	e.Consumed.Add(func(x dest.Target) { add("consumed", x.Dest) })
	e.Removed.Add(func(d *dest.Destination) { add("removed", d) })
}

func TestListenersFollowAMessageThroughItsQueue(t *testing.T) {
	p := &recorder{}
	c := startBroker(t, nil, withPlugins(p)).connect("c", "c", "", nil)
	c.produce("c", queueQ, 1)
	c.ackFirst(c.consume("c", queueQ), queueQ)
	c.remove(queueQ)
	want := []string{"created", "enqueued", "dispatched", "consumed", "removed"}
	if !slices.Equal(p.events, want) {
		t.Errorf("events: %v, want %v", p.events, want)
	}
}
