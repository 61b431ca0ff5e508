package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/manage"
)

// Options select the hosts, and what happens to them.
type Options struct {
	Hosts     []string      // some of the cluster's, at least one
	Package   string        // the path of a package to install, or ""
	DryRun    bool          // only print the steps
	Restart   bool          // restart every running broker
	NoStart   bool          // do not start a stopped broker
	Overwrite bool          // replace the changes on the hosts that the folder has not seen
	Timeout   time.Duration // for each use of ssh, and each wait
	Author    string        // for the record, such as "ann@laptop"
	Dir       string        // the cluster's directory, quoted for the commands that are advised
	// ConsolePort adds the network console to a migrated cluster, on that port. 0 adds none.
	ConsolePort int
	ReadStart   ReadStart
}

// deployment is one run.
type deployment struct {
	Options
	out     io.Writer
	begun   time.Time
	token   string // with which this run has locked the hosts
	cluster *cluster.Cluster
	memory  *memory
	// contents has the files that were read anywhere, by digest.
	contents map[string][]byte
	pack     *packageFile // nil without Options.Package
	offered  string       // the name and version of pack
	hosts    []*host
	skipped  []string // the hosts that a fetch never asks

	record *record // of the deployment that this run makes or completes
	found  *record // for the files of hosts that had no record; nil if none is needed
	// isRollback means that the files come from the hosts' records, and not from the folder.
	isRollback bool
	// isMigrated means that the hosts run their owner's files. For a lost folder, the hosts decide.
	isMigrated bool
}

func newDeployment(out io.Writer, c *cluster.Cluster, o Options) (d *deployment, err error) {
	d = &deployment{Options: o, out: out, begun: time.Now(), cluster: c,
		isMigrated: c.IsMigrated(), contents: map[string][]byte{}}
	if o.Package != "" {
		d.pack, err = readPackage(o.Package)
	}
	if err == nil {
		d.memory, err = readMemory(c.Dir)
	}
	if err != nil {
		return nil, err
	}
	d.know(slices.Collect(maps.Values(d.memory.Contents))...)
	return d, nil
}

// Run makes hosts run the files of their folders, and stops at the first problem.
func Run(ctx context.Context, out io.Writer, c *cluster.Cluster, o Options) error {
	return withHosts(ctx, out, c, o, func(d *deployment) error {
		err := d.readFolder(ctx)
		if err == nil {
			err = d.refuseUnseen(ctx)
		}
		if err == nil && d.ConsolePort != 0 {
			err = d.addConsole(ctx)
		}
		if err == nil {
			err = d.planHosts(ctx)
		}
		if err == nil {
			err = d.chooseRecord()
		}
		if err != nil {
			return err
		}
		err = d.carryOut(ctx)
		if err == nil && d.ConsolePort != 0 && !d.DryRun {
			d.printConsole()
		}
		return err
	})
}

// withHosts calls f while the hosts are locked, after it has asked them what they have. A dry run
// locks nothing.
func withHosts(ctx context.Context, out io.Writer, c *cluster.Cluster, o Options,
	f func(*deployment) error) error {
	d, err := newDeployment(out, c, o)
	if err != nil {
		return err
	}
	if !o.DryRun {
		unlock, err := d.lockHosts(ctx)
		defer unlock()
		if err != nil {
			return err
		}
		// The run that this one has waited for may have used the same folder.
		d.memory, err = readMemory(c.Dir)
		if err != nil {
			return err
		}
	}
	err = d.surveyAll(ctx)
	if err != nil {
		return err
	}
	for _, h := range d.hosts {
		if err := d.refuseOtherKind(h); err != nil {
			return err
		}
		if !h.hasPackage && d.pack == nil {
			return fmt.Errorf("%s does not have Hopwire's package; add --package FILE", h.name)
		}
	}
	return f(d)
}

// readFolder reads the files that the hosts should have.
func (d *deployment) readFolder(ctx context.Context) (err error) {
	err = d.completeFolders(ctx)
	if err != nil {
		return err
	}
	for _, h := range d.hosts {
		h.wanted, err = d.cluster.Files(h.name)
		if d.isMigrated && h.wanted[cluster.BrokerFile] == nil &&
			(err == nil || errors.Is(err, fs.ErrNotExist)) {
			return command.UsageError(fmt.Sprintf("%s does not exist; get it from the host with hopwire"+
				" deploy --fetch %s", d.cluster.ConfigFile(h.name), d.Dir))
		}
		if err == nil {
			err = d.refuseConflicts(h.name, h.wanted)
		}
		if err != nil {
			return err
		}
		d.know(slices.Collect(maps.Values(h.wanted))...)
	}
	return nil
}

// planHosts chooses the steps of all hosts, and changes nothing.
func (d *deployment) planHosts(ctx context.Context) error {
	isPartial, err := d.check(false)
	if err != nil {
		return err
	}
	for _, h := range d.hosts {
		err := d.readInstalled(ctx, h)
		if err == nil {
			err = h.plan(d.cluster.ConfigFile(h.name), d.Options)
		}
		if err = cmp.Or(h.outside.err, err); err != nil {
			return err
		}
	}
	for _, h := range d.hosts {
		h.noteBefore(d.hosts)
		h.before.seen = d.memory.Hosts[h.name]
	}
	return d.checkOnHosts(ctx, isPartial)
}

// carryOut prints the plan, and follows it unless this is a dry run.
func (d *deployment) carryOut(ctx context.Context) error {
	changing := 0
	restarting := 0
	for _, h := range d.hosts {
		if h.hasSteps() {
			changing++
		}
		if h.restarts() {
			restarting++
		}
	}
	var clients clientCounts
	if changing > 0 {
		clients = d.countClients(ctx)
	}
	terminal.Fprintf(d.out, "deployment %d\n", d.record.Number)
	for _, change := range d.changes(clients.byUser) {
		terminal.Fprintf(d.out, "  %s\n", change)
	}
	for _, h := range d.hosts {
		terminal.Fprintf(d.out, "%s: %s\n", h.name, h.describe())
	}
	d.printWarnings()
	if d.DryRun {
		terminal.Fprintf(d.out, "dry run: %s would change\n", plural.Of(changing, "host"))
		return nil
	}
	err := d.rollOut(ctx)
	if err != nil {
		return err
	}
	if restarting > 0 {
		d.awaitClients(ctx, clients)
	}
	terminal.Fprintf(d.out, "deployed: %s changed, %d restarted\n", plural.Of(changing, "host"),
		restarting)
	return nil
}

func (d *deployment) printWarnings() {
	skipped := cluster.Without(d.cluster.Hosts, d.Hosts)
	if len(skipped) > 0 {
		terminal.Fprintf(d.out, "left out: %s; repeat the command for all hosts when you can\n",
			strings.Join(skipped, ", "))
	}
	for _, h := range d.hosts {
		for _, line := range h.discards() {
			terminal.Fprintf(d.out, "warning: the restart on %s discards %s\n", h.name, line)
		}
		for _, flaw := range h.before.flaws {
			terminal.Fprintf(d.out, "warning: the broker on %s already %s\n", h.name, flaw)
		}
		if h.migrated != nil && h.hasSteps() && h.consolePort != h.consolePortWith(h.wanted) {
			terminal.Fprintf(d.out, "warning: the version on %s has no network console; upgrade it with"+
				" --package\n", h.name)
		}
		if p := d.record.Package; d.pack == nil && p != "" && !h.runs(d.record) && h.oldPackage != p {
			terminal.Fprintf(d.out, "warning: deployment %d came with %s, which %s lacks; add --package\n",
				d.record.Number, p, h.name)
		}
	}
	view := d.mastersView()
	if view == nil || d.isMigrated { // hand-written files may have several groups, on any ports
		return
	}
	for _, m := range view.Members {
		isMember := func(name string) bool { return cluster.MemberAddress(name) == m.Address }
		if !slices.ContainsFunc(d.cluster.Hosts, isMember) {
			terminal.Fprintf(d.out, "warning: the running group also has %s, which gets no files; if it"+
				" has left, run hopwire members remove %s\n", m.Address, m.Address)
		}
	}
	for _, h := range d.hosts {
		if other := h.mastersView(); other != nil && other.Master != view.Master {
			terminal.Fprintf(d.out, "warning: %s has the master %s, and another host %s; see hopwire"+
				" members on both\n", h.name, other.Master, view.Master)
		}
		why := d.whyNeeded(h)
		if d.DryRun && h.restarts() && why != "" {
			terminal.Fprintf(d.out, "warning: %s cannot restart now: %s\n", h.name, why)
		}
	}
}

// mastersView returns the group as a master saw it when the hosts were last asked, or nil.
func (d *deployment) mastersView() (view *manage.Group) {
	for _, h := range d.hosts {
		view = cmp.Or(h.mastersView(), view) // the last host was asked last
	}
	return view
}
