package pairings

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"hopwire/client"
	"hopwire/test/kit/must"
)

// application is a consumer of a script, over all its connections.
type application struct {
	group string // its queue, or its own name if it has no competitors
	slow  bool   // it takes time for each message
	hasty bool   // it stops waiting for replies after a timeout
	leave func()

	mu  sync.Mutex
	got []*client.Message
}

func (a *application) messages() []*client.Message {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Clone(a.got)
}

func (p *play) note(a *application, m *client.Message) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.got = append(a.got, m)
	p.moves.Add(1)
}

// connection is one client connection. Errors after connecting are ignored and show only in the
// counts, because scripts stop brokers while applications are connected.
type connection struct {
	conn     *client.Conn
	session  *client.Session
	producer *client.Producer
	work     func(func(context.Context)) // runs a function concurrently until leave
	leave    func()
}

func (p *play) connect(c command, mode client.AckMode) *connection {
	ctx, cancel := context.WithCancel(context.Background())
	options := []client.Option{client.WithLogin(c.Options["user"], c.Options["password"]),
		client.WithErrorHandler(func(error) {})}
	if c.Options["durable"] != "" {
		options = append(options, client.WithClientID(c.as()))
	}
	var working sync.WaitGroup
	conn, err := client.Dial(ctx, "tcp://"+p.nodes[c.Words[0]].addr(), options...)
	v := &connection{conn: conn, work: func(f func(context.Context)) { working.Go(func() { f(ctx) }) }}
	v.leave = func() {
		cancel()
		working.Wait()
		bounded, stop := context.WithTimeout(context.Background(), idleTimeout)
		defer stop()
		_ = conn.Close(bounded) // its broker may be gone
	}
	must.OK(p.t, err)
	p.t.Cleanup(v.leave)
	v.session, err = conn.Session(ctx, mode)
	must.OK(p.t, err)
	v.producer, err = v.session.Producer(ctx, nil)
	must.OK(p.t, err)
	return v
}

func (c command) has(word string) bool { return slices.Contains(c.Words, word) }
func (c command) as() string           { return c.Words[slices.Index(c.Words, "as")+1] }

func (c command) number(name string, otherwise int) int {
	if n, err := strconv.Atoi(c.Options[name]); err == nil {
		return n
	}
	return otherwise
}

func (c command) time(name string) time.Duration {
	d, _ := time.ParseDuration(c.Options[name]) // the simulation has validated it
	return d
}

func (c command) destination() *client.Destination {
	kind, name := kindOf(c.Words[1])
	if kind == "topic" {
		return client.Topic(name)
	}
	return client.Queue(name)
}

// pause sleeps for d, and returns false if the application leaves meanwhile.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// enter connects the application that a command names.
func (p *play) enter(c command) (*application, *connection) {
	a := p.applications[c.as()]
	if a == nil {
		a = &application{group: c.as(), leave: func() {}}
		p.applications[c.as()] = a
	}
	a.leave()
	v := p.connect(c, client.ClientAck)
	a.leave = v.leave
	return a, v
}

func (p *play) sub(c command) {
	a, v := p.enter(c)
	if !strings.HasPrefix(c.Words[1], "topic:") {
		a.group = "the consumers of " + c.Words[1]
	}
	a.slow = c.time("work") > 0
	p.consume(c, a, v, c.destination())
}

func (p *play) consume(c command, a *application, v *connection, from *client.Destination) {
	k, err := v.session.Consumer(p.t.Context(), from, client.WithDurable(c.Options["durable"]),
		client.WithPrefetchSize(int32(c.number("prefetch", 1000))),
		client.WithSelector(c.Options["selector"]))
	must.OK(p.t, err)
	v.work(func(ctx context.Context) {
		for left := c.number("max", -1); left != 0 && pause(ctx, c.time("work")); left-- {
			m, err := k.Receive(ctx)
			if err != nil {
				return
			}
			if c.has("reply") && m.ReplyTo != nil {
				_ = v.producer.Reply(ctx, m, client.NewEmpty()) // a failure shows in the requester's count
			}
			p.note(a, m)
			if c.Options["ack"] != "manual" && m.Ack() != nil {
				return
			}
		}
	})
}

func (p *play) close(c command) {
	for _, name := range c.Words {
		p.applications[name].leave()
	}
}

func (p *play) ack(c command) {
	for _, m := range p.applications[c.Words[0]].messages() {
		must.OK(p.t, m.Ack())
	}
}

func (p *play) unsubscribe(c command) {
	_, v := p.enter(c)
	must.OK(p.t, v.conn.Unsubscribe(p.t.Context(), c.Options["durable"]))
}

func (p *play) make(c command) {
	k, err := p.connect(c, client.AutoAck).session.Producer(p.t.Context(), c.destination())
	must.OK(p.t, err)
	must.OK(p.t, k.Close(p.t.Context()))
}

func (p *play) delete(c command) {
	must.OK(p.t, p.connect(c, client.AutoAck).conn.RemoveDestination(p.t.Context(), c.destination()))
}

// post sends one message for a command. All the command's options become properties.
func (p *play) post(ctx context.Context, c command, v *connection, replyTo *client.Destination) {
	m := client.NewBytes(make([]byte, c.number("body", 0)))
	m.Type, m.GroupID, m.ReplyTo = c.Options["type"], c.Options["group"], replyTo
	for name, value := range c.Options {
		_ = m.SetProperty(name, value) // a string is always valid
	}
	options := []client.SendOption{client.To(c.destination()), client.TTL(c.time("expires"))}
	if c.has("volatile") {
		options = append(options, client.NonPersistent())
	}
	if v.producer.Send(ctx, m, options...) == nil {
		p.moves.Add(1)
	}
}

func (p *play) send(c command) {
	mode, sent := client.AutoAck, make(chan bool, 1)
	if c.has("commit") || c.has("rollback") {
		mode = client.Transacted
	}
	v := p.connect(c, mode)
	v.work(func(ctx context.Context) {
		for left := c.number("n", 1); left > 0 && ctx.Err() == nil; left-- {
			p.post(ctx, c, v, nil)
			pause(ctx, c.time("every"))
		}
		sent <- c.has("commit") && v.session.Commit(ctx) == nil
	})
	if c.time("every") == 0 {
		p.until(func() bool { return len(sent) > 0 })
	}
}

func (p *play) request(c command) {
	a, v := p.enter(c)
	temp, err := v.conn.TempQueue(p.t.Context())
	must.OK(p.t, err)
	p.consume(c, a, v, temp)
	for range c.number("n", 1) {
		p.post(p.t.Context(), c, v, temp)
	}
}

func (p *play) converse(c command) {
	a, v := p.enter(c)
	a.hasty = c.time("wait") > 0
	fresh := v.conn.TempQueue
	if c.has("topic") {
		fresh = v.conn.TempTopic
	}
	v.work(func(ctx context.Context) {
		for range c.number("n", 1) {
			temp, err := fresh(ctx)
			if err != nil {
				return
			}
			k, err := v.session.Consumer(ctx, temp)
			if err != nil {
				return
			}
			p.post(ctx, c, v, temp)
			bounded, stop := context.WithTimeout(ctx, cmp.Or(c.time("wait"), idleTimeout/2))
			if m, err := k.Receive(bounded); err == nil && m.Ack() == nil {
				p.note(a, m)
			}
			stop()
			if k.Close() != nil || v.conn.DeleteTemp(ctx, temp) != nil {
				return
			}
		}
	})
}
