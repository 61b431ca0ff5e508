package cli

import (
	"context"
	"errors"
	"fmt"
	"os"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/scaffold"
)

// initCommand is hopwire init.
type initCommand struct {
	Dir string `arg:"" name:"dir" help:"The broker's directory. It is created if needed."`

	Replicated bool `help:"Write the files of three members that replicate one store."`
}

// Run writes a new configuration.
func (c *initCommand) Run(_ context.Context, s *command.Streams) error {
	if c.Dir == "" {
		return command.UsageError("the directory name is empty; use . for the current directory")
	}
	write := scaffold.Write
	if c.Replicated {
		write = scaffold.WriteGroup
	}
	paths, err := write(c.Dir)
	if at, ok := errors.AsType[*os.PathError](err); ok && errors.Is(err, os.ErrExist) {
		return command.UsageError(at.Path + " already exists, so nothing was written; choose another" +
			" directory")
	}
	if err != nil {
		return command.FileError{Err: fmt.Errorf("cannot write the configuration: %w", err)}
	}
	for _, path := range paths {
		terminal.Fprintln(s.Out, "created", path)
	}
	if !c.Replicated {
		terminal.Fprintln(s.Out, "To run the broker: hopwire start", paths[0])
		return nil
	}
	terminal.Fprintln(s.Out, "To run the group, start each member in a process of its own:")
	for _, path := range paths {
		terminal.Fprintln(s.Out, "  hopwire start", shellQuote(path))
	}
	terminal.Fprintln(s.Out, "Clients connect to", scaffold.GroupURL)
	return nil
}
