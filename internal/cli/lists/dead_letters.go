package lists

import (
	"context"
	"slices"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage/operate"
)

const defaultDLQ = "queue://ActiveMQ.DLQ"

// DeadLetters is hopwire dead-letters.
type DeadLetters struct {
	target.NetworkFlags
	Queue string `arg:"" optional:"" help:"A queue or a wildcard. Default: all dead letter queues."`
	JSON  bool   `help:"Print JSON."`
}

// Run lists the groups of dead letter queues.
func (c *DeadLetters) Run(ctx context.Context, s *command.Streams) error {
	var name message.Destination
	if c.Queue != "" {
		var err error
		if name, err = command.ParseSingleName(c.ExistingName(ctx, c.Queue)); err != nil {
			return err
		}
	}
	if c.AllBrokers {
		return c.listNetwork(ctx, s.Out, name)
	}
	if name.IsZero() || name.IsPattern() {
		return c.listMatching(ctx, s, name)
	}
	brokers, err := c.BrokersWithDestination(ctx, name.String())
	if err != nil {
		return err
	}
	reports, err := readQueue(ctx, brokers, name.String())
	if err != nil {
		return err
	}
	defer target.NoteMessages(ctx, s.Err, brokers, name.String())
	return printDeadLetters(s.Out, reports, c.JSON)
}

func (c *DeadLetters) listMatching(ctx context.Context, s *command.Streams,
	pattern message.Destination,
) error {
	brokers, err := c.FindAll(ctx)
	if err != nil {
		return err
	}
	brokers = target.Running(brokers)
	defer target.NoteUnread(ctx, s.Err, brokers, "dead letters")
	reports, err := readMatching(ctx, brokers, pattern)
	if err != nil {
		return err
	}
	return printDeadLetters(s.Out, reports, c.JSON)
}

func readQueue(ctx context.Context, brokers []*target.Broker, queue string,
) (reports []DeadLetterReport, err error) {
	for _, a := range brokers {
		result, err := a.DeadLetters(ctx, queue)
		if err != nil {
			return nil, err
		}
		reports = append(reports, newDeadLetterReport(a.Among(brokers), queue, result))
	}
	return reports, nil
}

// readMatching reads the queues that match a pattern, or all dead letter queues if it is zero.
func readMatching(ctx context.Context, brokers []*target.Broker, pattern message.Destination,
) ([]DeadLetterReport, error) {
	lists, err := target.AskAll(ctx, brokers, func(ctx context.Context, a *target.Broker,
	) (reports []DeadLetterReport, err error) {
		queues, err := deadLetterQueues(ctx, a, pattern)
		for _, queue := range queues {
			result, err := a.DeadLetters(ctx, queue)
			if err != nil && message.KindOf(err) == message.NotFound {
				continue // it has been deleted meanwhile
			}
			if err != nil {
				return nil, err
			}
			reports = append(reports, newDeadLetterReport(a.Among(brokers), queue, result))
		}
		return reports, err
	})
	reports := defaultQueueFirst(slices.Concat(lists...))
	if err != nil || len(reports) > 0 {
		return reports, err
	}
	// Scripts take this exit code to mean that there is no such queue.
	what := "there are no dead letters: no running broker has a dead letter queue"
	if !pattern.IsZero() {
		what = "no running broker has a queue that matches " + pattern.String()
	}
	return nil, message.Errorf(message.NotFound, "%s (asked: %s)", what, target.Names(brokers))
}

// defaultQueueFirst gives the reports of ActiveMQ.DLQ the places that they have without the others,
// where scripts expect them.
func defaultQueueFirst(reports []DeadLetterReport) []DeadLetterReport {
	var first, rest []DeadLetterReport
	for _, r := range reports {
		if r.Queue == defaultDLQ {
			first = append(first, r)
		} else {
			rest = append(rest, r)
		}
	}
	return append(first, rest...)
}

// deadLetterQueues leaves out the empty queues, of which an individual strategy leaves many, unless
// all are empty. The default queue is listed in any case, because scripts expect its report.
func deadLetterQueues(ctx context.Context, a *target.Broker, pattern message.Destination,
) (queues []string, err error) {
	page, err := a.Destinations(ctx, operate.DestinationQuery{Kinds: []operate.Kind{operate.Queue},
		Sort: operate.ByName})
	if err != nil {
		return nil, err
	}
	var empty []string
	for i := range page.Items {
		d := &page.Items[i]
		switch {
		case !isWanted(d, pattern):
		case d.Size > 0, d.Name == defaultDLQ:
			queues = append(queues, d.Name)
		default:
			empty = append(empty, d.Name)
		}
	}
	if len(queues) == 0 {
		return empty[:min(len(empty), 1)], nil
	}
	return queues, nil
}

// isWanted reports whether a queue matches a pattern, or if that is zero, whether it has dead
// letters. It leaves out the queues that the operator may not read.
func isWanted(d *operate.Destination, pattern message.Destination) bool {
	if d.May != nil && !d.May.Read {
		return false
	}
	name := operate.ParseListed(d.Name)
	if pattern.IsZero() {
		return d.GetsDeadLetters || inspect.IsDeadLetterQueue(name)
	}
	return name == pattern || policy.Matches(pattern, name)
}
