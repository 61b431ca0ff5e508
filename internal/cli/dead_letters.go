package cli

import (
	"context"
	"errors"
	"slices"

	"hopwire/internal/broker/inspect"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

const defaultDLQ = "queue://ActiveMQ.DLQ"

// deadLettersCommand is hopwire dead-letters.
type deadLettersCommand struct {
	brokerFlag
	Queue string `arg:"" optional:"" help:"A queue or a wildcard. Default: all dead letter queues."`
	JSON  bool   `help:"Print JSON."`
}

// Run lists the groups of dead letter queues.
func (c *deadLettersCommand) Run(ctx context.Context, s *command.Streams) error {
	var name message.Destination
	if c.Queue != "" {
		var err error
		if name, err = command.ParseSingleName(c.existingName(ctx, c.Queue)); err != nil {
			return err
		}
	}
	read := c.readQueue
	if name.IsZero() || name.IsPattern() {
		read = c.readMatching
	}
	reports, err := read(ctx, name)
	if err != nil {
		return err
	}
	return printDeadLetters(s.Out, reports, c.JSON)
}

func (c *deadLettersCommand) readQueue(ctx context.Context, name message.Destination,
) (reports []deadLetterReport, err error) {
	queue := name.String()
	brokers, _, err := c.brokersWith(ctx, queue, destinationsOf,
		func(st *manage.Status) string { return describeDestination(st, queue) })
	if err != nil {
		return nil, err
	}
	for _, a := range brokers {
		result, err := a.DeadLetters(ctx, queue)
		if err != nil {
			return nil, err
		}
		reports = append(reports, newDeadLetterReport(a.among(brokers), queue, result))
	}
	return reports, nil
}

// readMatching reads the queues that match a pattern, or all dead letter queues if it is zero.
func (c *deadLettersCommand) readMatching(ctx context.Context, pattern message.Destination,
) ([]deadLetterReport, error) {
	brokers, err := c.findAll(ctx)
	if err != nil {
		return nil, err
	}
	brokers = running(brokers)
	lists, err := askAll(ctx, brokers, func(ctx context.Context, a *localBroker,
	) (reports []deadLetterReport, err error) {
		queues, err := deadLetterQueues(ctx, a, pattern)
		for _, queue := range queues {
			result, err := a.DeadLetters(ctx, queue)
			if err != nil && message.KindOf(err) == message.NotFound {
				continue // it has been deleted meanwhile
			}
			if err != nil {
				return nil, err
			}
			reports = append(reports, newDeadLetterReport(a.among(brokers), queue, result))
		}
		return reports, err
	})
	reports := defaultQueueFirst(slices.Concat(lists...))
	if err != nil || len(reports) > 0 {
		return reports, err
	}
	what := "a dead letter queue"
	if !pattern.IsZero() {
		what = "a queue that matches " + pattern.String()
	}
	return nil, message.Errorf(message.NotFound, "no running broker has %s (asked: %s)", what,
		names(brokers))
}

// defaultQueueFirst gives the reports of ActiveMQ.DLQ the places that they have without the others,
// where scripts expect them.
func defaultQueueFirst(reports []deadLetterReport) []deadLetterReport {
	var first, rest []deadLetterReport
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
func deadLetterQueues(ctx context.Context, a *localBroker, pattern message.Destination,
) (queues []string, err error) {
	page, err := a.Destinations(ctx, operate.DestinationQuery{Kinds: []operate.Kind{operate.Queue},
		Sort: operate.ByName})
	if errors.Is(err, errors.ErrUnsupported) && pattern.IsZero() {
		return []string{defaultDLQ}, nil // a released broker without that list
	}
	if err != nil {
		return nil, err
	}
	var empty []string
	for i := range page.Items {
		d := &page.Items[i]
		name, _ := message.ParseDestination(d.Name, message.Queue) // the broker has formatted it
		isWanted := d.GetsDeadLetters || inspect.IsDeadLetterQueue(name)
		if !pattern.IsZero() {
			isWanted = name == pattern || policy.Matches(pattern, name)
		}
		switch {
		case !isWanted:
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
