package load

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
)

// run is a load in progress. The first client error cancels its context, which closes its sockets
// and lanes.
type run struct {
	lanes     []*lane
	consumers []*consumer
	stopped   atomic.Bool // tells the producers to stop
	measuring atomic.Bool
	producing sync.WaitGroup
	reading   sync.WaitGroup
	fail      context.CancelCauseFunc
}

// withRun creates a run, calls do, and cleans up.
func withRun(ctx context.Context, o Options, do func(context.Context, *run) error) error {
	if err := o.Validate(); err != nil {
		return err
	}
	o = o.withDefaults()
	r := &run{}
	ctx, r.fail = context.WithCancelCause(ctx)
	for i := range o.Lanes {
		own := o
		own.Dest = numbered(o.Dest, i, o.Lanes)
		r.lanes = append(r.lanes, newLane(own))
		context.AfterFunc(ctx, r.lanes[i].close)
	}
	r.check(do(ctx, r))
	err := context.Cause(ctx)
	r.stopped.Store(true)
	r.fail(nil)
	r.producing.Wait()
	r.reading.Wait()
	if err != nil {
		return fmt.Errorf("%s after %d deliveries: %w", o.Dest, r.deliveries(), err)
	}
	return nil
}

func (r *run) check(err error) {
	if err != nil {
		r.fail(err)
	}
}

func (r *run) deliveries() (all int) {
	for _, l := range r.lanes {
		all += l.deliveries()
	}
	return all
}

// dial opens a connection that ends with the context.
func dial(ctx context.Context, addr string, o Options) (*conn, client, error) {
	socket, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, nil, err
	}
	context.AfterFunc(ctx, func() { socket.Close() })
	if tcp, ok := socket.(*net.TCPConn); ok && o.SendBuffer > 0 {
		if err := tcp.SetWriteBuffer(o.SendBuffer); err != nil {
			return nil, nil, err
		}
	}
	stream := socket
	if o.TLS != nil {
		stream = tls.Client(socket, o.TLS)
	}
	c := newConn(stream)
	protocol := newClient(c, o)
	return c, protocol, protocol.greet()
}

func newProducer(ctx context.Context, l *lane, number int) (*producer, error) {
	c, protocol, err := dial(ctx, l.o.addr(l.o.ProducerAddr, number), l.o)
	if err != nil {
		return nil, err
	}
	p := &producer{conn: c, client: protocol, lane: l, bodies: newBodies(l.o.Size)}
	if l.o.Rate > 0 {
		if p.pacer, err = newPacer(); err != nil {
			return nil, err
		}
		context.AfterFunc(ctx, p.pacer.close)
	}
	return p, p.announce()
}

func newConsumer(ctx context.Context, l *lane, number int) (*consumer, error) {
	c, protocol, err := dial(ctx, l.o.addr(l.o.ConsumerAddr, number), l.o)
	if err != nil {
		return nil, err
	}
	return &consumer{conn: c, client: protocol, lane: l, number: number}, protocol.subscribe()
}

// subscribe opens the consumers of all lanes, one after another. The lanes have to be empty,
// unless the load is Behind.
func (r *run) subscribe(ctx context.Context) error {
	for _, l := range r.lanes {
		for i := range l.o.Consumers {
			c, err := newConsumer(ctx, l, i)
			if err != nil {
				return err
			}
			if !l.o.Behind { // otherwise messages may precede the confirmation
				if err := c.confirmation(); err != nil {
					return err
				}
			}
			r.consume(c)
		}
	}
	return nil
}

func (r *run) consume(c *consumer) {
	r.consumers = append(r.consumers, c)
	r.reading.Go(func() { r.check(c.consume(&r.measuring)) })
}

// produce opens the producers of all lanes, and then starts them.
func (r *run) produce(ctx context.Context) error {
	var all []*producer
	for _, l := range r.lanes {
		for i := range l.o.Producers {
			p, err := newProducer(ctx, l, i)
			if err != nil {
				return err
			}
			all = append(all, p)
		}
	}
	for _, p := range all {
		if p.lane.o.Window == 0 && p.lane.o.Protocol != AMQP { // AMQP reads for its credit anyway
			r.reading.Go(func() { r.check(p.refusal()) })
		}
		r.producing.Go(func() { r.check(p.stream(&r.stopped)) })
	}
	return nil
}
