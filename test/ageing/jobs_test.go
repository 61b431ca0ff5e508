package ageing

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"hopwire/client"
	"hopwire/test/kit/must"
)

// batch is the number of messages in a visit that is there for their number.
const batch = 1000

// stormJobs run through a fault. Their messages are persistent, and their clients fail over.
var stormJobs = []job{
	{"orders", 1, 40, func(v *visit) { v.load.orders.pass(v, batch, smallBytes, nil) }},
	{"journal", 1, 20, func(v *visit) { v.load.journal.pass(v, batch, smallBytes, nil) }},
	{"groups", 1, 10, func(v *visit) { v.load.groups.pass(v, batch/2, smallBytes, newGroups(v)) }},
	{"queue", 1, 30, func(v *visit) { v.newStream(v.queue()).pass(v, batch, smallBytes, nil) }},
	{"grouped", 1, 10, func(v *visit) {
		v.newStream(v.queue()).pass(v, 100, smallBytes, newGroups(v))
	}},
	{"large", 1, 4, func(v *visit) { v.newStream(v.queue()).pass(v, 2, largeBytes, nil) }},
	{"transactions", 2, 20, transact},
	{"moving", 2, 15, moveAndUnsubscribe},
}

// calmJobs run between faults, so their non-persistent messages must arrive too.
var calmJobs = []job{
	{"quotes", 1, 40, func(v *visit) { v.load.quotes.passTransient(v, 5*batch) }},
	{"transient", 1, 20, func(v *visit) { v.newStream(v.queue()).passTransient(v, 5*batch) }},
	{"topic", 1, 20, func(v *visit) { v.newStream(v.topic()).passTransient(v, 5*batch) }},
	{"durable", 2, 10, collectBacklog},
	{"expiry", 1, 5, expire},
	{"request", 4, 50, func(v *visit) { request(v, v.connect(0)) }},
	{"pooled-request", 4, 100, func(v *visit) { request(v, v.load.sender) }},
	{"pooled-subscription", 4, 50, subscribeBriefly},
	{"vanish", 2, 50, vanish},
	{"mqtt-clean", 2, 50, cleanDevice},
	{"mqtt-session", 2, 25, deviceWithSession},
	{"stomp", 2, 50, stompClient},
}

// earlyJobs run only early in each half. A mesh keeps an inactive destination for a minute, and a
// rest would have to wait for that.
var earlyJobs = []job{{"names", 2, 50, useNewNames}}

func (v *visit) queue() *client.Destination { return client.Queue("app." + v.lane) }
func (v *visit) topic() *client.Destination { return client.Topic("app." + v.lane) }

// newStream opens a stream between two new clients.
func (v *visit) newStream(d *client.Destination) *stream {
	return v.stream(v.connect(0), v.connect(1), d)
}

// newGroups puts a batch into new message groups. Every other group is never closed.
func newGroups(v *visit) func(int, *client.Message) {
	const length = 5
	prefix := v.name("group-")
	return func(i int, m *client.Message) {
		group := i / length
		m.GroupID = fmt.Sprint(prefix, "-", group)
		if group%2 == 0 && i%length == length-1 {
			m.GroupSequence = -1
		}
	}
}

// transact sends in transactions on a resident's connection, and receives in transactions on a new
// one. It rolls back once on each side.
func transact(v *visit) {
	const n, perCommit = 50, 10
	l := v.load.newLedger()
	l.expect(n)
	out := v.session(v.load.sender, client.Transacted)
	p := must.Get(out.Producer(v.ctx, v.queue()))(v)
	must.OK(v, p.Send(v.ctx, client.NewEmpty()))
	must.OK(v, out.Rollback(v.ctx))
	for sent := 0; sent < n; {
		for i := range perCommit {
			must.OK(v, p.Send(v.ctx, client.NewBytes(l.body(sent+i, smallBytes))))
		}
		if commit(v, out) == nil {
			sent += perCommit
		}
	}

	in := v.session(v.connect(1), client.Transacted)
	c := must.Get(in.Consumer(v.ctx, v.queue()))(v)
	must.Get(c.Receive(v.ctx))(v)
	must.OK(v, in.Rollback(v.ctx))
	for l.missing > 0 {
		var received []*client.Message
		for range min(perCommit, l.missing) {
			received = append(received, must.Get(c.Receive(v.ctx))(v))
		}
		if errors.Is(commit(v, in), client.ErrRolledBack) {
			continue
		}
		for _, m := range received {
			must.OK(v, l.handle(v.ctx, m))
		}
	}
}

// commit returns only the errors that a fault explains.
func commit(v *visit, s *client.Session) error {
	err := s.Commit(v.ctx)
	if !errors.Is(err, client.ErrInDoubt) && !errors.Is(err, client.ErrRolledBack) {
		must.OK(v, err)
	}
	return err
}

// leaveBacklog creates a durable subscription, and sends it messages while it is offline. It
// returns the subscriber's next connection, which prefers another broker.
func leaveBacklog(v *visit, name string) (*client.Conn, *ledger) {
	id := v.name("subscriber-")
	first := v.connectAs(id, 0)
	s := v.stream(v.connect(1), first, v.topic(), client.WithDurable(name))
	_ = first.Close(v.ctx) // a fault may get in its way
	s.send(v, 50, smallBytes, nil)
	return v.connectAs(id, 2), s.ledger
}

// collectBacklog receives the backlog of a new durable subscription, and removes it.
func collectBacklog(v *visit) {
	name := v.name("subscription-")
	conn, l := leaveBacklog(v, name)
	session := v.session(conn, client.AutoAck)
	must.Get(session.Consume(v.ctx, v.topic(), l.handle, client.WithDurable(name)))(v)
	l.await(v)
	must.OK(v, session.Close(v.ctx))
	must.OK(v, conn.Unsubscribe(v.ctx, name))
}

// moveAndUnsubscribe removes a new durable subscription with its backlog. It cannot await those
// messages, because a broker that is cut off does not know a new subscription.
func moveAndUnsubscribe(v *visit) {
	name := v.name("subscription-")
	conn, _ := leaveBacklog(v, name)
	session := v.session(conn, client.AutoAck)
	for {
		must.OK(v, must.Get(session.Consumer(v.ctx, v.topic(), client.WithDurable(name)))(v).Close())
		// After a failover the client repeats the request, which may then find nothing to remove.
		var refusal *client.BrokerError
		if err := conn.Unsubscribe(v.ctx, name); !errors.As(err, &refusal) {
			must.OK(v, err)
			return
		}
	}
}

// expire lets messages expire in a queue, and collects them from the dead letter queue.
func expire(v *visit) {
	s := v.newStream(client.Queue("ActiveMQ.DLQ"))
	session := v.session(v.connect(0), client.AutoAck)
	s.producer = must.Get(session.Producer(v.ctx, client.Queue("app.expiring")))(v)
	s.send(v, 200, smallBytes, nil, client.TTL(50*time.Millisecond))
	s.await(v)
}

// useNewNames uses a queue and a topic once. The brokers delete them when they are inactive.
func useNewNames(v *visit) {
	name := v.name(briefPrefix)
	for _, d := range []*client.Destination{client.Queue(name), client.Topic(name)} {
		v.stream(v.load.sender, v.load.receiver, d).pass(v, 5, smallBytes, nil)
	}
}

var service = client.Queue("app.service")

// serve answers each request with its body.
func (v *visit) serve(conn *client.Conn) {
	session := v.session(conn, client.AutoAck)
	p := must.Get(session.Producer(v.ctx, nil))(v)
	must.Get(session.Consume(v.ctx, service, func(ctx context.Context, m *client.Message) error {
		content, _ := m.Body() // without it, the requester misses its reply
		body, _ := content.([]byte)
		return p.Reply(ctx, m, client.NewBytes(body), client.NonPersistent())
	}))(v)
}

// request gets one reply on a new temporary queue.
func request(v *visit, conn *client.Conn) {
	l := v.load.newLedger()
	l.expect(1)
	r := must.Get(conn.Requester(v.ctx))(v)
	question := client.NewBytes(l.body(0, smallBytes))
	reply := must.Get(r.Do(v.ctx, service, question, client.NonPersistent()))(v)
	must.OK(v, l.handle(v.ctx, reply))
	l.await(v)
	must.OK(v, r.Close(v.ctx))
}

// subscribeBriefly gives the residents a new producer, and a subscription with a new selector.
func subscribeBriefly(v *visit) {
	kind := v.name("kind-")
	s := v.stream(v.load.sender, v.load.receiver, v.topic(),
		client.WithSelector(fmt.Sprintf("JMSType = '%s'", kind)))
	s.pass(v, 2, smallBytes, func(_ int, m *client.Message) { m.Type = kind })
}

// vanish dies with a subscription, an open transaction, and a message in a temporary queue.
func vanish(v *visit) {
	v.load.clients.Add(1)
	var socket net.Conn
	keep := func(ctx context.Context, address string) (_ net.Conn, err error) {
		socket, err = new(net.Dialer).DialContext(ctx, "tcp", address)
		return socket, err
	}
	url := v.load.site.serving(v.number).URL()
	conn := must.Get(dial(v.ctx, url, v.name("client-"), client.WithDialer(keep)))(v)
	v.Cleanup(func() { _ = conn.Close(v.ctx) }) // it has failed
	temp := must.Get(conn.TempQueue(v.ctx))(v)
	plain := v.session(conn, client.AutoAck)
	must.Get(plain.Consumer(v.ctx, v.topic()))(v)
	open := must.Get(v.session(conn, client.Transacted).Producer(v.ctx, v.queue()))(v)
	must.OK(v, open.Send(v.ctx, client.NewEmpty()))
	must.OK(v, must.Get(plain.Producer(v.ctx, temp))(v).Send(v.ctx, client.NewEmpty()))
	must.OK(v, socket.Close())
}
