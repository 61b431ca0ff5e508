package cli

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"hopwire"
	"hopwire/internal/base/advice"
	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
)

// repairCommand is hopwire repair.
type repairCommand struct {
	Files []string `arg:"" name:"file" help:"@startFile"`

	configFlags
}

// Run repairs the stores of stopped brokers.
func (c *repairCommand) Run(ctx context.Context, s *command.Streams) error {
	err := adoptService(c.Files, &c.Define, s.Err)
	if err != nil {
		return err
	}
	var setups []*hopwire.Setup
	for _, f := range c.Files {
		file, err := fileOf(f)
		if err != nil {
			return err
		}
		// Access restrictions do not matter here, because no port is opened.
		setup, err := load(ctx, file, hopwire.Options{Compat: c.Compat, Defines: c.Define,
			IgnoreSecurity: true, IgnoreUnknownPlugins: true, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			return err
		}
		setups = append(setups, setup)
	}
	if err := checkConflicts(setups); err != nil {
		return err
	}
	for _, setup := range setups {
		r, err := setup.Repair(ctx)
		if err != nil {
			return err
		}
		terminal.Fprintf(s.Out, "broker %s, store %s", setup.Name(), setup.Folder())
		printRepaired(s.Out, r)
	}
	return nil
}

// printRepaired prints the result of a repair.
func printRepaired(out io.Writer, r *hopwire.Repaired) {
	switch {
	case r.Kept == "" && r.Format != "":
		terminal.Fprintf(out, ": %s; nothing else was damaged\n", r.Format)
		return
	case r.Kept == "":
		terminal.Fprintln(out, ": nothing to repair")
		return
	}
	copied, lost, whole, unknown := int64(0), r.Dropped, 0, r.Cut
	terminal.Fprintln(out)
	for i := range r.Destinations {
		d := &r.Destinations[i]
		copied += d.Copied
		switch {
		case d.Made:
			unknown = true
			terminal.Fprintf(out, "  %s: %s copied; the original count is unknown, because its header"+
				" could not be read\n", d.Name(), plural.Of(d.Copied, "message"))
		case d.Lost > 0 || d.More:
			lost, unknown = lost+d.Lost, unknown || d.More
			terminal.Fprintf(out, "  %s: %s copied, %s could not be read\n", d.Name(),
				plural.Of(d.Copied, "message"), atLeast(d.Lost, d.More))
		default:
			whole++
		}
	}
	if r.Format != "" {
		terminal.Fprintf(out, "  %s\n", r.Format)
	}
	for _, line := range r.Others {
		terminal.Fprintf(out, "  %s\n", line)
	}
	if whole > 0 {
		but := ""
		if r.Cut {
			but = ", except for any lost writes, which cannot be counted"
		}
		terminal.Fprintf(out, "  %s intact%s\n", plural.Form(whole, "1 destination is", fmt.Sprintf(
			"%d destinations are", whole)), but)
	}
	unread := atLeast(lost, unknown) + " could not be read"
	if unknown && lost == 0 {
		unread = "an unknown number could not be read"
	}
	terminal.Fprintf(out, "  total: %s copied, %s\n", plural.Of(copied, "message"), unread)
	terminal.Fprintf(out, "  the damaged store (%d MiB) is kept in %s; when you no longer need it:"+
		" rm -r %s\n", (r.KeptBytes+1<<20-1)>>20, r.Kept, shellQuote(r.Kept))
}

func atLeast(n int64, more bool) string {
	if more {
		return fmt.Sprintf("%d or more", n)
	}
	return fmt.Sprint(n)
}

// shellQuote quotes a path so that a POSIX shell passes it as one argument that is not an option.
func shellQuote(path string) string {
	if strings.HasPrefix(path, "-") {
		path = "./" + path
	}
	return advice.Argument(path)
}
