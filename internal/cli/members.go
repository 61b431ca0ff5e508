package cli

import (
	"context"

	"hopwire/internal/cli/command"
	"hopwire/internal/cli/members"
	"hopwire/internal/cli/target"
)

// membersCommand is hopwire members.
type membersCommand struct {
	target.Flags
	command.JSONFlag
	members.Request `embed:""`
}

// Run shows the groups of the selected brokers, or changes one.
func (c *membersCommand) Run(ctx context.Context, s *command.Streams) error {
	if err := c.Check(c.JSON); err != nil {
		return err
	}
	brokers, err := c.FindAll(ctx)
	if err != nil {
		return err
	}
	answered, silent := target.AskAll(ctx, brokers,
		func(_ context.Context, a *target.Broker) (members.Broker, error) {
			return members.Broker{Client: a.Client, Presence: a.Presence}, nil
		})
	groups, err := members.OnePerGroup(answered)
	switch {
	case err != nil && silent != nil:
		return silent
	case err != nil:
		return err
	case c.IsChange(): // a member that hangs must not keep its master from removing it
		return c.Change(ctx, s.Out, groups)
	case c.JSON:
		command.WriteJSON(s.Out, members.Views(groups))
	default:
		members.Print(s.Out, groups)
	}
	return silent
}
