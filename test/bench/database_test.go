package bench

import (
	"context"
	"strings"
	"time"

	"hopwire/client"
	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/mariadb"
	"hopwire/test/kit/must"
	"hopwire/test/kit/postgres"
	"hopwire/test/kit/wait"
)

// lease is that of the pair whose takeover is measured.
const lease = 2 * time.Second

var takeoverTime = quantity{"kill to first message", "ms"}

// database is a server of one of the kinds below.
type database interface {
	Store(lease time.Duration) *broker.Database
}

const (
	postgreSQL = "postgresql"
	mariaDB    = "mariadb"
)

// databaseOptions returns the options of a broker with new tables. All brokers share one server of
// a kind, which syncs each commit.
func (l *lab) databaseOptions(kind string, lease time.Duration) broker.Options {
	if l.databases == nil {
		l.databases = map[string]database{}
	}
	switch {
	case l.databases[kind] != nil:
	case kind == mariaDB:
		l.databases[kind] = mariadb.Start(l.t, "innodb-log-file-size=96M") // its default
	default:
		l.databases[kind] = postgres.Start(l.t)
	}
	o := l.options()
	o.Database = l.databases[kind].Store(lease)
	o.Database.TablePrefix = strings.ReplaceAll(o.Name, "-", "_") + "_"
	return o
}

// onDatabase returns a trial that runs a load on a broker whose store is in a database. Its CPU
// figure leaves the database server out.
func onDatabase(kind string, o load.Options) trial {
	return func(l *lab, k broker.Kind) figures {
		key := kind + " " + k.String()
		if l.chains[key] == nil {
			b := broker.Start(l.t, k, l.databaseOptions(kind, time.Minute))
			l.chains[key], l.pids = []*broker.Broker{b}, append(l.pids, b.PID())
		}
		return l.run(o, l.chains[key]...)
	}
}

// fillDatabase returns a trial that fills a queue with 100 sends in flight. There is no consumer,
// so each message is written.
func fillDatabase(kind string) trial {
	return func(l *lab, k broker.Kind) figures {
		n := l.databaseBacklog(k)
		b := broker.Start(l.t, k, l.databaseOptions(kind, time.Minute))
		defer discard(b)
		return figures{fillRate: float64(n) / millis(l.fill(l.aim(windowed, b), n))}
	}
}

// databaseBacklog returns the number of messages for a broker. All would take ActiveMQ too long.
func (l *lab) databaseBacklog(k broker.Kind) int {
	if k.Real() {
		return max(1, l.backlog/50)
	}
	return l.backlog
}

// takeover fills a queue with 100 sends in flight, kills the master, and measures the time until a
// consumer has the first message from the slave.
func takeover(l *lab, k broker.Kind) figures {
	n := l.databaseBacklog(k)
	options := l.databaseOptions(postgreSQL, lease)
	if l.tested { // nothing is measured, and a busy machine must not end the lease during the fill
		options.Database.Lease *= 5
	}
	master, slave := broker.Start(l.t, k, options), broker.New(l.t, k, options)
	defer discard(master)
	defer discard(slave)
	slave.Launch()
	wait.For(l.t, wait.Timeout, "the slave to wait", func() (string, bool) {
		return slave.Log(200), slave.LogHas("waiting as slave") || slave.LogHas("to acquire")
	})
	o := l.aim(windowed, master)
	f := figures{fillRate: float64(n) / millis(l.fill(o, n))}
	killed := time.Now()
	master.Kill9()
	ctx := l.step()
	_, err := load.Greeted(ctx, l.aim(load.Options{}, slave))
	must.OK(l.t, err)
	must.OK(l.t, receiveOne(ctx, slave.URL(), strings.TrimPrefix(o.Dest, "queue://"), func() {
		f[takeoverTime] = millis(time.Since(killed))
	}))
	return f
}

func receiveOne(ctx context.Context, url, queue string, received func()) error {
	conn, err := client.Dial(ctx, url)
	if err != nil {
		return err
	}
	defer conn.Close(ctx)
	session, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return err
	}
	consumer, err := session.Consumer(ctx, client.Queue(queue))
	if err != nil {
		return err
	}
	if _, err = consumer.Receive(ctx); err == nil {
		received()
	}
	return err
}
