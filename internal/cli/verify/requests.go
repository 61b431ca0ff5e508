package verify

import (
	"context"
	"sync"
	"time"

	"hopwire/client"
	"hopwire/internal/cli/verify/ledger"
)

const (
	requesters = 2
	// holdTime is how long a broker keeps a reply for a peer that is away. An outage that begins
	// later cannot be why a reply is missing.
	holdTime = time.Minute
	// leaveTime is how long a requester pauses for its last replies before it is redeployed.
	leaveTime = time.Second
)

// buildRequests has requesters with a temporary queue each, and two responders.
func buildRequests(a *application) {
	l := a.newLedger()
	s := a.addQueue("", l)
	a.replies = &replies{brokers: a.run.brokers, open: map[int]*request{}}
	a.addRoles(2, role{name: "responder", mode: client.ClientAck,
		open: func(ctx context.Context, in *instance) (work, error) {
			return a.openResponder(ctx, in, s)
		}})
	for range requesters {
		turn := a.run.pace(requesters)
		open := func(ctx context.Context, in *instance) (work, error) {
			r := &requester{instance: in, ledger: l, replies: a.replies, turn: turn}
			err := r.open(ctx, s.sendTo)
			return func(life context.Context) error { return r.work(ctx, life) }, err
		}
		a.addRoles(1, role{name: "requester", open: open})
	}
}

func (a *application) openResponder(ctx context.Context, in *instance, s *source) (work, error) {
	producer, err := in.session.Producer(ctx, nil)
	if err != nil {
		return nil, err
	}
	return in.consume(ctx, s, func(m *client.Message) error {
		number := numberOf(m)
		if number == unknownNumber || m.ReplyTo == nil {
			return nil
		}
		// A persistent reply that finds no requester could end in the user's dead letter queue.
		_, err := in.send(ctx, producer, a.numbered(number), client.To(m.ReplyTo), client.NonPersistent())
		if err != nil && !isRefusal(err) {
			return err
		}
		a.replies.answer(number, in.delivery(m), err != nil)
		return nil
	})
}

// requester is an instance that sends requests, without waiting for each reply.
type requester struct {
	*instance
	ledger   *ledger.Ledger
	replies  *replies
	turn     func(context.Context) bool
	producer *client.Producer
	replyTo  *client.Destination
}

func (r *requester) open(ctx context.Context, to *client.Destination) (err error) {
	if r.replyTo, err = r.conn.TempQueue(ctx); err != nil {
		return err
	}
	// The responders have the same login, so this shows whether they have the right to reply.
	if _, err = r.session.Producer(ctx, r.replyTo); err != nil {
		return err
	}
	if r.producer, err = r.session.Producer(ctx, to); err != nil {
		return err
	}
	_, err = r.session.Consume(ctx, r.replyTo, func(_ context.Context, m *client.Message) error {
		r.replies.arrive(numberOf(m))
		return nil
	})
	return err
}

// work outstays life while it awaits a reply, so that no reply is missing because it has left.
func (r *requester) work(ctx, life context.Context) error {
	for r.turn(life) {
		if err := r.ask(ctx); err != nil {
			return err
		}
	}
	leaving, cancel := context.WithTimeout(ctx, leaveTime)
	defer cancel()
	for r.replies.awaited(r) && ctx.Err() == nil {
		if sleep(leaving, pollInterval) || !r.turn(ctx) || !r.replies.awaited(r) {
			continue
		}
		if err := r.ask(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *requester) ask(ctx context.Context) error {
	number := r.ledger.Send(ledger.Unordered)
	m := newMessage(body(number), 0)
	m.ReplyTo = r.replyTo
	r.replies.expect(number,
		&request{by: r, link: r.link.Load(), broker: r.broker(), sent: time.Now()})
	confirmation, err := r.send(ctx, r.producer, m)
	if err != nil {
		r.replies.abandon(r)
		return err
	}
	r.ledger.Confirm(number, confirmation)
	return nil
}

// request is one whose reply has not arrived.
type request struct {
	by     *requester
	link   *link // on which it was sent
	broker string
	sent   time.Time

	answered time.Time       // when a broker accepted or refused the reply; zero before that
	delivery ledger.Delivery // to the responder
	refused  bool
}

// replies records the requests that have no reply yet.
type replies struct {
	brokers *brokers

	mu      sync.Mutex
	open    map[int]*request // by number
	longest time.Duration
}

func (rs *replies) expect(number int, r *request) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	rs.open[number] = r
}

// abandon forgets the requests that a requester still awaits, because it ends with an error.
func (rs *replies) abandon(by *requester) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for number, r := range rs.open {
		if r.by == by && rs.isAwaited(r) {
			delete(rs.open, number)
		}
	}
}

func (rs *replies) answer(number int, d ledger.Delivery, refused bool) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.open[number]; r != nil {
		r.answered = time.Now()
		r.delivery = d
		r.refused = refused
	}
}

// arrive ignores a second reply, which a redelivered request causes.
func (rs *replies) arrive(number int) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	if r := rs.open[number]; r != nil {
		rs.longest = max(rs.longest, time.Since(r.sent))
		delete(rs.open, number)
	}
}

// awaited reports whether a reply must still come for a requester, or with nil for any.
func (rs *replies) awaited(by *requester) bool {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.open {
		if (by == nil || r.by == by) && rs.isAwaited(r) {
			return true
		}
	}
	return false
}

func (rs *replies) isAwaited(r *request) bool {
	return r.answered.IsZero() || rs.causeOf(r) == replyLost
}

// causeOf says why an answered request has no reply.
func (rs *replies) causeOf(r *request) *Cause {
	switch {
	case r.refused && r.link.outlived(r.answered):
		// The temporary queue existed from before the request until after the refusal.
		return replyRefused
	case r.refused, rs.brokers.hadOutage(r.sent, r.answered.Add(holdTime)):
		return replyInOutage
	}
	return replyLost
}

// refused counts the replies that were refused although their requester was there.
func (rs *replies) refused() (n int) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for _, r := range rs.open {
		if r.refused && rs.causeOf(r) == replyRefused {
			n++
		}
	}
	return n
}

func (rs *replies) longestWait() time.Duration {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	return rs.longest
}

// eachMissing calls f for each missing reply. A request that has reached no responder is an anomaly
// of the ledger instead.
func (rs *replies) eachMissing(f func(ledger.Anomaly, *Cause)) {
	rs.mu.Lock()
	defer rs.mu.Unlock()
	for number, r := range rs.open {
		if !r.answered.IsZero() {
			f(ledger.Anomaly{Kind: ledger.MissingReply, Number: number, Time: r.sent, ID: r.delivery.ID,
				SentTo: r.broker, ReceivedFrom: r.delivery.Broker}, rs.causeOf(r))
		}
	}
}
