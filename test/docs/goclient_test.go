package docs

import (
	"context"
	"errors"
	"log"
	"regexp"
	"strings"
	"testing"
	"time"

	"hopwire"
	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// The functions above the tests are the examples of docs/protocols/go.md.

func connect(ctx context.Context, url, user, password string) (*client.Conn, error) {
	return client.Dial(ctx, url,
		client.WithLogin(user, password),
		// This gets the errors that no call returns, such as a refused non-persistent send.
		client.WithErrorHandler(func(err error) { log.Print("broker: ", err) }))
}

func sendOrder(ctx context.Context, orders *client.Producer, body string) error {
	m := client.NewText(body)
	if err := m.SetProperty("region", "eu"); err != nil {
		return err
	}
	return orders.Send(ctx, m)
}

func consumeOrders(ctx context.Context, conn *client.Conn, process func(string) error) error {
	session, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return err
	}
	handle := func(_ context.Context, m *client.Message) error {
		body, err := m.Text()
		if err != nil {
			return err
		}
		return process(body)
	}
	// Consume returns at once. A small prefetch leaves the backlog to other instances too.
	_, err = session.Consume(ctx, client.Queue("orders"), handle, client.WithPrefetchSize(10))
	return err
}

func invoiceNextOrder(ctx context.Context, session *client.Session,
	orders *client.Consumer, invoices *client.Producer,
) error {
	order, err := orders.Receive(ctx)
	if err != nil {
		return err
	}
	if err := invoices.Send(ctx, client.NewText("invoice for "+order.ID)); err != nil {
		return errors.Join(err, session.Rollback(ctx))
	}
	err = session.Commit(ctx)
	if errors.Is(err, client.ErrRolledBack) || errors.Is(err, client.ErrInDoubt) {
		return nil // if the commit has failed, the order comes again
	}
	return err
}

func askPrice(ctx context.Context, requester *client.Requester, item string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	reply, err := requester.Do(ctx, client.Queue("prices"), client.NewText(item),
		client.TTL(time.Minute)) // nobody needs to answer a request that has timed out
	if err != nil {
		return "", err
	}
	return reply.Text()
}

func servePrices(ctx context.Context, session *client.Session) error {
	replies, err := session.Producer(ctx, nil)
	if err != nil {
		return err
	}
	_, err = session.Consume(ctx, client.Queue("prices"),
		func(ctx context.Context, request *client.Message) error {
			return replies.Reply(ctx, request, client.NewText("9.99"))
		})
	return err
}

func startBroker(t *testing.T) (*hopwire.Broker, *client.Conn) {
	b, err := hopwire.Embed(context.Background(), "test", hopwire.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(b.Stop)
	conn, err := client.Dial(t.Context(), "tcp://test", client.WithDialer(b.Dial))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close(context.Background()) })
	return b, conn
}

func TestTheGoClientsPageShowsOnlyCodeOfThisFile(t *testing.T) {
	source := read(t, "test/docs/goclient_test.go")
	blocks := regexp.MustCompile("(?s)```go\n(.*?)```").
		FindAllStringSubmatch(read(t, "docs/protocols/go.md"), -1)
	if len(blocks) == 0 {
		t.Error("the page has no Go code")
	}
	for _, block := range blocks {
		if !strings.Contains(source, block[1]) {
			t.Errorf("this example is not in goclient_test.go:\n%s", block[1])
		}
	}
}

func TestTheGoClientsExamplesWork(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	defer cancel()
	b, conn := startBroker(t)
	session := must.Get(conn.Session(ctx, client.AutoAck))(t)
	orders := must.Get(session.Producer(ctx, client.Queue("orders")))(t)

	must.OK(t, sendOrder(ctx, orders, "first"))
	worker := must.Get(conn.Session(ctx, client.Transacted))(t)
	must.OK(t, invoiceNextOrder(ctx, worker, must.Get(worker.Consumer(ctx, client.Queue("orders")))(t),
		must.Get(worker.Producer(ctx, client.Queue("invoices")))(t)))
	must.OK(t, worker.Close(ctx))
	must.Get(must.Get(session.Consumer(ctx, client.Queue("invoices")))(t).Receive(ctx))(t)

	processed := make(chan string, 1)
	must.OK(t, consumeOrders(ctx, conn, func(body string) error {
		processed <- body
		return nil
	}))
	must.OK(t, sendOrder(ctx, orders, "second"))
	select {
	case got := <-processed:
		if got != "second" {
			t.Errorf("processed order = %q, want the second", got)
		}
	case <-ctx.Done():
		t.Fatal("no order was processed")
	}

	must.OK(t, servePrices(ctx, session))
	if got := must.Get(askPrice(ctx, must.Get(conn.Requester(ctx))(t), "tea"))(t); got != "9.99" {
		t.Errorf("price = %q, want 9.99", got)
	}
	wait.For(t, wait.Timeout, "the examples to leave no message", func() (string, bool) {
		for _, d := range must.Get(b.Status(ctx))(t).Destinations {
			if d.Size > 0 {
				return d.Name, false
			}
		}
		return "", true
	})
}

func TestTheGoClientsExampleConnects(t *testing.T) {
	b := inproc.Start(t, `<broker xmlns="http://activemq.apache.org/schema/core" persistent="false">
		<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors>
		</broker>`, server.Options{})
	conn := must.Get(connect(t.Context(), "failover:("+b.URL()+")", "app", "secret"))(t)
	must.OK(t, conn.Close(t.Context()))
}
