package bench

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"hopwire/client"
	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// mixStep is something that applications do. share is how many of 100 steps of the mix are this.
type mixStep struct {
	name  string
	share int
	do    func(*mixUser, context.Context) error
}

var mixSteps = []mixStep{
	{"queue send", 55, (*mixUser).sendToQueue},
	{"virtual topic send", 15, (*mixUser).sendToVirtualTopic},
	{"publication", 10, (*mixUser).publish},
	{"grouped send", 5, (*mixUser).sendToGroup},
	{"send with an id", 5, (*mixUser).sendWithID},
	{"consumer opens and closes", 6, (*mixUser).openConsumer},
	{"request", 2, (*mixUser).request},
	{"login", 1, (*mixUser).logIn},
	{mqttStep, 1, (*mixUser).connectDevice},
}

const (
	mqttStep       = "MQTT connect"
	usersPerBroker = 4
	groupsPerUser  = 5
)

// mixApp is the application of the mix. On each broker, it has a consumer of each queue, the only
// subscriber of one topic, and some users.
type mixApp struct {
	users      []*mixUser
	unreceived atomic.Int64
	visitors   atomic.Int64
}

// mixUser takes one step after the other on one broker, and waits for each.
type mixUser struct {
	app      *mixApp
	number   int
	broker   *broker.Broker
	topic    *client.Destination
	conn     *client.Conn
	session  *client.Session
	producer *client.Producer
	steps    int
	grouped  int
}

// startMix connects the application, and waits until the brokers know each other's consumers.
func (l *lab) startMix(m *mesh) *mixApp {
	a, ctx, n := &mixApp{}, l.t.Context(), len(m.brokers)
	topic := func(i int) *client.Destination { return client.Topic(fmt.Sprint("news.", i%n)) }
	for i, b := range m.brokers {
		worker := l.newMixUser(a, b)
		must.Get(worker.session.Consume(ctx, client.Queue("requests"), worker.reply))(l.t)
		for _, d := range []*client.Destination{topic(i), client.Queue("Consumer.A.VirtualTopic.T"),
			client.Queue("grouped"), client.Queue("identified"), client.Queue("work")} {
			must.Get(worker.session.Consume(ctx, d, a.count))(l.t)
		}
		for range usersPerBroker {
			u := l.newMixUser(a, b)
			u.topic = topic(i)
			if m.linked { // a subscriber is seldom on its publisher's broker
				u.topic = topic(i + 1)
			}
			a.users = append(a.users, u)
		}
	}
	for _, b := range m.brokers {
		b.WaitQueue("work", wait.Timeout, "a bridge to each peer",
			func(s broker.Stats) bool { return !m.linked || s.Consumers >= n })
	}
	return a
}

func (l *lab) newMixUser(a *mixApp, b *broker.Broker) *mixUser {
	ctx := l.t.Context()
	u := &mixUser{app: a, number: len(a.users), broker: b, steps: 7 * len(a.users)}
	u.conn = must.Get(client.Dial(ctx, b.URL()))(l.t)
	u.session = must.Get(u.conn.Session(ctx, client.AutoAck))(l.t)
	u.producer = must.Get(u.session.Producer(ctx, nil))(l.t)
	return u
}

func (a *mixApp) count(context.Context, *client.Message) error {
	a.unreceived.Add(-1)
	return nil
}

// playMix lets all users take some kinds of step, and returns the brokers' CPU time for one step.
// That includes the work that the steps leave behind.
func (l *lab) playMix(m *mesh, kinds ...mixStep) figures {
	const stride = 37 // shuffles the steps, since it divides no sum of shares
	var all []mixStep
	for _, s := range kinds {
		if s.name == mqttStep && m.brokers[0].Kind().Real() { // Debian's package lacks the MQTT codec
			continue
		}
		all = append(all, slices.Repeat([]mixStep{s}, s.share)...)
	}
	l.settle(l.pids...)
	ctx, before, began := l.step(), load.CPU(m.pids...), time.Now()
	var users sync.WaitGroup
	var steps atomic.Int64
	errs := make([]error, len(m.app.users))
	for i, u := range m.app.users {
		users.Go(func() {
			for more := true; more; more = errs[i] == nil && time.Since(began) < l.measure {
				u.steps++
				errs[i] = all[u.steps*stride%len(all)].do(u, ctx)
				steps.Add(1)
			}
		})
	}
	users.Wait()
	must.OK(l.t, errors.Join(errs...))
	wait.For(l.t, wait.Timeout, "all messages of the mix", func() (string, bool) {
		missing := m.app.unreceived.Load()
		return fmt.Sprint(missing, " missing"), missing == 0
	})
	took := time.Since(began)
	load.Settle(5*l.measure, m.pids...)
	n := float64(steps.Load())
	return figures{cpu: micros(load.CPU(m.pids...)-before) / n, rate: n / millis(took)}
}

func mixMessage() *client.Message {
	body := make([]byte, 1024)
	_, _ = rand.Read(body) // it never fails
	return client.NewBytes(body)
}

func (u *mixUser) send(ctx context.Context, to *client.Destination, m *client.Message) error {
	u.app.unreceived.Add(1)
	return u.producer.Send(ctx, m, client.To(to))
}

func (u *mixUser) sendToQueue(ctx context.Context) error {
	return u.send(ctx, client.Queue("work"), mixMessage())
}

func (u *mixUser) sendToVirtualTopic(ctx context.Context) error {
	return u.send(ctx, client.Topic("VirtualTopic.T"), mixMessage())
}

func (u *mixUser) publish(ctx context.Context) error { return u.send(ctx, u.topic, mixMessage()) }

func (u *mixUser) sendToGroup(ctx context.Context) error {
	m := mixMessage()
	u.grouped++
	m.GroupID = fmt.Sprint(u.number, "-", u.grouped%groupsPerUser)
	return u.send(ctx, client.Queue("grouped"), m)
}

func (u *mixUser) sendWithID(ctx context.Context) error {
	m := mixMessage()
	if err := m.SetProperty("_AMQ_DUPL_ID", rand.Text()); err != nil {
		return err
	}
	return u.send(ctx, client.Queue("identified"), m)
}

// openConsumer uses a queue without other consumers, so each step adds and removes a route.
func (u *mixUser) openConsumer(ctx context.Context) error {
	c, err := u.session.Consumer(ctx, client.Queue(fmt.Sprint("polled.", u.number)))
	if err != nil {
		return err
	}
	return c.Close()
}

// request has a new temporary queue for its reply.
func (u *mixUser) request(ctx context.Context) (err error) {
	m := mixMessage()
	if m.ReplyTo, err = u.conn.TempQueue(ctx); err != nil {
		return err
	}
	replies, err := u.session.Consumer(ctx, m.ReplyTo)
	if err != nil {
		return err
	}
	if err := u.producer.Send(ctx, m, client.To(client.Queue("requests"))); err != nil {
		return err
	}
	_, err = replies.Receive(ctx)
	return errors.Join(err, replies.Close(), u.conn.DeleteTemp(ctx, m.ReplyTo))
}

func (u *mixUser) reply(ctx context.Context, request *client.Message) error {
	return u.producer.Reply(ctx, request, mixMessage(), client.NonPersistent())
}

func (u *mixUser) logIn(ctx context.Context) error {
	id := fmt.Sprint("visitor-", u.app.visitors.Add(1))
	c, err := client.Dial(ctx, u.broker.URL(), client.WithClientID(id))
	if err != nil {
		return err
	}
	return c.Close(ctx)
}

func (u *mixUser) connectDevice(ctx context.Context) error {
	return load.Visit(ctx, fmt.Sprint("127.0.0.1:", u.broker.PortOf("mqtt")),
		int(u.app.visitors.Add(1)))
}
