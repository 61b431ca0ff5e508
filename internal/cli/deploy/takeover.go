package deploy

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
)

// This file has the steps that only the folder of migrated hosts needs: its first fetch, which is
// the takeover, and the network console.

func (h *host) hasMigratedRecord() bool {
	return h.current != nil && h.current.Format == migratedFormat
}

// areMigrated reports whether some hosts, which were surveyed as those of a new cluster, run their
// owner's files instead.
func areMigrated(hosts []*host) bool {
	return slices.ContainsFunc(hosts, (*host).hasMigratedRecord) ||
		!slices.ContainsFunc(hosts, (*host).isSetUp)
}

// refuseOtherKind keeps the files of a new cluster off a migrated host, and the other way round.
func (d *deployment) refuseOtherKind(h *host) error {
	if h.current == nil || h.hasMigratedRecord() == d.isMigrated {
		return nil
	}
	return fmt.Errorf("no host was changed, because %s belongs to another cluster than %s; to get"+
		" that cluster's files, run hopwire deploy --from %s with a new directory", h.name,
		d.cluster.Dir, h.name)
}

// describeMigrated describes the cluster of a new folder: the hosts of the last deployment, if
// there was one, and those that the operator has named.
func (d *deployment) describeMigrated(in *incoming) error {
	recorded, err := cluster.Parse("", in.files[cluster.RecordFile])
	if err != nil { // the hosts have not been taken over before
		recorded = &cluster.Cluster{}
	}
	added := cluster.Without(slices.Concat(d.Hosts, d.skipped), recorded.Hosts)
	if len(added) == 0 {
		return nil
	}
	in.files[cluster.RecordFile], err = cluster.MigratedRecord(d.cluster.Dir,
		append(recorded.Hosts, added...), recorded.Aliases)
	return err
}

func (d *deployment) printUntaken() {
	for _, h := range d.hosts {
		if h.migrated != nil && len(h.migrated.untaken) > 0 {
			terminal.Fprintf(d.out, "%s: not taken, and never written: %s\n", h.name,
				strings.Join(h.migrated.untaken, ", "))
		}
	}
}

// printTakenOver checks the files of a new folder together, and says what the folder has.
func (d *deployment) printTakenOver(ctx context.Context) error {
	err := d.readFolder(ctx)
	if err == nil {
		_, err = d.check(true)
	}
	if errors.As(err, new(command.UsageError)) { // the operator can correct that in the folder
		terminal.Fprintf(d.out, "warning: %v\n", err)
	} else if err != nil {
		return err
	}
	shared, err := d.cluster.SharedNames()
	if err != nil {
		return err
	}
	list := func(dir string, names []string) {
		if len(names) > 0 {
			terminal.Fprintf(d.out, "%s: %s\n", dir, strings.Join(names, ", "))
		}
	}
	list(filepath.Join(d.cluster.Dir, cluster.SharedFolder), shared)
	for _, h := range d.hosts {
		list(filepath.Dir(d.cluster.ConfigFile(h.name)), cluster.Without(h.wanted.names(), shared))
	}
	terminal.Fprintf(d.out, "took over %s, and changed no host; edit the files in %s, and run hopwire"+
		" deploy %s\n", strings.Join(d.cluster.Hosts, ", "), d.cluster.Dir, d.Dir)
	return nil
}

// addConsole writes the network console into the folder, which has seen all changes on the hosts.
func (d *deployment) addConsole(ctx context.Context) error {
	result, err := d.cluster.AddConsole(d.ConsolePort, d.begun)
	if err != nil {
		return err
	}
	for _, path := range result.Created {
		terminal.Fprintln(d.out, "created", path)
	}
	for _, path := range result.Replaced {
		terminal.Fprintln(d.out, "updated", path)
	}
	return d.readFolder(ctx)
}

func (d *deployment) printConsole() {
	terminal.Fprintf(d.out, "The console is %s, for the user %s with the password in %s\n",
		d.cluster.ConsoleURLs()[0], cluster.ConsoleUser,
		filepath.Join(d.cluster.Dir, cluster.ConsolePasswordFile))
	terminal.Fprintf(d.out, "For commands such as hopwire list --all-brokers, first run: ."+
		" %s/admin/env.sh\n", d.Dir)
}
