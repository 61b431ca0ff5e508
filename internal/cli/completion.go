package cli

import (
	"context"

	"github.com/alecthomas/kong"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/completion"
)

// completionCommand is hopwire completion.
type completionCommand struct {
	Shell string `arg:"" enum:"bash,zsh,fish" help:"bash, zsh or fish."`
}

// Run prints the completion script.
func (c *completionCommand) Run(_ context.Context, s *command.Streams) error {
	whole, err := newParser(&grammar{})
	if err != nil {
		return err
	}
	script := map[string]func(*kong.Application) string{
		"bash": completion.Bash, "zsh": completion.Zsh, "fish": completion.Fish,
	}[c.Shell](whole.Model)
	_, err = terminal.Fprintf(s.Out, "%s", terminal.Text(script))
	return err
}
