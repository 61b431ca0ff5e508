package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/persistence/kahadb"
	"hopwire/internal/persistence/kahadb/importer"
	"hopwire/internal/server"
)

// importCommand is hopwire import.
type importCommand struct {
	Dir string `arg:"" help:"The directory of <kahaDB> or <mKahaDB>."`

	DryRun     bool     `help:"Only list what the directory holds." xor:"mode"`
	CleanUp    bool     `help:"Delete KahaDB's files, which have been imported." xor:"mode"`
	AcceptLoss bool     `help:"Skip damaged data instead of stopping."`
	To         string   `placeholder:"DIR" help:"Create the store here, not beside KahaDB's files."`
	Scheduler  string   `placeholder:"DIR" help:"The directory of ActiveMQ's scheduler, or none."`
	Index      string   `placeholder:"DIR" help:"The indexDirectory of <kahaDB>, if it has one."`
	Also       []string `placeholder:"DIR" sep:"none" help:"A filtered adapter's own directory."`
}

// Run imports the data of a stopped ActiveMQ broker.
func (c *importCommand) Run(ctx context.Context, s *command.Streams) error {
	files, err := c.find(s.Out)
	if err != nil {
		return err
	}
	run, to := importer.Run, cmp.Or(c.To, c.Dir)
	if c.CleanUp {
		return c.cleanUp(s.Out, files, to)
	}
	if c.DryRun {
		run = importer.DryRun
	} else if owner := server.ForeignOwner(to); owner != "" {
		return command.UsageError(fmt.Sprintf("%s belongs to user %s, who could not open files created"+
			" by root; run the import as that user, with sudo -u %s", to, owner, owner))
	}
	report, err := run(ctx, files, importer.Options{Dir: to, AcceptLoss: c.AcceptLoss,
		Progress: func(line string) { terminal.Fprintln(s.Err, line) }})
	switch {
	case errors.As(err, new(*kahadb.Damage)):
		return fmt.Errorf("%w; restore the file, or skip the damaged data with --accept-loss", err)
	case errors.Is(err, importer.ErrStoreExists):
		return fmt.Errorf("%w; an import creates a new one, so name another directory with --to", err)
	case err != nil:
		return err
	}
	c.print(s.Out, report)
	if note := report.ForwardedNote(); note != "" {
		terminal.Fprintln(s.Out, note)
	}
	if c.DryRun {
		terminal.Fprintf(s.Out, "found %s; nothing was written\n", report.Summary())
	} else {
		terminal.Fprintf(s.Out, "imported %s into %s\n", report.Summary(), to)
	}
	return nil
}

func (c *importCommand) cleanUp(out io.Writer, files *kahadb.Files, store string) error {
	n, err := importer.CleanUp(files, importer.Options{Dir: store, AcceptLoss: c.AcceptLoss})
	if errors.Is(err, importer.ErrNotImported) {
		return fmt.Errorf("%w; to delete them all the same, add --accept-loss", err)
	}
	if err == nil {
		terminal.Fprintf(out, "deleted %s of KahaDB\n", plural.Of(n, "file"))
	}
	return err
}

// find lists the journals that the command line names.
func (c *importCommand) find(out io.Writer) (*kahadb.Files, error) {
	for _, dir := range append([]string{c.Dir, cmp.Or(c.Index, c.Dir)}, c.Also...) {
		if info, err := os.Stat(dir); err != nil {
			return nil, err
		} else if !info.IsDir() {
			return nil, command.UsageError(dir + " is not a directory")
		}
	}
	source := kahadb.Source{Dir: filepath.Clean(c.Dir), Index: c.Index, Others: c.Also,
		Multi: kahadb.IsMulti(c.Dir)}
	switch single := kahadb.HasJournal(c.Dir); {
	case kahadb.IsScheduler(c.Dir):
		return nil, command.UsageError(c.Dir + " is the scheduler's directory: name it with" +
			" --scheduler, and that of <kahaDB> as the argument")
	case single && source.Multi:
		return nil, command.UsageError(c.Dir + " has the files of both kahaDB and mKahaDB: use" +
			" hopwire start, which takes those that the configuration selects, or move the others away")
	case !single && !source.Multi && c.CleanUp:
		return nil, command.UsageError(c.Dir + " has no KahaDB journal (db-*.log), so nothing is left" +
			" to delete; if you have deleted it by hand, ActiveMQ's scheduler may have its own")
	case !single && !source.Multi:
		return nil, command.UsageError(c.Dir + " has no KahaDB journal (db-*.log): name the" +
			" directory of <kahaDB> or <mKahaDB>")
	}
	var err error
	if source.Scheduler, err = c.scheduler(out); err != nil {
		return nil, err
	}
	return kahadb.Find(source)
}

// scheduler returns the scheduler's directory, or "". Only in ActiveMQ's default layout is it
// certain which one belongs to the store.
func (c *importCommand) scheduler(out io.Writer) (string, error) {
	switch {
	case c.Scheduler == "none":
		return "", nil
	case c.Scheduler != "" && !kahadb.HasJournal(c.Scheduler):
		return "", command.UsageError("--scheduler: " + c.Scheduler + " has no journal (db-*.log)")
	case c.Scheduler != "":
		return c.Scheduler, nil
	}
	dir, err := filepath.Abs(c.Dir)
	if err != nil {
		return "", err
	}
	parent := filepath.Dir(dir)
	candidates := []string{filepath.Join(parent, "scheduler")}
	if filepath.Base(dir) == "KahaDB" && kahadb.HasJournal(candidates[0]) {
		return candidates[0], nil
	}
	siblings, _ := os.ReadDir(parent) // this is only a search for hints
	for _, e := range siblings {
		candidates = append(candidates, filepath.Join(parent, e.Name(), "scheduler"))
	}
	for _, found := range candidates {
		if !kahadb.HasJournal(found) {
			continue
		}
		hint := fmt.Sprintf("%s may have this broker's scheduled messages: pass --scheduler %s, or"+
			" --scheduler none", found, shellQuote(found))
		if !c.DryRun {
			return "", command.UsageError(hint)
		}
		terminal.Fprintln(out, hint)
	}
	return "", nil
}

func (c *importCommand) print(out io.Writer, r *importer.Report) {
	for i := range r.Items {
		item := &r.Items[i]
		terminal.Fprintf(out, "%s: %s", item.Name, plural.Of(item.Messages, "message"))
		if item.Note != "" {
			terminal.Fprintf(out, " (%s)", item.Note)
		}
		if c.DryRun && len(item.Files) > 0 {
			terminal.Fprintf(out, "; pins journal %s %s", plural.Form(len(item.Files), "file", "files"),
				item.FileRanges())
			if item.Dir != "" && item.Dir != filepath.Clean(c.Dir) {
				terminal.Fprintf(out, " in %s", item.Dir)
			}
		}
		terminal.Fprintln(out)
	}
	for _, line := range r.Warnings {
		terminal.Fprintf(out, "warning: %s\n", line)
	}
	for _, line := range r.Skipped {
		terminal.Fprintf(out, "skipped: %s\n", line)
	}
	if r.SkippedCount > 0 {
		terminal.Fprintf(out, "%s skipped: messages may be missing, and consumed ones may be delivered"+
			" again\n", plural.Of(r.SkippedCount, "damaged place"))
	}
}
