package server

import (
	"context"
	"slices"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/message"
	"hopwire/internal/session"
)

// detailSlice is how many destinations are described in one event of the loop.
const detailSlice = 1000

// readLoop calls f on the loop and returns its result.
func readLoop[T any](ctx context.Context, b *Broker, f func() T) (T, error) {
	return askLoop(ctx, b, func(done func(T, error)) { done(f(), nil) })
}

// Overview implements operate.Queries.
func (b *Broker) Overview(ctx context.Context) (*operate.Overview, error) {
	o, err := b.overview(ctx, func() {})
	if err != nil {
		return nil, err
	}
	for i := range o.Status.Bridges {
		o.Status.Bridges[i].Demands = nil
	}
	return o, nil
}

// overview is Overview with the demands of the bridges. It calls also on the loop.
func (b *Broker) overview(ctx context.Context, also func()) (*operate.Overview, error) {
	type snapshot struct {
		core    inspect.Status
		sums    inspect.Sums
		frames  session.FrameStats
		bridges []manage.Bridge
	}
	x, err := readLoop(ctx, b, func() (x snapshot) {
		x.core, x.sums = b.core.Summary()
		x.frames, x.bridges = b.hub.FrameStats(), b.bridges()
		also()
		return x
	})
	if err != nil {
		return nil, err
	}
	s := b.newStatus(x.core, x.frames, x.bridges)
	health := operate.HealthOf(s)
	s.Destinations = nil
	return &operate.Overview{Status: *s, Counts: operate.FromSums(x.sums), Health: health,
		NowMs: time.Now().UnixMilli()}, nil
}

// Destinations implements operate.Queries.
func (b *Broker) Destinations(ctx context.Context, q operate.DestinationQuery,
) (*operate.DestinationPage, error) {
	selection, err := operate.NewSelection(q)
	if err == nil {
		_, err = readLoop(ctx, b, func() struct{} {
			selection.Collect(b.core.Gauges())
			return struct{}{}
		})
	}
	if err != nil {
		return nil, err
	}
	names, total := selection.Page()
	items, err := b.describe(ctx, names)
	if err != nil {
		return nil, err
	}
	return &operate.DestinationPage{Total: total, Items: items}, nil
}

// Destination implements operate.Queries.
func (b *Broker) Destination(ctx context.Context, text string) (*operate.Destination, error) {
	name, err := parseSingleName(text)
	if err != nil {
		return nil, err
	}
	items, err := b.describe(ctx, []message.Destination{name})
	if err != nil {
		return nil, err
	}
	if len(items) == 0 {
		return nil, message.Errorf(message.NotFound, "broker %s has no %s", b.config.Name, name)
	}
	return &items[0], nil
}

// describe returns those of the named destinations that exist.
func (b *Broker) describe(ctx context.Context, names []message.Destination,
) ([]operate.Destination, error) {
	out := make([]operate.Destination, 0, len(names))
	waits := waitExplainer{Broker: b}
	for part := range slices.Chunk(names, detailSlice) {
		details, err := readLoop(ctx, b, func() []inspect.DestinationDetail {
			details := b.core.Details(part)
			for i, reasons := range waits.reasonsOfLargest(len(details),
				func(i int) *inspect.DestinationStatus { return &details[i].DestinationStatus }) {
				details[i].Waits = append(details[i].Waits, reasons...)
			}
			return details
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
func (b *Broker) Durables(ctx context.Context) (manage.List[manage.Subscription], error) {
	return readLoop(ctx, b, func() manage.List[manage.Subscription] {
		var s manage.Status
		s.FromBroker(inspect.Status{Subscriptions: b.core.Subscriptions()}, nil)
		s.MarkOrphans(b.bridgeManager.Orphans())
		return s.Subscriptions
	})
}

// Events implements operate.Queries.
func (b *Broker) Events(after int64) manage.List[operate.Event] { return b.recent.After(after) }

// Browse implements operate.Queries. The loop only collects the messages; they are decoded on the
// caller's goroutine.
func (b *Broker) Browse(ctx context.Context, r operate.BrowseRequest) (*operate.MessagePage,
	error) {
	request, err := parseBrowse(r)
	if err != nil {
		return nil, err
	}
	var ( // the loop fills these, and has finished unless there is an error
		page   operate.MessagePage
		listed []admin.Listed
		bytes  int64
		names  = map[message.BrokerID]string{}
	)
	request.Visit = func(x admin.Listed) bool {
		bytes += x.Message.Size()
		page.More = len(listed) == r.Limit || len(listed) > 0 && bytes > operate.MaxBrowseBytes
		if !page.More {
			x.Message = x.Message.Clone()
			listed = append(listed, x)
			for _, id := range x.Message.BrokerPath {
				names[id] = b.core.BrokerName(id)
			}
		}
		return !page.More && r.ID == ""
	}
	result, err := b.scan(ctx, request, nil)
	if err != nil {
		return nil, err
	}
	page.Total = result.Total
	inflateBytes := operate.MaxBrowseBytes
	for _, x := range listed {
		page.Items = append(page.Items, operate.FromListed(x, r.BodyBytes, names, &inflateBytes))
	}
	return &page, nil
}

func parseBrowse(r operate.BrowseRequest) (out admin.Request, err error) {
	switch {
	case r.Limit < 1 || r.Limit > operate.MaxBrowse:
		return out, message.Errorf(message.IllegalState, "the limit must be from 1 to %d",
			operate.MaxBrowse)
	case r.Offset < 0 || r.BodyBytes < 0:
		return out, message.Errorf(message.IllegalState, "the offset and the body size must not be"+
			" negative")
	case r.ID != "":
		out.IDs = map[string]bool{r.ID: true}
	}
	out.Action, out.Skip = admin.List, r.Offset
	if out.Queue, err = parseSingleName(r.Queue); err == nil {
		out.Selector, err = parseSelector(r.Selector)
	}
	return out, err
}
