package server

import (
	"context"

	"hopwire/internal/broker/admin"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/network"
	"hopwire/internal/manage"
	"hopwire/internal/manage/guard"
	"hopwire/internal/manage/operate"
)

// outcome is the result of an operation on the loop.
type outcome[T any] struct {
	value T
	err   error
}

// changeOnLoop is askLoop for an operator's change, which it refuses to a read-only operator. by
// names the operator, for the log.
func changeOnLoop[T any](ctx context.Context, b *Broker, do func(by string, done func(T, error)),
) (value T, err error) {
	if err := manage.MayChange(ctx); err != nil {
		return value, err
	}
	return askLoop(ctx, b, func(done func(T, error)) { do(manage.Operator(ctx), done) })
}

// changeLater is changeOnLoop for a change without a result.
func (mg *management) changeLater(ctx context.Context, do func(by string, done func(error))) error {
	_, err := changeOnLoop(ctx, mg.b, func(by string, done func(struct{}, error)) {
		do(by, func(err error) { done(struct{}{}, err) })
	})
	return err
}

// changeNow is changeLater for a change that is complete when do returns.
func (mg *management) changeNow(ctx context.Context, do func(by string) error) error {
	return mg.changeLater(ctx, func(by string, done func(error)) { done(do(by)) })
}

// askLoop starts a request on the loop and waits for its result.
func askLoop[T any](ctx context.Context, b *Broker, do func(done func(T, error)),
) (value T, err error) {
	return askLoopBy(ctx, b, b.loop.Post, do)
}

// askLoopBy is like askLoop, with the function that passes the request to the loop.
func askLoopBy[T any](ctx context.Context, b *Broker, post func(func()) bool,
	do func(done func(T, error))) (value T, err error) {
	answer := make(chan outcome[T], 1)
	if !post(func() { do(func(value T, err error) { answer <- outcome[T]{value, err} }) }) {
		return value, b.errStopped()
	}
	select {
	case o := <-answer:
		return o.value, o.err
	case <-ctx.Done():
		return value, ctx.Err()
	case <-b.done:
		return value, b.errStopped()
	}
}

// Decide commits or rolls back a prepared XA transaction without its transaction manager.
func (mg *management) Decide(ctx context.Context, xid string, commit bool) error {
	return mg.changeLater(ctx, func(by string, done func(error)) {
		mg.b.core.ForceXA(xid, commit, by, done)
	})
}

// Purge implements operate.Changes.
func (mg *management) Purge(ctx context.Context, queue, cutoff string) (*manage.Purged, error) {
	r, err := parseSelection(queue, "", nil, operate.Shown{Cutoff: cutoff})
	if err != nil {
		return nil, err
	}
	p, err := changeOnLoop(ctx, mg.b, func(by string, done func(admin.Purged, error)) {
		mg.b.core.PurgeUpTo(r.Queue, r.Cutoff, guard.PermitOf(ctx), by, done)
	})
	if err != nil {
		return nil, err
	}
	return manage.FromPurged(p), nil
}

// Remove implements operate.Changes. A topic is given as topic://NAME.
func (mg *management) Remove(ctx context.Context, destination, cutoff string,
) (*manage.Removed, error) {
	counted, err := parseSelection(destination, "", nil, operate.Shown{Cutoff: cutoff})
	if err != nil {
		return nil, err
	}
	r, err := changeOnLoop(ctx, mg.b, func(by string, done func(admin.Removed, error)) {
		mg.b.core.RemoveUpTo(counted.Queue, counted.Cutoff, by, done)
	})
	if err != nil {
		return nil, err
	}
	return manage.FromRemoved(r), nil
}

// RemoveDurable durably deletes a durable subscription with its messages.
func (mg *management) RemoveDurable(ctx context.Context, clientID, name string) (*manage.Removed,
	error) {
	r, err := changeOnLoop(ctx, mg.b, func(by string, done func(admin.Removed, error)) {
		mg.b.core.RemoveSubscription(clientID, name, by, done)
	})
	if err != nil {
		return nil, err
	}
	return manage.FromRemoved(r), nil
}

// AdoptDurable makes a running bridge forward the messages of an orphaned network durable
// subscription.
func (mg *management) AdoptDurable(ctx context.Context, clientID, name,
	peer string) (*manage.Adopted,
	error) {
	return changeOnLoop(ctx, mg.b, func(by string, done func(*manage.Adopted, error)) {
		p, err := mg.b.bridgeManager.Adopt(network.DurableKey{ClientID: clientID, Name: name}, peer)
		if err != nil {
			done(nil, err)
			return
		}
		mg.b.core.Adopted(&p, by, func() {
			done(&manage.Adopted{Size: p.Size, Connector: p.Connector, Peer: p.PeerName}, nil)
		})
	})
}

// parseName parses a destination name. It refuses consumer options rather than ignore them.
func parseName(text string) (message.Destination, error) {
	name, options := message.ParseDestination(text, message.Queue)
	if options != "" {
		return name, message.Errorf(message.IllegalState, "%s: consumer options are not part of a name;"+
			" write %s", text, name)
	}
	return name, nil
}

// parseSingleName is parseName for operations on one destination: it refuses a list. A wildcard is
// taken literally, because a client can create a destination of that name by sending to it.
func parseSingleName(text string) (message.Destination, error) {
	name, err := parseName(text)
	if err == nil && name.IsComposite() {
		return name, message.Errorf(message.IllegalState, "%s is a list of destinations; name one", name)
	}
	return name, err
}

// controlSubject adapts a Broker to operate.Subject, for the control socket.
type controlSubject struct{ *Broker }

// Presence implements operate.Subject.
func (m controlSubject) Presence() *manage.Presence {
	return &manage.Presence{Broker: m.Name(), PID: pid, NotReady: m.notReady(),
		NotLive: m.notLive(), Group: m.members()}
}

// Stop implements operate.Subject.
func (m controlSubject) Stop() { m.requestStop("requested by hopwire stop") }

// ChangeConnector implements operate.Changes.
func (m controlSubject) ChangeConnector(ctx context.Context, action, target string,
) ([]string, error) {
	switch action {
	case manage.StartConnector:
		return nil, m.StartConnector(ctx, target)
	case manage.StopConnector:
		return nil, m.StopConnector(ctx, target)
	case manage.RemoveConnector:
		return nil, m.RemoveConnector(ctx, target)
	case manage.AddConnector:
		if !m.options.AllowNewConnectors {
			return nil, message.Errorf(message.Denied, "adding a connector requires a broker started with"+
				" --allow-new-connectors, because it sends messages to a peer that is not configured")
		}
		return m.AddConnector(ctx, target)
	}
	return nil, message.Errorf(message.IllegalState, "unknown connector action %q", action)
}
