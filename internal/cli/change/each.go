package change

import (
	"context"
	"fmt"
	"io"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage/allbrokers"
)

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

func printPart(out io.Writer, broker, text string) {
	terminal.Fprintf(out, "broker %s: %s\n", broker, text)
}

// printTotal ends the lines of the brokers, and returns the error of an incomplete result.
func printTotal(out io.Writer, c *allbrokers.Coverage, text string) error {
	terminal.Fprintf(out, "%s: %s\n", c.Label(), text)
	return c.Err()
}
