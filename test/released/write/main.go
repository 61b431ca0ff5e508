// Command write creates the stores in ../testdata. It uses only Hopwire's public packages, so that
// it can be copied into a checkout of a release; ../testdata/README.md has the commands.
package main

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"fmt"
	"io/fs"
	"log"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"hopwire"
	"hopwire/client"
	"hopwire/openwire/primitive"
)

var ctx = context.Background()

func main() {
	if len(os.Args) != 2 {
		log.Fatal("usage: write OUTPUT_DIRECTORY")
	}
	time.AfterFunc(time.Minute, func() { panic("timed out") })
	out, data := os.Args[1], must(os.MkdirTemp("", "stores"))
	defer os.RemoveAll(data)

	// Each step continues in the store of the one before. So every archive but the first has older
	// records in tables, and the newest in a write-ahead log.
	single := filepath.Join(data, "single")
	for i, step := range []func(url string){queues, topics, prepared, failover, largeBody, largeXA} {
		b := start(single, "a", "")
		step(b.URL())
		stop(b)
		format := must(os.ReadFile(filepath.Join(b.DataFolder(), "format")))
		if want := fmt.Sprintf("hopwire store %d\n", i+1); string(format) != want {
			log.Panicf("the format is %q, want %q", format, want)
		}
		archive(single, filepath.Join(out, fmt.Sprintf("format%d.tar.gz", i+1)))
	}
	network(filepath.Join(data, "network"))
	archive(filepath.Join(data, "network"), filepath.Join(out, "network.tar.gz"))
}

// queues writes format 1: queue messages that no client has seen.
func queues(url string) {
	c := dial(url)
	orders := client.Queue("orders")
	first := client.NewText("first")
	first.CorrelationID, first.Type, first.ReplyTo = "c-1", "order", client.Queue("replies")
	first.GroupID, first.GroupSequence = "g", 1
	check(first.SetProperty("region", "north"))
	send(c, orders, first, client.Priority(7))
	send(c, orders, client.NewText("expires"), client.TTL(200*365*24*time.Hour))
	send(c, orders, must(client.NewMap(primitive.Map{{Key: "n", Value: int32(3)}})))
	send(c, orders, client.NewBytes(body(5000))) // too large for the message's own record
	check(c.Close(ctx))
}

// topics writes format 2: durable subscriptions, a consumed message and a redelivery count.
func topics(url string) {
	c := dial(url, client.WithClientID("reader"))
	prices := client.Topic("prices")
	s := must(c.Session(ctx, client.Transacted))
	check(must(s.Consumer(ctx, prices, client.WithDurable("all"))).Close())
	check(must(s.Consumer(ctx, client.Topic("prices.>"), client.WithDurable("high"),
		client.WithSelector("price > 10"))).Close())
	for _, price := range []int32{5, 20} {
		m := client.NewText(fmt.Sprint("price ", price))
		check(m.SetProperty("price", price))
		send(c, prices, m)
	}

	sendTexts(c, client.Queue("work"), "done", "retried")
	k := must(s.Consumer(ctx, client.Queue("work")))
	must(k.Receive(ctx))
	check(s.Commit(ctx))
	must(k.Receive(ctx))
	check(s.Rollback(ctx))
	check(c.Close(ctx))
}

// prepared writes format 3: a prepared XA branch that has consumed one message and sent two.
func prepared(url string) {
	c := dial(url)
	sendTexts(c, client.Queue("xa.in"), "taken", "left")
	check(c.Close(ctx))
	x := beginXA(url, "small")
	x.consumeOne("xa.in")
	x.send("xa.out", []byte("one"))
	x.send("xa.out", []byte("two"))
	x.prepare()
}

// failover writes format 4: the sequence window of a producer that may resend.
func failover(url string) {
	// The producer stays open, because closing it would delete its window.
	s := must(dial("failover:("+url+")").Session(ctx, client.AutoAck))
	check(must(s.Producer(ctx, client.Queue("failover"))).Send(ctx, client.NewText("once")))
}

// largeBody writes format 5: a body in pieces.
func largeBody(url string) {
	c := dial(url)
	send(c, client.Queue("large"), client.NewBytes(body(400_000)))
	check(c.Close(ctx))
}

// largeXA writes format 6: a prepared transaction so large that its last sends are in chunks.
func largeXA(url string) {
	x := beginXA(url, "large")
	for i := range 9 {
		x.send("xa.large", bytes.Repeat([]byte{byte('0' + i)}, 1<<20))
	}
	x.prepare()
}

// network writes the stores of the chain a -> b -> c. Broker b has dedup records for a queue
// message from a. Broker a keeps topic messages, along a durable route, for a subscriber on c.
func network(data string) {
	overflowDedup(data)
	c := start(data, "c", "")
	b := start(data, "b", c.URL())
	a := start(data, "a", b.URL())
	atA, atB, atC := dial(a.URL()), dial(b.URL()), dial(c.URL(), client.WithClientID("far"))

	k := must(must(atB.Session(ctx, client.ClientAck)).Consumer(ctx, client.Queue("forwarded")))
	sendTexts(atA, client.Queue("forwarded"), "from a")
	must(k.Receive(ctx)) // not acknowledged, so it stays on b
	await(a, func(s *hopwire.Status) bool { return s.Totals.Dequeued+s.Totals.Forwarded > 0 })

	news := client.Topic("news")
	check(must(must(atC.Session(ctx, client.AutoAck)).Consumer(ctx, news,
		client.WithDurable("news"))).Close())
	await(a, func(s *hopwire.Status) bool { return len(s.Subscriptions) == 1 })
	check(atB.Close(ctx))
	check(atC.Close(ctx))
	stop(b)
	stop(c)
	sendTexts(atA, news, "news 1", "news 2")
	check(atA.Close(ctx))
	stop(a)
}

// overflowDedup forwards so many messages from a to b that b drops its oldest dedup records.
func overflowDedup(data string) {
	const count = 2600
	b := start(data, "b", "")
	a := start(data, "a", b.URL())
	atA, atB := dial(a.URL()), dial(b.URL())
	k := must(must(atB.Session(ctx, client.AutoAck)).Consumer(ctx, client.Queue("stream")))
	p := must(must(atA.Session(ctx, client.AutoAck)).Producer(ctx, client.Queue("stream")))
	for range count {
		check(p.Send(ctx, client.NewEmpty()))
		must(k.Receive(ctx))
	}
	check(atA.Close(ctx))
	check(atB.Close(ctx))
	stop(a)
	stop(b)
}

// start starts a broker whose store is below data, with a bridge to peer unless that is "".
func start(data, name, peer string) *hopwire.Broker {
	if peer != "" {
		peer = `<networkConnectors><networkConnector name="next" uri="static:(` + peer +
			`)"/></networkConnectors>`
	}
	config := fmt.Sprintf(`<broker xmlns="http://activemq.apache.org/schema/core" brokerName=%q>%s
		<persistenceAdapter><kahaDB directory=%q/></persistenceAdapter>
		<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors>
		</broker>`, name, peer, filepath.Join(data, name))
	o := hopwire.Options{NoControl: true, Log: slog.New(slog.DiscardHandler)}
	return must(must(hopwire.Parse(filepath.Join(data, name+".xml"), config, o)).Start(ctx))
}

func stop(b *hopwire.Broker) {
	b.Stop()
	check(b.Wait())
}

func await(b *hopwire.Broker, done func(*hopwire.Status) bool) {
	for range time.Tick(10 * time.Millisecond) {
		if done(must(b.Status(ctx))) {
			return
		}
	}
}

func dial(url string, opts ...client.Option) *client.Conn {
	return must(client.Dial(ctx, url, opts...))
}

func send(c *client.Conn, to *client.Destination, m *client.Message, opts ...client.SendOption) {
	s := must(c.Session(ctx, client.AutoAck))
	check(must(s.Producer(ctx, to)).Send(ctx, m, opts...))
	check(s.Close(ctx))
}

func sendTexts(c *client.Conn, to *client.Destination, texts ...string) {
	for _, text := range texts {
		send(c, to, client.NewText(text))
	}
}

// body returns size bytes that compress well, but in which the order of the pieces matters.
func body(size int) []byte {
	return []byte(strings.Repeat("<", size/2) + strings.Repeat(">", size/2))
}

// archive packs the stores below dir. It leaves out the ballast and the lock file, which hold no
// data and are created again.
func archive(dir, name string) {
	var packed bytes.Buffer
	zip := must(gzip.NewWriterLevel(&packed, gzip.BestCompression))
	w := tar.NewWriter(zip)
	check(fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() || d.Name() == "ballast" || d.Name() == "lock" {
			return err
		}
		content := must(os.ReadFile(filepath.Join(dir, path)))
		check(w.WriteHeader(&tar.Header{Name: path, Mode: 0o600, Size: int64(len(content))}))
		_, err = w.Write(content)
		return err
	}))
	check(w.Close())
	check(zip.Close())
	check(os.WriteFile(name, packed.Bytes(), 0o644))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](v T, err error) T {
	check(err)
	return v
}
