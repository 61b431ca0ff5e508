// Package drain moves the messages of a running broker into another one.
//
// Into Hopwire it moves queues, and acts as a bridge outside both brokers: a consumer on the old
// one and a peer of the new one. It acknowledges a message once the new broker has stored it. The
// new broker keeps dedup records as for any peer, so a drain can be interrupted at any point and
// run again. Unlike an ActiveMQ bridge, it adds no hop to a message from ActiveMQ, and it also
// takes messages whose broker path would keep them from being forwarded.
//
// From Hopwire back into ActiveMQ it is a client of both, and also moves durable subscriptions and
// scheduled messages. The files back*.go explain how each can be interrupted.
package drain

import (
	"context"
	"errors"
	"fmt"
	"time"

	"hopwire/internal/base/loop"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/link"
	"hopwire/internal/netio/session"
	"hopwire/internal/netio/tlsconfig/keystore"
	"hopwire/internal/netio/transport"
)

const (
	// window is the most messages in flight.
	window = 200
	// quiet is the silence after which the drain checks whether the queue is empty.
	quiet = 100 * time.Millisecond
	// closeTimeout limits the wait for a broker to close the link.
	closeTimeout = 2 * time.Second
)

// Login is a broker's URL with credentials.
type Login struct{ URL, User, Password string }

// Drain holds the connections to both brokers. It is not safe for concurrent use.
type Drain struct {
	// Peers are brokers that must not forward messages to the old broker for the drain's consumer.
	Peers []message.BrokerID
	// Enough, if set, is asked before each batch whether Move should return.
	Enough func() bool

	loop     *loop.Loop
	group    *rungroup.Group
	dialer   *link.Dialer
	old      Login
	from, to *conn
	back     *back // nil unless the new broker is ActiveMQ
}

// Connect opens a connection to the URL of a Login.
type Connect func(ctx context.Context, url string) (*transport.Conn, error)

func withKeys(keys *keystore.Context) Connect {
	return func(ctx context.Context, url string) (*transport.Conn, error) {
		return transport.DialWith(ctx, url, keys)
	}
}

func start(from Login, connect Connect) *Drain {
	d := &Drain{loop: loop.New(), group: rungroup.New(context.Background()), old: from}
	d.dialer = link.NewDialer(link.Options{Hub: session.NewHub(d.loop), Group: d.group,
		Connect: connect})
	d.group.Go("loop", func(ctx context.Context) error {
		d.loop.Run(ctx)
		return nil
	})
	return d
}

// Open connects to the old broker and to the new one. keys may be nil if neither has TLS.
func Open(ctx context.Context, from, to Login, keys *keystore.Context) (*Drain, error) {
	return OpenWith(ctx, from, to, withKeys(keys))
}

// OpenWith is Open with the caller's way to connect.
func OpenWith(ctx context.Context, from, to Login, connect Connect) (*Drain, error) {
	d := start(from, connect)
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
	case d.to.hello.HopwireLevel == 0 && d.ofActiveMQ():
		return fmt.Errorf("neither %s nor %s is a Hopwire broker; one of them must be",
			d.from.info.Name, d.to.info.Name)
	}
	if err := d.from.logIn(ctx); err != nil {
		return err
	}
	if d.to.hello.HopwireLevel == 0 {
		return d.openBack(ctx)
	}
	d.to.send(asPeer(d.from.info.Name, ""))
	if err := d.to.logIn(ctx); err != nil {
		return err
	}
	return d.to.openProducer(ctx)
}

// asPeer returns the BrokerInfo that introduces the drain as a bridge. Dedup records are kept under
// its id.
func asPeer(of, properties string) *message.BrokerInfo {
	return &message.BrokerInfo{ID: message.BrokerID(network.DrainPrefix + of), Name: "drain-of-" + of,
		NetworkConnection: true, NetworkProperties: "name=drain\n" + properties}
}

// Names returns the names of the old and the new broker. Equal ones are followed by the product.
func (d *Drain) Names() (from, to string) {
	from, to = d.from.info.Name, d.to.info.Name
	if from != to {
		return from, to
	}
	product := map[bool]string{false: " (Hopwire)", true: " (ActiveMQ)"}
	return from + product[d.ofActiveMQ()], to + product[d.ToActiveMQ()]
}

// Close disconnects from both brokers. Unacknowledged messages stay on the old one.
func (d *Drain) Close() {
	for _, c := range []*conn{d.from, d.to} {
		if c != nil {
			c.shutDown()
		}
	}
	d.group.Stop()
	_ = d.group.Wait() // none of them fails
}

func (d *Drain) ofActiveMQ() bool { return d.from.hello.HopwireLevel == 0 }

// guard makes the new broker withhold a queue's drained messages from its bridges until work
// succeeds, in this run or a later one.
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

// Release lets a broker's bridges forward the messages of drains that will never be finished.
func Release(ctx context.Context, at Login, queues []message.Destination,
	keys *keystore.Context) (err error) {
	d := start(Login{}, withKeys(keys))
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

// ErrHeld means that Move left messages that the old broker does not dispatch.
var ErrHeld = errors.New("the rest is held by a consumer or a transaction, or the queue is paused")

// Move creates a queue on the new broker and moves its messages, until the old queue is empty or
// has dispatched nothing for timeout. It calls moved after each batch.
func (d *Drain) Move(ctx context.Context, queue message.Destination, timeout time.Duration,
	moved func(n int)) error {
	if _, err := d.to.ask(ctx, &message.DestinationInfo{Connection: d.to.id, Destination: queue,
		Op: message.AddDestination}); err != nil {
		return err
	}
	if d.ToActiveMQ() {
		return d.moveBack(ctx, queue, timeout, moved)
	}
	if !d.ofActiveMQ() { // Hopwire recognises a returning message by its path
		return d.empty(ctx, queue, timeout, moved)
	}
	return d.guard(ctx, queue, func() error { return d.empty(ctx, queue, timeout, moved) })
}

func (d *Drain) empty(ctx context.Context, queue message.Destination, timeout time.Duration,
	moved func(n int)) error {
	if some, err := d.Holds(ctx, queue); !some {
		return err
	}
	// With the new broker in its path, the consumer creates no demand there, which would bring
	// messages back. As a network subscription it makes ActiveMQ forget the ids, so that a message
	// which returns later is not dropped as a duplicate.
	id, err := d.from.consume(ctx, &message.ConsumerInfo{Destination: queue, PrefetchSize: window,
		BrokerPath:          append([]message.BrokerID{d.to.info.ID}, d.Peers...),
		NetworkSubscription: d.ofActiveMQ()})
	if err != nil {
		return err
	}
	defer d.from.unconsume(id)
	for last := time.Now(); time.Since(last) < timeout; {
		if d.Enough != nil && d.Enough() {
			return nil
		}
		batch, _ := d.from.dispatchesWithin(ctx, id, quiet) // an error recurs in Holds
		if len(batch) == 0 {
			if some, err := d.Holds(ctx, queue); !some {
				return err
			}
			continue
		}
		n, err := d.forward(ctx, batch)
		moved(n)
		if err != nil {
			return err
		}
		last = time.Now()
	}
	return ErrHeld
}

// forward sends a batch to the new broker, and acknowledges the messages that it accepted.
func (d *Drain) forward(ctx context.Context, batch []*message.MessageDispatch) (int, error) {
	if d.ToActiveMQ() {
		return d.forwardBack(ctx, batch)
	}
	var sent, acked []int32
	for _, x := range batch {
		m := d.resend(x)
		if !d.ofActiveMQ() {
			// Hopwire needs the path to distinguish a returning message from a resend.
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
		acked = append(acked, d.from.request(ackOf(x)))
	}
	for i, id := range acked {
		if _, err := d.from.answer(ctx, id); err != nil {
			return i, err
		}
	}
	return len(acked), failed
}

// resend returns the message of a dispatch as the drain sends it to the new broker.
func (d *Drain) resend(x *message.MessageDispatch) *message.Message {
	m := x.Message.Clone()
	m.Producer, m.Destination, m.RedeliveryCounter = d.to.producer(), x.Destination,
		x.RedeliveryCounter
	m.SetOriginalTransaction(m.Transaction)
	m.Transaction = message.TransactionID{}
	return m
}

// Holds reports whether a queue of the old broker has a message.
func (d *Drain) Holds(ctx context.Context, queue message.Destination) (bool, error) {
	return d.from.holds(ctx, queue)
}

// Prepared returns the old broker's prepared XA transactions.
func (d *Drain) Prepared(ctx context.Context) ([]message.TransactionID, error) {
	r, err := d.from.ask(ctx, &message.TransactionInfo{Connection: d.from.id, Type: message.Recover})
	if err != nil {
		return nil, err
	}
	return r.Array, nil
}

// Durables returns the old broker's durable subscriptions.
func (d *Drain) Durables(ctx context.Context) ([]*message.ConsumerInfo, error) {
	return d.durablesOf(ctx, d.old)
}

// durablesOf poses as a bridge with syncDurableSubs. ActiveMQ before 5.14 never answers.
func (d *Drain) durablesOf(ctx context.Context, broker Login) ([]*message.ConsumerInfo, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	c, err := d.dial(ctx, broker)
	if err != nil {
		return nil, err
	}
	defer c.shutDown()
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
