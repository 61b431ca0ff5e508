package guard

import (
	"context"
	"io"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/broker/admin"
	"hopwire/internal/broker/trace"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// permit implements admin.Permit. Its fields belong to the loop.
type permit struct {
	operator *operator
	perms    []access.Permission
	decided  map[message.Destination]bool // by the map in decider
	decider  Map
}

// maxDecided limits the decisions that a permit remembers.
const maxDecided = 1000

// Covers implements admin.Permit. A reload also applies to a request that is running.
func (p *permit) Covers(owner message.Destination) bool {
	m := p.operator.broker.AuthorizationMap()
	if p.decided == nil || m != p.decider || len(p.decided) >= maxDecided {
		p.decided, p.decider = map[message.Destination]bool{}, m
	}
	covers, isDecided := p.decided[owner]
	if !isDecided {
		covers = p.operator.has(p.perms, owner)
		p.decided[owner] = covers
	}
	return covers
}

// MayWrite implements admin.Permit.
func (p *permit) MayWrite(to message.Destination, exists bool) bool {
	return p.operator.has(toSend, to) && (exists || p.operator.has(toCreate, to))
}

type permitKey struct{}

// PermitOf returns the limit that the model must apply to each message of a request, or nil.
func PermitOf(ctx context.Context) admin.Permit {
	p, _ := ctx.Value(permitKey{}).(admin.Permit)
	return p
}

func (o *operator) withPermit(ctx context.Context, perms []access.Permission) context.Context {
	return context.WithValue(ctx, permitKey{}, &permit{operator: o, perms: perms})
}

// reading returns the context for a request that reads the messages of a destination.
func (g guard) reading(ctx context.Context, d message.Destination) (context.Context, error) {
	o, err := g.operatorOf(ctx)
	switch {
	case o == nil:
		return ctx, err
	case o.Blind:
		return nil, o.refuse(toRead, d)
	}
	for _, member := range d.Split() {
		// As for a client, a wildcard yields those of its matches that may be read.
		if !member.IsZero() && !member.IsPattern() && !o.hasSome(toRead, member) {
			return nil, o.refuse(toRead, member)
		}
	}
	return o.withPermit(ctx, toRead), nil
}

// Browse implements operate.Queries.
func (g guard) Browse(ctx context.Context, r operate.BrowseRequest) (*operate.MessagePage, error) {
	var source message.Destination // that of a job is not known before the job is read
	switch {
	case manage.LimitsOf(ctx) == nil:
	case r.RetainedOf != "":
		source = parse(r.RetainedOf)
	case r.Subscription != "":
		s, err := g.PartialStatus(ctx,
			operate.StatusQuery{ClientID: r.ClientID, Subscription: r.Subscription})
		if err != nil {
			return nil, err
		}
		if len(s.Subscriptions) > 0 {
			source = parse(s.Subscriptions[0].Destination)
		}
	case r.Job == "":
		source = parse(r.Queue)
	}
	ctx, err := g.reading(ctx, source)
	if err != nil {
		return nil, err
	}
	return g.Operations.Browse(ctx, r)
}

// Search implements operate.Searches.
func (g guard) Search(ctx context.Context, r operate.SearchRequest,
	progress func(*operate.SearchResult)) (*operate.SearchResult, error) {
	ctx, err := g.reading(ctx, parse(r.Queue))
	if err != nil {
		return nil, err
	}
	return g.Operations.Search(ctx, r, progress)
}

// Export implements operate.Searches.
func (g guard) Export(ctx context.Context, r operate.SearchRequest, w io.Writer) error {
	ctx, err := g.reading(ctx, parse(r.Queue))
	if err != nil {
		return err
	}
	return g.Operations.Export(ctx, r, w)
}

// Watch implements operate.Watching.
func (g guard) Watch(ctx context.Context, r operate.WatchRequest, show func(*operate.Traffic),
) error {
	ctx, err := g.reading(ctx, parse(r.Destination))
	if err != nil {
		return err
	}
	return g.Operations.Watch(ctx, r, show)
}

// Jobs implements operate.Operations. A job's schedule consists of its message's properties.
func (g guard) Jobs(ctx context.Context, destination string) (manage.List[operate.Job], error) {
	jobs, err := g.Operations.Jobs(ctx, destination)
	return limited(ctx, g, jobs, err, func(o *operator) manage.List[operate.Job] {
		for i, j := range jobs {
			if !o.seesAll(operate.ParseListed(j.Destination)) {
				jobs[i] = operate.Job{ID: j.ID, Destination: j.Destination, DueMs: j.DueMs, Fired: j.Fired,
					Redelivery: j.Redelivery, ArrivedMs: j.ArrivedMs, IsDelayed: j.IsDelayed}
			}
			jobs[i].Foreign = !o.has(toManage, operate.ParseListed(j.Destination))
		}
		return jobs
	})
}

// Trace implements operate.Network. This broker's map also judges the steps on other brokers.
func (g guard) Trace(ctx context.Context, q operate.TraceQuery) (*operate.Trace, error) {
	t, err := g.Operations.Trace(ctx, q)
	return limited(ctx, g, t, err, func(o *operator) *operate.Trace {
		ownDeadLetters := map[string]bool{} // by message id
		for _, s := range t.Steps {
			if s.Step == string(trace.DeadLettered) && o.seesAll(operate.ParseListed(s.Destination)) {
				ownDeadLetters[s.MessageID] = true
			}
		}
		t.Steps = slices.DeleteFunc(t.Steps, func(s operate.TraceStep) bool {
			at := operate.ParseListed(s.Destination)
			isOwnDeadLetter := ownDeadLetters[s.MessageID] && len(o.deadLetters.Sources(at)) > 0
			return !isOwnDeadLetter && !o.seesAll(at)
		})
		t.More = t.More && len(t.Steps) > 0
		return t
	})
}

// limited returns the answer of a query, or what restrict makes of it for an operator with limits.
func limited[T any](ctx context.Context, g guard, answer T, err error, restrict func(*operator) T,
) (none T, _ error) {
	if err != nil {
		return none, err
	}
	switch o, err := g.operatorOf(ctx); {
	case err != nil:
		return none, err
	case o == nil:
		return answer, nil
	default:
		return restrict(o), nil
	}
}
