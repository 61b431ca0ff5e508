package lists

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/domain/policy"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
)

// List is hopwire list.
type List struct {
	target.NetworkFlags
	command.JSONFlag
	Kind        string `arg:"" optional:"" help:"@listKind"`
	Destination string `short:"d" placeholder:"DEST" help:"@listDest"`
	Client      string `placeholder:"ID" help:"Only those with this client id."`
	Sort        string `placeholder:"COLUMN" help:"@listSort"`
	Limit       uint16 `placeholder:"N" help:"Only the first N."`

	key        operate.SortKey // what Sort means
	descending bool
}

// sortColumn is a value of --sort.
type sortColumn struct {
	name string
	key  operate.SortKey
}

var (
	byName    = sortColumn{"name", operate.ByName}
	byRateIn  = sortColumn{"in", operate.ByRateIn}
	byRateOut = sortColumn{"out", operate.ByRateOut}
	byOldest  = sortColumn{"oldest", operate.ByOldest}
	byStored  = sortColumn{"stored", operate.ByStored}

	destinationSorts = []sortColumn{byName, {"messages", operate.ByBacklog}, byRateIn, byRateOut,
		byOldest, byStored, {"consumers", operate.ByConsumers}}
	// sortColumns has the columns by which each kind of list can be sorted.
	sortColumns = map[string][]sortColumn{"queues": destinationSorts, "topics": destinationSorts,
		"durables": {byName, {"messages", operate.BySize}, byRateIn, byRateOut, byOldest, byStored},
		"connections": {byName, {"protocol", operate.ByProtocol}, byRateIn, byRateOut,
			{"sent", operate.BySent}, {"delivered", operate.ByDelivered},
			{"unacknowledged", operate.ByUnacknowledged}, {"connected", operate.BySince}}}
)

// order returns the meaning of --sort. Words ascend, and numbers descend.
func (c *List) order() (key operate.SortKey, descending bool, err error) {
	if c.Sort == "" {
		return "", false, nil
	}
	var known []string
	for _, column := range sortColumns[c.Kind] {
		if column.name == c.Sort {
			return column.key, column.key != operate.ByName && column.key != operate.ByProtocol, nil
		}
		known = append(known, column.name)
	}
	if known == nil {
		return "", false, command.UsageError("--sort is for queues, topics, durables and connections")
	}
	return "", false, command.UsageError("--sort for " + c.Kind + " takes one of " +
		strings.Join(known, ", "))
}

// Run prints one table for each selected broker, or one for the network.
func (c *List) Run(ctx context.Context, s *command.Streams) error {
	namesNoKind := c.Destination != "" && !strings.Contains(c.Destination, "/")
	if (c.Kind == "topics" || c.Kind == "namesakes") && namesNoKind {
		c.Destination = "topic://" + c.Destination
	}
	if c.Destination != "" {
		if _, err := command.ParseName(c.Destination); err != nil {
			return err
		}
		c.Destination = command.Respell(c.Destination)
	}
	key, descending, err := c.order()
	if err != nil {
		return err
	}
	c.key = key
	c.descending = descending
	_, isKnown := countsElsewhere[c.Kind]
	_, isSingular := countsElsewhere[c.Kind+"s"]
	switch {
	case c.Kind == "namesakes":
		return c.listNamesakes(ctx, s.Out)
	case isSingular || c.Kind == "namesake":
		return command.UsageError("list takes the plural; use hopwire list " + c.Kind + "s")
	case !isKnown:
		return command.UsageError("list takes queues, topics, durables, namesakes, connections," +
			" consumers, producers or jobs; use hopwire status to list the running brokers")
	case c.Client != "" && (c.Kind == "queues" || c.Kind == "topics"):
		return command.UsageError(c.Kind + " belong to no client; use hopwire list consumers --client")
	case c.Client != "" && c.Kind == "jobs":
		return command.UsageError("jobs belong to no client; leave out --client")
	case c.AllBrokers:
		return c.listNetwork(ctx, s.Out)
	}
	return c.listSelected(ctx, s)
}

func (c *List) listSelected(ctx context.Context, s *command.Streams) error {
	switch c.Kind {
	case "connections":
		return printLists(ctx, s, c, c.connections, connectionHeader, connectionRow)
	case "consumers":
		return printLists(ctx, s, c, c.consumers, consumerHeader, consumerRow)
	case "producers":
		return printLists(ctx, s, c, c.producers, producerHeader, producerRow)
	case "durables":
		return printLists(ctx, s, c, c.durables, durableHeader, durableRow)
	case "jobs":
		return printLists(ctx, s, c, func(ctx context.Context, a *target.Broker) ([]operate.Job, error) {
			jobs, err := a.Jobs(ctx, c.Destination)
			if len(jobs) == operate.MaxJobs {
				terminal.Fprintf(s.Err, "hopwire: broker %s may have more than these %d jobs; select some"+
					" with --destination\n", a.Name, len(jobs))
			}
			return jobs, err
		}, jobHeader, jobRow)
	}
	return printLists(ctx, s, c, c.destinations, destinationHeader, destinationRow)
}

// rosterEntry shortens the table below.
type rosterEntry = operate.RosterEntry

// countsElsewhere says for each kind of list what a broker that was not asked would add to it.
var countsElsewhere = map[string]struct {
	noun  string
	count func(*rosterEntry) int64
}{
	"queues": {"queued message", func(b *rosterEntry) int64 { return b.Counts.Messages }},
	"topics": {"topic", func(b *rosterEntry) int64 { return int64(b.Counts.Topics) }},
	"durables": {"durable subscription",
		func(b *rosterEntry) int64 { return int64(b.Counts.Durables) }},
	"connections": {"connection", func(b *rosterEntry) int64 { return int64(b.Connections) }},
	"consumers":   {"consumer", func(b *rosterEntry) int64 { return int64(b.Counts.Consumers) }},
	"producers":   {"producer", func(b *rosterEntry) int64 { return int64(b.Counts.Producers) }},
	"jobs":        {"scheduled message", func(b *rosterEntry) int64 { return b.Counts.Scheduled }},
}

func printLists[T any](ctx context.Context, s *command.Streams, c *List,
	fetch func(context.Context, *target.Broker) ([]T, error), header []string, row func(*T) []string,
) error {
	brokers, err := c.FindAll(ctx)
	if err != nil {
		return err
	}
	brokers = target.Running(brokers)
	elsewhere := countsElsewhere[c.Kind]
	defer target.NoteCounts(ctx, s.Err, brokers, elsewhere.noun, elsewhere.count)
	all, err := target.AskAll(ctx, brokers, func(ctx context.Context, a *target.Broker,
	) (command.Listing[T], error) {
		items, err := fetch(ctx, a)
		if c.Limit > 0 {
			items = items[:min(len(items), int(c.Limit))]
		}
		return command.Listing[T]{Broker: a.Name, Items: items}, err
	})
	if c.JSON {
		command.WriteJSON(s.Out, manage.List[command.Listing[T]](all))
		return err
	}
	for _, l := range all {
		terminal.Fprintf(s.Out, "broker %s  %s: %d\n", l.Broker, c.Kind, len(l.Items))
		printTable(s.Out, header, l.Items, row)
	}
	return err
}

// printTable prints nothing without items.
func printTable[T any](out io.Writer, header []string, items []T, row func(*T) []string) {
	buffered := bufio.NewWriter(out) // a tabwriter writes each cell by itself
	w := tabwriter.NewWriter(buffered, 2, 8, 2, ' ', 0)
	for i := range items {
		if i == 0 {
			command.PrintRow(w, header)
		}
		command.PrintRow(w, row(&items[i]))
	}
	w.Flush()
	_ = buffered.Flush() // as for the other lines
}

// hides reports whether the options leave out an item of a client and a destination. A consumer of
// a wildcard is listed for each destination that it could receive from.
func (c *List) hides(clientID, destination string) bool {
	if c.Client != "" && c.Client != clientID {
		return true
	}
	if c.Destination == "" {
		return false
	}
	wanted, _ := message.ParseDestination(c.Destination, message.Queue)
	have, _ := message.ParseDestination(destination, message.Queue)
	return !slices.ContainsFunc(have.Split(), func(h message.Destination) bool {
		return slices.ContainsFunc(wanted.Split(), func(w message.Destination) bool {
			return policy.Matches(w, h) || policy.Matches(h, w)
		})
	})
}

func (c *List) destinations(ctx context.Context, a *target.Broker) ([]operate.Destination,
	error) {
	q := operate.DestinationQuery{Kinds: []operate.Kind{operate.Queue, operate.TempQueue},
		Sort: c.key, Descending: c.descending}
	if c.Kind == "topics" {
		q.Kinds = []operate.Kind{operate.Topic, operate.TempTopic}
	}
	if c.Destination == "" { // otherwise the limit applies to those that match
		q.Limit = int(c.Limit)
	}
	page, err := a.Destinations(ctx, q)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(page.Items, func(x operate.Destination) bool {
		return c.hides("", x.Name)
	}), nil
}

var destinationHeader = []string{"name", "messages", "in/s", "out/s", "oldest", "stored",
	"consumers", "producers", "notes"}

func destinationRow(x *operate.Destination) []string {
	return []string{x.Name, fmt.Sprint(x.Backlog), rateCell(x.InPerSecond), rateCell(x.OutPerSecond),
		oldestCell(x.Backlog, x.OldestMs, x.OldestAtLeast), bytesCell(x.StoredBytes),
		fmt.Sprint(x.Consumers), fmt.Sprint(x.Producers), command.Notes(slices.Clone(x.Waits)...)}
}

// rateCell gives a rate a decimal only where it is small.
func rateCell(perSecond float64) string {
	switch {
	case perSecond == 0:
		return "0"
	case perSecond < 9.95:
		return fmt.Sprintf("%.1f", max(perSecond, 0.1))
	}
	return fmt.Sprintf("%.0f", perSecond)
}

func oldestCell(messages, ms int64, atLeast bool) string {
	if ms >= 1000 {
		ms -= ms % 1000
	}
	switch {
	case messages == 0:
		return ""
	case atLeast:
		return ">" + command.Age(ms)
	}
	return command.Age(ms)
}

func bytesCell(n int64) string {
	if n == 0 {
		return ""
	}
	return plural.Bytes(n)
}

func (c *List) connections(ctx context.Context, a *target.Broker) ([]operate.Connection,
	error) {
	all, err := a.Clients(ctx)
	if err != nil {
		return nil, err
	}
	if err := operate.SortConnections(all.Connections, c.key, c.descending); err != nil {
		return nil, err
	}
	all.Consumers = append(all.Consumers, all.Watchers...)
	uses := map[string]bool{} // the client ids that use the destination
	for i := range all.Consumers {
		x := &all.Consumers[i]
		uses[x.ClientID] = uses[x.ClientID] || !c.hides(x.ClientID, x.Destination)
	}
	for _, x := range all.Producers {
		uses[x.ClientID] = uses[x.ClientID] || !c.hides(x.ClientID, x.Destination)
	}
	return slices.DeleteFunc(all.Connections, func(x operate.Connection) bool {
		return c.hidesConnection(x.ClientID, uses[x.ClientID])
	}), nil
}

func (c *List) hidesConnection(clientID string, usesDestination bool) bool {
	return (c.Client != "" && c.Client != clientID) || (c.Destination != "" && !usesDestination)
}

var connectionHeader = []string{"client id", "user", "protocol", "address", "connector",
	"connected", "consumers", "producers", "unacknowledged", "in/s", "out/s", "sent", "delivered",
	"notes"}

func connectionRow(x *operate.Connection) []string {
	return []string{x.ClientID, x.User, x.Protocol, x.Address, x.Connector, command.Age(x.SinceMs),
		fmt.Sprint(x.Consumers), fmt.Sprint(x.Producers), fmt.Sprint(x.Unacknowledged),
		rateCell(x.InPerSecond), rateCell(x.OutPerSecond), fmt.Sprint(x.Sent), fmt.Sprint(x.Delivered),
		command.Notes(command.TextIf(x.Peer != "", "bridge of "+x.Peer), command.TextIf(x.TLS, "TLS"),
			command.TextIf(x.Failover, "failover"),
			command.TextIf(x.Member != "", "through "+x.Member),
			command.TextIf(x.Watchers > 0, plural.Of(x.Watchers, "watcher")))}
}

func (c *List) consumers(ctx context.Context, a *target.Broker) ([]operate.Consumer, error) {
	all, err := a.Clients(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(append(all.Consumers, all.Watchers...), func(x operate.Consumer) bool {
		return c.hides(x.ClientID, x.Destination)
	}), nil
}

var consumerHeader = []string{"destination", "client id", "user", "address", "prefetch",
	"unacknowledged", "acknowledged", "notes"}

func consumerRow(x *operate.Consumer) []string {
	return []string{x.Destination, x.ClientID, x.User, x.Address, fmt.Sprint(x.Prefetch),
		fmt.Sprint(x.Unacknowledged), fmt.Sprint(x.Acknowledged),
		command.Notes(command.TextIf(x.Slow, "SLOW"), command.TextIf(x.Browser, "browser"),
			command.TextIf(x.Watcher, "watcher"), command.TextIf(x.Exclusive, "exclusive"),
			command.TextIf(x.Subscription != "", "durable "+x.Subscription),
			command.TextIf(x.Selector != "", "selector "+x.Selector))}
}

func (c *List) producers(ctx context.Context, a *target.Broker) ([]operate.Producer, error) {
	all, err := a.Clients(ctx)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all.Producers, func(x operate.Producer) bool {
		return c.hides(x.ClientID, x.Destination)
	}), nil
}

var producerHeader = []string{"destination", "client id", "user", "address"}

func producerRow(x *operate.Producer) []string {
	return []string{cmp.Or(x.Destination, "any"), x.ClientID, x.User, x.Address}
}

func (c *List) durables(ctx context.Context, a *target.Broker) ([]manage.Subscription, error) {
	all, err := a.Durables(ctx)
	if err == nil {
		err = operate.SortDurables(all, c.key, c.descending)
	}
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(x manage.Subscription) bool {
		return c.hides(x.ClientID, x.Destination)
	}), nil
}

var durableHeader = []string{"destination", "client id", "name", "consumer", "for", "messages",
	"unacknowledged", "in/s", "out/s", "oldest", "stored", "notes"}

func durableRow(x *manage.Subscription) []string {
	return []string{x.Destination, x.ClientID, x.Name, cmp.Or(x.Consumer, "offline"),
		command.Age(x.SinceMs),
		fmt.Sprint(x.Size), fmt.Sprint(x.InFlight), rateCell(x.InPerSecond), rateCell(x.OutPerSecond),
		oldestCell(x.Size, x.OldestMs, x.OldestAtLeast), bytesCell(x.StoredBytes),
		command.Notes(command.TextIf(x.Orphaned != "", "ORPHANED"), command.TextIf(x.Peer != "",
			"for broker "+x.Peer),
			command.TextIf(x.Selector != "", "selector "+x.Selector))}
}

var jobHeader = []string{"destination", "due", "id", "notes"}

func jobRow(x *operate.Job) []string {
	return []string{x.Destination, time.UnixMilli(x.DueMs).Format(time.RFC3339), x.ID,
		command.Notes(command.TextIf(x.Redelivery, "redelivery"),
			command.TextIf(x.Cron != "", "cron "+x.Cron),
			command.TextIf(x.Period != "", "every "+x.Period+" ms"),
			command.TextIf(x.Fired > 0, fmt.Sprintf("fired %d", x.Fired)))}
}
