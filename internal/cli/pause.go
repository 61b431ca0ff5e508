package cli

import (
	"context"

	"hopwire/internal/cli/command"
)

// pauseArgs are the arguments of hopwire pause and hopwire resume.
type pauseArgs struct {
	brokerFlag
	Queue string `arg:"" help:"The queue."`
}

func (c *pauseArgs) run(ctx context.Context, s *command.Streams, paused bool, result string) error {
	name, err := command.ParseSingleName(c.existingName(ctx, c.Queue))
	if err != nil {
		return err
	}
	return applyToDestination(ctx, s, c.brokerFlag, forceFlag{Force: true}, "", name,
		func(ctx context.Context, a *localBroker) (string, error) {
			return name.String() + result, a.Pause(ctx, name.String(), paused)
		})
}

// pauseCommand is hopwire pause.
type pauseCommand struct{ pauseArgs }

// Run pauses a queue.
func (c *pauseCommand) Run(ctx context.Context, s *command.Streams) error {
	return c.run(ctx, s, true, " is paused until hopwire resume")
}

// resumeCommand is hopwire resume.
type resumeCommand struct{ pauseArgs }

// Run resumes a queue.
func (c *resumeCommand) Run(ctx context.Context, s *command.Streams) error {
	return c.run(ctx, s, false, " is resumed")
}
