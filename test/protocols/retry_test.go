package protocols

import (
	"fmt"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/Azure/go-amqp"
	"github.com/go-stomp/stomp/v3"

	"hopwire/internal/server"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

const rejectFailed = "?transport.rejectFailedDeliveries=true"

// startRetrying starts the broker of the manual's recipe, with shorter delays: three retries, after
// first, twice first and four times first. more has further elements.
func startRetrying(t *testing.T, name, dir string, first time.Duration, options, more string,
) logged {
	page := string(must.Get(os.ReadFile("../../docs/messaging/retries.md"))(t))
	_, recipe, _ := strings.Cut(page, "### Set up the broker\n")
	_, xml, _ := strings.Cut(recipe, "```xml\n")
	xml, _, _ = strings.Cut(xml, "<transportConnectors>")
	xml = strings.NewReplacer(`"shop"`, fmt.Sprintf(`%q dataDirectory=%q`, name, dir), `"5"`, `"3"`,
		`"5000"`, fmt.Sprintf(`"%d"`, first.Milliseconds())).Replace(xml)
	log := &wait.Output{}
	b := inproc.Start(t, xml+more+`<transportConnectors><transportConnector name="auto"
		uri="auto://127.0.0.1:0`+options+`"/></transportConnectors></broker>`,
		server.Options{Log: inproc.Log(log)})
	_, address, _ := strings.Cut(b.Connectors()[0].Address, "://")
	return logged{b, t, address, log}
}

func (b logged) amqpSession() *amqp.Session {
	conn := must.Get(amqp.NewConn(deadline(b.t), b.dial(),
		&amqp.ConnOptions{SASLType: amqp.SASLTypeAnonymous()}))(b.t)
	b.t.Cleanup(func() { _ = conn.Close() })
	return must.Get(conn.NewSession(deadline(b.t), nil))(b.t)
}

func (b logged) sendOrder(to string) {
	conn := must.Get(stomp.Connect(b.dial(), stomp.ConnOpt.HeartBeat(0, 0)))(b.t)
	must.OK(b.t, conn.Send(to, "text/plain", []byte("order"), stomp.SendOpt.Receipt,
		stomp.SendOpt.Header("persistent", "true")))
	must.OK(b.t, conn.Disconnect())
}

// A failingConsumer subscribes to the queue orders. Each call of its result receives a message,
// and returns the message's redeliveryDelay in ms and a function that reports a failure.
type failingConsumer func(b logged) func() (delay int64, fail func())

func nacking(b logged) func() (int64, func()) {
	conn := must.Get(stomp.Connect(b.dial(), stomp.ConnOpt.HeartBeat(0, 0)))(b.t)
	s := must.Get(conn.Subscribe("/queue/orders", stomp.AckClientIndividual))(b.t)
	return func() (int64, func()) {
		m := must.Get(s.Read())(b.t)
		delay, _ := strconv.ParseInt(m.Header.Get("redeliveryDelay"), 10, 64) // 0 if it has none
		return delay, func() { must.OK(b.t, conn.Nack(m)) }
	}
}

func rejecting(b logged) func() (int64, func()) { return failingByAMQP(b, nil) }

func modifying(b logged) func() (int64, func()) {
	return failingByAMQP(b, &amqp.ModifyMessageOptions{DeliveryFailed: true})
}

// failingByAMQP rejects each message, unless it is to be modified.
func failingByAMQP(b logged, modify *amqp.ModifyMessageOptions) func() (int64, func()) {
	r := must.Get(b.amqpSession().NewReceiver(deadline(b.t), "orders", nil))(b.t)
	return func() (int64, func()) {
		m := must.Get(r.Receive(deadline(b.t), nil))(b.t)
		delay, _ := m.ApplicationProperties["redeliveryDelay"].(int64)
		return delay, func() {
			if modify != nil {
				must.OK(b.t, r.ModifyMessage(deadline(b.t), m, modify))
			} else {
				must.OK(b.t, r.RejectMessage(deadline(b.t), m, nil))
			}
		}
	}
}

func forEachFailure(t *testing.T, test func(t *testing.T, options string, c failingConsumer)) {
	t.Parallel()
	t.Run("NACK", func(t *testing.T) { t.Parallel(); test(t, "", nacking) })
	t.Run("rejected", func(t *testing.T) { t.Parallel(); test(t, "", rejecting) })
	t.Run("delivery-failed", func(t *testing.T) { t.Parallel(); test(t, rejectFailed, modifying) })
}

// expectBackOff fails four deliveries, which must come with growing delays, and then expects the
// dead letter.
func expectBackOff(b logged, receive func() (int64, func())) {
	b.t.Helper()
	failed := time.Now()
	for _, want := range []int64{0, 100, 200, 400} {
		delay, fail := receive()
		// The broker's clock has whole milliseconds.
		if waited := time.Since(failed).Milliseconds() + 2; delay != want || waited < want {
			b.t.Fatalf("redeliveryDelay = %d after %d ms, want %d", delay, waited, want)
		}
		failed = time.Now()
		fail()
	}
	b.awaitQueue("ActiveMQ.DLQ", false)
}

func TestAFailedMessageComesBackEverLaterAndThenIsADeadLetter(t *testing.T) {
	forEachFailure(t, func(t *testing.T, options string, subscribe failingConsumer) {
		b := startRetrying(t, "a", t.TempDir(), 100*time.Millisecond, options, "")
		b.sendOrder("/queue/orders")
		expectBackOff(b, subscribe(b))
	})
}

func TestAFailedMessageIsRetriedBehindABridge(t *testing.T) {
	forEachFailure(t, func(t *testing.T, options string, subscribe failingConsumer) {
		b := startRetrying(t, "b", t.TempDir(), 100*time.Millisecond, options, "")
		a := startRetrying(t, "a", t.TempDir(), time.Hour, "", `<networkConnectors>
			<networkConnector uri="static:(tcp://`+b.address+`)" duplex="true"/></networkConnectors>`)
		a.sendOrder("/queue/orders")
		expectBackOff(b, subscribe(b))
	})
}

func TestARetryKeepsItsDelayAndItsCountOverARestart(t *testing.T) {
	forEachFailure(t, func(t *testing.T, options string, subscribe failingConsumer) {
		dir := t.TempDir()
		b := startRetrying(t, "a", dir, 2*time.Second, options, "")
		b.sendOrder("/queue/orders")
		receive := subscribe(b)
		_, fail := receive()
		failed := time.Now()
		fail()
		wait.For(t, wait.Timeout, "the failure has arrived", func() (string, bool) {
			d := must.Get(b.Explain(t.Context(), "orders", ""))(t).Destination
			return fmt.Sprint(d), d.Dequeued == 1
		})
		inproc.Stop(t, b)

		b = startRetrying(t, "a", dir, 100*time.Millisecond, options, "")
		receive = subscribe(b)
		delay, fail := receive()
		if waited := time.Since(failed).Milliseconds() + 2; delay != 2000 || waited < delay {
			t.Fatalf("redeliveryDelay = %d after %d ms, want 2000", delay, waited)
		}
		fail()
		// On a slow machine the message was delivered before the stop, which marks it but does not
		// raise a count that is already above 0.
		if delay, _ := receive(); delay != 200 {
			t.Errorf("redeliveryDelay of the second retry = %d, want 200", delay)
		}
	})
}

func TestOtherAMQPOutcomesReturnAMessageAtOnceAndWithoutALimit(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name, options, source, to string
		failed                    bool
	}{
		{"without the option", "", "orders", "/queue/orders", true},
		{"modified, but not failed", rejectFailed, "orders", "/queue/orders", false},
		{"a non-durable subscription", rejectFailed, "topic://orders", "/topic/orders", true},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := startRetrying(t, "a", t.TempDir(), time.Hour, c.options, "")
			r := must.Get(b.amqpSession().NewReceiver(deadline(t), c.source, nil))(t)
			b.sendOrder(c.to)
			for range 10 {
				m := must.Get(r.Receive(deadline(t), nil))(t)
				must.OK(t, r.ModifyMessage(deadline(t), m,
					&amqp.ModifyMessageOptions{DeliveryFailed: c.failed}))
			}
		})
	}
}
