package server

import (
	"context"
	"strconv"
	"time"

	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/dest"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/selector"
	"hopwire/internal/manage"
	"hopwire/internal/manage/guard"
	"hopwire/internal/manage/operate"
	"hopwire/internal/manage/search"
)

// progressInterval is how often Apply reports its progress.
const progressInterval = 200 * time.Millisecond

// Clients implements operate.Operations.
func (mg *management) Clients(ctx context.Context) (*operate.Clients, error) {
	type snapshot struct {
		clients  []inspect.Client
		watchers []inspect.Watcher
	}
	x, err := readLoop(ctx, mg.b, func() snapshot {
		return snapshot{mg.b.core.Clients(), mg.b.core.Watchers()}
	})
	if err != nil {
		return nil, err
	}
	all := operate.FromClients(mg.b.config.Name, x.clients)
	all.AddWatchers(x.watchers)
	return all, nil
}

// CloseConnection implements operate.Operations.
func (mg *management) CloseConnection(ctx context.Context, id string) error {
	return mg.changeNow(ctx, func(by string) error { return mg.b.core.CloseConnection(id, by) })
}

// Pause implements operate.Operations.
func (mg *management) Pause(ctx context.Context, queue string, paused bool) error {
	name, err := parseSingleName(queue)
	if err != nil {
		return err
	}
	return mg.changeLater(ctx, func(by string, done func(error)) {
		mg.b.core.Pause(name, paused, by, done)
	})
}

// Create implements operate.Changes.
func (mg *management) Create(ctx context.Context, destination string) error {
	name, err := parseSingleName(destination)
	if err != nil {
		return err
	}
	return mg.changeLater(ctx, func(by string, done func(error)) { mg.b.core.Create(name, by, done) })
}

// Apply implements operate.Operations.
func (mg *management) Apply(ctx context.Context, r operate.MessageRequest,
	progress func(operate.Applied)) (*operate.Applied, error) {
	if err := manage.MayChange(ctx); err != nil {
		return nil, err
	}
	request, err := parseRequest(r)
	if err != nil {
		return nil, err
	}
	request.By = manage.Operator(ctx)
	if r.MessageFilter == (operate.MessageFilter{}) {
		return mg.scan(ctx, request, nil, progress)
	}
	matcher, err := search.NewMatcher(r.MessageFilter)
	if err != nil {
		return nil, err
	}
	result, err := mg.scan(ctx, request,
		func(x admin.Listed) bool { return matcher.MatchesStored(x.Message) }, progress)
	if result != nil && r.Position == "" { // the request with Begin has counted them for all steps
		result.Unreadable = matcher.Unreadable
	}
	return result, err
}

// screenCall is one call of an admin.Screen.
type screenCall struct {
	batch []admin.Listed
	done  func(selected []bool)
}

// memory estimates what the scan holds until its next call: a page, and one decoded body.
func (c screenCall) memory() int64 {
	var page, decoded int64
	for _, x := range c.batch {
		size := x.Message.Size()
		page += size
		if x.Message.Compressed {
			size = operate.MaxBrowseBytes // the most that it may expand to
		}
		decoded = max(decoded, size)
	}
	return max(page, admin.ScanPageBytes) + decoded
}

// answer tests the messages and posts the results, unless ctx ends first.
func (c screenCall) answer(ctx context.Context, b *Broker, selects func(admin.Listed) bool) {
	selected := make([]bool, len(c.batch))
	for i, x := range c.batch {
		if ctx.Err() != nil {
			return
		}
		selected[i] = selects(x)
	}
	b.loop.Post(func() { c.done(selected) })
}

// scan runs a request on the loop until it ends or ctx is cancelled. selects is a further condition
// that is tested on the caller's goroutine. It and progress may be nil.
func (mg *management) scan(ctx context.Context, request admin.Request,
	selects func(admin.Listed) bool,
	progress func(operate.Applied)) (*operate.Applied, error) {
	request.Permit = guard.PermitOf(ctx)
	var scan *admin.Scan // used on the loop only
	result, sofar := make(chan outcome[admin.Result], 1), make(chan admin.Result, 1)
	calls := make(chan screenCall, 1) // a scan waits for each answer, so the loop never blocks
	var share *readShare              // for the batches that selects gets
	if selects != nil {
		var err error
		if share, err = mg.reserveRead(ctx, operate.MaxBrowseBytes); err != nil {
			return nil, err
		}
		defer share.resize(0)
		request.Screen = func(batch []admin.Listed, done func([]bool)) {
			calls <- screenCall{batch, done}
		}
	}
	onScan := func(f func()) {
		mg.b.loop.Post(func() {
			if scan != nil {
				f()
			}
		})
	}
	mg.b.loop.Post(func() {
		scan = mg.b.core.Apply(request, func(r admin.Result, err error) {
			result <- outcome[admin.Result]{r, err}
		})
	})
	tick := time.NewTicker(progressInterval)
	defer tick.Stop()
	for {
		select {
		case o := <-result:
			return new(operate.FromResult(o.value)), o.err
		case call := <-calls:
			share.resize(call.memory())
			call.answer(ctx, mg.b, selects)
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
		case <-mg.b.done:
			if len(result) == 0 {
				return nil, mg.b.errStopped()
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
	case r.Rate != 0 && (r.Action == operate.Delete || !operate.IsRate(r.Rate)):
		return out, message.Errorf(message.IllegalState, "a rate is for a move, a copy or a retry, and"+
			" must be from one message an hour to %d a second", operate.MaxRate)
	}
	if out, err = parseSelection(r.Queue, r.Selector, r.IDs, r.Shown); err != nil {
		return out, err
	}
	out.Action, out.Limit = action, r.Limit
	out.IncludeDelivered = r.IncludeDelivered
	out.Force = r.Force
	out.DryRun = r.DryRun
	out.Begin = r.Begin
	if out.At, err = admin.ParsePosition(r.Position); err != nil {
		return out, err
	}
	if r.Rate > 0 {
		out.Interval = time.Duration(float64(time.Second) / r.Rate)
	}
	out.Consumed = r.Consumed
	if r.Action == operate.Move || r.Action == operate.Copy {
		out.To, err = parseSingleName(r.To)
	}
	return out, err
}

// parseSelection returns a request without an action. ids is nil for any.
func parseSelection(queue, selector string, ids []string, shown operate.Shown,
) (out admin.Request, err error) {
	switch {
	case max(len(ids), len(shown.Entries)) > operate.MaxMessageIDs:
		return out, message.Errorf(message.IllegalState, "name at most %d message ids at a time",
			operate.MaxMessageIDs)
	case ids != nil:
		out.IDs = map[string]bool{}
		for _, id := range ids {
			out.IDs[id] = true
		}
	}
	if out.Entries, err = parseEntries(shown.Entries); err != nil {
		return out, err
	}
	if out.Cutoff, err = dest.ParseCutoff(shown.Cutoff); err != nil {
		return out, err
	}
	if out.Queue, err = parseSingleName(queue); err == nil {
		out.Selector, err = parseSelector(selector)
	}
	return out, err
}

// parseEntries returns nil for nil.
func parseEntries(texts []string) (entries map[uint64]bool, err error) {
	if texts != nil {
		entries = map[uint64]bool{}
	}
	for _, text := range texts {
		sequence, err := strconv.ParseUint(text, 10, 64)
		if err != nil {
			return nil, message.Errorf(message.IllegalState, "%.100q is not the entry of a message", text)
		}
		entries[sequence] = true
	}
	return entries, nil
}

// cutoffOf returns the present cutoff of a queue or of its consumed messages, or zero if there is
// no such queue.
func (mg *management) cutoffOf(ctx context.Context, queue message.Destination, ofConsumed bool,
) (dest.Cutoff, error) {
	if ofConsumed {
		return readLoop(ctx, mg.b, func() dest.Cutoff { return mg.b.core.ConsumedCutoff(queue) })
	}
	return readLoop(ctx, mg.b, func() dest.Cutoff { return mg.b.core.Cutoff(queue) })
}

func parseSelector(text string) (*selector.Selector, error) {
	s, err := selector.Parse(text)
	if err != nil {
		return nil, message.Errorf(message.InvalidSelector, "the selector is invalid: %w", err)
	}
	return s, nil
}
