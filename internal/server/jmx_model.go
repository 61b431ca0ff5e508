package server

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"slices"

	"hopwire/client"
	"hopwire/internal/broker/event"
	"hopwire/internal/broker/inspect"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// readQuickly is readLoop for a small query, which may run on the caller's goroutine.
func readQuickly[T any](ctx context.Context, b *Broker, f func() T) (T, error) {
	return askLoopBy(ctx, b, b.doOnLoop, func(done func(T, error)) { done(f(), nil) })
}

// Endpoints implements operate.MBeans.
func (m controlSubject) Endpoints(ctx context.Context, q operate.EndpointQuery,
) (*operate.Endpoints, error) {
	found, err := readQuickly(ctx, m.Broker, func() inspect.Endpoints { return m.core.Endpoints(q) })
	if err != nil {
		return nil, err
	}
	return &operate.Endpoints{Clients: *operate.FromClients(m.Name(), found.Clients),
		Durables: found.Durables}, nil
}

// TempUsage implements operate.MBeans.
func (m controlSubject) TempUsage(ctx context.Context) (*operate.TempSpace, error) {
	return readQuickly(ctx, m.Broker, func() *operate.TempSpace {
		s := m.core.TempStatus()
		return &operate.TempSpace{UsedBytes: s.DiskBytes, LimitBytes: s.LimitBytes}
	})
}

// CreateDurable implements operate.MBeans. It subscribes as a client and disconnects, so that the
// other brokers learn of the subscription as they do of any other.
func (m controlSubject) CreateDurable(ctx context.Context, clientID, name, topic, selector string,
) error {
	secret := rand.Text()
	withdraw, err := changeOnLoop(context.WithoutCancel(ctx), m.Broker,
		func(_ string, done func(func(), error)) {
			done(m.core.AdmitOperator(clientID, secret, nil), nil)
		})
	if err != nil {
		return err
	}
	defer m.loop.Post(withdraw)
	conn, err := operate.Connect(ctx, m, client.WithClientID(clientID), client.WithLogin("", secret))
	if err == nil {
		var session *client.Session
		if session, err = conn.Session(ctx, client.ClientAck); err == nil {
			_, err = session.Consumer(ctx, client.Topic(topic), client.WithDurable(name),
				client.WithSelector(selector), client.WithPrefetchSize(0))
		}
		err = cmp.Or(err, conn.Close(ctx))
	}
	if refusal, isRefused := errors.AsType[*client.BrokerError](err); isRefused {
		return refusal // the client's error names an address that the connection has not used
	}
	if err == nil {
		m.log.Info("durable subscription created", "clientId", clientID, "name", name,
			"destination", "topic://"+topic, "by", manage.Operator(ctx))
	}
	return err
}

// SetTransportConnector implements operate.MBeans.
func (m controlSubject) SetTransportConnector(ctx context.Context, name string, isOpen bool) error {
	if err := manage.MayChange(ctx); err != nil {
		return err
	}
	report := func(how string) {
		e := event.Event{Kind: event.AdminAction, By: manage.Operator(ctx),
			Text: "transport connector " + name + " was " + how}
		m.loop.Post(func() { m.events.Broker(e) })
	}
	for _, l := range m.allListeners() {
		if l.config.Name != name || l.IsSuspended() != isOpen {
			continue
		}
		if !isOpen {
			l.Suspend()
			report("stopped")
		} else if err := l.Resume(); err != nil {
			return message.Errorf(message.Unavailable, "connector %s: %w", name, err)
		} else {
			report("started")
		}
	}
	if !isOpen {
		return nil
	}
	isOpened, err := m.openLate(name)
	if isOpened {
		report("started")
	}
	return err
}

// IsTransportConnectorOpen implements operate.MBeans.
func (m controlSubject) IsTransportConnectorOpen(name string) bool {
	return slices.ContainsFunc(m.allListeners(),
		func(l listener) bool { return l.config.Name == name && !l.IsSuspended() })
}

// connectorErrors says of each transport connector that accepts no clients why that is so.
func (b *Broker) connectorErrors() []string {
	lines := slices.Clip(b.unopened)
	for _, l := range b.allListeners() {
		if l.IsSuspended() && l.config.AutoStart {
			lines = append(lines, "connector "+l.config.Name+" was stopped over JMX; call start on its"+
				" MBean, or restart the broker")
		}
	}
	return lines
}
