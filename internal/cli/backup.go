package cli

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"hopwire/internal/base/platform"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/logging"
	"hopwire/internal/cli/scaffold"
	"hopwire/internal/cli/target"
	"hopwire/internal/domain/message"
	"hopwire/internal/persistence/backup"
	"hopwire/internal/server"
)

// standardStream is the file name of standard input and standard output.
const standardStream = "-"

// configFlags are the options of the commands that read a configuration without starting it.
type configFlags struct {
	Compat int               `help:"@startCompat" enum:"0,5,6" default:"0"`
	Define map[string]string `short:"D" mapsep:"none" placeholder:"NAME=VALUE" help:"@startDefine"`
}

// setup reads a configuration for its store. The store's warnings go to log.
func (f *configFlags) setup(ctx context.Context, arg string, log io.Writer) (*server.Setup, error) {
	args := []string{arg}
	err := adoptService(args, &f.Define, log)
	if err != nil {
		return nil, err
	}
	return f.load(ctx, args[0], log)
}

// load is setup for a caller that has looked for the service's file itself.
func (f *configFlags) load(ctx context.Context, arg string, log io.Writer) (*server.Setup, error) {
	// Access restrictions do not matter here, because no port is opened.
	options := server.Options{Compat: f.Compat, Defines: f.Define, IgnoreSecurity: true,
		IgnoreUnknownPlugins: true, Log: (&logging.Flags{LogLevel: "warn"}).Logger(log)}
	if arg == "default" {
		text, err := scaffold.DefaultBroker()
		if err != nil {
			return nil, command.UsageError(err.Error())
		}
		return server.Parse(builtInName, text, options)
	}
	file, err := fileOf(arg)
	if err != nil {
		return nil, err
	}
	return readInTime(ctx, file, func() (*server.Setup, error) { return server.Load(file, options) })
}

// backupCommand is hopwire backup.
type backupCommand struct {
	File   string `arg:"" help:"The file to write, or - for standard output."`
	Config string `arg:"" optional:"" help:"The activemq.xml of a stopped broker, or default."`

	AcceptLoss bool `help:"Leave out what the store cannot read, instead of failing."`
	target.Flags
	configFlags
}

// source writes a backup.
type source func(context.Context, io.Writer) error

// Run writes a backup, and verifies it on the way.
func (c *backupCommand) Run(ctx context.Context, s *command.Streams) error {
	if c.File == standardStream && command.IsTerminal(s.Out) && !isNull(s.Out) {
		return command.UsageError("a backup is not text; redirect the output, or name a file")
	}
	from, err := c.source(ctx, s)
	if err != nil {
		return err
	}
	var summary *backup.Summary
	write := func(w io.Writer) (err error) {
		summary, err = c.copy(ctx, from, w)
		return err
	}
	report, where := s.Out, c.File
	if c.File == standardStream {
		report, where, err = s.Err, "standard output", write(s.Out)
	} else {
		err = writeAtomically(c.File, write)
	}
	if err != nil {
		return err
	}
	printLosses(report, summary)
	terminal.Fprintf(report, "broker %s: backed up %s to %s (%d bytes)\n", summary.Broker, summary,
		where, summary.Bytes)
	return nil
}

func (c *backupCommand) source(ctx context.Context, s *command.Streams) (source, error) {
	if c.Config == "" {
		b, err := c.FindOne(ctx)
		if err != nil {
			return nil, err
		}
		return b.Backup, nil
	}
	if c.Named() || c.PID != 0 || c.DataDir != nil {
		return nil, command.UsageError("give either the configuration of a stopped broker, or options" +
			" that select a running one")
	}
	f := serviceFileIn([]string{c.Config}, c.Define, s.Err)
	if f == nil {
		return c.stoppedSource(ctx, c.Config, s.Err)
	}
	c.Define = f.defines
	// Only the store is read as the service. The backup is the caller's, in the caller's directory.
	return func(ctx context.Context, w io.Writer) error {
		leave, err := f.enter(s.Err)
		if err != nil {
			return err
		}
		from, err := c.stoppedSource(ctx, f.path, s.Err)
		if err == nil {
			err = from(ctx, w)
		}
		return cmp.Or(err, leave())
	}, nil
}

func (c *backupCommand) stoppedSource(ctx context.Context, file string, log io.Writer,
) (source, error) {
	setup, err := c.load(ctx, file, log)
	if err != nil {
		return nil, err
	}
	if setup.InUse() {
		return nil, message.Errorf(message.Unavailable, "%s is in use; to back up a running broker,"+
			" leave out the configuration", setup.StoreName())
	}
	return setup.Backup, nil
}

// copy passes a backup from its source to w, and fails unless it is complete.
func (c *backupCommand) copy(ctx context.Context, from source, w io.Writer,
) (*backup.Summary, error) {
	r, pipe := io.Pipe()
	g := rungroup.New(ctx)
	var sourceErr error
	g.Go("backup", func(ctx context.Context) error {
		sourceErr = from(ctx, pipe)
		return pipe.CloseWithError(io.EOF)
	})
	out := &output{Writer: w}
	summary, err := backup.Verify(ctx, io.TeeReader(r, out), func(l *backup.Loss) error {
		if c.AcceptLoss {
			return nil
		}
		return fmt.Errorf("%w; to back up the rest, add --accept-loss", l)
	})
	truncated := message.KindOf(err) == message.Corrupt
	_ = r.Close() // it never fails
	g.Stop()
	_ = g.Wait() // its error is sourceErr
	if truncated && sourceErr != nil && !errors.Is(sourceErr, context.Canceled) &&
		!errors.Is(sourceErr, io.ErrClosedPipe) {
		return nil, sourceErr
	}
	return summary, cmp.Or(out.writeError(), err)
}

// writeAtomically creates or replaces a private file, which exists only once it is complete.
func writeAtomically(path string, write func(io.Writer) error) error {
	if err := checkReplaceable(path); err != nil {
		return err
	}
	temporary := path + "." + rand.Text()[:8] + ".tmp"
	f, err := platform.CreatePrivate(temporary)
	if at, ok := errors.AsType[*os.PathError](err); ok {
		return command.FileError{Err: fmt.Errorf("cannot create a file in %s: %w", filepath.Dir(path),
			at.Err)}
	} else if err != nil {
		return err
	}
	if err = write(f); err == nil {
		err = f.Sync()
	}
	if err = cmp.Or(err, f.Close()); err == nil {
		err = platform.Replace(temporary, path)
	}
	if err != nil {
		os.Remove(temporary)
	}
	return err
}

// checkReplaceable refuses to replace anything but an empty file or a backup. The arguments in the
// wrong order would otherwise destroy a configuration.
func checkReplaceable(path string) error {
	info, err := os.Lstat(path)
	switch {
	case err != nil:
		return nil //nolint:nilerr // creating the file reports any reason but its absence
	case !info.Mode().IsRegular():
		return command.UsageError(path + " is not a regular file; name a file, or - for standard output")
	case info.Size() == 0:
		return nil
	}
	f, err := os.Open(path)
	if err != nil {
		return command.FileError{Err: err}
	}
	defer f.Close()
	if !backup.Begins(f) {
		return command.UsageError(path + " exists and is not a backup; name another file")
	}
	return nil
}

// isNull reports whether output is discarded, as when a backup is only made to check the store.
func isNull(w io.Writer) bool {
	if o, ok := w.(*output); ok {
		w = o.Writer
	}
	f, ok := w.(*os.File)
	return ok && !command.IsInteractive(f)
}

func printLosses(out io.Writer, s *backup.Summary) {
	for i := range s.Losses {
		terminal.Fprintf(out, "missing in the backup: %v\n", &s.Losses[i])
	}
	if more := s.LossCount - int64(len(s.Losses)); more > 0 {
		terminal.Fprintf(out, "missing in the backup: %d more parts\n", more)
	}
}
