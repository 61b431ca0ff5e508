package change

import (
	"context"
	"fmt"
	"net/url"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// A question counts the messages that a command would change. The command then passes the cutoff of
// that count to each broker, and so spares the messages that arrive while the operator reads.

// confirmation is the question that a command asks before it changes a destination.
type confirmation struct {
	command.ForceFlag
	what string // as in "purge queue://Q"
	// selects has the conditions on the messages, or is nil for the whole destination.
	selects *operate.MessageRequest
	// deletesKept is set if the consumed messages that the queue keeps are deleted too.
	deletesKept bool
}

// unasked is the confirmation of a change that can be undone.
var unasked = confirmation{Force: true}

// cutoffs has the cutoff of each broker's count. It is empty if no question was asked.
type cutoffs map[*target.Broker]string

// selectBrokers returns the selected brokers that have a destination, once the operator has agreed.
func selectBrokers(ctx context.Context, s *command.Streams, which target.Flags, c confirmation,
	name string,
) ([]*target.Broker, cutoffs, error) {
	brokers, err := which.BrokersWithDestination(ctx, name)
	if err != nil || c.Force {
		return brokers, nil, err
	}
	counted := cutoffs{}
	var texts []string
	for _, a := range brokers {
		d, err := allbrokers.Get[operate.Destination](ctx, a, "/destination", url.Values{"name": {name}})
		if err != nil {
			return nil, nil, err
		}
		counted[a] = d.Cutoff
		text, err := c.count(ctx, a, "/messages/search", url.Values{"cutoff": {d.Cutoff}}, d)
		if err != nil {
			return nil, nil, err
		}
		texts = append(texts, fmt.Sprintf("broker %s (%s)", a.Among(brokers), text))
	}
	return brokers, counted, c.Confirm(ctx, s, c.what+" on "+strings.Join(texts, ", "))
}

// selectNetwork is selectBrokers for --all-brokers. The cutoffs are nil if no question was asked.
func selectNetwork(ctx context.Context, s *command.Streams, which target.Flags, c confirmation,
	name string,
) (entry *target.Broker, counted allbrokers.PerBroker, err error) {
	entry, err = which.Entry(ctx)
	if err != nil || c.Force {
		return entry, nil, err
	}
	found, err := allbrokers.Get[allbrokers.OneDestination](ctx, entry, "/all/destination",
		url.Values{"name": {name}})
	if err != nil {
		return nil, nil, err
	}
	d := found.Destination
	if d == nil {
		return nil, nil, found.Err()
	}
	var names, missing []string
	for _, p := range d.Parts {
		names = append(names, p.Broker)
	}
	for _, u := range found.Unanswered {
		missing = append(missing, u.Broker)
	}
	text, err := c.count(ctx, entry, "/all/messages/search", url.Values{"cutoffs": found.Cutoffs},
		&d.Destination)
	if err != nil {
		return nil, nil, err
	}
	return entry, found.Cutoffs, c.Confirm(ctx, s, fmt.Sprintf("%s on %s %s (%s)%s", c.what,
		plural.Form(len(names), "broker", "brokers"), strings.Join(names, ", "), text,
		command.TextIf(missing != nil, ", but not on "+strings.Join(missing, ", "))))
}

// count describes the messages of d that the command selects. If it has conditions, the route at
// path counts their matches, with the cutoffs in query.
func (c confirmation) count(ctx context.Context, a *target.Broker, path string, query url.Values,
	d *operate.Destination,
) (string, error) {
	text := fmt.Sprintf("%s, %d in flight, %s", plural.Of(d.Size, "message"), d.InFlight,
		plural.Of(d.Consumers+d.Networks, "consumer"))
	if c.deletesKept && d.Kept != nil && d.Kept.Messages > 0 {
		text += ", " + plural.Of(d.Kept.Messages, "consumed message")
	}
	r := c.selects
	if r == nil {
		return text, nil
	}
	search := allbrokers.SearchRequest{Queue: r.Queue,
		Selector: r.Selector, IDs: r.IDs, MessageFilter: r.MessageFilter}
	found, err := allbrokers.Follow[struct{ Matched int64 }](ctx, a,
		path+"?"+query.Encode()+"&"+search.Query().Encode(), nil, func(*struct{ Matched int64 }) {})
	if err != nil {
		return "", err
	}
	if r.Limit > 0 {
		found.Matched = min(found.Matched, r.Limit)
	}
	return fmt.Sprintf("%d of %s", found.Matched, text), nil
}

// changeNetwork posts a change of one destination to a route below /all.
func changeNetwork[T any](ctx context.Context, s *command.Streams, which target.Flags,
	c confirmation, path, name string,
) (*T, error) {
	entry, counted, err := selectNetwork(ctx, s, which, c, name)
	if err != nil {
		return nil, err
	}
	result, err := allbrokers.Post[T](ctx, entry, path,
		allbrokers.Counted{Name: name, Cutoffs: counted})
	return result, orInterrupted(ctx, err)
}
