package server

import (
	"context"

	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/message"
)

// Map returns this broker with its neighbours.
func (b *Broker) Map(ctx context.Context) (*operate.Map, error) {
	o, err := b.Overview(ctx)
	if err != nil {
		return nil, err
	}
	m := operate.NewMap([]*manage.Status{&o.Status})
	for i := range m.Brokers {
		m.Brokers[i].Local = m.Brokers[i].Asked
	}
	return &m, nil
}

// Locate returns the state of a destination on this broker.
func (b *Broker) Locate(ctx context.Context, destination string) (*operate.Location, error) {
	x, err := b.Explain(ctx, destination, "")
	if err != nil {
		return nil, err
	}
	d := &x.Destination
	return &operate.Location{Destination: d.Name, Brokers: []operate.Whereabouts{{
		Broker: b.config.Name, Size: d.Size, Producers: d.Producers, ConsumerCount: d.Consumers,
		Explanation: x}}}, nil
}

// Trace reports that this broker records no messages.
func (b *Broker) Trace(context.Context, operate.TraceQuery) (*operate.Trace, error) {
	return &operate.Trace{Brokers: []operate.Tracing{{Broker: b.config.Name}}}, nil
}

// SetTracing fails, because this broker cannot record messages.
func (b *Broker) SetTracing(ctx context.Context, _ int) error {
	if err := manage.MayChange(ctx); err != nil {
		return err
	}
	return message.Errorf(message.IllegalState, "broker %s cannot trace messages", b.config.Name)
}
