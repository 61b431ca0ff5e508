package cli

import (
	"context"

	"hopwire/internal/cli/command"
)

// removeJobCommand is hopwire remove-job.
type removeJobCommand struct {
	brokerFlag
	ID string `arg:"" name:"id" help:"The job's id, as hopwire list jobs shows it."`
}

// Run deletes the scheduled message on each selected broker that has it.
func (c *removeJobCommand) Run(ctx context.Context, s *command.Streams) error {
	return c.changeOwners(ctx, s.Out, "deleted the job "+c.ID, "a job "+c.ID+"; see hopwire list jobs",
		func(ctx context.Context, a *localBroker) error { return a.RemoveJob(ctx, c.ID) })
}
