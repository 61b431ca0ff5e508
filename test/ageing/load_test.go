package ageing

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"

	"hopwire/client"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// load is the applications of a run.
type load struct {
	t       *testing.T
	site    *site
	ctx     context.Context
	abort   context.CancelFunc
	sockets sockets
	numbers atomic.Uint64 // the last one that was given to anything
	shrink  int           // see size

	// The residents stay connected for the whole run, so that what a connection, a producer or a
	// consumer collects is not freed.
	sender, receiver                *client.Conn
	orders, groups, journal, quotes *stream

	messages atomic.Int64 // that have arrived, each counted once
	repeated atomic.Int64
	clients  atomic.Int64
}

// job is a kind of visit.
type job struct {
	name   string
	lanes  int // visits at the same time
	visits int // in each lane, in a round of the full size
	work   func(*visit)
}

func newLoad(t *testing.T, s *site, shrink int) *load {
	l := &load{t: t, site: s, shrink: shrink, sockets: sockets{open: map[*socket]bool{}}}
	l.ctx, l.abort = context.WithCancel(t.Context())
	l.sender = l.resident("sender", 0)
	l.receiver = l.resident("receiver", 1)
	l.run([]job{{"residents", 1, 1, func(v *visit) {
		l.orders = v.stream(l.sender, l.receiver, client.Queue("app.orders"))
		l.groups = v.stream(l.sender, l.receiver, client.Queue("app.groups"))
		l.journal = v.stream(l.sender, l.receiver, client.Topic("app.journal"),
			client.WithDurable("journal"))
		l.quotes = v.stream(l.sender, l.receiver, client.Queue("app.quotes"))
		v.serve(l.receiver)
		v.cleanups = nil // they end with their connections
	}}}, nil)
	return l
}

func (l *load) resident(id string, place uint64) *client.Conn {
	conn := must.Get(dial(l.ctx, l.site.url(place), id))(l.t)
	l.t.Cleanup(func() { _ = conn.Close(l.ctx) }) // ctx has ended, so this cuts the connection
	return conn
}

// run does one round of the jobs, side by side. fault, unless it is nil, runs when they are busy.
func (l *load) run(jobs []job, fault func()) {
	l.t.Helper()
	var lanes sync.WaitGroup
	defer lanes.Wait()
	defer func() {
		if l.t.Failed() {
			l.abort()
		}
	}()
	before := l.messages.Load()
	for _, j := range jobs {
		for lane := range j.lanes {
			lanes.Go(func() {
				for range (j.visits + l.shrink - 1) / l.shrink {
					v := &visit{TB: l.t, load: l, number: l.numbers.Add(1), lane: fmt.Sprint(j.name, "-", lane)}
					v.do(j.work)
				}
			})
		}
	}
	if fault != nil {
		wait.For(l.t, wait.Timeout, "the first messages", func() (string, bool) {
			return "", l.messages.Load()-before >= batch || l.ctx.Err() != nil
		})
		fault()
	}
	lanes.Wait()
	if l.t.Failed() {
		l.t.FailNow()
	}
}

// stream is a producer and a consumer of one destination.
type stream struct {
	*ledger
	producer *client.Producer
	consumer *client.Consumer
}

func (v *visit) stream(from, to *client.Conn, d *client.Destination,
	opts ...client.ConsumerOption) *stream {
	s := &stream{ledger: v.load.newLedger()}
	s.consumer = must.Get(v.session(to, client.DupsOKAck).Consume(v.ctx, d, s.handle, opts...))(v)
	s.producer = must.Get(v.session(from, client.AutoAck).Producer(v.ctx, d))(v)
	return s
}

// send sends n persistent messages as a batch, and waits for their confirmations. shape may change
// each message, or be nil.
func (s *stream) send(v *visit, n, size int, shape func(i int, m *client.Message),
	opts ...client.SendOption) {
	s.expect(n)
	var refusal atomic.Pointer[error]
	confirmed := func(err error) {
		if err != nil {
			refusal.Store(&err)
		}
	}
	for i := range n {
		m := client.NewBytes(s.body(i, size))
		if shape != nil {
			shape(i, m)
		}
		if err := s.producer.SendAsync(v.ctx, m, confirmed, opts...); err != nil {
			v.Fatal(err)
		}
	}
	must.OK(v, s.producer.Flush(v.ctx))
	if err := refusal.Load(); err != nil {
		v.Fatal(*err)
	}
}

// pass is send, and then waits for the messages.
func (s *stream) pass(v *visit, n, size int, shape func(i int, m *client.Message)) {
	s.send(v, n, size, shape)
	s.await(v)
}

// passTransient passes n non-persistent messages.
func (s *stream) passTransient(v *visit, n int) {
	s.expect(n)
	for i := range n {
		m := client.NewBytes(s.body(i, smallBytes))
		if err := s.producer.Send(v.ctx, m, client.NonPersistent()); err != nil {
			v.Fatal(err)
		}
	}
	s.await(v)
}
