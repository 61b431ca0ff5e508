package server

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"time"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/netio/session"
)

// detailSlice is how many destinations are described in one event of the loop.
const detailSlice = 1000

// readLoop calls f on the loop and returns its result.
func readLoop[T any](ctx context.Context, b *Broker, f func() T) (T, error) {
	return askLoop(ctx, b, func(done func(T, error)) { done(f(), nil) })
}

// runSteps runs functions on the loop, in order. Each is posted when the previous one has ended, so
// the events that have arrived meanwhile run first. After an error a step may still be running, and
// the caller must not read what the steps write.
func runSteps(ctx context.Context, b *Broker, steps ...func()) error {
	for _, step := range steps {
		if _, err := readLoop(ctx, b, func() struct{} { step(); return struct{}{} }); err != nil {
			return err
		}
	}
	return nil
}

// doOnLoop is loop.Do for the goroutine of a request. It saves waking the loop, which takes longer
// than a small query does.
func (b *Broker) doOnLoop(f func()) bool {
	defer func() {
		// The request's server would recover from a panic in the core, and leave the loop stuck. As on
		// the loop's own goroutine, it must end the process.
		if fault := recover(); fault != nil {
			text := fmt.Sprintf("%v\n%s", fault, debug.Stack())
			time.AfterFunc(0, func() { panic(text) })
			panic(fault)
		}
	}()
	return b.loop.Do(f)
}

// Overview implements operate.Queries.
func (mg *management) Overview(ctx context.Context) (*operate.Overview, error) {
	o, err := mg.overview(ctx, func(*inspect.Usage) {})
	if err != nil {
		return nil, err
	}
	for i := range o.Status.Bridges {
		o.Status.Bridges[i].Demands = nil
	}
	o.LoopBusyMs = mg.b.loop.Busy().Milliseconds()
	return o, nil
}

// overview is Overview with the demands of the bridges. It calls also on the loop.
func (mg *management) overview(ctx context.Context, also func(*inspect.Usage),
) (*operate.Overview, error) {
	var core inspect.Status
	var sums inspect.Sums
	var usage inspect.Usage
	var frames session.FrameStats
	var bridges []manage.Bridge
	err := runSteps(ctx, mg.b, // each reads all destinations
		func() { core, sums = mg.b.core.Summary() },
		func() {
			frames = mg.b.hub.FrameStats()
			bridges = mg.bridges()
		},
		func() {
			usage = mg.b.core.Usage()
			also(&usage)
		})
	if err != nil {
		return nil, err
	}
	s := mg.newStatus(core, &usage, frames, bridges)
	health := operate.HealthOf(s)
	s.Destinations = nil
	return &operate.Overview{Status: *s, Counts: operate.FromSums(sums), Health: health,
		Machines: mg.b.machines(), NowMs: time.Now().UnixMilli()}, nil
}

// Counts implements operate.Queries.
func (mg *management) Counts(ctx context.Context) (*operate.Counts, error) {
	return askLoopBy(ctx, mg.b, mg.b.doOnLoop, func(done func(*operate.Counts, error)) {
		_, sums := mg.b.core.Summary()
		done(new(operate.FromSums(sums)), nil)
	})
}

// Destinations implements operate.Queries.
func (mg *management) Destinations(ctx context.Context, q operate.DestinationQuery,
) (*operate.DestinationPage, error) {
	selection, err := operate.NewSelection(q)
	if err == nil {
		_, err = readLoop(ctx, mg.b, func() struct{} {
			selection.Collect(mg.b.core.Gauges())
			return struct{}{}
		})
	}
	if err != nil {
		return nil, err
	}
	names, total := selection.Page()
	items, err := mg.describe(ctx, names)
	if err != nil {
		return nil, err
	}
	return &operate.DestinationPage{Total: total, Items: items}, nil
}

// DestinationKeys implements operate.Queries.
func (mg *management) DestinationKeys(ctx context.Context, q operate.DestinationQuery,
) (*operate.Keys, error) {
	selection, err := operate.NewSelection(q)
	if err != nil {
		return nil, err
	}
	return readLoop(ctx, mg.b, func() *operate.Keys { return selection.Keys(mg.b.core.Gauges()) })
}

// Describe implements operate.Queries.
func (mg *management) Describe(ctx context.Context, texts []string,
) (*operate.DestinationPage, error) {
	names := make([]message.Destination, len(texts))
	for i, text := range texts {
		names[i] = operate.ParseListed(text)
	}
	items, err := mg.describe(ctx, names)
	if err != nil {
		return nil, err
	}
	return &operate.DestinationPage{Total: len(items), Items: items}, nil
}

// Destination implements operate.Queries.
func (mg *management) Destination(ctx context.Context, text string) (*operate.Destination, error) {
	name, err := parseSingleName(text)
	if err != nil {
		return nil, err
	}
	items, err := mg.describe(ctx, []message.Destination{name})
	if err != nil {
		return nil, err
	}
	if len(items) == 0 {
		return nil, mg.errAbsent(name, "")
	}
	return &items[0], nil
}

// describe returns those of the named destinations that exist.
func (mg *management) describe(ctx context.Context, names []message.Destination,
) ([]operate.Destination, error) {
	out := make([]operate.Destination, 0, len(names))
	waits := waitExplainer{Broker: mg.b}
	post := mg.b.loop.Post
	if len(names) == 1 { // a JMX agent asks once for each attribute of each destination
		post = mg.b.doOnLoop
	}
	for part := range slices.Chunk(names, detailSlice) {
		details, err := askLoopBy(ctx, mg.b, post, func(done func([]inspect.DestinationDetail, error)) {
			details := mg.b.core.Details(part)
			at := func(i int) *inspect.DestinationStatus { return &details[i].DestinationStatus }
			for i, reasons := range waits.reasonsOf(unconsumedBySize(len(details), at), at) {
				details[i].Waits = append(details[i].Waits, reasons...)
			}
			done(details, nil)
		})
		if err != nil {
			return nil, err
		}
		for i := range details {
			out = append(out, operate.FromDetail(&details[i]))
		}
	}
	return out, nil
}

// Durables implements operate.Queries.
func (mg *management) Durables(ctx context.Context) (manage.List[manage.Subscription], error) {
	return readLoop(ctx, mg.b, func() manage.List[manage.Subscription] {
		mg.b.core.ReadOldestOfDurables()
		var s manage.Status
		s.FromBroker(inspect.Status{Subscriptions: mg.b.core.Subscriptions()}, nil)
		s.MarkOrphans(mg.b.bridgeManager.Orphans())
		return s.Subscriptions
	})
}

// Events implements operate.Queries.
func (mg *management) Events(_ context.Context, after int64) (manage.List[operate.Event], error) {
	return mg.b.recent.After(after), nil
}
