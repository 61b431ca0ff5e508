package api

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

const (
	eventStream = "text/event-stream"
	// samplePeriod is the time between two events of one kind, unless they are large.
	samplePeriod = time.Second
	// maxOverviewPeriod keeps the stream from looking lost.
	maxOverviewPeriod = 5 * time.Second
	maxMapPeriod      = time.Minute
	// maxBehind is how many frames may wait for a reader before its stream is ended.
	maxBehind = 32
)

func (s *service) addStream() {
	op := route{"/stream", "stream", "The overview, the network and events as they change"}.
		operation(http.MethodGet)
	op.Responses = s.eventResponses("each second `overview`, an Overview, and `network`, a Map," +
		" or less often in a large network; `event`, an Event, for each new one.")
	huma.Register(s.api, op, func(context.Context, *masterQuery) (*huma.StreamResponse, error) {
		return &huma.StreamResponse{Body: s.stream}, nil
	})
}

func (s *service) stream(c huma.Context) {
	sampler := s.sampler
	if manage.LimitsOf(c.Context()) != nil { // what it sees depends on its permissions
		sampler = s.newSampler(context.WithoutCancel(c.Context()))
	}
	frames, leave := sampler.join()
	defer leave()
	for send := openStream(c); ; {
		select {
		case f, open := <-frames:
			if !open {
				return
			}
			send(f)
		case <-c.Context().Done():
			return
		}
	}
}

func (s *service) schema(t reflect.Type) *huma.Schema {
	return s.api.OpenAPI().Components.Schemas.Schema(t, true, "")
}

// eventResponses documents the responses of an operation with server-sent events.
func (s *service) eventResponses(events string) map[string]*huma.Response {
	return map[string]*huma.Response{"200": {Description: "As server-sent events: " + events,
		Content: map[string]*huma.MediaType{eventStream: {Schema: &huma.Schema{Type: "string"}}}}}
}

// openStream begins a response of server-sent events, and returns the function that sends frames.
// A failed write ends the request's context.
func openStream(c huma.Context) (send func(frames []byte)) {
	_, w := humago.Unwrap(c)
	w.Header().Set("Content-Type", eventStream)
	w.Header().Set("X-Accel-Buffering", "no") // or nginx would hold the events back
	send = func(frames []byte) {
		_, _ = w.Write(frames)
		_ = http.NewResponseController(w).Flush()
	}
	send(nil)
	return send
}

// frame encodes one server-sent event. JSON escapes line breaks, so users' text cannot end it.
func frame(event string, value any) []byte {
	data, err := json.Marshal(value)
	if err != nil {
		return frame("error", problemOf(err))
	}
	return fmt.Appendf(nil, "event: %s\ndata: %s\n\n", event, data)
}

// sampler asks the broker once for all readers of the stream, and only while there is one.
type sampler struct {
	service *service
	asker   context.Context //nolint:containedctx // has the limits of the readers, and never ends

	mu      sync.Mutex
	readers []chan []byte
	running *rungroup.Group   // nil without readers
	latest  map[string][]byte // by event, for a reader that joins
}

func (s *service) newSampler(asker context.Context) *sampler {
	return &sampler{service: s, asker: asker}
}

// join adds a reader. Its channel is closed if it falls behind.
func (s *sampler) join() (frames <-chan []byte, leave func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	reader := make(chan []byte, maxBehind)
	s.readers = append(s.readers, reader)
	if s.running == nil {
		s.start()
	}
	for _, f := range s.latest {
		reader <- f
	}
	return reader, func() {
		if idle := s.remove(reader); idle != nil {
			_ = idle.Wait() // its goroutines return no errors
		}
	}
}

// remove removes a reader. After the last one it stops the sampling, and returns its group.
func (s *sampler) remove(reader chan []byte) (idle *rungroup.Group) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.readers = slices.DeleteFunc(s.readers, func(r chan []byte) bool { return r == reader })
	if len(s.readers) == 0 && s.running != nil {
		idle, s.running, s.latest = s.running, nil, nil
		idle.Stop()
	}
	return idle
}

// start begins the sampling. Each kind has its own goroutine, because the map waits for peers. A
// sample that fails is left out.
func (s *sampler) start() {
	s.running, s.latest = rungroup.New(s.asker), map[string][]byte{}
	s.each("overview", func(ctx context.Context) time.Duration {
		overview, err := s.service.overview(ctx)
		if err != nil {
			return samplePeriod
		}
		s.publish(ctx, "overview", frame("overview", overview))
		return min(periodFor(len(overview.Status.Bridges)), maxOverviewPeriod)
	})
	ops, err := s.service.subject.Operations()
	if err != nil {
		return // the stream ends when the broker has started
	}
	s.each("network", func(ctx context.Context) time.Duration {
		network, err := ops.Map(ctx)
		if err != nil {
			return samplePeriod
		}
		s.publish(ctx, "network", frame("network", network))
		return mapPeriod(network)
	})
	var after int64
	// This needs no limits, because it keeps only a number. So it cannot fail or wait.
	if known, _ := ops.Events(context.Background(), 0); len(known) > 0 {
		after = known[len(known)-1].Sequence
	}
	s.each("events", func(ctx context.Context) time.Duration {
		var frames []byte
		events, _ := ops.Events(ctx, after) // after a failure, the next sample has them
		for _, e := range events {
			frames, after = append(frames, frame("event", e)...), e.Sequence
		}
		if frames != nil {
			s.publish(ctx, "", frames)
		}
		return samplePeriod
	})
}

// periodFor returns the time between two samples of n brokers or bridges. Up to 200 it is
// samplePeriod. Beyond that it grows with them, so the cost per second does not.
func periodFor(n int) time.Duration {
	const perSecond = 200
	return max(samplePeriod, time.Duration(n)*time.Second/perSecond)
}

// mapPeriod returns the time until the next map. On a spoke, all reports come over one link, which
// may be a thin one, so it also limits the reports per link and second.
func mapPeriod(m *operate.Map) time.Duration {
	const perLinkAndSecond = 20
	var local string
	for _, b := range m.Brokers {
		if b.Local {
			local = b.Name
		}
	}
	links := 0
	for i := range m.Bridges {
		if b := &m.Bridges[i]; b.From == local || b.To == local {
			links++
		}
	}
	perLink := time.Duration(len(m.Brokers)/max(links, 1)) * time.Second / perLinkAndSecond
	return min(max(periodFor(len(m.Brokers)), perLink), maxMapPeriod)
}

// each calls sample at once, and again after the period that it returns.
func (s *sampler) each(name string, sample func(context.Context) time.Duration) {
	s.running.Go(name, func(ctx context.Context) error {
		for {
			began := time.Now()
			period := sample(ctx)
			select {
			case <-time.After(period - time.Since(began)):
			case <-ctx.Done():
				return nil
			}
		}
	})
}

// publish passes frames to all readers. Unless kind is "", it also keeps them for those that join.
func (s *sampler) publish(ctx context.Context, kind string, frames []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if ctx.Err() != nil {
		return
	}
	if kind != "" {
		s.latest[kind] = frames
	}
	s.readers = slices.DeleteFunc(s.readers, func(reader chan []byte) bool {
		select {
		case reader <- frames:
			return false
		default:
			close(reader)
			return true
		}
	})
}
