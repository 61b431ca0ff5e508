package scale

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire"
	"hopwire/client"
	"hopwire/openwire/primitive"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/wait"
)

const maxWait = 5 * time.Minute

// Each shop has ten queues, shop.NAME.KIND. The head office consumes the first five on the hub, and
// the shop the others. All shops have a durable subscription to the topic.
var (
	upstream   = []string{"sales", "returns", "stock", "staff", "alarms"}
	downstream = []string{"orders", "articles", "offers", "rosters", "commands"}
)

const topic = "prices"

// With the default connector, all shops also consume these queues, and send to them and each other.
var common = []string{"jobs", "repairs", "questions"}

// anyShop is the receiver of a message to a common queue.
const anyShop = "a shop"

// connectors are the ways to write a shop's network connector. {hub} is the hub's URL, {retry} more
// options of the URI, and {shop} the shop's name.
var connectors = map[string]string{
	// The cheapest for the hub.
	"listed": `<networkConnector name="hub" uri="static:({hub})?maxReconnectDelay=2000{retry}"
		duplex="true" networkTTL="1">
		<dynamicallyIncludedDestinations>
			<queue physicalName="shop.{shop}.>"/> <topic physicalName="prices"/>
		</dynamicallyIncludedDestinations></networkConnector>`,
	// ActiveMQ's default.
	"one-hop": `<networkConnector name="hub" uri="static:({hub})?maxReconnectDelay=30000{retry}"
		duplex="true" networkTTL="1"/>`,
	// Hopwire's default, with which every shop reaches the consumers of every other.
	"routed": `<networkConnector name="hub" uri="static:({hub})?maxReconnectDelay=30000{retry}"
		duplex="true"/>`,
}

// shopFile is a shop's configuration. The small storeUsage makes the store's files small.
const shopFile = `<broker xmlns="http://activemq.apache.org/schema/core" brokerName=%q
	dataDirectory=%q>
	<networkConnectors>%s</networkConnectors>
	<systemUsage><systemUsage>
		<storeUsage><storeUsage limit="32 mb"/></storeUsage>
	</systemUsage></systemUsage>
	%s
</broker>`

// plan describes a chain of shops.
type plan struct {
	shops     int
	connector string // a key of connectors
	retry     string // more options of the connector's URI, each after "&amp;"
	hasOwnIDs bool   // otherwise the subscribers of all shops have the same client id
	kind      broker.Kind
	hub       broker.Options
}

func (p plan) routes() bool { return p.connector == "routed" }

func (p plan) commonQueues() []string {
	if p.routes() {
		return common
	}
	return nil
}

// chain is a hub with its head office and its shops.
type chain struct {
	t      *testing.T
	plan   plan
	hub    *broker.Broker
	office *client.Producer // without a destination
	shops  []*shop
	ledger *ledger
}

// shop is a spoke with the program that runs in it.
type shop struct {
	*hopwire.Broker
	till *client.Producer // without a destination
}

func (s *shop) queue(kind string) *client.Destination {
	return client.Queue("shop." + s.Name() + "." + kind)
}

func ok(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// newChain starts the hub, the head office and the shops, but no bridge.
func newChain(t *testing.T, p plan) *chain {
	t.Helper()
	ca := certs.NewCA(t, "Chain")
	o := p.hub
	o.Name, o.Persistent, o.TLS = "hub", true, "ssl?needClientAuth=true"
	o.Elements = certs.SSLContext(t, ca.Issue("CN=hub", certs.Loopback), ca)
	c := &chain{t: t, plan: p, hub: broker.Start(t, p.kind, o), ledger: newLedger()}
	c.openOffice()
	dir := t.TempDir()
	t.Cleanup(c.closeShops)
	files := make([]string, p.shops)
	for i := range files {
		name := fmt.Sprintf("s%04d", i)
		connector := strings.NewReplacer("{hub}", c.hub.TLSURL("127.0.0.1"), "{retry}", p.retry,
			"{shop}", name).Replace(connectors[p.connector])
		files[i] = fmt.Sprintf(shopFile, name, filepath.Join(dir, name), connector,
			certs.SSLContext(t, ca.Issue("CN="+name), ca))
	}
	c.shops = make([]*shop, p.shops)
	ok(t, c.each(func(i int) (err error) {
		c.shops[i], err = c.openShop(files[i])
		return err
	}))
	return c
}

// each calls f for the index of each shop, some at once, and returns one of the errors.
func (c *chain) each(f func(i int) error) (err error) {
	const atOnce = 16
	var workers sync.WaitGroup
	var once sync.Once
	for first := range atOnce {
		workers.Go(func() {
			for i := first; i < len(c.shops); i += atOnce {
				if failed := f(i); failed != nil {
					once.Do(func() { err = failed })
					return
				}
			}
		})
	}
	workers.Wait()
	return err
}

// openOffice connects the head office to the hub, with a consumer for each upstream kind. Like any
// failover client, it does not see a message again whose acknowledgement a crash has lost.
func (c *chain) openOffice() {
	t, ctx := c.t, c.t.Context()
	conn, err := client.Dial(ctx, "failover:("+c.hub.URL()+")?maxReconnectDelay=100")
	ok(t, err)
	t.Cleanup(func() { _ = conn.Close(ctx) }) // ctx has ended, so this cuts the connection
	session, err := conn.Session(ctx, client.AutoAck)
	ok(t, err)
	for _, kind := range upstream {
		_, err = session.Consume(ctx, client.Queue("shop.*."+kind), c.ledger.receiver("hub"))
		ok(t, err)
	}
	c.office, err = session.Producer(ctx, nil)
	ok(t, err)
}

// openShop starts a shop's broker and its consumers.
func (c *chain) openShop(file string) (*shop, error) {
	ctx := c.t.Context()
	log := slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError}))
	setup, err := hopwire.Parse("shop.xml", file, hopwire.Options{NoControl: true, Log: log})
	if err != nil {
		return nil, err
	}
	// With a ballast file of their own making, a thousand stores would reserve 16 GiB of the disk.
	if err = errors.Join(os.MkdirAll(setup.Folder(), 0o700),
		os.WriteFile(filepath.Join(setup.Folder(), "ballast"), nil, 0o600)); err != nil {
		return nil, err
	}
	s := &shop{}
	if s.Broker, err = setup.Open(context.WithoutCancel(ctx)); err != nil {
		return nil, err
	}
	clientID := "till"
	if c.plan.hasOwnIDs {
		clientID = s.Name()
	}
	// On a busy machine, a process with a thousand brokers can miss its own keep-alives.
	conn, err := client.Dial(ctx, "tcp://shop:1?wireFormat.maxInactivityDuration=0",
		client.WithDialer(s.Dial), client.WithClientID(clientID))
	if err != nil {
		return s, err
	}
	session, err := conn.Session(ctx, client.AutoAck)
	if err != nil {
		return s, err
	}
	receive := c.ledger.receiver(s.Name())
	for _, kind := range downstream {
		if _, err = session.Consume(ctx, s.queue(kind), receive); err != nil {
			return s, err
		}
	}
	for _, name := range c.plan.commonQueues() {
		if _, err = session.Consume(ctx, client.Queue(name), c.ledger.receiver(anyShop)); err != nil {
			return s, err
		}
	}
	_, err = session.Consume(ctx, client.Topic(topic), receive, client.WithDurable(topic))
	if err != nil {
		return s, err
	}
	s.till, err = session.Producer(ctx, nil)
	return s, err
}

func (c *chain) closeShops() {
	c.hub.Kill9() // or it would advertise each shop's end to the others
	err := c.each(func(i int) error {
		if s := c.shops[i]; s != nil {
			s.Stop()
			return s.Wait()
		}
		return nil
	})
	if err != nil {
		c.t.Error(err)
	}
}

// connect starts all bridges, and waits until they run and the hub keeps the topic's messages for
// every shop. It returns how long the bridges took.
func (c *chain) connect() time.Duration {
	began := time.Now()
	for _, s := range c.shops {
		s.StartBridges()
	}
	took := c.waitBridges(began)
	c.waitSubscribers(len(c.shops))
	return took
}

// waitSubscribers waits until the topic has n connected subscriptions on the hub.
func (c *chain) waitSubscribers(n int) {
	c.t.Helper()
	ctx := c.t.Context()
	conn, err := client.Dial(ctx, c.hub.URL())
	ok(c.t, err)
	defer conn.Close(ctx)
	requester, err := conn.Requester(ctx)
	ok(c.t, err)
	wait.For(c.t, maxWait, fmt.Sprint(n, " subscriptions on the hub"), func() (string, bool) {
		reply, err := requester.Do(ctx, client.Topic("ActiveMQ.Statistics.Destination."+topic),
			client.NewEmpty(), client.NonPersistent())
		ok(c.t, err)
		body, err := reply.Body()
		ok(c.t, err)
		figures, _ := body.(primitive.Map)
		count, _ := figures.Get("consumerCount")
		return fmt.Sprint(count), fmt.Sprint(count) == fmt.Sprint(n)
	})
}

// waitBridges waits until every shop's bridge runs on a link that is newer than since, and returns
// how long after since the last one began to.
func (c *chain) waitBridges(since time.Time) (took time.Duration) {
	c.t.Helper()
	next := 0
	wait.For(c.t, maxWait, "all bridges running", func() (string, bool) {
		for ; next < len(c.shops); next++ {
			bridges := c.shops[next].Bridges()
			if len(bridges) != 1 {
				return c.shops[next].Name() + " does not answer", false
			}
			b := bridges[0]
			after := time.Since(since) - time.Duration(b.SinceMs)*time.Millisecond
			if b.State != "RUNNING" || after < 0 {
				return fmt.Sprint(c.shops[next].Name(), " is ", b.State, " ", b.Error), false
			}
			took = max(took, after)
		}
		return "", true
	})
	return took
}
