package server

import (
	"context"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/manage"
	"hopwire/internal/message"
	"hopwire/internal/selector"
)

// progressInterval is how often Apply reports its progress.
const progressInterval = 200 * time.Millisecond

// Operations implements manage.Subject.
func (m controlSubject) Operations() (manage.Operations, error) { return m.Broker, nil }

// Clients implements manage.Operations.
func (b *Broker) Clients(ctx context.Context) (*manage.Clients, error) {
	clients, err := askLoop(ctx, b, func(_ string, done func([]inspect.Client, error)) {
		done(b.core.Clients(), nil)
	})
	if err != nil {
		return nil, err
	}
	return manage.FromClients(b.config.Name, clients), nil
}

// CloseConnection implements manage.Operations.
func (b *Broker) CloseConnection(ctx context.Context, id string) error {
	_, err := askLoop(ctx, b, func(by string, done func(struct{}, error)) {
		done(struct{}{}, b.core.CloseConnection(id, by))
	})
	return err
}

// Pause implements manage.Operations.
func (b *Broker) Pause(ctx context.Context, queue string, paused bool) error {
	name, err := parseSingleName(queue)
	if err != nil {
		return err
	}
	_, err = askLoop(ctx, b, func(by string, done func(struct{}, error)) {
		done(struct{}{}, b.core.Pause(name, paused, by))
	})
	return err
}

// Apply implements manage.Operations.
func (b *Broker) Apply(ctx context.Context, r manage.MessageRequest,
	progress func(manage.Applied)) (*manage.Applied, error) {
	request, err := parseRequest(r)
	if err != nil {
		return nil, err
	}
	request.By = manage.Operator(ctx)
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
			return new(manage.FromResult(o.value)), o.err
		case <-tick.C:
			onScan(func() {
				if len(sofar) == 0 {
					sofar <- scan.Progress()
				}
			})
		case p := <-sofar:
			if progress != nil {
				progress(manage.FromResult(p))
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

var actions = map[manage.Action]admin.Action{manage.Delete: admin.Delete, manage.Move: admin.Move,
	manage.Copy: admin.Copy, manage.Retry: admin.Retry}

func parseRequest(r manage.MessageRequest) (out admin.Request, err error) {
	action, known := actions[r.Action]
	switch {
	case !known:
		return out, message.Errorf(message.IllegalState, "unknown action %.40q", r.Action)
	case r.Limit < 0:
		return out, message.Errorf(message.IllegalState, "the limit must not be negative")
	case len(r.IDs) > manage.MaxMessageIDs:
		return out, message.Errorf(message.IllegalState, "name at most %d message ids at a time",
			manage.MaxMessageIDs)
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
	if r.Action == manage.Move || r.Action == manage.Copy {
		if out.To, err = parseSingleName(r.To); err != nil {
			return out, err
		}
	}
	if out.Selector, err = selector.Parse(r.Selector); err != nil {
		return out, message.Errorf(message.InvalidSelector, "the selector is invalid: %w", err)
	}
	return out, nil
}
