package messaging

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/openwire"
)

// Consumer is hopwire consumer.
type Consumer struct {
	dialFlags
	oneDestination
	Selector    string `short:"s" aliases:"msgsel" placeholder:"SELECTOR" help:"@messagesSelector"`
	Count       *int64 `name:"messageCount" short:"n" aliases:"limit,count" help:"@consumerCount"`
	Sleep       millis `name:"sleep" placeholder:"MS" help:"Milliseconds to wait after each message."`
	AckMode     string `name:"ackMode" default:"AUTO_ACKNOWLEDGE" help:"@consumerAckMode"`
	Transacted  yesNo  `help:"Same as --ackMode SESSION_TRANSACTED."`
	BatchSize   int64  `name:"batchSize" default:"10" help:"Messages per commit or ack."`
	Durable     yesNo  `help:"@consumerDurable"`
	ClientID    string `name:"clientId" placeholder:"NAME" help:"@consumerClientID"`
	Threads     int    `name:"parallelThreads" default:"1" help:"Number of parallel consumers."`
	BytesAsText *yesNo `name:"bytesAsText" help:"@consumerBytes"`
	JSON        bool   `help:"Print each message, with its headers, as one line of JSON."`

	Wait time.Duration `default:"3s" help:"@consumerWait"`

	created atomic.Bool // a consumer was created, and with it the queue
}

// defaultCount is the number of messages per thread without --messageCount.
const defaultCount = 1000

// Run receives messages and shows their bodies.
func (c *Consumer) Run(ctx context.Context, s *command.Streams) error {
	from, err := c.parse()
	if err != nil {
		return err
	}
	mode, err := c.mode()
	if err != nil {
		return err
	}
	if bool(c.Durable) && from.Type != openwire.TypeTopic {
		return command.UsageError(fmt.Sprintf("--durable needs a topic, not %s; write topic://%s",
			client.FormatDestination(from), from.PhysicalName))
	}
	if bool(c.Durable) && c.ClientID == "" {
		return command.UsageError("--durable needs --clientId to identify the subscription's owner")
	}
	limit := int64(defaultCount)
	if c.Count != nil {
		limit = *c.Count
	}
	if limit < 0 {
		return command.UsageError(fmt.Sprintf("--messageCount %d: the value must not be negative", limit))
	}
	if c.Threads < 1 || c.BatchSize < 1 {
		return command.UsageError("--parallelThreads and --batchSize must be at least 1")
	}
	if err := c.resolve(ctx); err != nil {
		return err
	}
	conn, disconnect, err := c.dial(ctx, c.BrokerURL, c.User, c.Password, c.ClientID, s.Err)
	if err != nil {
		return err
	}
	defer disconnect()
	existing, err := c.existingQueues(ctx, conn, from)
	if err != nil {
		return err
	}
	out := &lines{out: s.Out}
	printer := c.newPrinter(s, from)
	if c.JSON {
		out = &lines{out: s.Err}
	}
	var all, settled atomic.Int64
	err = parallel(ctx, "consumer", c.Threads, func(one context.Context, name string) error {
		started := time.Now()
		n, acked, err := c.receive(one, conn, from, mode, name, limit, func(m *client.Message) error {
			return printer.print(name, m)
		})
		all.Add(n)
		settled.Add(acked)
		if ctx.Err() != nil {
			return err // one line reports all threads
		}
		_ = out.printf("%s: received %s from %s %s\n", name, plural.Of(n, "message"),
			client.FormatDestination(from), rate(n, time.Since(started))) // Main reports write errors
		if err == nil && c.Count != nil && n < limit {
			err = message.Errorf(message.NotFound, "received %d of %s; no more arrived within %s (--wait)",
				n, plural.Of(limit, "message"), c.Wait)
		}
		return err
	})
	if ctx.Err() != nil {
		return command.InterruptedError(fmt.Sprintf("received %s from %s, of which %d are acknowledged",
			plural.Of(all.Load(), "message"), client.FormatDestination(from), settled.Load()))
	}
	if all.Load() == 0 && c.created.Load() && existing.isMissing(from) {
		terminal.Fprintf(s.Err, "%s did not exist until this consumer created it%s\n",
			client.FormatDestination(from), command.DidYouMean(from.PhysicalName, existing.names))
	}
	return err
}

// existingQueues lists the broker's queues before the consumer creates its own.
func (c *Consumer) existingQueues(ctx context.Context, conn *client.Conn,
	from *client.Destination,
) (queueList, error) {
	if from.Type != openwire.TypeQueue {
		return queueList{}, nil
	}
	return listQueues(ctx, conn)
}

func (c *Consumer) mode() (client.AckMode, error) {
	if c.Transacted {
		return client.Transacted, nil
	}
	for m := client.AutoAck; m <= client.Transacted; m++ {
		if strings.EqualFold(m.String(), c.AckMode) {
			return m, nil
		}
	}
	return 0, command.UsageError(fmt.Sprintf("unknown --ackMode %s; use AUTO_ACKNOWLEDGE,"+
		" CLIENT_ACKNOWLEDGE, DUPS_OK_ACKNOWLEDGE, INDIVIDUAL_ACKNOWLEDGE or SESSION_TRANSACTED",
		c.AckMode))
}

// receive runs one consumer thread. It returns the numbers of messages received and acknowledged.
func (c *Consumer) receive(ctx context.Context, conn *client.Conn, from *client.Destination,
	mode client.AckMode, name string, limit int64, show func(*client.Message) error,
) (n, settled int64, err error) {
	batch := c.BatchSize
	switch mode {
	case client.AutoAck:
		// AutoAck would acknowledge a message before it is printed.
		mode, batch = client.ClientAck, 1
	case client.DupsOKAck:
		mode = client.ClientAck
	case client.IndividualAck:
		batch = 1
	}
	session, err := conn.Session(ctx, mode)
	if err != nil {
		return 0, 0, err
	}
	// Closing the session releases its prefetched messages to the other threads.
	defer func() {
		leaving, cancel := context.WithTimeout(context.WithoutCancel(ctx), closeTimeout)
		defer cancel()
		err = joinErrors(err, session.Close(leaving))
	}()
	var options []client.ConsumerOption
	if c.Durable {
		options = append(options, client.WithDurable(name))
	}
	if c.Selector != "" {
		options = append(options, client.WithSelector(c.Selector))
	}
	consumer, err := session.Consumer(ctx, from, options...)
	if err != nil {
		return 0, 0, err
	}
	c.created.Store(true)
	long, cancel := withGrace(ctx)
	defer cancel()
	var last *client.Message
	for n < limit {
		m, err := c.next(ctx, consumer)
		if err != nil {
			return n, settled, err
		}
		if m == nil {
			break
		}
		last = m
		if err := show(m); err != nil {
			return n, settled, err
		}
		n++
		if n%batch == 0 {
			if err := settle(long, session, m); err != nil {
				return n, settled, err
			}
			last, settled = nil, n
		}
		if err := rungroup.Sleep(ctx, c.Sleep.Duration); err != nil {
			return n, settled, err
		}
	}
	if last != nil {
		if err = settle(long, session, last); err == nil {
			settled = n
		}
	}
	return n, settled, err
}

// next waits for a message. It returns nil after --wait.
func (c *Consumer) next(ctx context.Context, consumer *client.Consumer,
) (*client.Message, error) {
	if c.Wait <= 0 {
		return consumer.Receive(ctx)
	}
	bounded, cancel := context.WithTimeout(ctx, c.Wait)
	defer cancel()
	m, err := consumer.Receive(bounded)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		return nil, nil
	}
	return m, err
}

// settle commits a transacted session, or else acknowledges the message.
func settle(ctx context.Context, session *client.Session, m *client.Message) error {
	if session.Mode() == client.Transacted {
		return session.Commit(ctx)
	}
	return m.Ack()
}
