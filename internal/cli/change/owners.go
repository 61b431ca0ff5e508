package change

import (
	"context"

	"hopwire/internal/cli/command"
	"hopwire/internal/cli/target"
	"hopwire/internal/manage/allbrokers"
)

// This file has the commands for something that only one broker has.

// RemoveJob is hopwire remove-job.
type RemoveJob struct {
	target.NetworkFlags
	ID string `arg:"" name:"id" help:"The job's id, as hopwire list jobs shows it."`
}

// Run deletes the scheduled message on each selected broker that has it.
func (c *RemoveJob) Run(ctx context.Context, s *command.Streams) error {
	done := "deleted the job " + c.ID
	if c.AllBrokers {
		return changeOwnerInNetwork(ctx, s, c.Flags, "/all/jobs/delete", c.ID, done)
	}
	return c.ChangeOwners(ctx, s.Out, done, "a job "+c.ID+"; see hopwire list jobs --all-brokers",
		func(ctx context.Context, a *target.Broker) error { return a.RemoveJob(ctx, c.ID) })
}

// Disconnect is hopwire disconnect.
type Disconnect struct {
	target.NetworkFlags
	ID string `arg:"" name:"client-id" help:"A client id, or the id of a connection."`
}

// Run closes the connection on each selected broker that has it.
func (c *Disconnect) Run(ctx context.Context, s *command.Streams) error {
	done := "closed the connection of " + c.ID
	if c.AllBrokers {
		return changeOwnerInNetwork(ctx, s, c.Flags, "/all/connections/close", c.ID, done)
	}
	return c.ChangeOwners(ctx, s.Out, done,
		"a connection "+c.ID+"; see hopwire list connections --all-brokers",
		func(ctx context.Context, a *target.Broker) error { return a.CloseConnection(ctx, c.ID) })
}

func changeOwnerInNetwork(ctx context.Context, s *command.Streams, which target.Flags,
	path, id, done string,
) error {
	entry, err := which.Entry(ctx)
	if err != nil {
		return err
	}
	changed, err := allbrokers.Post[allbrokers.Changed](ctx, entry, path, map[string]string{"id": id})
	if err != nil {
		return orInterrupted(ctx, err)
	}
	for _, b := range changed.Brokers {
		printPart(s.Out, b.Broker, done)
	}
	return changed.Err()
}
