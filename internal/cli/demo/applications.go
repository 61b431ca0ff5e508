package demo

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
)

// stream is a destination of the shop with a steady flow of messages.
type stream struct {
	to                     *client.Destination
	producer, consumer     string // client ids
	producerAt, consumerAt string // brokers
	period                 time.Duration
}

var streams = []stream{
	{client.Queue("orders"), "checkout", "picking", storefront, warehouse, 40 * time.Millisecond},
	{client.Queue("payments"), "cashier", "invoicing", storefront, billing, 125 * time.Millisecond},
	{client.Queue("shipments"), "dispatch", "tracking", warehouse, storefront, 200 * time.Millisecond},
	{client.Topic("stock.levels"), "inventory", "dashboard", warehouse, hub, 500 * time.Millisecond},
}

// streamTTL keeps a paused queue or an offline subscriber from filling the disk overnight.
const streamTTL = 30 * time.Minute

// applications are the shop's clients. They use the failover transport, so that they come back
// after the user has closed their connections in the console.
type applications struct {
	urls      map[string]string // by broker
	conns     []*client.Conn
	producers *rungroup.Group
}

func (a *applications) start(ctx context.Context) error {
	for _, s := range streams {
		if err := a.consume(ctx, s.consumerAt, s.consumer, s.to, accept); err != nil {
			return err
		}
	}
	for _, step := range []func(context.Context) error{a.strandRefunds, a.rejectEmails,
		a.scheduleReports, a.subscribeAndLeave} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	for _, s := range streams {
		p, err := a.producer(ctx, s.producerAt, s.producer, s.to, client.NonPersistent(),
			client.TTL(streamTTL))
		if err != nil {
			return err
		}
		a.producers.Go(s.producer, func(ctx context.Context) error {
			s.produce(ctx, p)
			return nil
		})
	}
	return nil
}

func accept(context.Context, *client.Message) error { return nil }

// produce sends until ctx ends. Its rate swings slowly, which gives the charts something to show.
func (s *stream) produce(ctx context.Context, p *client.Producer) {
	began := time.Now()
	for n := 1; ; n++ {
		swing := 1 + 0.3*math.Sin(time.Since(began).Seconds()/4)
		if rungroup.Sleep(ctx, time.Duration(float64(s.period)*swing)) != nil {
			return
		}
		_ = sendOrder(ctx, p, n) // it may fail because of something that the user tries in the console
	}
}

// sendOrder sends a message about the order with that number.
func sendOrder(ctx context.Context, p *client.Producer, n int) error {
	region := []string{"EU", "US", "APAC"}[n%3]
	m := client.NewText(fmt.Sprintf(`{"order":%d,"region":%q,"amount":%d.90,"currency":"EUR"}`,
		1000+n, region, 9+n*37%180))
	m.CorrelationID = fmt.Sprint("order-", 1000+n)
	if err := m.SetProperty("region", region); err != nil {
		return err
	}
	return p.Send(ctx, m)
}

// strandRefunds sends to stuckQueue on the hub, and waits for those messages on billing.
func (a *applications) strandRefunds(ctx context.Context) error {
	if err := a.consume(ctx, billing, "refunding", client.Queue(stuckQueue), accept); err != nil {
		return err
	}
	return a.sendOrders(ctx, "support-desk", stuckQueue, 42)
}

// rejectEmails makes two dead letters. Its consumer accepts them when the user retries them.
func (a *applications) rejectEmails(ctx context.Context) error {
	const letters = 2
	rejected := 0
	err := a.consume(ctx, hub, "mailer", client.Queue("emails"),
		func(context.Context, *client.Message) error {
			if rejected++; rejected > letters {
				return nil
			}
			return errors.New("the mail server did not answer")
		})
	if err != nil {
		return err
	}
	return a.sendOrders(ctx, "notifier", "emails", letters)
}

// scheduleReports adds an hourly job.
func (a *applications) scheduleReports(ctx context.Context) error {
	reports := client.Queue("reports")
	if err := a.consume(ctx, hub, "reporting", reports, accept); err != nil {
		return err
	}
	p, err := a.producer(ctx, hub, "planner", reports)
	if err != nil {
		return err
	}
	m := client.NewText(`{"report":"hourly sales"}`)
	if err := m.SetProperty("AMQ_SCHEDULED_CRON", "0 * * * *"); err != nil {
		return err
	}
	return p.Send(ctx, m)
}

// subscribeAndLeave makes a durable subscription whose subscriber is offline.
func (a *applications) subscribeAndLeave(ctx context.Context) error {
	err := a.consume(ctx, hub, "analytics", client.Topic("stock.levels"), accept,
		client.WithDurable("nightly-import"))
	if err != nil {
		return err
	}
	last := len(a.conns) - 1
	conn := a.conns[last]
	a.conns = a.conns[:last]
	return conn.Close(ctx)
}

func (a *applications) session(ctx context.Context, broker, id string) (*client.Session, error) {
	conn, err := client.Dial(ctx, "failover:("+a.urls[broker]+")", client.WithClientID(id),
		client.WithRedelivery(client.Redelivery{Maximum: 0}), client.WithErrorHandler(func(error) {}))
	if err != nil {
		return nil, err
	}
	a.conns = append(a.conns, conn)
	return conn.Session(ctx, client.AutoAck)
}

func (a *applications) consume(ctx context.Context, broker, id string, from *client.Destination,
	h client.Handler, opts ...client.ConsumerOption) error {
	session, err := a.session(ctx, broker, id)
	if err == nil {
		_, err = session.Consume(ctx, from, h, opts...)
	}
	return err
}

func (a *applications) producer(ctx context.Context, broker, id string, to *client.Destination,
	opts ...client.SendOption) (*client.Producer, error) {
	session, err := a.session(ctx, broker, id)
	if err != nil {
		return nil, err
	}
	return session.Producer(ctx, to, opts...)
}

// sendOrders sends n persistent messages to a queue on the hub.
func (a *applications) sendOrders(ctx context.Context, id, queue string, n int) error {
	p, err := a.producer(ctx, hub, id, client.Queue(queue))
	for i := 1; err == nil && i <= n; i++ {
		err = sendOrder(ctx, p, i)
	}
	return err
}

// close ends the clients. Their broker may have stopped already, so errors mean nothing.
func (a *applications) close() {
	a.producers.Stop()
	_ = a.producers.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, conn := range a.conns {
		_ = conn.Close(ctx)
	}
}
