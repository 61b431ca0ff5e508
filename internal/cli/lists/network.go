package lists

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// This file is hopwire list --all-brokers.

func (c *List) listNetwork(ctx context.Context, out io.Writer) error {
	entry, err := c.Entry(ctx)
	if err != nil {
		return err
	}
	query := url.Values{"limit": {"0"}}
	if c.key != "" {
		query.Set("sort", string(c.key))
		query.Set("descending", strconv.FormatBool(c.descending))
	}
	switch c.Kind {
	case "connections":
		return c.listConnections(ctx, out, entry, query)
	case "consumers":
		return printItems(ctx, out, c, entry, query, consumerHeader,
			func(x *allbrokers.Consumer) (string, []string, bool) {
				return x.Broker, consumerRow(&x.Consumer), c.hides(x.ClientID, x.Destination)
			})
	case "producers":
		return printItems(ctx, out, c, entry, query, producerHeader,
			func(x *allbrokers.Producer) (string, []string, bool) {
				return x.Broker, producerRow(&x.Producer), c.hides(x.ClientID, x.Destination)
			})
	case "durables":
		return printItems(ctx, out, c, entry, query, durableHeader,
			func(x *allbrokers.Durable) (string, []string, bool) {
				return x.Broker, durableRow(&x.Subscription), c.hides(x.ClientID, x.Destination)
			})
	case "jobs":
		query.Set("destination", c.Destination)
		return printItems(ctx, out, c, entry, query, jobHeader,
			func(x *allbrokers.Job) (string, []string, bool) { return x.Broker, jobRow(&x.Job), false })
	}
	return c.listDestinations(ctx, out, entry, query)
}

func (c *List) listDestinations(ctx context.Context, out io.Writer, api allbrokers.API,
	query url.Values,
) error {
	query.Set("kind", "queue,temp-queue")
	if c.Kind == "topics" {
		query.Set("kind", "topic,temp-topic")
	}
	query.Set("match", c.Destination)
	query.Set("limit", fmt.Sprint(c.Limit))
	page, err := allbrokers.Get[allbrokers.DestinationPage](ctx, api, "/all/destinations", query)
	if err != nil {
		return err
	}
	if c.JSON {
		command.WriteJSON(out, page)
		return page.Err()
	}
	for _, b := range page.Brokers {
		terminal.Fprintf(out, "broker %s  %s: %d, with %s\n", b.Broker, c.Kind, b.Total,
			plural.Of(b.Messages, "message"))
	}
	terminal.Fprintf(out, "%s  %s: %d, with %s\n", page.Label(), c.Kind, page.Total,
		plural.Of(page.Messages, "message"))
	printTable(out, append(slices.Clip(destinationHeader), "messages on"), page.Items,
		func(x *allbrokers.Destination) []string {
			row := destinationRow(&x.Destination)
			notes := &row[len(row)-1]
			*notes = command.Notes(*notes, command.TextIf(x.PartlyPaused, "paused on some brokers only"))
			return append(row, whereMessagesAre(x.Parts))
		})
	return page.Err()
}

// whereMessagesAre names the brokers that have messages, those with the most first.
func whereMessagesAre(parts []allbrokers.DestinationPart) string {
	slices.SortStableFunc(parts,
		func(x, y allbrokers.DestinationPart) int { return cmp.Compare(y.Backlog, x.Backlog) })
	var names []string
	for _, p := range parts {
		if p.Backlog > 0 {
			names = append(names, fmt.Sprintf("%s (%d)", p.Broker, p.Backlog))
		}
	}
	return operate.SomeNames(names)
}

func (c *List) listConnections(ctx context.Context, out io.Writer, api allbrokers.API,
	query url.Values,
) error {
	uses := map[[2]string]bool{} // the brokers and client ids that use the destination
	var incomplete error
	if c.Destination != "" {
		// Both kinds of client have the fields that are needed here.
		for _, path := range []string{"/all/consumers", "/all/producers"} {
			page, err := allbrokers.Get[allbrokers.Page[allbrokers.Producer]](ctx, api, path,
				url.Values{"limit": {"0"}})
			if err != nil {
				return err
			}
			incomplete = cmp.Or(incomplete, page.Err())
			for _, x := range page.Items {
				key := [2]string{x.Broker, x.ClientID}
				uses[key] = uses[key] || !c.hides(x.ClientID, x.Destination)
			}
		}
	}
	return cmp.Or(printItems(ctx, out, c, api, query, connectionHeader,
		func(x *allbrokers.Connection) (string, []string, bool) {
			return x.Broker, connectionRow(&x.Connection),
				c.hidesConnection(x.ClientID, uses[[2]string{x.Broker, x.ClientID}])
		}), incomplete)
}

// printItems prints a list in which each item belongs to one broker.
func printItems[T any](ctx context.Context, out io.Writer, c *List, api allbrokers.API,
	query url.Values, header []string, describe func(*T) (broker string, row []string, hidden bool),
) error {
	page, err := allbrokers.Get[allbrokers.Page[T]](ctx, api, "/all/"+c.Kind, query)
	if err != nil {
		return err
	}
	counts := map[string]int64{}
	page.Items = slices.DeleteFunc(page.Items, func(x T) bool {
		broker, _, hidden := describe(&x)
		if !hidden {
			counts[broker]++
		}
		return hidden
	})
	page.Total = int64(len(page.Items))
	for i := range page.Brokers {
		page.Brokers[i].Total = counts[page.Brokers[i].Broker]
	}
	if c.Limit > 0 {
		page.Items = page.Items[:min(len(page.Items), int(c.Limit))]
	}
	if c.JSON {
		command.WriteJSON(out, page)
		return page.Err()
	}
	for _, b := range page.Brokers {
		terminal.Fprintf(out, "broker %s  %s: %d\n", b.Broker, c.Kind, b.Total)
	}
	terminal.Fprintf(out, "%s  %s: %d\n", page.Label(), c.Kind, page.Total)
	printTable(out, append([]string{"broker"}, header...), page.Items, func(x *T) []string {
		broker, row, _ := describe(x)
		return append([]string{broker}, row...)
	})
	return page.Err()
}
