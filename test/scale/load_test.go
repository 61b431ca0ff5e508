package scale

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/test/kit/wait"
)

// bodyBytes is the size of a message's body.
const bodyBytes = 1024

// delivery is one message at one receiver.
type delivery struct {
	message  int
	receiver string // a broker's name
}

// ledger compares the deliveries that were promised with those that happened.
type ledger struct {
	mu       sync.Mutex
	messages int
	due      map[delivery]bool // sent and not yet received
	received int
	wrong    []delivery // received twice, or by another broker
}

func newLedger() *ledger { return &ledger{due: map[delivery]bool{}} }

// promise returns the number of a new message, which each receiver must get once.
func (l *ledger) promise(receivers ...string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.messages++
	for _, name := range receivers {
		l.due[delivery{l.messages, name}] = true
	}
	return l.messages
}

// receiver returns the handler for the consumers on a broker.
func (l *ledger) receiver(name string) client.Handler {
	return func(_ context.Context, m *client.Message) error {
		number, _ := strconv.Atoi(m.CorrelationID) // no message has the number 0
		d := delivery{number, name}
		l.mu.Lock()
		defer l.mu.Unlock()
		l.received++
		if !l.due[d] {
			l.wrong = append(l.wrong, d)
		}
		delete(l.due, d)
		return nil
	}
}

// last returns the number of the newest message.
func (l *ledger) last() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.messages
}

// missing returns how many deliveries of the messages up to a number are due, and one of them.
func (l *ledger) missing(upTo int) (n int, example delivery) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for d := range l.due {
		if d.message <= upTo {
			n, example = n+1, d
		}
	}
	return n, example
}

// send sends a persistent message and waits for its confirmation.
func (c *chain) send(p *client.Producer, to *client.Destination, receivers ...string) error {
	m := client.NewText(strings.Repeat("x", bodyBytes))
	m.CorrelationID = strconv.Itoa(c.ledger.promise(receivers...))
	return p.Send(c.t.Context(), m, client.To(to))
}

// sendUp sends from a shop to the head office, to the shop's queue whose turn it is.
func (c *chain) sendUp(s *shop, turn int) error {
	return c.send(s.till, s.queue(upstream[turn%len(upstream)]), "hub")
}

// sendDown is sendUp in the other direction.
func (c *chain) sendDown(s *shop, turn int) error {
	return c.send(c.office, s.queue(downstream[turn%len(downstream)]), s.Name())
}

// publish sends from the head office to all shops.
func (c *chain) publish() error { return c.publishFrom(c.office) }

func (c *chain) publishFrom(p *client.Producer) error {
	names := make([]string, len(c.shops))
	for i, s := range c.shops {
		names[i] = s.Name()
	}
	return c.send(p, client.Topic(topic), names...)
}

// useAllQueues sends a message through each queue of each shop and the topic, and waits for them.
func (c *chain) useAllQueues() {
	c.t.Helper()
	for turn := range upstream {
		ok(c.t, c.each(func(i int) error { return c.sendUp(c.shops[i], turn) }))
		ok(c.t, c.each(func(i int) error { return c.sendDown(c.shops[i], turn) }))
	}
	ok(c.t, c.publish())
	c.sendAcross()
	c.waitDelivered()
}

// sendAcross sends from each shop to the next and to a common queue, and from the first to all, if
// the connector routes.
func (c *chain) sendAcross() {
	c.t.Helper()
	if !c.plan.routes() {
		return
	}
	ok(c.t, c.each(func(i int) error {
		from, to := c.shops[i], c.shops[(i+1)%len(c.shops)]
		return errors.Join(c.send(from.till, to.queue(downstream[0]), to.Name()),
			c.send(from.till, client.Queue(common[i%len(common)]), anyShop))
	}))
	ok(c.t, c.publishFrom(c.shops[0].till))
}

// waitDelivered waits until all messages that have been sent so far have arrived.
func (c *chain) waitDelivered() {
	c.t.Helper()
	upTo := c.ledger.last()
	wait.For(c.t, maxWait, "all messages delivered", func() (string, bool) {
		n, example := c.ledger.missing(upTo)
		return fmt.Sprintf("%d are missing, such as %+v", n, example), n == 0
	})
}

// every calls send after offset, and then once in each period, until ctx ends.
func every(ctx context.Context, t *testing.T, offset, period time.Duration,
	send func(turn int) error) {
	timer := time.NewTimer(offset)
	defer timer.Stop()
	for turn := 0; ; turn++ {
		select {
		case <-ctx.Done():
			return
		case <-timer.C:
		}
		timer.Reset(period)
		if err := send(turn); err != nil && ctx.Err() == nil {
			t.Error(err)
			return
		}
	}
}

// startLoad makes each shop send, receive and get a topic message once in every period, until stop
// is called.
func (c *chain) startLoad(period time.Duration) (stop func()) {
	var senders sync.WaitGroup
	ctx, cancel := context.WithCancel(c.t.Context())
	start := func(offset time.Duration, send func(turn int) error) {
		senders.Go(func() { every(ctx, c.t, offset, period, send) })
	}
	for i, s := range c.shops {
		offset := period * time.Duration(i) / time.Duration(len(c.shops))
		start(offset, func(turn int) error { return c.sendUp(s, turn) })
		start(offset, func(turn int) error { return c.sendDown(s, turn) })
	}
	start(0, func(int) error { return c.publish() })
	stop = func() { cancel(); senders.Wait() }
	c.t.Cleanup(stop)
	return stop
}

// recovery has the times from the start of the hub's process.
type recovery struct {
	bridges  time.Duration // until the last bridge ran
	messages time.Duration // until every shop had sent and received again, and all backlog was gone
}

// restart ends the hub with end, and starts it again after each shop has sent a message and the
// outage has passed.
func (c *chain) restart(end func(), outage time.Duration) (r recovery) {
	c.t.Helper()
	end()
	over := time.After(outage)
	ok(c.t, c.each(func(i int) error { return c.sendUp(c.shops[i], i) }))
	<-over
	began := c.hub.Launch()
	ok(c.t, c.publish())
	ok(c.t, c.each(func(i int) error { return c.sendDown(c.shops[i], i) }))
	c.waitDelivered()
	r.messages = time.Since(began)
	r.bridges = c.waitBridges(began)
	return r
}

// checkExactlyOnce fails unless each message has arrived once at each of its receivers. It returns
// the number of deliveries.
func (c *chain) checkExactlyOnce() int {
	c.t.Helper()
	c.waitDelivered()
	c.useAllQueues() // a duplicate that is still under way arrives before these
	return c.checkNoneWrong()
}

// checkNoneWrong fails if a delivery was not due. It returns the number of deliveries.
func (c *chain) checkNoneWrong() int {
	c.t.Helper()
	l := c.ledger
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.wrong) > 0 {
		c.t.Errorf("%d of %d deliveries were duplicates or went to the wrong broker, such as %+v",
			len(l.wrong), l.received, l.wrong[0])
	}
	return l.received
}
