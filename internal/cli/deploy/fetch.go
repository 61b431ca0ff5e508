package deploy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
)

// Fetch merges the changes on the hosts into the folder, and restores the files that the folder
// lacks. It changes no host. A cluster without Hosts stands for a lost folder, which is rebuilt
// from o.Hosts and from the hosts that those know. skipped are never asked.
func Fetch(ctx context.Context, out io.Writer, c *cluster.Cluster, o Options, skipped []string,
) error {
	d, err := newDeployment(out, c, o)
	if err != nil {
		return err
	}
	return d.fetch(ctx, skipped)
}

func (d *deployment) fetch(ctx context.Context, skipped []string) error {
	d.skipped = skipped
	old := d.cluster
	isLost := len(old.Hosts) == 0
	in := newIncoming()
	err := d.findHosts(ctx, in)
	if err == nil {
		err = d.readOwnFiles(ctx)
	}
	if err == nil {
		err = d.mergeHosts(ctx, in, true)
	}
	if err != nil {
		return err
	}
	d.printIncoming("fetching", in)
	if isLost {
		d.printUntaken()
	}
	if d.DryRun {
		terminal.Fprintf(d.out, "dry run: %s would change\n", plural.Of(len(in.files), "file"))
		return nil
	}
	var derived map[string][]byte
	if !isLost {
		derived = old.Derived()
	}
	for _, name := range cluster.Without(old.Hosts, d.cluster.Hosts) {
		in.files[strings.TrimSuffix(cluster.HostPath(name, ""), "/")] = nil
	}
	now := time.Now()
	result, err := d.cluster.Save(in.files, now)
	if err == nil {
		err = d.noteFetched(ctx)
	}
	if err == nil {
		err = d.cluster.Follow(derived, now)
	}
	if err != nil {
		return err
	}
	if isLost && d.isMigrated {
		return d.printTakenOver(ctx)
	}
	return d.printFetched(in, result, isLost)
}

// findHosts asks the hosts, and makes d.cluster the cluster as the newest deployment describes it.
// A host that has left the cluster need not answer, and a host that has joined it is asked too.
func (d *deployment) findHosts(ctx context.Context, in *incoming) error {
	failures := map[string]error{}
	asked := slices.Clone(d.skipped)
	ask := func(names []string) {
		for _, name := range cluster.Without(names, asked) {
			asked = append(asked, name)
			h, err := d.survey(ctx, name)
			failures[name] = err
			if err == nil {
				d.hosts = append(d.hosts, h)
			}
		}
	}
	ask(d.Hosts)
	if len(d.cluster.Hosts) == 0 && len(d.hosts) > 0 && areMigrated(d.hosts) {
		d.isMigrated = true
		d.hosts = nil
		asked = slices.Clone(d.skipped)
		ask(d.Hosts)
	}
	if len(d.hosts) == 0 {
		return failures[d.Hosts[0]]
	}
	// The first hosts may have been left out of a deployment that has changed the list again.
	folder := d.cluster
	for known := 0; known < len(asked); {
		known = len(asked)
		d.cluster = folder
		*in = *newIncoming()
		err := d.describeCluster(ctx, in)
		if err != nil {
			return err
		}
		ask(d.cluster.Hosts)
	}
	d.hosts = slices.DeleteFunc(d.hosts,
		func(h *host) bool { return !slices.Contains(d.cluster.Hosts, h.name) })
	for _, name := range d.cluster.Hosts {
		if failures[name] != nil {
			return failures[name]
		}
	}
	return nil
}

// describeCluster merges the files that describe the cluster, and replaces d.cluster by the result.
func (d *deployment) describeCluster(ctx context.Context, in *incoming) error {
	err := d.mergeSources(in, true)
	switch {
	case err != nil || len(d.cluster.Hosts) > 0:
	case d.isMigrated:
		err = d.describeMigrated(in)
	case in.files[cluster.RecordFile] == nil:
		err = d.inferSources(ctx, in)
	}
	if err == nil && in.files[cluster.RecordFile] != nil {
		d.cluster, err = cluster.Parse(d.cluster.Dir, in.files[cluster.RecordFile])
	}
	return err
}

// inferSources describes a cluster whose hosts have no record of it.
func (d *deployment) inferSources(ctx context.Context, in *incoming) (err error) {
	i := slices.IndexFunc(d.hosts, (*host).isSetUp) // without such a host, they count as migrated
	conf := files{}
	for _, name := range cluster.StandardFiles {
		conf[name], err = d.installedFile(ctx, d.hosts[i], name)
		if err != nil {
			return err
		}
	}
	// In a mesh, a host's files name only the older hosts. The others have the connector of that name.
	var peers []string
	for _, h := range d.hosts {
		peers = append(peers, h.name)
		if h.status == nil {
			continue
		}
		for _, b := range h.status.Bridges {
			if b.Name == "mesh" && b.Peer != "" {
				peers = append(peers, b.Peer)
			}
		}
	}
	in.files, err = cluster.InferSources(d.cluster.Dir, conf, peers)
	return err
}

// readOwnFiles reads what the folder has for each host, which may be nothing.
func (d *deployment) readOwnFiles(ctx context.Context) (err error) {
	for _, h := range d.hosts {
		h.wanted, err = d.cluster.Files(h.name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		err = d.refuseConflicts(h.name, h.wanted)
		if err != nil {
			return err
		}
		err = d.refuseOtherKind(h)
		if err != nil {
			return err
		}
		isForeign, err := d.belongsElsewhere(ctx, h)
		if err != nil {
			return err
		}
		if isForeign {
			return fmt.Errorf("nothing was fetched, because %s belongs to another cluster than %s; to get"+
				" that cluster's files, run hopwire deploy --from %s with a new directory", h.name,
				d.cluster.Dir, h.name)
		}
	}
	return nil
}

// noteFetched makes the folder remember what the hosts have now.
func (d *deployment) noteFetched(ctx context.Context) error {
	for _, h := range d.hosts {
		if !h.isSetUp() {
			continue
		}
		now := seenHost{Files: digests{}}
		for _, name := range d.namesOn(h) {
			if h.has[name] == "" {
				continue
			}
			now.Files[name] = h.has[name]
			// The next merge needs the content as its base. The folder has it, or has just read it.
			_, err := d.installedFile(ctx, h, name)
			if err != nil {
				return err
			}
		}
		if h.current != nil {
			now.Deployment = h.current.ID
		}
		d.memory.Hosts[h.name] = now
		d.memory.seeHost(h)
	}
	if newest := d.newestRunning(); newest != nil && newestOf(newest, d.memory.Last) == newest {
		d.memory.Last = newest
		d.memory.Sources = newest.Sources
	}
	return d.saveMemory()
}

func (d *deployment) printFetched(in *incoming, result cluster.Result, isLost bool) error {
	if isLost {
		terminal.Fprintf(d.out, "rebuilt %s for %s\n", d.cluster.Dir, strings.Join(d.cluster.Hosts, ", "))
	} else {
		for _, path := range slices.Concat(result.Created, result.Replaced) {
			terminal.Fprintln(d.out, "updated", path)
		}
	}
	for _, path := range in.replaced {
		terminal.Fprintf(d.out, "warning: %s differed, and now has the hosts' version\n",
			filepath.Join(d.cluster.Dir, path))
	}
	if result.Saved != "" {
		terminal.Fprintln(d.out, "The earlier files are in", result.Saved)
	}
	if isLost && !d.cluster.HasAuthorityKey() {
		terminal.Fprintf(d.out, "No host has the CA's key. Before you renew a certificate or add"+
			" a host, restore %s from a backup, or run hopwire init --new-authority %s\n",
			filepath.Join(d.cluster.Dir, "admin", "ca.key"), d.Dir)
	}
	var conflicts []string
	for _, path := range slices.Sorted(maps.Keys(in.files)) {
		if hasConflict(in.files[path]) {
			conflicts = append(conflicts, filepath.Join(d.cluster.Dir, path))
		}
	}
	if len(conflicts) > 0 {
		return conflictError(strings.Join(conflicts, " and "))
	}
	terminal.Fprintf(d.out, "fetched: %s changed\n", plural.Of(len(in.files), "file"))
	return nil
}

// conflictError has the paths of the files in which a fetch has marked conflicts.
type conflictError string

func (e conflictError) Error() string {
	return "the hosts and the directory disagree in " + string(e) + "; between the lines with" +
		" <<<<<<< and >>>>>>>, keep only what is right, and then deploy"
}

// completeFolders gives each host's folder the host's own files, if they are missing there. They
// come from the host if it has them, because the operator may have edited them, or used another
// authority.
func (d *deployment) completeFolders(ctx context.Context) error {
	if d.isMigrated { // no file of theirs is generated
		return nil
	}
	restored := map[string][]byte{}
	for _, h := range d.hosts {
		for _, name := range cluster.StandardFiles {
			path := cluster.HostPath(h.name, name)
			ours, err := d.cluster.Content(path)
			if err != nil {
				return command.FileError{Err: err}
			}
			if ours != nil || !d.cluster.IsHostsOwn(name) || h.has[name] == "" {
				continue
			}
			restored[path], err = d.installedFile(ctx, h, name)
			if err != nil {
				return err
			}
		}
	}
	copied, err := d.cluster.Save(restored, d.begun)
	if err != nil {
		return err
	}
	written, err := d.cluster.CompleteHosts(d.Hosts, d.begun)
	for _, path := range append(copied.Created, written.Created...) {
		terminal.Fprintln(d.out, "created", path)
	}
	return err
}
