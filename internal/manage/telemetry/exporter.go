package telemetry

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"

	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/sdk/resource"

	"hopwire/internal/broker/trace"
)

const (
	// flushTime is how long a stop waits for the collector to take the last spans.
	flushTime = time.Second
	// warnEvery is the least time between two warnings.
	warnEvery = time.Minute
)

var errQueueFull = errors.New("the collector is down, or slower than the sampled messages")

// Exporter sends the spans of one broker.
type Exporter struct {
	config          *Config
	broker, version string
	log             *slog.Logger
	client          *client
	spans           chan *trace.Span
	// batchFull wakes Run. To wake it for each span would cost the event loop more than all else
	// that it does for a span.
	batchFull chan struct{}
	overflow  atomic.Int64 // the spans that found the queue full, and are not in lost yet

	// These belong to Run.
	batch   *batch
	lost    int64 // since the last warning
	whyLost error
	warned  time.Time
	advised time.Time // when a collector's warning was last logged
}

// New returns an exporter that sends nothing before Run.
func New(c *Config, broker, version string, log *slog.Logger) *Exporter {
	return &Exporter{config: c, broker: broker, version: version, log: log,
		client: newClient(c, version),
		spans:  make(chan *trace.Span, c.queueSize), batchFull: make(chan struct{}, 1)}
}

// Add queues a span, or drops it. It never blocks.
func (e *Exporter) Add(s *trace.Span) {
	select {
	case e.spans <- s:
	default:
		e.overflow.Add(1)
	}
	if len(e.spans) >= e.config.batchSize {
		select {
		case e.batchFull <- struct{}{}:
		default:
		}
	}
}

// Run sends spans until ctx ends, and then those that are left, for flushTime at most.
func (e *Exporter) Run(ctx context.Context) error {
	abandoned, abandon := context.WithCancel(context.WithoutCancel(ctx))
	defer abandon()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(flushTime, abandon) })()
	defer e.client.http.CloseIdleConnections()
	e.batch = newBatch(e.resource(abandoned), e.broker, e.version, e.config.sampler)
	ticks := time.Tick(e.config.delay)
	for ctx.Err() == nil {
		select {
		case <-e.batchFull:
			queued := len(e.spans)
			e.take(abandoned, queued-queued%e.config.batchSize) // the rest begins the next batch
		case <-ticks:
			e.flush(abandoned)
		case <-ctx.Done():
		}
	}
	e.flush(abandoned)
	e.warnOfLoss()
	return nil
}

// take moves n spans from the queue to the batch, and sends that whenever it is full. The sampler
// may leave some out, so n spans need not fill it.
func (e *Exporter) take(ctx context.Context, n int) {
	for range n {
		e.batch.add(<-e.spans)
		if e.batch.size == e.config.batchSize {
			e.sendBatch(ctx)
		}
	}
}

func (e *Exporter) flush(ctx context.Context) {
	e.take(ctx, len(e.spans))
	e.sendBatch(ctx)
}

// sendBatch sends the spans of the batch in one request, and empties it.
func (e *Exporter) sendBatch(ctx context.Context) {
	if n := e.overflow.Swap(0); n > 0 {
		e.lost += n
		e.whyLost = errQueueFull
	}
	if e.batch.size > 0 {
		body, err := e.batch.encode()
		if err == nil {
			err = e.client.upload(ctx, body)
		}
		e.countLoss(err)
		e.batch.reset()
	}
	// Once ctx has ended, the losses are only counted. Run then logs their sum in one warning.
	if ctx.Err() == nil && time.Since(e.warned) >= warnEvery {
		e.warnOfLoss()
	}
}

// countLoss records the result of sending the batch.
func (e *Exporter) countLoss(err error) {
	if err == nil {
		return
	}
	lost := int64(e.batch.size)
	if part, ok := errors.AsType[*partialSuccess](err); ok {
		lost = min(lost, part.rejected)
	}
	if lost > 0 {
		e.lost += lost
		e.whyLost = err
	} else if time.Since(e.advised) >= warnEvery {
		e.advised = time.Now()
		e.log.Warn("the collector of spans has a warning", "collector", e.config.Collector(),
			"what", err.Error())
	}
}

// resource describes the broker. OTEL_SERVICE_NAME and OTEL_RESOURCE_ATTRIBUTES take precedence.
func (e *Exporter) resource(ctx context.Context) *resource.Resource {
	r, err := resource.New(ctx, resource.WithAttributes(attribute.String("service.name", "hopwire"),
		attribute.String("service.instance.id", e.broker),
		attribute.String("service.version", e.version)), resource.WithFromEnv())
	if err != nil { // r has the rest
		e.log.Warn("a part of OTEL_RESOURCE_ATTRIBUTES is ignored; write NAME=VALUE,NAME=VALUE")
	}
	return r
}

func (e *Exporter) warnOfLoss() {
	if e.lost == 0 {
		return
	}
	e.log.Warn("spans are lost; messages are not affected", "collector", e.config.Collector(),
		"spans", e.lost, "why", e.whyLost.Error())
	e.lost = 0
	e.warned = time.Now()
}
