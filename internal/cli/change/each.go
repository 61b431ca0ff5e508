package change

import (
	"context"
	"fmt"
	"io"
	"net/url"
	"strings"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/allbrokers"
)

// confirmation is the question that a command asks before it changes a destination.
type confirmation struct {
	command.ForceFlag
	what string // as in "purge queue://Q"
}

// unasked is the confirmation of a change that can be undone.
var unasked = confirmation{ForceFlag: command.ForceFlag{Force: true}}

// selectBrokers returns the selected brokers that have a destination, once the operator has agreed.
func selectBrokers(ctx context.Context, s *command.Streams, which target.Flags, c confirmation,
	name string,
) ([]*target.Broker, error) {
	brokers, text, err := which.BrokersWithDestination(ctx, name)
	if err != nil {
		return nil, err
	}
	return brokers, c.Confirm(ctx, s, c.what+" on "+text)
}

// literally adds a hint to the error of a command that has been given a wildcard.
func literally(name message.Destination, err error) error {
	if message.KindOf(err) == message.NotFound && name.IsPattern() {
		return fmt.Errorf("%w; this command takes wildcards literally: name one destination", err)
	}
	return err
}

// runOnEach calls do for each broker and prints the results.
func runOnEach(ctx context.Context, s *command.Streams, brokers []*target.Broker,
	do func(context.Context, *target.Broker) (string, error),
) error {
	done, err := target.AskAll(ctx, brokers,
		func(ctx context.Context, a *target.Broker) (string, error) {
			text, err := do(ctx, a)
			return "broker " + a.Among(brokers) + ": " + text, err
		})
	for _, line := range done {
		terminal.Fprintln(s.Out, line)
	}
	return orInterrupted(ctx, err)
}

func orInterrupted(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return command.InterruptedError("a broker that has already received the command will finish it")
	}
	return err
}

// selectNetwork is selectBrokers for --all-brokers.
func selectNetwork(ctx context.Context, s *command.Streams, which target.Flags, c confirmation,
	name string,
) (*target.Broker, error) {
	entry, err := which.Entry(ctx)
	if err != nil || c.Force {
		return entry, err
	}
	found, err := allbrokers.Get[allbrokers.OneDestination](ctx, entry, "/all/destination",
		url.Values{"name": {name}})
	if err != nil {
		return entry, err
	}
	d := found.Destination
	if d == nil {
		return entry, found.Err()
	}
	var missing []string
	for _, u := range found.Unanswered {
		missing = append(missing, u.Broker)
	}
	return entry, c.Confirm(ctx, s, fmt.Sprintf("%s on %s (%s, %d in flight, %s)%s", c.what,
		plural.Of(len(d.Parts), "broker"), plural.Of(d.Size, "message"), d.InFlight,
		plural.Of(d.Consumers, "consumer"),
		command.TextIf(missing != nil, ", but not on "+strings.Join(missing, ", "))))
}

// changeNetwork posts a change of one destination to a route below /all.
func changeNetwork[T any](ctx context.Context, s *command.Streams, which target.Flags,
	c confirmation, path, name string,
) (*T, error) {
	entry, err := selectNetwork(ctx, s, which, c, name)
	if err != nil {
		return nil, err
	}
	result, err := allbrokers.Post[T](ctx, entry, path, map[string]string{"name": name})
	return result, orInterrupted(ctx, err)
}

func printPart(out io.Writer, broker, text string) {
	terminal.Fprintf(out, "broker %s: %s\n", broker, text)
}

// printTotal ends the lines of the brokers, and returns the error of an incomplete result.
func printTotal(out io.Writer, c *allbrokers.Coverage, text string) error {
	terminal.Fprintf(out, "%s: %s\n", c.Label(), text)
	return c.Err()
}
