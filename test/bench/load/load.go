package load

import (
	"context"
	"errors"
	"os"
	"syscall"
	"time"

	"hopwire/internal/base/rungroup"
)

// Result holds the measurements of a run.
type Result struct {
	Rate      float64       // deliveries a second
	BrokerCPU time.Duration // per delivery, of all Options.PIDs together
	ClientCPU time.Duration // per delivery
	P50, P99  time.Duration // from send, or scheduled send, to receipt
}

// Run puts a load on an empty destination. It warms up, measures, and then waits for every message
// sent. If the broker loses messages, Run fails when ctx ends.
func Run(ctx context.Context, o Options) (result Result, err error) {
	var consumers []*consumer
	err = withRun(ctx, o, func(ctx context.Context, r *run) error {
		if err := r.subscribe(ctx); err != nil {
			return err
		}
		if err := r.produce(ctx); err != nil {
			return err
		}
		r.lanes[0].awaitCount(o.initialDeliveries())
		_ = rungroup.Sleep(ctx, o.Warm) // withRun reports the end of ctx
		result, consumers = r.measure(ctx, o), r.consumers
		r.finish()
		return nil
	})
	all := latencies(consumers)
	result.P50, result.P99 = all.quantile(.5), all.quantile(.99)
	return result, err
}

func (r *run) measure(ctx context.Context, o Options) Result {
	r.measuring.Store(true)
	defer r.measuring.Store(false)
	began, before := time.Now(), r.deliveries()
	brokers, own := CPU(o.PIDs...), CPU(os.Getpid())
	for ctx.Err() == nil {
		_ = rungroup.Sleep(ctx, o.Measure) // withRun reports the end of ctx
		if n := r.deliveries() - before; n > 0 {
			return Result{
				Rate:      float64(n) / time.Since(began).Seconds(),
				BrokerCPU: (CPU(o.PIDs...) - brokers) / time.Duration(n),
				ClientCPU: (CPU(os.Getpid()) - own) / time.Duration(n),
			}
		}
	}
	return Result{}
}

// During runs a load while meanwhile runs, and then waits for the messages that were sent.
func During(ctx context.Context, o Options, meanwhile func()) error {
	return withRun(ctx, o, func(ctx context.Context, r *run) error {
		if err := r.subscribe(ctx); err != nil {
			return err
		}
		if err := r.produce(ctx); err != nil {
			return err
		}
		r.lanes[0].awaitCount(1)
		_ = rungroup.Sleep(ctx, o.Warm) // withRun reports the end of ctx
		meanwhile()
		r.finish()
		return nil
	})
}

// finish stops the producers, and waits for every message that they sent.
func (r *run) finish() {
	r.stopped.Store(true)
	r.producing.Wait()
	for _, l := range r.lanes {
		l.awaitEmpty()
	}
}

// latencies merges the histograms of consumers that have ended.
func latencies(consumers []*consumer) *hist {
	var all hist
	for _, c := range consumers {
		all.merge(&c.latency)
	}
	return &all
}

// Fill sends count messages with one producer in each lane, and returns the time until the last was
// confirmed.
func Fill(ctx context.Context, o Options, count int) (took time.Duration, err error) {
	err = withRun(ctx, o, func(ctx context.Context, r *run) error {
		var all []*producer
		for _, l := range r.lanes {
			p, err := newProducer(ctx, l, 0)
			if err != nil {
				return err
			}
			all = append(all, p)
		}
		began := time.Now()
		for _, p := range all {
			r.producing.Go(func() { r.check(p.fill(count)) })
		}
		r.producing.Wait()
		took = time.Since(began)
		return nil
	})
	return took, err
}

// Drain receives count messages with one consumer in each lane, and returns the times until the
// first and the last arrived.
func Drain(ctx context.Context, o Options, count int) (first, last time.Duration, err error) {
	err = withRun(ctx, o, func(ctx context.Context, r *run) error {
		began := time.Now()
		for _, l := range r.lanes {
			c, err := newConsumer(ctx, l, 0)
			if err != nil {
				return err
			}
			if o.Protocol == MQTT { // its consumer does not skip the SUBACK
				if err := c.confirmation(); err != nil {
					return err
				}
			}
			r.consume(c)
		}
		r.lanes[0].awaitCount(1)
		first = time.Since(began)
		for _, l := range r.lanes {
			l.awaitCount(count)
		}
		last = time.Since(began)
		return nil
	})
	return first, last, err
}

// Hold opens the consumers of a load one by one, and keeps them open while meanwhile runs.
func Hold(ctx context.Context, o Options, meanwhile func()) error {
	return withRun(ctx, o, func(ctx context.Context, r *run) error {
		if err := r.subscribe(ctx); err != nil {
			return err
		}
		meanwhile()
		return nil
	})
}

// Greeted retries connecting to a starting broker, and returns the time of the first success. For
// OpenWire that is the response to ConnectionInfo. The result is late by at most 0.3 ms or 1 %.
func Greeted(ctx context.Context, o Options) (at time.Time, err error) {
	err = withRun(ctx, o, func(ctx context.Context, r *run) error {
		for began := time.Now(); ; {
			_, _, err := dial(ctx, o.ProducerAddr, r.lanes[0].o)
			at = time.Now()
			if !errors.Is(err, syscall.ECONNREFUSED) {
				return err
			}
			napUntil(at.Add(max(200*time.Microsecond, at.Sub(began)/100)))
		}
	})
	return at, err
}
