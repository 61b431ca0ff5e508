package change

import (
	"context"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/manage/allbrokers"
	"hopwire/internal/manage/operate"
)

// pauseArgs are the arguments of hopwire pause and hopwire resume.
type pauseArgs struct {
	target.NetworkFlags
	Queue string `arg:"" help:"The queue."`
}

func (c *pauseArgs) run(ctx context.Context, s *command.Streams, paused bool, result string) error {
	name, err := command.ParseSingleName(c.ExistingName(ctx, c.Queue))
	if err != nil {
		return err
	}
	queue := name.String()
	if c.AllBrokers {
		return literally(name, c.runOnNetwork(ctx, s, queue, paused, queue+result))
	}
	brokers, _, err := selectBrokers(ctx, s, c.Flags, unasked, queue)
	if err != nil {
		return literally(name, err)
	}
	err = runOnEach(ctx, s, brokers, func(ctx context.Context, a *target.Broker) (string, error) {
		return queue + result, a.Pause(ctx, queue, paused)
	})
	target.NotePause(ctx, s.Err, brokers, queue, paused)
	return err
}

func (c *pauseArgs) runOnNetwork(ctx context.Context, s *command.Streams, queue string, paused bool,
	done string,
) error {
	path := "/all/destinations/resume"
	if paused {
		path = "/all/destinations/pause"
	}
	changed, err := changeNetwork[allbrokers.Changed](ctx, s, c.Flags, unasked, path, queue)
	if err != nil {
		return err
	}
	for _, b := range changed.Brokers {
		printPart(s.Out, b.Broker, done)
	}
	if len(changed.Linked) > 0 {
		terminal.Fprintf(s.Err, "hopwire: the linked %s must be asked separately\n",
			operate.SomeNames(changed.Linked))
	}
	return changed.Err()
}

// Pause is hopwire pause.
type Pause struct{ pauseArgs }

// Run pauses a queue.
func (c *Pause) Run(ctx context.Context, s *command.Streams) error {
	return c.run(ctx, s, true, " is paused until hopwire resume")
}

// Resume is hopwire resume.
type Resume struct{ pauseArgs }

// Run resumes a queue.
func (c *Resume) Run(ctx context.Context, s *command.Streams) error {
	return c.run(ctx, s, false, " is resumed")
}
