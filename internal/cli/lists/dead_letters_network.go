package lists

import (
	"context"
	"io"
	"net/url"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// networkDeadLetters is the output of hopwire dead-letters --all-brokers --json.
type networkDeadLetters struct {
	allbrokers.Coverage
	Queues manage.List[networkQueue] `json:"queues"`
}

// networkQueue has the groups of one dead letter queue on all brokers.
type networkQueue struct {
	Queue     string                               `json:"queue"`
	Total     int64                                `json:"total"`
	Groups    manage.List[operate.DeadLetterGroup] `json:"groups"`
	Ungrouped int64                                `json:"ungrouped"`
	Brokers   manage.List[allbrokers.Share]        `json:"brokers"`
}

// listNetwork prints the queues that match a name, or all dead letter queues if it is zero.
func (c *DeadLetters) listNetwork(ctx context.Context, out io.Writer, name message.Destination,
) error {
	entry, err := c.Entry(ctx)
	if err != nil {
		return err
	}
	report := networkDeadLetters{Complete: true}
	queues := []string{name.String()}
	searchesMany := name.IsZero() || name.IsPattern()
	if searchesMany {
		page, err := allbrokers.Get[allbrokers.DestinationPage](ctx, entry, "/all/destinations",
			url.Values{"kind": {"queue"}, "filter": {"nonEmpty"}, "limit": {"0"},
				"match": {name.String()}})
		if err != nil {
			return err
		}
		report.Coverage = page.Coverage
		queues = nil
		for i := range page.Items {
			if d := &page.Items[i].Destination; isWanted(d, name) {
				queues = append(queues, d.Name)
			}
		}
	}
	for _, queue := range queues {
		found, err := allbrokers.Get[allbrokers.SearchResult](ctx, entry, "/all/messages/search",
			url.Values{"queue": {queue}, "limit": {"0"}})
		if searchesMany && message.KindOf(err) == message.NotFound {
			continue // it has been deleted meanwhile
		}
		if err != nil {
			return err
		}
		report.add(queue, found)
	}
	if c.JSON {
		command.WriteJSON(out, report)
	} else if err := report.print(out); err != nil {
		return err
	}
	return report.Err()
}

func (n *networkDeadLetters) add(queue string, found *allbrokers.SearchResult) {
	n.Join(&found.Coverage)
	q := networkQueue{Queue: queue, Total: found.Matched, Groups: found.Groups,
		Ungrouped: found.Ungrouped}
	for _, b := range found.Brokers {
		q.Brokers = append(q.Brokers, allbrokers.Share{From: b.From, Total: b.Matched})
	}
	n.Queues = append(n.Queues, q)
}

func (n *networkDeadLetters) print(out io.Writer) error {
	if len(n.Queues) == 0 {
		terminal.Fprintf(out, "%s: no dead letters\n", n.Label())
	}
	for _, q := range n.Queues {
		for _, b := range q.Brokers {
			terminal.Fprintf(out, "broker %s: %s: %s\n", b.Broker, q.Queue, plural.Of(b.Total, "message"))
		}
		sum := DeadLetterReport{Queue: q.Queue, Total: q.Total, Groups: q.Groups, Ungrouped: q.Ungrouped}
		if err := sum.print(out, n.Label()); err != nil {
			return err
		}
	}
	return nil
}
