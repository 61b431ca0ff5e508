package scale

import (
	"context"
	"sync"
	"time"

	"hopwire/client"
)

// startArchive makes the shops send to queues that the hub keeps. The function that it returns
// stops that, and fails the test unless the hub has each message once. It returns their number.
//
// The head office cannot check this. Its failover client drops a message that it has seen before a
// restart of the hub, whether the hub lost the acknowledgement or a bridge doubled the message.
func (c *chain) startArchive(period time.Duration) (check func() int) {
	const kind = "archive"
	t, ctx, queues := c.t, c.t.Context(), client.Queue("shop.*."+kind)
	a := *c
	a.ledger = newLedger()

	// This consumer creates the demand, and takes no message.
	holder, err := client.Dial(ctx, "failover:("+c.hub.URL()+")?maxReconnectDelay=100")
	ok(t, err)
	t.Cleanup(func() { _ = holder.Close(ctx) }) // ctx has ended, so this cuts the connection
	session, err := holder.Session(ctx, client.AutoAck)
	ok(t, err)
	_, err = session.Consumer(ctx, queues, client.WithPrefetchSize(0))
	ok(t, err)

	send := func(s *shop) error { return a.send(s.till, s.queue(kind), "hub") }
	var senders sync.WaitGroup
	sending, cancel := context.WithCancel(ctx)
	for i, s := range c.shops {
		delay := period * time.Duration(i) / time.Duration(len(c.shops))
		senders.Go(func() {
			every(sending, t, delay, period, func(int) error { return send(s) })
		})
	}
	stop := func() { cancel(); senders.Wait() }
	t.Cleanup(stop)

	return func() int {
		stop()
		_, session := openSession(t, c.hub, client.AutoAck)
		_, err := session.Consume(ctx, queues, a.ledger.receiver("hub"))
		ok(t, err)
		a.waitDelivered()
		// A duplicate that is still under way arrives before these.
		ok(t, a.each(func(i int) error { return send(a.shops[i]) }))
		a.waitDelivered()
		return a.checkNoneWrong()
	}
}
