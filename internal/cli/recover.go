package cli

import (
	"context"

	"hopwire/internal/cli/command"
)

// recoverCommand is hopwire recover.
type recoverCommand struct {
	File string `arg:"" help:"The activemq.xml of a stopped member."`

	AcceptLoss bool `help:"Recover, and give up what only the other members have."`
	JSON       bool `help:"Print the result as JSON."`
	configFlags
}

// Run describes a stopped member, or takes it out of its group.
func (c *recoverCommand) Run(ctx context.Context, s *command.Streams) error {
	setup, err := c.setup(ctx, c.File, s.Err)
	if err != nil {
		return err
	}
	r, err := setup.Recover(ctx, !c.AcceptLoss)
	if err == nil {
		err = printRecovery(s.Out, setup, r, c.AcceptLoss, c.JSON)
	}
	if err == nil && !c.AcceptLoss {
		return command.ExitStatus(exitFailed)
	}
	return err
}
