package guard

import (
	"cmp"
	"context"
	"slices"

	"hopwire/internal/broker/access"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// acting returns the context in which the model makes a change, if the operator's role allows that
// and check passes. check is called only for an operator whose permissions may not suffice.
func (g guard) acting(ctx context.Context, check func(*operator) error,
) (context.Context, *operator, error) {
	if err := manage.MayAct(ctx); err != nil {
		return nil, nil, err
	}
	o, err := g.operatorOf(ctx)
	if o != nil {
		err = check(o)
	}
	return manage.Permitted(ctx), o, err
}

// needs returns the check for a change that needs permissions on one destination.
func needs(perms []access.Permission, name string) func(*operator) error {
	return func(o *operator) error { return o.require(perms, parse(name)) }
}

// Create implements operate.Changes.
func (g guard) Create(ctx context.Context, destination string) error {
	ctx, _, err := g.acting(ctx, needs(toCreate, destination))
	if err != nil {
		return err
	}
	return g.Operations.Create(ctx, destination)
}

// Pause implements operate.Operations.
func (g guard) Pause(ctx context.Context, queue string, paused bool) error {
	ctx, _, err := g.acting(ctx, needs(toManage, queue))
	if err != nil {
		return err
	}
	return g.Operations.Pause(ctx, queue, paused)
}

// Apply implements operate.Operations.
func (g guard) Apply(ctx context.Context, r operate.MessageRequest,
	progress func(operate.Applied)) (*operate.Applied, error) {
	ctx, o, err := g.acting(ctx, func(o *operator) error {
		switch from := parse(r.Queue); {
		case !o.hasSome(toManage, from):
			return o.refuse(toManage, from)
		case r.Action == operate.Move || r.Action == operate.Copy:
			return g.checkTarget(ctx, o, parse(cmp.Or(r.To, r.Queue)))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if o != nil {
		ctx = o.withPermit(ctx, toManage)
	}
	return g.Operations.Apply(ctx, r, progress)
}

// checkTarget applies the rules of a client's send. So a virtual topic needs no permission on the
// queues that it feeds, and a new destination needs the permission to create it.
func (g guard) checkTarget(ctx context.Context, o *operator, to message.Destination) error {
	if err := o.require(toSend, to); err != nil {
		return err
	}
	for _, member := range to.Split() {
		if member.IsTemp() || o.has(toCreate, member) {
			continue
		}
		_, err := g.Operations.Destination(ctx, member.String())
		if message.KindOf(err) == message.NotFound {
			return o.refuse(toCreate, member)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// Purge implements operate.Changes. It spares the dead letters of others.
func (g guard) Purge(ctx context.Context, queue, cutoff string) (*manage.Purged, error) {
	ctx, o, err := g.acting(ctx, func(o *operator) error {
		if !o.hasSome(toManage, parse(queue)) {
			return o.refuse(toManage, parse(queue))
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	if o != nil {
		ctx = o.withPermit(ctx, toManage)
	}
	return g.Operations.Purge(ctx, queue, cutoff)
}

// foreign is the admin.Permit for the messages that another one does not cover.
type foreign struct{ *permit }

// Covers implements admin.Permit.
func (f foreign) Covers(owner message.Destination) bool { return !f.permit.Covers(owner) }

// Remove implements operate.Changes. It refuses to delete the dead letters of others.
func (g guard) Remove(ctx context.Context, destination, cutoff string) (*manage.Removed, error) {
	ctx, o, err := g.acting(ctx, needs(toManage, destination))
	if err != nil {
		return nil, err
	}
	if d := parse(destination); o != nil && d.IsQueue() && len(o.deadLetters.Sources(d)) > 0 {
		ofOthers := context.WithValue(ctx, permitKey{}, foreign{&permit{operator: o, perms: toManage}})
		found, err := g.Operations.Search(ofOthers,
			operate.SearchRequest{Queue: destination, Cutoff: cutoff}, nil)
		if err != nil {
			return nil, err
		}
		if found.Matched > 0 {
			return nil, message.Errorf(message.Denied, "%s has dead letters of destinations that user"+
				" %.100q may not manage; purge it to delete the user's own", d, o.User)
		}
		cutoff = found.Cutoff // it fails if another message arrives meanwhile
	}
	return g.Operations.Remove(ctx, destination, cutoff)
}

// RemoveJob implements operate.Changes.
func (g guard) RemoveJob(ctx context.Context, id string) error {
	ctx, _, err := g.acting(ctx, func(o *operator) error {
		page, err := g.Operations.Browse(o.withPermit(ctx, toManage),
			operate.BrowseRequest{Job: id, Limit: 1})
		if err == nil && len(page.Items) == 0 {
			return message.Errorf(message.NotFound, "there is no scheduled message with the job id %.200s",
				id)
		}
		return err
	})
	if err != nil {
		return err
	}
	return g.Operations.RemoveJob(ctx, id)
}

// sending returns the context for a send that logs in as user, or as the operator if that is "".
func (g guard) sending(ctx context.Context, destination, user string) (context.Context, error) {
	if l := manage.LimitsOf(ctx); l != nil && l.Anonymous && user != "" {
		return manage.Permitted(ctx), nil // the broker checks that login and its permissions
	}
	ctx, _, err := g.acting(ctx,
		func(o *operator) error { return g.checkTarget(ctx, o, parse(destination)) })
	return ctx, err
}

// Send implements operate.Changes.
func (g guard) Send(ctx context.Context, r operate.SendRequest) (string, error) {
	ctx, err := g.sending(ctx, r.Destination, r.User)
	if err != nil {
		return "", err
	}
	return g.Operations.Send(ctx, r)
}

// SendFile implements operate.Changes.
func (g guard) SendFile(ctx context.Context, r operate.SendFileRequest) (int, error) {
	ctx, err := g.sending(ctx, r.Destination, r.User)
	if err != nil {
		return 0, err
	}
	return g.Operations.SendFile(ctx, r)
}

// AsClient implements operate.Changes.
func (g guard) AsClient(ctx context.Context, destination string, consumes bool,
) (context.Context, error) {
	ctx, _, err := g.acting(ctx, func(o *operator) error {
		d := parse(destination)
		switch {
		case !consumes:
			return g.checkTarget(ctx, o, d)
		case !o.has(toRead, d):
			return o.refuse(toRead, d)
		}
		// A consumer takes whichever message is next, and a wildcard may match any dead letter queue.
		hasHidden := func(target message.Destination) bool { return !o.seesAll(target) }
		if !o.seesAll(d) || slices.ContainsFunc(o.deadLetters.SharedIn(d), hasHidden) {
			return message.Errorf(message.Denied, "%.200s can have dead letters that user %.100q may not"+
				" read; browse it with the console or the JSON API", d, o.User)
		}
		return nil
	})
	return ctx, err
}
