package lists

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/url"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/manage/allbrokers"
)

// usualNamesakes is the limit without --limit, because the brokers read each listed backlog.
const usualNamesakes = 100

// listNamesakes is hopwire list namesakes, which always asks all brokers.
func (c *List) listNamesakes(ctx context.Context, out io.Writer) error {
	entry, err := c.Entry(ctx)
	if err != nil {
		return err
	}
	limit := int64(cmp.Or(c.Limit, usualNamesakes))
	page, err := allbrokers.Get[allbrokers.NamesakePage](ctx, entry, "/all/namesakes", url.Values{
		"clientId": {c.Client}, "destination": {c.Destination}, "limit": {fmt.Sprint(limit)}})
	if err != nil {
		return err
	}
	if c.JSON {
		command.WriteJSON(out, page)
		return page.Err()
	}
	terminal.Fprintf(out, "%s  durable subscriptions on several brokers: %d\n", page.Label(),
		page.Total)
	printTable(out, namesakeHeader, page.Items, namesakeRow)
	if page.Total > limit {
		terminal.Fprintf(out, "these are the first %d; use --limit or --client for others\n", limit)
	}
	return page.Err()
}

var namesakeHeader = []string{"client id", "name", "broker", "last used", "messages",
	"consumed nowhere", "unknown", "destination"}

func namesakeRow(x *allbrokers.Namesake) []string {
	used := command.TextIf(x.UnusedAtLeast, "over ") + command.Age(x.UnusedMs) + " ago"
	if x.Connected {
		used = "connected"
	}
	return []string{x.ClientID, x.Name, x.Broker, used, fmt.Sprint(x.Size), fmt.Sprint(x.Unconsumed),
		fmt.Sprint(x.Unknown), x.Destination}
}
