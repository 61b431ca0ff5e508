package verify

import (
	"context"
	"time"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/cli/verify/ledger"
)

const (
	requesters = 2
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
	toItself *client.Producer // sends to replyTo
}

func (r *requester) open(ctx context.Context, to *client.Destination) (err error) {
	if r.replyTo, err = r.conn.TempQueue(ctx); err != nil {
		return err
	}
	// The responders have the same login, so this shows whether they have the permission to reply.
	if r.toItself, err = r.session.Producer(ctx, r.replyTo); err != nil {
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
		if rungroup.Sleep(leaving, pollInterval) == nil || !r.turn(ctx) || !r.replies.awaited(r) {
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
