// Package drain empties the queues of a running broker into a Hopwire broker.
//
// It is a bridge outside of both: a consumer at the old broker and a peer at the new one. A message
// is acknowledged when the new broker has it durably, and that keeps receipts as of any peer, so a
// drain may be broken off anywhere and begun again. Unlike a bridge of ActiveMQ's own it adds no
// hop to a message's path, and it takes messages whose path would keep them from crossing.
package drain

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hopwire/internal/link"
	"hopwire/internal/loop"
	"hopwire/internal/message"
	"hopwire/internal/network"
	"hopwire/internal/rungroup"
	"hopwire/internal/session"
)

const (
	// window is how many messages are on their way at most.
	window = 200
	// quiet is how long nothing has to come before it is looked whether the queue is empty.
	quiet = 100 * time.Millisecond
	// farewell bounds the good-bye to both brokers.
	farewell = 2 * time.Second
)

// Login is where a broker is, and who logs in there.
type Login struct{ URL, User, Password string }

// Drain is the connections to both brokers. It is for one goroutine.
type Drain struct {
	loop     *loop.Loop
	group    *rungroup.Group
	dialer   *link.Dialer
	old      Login
	from, to *conn
}

func start(from Login) *Drain {
	d := &Drain{loop: loop.New(), group: rungroup.New(context.Background()), old: from}
	d.dialer = link.NewDialer(link.Options{Hub: session.NewHub(d.loop), Group: d.group})
	d.group.Go("loop", func(ctx context.Context) error {
		d.loop.Run(ctx)
		return nil
	})
	return d
}

// Open connects to the old broker and to the new one.
func Open(ctx context.Context, from, to Login) (*Drain, error) {
	d := start(from)
	if err := d.open(ctx, to); err != nil {
		d.Close()
		return nil, err
	}
	return d, nil
}

func (d *Drain) open(ctx context.Context, to Login) (err error) {
	if d.from, err = d.dial(ctx, d.old); err != nil {
		return err
	}
	if d.to, err = d.dial(ctx, to); err != nil {
		return err
	}
	switch {
	case d.from.info.ID == d.to.info.ID:
		return fmt.Errorf("both URLs lead to broker %s; --to must be the new broker", d.to.info.Name)
	case d.to.hello.HopwireLevel == 0:
		return fmt.Errorf("broker %s is not Hopwire; --to must be the new broker", d.to.info.Name)
	}
	if err := d.from.logIn(ctx); err != nil {
		return err
	}
	d.to.send(asPeer(d.from.info.Name, ""))
	if err := d.to.logIn(ctx); err != nil {
		return err
	}
	_, err = d.to.ask(ctx, &message.ProducerInfo{ID: d.to.producer()})
	return err
}

// asPeer introduces the drain as a bridge with more properties. Receipts are kept under its id.
func asPeer(of, properties string) *message.BrokerInfo {
	return &message.BrokerInfo{ID: message.BrokerID(network.DrainPrefix + of), Name: "drain-of-" + of,
		NetworkConnection: true, NetworkProperties: "name=drain\n" + properties}
}

// Names gives those of the old broker and of the new one.
func (d *Drain) Names() (from, to string) { return d.from.info.Name, d.to.info.Name }

// Close takes leave of both brokers. What was not acknowledged stays at the old one.
func (d *Drain) Close() {
	for _, c := range []*conn{d.from, d.to} {
		if c != nil {
			c.leave()
		}
	}
	d.group.Stop()
	_ = d.group.Wait() // none of them fails
}

func (d *Drain) ofActiveMQ() bool { return d.from.hello.HopwireLevel == 0 }

// guard has the new broker keep what drains bring to a queue from its bridges, until work succeeds,
// now or in a later run.
func (d *Drain) guard(ctx context.Context, queue message.Destination, work func() error) error {
	id := message.ProducerID{Connection: d.to.id, Session: 1, Value: int64(d.to.last)}
	if _, err := d.to.ask(ctx, &message.ProducerInfo{ID: id, Destination: queue}); err != nil {
		return err
	}
	if err := work(); err != nil {
		return err
	}
	_, err := d.to.ask(ctx, &message.RemoveInfo{Object: id})
	return err
}

// Release lets the bridges of a broker take what drains that will never finish brought to queues.
func Release(ctx context.Context, at Login, queues []message.Destination) (err error) {
	d := start(Login{})
	defer d.Close()
	if d.to, err = d.dial(ctx, at); err != nil {
		return err
	}
	if d.to.hello.HopwireLevel == 0 {
		return fmt.Errorf("broker %s is not Hopwire; --release needs the new broker", d.to.info.Name)
	}
	d.to.send(asPeer("", ""))
	if err := d.to.logIn(ctx); err != nil {
		return err
	}
	for _, q := range queues {
		if err := d.guard(ctx, q, func() error { return nil }); err != nil {
			return fmt.Errorf("%s: %w", q, err)
		}
	}
	return nil
}

// ErrHeld is the end of a Move that leaves messages which the old broker does not hand out.
var ErrHeld = errors.New("the rest is held by a consumer or a transaction, or the queue is paused")

// Move makes a queue at the new broker and moves its messages, until it is empty or has handed out
// none for the time of patience. moved is told of each batch.
func (d *Drain) Move(ctx context.Context, queue message.Destination, patience time.Duration,
	moved func(n int)) error {
	if _, err := d.to.ask(ctx, &message.DestinationInfo{Connection: d.to.id, Destination: queue,
		Op: message.AddDestination}); err != nil {
		return err
	}
	if !d.ofActiveMQ() { // it knows by the path what comes back
		return d.empty(ctx, queue, patience, moved)
	}
	return d.guard(ctx, queue, func() error { return d.empty(ctx, queue, patience, moved) })
}

func (d *Drain) empty(ctx context.Context, queue message.Destination, patience time.Duration,
	moved func(n int)) error {
	if some, err := d.Holds(ctx, queue); !some {
		return err
	}
	// With the new broker in its path it is no demand there, which would bring messages back. What
	// a bridge takes ActiveMQ forgets, and so does not drop as a duplicate if it returns one day.
	id, err := d.from.consume(ctx, &message.ConsumerInfo{Destination: queue, PrefetchSize: window,
		BrokerPath: []message.BrokerID{d.to.info.ID}, NetworkSubscription: d.ofActiveMQ()})
	if err != nil {
		return err
	}
	defer d.from.unconsume(id)
	for last := time.Now(); time.Since(last) < patience; {
		soon, cancel := context.WithTimeout(ctx, quiet)
		batch, _ := d.from.dispatches(soon, id) // what is more than silence shows at the next question
		cancel()
		if len(batch) == 0 {
			if some, err := d.Holds(ctx, queue); !some {
				return err
			}
			continue
		}
		n, err := d.forward(ctx, batch)
		if moved(n); err != nil {
			return err
		}
		last = time.Now()
	}
	return ErrHeld
}

// forward sends a batch to the new broker, and acknowledges what that took.
func (d *Drain) forward(ctx context.Context, batch []*message.MessageDispatch) (int, error) {
	var sent, acked []int32
	for _, x := range batch {
		m := x.Message.Clone()
		m.Producer, m.Destination, m.RedeliveryCounter = d.to.producer(), x.Destination,
			x.RedeliveryCounter
		m.BeginsIn(m.Transaction)
		m.Transaction = message.TransactionID{}
		if d.from.hello.HopwireLevel > 0 {
			// By the path alone it tells a message that comes back from one that is sent twice.
			m.BrokerPath = message.AppendPath(m.BrokerPath, d.from.info.ID)
		}
		sent = append(sent, d.to.request(m))
	}
	var failed error
	for i, x := range batch {
		if _, err := d.to.answer(ctx, sent[i]); err != nil {
			failed = err
			continue
		}
		acked = append(acked, d.from.request(&message.MessageAck{Consumer: x.Consumer,
			Destination: x.Destination, Type: message.IndividualAck, Count: 1,
			First: x.Message.ID, HasFirst: true, Last: x.Message.ID, HasLast: true}))
	}
	for i, id := range acked {
		if _, err := d.from.answer(ctx, id); err != nil {
			return i, err
		}
	}
	return len(acked), failed
}

// Holds reports whether a queue of the old broker has a message.
func (d *Drain) Holds(ctx context.Context, queue message.Destination) (bool, error) {
	id, err := d.from.consume(ctx, &message.ConsumerInfo{Destination: queue, PrefetchSize: 1,
		Browser: true})
	if err != nil {
		return false, err
	}
	defer d.from.unconsume(id)
	seen, err := d.from.dispatches(ctx, id)
	return err == nil && seen[0].Message != nil, err
}

// Prepared gives the XA transactions of the old broker that wait for their outcome.
func (d *Drain) Prepared(ctx context.Context) ([]message.TransactionID, error) {
	r, err := d.from.ask(ctx, &message.TransactionInfo{Connection: d.from.id, Type: message.Recover})
	if err != nil {
		return nil, err
	}
	return r.Array, nil
}

// Durables gives the durable subscriptions of the old broker, which lists them for a bridge with
// syncDurableSubs. Brokers before 5.14 do not: ctx has to end the wait.
func (d *Drain) Durables(ctx context.Context) ([]*message.ConsumerInfo, error) {
	c, err := d.dial(ctx, d.old)
	if err != nil {
		return nil, err
	}
	defer c.leave()
	c.send(asPeer(d.from.info.Name,
		"syncDurableSubs=true\nconsumerTTL=-1\ndynamicallyIncludedDestinations=[topic://>]\n"))
	if err := c.logIn(ctx); err != nil {
		return nil, err
	}
	c.send(&message.BrokerSubscriptionInfo{})
	lists, err := await(ctx, c, func(*message.BrokerSubscriptionInfo) bool { return true })
	if err != nil {
		return nil, err
	}
	return lists[0].Subscriptions, nil
}
