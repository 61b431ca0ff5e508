package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"hopwire/internal/base/clip"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/deploy"
	"hopwire/internal/config"
	"hopwire/internal/setup/configcheck"
)

// deployCommand is hopwire deploy.
type deployCommand struct {
	Dir string `arg:"" name:"dir" help:"The directory that init --hosts or --from has written."`

	DryRun  bool          `help:"Show what differs, and change no host."`
	Only    nameList      `xor:"hosts" placeholder:"HOST,..." help:"Deploy to these hosts only."`
	Skip    nameList      `xor:"hosts" placeholder:"HOST,..." help:"Leave out these hosts."`
	Package string        `placeholder:"FILE" help:"Also install this Debian package or RPM."`
	Restart bool          `help:"Restart each broker, even if no change needs that."`
	NoStart bool          `help:"Leave stopped brokers stopped, as before a restore."`
	Timeout time.Duration `default:"5m" help:"How long one host may take for a step, or to join."`

	Console *uint16 `xor:"task" placeholder:"PORT" help:"Add the network console to migrated hosts."`

	History   bool     `xor:"task" help:"List the deployments that the hosts keep."`
	Rollback  bool     `xor:"task" help:"Return to the previous deployment, on the hosts and in DIR."`
	To        *uint32  `placeholder:"NUMBER" help:"With --rollback, return to this deployment."`
	Fetch     bool     `xor:"task" help:"Merge the changes on the hosts into DIR. No host changes."`
	From      nameList `xor:"task" placeholder:"HOST,..." help:"Write DIR from these hosts' files."`
	Overwrite bool     `help:"Discard the changes on the hosts that DIR has not seen."`
	Author    string   `placeholder:"NAME" help:"The author in the record. Default: USER@MACHINE."`
}

// maxAuthorBytes is what a broker accepts in the record of its deployment.
const maxAuthorBytes = 100

// Run makes the hosts of a cluster run the files of its directory.
func (c *deployCommand) Run(ctx context.Context, s *command.Streams) error {
	err := c.run(ctx, s)
	if errors.As(err, new(cluster.InputError)) {
		return command.UsageError(err.Error())
	}
	if err != nil && ctx.Err() != nil {
		return command.InterruptedError("repeat the command to finish")
	}
	return err
}

func (c *deployCommand) run(ctx context.Context, s *command.Streams) error {
	err := c.checkFlags()
	if err != nil {
		return err
	}
	o := deploy.Options{Package: c.Package, DryRun: c.DryRun, Restart: c.Restart, NoStart: c.NoStart,
		Overwrite: c.Overwrite, Timeout: c.Timeout, Author: cmp.Or(c.Author, defaultAuthor()),
		Dir: shellQuote(c.Dir), ReadStart: readStart}
	if len(c.From) > 0 {
		return c.rebuild(ctx, s, o)
	}
	existing, err := cluster.Open(c.Dir)
	if err != nil {
		return err
	}
	if existing.IsTrial() {
		return command.UsageError("brokers on loopback addresses run from their directories; use" +
			" hopwire init --update " + shellQuote(c.Dir))
	}
	if c.Console != nil && !existing.IsMigrated() {
		return command.UsageError("--console is for hosts that --from has taken over; a cluster from" +
			" hopwire init has its console at " + cluster.ConsoleURL(existing.Hosts[0]))
	}
	if c.Console != nil {
		o.ConsolePort = int(*c.Console)
	}
	o.Hosts, err = c.selected(existing)
	if err != nil {
		return err
	}
	if c.History {
		return deploy.History(ctx, s.Out, existing, o)
	}
	result, err := existing.Update(time.Now())
	if err != nil {
		return err
	}
	shared := filepath.Join(c.Dir, cluster.SharedFolder)
	if slices.Contains(result.Created, filepath.Join(shared, cluster.BrokerFile)) {
		terminal.Fprintf(s.Out, "created %s: from now on, edit the shared files there\n", shared)
	}
	switch {
	case c.Fetch:
		return deploy.Fetch(ctx, s.Out, existing, o, cluster.Without(existing.Hosts, o.Hosts))
	case c.Rollback && c.To != nil:
		return deploy.Rollback(ctx, s.Out, existing, o, int64(*c.To))
	case c.Rollback:
		return deploy.Rollback(ctx, s.Out, existing, o, 0)
	}
	return deploy.Run(ctx, s.Out, existing, o)
}

func (c *deployCommand) checkFlags() error {
	changesNoHost := c.History || c.Fetch || len(c.From) > 0
	switch {
	case c.Timeout <= 0:
		return command.UsageError("--timeout must be greater than 0")
	case c.To != nil && (!c.Rollback || *c.To == 0):
		return command.UsageError("--to needs --rollback, and a number from hopwire deploy --history")
	case c.Console != nil && *c.Console < 1024:
		return command.UsageError("--console takes a port from 1024 to 65535, such as 8162")
	case c.Console != nil && c.DryRun:
		return command.UsageError("--console writes keys into the directory; leave out --dry-run")
	case changesNoHost && (c.Package != "" || c.Restart || c.NoStart || c.Overwrite):
		return command.UsageError("--history, --fetch and --from change no host; leave out --package," +
			" --restart, --no-start and --overwrite")
	case len(c.From) > 0 && len(c.Only) > 0:
		return command.UsageError("--from needs all hosts; leave out those that are down with --skip")
	case len(c.Author) > maxAuthorBytes || terminal.Safe(c.Author) != c.Author:
		return command.UsageError("--author takes one line of at most 100 bytes")
	}
	return nil
}

// readStart is a deploy.ReadStart.
func readStart(args []string) (files []string, o configcheck.Options, err error) {
	var g grammar
	parser, err := newParser(&g, onlyCommand("start"), kong.Writers(io.Discard, io.Discard),
		kong.Exit(func(int) {}))
	if err == nil {
		_, err = parse(parser, append([]string{"start"}, args...))
	}
	c := &g.Start
	for _, arg := range c.Files {
		file, invalid := pathIn(arg)
		err = cmp.Or(err, invalid)
		files = append(files, file)
	}
	return files, configcheck.Options{Compat: c.Compat, Defines: c.Define, OneHop: c.OneHop,
		Clients: config.Clients(c.Clients), IgnoreSecurity: c.IgnoreSecurity,
		IgnoreUnknownPlugins: c.IgnoreUnknownPlugins}, err
}

func defaultAuthor() string {
	name := cmp.Or(os.Getenv("SUDO_USER"), os.Getenv("USER"), os.Getenv("USERNAME"))
	if current, err := user.Current(); name == "" && err == nil {
		name = current.Username
	}
	machine, _ := os.Hostname() // the user's name alone will do
	author := strings.TrimSuffix(terminal.Safe(cmp.Or(name, "unknown")+"@"+machine), "@")
	return clip.Bytes(author, maxAuthorBytes)
}

// rebuild is hopwire deploy --from.
func (c *deployCommand) rebuild(ctx context.Context, s *command.Streams, o deploy.Options) error {
	entries, err := os.ReadDir(c.Dir)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return command.FileError{Err: err}
	}
	if c.Dir == "" || len(entries) > 0 {
		return command.UsageError("--from needs a new or empty directory; to complete one that" +
			" exists, use --fetch")
	}
	o.Hosts, err = cluster.HostNames(c.From)
	if err != nil {
		return err
	}
	skipped, err := cluster.HostNames(c.Skip)
	if err != nil {
		return err
	}
	if o.Hosts = cluster.Without(o.Hosts, skipped); len(o.Hosts) == 0 {
		return command.UsageError("--skip names all hosts of --from; leave at least one")
	}
	return deploy.Fetch(ctx, s.Out, &cluster.Cluster{Dir: c.Dir}, o, skipped)
}

// selected returns the hosts that --only and --skip leave.
func (c *deployCommand) selected(existing *cluster.Cluster) ([]string, error) {
	var named []string
	for _, name := range slices.Concat(c.Only, c.Skip) {
		host, err := existing.Host(name)
		if err != nil {
			return nil, err
		}
		named = append(named, host)
	}
	others := cluster.Without(existing.Hosts, named)
	switch {
	case len(c.Only) > 0:
		return cluster.Without(existing.Hosts, others), nil
	case len(others) == 0:
		return nil, command.UsageError("--skip names all hosts; leave at least one")
	}
	return others, nil
}
