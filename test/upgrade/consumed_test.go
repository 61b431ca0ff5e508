package upgrade

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/mariadb"
	"hopwire/test/kit/must"
	"hopwire/test/kit/postgres"
	"hopwire/test/kit/wait"
)

const keepConsumed = ` keepConsumed="3600000"`

// configure replaces a text of a broker's file.
func configure(t *testing.T, b *broker.Broker, old, with string) {
	file := filepath.Join(b.Dir(), "activemq.xml")
	text := string(must.Get(os.ReadFile(file))(t))
	must.OK(t, os.WriteFile(file, []byte(strings.Replace(text, old, with, 1)), 0o600))
}

// hopwire runs a command of this tree in a broker's directory.
func hopwire(t *testing.T, b *broker.Broker, args ...string) (string, error) {
	cmd := broker.Command(t, args...)
	cmd.Dir = b.Dir()
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// consumeOrders sends one order more than it consumes. A commit confirms that they are stored.
func consumeOrders(t *testing.T, url string, n int) {
	ctx, orders := deadline(t), client.Queue("orders")
	conn := must.Get(client.Dial(ctx, url))(t)
	defer conn.Close(ctx)
	session := must.Get(conn.Session(ctx, client.Transacted))(t)
	producer := must.Get(session.Producer(ctx, orders))(t)
	for i := range n {
		must.OK(t, producer.Send(ctx, client.NewText(fmt.Sprint("order ", i))))
	}
	must.OK(t, producer.Send(ctx, client.NewText("waiting")))
	must.OK(t, session.Commit(ctx))
	consumer := must.Get(session.Consumer(ctx, orders))(t)
	for range n {
		must.Get(consumer.Receive(ctx))(t)
	}
	must.OK(t, session.Commit(ctx))
}

func expectKept(t *testing.T, b *broker.Broker, n int) {
	t.Helper()
	want := fmt.Sprintf("queue://orders: %d consumed messages", n)
	wait.For(t, wait.Timeout, want, func() (string, bool) {
		out, err := hopwire(t, b, "browse", "orders", "--consumed", "--grep=order", "--broker", b.Name())
		return out, err == nil && strings.Contains(out, want)
	})
}

func TestEachStoreKeepsConsumedMessagesThroughARollbackAndAnUpgrade(t *testing.T) {
	t.Parallel()
	const lease = 2 * time.Second
	for name, newStore := range map[string]func(*testing.T) *broker.Database{
		"disk":       func(*testing.T) *broker.Database { return nil },
		"PostgreSQL": func(t *testing.T) *broker.Database { return postgres.Start(t).Store(lease) },
		"MySQL":      func(t *testing.T) *broker.Database { return mariadb.Start(t).Store(lease) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			newKeeper := func() *broker.Broker {
				return broker.New(t, broker.Hopwire, broker.Options{Persistent: true, Database: newStore(t),
					Policy: `<policyEntry queue="orders"` + keepConsumed + `/>`})
			}
			start := func(b *broker.Broker) {
				b.Launch()
				b.AwaitGreeting()
			}
			first, second := newKeeper(), newKeeper()
			start(first)
			consumeOrders(t, first.URL(), batch)
			first.Kill9()
			start(first)
			expectKept(t, first, batch)
			first.Stop()

			file := filepath.Join(t.TempDir(), "backup")
			must.Get(hopwire(t, first, "backup", file, "activemq.xml"))(t)
			must.Get(hopwire(t, second, "restore", file, "activemq.xml"))(t)
			start(second)
			expectKept(t, second, batch)
			second.Kill9()

			installRelease(t, second)
			start(second)
			expectKept(t, second, batch)
			consumeOrders(t, second.URL(), batch)

			installThisTree(second)
			start(second)
			expectKept(t, second, 2*batch-1) // one of the consumed messages was the waiting one
		})
	}
}

func TestAGroupKeepsConsumedMessagesUnderAMasterOfEitherVersion(t *testing.T) {
	t.Parallel()
	g := startGroup(t)
	for _, b := range g.Members {
		configure(t, b, `queue="&gt;"`, `queue="&gt;"`+keepConsumed)
	}
	g.upgrade(g.Members[0])
	g.upgrade(g.Members[1])
	g.downgrade(g.Members[2]) // only so that it reads its file again
	g.promote(g.Members[0])
	consumeOrders(t, g.Members[0].URL(), batch)
	for _, i := range []int{1, 2, 0} {
		g.promote(g.Members[i])
		expectKept(t, g.Members[i], batch)
	}
}
