package cli

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"time"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/deploy"
)

// deployCommand is hopwire deploy.
type deployCommand struct {
	Dir string `arg:"" name:"dir" help:"The directory that hopwire init --hosts has written."`

	DryRun  bool          `help:"Show what differs, and change no host."`
	Only    nameList      `xor:"hosts" placeholder:"HOST,..." help:"Deploy to these hosts only."`
	Skip    nameList      `xor:"hosts" placeholder:"HOST,..." help:"Leave out these hosts."`
	Package string        `placeholder:"FILE" help:"Also install this Debian package or RPM."`
	Restart bool          `help:"Restart each broker, even if no change needs that."`
	NoStart bool          `help:"Leave stopped brokers stopped, as before a restore."`
	Timeout time.Duration `default:"5m" help:"How long one host may take for a step, or to join."`
}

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
	if c.Timeout <= 0 {
		return command.UsageError("--timeout must be greater than 0")
	}
	existing, err := cluster.Open(c.Dir)
	if err != nil {
		return err
	}
	if existing.IsTrial() {
		return command.UsageError("brokers on loopback addresses run from their folders; use hopwire" +
			" init --update " + shellQuote(c.Dir))
	}
	hosts, err := c.selected(existing)
	if err != nil {
		return err
	}
	result, err := existing.Update(time.Now())
	if err != nil {
		return err
	}
	shared := filepath.Join(c.Dir, cluster.SharedFolder)
	if slices.Contains(result.Created, filepath.Join(shared, cluster.BrokerFile)) {
		terminal.Fprintf(s.Out, "created %s: from now on, edit the shared files there\n", shared)
	}
	return deploy.Run(ctx, s.Out, existing, deploy.Options{Hosts: hosts, Package: c.Package,
		DryRun: c.DryRun, Restart: c.Restart, NoStart: c.NoStart, Timeout: c.Timeout})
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
