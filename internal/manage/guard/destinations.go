package guard

import (
	"context"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// Destinations implements operate.Queries.
func (g guard) Destinations(ctx context.Context, q operate.DestinationQuery,
) (*operate.DestinationPage, error) {
	o, err := g.operatorOf(ctx)
	if err != nil {
		return nil, err
	}
	page, err := g.Operations.Destinations(ctx, o.narrow(q))
	return o.offerAll(ctx, page), err
}

// DestinationKeys implements operate.Queries.
func (g guard) DestinationKeys(ctx context.Context, q operate.DestinationQuery,
) (*operate.Keys, error) {
	o, err := g.operatorOf(ctx)
	if err != nil {
		return nil, err
	}
	return g.Operations.DestinationKeys(ctx, o.narrow(q))
}

// Describe implements operate.Queries.
func (g guard) Describe(ctx context.Context, names []string) (*operate.DestinationPage, error) {
	o, err := g.operatorOf(ctx)
	if err != nil {
		return nil, err
	}
	page, err := g.Operations.Describe(ctx, names)
	return o.offerAll(ctx, page), err
}

// Destination implements operate.Queries.
func (g guard) Destination(ctx context.Context, name string) (*operate.Destination, error) {
	o, err := g.operatorOf(ctx)
	if err != nil {
		return nil, err
	}
	d, err := g.Operations.Destination(ctx, name)
	if err == nil {
		o.offer(ctx, d)
	}
	return d, err
}

// narrow applies DestinationQuery.Own. o may be nil.
func (o *operator) narrow(q operate.DestinationQuery) operate.DestinationQuery {
	if o != nil && q.Own {
		q.IsOwn = func(d message.Destination) bool {
			return o.hasSome(toRead, d) || (!d.IsTemp() && o.has(toSend, d))
		}
	}
	return q
}

// offerAll calls offer for each item of a page, which may be nil.
func (o *operator) offerAll(ctx context.Context, page *operate.DestinationPage,
) *operate.DestinationPage {
	for i := 0; page != nil && i < len(page.Items); i++ {
		o.offer(ctx, &page.Items[i])
	}
	return page
}

// offer sets what the operator may do with a destination. o may be nil.
func (o *operator) offer(ctx context.Context, d *operate.Destination) {
	acts := manage.MayAct(ctx) == nil
	d.May = &operate.Uses{Read: true, Send: acts, Manage: acts}
	if o == nil {
		return
	}
	name := operate.ParseListed(d.Name)
	d.May.Read = o.hasSome(toRead, name)
	d.May.Send = acts && o.has(toSend, name)
	d.May.Manage = acts && o.hasSome(toManage, name)
	d.May.OnlyOwnDeadLetters = d.May.Manage && !o.has(toManage, name)
}
