package released

import (
	"context"
	"fmt"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"hopwire"
	"hopwire/client"
	"hopwire/openwire/primitive"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

func TestABrokerDeliversEverythingInAReleasedStore(t *testing.T) {
	// Each store has the content of the one before it, plus what its own step checks.
	steps := []func(*testBroker){
		checkQueues,
		checkSubscriptions,
		func(b *testBroker) {
			b.expectQueue("xa.in", "left")
			b.expectQueue("xa.out")
			b.commit(2, 1)
			b.expectQueue("xa.out", []byte("one"), []byte("two"))
			b.expectQueue("xa.in")
		},
		func(b *testBroker) { b.expectQueue("failover", "once") },
		func(b *testBroker) { b.expectQueue("large", body(400_000)) },
		func(b *testBroker) {
			b.expectQueue("xa.large")
			b.commit(9, 0)
			var want []any
			for i := range 9 {
				want = append(want, []byte(strings.Repeat(fmt.Sprint(i), 1<<20)))
			}
			b.expectQueue("xa.large", want...)
		},
	}
	for i := range steps {
		t.Run(archives[i], func(t *testing.T) {
			t.Parallel()
			b := start(t, unpack(t, archives[i]), "a", "", "reader")
			for _, step := range steps[:i+1] {
				step(b)
			}
		})
	}
}

func checkQueues(b *testBroker) {
	got := b.expectQueue("orders", "first", "expires", primitive.Map{{Key: "n", Value: int32(3)}},
		body(5000))
	m := got[0]
	region, _ := m.Property("region")
	fields := fmt.Sprintln(m.CorrelationID, m.Type, m.ReplyTo.PhysicalName, m.GroupID,
		m.GroupSequence, m.Priority, m.Persistent, region, m.Redelivered())
	if want := "c-1 order replies g 1 7 true north false\n"; fields != want {
		b.t.Errorf("the first message has %q, want %q", fields, want)
	}
	if ttl := got[1].Expiration.Sub(got[1].Timestamp); ttl != 200*365*24*time.Hour {
		b.t.Errorf("the time to live is %v, want 200 years", ttl)
	}
}

func checkSubscriptions(b *testBroker) {
	b.expect(client.Topic("prices"), []any{"price 5", "price 20"}, client.WithDurable("all"))
	b.expect(client.Topic("prices.>"), []any{"price 20"}, client.WithDurable("high"),
		client.WithSelector("price > 10"))
	if m := b.expectQueue("work", "retried")[0]; !m.Redelivered() {
		b.t.Error("the message that was rolled back is not marked as redelivered")
	}
}

func TestANetworkContinuesFromReleasedStores(t *testing.T) {
	t.Parallel()
	data := unpack(t, "network")
	c := start(t, data, "c", "", "far")
	b := start(t, data, "b", c.URL(), "near")
	a := start(t, data, "a", b.URL(), "producer")
	// Broker a held these two for the subscriber on c, in a network durable subscription.
	c.receive(c.consumer(client.Topic("news"), client.WithDurable("news")), "news 1", "news 2")
	b.expectQueue("forwarded", "from a")
	// Until a hears that b's consumer has closed, it may forward the next check's message to b.
	wait.For(t, wait.Timeout, "the end of b's demand", func() (string, bool) {
		demands := fmt.Sprintf("%+v", must.Get(a.Status(a.ctx))(t).Bridges[0].Demands)
		return demands, !strings.Contains(demands, "forwarded")
	})
	a.expectQueue("forwarded")
}

// testBroker is a running broker with one client.
type testBroker struct {
	*hopwire.Broker
	t       *testing.T
	ctx     context.Context
	session *client.Session
}

// start starts a broker on its store below data, with a bridge to peer unless that is "".
func start(t *testing.T, data, name, peer, clientID string) *testBroker {
	t.Helper()
	return startWith(t, "", data, name, peer, clientID)
}

// startWith is start with further attributes of <broker>.
func startWith(t *testing.T, attributes, data, name, peer, clientID string) *testBroker {
	t.Helper()
	if peer != "" {
		peer = `uri="static:(` + peer + `)"`
	}
	return startLinked(t, attributes, data, name, peer, clientID)
}

// startLinked is startWith with the attributes of the network connector, if there is one.
func startLinked(t *testing.T, attributes, data, name, connector, clientID string) *testBroker {
	t.Helper()
	if connector != "" {
		connector = `<networkConnectors><networkConnector name="next" ` + connector +
			`/></networkConnectors>`
	}
	return startConfigured(t, attributes, data, name, connector, clientID)
}

// startConfigured is startWith with further elements of <broker> in place of a peer.
func startConfigured(t *testing.T, attributes, data, name, elements, clientID string) *testBroker {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), wait.Timeout)
	t.Cleanup(cancel)
	config := fmt.Sprintf(`<broker xmlns="http://activemq.apache.org/schema/core" brokerName=%q %s>%s
		<persistenceAdapter><kahaDB directory=%q/></persistenceAdapter>
		<transportConnectors><transportConnector uri="tcp://127.0.0.1:0"/></transportConnectors>
		</broker>`, name, attributes, elements, filepath.Join(data, name))
	setup, err := hopwire.Parse(filepath.Join(data, name+".xml"), config,
		hopwire.Options{NoControl: true, Log: inproc.Log(t.Output())})
	must.OK(t, err)
	b := inproc.Run(t, setup)
	conn, err := client.Dial(ctx, b.URL(), client.WithClientID(clientID))
	must.OK(t, err)
	t.Cleanup(func() { must.OK(t, conn.Close(ctx)) })
	session, err := conn.Session(ctx, client.AutoAck)
	must.OK(t, err)
	return &testBroker{Broker: b, t: t, ctx: ctx, session: session}
}

func (b *testBroker) consumer(d *client.Destination, o ...client.ConsumerOption) *client.Consumer {
	b.t.Helper()
	k, err := b.session.Consumer(b.ctx, d, o...)
	must.OK(b.t, err)
	return k
}

// receive checks the bodies of a consumer's next messages.
func (b *testBroker) receive(k *client.Consumer, bodies ...any) (got []*client.Message) {
	b.t.Helper()
	for i, want := range bodies {
		m, err := k.Receive(b.ctx)
		must.OK(b.t, err)
		body, err := m.Body()
		must.OK(b.t, err)
		if !reflect.DeepEqual(body, want) {
			b.t.Fatalf("message %d of %v is %.40q, want %.40q", i, k.Destination(), body, want)
		}
		got = append(got, m)
	}
	return got
}

// expect consumes a destination and checks that it had exactly these bodies. To see that nothing
// else follows without waiting, it sends a last message itself.
func (b *testBroker) expect(d *client.Destination, bodies []any,
	o ...client.ConsumerOption) []*client.Message {
	b.t.Helper()
	k := b.consumer(d, o...)
	got := b.receive(k, bodies...)
	to, last := d, client.NewText("last")
	if d.PhysicalName == "prices.>" {
		to = client.Topic("prices.last")
		must.OK(b.t, last.SetProperty("price", int32(99)))
	}
	p, err := b.session.Producer(b.ctx, to)
	must.OK(b.t, err)
	must.OK(b.t, p.Send(b.ctx, last))
	b.receive(k, "last")
	must.OK(b.t, k.Close())
	return got
}

func (b *testBroker) expectQueue(name string, bodies ...any) []*client.Message {
	b.t.Helper()
	return b.expect(client.Queue(name), bodies)
}

// commit commits the prepared branch that has so many sends and acknowledgements.
func (b *testBroker) commit(sends int64, acks int) {
	b.t.Helper()
	status, err := b.Status(b.ctx)
	must.OK(b.t, err)
	for _, tx := range status.Transactions {
		if tx.Sends == sends && tx.Acks == acks {
			must.OK(b.t, b.Decide(b.ctx, tx.ID, true))
			return
		}
	}
	b.t.Fatalf("no branch with %d sends and %d acks in %+v", sends, acks, status.Transactions)
}

// body is the content of the large messages, as in write/main.go.
func body(size int) []byte {
	return []byte(strings.Repeat("<", size/2) + strings.Repeat(">", size/2))
}
