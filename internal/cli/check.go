package cli

import "context"

// checkCommand is hopwire check.
type checkCommand struct {
	Files []string `arg:"" name:"file" help:"@startFile"`
}

// Run checks the files as start --check does.
func (c *checkCommand) Run(ctx context.Context, s *streams) error {
	return (&startCommand{Files: c.Files, Check: true, LogLevel: "info"}).Run(ctx, s)
}
