package messaging

import (
	"context"
	"fmt"
	"maps"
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

// reverseDrain is one drain from Hopwire into ActiveMQ.
type reverseDrain struct {
	*command.Streams
	drain    *drain.Drain
	prepared []message.TransactionID
	jobs     drain.Jobs
	topics   *drain.Topics
	// unfinished names the parts that stay although another run could move it.
	unfinished []string
}

// drainIntoActiveMQ empties a Hopwire broker. The subscriptions go first: publishing their messages
// would feed the queues of virtual topics again, if these existed already. The jobs go
// last, because ActiveMQ may fire them at once.
func (c *Drain) drainIntoActiveMQ(ctx context.Context, s *command.Streams, d *drain.Drain,
	conn *client.Conn, queues policy.List) error {
	w := &reverseDrain{Streams: s, drain: d, topics: &drain.Topics{}}
	d.WhenSilent(func(broker string) {
		terminal.Fprintf(s.Err, "waiting for %s to take a batch; if it is full, raise its memoryLimit"+
			" or storeUsage, and drain again\n", broker)
	})
	defer func() { w.topics.Close() }()
	if len(c.Queues) == 0 {
		if err := w.survey(ctx); err != nil {
			return err
		}
	}
	if c.Check {
		return w.list(ctx, queues)
	}
	if err := w.moveSubscriptions(ctx); err != nil {
		return resumable(ctx, err)
	}
	left, err := c.moveUntilEmpty(ctx, s, d, conn, queues)
	if err != nil {
		return err
	}
	if left > 0 {
		w.unfinished = append(w.unfinished, plural.Of(left, "queue"))
	}
	if err = w.moveJobs(ctx); err == nil {
		err = d.Finish(ctx)
	}
	if n := d.Renamed(); n > 0 {
		terminal.Fprintf(s.Out, "%s got a new id, because ActiveMQ might have had the old one\n",
			plural.Of(n, "message"))
	}
	if err == nil && w.unfinished != nil {
		err = fmt.Errorf("%s not emptied", strings.Join(w.unfinished, " and "))
	}
	return resumable(ctx, err)
}

// maxPasses limits how often the queues are drained, in case something keeps filling them.
const maxPasses = 5

// moveUntilEmpty is moveAll, repeated for the queues that have filled meanwhile: a message that
// expires during the drain goes to a dead letter queue, which may be new or already done.
func (c *Drain) moveUntilEmpty(ctx context.Context, s *command.Streams, d *drain.Drain,
	conn *client.Conn, queues policy.List) (left int, err error) {
	for range maxPasses {
		if left, err = c.moveAll(ctx, s, d, queues); left > 0 || err != nil {
			return left, err
		}
		all, err := c.queues(ctx, conn)
		if err != nil {
			return 0, err
		}
		queues = nil
		for _, q := range all {
			some, err := d.Holds(ctx, q)
			if err != nil {
				return 0, resumable(ctx, fmt.Errorf("%s: %w", q, err))
			}
			if some {
				queues = append(queues, q)
			}
		}
		if queues == nil {
			break
		}
	}
	return len(queues), nil
}

func resumable(ctx context.Context, err error) error {
	const again = "run the same command again to continue"
	switch {
	case ctx.Err() != nil:
		return command.InterruptedError(again)
	case err != nil:
		return fmt.Errorf("%w; %s", err, again)
	}
	return nil
}

// survey reads the jobs, transactions and subscriptions, and prints those that cannot be moved.
func (w *reverseDrain) survey(ctx context.Context) (err error) {
	d := w.drain
	if w.jobs, err = d.Jobs(ctx); err != nil {
		return fmt.Errorf("cannot list the scheduled messages: %w", err)
	}
	if w.prepared, err = d.Prepared(ctx); err != nil {
		return fmt.Errorf("cannot list the prepared transactions: %w", err)
	}
	if w.topics, err = d.Topics(ctx, w.prepared); err != nil {
		return fmt.Errorf("cannot read the durable subscriptions: %w", err)
	}
	stays := func(format string, args ...any) {
		terminal.Fprintf(w.Out, "stays on Hopwire: %s\n", fmt.Sprintf(format, args...))
	}
	for _, id := range w.prepared {
		stays("prepared transaction %s; let its transaction manager complete it there, and drain again",
			id)
	}
	if n := w.jobs.Staying; n > 0 {
		stays("%s for one durable subscription or a temporary destination; drain again when due",
			plural.Of(n, "scheduled message"))
	}
	if w.jobs.NoScheduler {
		stays(`all scheduled messages, because ActiveMQ has no schedulerSupport="true"`)
		w.unfinished = append(w.unfinished, "the scheduler")
	}
	for _, x := range w.topics.Subscriptions {
		if x.Stays != "" {
			stays("subscription %s: %s", x, x.Stays)
		}
	}
	if w.topics.Mixed {
		terminal.Fprintln(w.Out, "warning: ActiveMQ already has subscriptions to these topics; if it"+
			" runs on its files from before the import, messages arrive twice: give it empty directories")
	}
	return nil
}

// list prints what a drain would move.
func (w *reverseDrain) list(ctx context.Context, queues policy.List) error {
	for _, x := range w.topics.Subscriptions {
		if x.Stays == "" {
			terminal.Fprintf(w.Out, "subscription %s has %s\n", x, plural.Of(x.Messages, "message"))
		}
	}
	for _, q := range queues {
		n, err := w.drain.Count(ctx, q)
		if err != nil {
			return fmt.Errorf("%s: %w", q, err)
		}
		terminal.Fprintf(w.Out, "%s has %s\n", q, plural.Of(n, "message"))
	}
	for _, to := range sortedDestinations(w.jobs.Movable) {
		terminal.Fprintf(w.Out, "%s has %s\n", to, plural.Of(w.jobs.Movable[to], "scheduled message"))
	}
	return w.drain.Finish(ctx)
}

func (w *reverseDrain) moveSubscriptions(ctx context.Context) (err error) {
	if w.topics.Restarted {
		terminal.Fprintln(w.Out, "the subscriptions or prepared transactions have changed since the"+
			" interrupted drain, so the messages that it has copied arrive twice")
	}
	copied, reported := 0, time.Now()
	progress := func(n int) {
		copied += n
		if time.Since(reported) >= silenceWarning {
			reported = time.Now()
			terminal.Fprintf(w.Err, "subscriptions: %d copied so far\n", copied)
		}
	}
	first := w.topics.Subscriptions
	if err := w.topics.Move(ctx, progress); err != nil {
		return err
	}
	if w.topics.More {
		w.topics.Close()
		if w.topics, err = w.drain.Topics(ctx, w.prepared); err == nil {
			err = w.topics.Move(ctx, progress)
		}
		if err != nil {
			return err
		}
	}
	w.printSubscriptions(first, w.topics.Subscriptions)
	return nil
}

// printSubscriptions prints the counts of the first plan, or of the last one for a subscription
// that only that has moved.
func (w *reverseDrain) printSubscriptions(first, last []*drain.Subscription) {
	counted := map[string]*drain.Subscription{}
	for _, x := range slices.Concat(last, first) {
		if x.Stays == "" {
			counted[x.String()] = x
		}
	}
	left := 0
	for _, x := range last {
		if x.Stays != "" {
			if x.ClientID != message.SharedClientID { // no other run could move that
				left++
			}
			continue
		}
		x = counted[x.String()]
		terminal.Fprintf(w.Out, "subscription %s: %d moved%s\n", x, x.Messages,
			command.TextIf(x.Surplus > 0, fmt.Sprintf("; it gets up to %d more that it has already had,"+
				" because ActiveMQ could not skip them", x.Surplus)))
	}
	if left > 0 {
		w.unfinished = append(w.unfinished, plural.Of(left, "subscription"))
	}
}

func (w *reverseDrain) moveJobs(ctx context.Context) error {
	moved := map[message.Destination]int{}
	err := w.drain.MoveJobs(ctx, func(to message.Destination) { moved[to]++ })
	for _, to := range sortedDestinations(moved) {
		terminal.Fprintf(w.Out, "%s: %s moved\n", to, plural.Of(moved[to], "scheduled message"))
	}
	return err
}

func sortedDestinations(counts map[message.Destination]int) []message.Destination {
	return slices.SortedFunc(maps.Keys(counts), func(a, b message.Destination) int {
		return strings.Compare(a.String(), b.String())
	})
}
