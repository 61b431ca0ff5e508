package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/persistence/backup"
	"hopwire/internal/server"
)

// restoreCommand is hopwire restore.
type restoreCommand struct {
	File   string `arg:"" help:"The backup, or - for standard input."`
	Config string `arg:"" optional:"" help:"The activemq.xml that selects the store, or default."`

	DryRun bool `help:"Only verify the backup and list what it holds."`
	configFlags
}

// Run restores or verifies a backup.
func (c *restoreCommand) Run(ctx context.Context, s *command.Streams) error {
	if c.Config == "" && !c.DryRun {
		return command.UsageError("name the broker's activemq.xml after the backup, or default for the" +
			" broker that hopwire start runs without a file")
	}
	if c.File == standardStream {
		if command.IsInteractive(s.In) {
			return command.UsageError("a backup is not text; redirect the input, or name a file")
		}
		return c.run(ctx, s, interruptibleReader(ctx, s.In), nil)
	}
	f, err := os.Open(c.File)
	if err != nil {
		return command.FileError{Err: err}
	}
	defer f.Close()
	switch info, err := f.Stat(); {
	case err != nil:
		return err
	case info.IsDir():
		return command.UsageError(c.File + " is a directory; name a file that hopwire backup wrote")
	case !info.Mode().IsRegular():
		return c.run(ctx, s, interruptibleReader(ctx, f), nil)
	default:
		return c.run(ctx, s, f, io.NewSectionReader(f, 0, info.Size()))
	}
}

// run reads the backup from in. again is a second reader of it, or nil if it can be read only once.
func (c *restoreCommand) run(ctx context.Context, s *command.Streams, in, again io.Reader) error {
	var setup *server.Setup
	var err error
	if c.Config != "" {
		if setup, err = c.setup(ctx, c.Config, s.Err); err != nil {
			return err
		}
	}
	var summary *backup.Summary
	if c.DryRun || again != nil { // a damaged file then leaves the store untouched
		if summary, err = backup.Verify(ctx, in, nil); err != nil {
			return fmt.Errorf("%s: %w", c.name(), err)
		}
		in = again
		if setup != nil {
			err = setup.AcceptsBackup(summary)
		}
	}
	if err == nil && !c.DryRun {
		summary, err = setup.Restore(ctx, in)
	}
	if err != nil {
		return err
	}
	terminal.Fprintf(s.Out, "backup of broker %s, made %s by Hopwire %s\n", summary.Broker,
		summary.Time.UTC().Format(time.RFC3339), summary.Version)
	for _, item := range summary.Items {
		terminal.Fprintf(s.Out, "  %s: %s\n", item.Name, plural.Of(item.Messages, "message"))
	}
	printLosses(s.Out, summary)
	if c.DryRun {
		terminal.Fprintf(s.Out, "verified %s; nothing was written\n", summary)
		return nil
	}
	terminal.Fprintf(s.Out, "restored %s into %s\n", summary, setup.StoreName())
	if summary.BrokerID != "" {
		terminal.Fprintf(s.Out, "the broker keeps its id %s: do not let it and the original join one"+
			" network\n", summary.BrokerID)
	}
	if setup.Replicated() {
		terminal.Fprintln(s.Out, "it is the first member: start it, and the others on empty directories")
	}
	return nil
}

func (c *restoreCommand) name() string {
	if c.File == standardStream {
		return "standard input"
	}
	return c.File
}

// interruptibleReader returns a reader that fails when ctx ends, although a read of r still waits.
func interruptibleReader(ctx context.Context, r io.Reader) io.Reader {
	out, pipe := io.Pipe()
	context.AfterFunc(ctx, func() { _ = pipe.CloseWithError(context.Cause(ctx)) })
	rungroup.New(context.Background()).Go("read the backup", func(context.Context) error {
		_, err := io.Copy(pipe, r)
		return pipe.CloseWithError(err)
	})
	return out
}
