package messaging

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"hopwire/client"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/drain"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
)

// Drain is hopwire drain.
type Drain struct {
	From       string   `arg:"" name:"url" help:"The old broker: tcp://host:port or ssl://..."`
	Queues     []string `arg:"" optional:"" name:"queue" help:"Queues or wildcards. Default: all."`
	To         string   `default:"${brokerURL}" help:"The new broker: Hopwire or ActiveMQ."`
	User       string   `placeholder:"NAME" help:"User name on the old broker."`
	Password   string   `placeholder:"PASSWORD" help:"Password on the old broker."`
	ToUser     string   `placeholder:"NAME" help:"User name on the new broker. Default: --user."`
	ToPassword string   `placeholder:"PASSWORD" help:"Password on the new broker."`
	Check      bool     `help:"Report what the old broker holds; move nothing." xor:"mode"`
	Release    bool     `help:"@drainRelease" xor:"mode"`

	Wait time.Duration `default:"10s" help:"How long to wait for messages that consumers hold."`
	tlsFlags
}

// drainTimeout limits requests that the old broker may not support and so never answer.
const drainTimeout = 30 * time.Second

// Run moves the messages of the queues, and reports what remains on the old broker.
func (c *Drain) Run(ctx context.Context, s *command.Streams) error {
	if c.Wait <= 0 {
		return command.UsageError("--wait must be greater than 0")
	}
	if err := c.open(c.From, c.To); err != nil {
		return err
	}
	conn, disconnect, err := c.dial(ctx, c.From, c.User, c.Password, "", s.Err)
	if err != nil {
		return err
	}
	defer disconnect()
	queues, err := c.queues(ctx, conn)
	if err != nil {
		return err
	}
	if c.Release {
		return c.release(ctx, s, queues)
	}
	if c.ToUser == "" {
		c.ToUser, c.ToPassword = c.User, c.Password
	}
	d, err := drain.Open(ctx, drain.Login{URL: c.From, User: c.User, Password: c.Password},
		drain.Login{URL: c.To, User: c.ToUser, Password: c.ToPassword}, c.keys)
	if err != nil {
		return err
	}
	defer d.Close()
	if d.ToActiveMQ() {
		return c.drainIntoActiveMQ(ctx, s, d, conn, queues)
	}
	left := 0
	if c.Check {
		err = checkQueues(ctx, s, d, queues)
	} else {
		left, err = c.moveAll(ctx, s, d, queues)
	}
	if err != nil {
		return err
	}
	printRemainder(ctx, s, d, conn)
	if left > 0 {
		return fmt.Errorf("%s not emptied; run the same command again to continue",
			plural.Of(left, "queue"))
	}
	return ctx.Err()
}

func (c *Drain) release(ctx context.Context, s *command.Streams, queues policy.List) error {
	err := drain.Release(ctx, drain.Login{URL: c.From, User: c.User, Password: c.Password}, queues,
		c.keys)
	if err == nil {
		terminal.Fprintf(s.Out, "bridges may now forward the drained messages of %s\n",
			plural.Of(len(queues), "queue"))
	}
	return err
}

// queues returns the selected queues of the old broker, sorted by name.
func (c *Drain) queues(ctx context.Context, conn *client.Conn) (policy.List, error) {
	var meant, found policy.List
	for _, text := range c.Queues {
		if strings.HasPrefix(text, "tcp://") || strings.HasPrefix(text, "ssl://") {
			return nil, command.UsageError("there are two addresses; put --to before the new broker's")
		}
		name, err := command.ParseSingleName(text)
		if err != nil {
			return nil, err
		}
		if name.Kind != message.Queue {
			return nil, command.UsageError(text + " is not a queue; only queues can be drained")
		}
		meant = append(meant, name)
	}
	existing, err := listQueues(ctx, conn)
	switch {
	case err != nil:
		return nil, err
	case !existing.known && (meant == nil || slices.ContainsFunc(meant,
		message.Destination.IsPattern)):
		return nil, command.UsageError("the old broker does not list its queues (its advisories are" +
			" off, or this user may not read them); name each queue")
	case !existing.known:
		return meant, nil
	}
	for _, name := range meant {
		if existing.isMissing(client.Queue(name.Name)) {
			return nil, fmt.Errorf("the old broker has no %s%s", name, command.DidYouMean(name.Name,
				existing.names))
		}
	}
	for _, name := range slices.Sorted(slices.Values(existing.names)) {
		if q := (message.Destination{Kind: message.Queue, Name: name}); meant == nil || meant.Covers(q) {
			found = append(found, q)
		}
	}
	return found, nil
}

func checkQueues(ctx context.Context, s *command.Streams, d *drain.Drain,
	queues policy.List) error {
	for _, q := range queues {
		some, err := d.Holds(ctx, q)
		if err != nil {
			return fmt.Errorf("%s: %w", q, err)
		}
		terminal.Fprintf(s.Out, "%s has %smessages\n", q, command.TextIf(!some, "no "))
	}
	return nil
}

// moveAll drains the queues and returns how many are not empty afterwards.
func (c *Drain) moveAll(ctx context.Context, s *command.Streams, d *drain.Drain, queues policy.List,
) (left int, err error) {
	total := 0
	for _, q := range queues {
		n, reported := 0, time.Now()
		err := d.Move(ctx, q, c.Wait, func(more int) {
			n += more
			if time.Since(reported) >= silenceWarning {
				reported = time.Now()
				terminal.Fprintf(s.Err, "%s: %d moved so far\n", q, n)
			}
		})
		total += n
		sofar := "moved " + plural.Of(total, "message") + "; run the same command again to continue"
		switch {
		case ctx.Err() != nil:
			return left, command.InterruptedError(sofar)
		case drain.IsRefusal(err), errors.Is(err, drain.ErrHeld):
			left++
			terminal.Fprintf(s.Out, "%s: %d moved; %v\n", q, n, err)
		case err != nil:
			return left, fmt.Errorf("%s: %w; %s", q, err, sofar)
		default:
			terminal.Fprintf(s.Out, "%s: %d moved\n", q, n)
		}
	}
	from, to := d.Names()
	terminal.Fprintf(s.Out, "moved %s in %s from %s to %s\n", plural.Of(total, "message"),
		plural.Of(len(queues), "queue"), from, to)
	return left, nil
}

// printRemainder lists the transactions, jobs and subscriptions, which a drain does not move.
func printRemainder(ctx context.Context, s *command.Streams, d *drain.Drain, conn *client.Conn) {
	ctx, cancel := context.WithTimeout(ctx, drainTimeout)
	defer cancel()
	report := func(what string, n int, err error) {
		if err != nil {
			terminal.Fprintf(s.Out, "%s left on the old broker: unknown: %v\n", what, err)
			return
		}
		terminal.Fprintf(s.Out, "%s left on the old broker: %d\n", what, n)
	}
	prepared, err := d.Prepared(ctx)
	report("prepared transactions", len(prepared), err)
	for _, id := range prepared {
		terminal.Fprintf(s.Out, "  %s\n", id)
	}
	n, err := countScheduled(ctx, conn)
	report("scheduled messages", n, err)
	durables, err := d.Durables(ctx)
	report("durable subscriptions", len(durables), err)
	var lines []string
	for _, x := range durables {
		lines = append(lines, fmt.Sprintf("%s of %s on %s%s", x.SubscriptionName, x.ClientID,
			x.Destination, command.TextIf(x.Selector != "", "; selector "+x.Selector)))
	}
	for _, line := range slices.Sorted(slices.Values(lines)) {
		terminal.Fprintf(s.Out, "  %s\n", line)
	}
}

// countScheduled counts the jobs of ActiveMQ's scheduler. The scheduler sends a copy of each job
// before it processes the connection's next message, so a second message marks the end. Without a
// scheduler only that marker arrives.
func countScheduled(ctx context.Context, conn *client.Conn) (int, error) {
	session, err := conn.Session(ctx, client.DupsOKAck)
	if err != nil {
		return 0, err
	}
	ask, end := client.NewEmpty(), client.NewEmpty()
	end.Type = conn.ClientID()
	if ask.ReplyTo, err = conn.TempTopic(ctx); err != nil {
		return 0, err
	}
	jobs, err := session.Consumer(ctx, ask.ReplyTo)
	if err != nil {
		return 0, err
	}
	p, err := session.Producer(ctx, nil)
	if err != nil {
		return 0, err
	}
	if err := errors.Join(ask.SetProperty("AMQ_SCHEDULER_ACTION", "BROWSE"),
		p.Send(ctx, ask, client.To(client.Topic("ActiveMQ.Scheduler.Management"))),
		p.Send(ctx, end, client.To(ask.ReplyTo))); err != nil {
		return 0, err
	}
	for n := 0; ; n++ {
		if m, err := jobs.Receive(ctx); err != nil || m.Type == end.Type {
			return n, err
		}
	}
}
