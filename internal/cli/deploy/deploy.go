package deploy

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"hopwire/internal/base/plural"
	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
)

// Options select the hosts, and what happens to them.
type Options struct {
	Hosts   []string      // some of the cluster's, at least one
	Package string        // the path of a package to install, or ""
	DryRun  bool          // only print the steps
	Restart bool          // restart every running broker
	NoStart bool          // do not start a stopped broker
	Timeout time.Duration // for each use of ssh, and each wait
}

const (
	pollInterval = 500 * time.Millisecond
	// quietWait is how long a wait lasts before its reason is printed.
	quietWait = 10 * time.Second
	// majorityWait outlasts an election. A voter that is missing for longer needs the operator.
	majorityWait = 15 * time.Second
)

// deployment is one run.
type deployment struct {
	Options
	out     io.Writer
	cluster *cluster.Cluster
	pack    *packageFile // nil without Options.Package
	hosts   []*host
}

// Run makes hosts run the files of their folders, and stops at the first problem.
func Run(ctx context.Context, out io.Writer, c *cluster.Cluster, o Options) error {
	d := &deployment{Options: o, out: out, cluster: c}
	err := d.prepare(ctx)
	if err != nil {
		return err
	}
	changing := 0
	for _, h := range d.hosts {
		terminal.Fprintf(out, "%s: %s\n", h.name, h.describe())
		if h.hasSteps() {
			changing++
		}
	}
	d.printWarnings()
	if o.DryRun {
		terminal.Fprintf(out, "dry run: %s would change\n", plural.Of(changing, "host"))
		return nil
	}
	restarting := slices.DeleteFunc(slices.Clone(d.hosts), func(h *host) bool { return !h.restarts() })
	err = d.changeWithoutRestart(ctx)
	if err == nil {
		err = d.restartEach(ctx, restarting)
	}
	if err != nil {
		return err
	}
	terminal.Fprintf(out, "deployed: %s changed, %d restarted\n", plural.Of(changing, "host"),
		len(restarting))
	return nil
}

// prepare plans the steps of all hosts, and changes nothing.
func (d *deployment) prepare(ctx context.Context) (err error) {
	if d.Package != "" {
		d.pack, err = readPackage(d.Package)
	}
	if err != nil {
		return err
	}
	for _, name := range d.Hosts { // one at a time, because ssh may ask about a host's key
		h, err := d.survey(ctx, name)
		if err != nil {
			return err
		}
		d.hosts = append(d.hosts, h)
	}
	err = d.check()
	if err != nil {
		return err
	}
	for _, h := range d.hosts {
		err := h.plan(d.cluster.ConfigFile(h.name), d.Options)
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *deployment) printWarnings() {
	skipped := cluster.Without(d.cluster.Hosts, d.Hosts)
	if len(skipped) > 0 {
		terminal.Fprintf(d.out, "left out: %s; repeat the command for all hosts when you can\n",
			strings.Join(skipped, ", "))
	}
	view := d.mastersView()
	if view == nil {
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

// changeWithoutRestart takes the steps of the hosts that need no restart.
func (d *deployment) changeWithoutRestart(ctx context.Context) error {
	hosts := slices.DeleteFunc(slices.Clone(d.hosts), (*host).restarts)
	if d.mastersView() == nil { // a new group needs all its voters
		return d.changeTogether(ctx, hosts)
	}
	// Several hosts that cannot reach the master could elect another, as a lost site does after a
	// recovery. So each must join before the next one starts.
	stopped := slices.DeleteFunc(slices.Clone(hosts), (*host).isRunning)
	running := slices.DeleteFunc(hosts, func(h *host) bool { return !h.isRunning() })
	err := d.changeTogether(ctx, running)
	for i := 0; err == nil && i < len(stopped); i++ {
		err = d.changeTogether(ctx, stopped[i:i+1])
	}
	return err
}

// changeTogether takes the steps of some hosts, and then waits until all have joined.
func (d *deployment) changeTogether(ctx context.Context, hosts []*host) error {
	for _, h := range hosts {
		if !h.hasSteps() {
			continue
		}
		err := d.apply(ctx, h)
		if err != nil {
			return err
		}
		terminal.Fprintf(d.out, "%s: done\n", h.name)
	}
	// This includes unchanged hosts, or each repetition of a bad change would break one more.
	for _, h := range hosts {
		if !h.isRunning() && d.NoStart {
			continue
		}
		err := d.awaitJoined(ctx, h)
		if err != nil {
			return err
		}
	}
	return nil
}

func (d *deployment) restartEach(ctx context.Context, hosts []*host) error {
	slices.SortStableFunc(hosts, func(a, b *host) int {
		return cmp.Compare(a.restartRank(d.hosts), b.restartRank(d.hosts))
	})
	for _, h := range hosts {
		err := d.awaitSpare(ctx, h)
		if err != nil {
			return err
		}
		terminal.Fprintf(d.out, "%s: restarting\n", h.name)
		err = d.apply(ctx, h)
		if err == nil {
			err = d.awaitJoined(ctx, h)
		}
		if err != nil {
			return fmt.Errorf("%w; no further host was changed", err)
		}
		terminal.Fprintf(d.out, "%s: joined\n", h.name)
	}
	return nil
}

func (d *deployment) awaitJoined(ctx context.Context, h *host) error {
	pid := h.pid
	begun := time.Now()
	isExplained := false
	for {
		why := h.notJoined(d.hosts)
		switch {
		case !h.isRunning() || h.pid != pid:
			return fmt.Errorf("the broker on %s has exited; see ssh %s sudo journalctl -u hopwire",
				h.name, h.name)
		case why == "" && h.lacksConsole():
			return fmt.Errorf("the broker on %s runs without its console and metrics; see ssh %s sudo"+
				" journalctl -u hopwire, and add --restart once that is corrected", h.name, h.name)
		case why == "":
			return nil
		case time.Since(begun) > d.Timeout:
			return message.Errorf(message.Unavailable, "%s has not joined within %s: %s; see ssh %s sudo"+
				" hopwire health, or leave the host out with --skip", h.name, d.Timeout, why, h.name)
		case time.Since(begun) > quietWait && !isExplained:
			terminal.Fprintf(d.out, "%s: waiting for it to join: %s\n", h.name, why)
			isExplained = true
		}
		err := rungroup.Sleep(ctx, pollInterval)
		if err == nil {
			err = d.refresh(ctx, h)
		}
		if err != nil {
			return err
		}
	}
}

// awaitSpare waits until a group has a majority without a host. The master's view includes the
// hosts that are left out.
func (d *deployment) awaitSpare(ctx context.Context, h *host) error {
	if h.address() == "" {
		return nil
	}
	begun := time.Now()
	for {
		err := d.refreshAll(ctx)
		why := d.whyNeeded(h)
		if err != nil || why == "" {
			return err
		}
		if time.Since(begun) > min(majorityWait, d.Timeout) {
			return message.Errorf(message.Unavailable, "%s was not changed or restarted: %s; see hopwire"+
				" members, or accept an outage and stop its broker first", h.name, why)
		}
		err = rungroup.Sleep(ctx, pollInterval)
		if err != nil {
			return err
		}
	}
}

func (d *deployment) refreshAll(ctx context.Context) error {
	for _, h := range d.hosts {
		err := d.refresh(ctx, h)
		if err != nil {
			return err
		}
	}
	return nil
}

// whyNeeded prefers the view of the host's own master, because after a recovery there can be two.
func (d *deployment) whyNeeded(h *host) string {
	var unready []string
	for _, other := range d.hosts {
		if other.notJoined(d.hosts) != "" {
			unready = append(unready, other.address())
		}
	}
	return whyNeeded(cmp.Or(h.mastersView(), d.mastersView()), h.address(), unready)
}
