package console

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/base/rungroup"
	"hopwire/test/interop/broker"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
)

// populate gives the brokers the messages and clients that the steps in the browser expect.
func (n *network) populate(t *testing.T) {
	n.startOrders(t)

	// The bridge with edge excludes refunds.
	connect(t, n.hub, "refunding").consume(client.Queue("refunds"), nil)
	connect(t, n.edge, "support").send("refunds", numbered(t, 7)...)

	connect(t, n.hub, "mailer").consume(client.Queue("emails"), errors.New("no mail server"))
	loader := connect(t, n.hub, "loader")
	loader.send("emails", numbered(t, 2)...)
	loader.send("work", numbered(t, 60)...)
	loader.send("haystack", numbered(t, 30)...)
	connect(t, n.hub, "printer").consume(client.Queue("letters"), errors.New("no paper"))
	loader.send("letters", numbered(t, 3)...)
	loader.send("binary", client.NewBytes([]byte("\x00\x01\xffbytes")))
	for i := range 60 {
		must.OK(t, loader.conn.AddDestination(t.Context(), client.Queue(fmt.Sprintf("many.%02d", i))))
	}
	job := client.NewText("later")
	must.OK(t, job.SetProperty("AMQ_SCHEDULED_DELAY", (24*time.Hour).Milliseconds()))
	loader.send("reports", job)

	hostile := client.NewText(markup)
	hostile.CorrelationID, hostile.Type = markup, markup
	must.OK(t, hostile.SetProperty(markup, markup))
	named := connect(t, n.hub, markup)
	named.send(markup, hostile)
	named.consume(client.Topic(markup), nil, client.WithDurable(markup))

	analytics := connect(t, n.hub, "analytics")
	analytics.consume(client.Topic("prices"), nil, client.WithDurable("nightly"))
	must.OK(t, analytics.conn.Close(t.Context()))
	prices, err := loader.session.Producer(t.Context(), client.Topic("prices"))
	must.OK(t, err)
	must.OK(t, prices.Send(t.Context(), client.NewText("9.99")))
	connect(t, n.hub, "unwanted")
	n.prepareBranches(t)
	n.fillTopic(t)
}

// startOrders keeps messages flowing from edge over the hub to a consumer on ActiveMQ.
func (n *network) startOrders(t *testing.T) {
	connect(t, n.legacy, "picking").consume(client.Queue("orders"), nil)
	p, err := connect(t, n.edge, "checkout").session.Producer(t.Context(), client.Queue("orders"))
	must.OK(t, err)
	traffic := rungroup.New(t.Context())
	traffic.Go("orders", func(ctx context.Context) error {
		for tick := time.Tick(50 * time.Millisecond); ; <-tick {
			if err := p.Send(ctx, client.NewText("order"), client.NonPersistent()); err != nil {
				return err
			}
		}
	})
	t.Cleanup(func() { must.OK(t, traffic.Wait()) })
}

// prepareBranches prepares two XA branches, which send one and two messages to the queue ledger.
func (n *network) prepareBranches(t *testing.T) {
	conn, err := jms.Start(t, jms.V5).Dial(jms.ConnectOptions{URL: n.hub.URL(), XA: true})
	must.OK(t, err)
	s := conn.Session(jms.XA)
	for sends, name := range []string{"first", "second"} {
		for _, op := range []jms.XAOp{jms.XAStart, jms.XAEnd, jms.XAPrepare} {
			_, err := s.Branch(op, name)
			must.OK(t, err)
			if op == jms.XAStart {
				s.Send(jms.SendOptions{Dest: "queue://ledger", N: sends + 1, Body: name})
			}
		}
	}
}

// numbered returns messages whose property n counts from 0.
func numbered(t *testing.T, count int) (list []*client.Message) {
	for i := range count {
		m := client.NewText(fmt.Sprintf(`{"number":%d,"account":12345678901234567890}`, i))
		must.OK(t, m.SetProperty("n", int32(i)))
		list = append(list, m)
	}
	return list
}

// application is a client that stays connected until the test ends.
type application struct {
	t       *testing.T
	conn    *client.Conn
	session *client.Session
}

func connect(t *testing.T, b *broker.Broker, id string) *application {
	conn, err := client.Dial(t.Context(), b.URL(), client.WithClientID(id),
		client.WithRedelivery(client.Redelivery{Maximum: 0}), client.WithErrorHandler(func(error) {}))
	must.OK(t, err)
	t.Cleanup(func() { _ = conn.Close(context.Background()) }) // a step may have closed it
	session, err := conn.Session(t.Context(), client.AutoAck)
	must.OK(t, err)
	return &application{t, conn, session}
}

// consume answers every message with result. An error makes it a dead letter.
func (a *application) consume(d *client.Destination, result error, opts ...client.ConsumerOption) {
	_, err := a.session.Consume(a.t.Context(), d,
		func(context.Context, *client.Message) error { return result }, opts...)
	must.OK(a.t, err)
}

func (a *application) send(queue string, messages ...*client.Message) {
	p, err := a.session.Producer(a.t.Context(), client.Queue(queue))
	must.OK(a.t, err)
	for _, m := range messages {
		must.OK(a.t, p.Send(a.t.Context(), m))
	}
}
