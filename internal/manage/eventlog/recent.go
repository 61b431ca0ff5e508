package eventlog

import (
	"context"
	"log/slog"
	"slices"
	"sync"

	"hopwire/internal/base/clip"
	"hopwire/internal/manage/operate"
)

// maxFieldBytes limits each remembered value, which may be a client's text.
const maxFieldBytes = 2000

// Recent remembers the last operate.MaxEvents lines of a log, of level INFO or above. Its zero
// value is ready for use by any goroutine.
type Recent struct {
	mu   sync.Mutex
	ring []operate.Event // the event with sequence n is at (n-1) % operate.MaxEvents
	last int64
}

// Tee returns a logger that writes to log and to r.
func (r *Recent) Tee(log *slog.Logger) *slog.Logger {
	return slog.New(tee{Handler: log.Handler(), recent: r})
}

// After returns the events whose sequence is above after, oldest first. A sequence from the future
// belongs to an earlier run of the broker, and selects all events.
func (r *Recent) After(after int64) []operate.Event {
	r.mu.Lock()
	defer r.mu.Unlock()
	oldest := r.last - int64(len(r.ring))
	if after < oldest || after > r.last {
		after = oldest
	}
	out := make([]operate.Event, 0, r.last-after)
	for n := after; n < r.last; n++ {
		out = append(out, r.ring[n%operate.MaxEvents])
	}
	return out
}

func (r *Recent) add(e operate.Event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e.Sequence = r.last + 1
	if len(r.ring) < operate.MaxEvents {
		r.ring = append(r.ring, e)
	} else {
		r.ring[r.last%operate.MaxEvents] = e
	}
	r.last++
}

// tee is a handler that also records the lines that it writes.
type tee struct {
	slog.Handler
	recent *Recent
	fields []operate.Field // from WithAttrs
}

// Handle implements slog.Handler.
func (t tee) Handle(ctx context.Context, line slog.Record) error {
	if line.Level >= slog.LevelInfo {
		e := operate.Event{TimeMs: line.Time.UnixMilli(), Level: line.Level.String(),
			Text: shorten(line.Message), Fields: slices.Clone(t.fields)}
		line.Attrs(func(a slog.Attr) bool {
			e.Fields = append(e.Fields, field(a))
			return true
		})
		t.recent.add(e)
	}
	return t.Handler.Handle(ctx, line)
}

// WithAttrs implements slog.Handler.
func (t tee) WithAttrs(attrs []slog.Attr) slog.Handler {
	t.Handler, t.fields = t.Handler.WithAttrs(attrs), slices.Clone(t.fields)
	for _, a := range attrs {
		t.fields = append(t.fields, field(a))
	}
	return t
}

// WithGroup implements slog.Handler.
func (t tee) WithGroup(name string) slog.Handler {
	t.Handler = t.Handler.WithGroup(name)
	return t
}

func field(a slog.Attr) operate.Field {
	return operate.Field{Name: a.Key, Value: shorten(a.Value.Resolve().String())}
}

func shorten(text string) string { return clip.WithDots(text, maxFieldBytes) }
