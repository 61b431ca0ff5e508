package server

import (
	"context"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// progressInterval is how often Apply reports its progress.
const progressInterval = 200 * time.Millisecond

// Operations implements operate.Subject.
func (m controlSubject) Operations() (operate.Operations, error) { return m, nil }

// Clients implements operate.Operations.
func (b *Broker) Clients(ctx context.Context) (*operate.Clients, error) {
	clients, err := readLoop(ctx, b, b.core.Clients)
	if err != nil {
		return nil, err
	}
	return operate.FromClients(b.config.Name, clients), nil
}

// CloseConnection implements operate.Operations.
func (b *Broker) CloseConnection(ctx context.Context, id string) error {
	return b.changeNow(ctx, func(by string) error { return b.core.CloseConnection(id, by) })
}

// Pause implements operate.Operations.
func (b *Broker) Pause(ctx context.Context, queue string, paused bool) error {
	name, err := parseSingleName(queue)
	if err != nil {
		return err
	}
	return b.changeNow(ctx, func(by string) error { return b.core.Pause(name, paused, by) })
}

// Create implements operate.Changes.
func (b *Broker) Create(ctx context.Context, destination string) error {
	name, err := parseSingleName(destination)
	if err != nil {
		return err
	}
	return b.changeLater(ctx, func(by string, done func(error)) { b.core.Create(name, by, done) })
}

// Apply implements operate.Operations.
func (b *Broker) Apply(ctx context.Context, r operate.MessageRequest,
	progress func(operate.Applied)) (*operate.Applied, error) {
	if err := manage.MayChange(ctx); err != nil {
		return nil, err
	}
	request, err := parseRequest(r)
	if err != nil {
		return nil, err
	}
	request.By = manage.Operator(ctx)
	return b.scan(ctx, request, progress)
}

// scan runs a request on the loop until it ends or ctx is cancelled.
func (b *Broker) scan(ctx context.Context, request admin.Request,
	progress func(operate.Applied)) (*operate.Applied, error) {
	var scan *admin.Scan // used on the loop only
	result, sofar := make(chan outcome[admin.Result], 1), make(chan admin.Result, 1)
	onScan := func(f func()) {
		b.loop.Post(func() {
			if scan != nil {
				f()
			}
		})
	}
	b.loop.Post(func() {
		scan = b.core.Apply(request, func(r admin.Result, err error) {
			result <- outcome[admin.Result]{r, err}
		})
	})
	tick := time.NewTicker(progressInterval)
	defer tick.Stop()
	for {
		select {
		case o := <-result:
			return new(operate.FromResult(o.value)), o.err
		case <-tick.C:
			onScan(func() {
				if len(sofar) == 0 {
					sofar <- scan.Progress()
				}
			})
		case p := <-sofar:
			if progress != nil {
				progress(operate.FromResult(p))
			}
		case <-ctx.Done():
			onScan(func() { scan.Cancel() })
			return nil, ctx.Err()
		case <-b.done:
			if len(result) == 0 {
				return nil, b.errStopped()
			}
		}
	}
}

var actions = map[operate.Action]admin.Action{operate.Delete: admin.Delete,
	operate.Move: admin.Move, operate.Copy: admin.Copy, operate.Retry: admin.Retry}

func parseRequest(r operate.MessageRequest) (out admin.Request, err error) {
	action, known := actions[r.Action]
	switch {
	case !known:
		return out, message.Errorf(message.IllegalState, "unknown action %.40q", r.Action)
	case r.Limit < 0:
		return out, message.Errorf(message.IllegalState, "the limit must not be negative")
	case len(r.IDs) > operate.MaxMessageIDs:
		return out, message.Errorf(message.IllegalState, "name at most %d message ids at a time",
			operate.MaxMessageIDs)
	case r.IDs != nil:
		out.IDs = map[string]bool{}
		for _, id := range r.IDs {
			out.IDs[id] = true
		}
	}
	out.Action, out.Limit = action, r.Limit
	if out.Queue, err = parseSingleName(r.Queue); err != nil {
		return out, err
	}
	if r.Action == operate.Move || r.Action == operate.Copy {
		if out.To, err = parseSingleName(r.To); err != nil {
			return out, err
		}
	}
	out.Selector, err = parseSelector(r.Selector)
	return out, err
}

func parseSelector(text string) (*selector.Selector, error) {
	s, err := selector.Parse(text)
	if err != nil {
		return nil, message.Errorf(message.InvalidSelector, "the selector is invalid: %w", err)
	}
	return s, nil
}
