package deploy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
)

// Rollback makes a new deployment with the files and the package of an earlier one, and then takes
// those files into the folder. number is 0 for the deployment before the last. It touches no store.
func Rollback(ctx context.Context, out io.Writer, c *cluster.Cluster, o Options, number int64,
) error {
	return withHosts(ctx, out, c, o, func(d *deployment) error {
		d.isRollback = true
		err := d.planRollback(ctx, number)
		if err != nil || d.record == nil {
			return err
		}
		err = d.carryOut(ctx)
		if err != nil || d.DryRun {
			return err
		}
		// Otherwise the next deployment from this folder would bring the change back.
		d.hosts = nil
		d.pack = nil
		err = d.fetch(ctx, cluster.Without(c.Hosts, o.Hosts))
		if errors.As(err, new(conflictError)) { // the rollback itself has succeeded
			terminal.Fprintf(out, "warning: %v\n", err)
			return nil
		}
		return err
	})
}

// planRollback leaves d.record nil if there is nothing to do.
func (d *deployment) planRollback(ctx context.Context, number int64) error {
	last := d.newestBegun()
	target, err := d.rollbackTarget(last, number)
	if err != nil {
		return err
	}
	isResumed := last.Restores == target.ID && !d.allRun(last)
	if !isResumed {
		err = d.readFolder(ctx)
	}
	if err == nil && !isResumed {
		err = d.refuseUnseen(ctx)
	}
	for _, h := range d.hosts {
		if err == nil {
			err = d.wantEarlier(ctx, h, target)
		}
	}
	if err == nil {
		err = d.planHosts(ctx)
	}
	for _, h := range d.hosts {
		if err == nil && h.whyRollbackLoses() != "" {
			err = fmt.Errorf("no host was changed, because deployment %d would lose messages on %s: %s;"+
				" edit the directory instead", target.Number, h.name, h.whyRollbackLoses())
		}
	}
	switch {
	case err != nil:
		return err
	case d.allRun(target) && !slices.ContainsFunc(d.hosts, (*host).hasSteps):
		terminal.Fprintf(d.out, "the hosts already run %s\n", target)
	case isResumed:
		d.record = last
	default:
		d.record = d.newRecord(last)
		d.record.Restores = target.ID
		d.record.Content = target.Content
		d.record.Shared = target.Shared
		d.record.Sources = d.newestRunning().Sources
		d.record.Changes = []string{fmt.Sprintf("returns to deployment %d", target.Number)}
		d.record.Changes = firstChanges(d.changes(nil))
	}
	return nil
}

// whyRollbackLoses names a setting of the earlier files that was right at the time, and would now
// cost confirmed messages. It returns "" if there is none.
func (h *host) whyRollbackLoses() string {
	switch b := h.config.Broker(); {
	case h.changesStore():
		return "it has another store"
	case b.DeleteAllMessagesOnStartup:
		return "it has deleteAllMessagesOnStartup"
	case b.Persistence.PurgeRecoveredXA != "" &&
		(h.oldConfig == nil || h.oldConfig.Broker().Persistence.PurgeRecoveredXA == ""):
		return "it has purgeRecoveredXATransactionStrategy"
	}
	return ""
}

func (d *deployment) allRun(r *record) bool {
	return !slices.ContainsFunc(d.hosts, func(h *host) bool { return !h.runs(r) })
}

// rollbackTarget returns the deployment to return to. last is the newest that was begun.
func (d *deployment) rollbackTarget(last *record, number int64) (target *record, err error) {
	if last == nil || d.newestRunning() == nil {
		return nil, errors.New("the hosts have no record of a deployment, so there is none to return to")
	}
	id := last.Previous
	if last.Restores != "" && !d.allRun(last) { // the same command completes a rollback
		id = last.Restores
	}
	for _, h := range d.hosts {
		for _, r := range h.records {
			isMeant := r.Number == number || (number == 0 && r.ID == id)
			if isMeant && r.state == stateDone {
				target = newestOf(target, r)
			}
		}
	}
	switch {
	case target == nil && number == 0:
		return nil, fmt.Errorf("the hosts keep no deployment from before deployment %d; see hopwire"+
			" deploy --history %s", last.Number, d.Dir)
	case target == nil:
		return nil, command.UsageError(fmt.Sprintf("--to: no host keeps a finished deployment %d; see"+
			" hopwire deploy --history %s", number, d.Dir))
	}
	// A host that has left a group cannot come back by its files, and a new one must not be forgotten.
	then := slices.Sorted(slices.Values(target.hosts()))
	if then != nil && !slices.Equal(then, slices.Sorted(slices.Values(d.cluster.Hosts))) {
		return nil, fmt.Errorf("no host was changed, because deployment %d had the hosts %s, and a"+
			" rollback adds and removes no host; edit the directory instead, with hopwire init --add or"+
			" --remove", target.Number, strings.Join(then, ", "))
	}
	return target, nil
}

// wantEarlier makes a host want the files and the package of an earlier deployment.
func (d *deployment) wantEarlier(ctx context.Context, h *host, target *record) (err error) {
	h.wanted = files{}
	source := h
	isKept := func(h *host) bool {
		kept := h.record(target.ID)
		return kept != nil && kept.state == stateDone
	}
	if !isKept(h) {
		// The host has missed that deployment, or has a new disk. It gets the shared files from another
		// host.
		source = d.hosts[slices.IndexFunc(d.hosts, isKept)]
		err = d.wantOwnFiles(ctx, h, target)
		if err != nil {
			return err
		}
	}
	earlier := source.record(target.ID)
	for name := range earlier.Files {
		if source != h && !slices.Contains(earlier.Shared, name) {
			continue
		}
		h.wanted[name], err = d.keptFile(ctx, source, earlier, name)
		if err != nil {
			return err
		}
	}
	h.removed = h.addedSince(earlier)
	return h.wantEarlierPackage(target, d.pack != nil)
}

// wantOwnFiles chooses the files of a host's own for a deployment that the host has not finished.
// In a new cluster those are its key and its name, which stay. A migrated host's own files have its
// settings, so it returns to those that it ran at the time.
func (d *deployment) wantOwnFiles(ctx context.Context, h *host, target *record) (err error) {
	then := h.current
	if h.migrated != nil {
		then = nil
		for _, r := range h.records {
			if r.state == stateDone && r.Number <= target.Number {
				then = newestOf(then, r)
			}
		}
	}
	if then == nil {
		return fmt.Errorf("no host was changed, because %s has no record of a deployment from that"+
			" time; leave it out with --skip %s, and deploy afterwards", h.name, h.name)
	}
	for _, name := range cluster.Without(slices.Collect(maps.Keys(then.Files)), then.Shared) {
		if h.migrated != nil {
			h.wanted[name], err = d.keptFile(ctx, h, then, name)
		} else {
			h.wanted[name], err = d.installedFile(ctx, h, name)
		}
		if err != nil {
			return err
		}
	}
	maps.DeleteFunc(h.wanted, func(_ string, data []byte) bool { return data == nil })
	return nil
}

// keptFile returns a file of a deployment that a host has finished.
func (d *deployment) keptFile(ctx context.Context, h *host, r *record, name string,
) ([]byte, error) {
	data, err := d.content(ctx, h, r.dir(), name, r.Files[name])
	if err == nil && data == nil {
		err = fmt.Errorf("no host was changed, because %s/%s on %s is missing or damaged; choose"+
			" another deployment with --to", r.dir(), name, h.name)
	}
	return data, err
}

// addedSince returns the files that later deployments have added to a host.
func (h *host) addedSince(earlier *record) (names []string) {
	for _, r := range []*record{h.current, h.unfinished()} {
		if r == nil || r.ID == earlier.ID {
			continue
		}
		for name := range r.Files {
			if h.wanted[name] == nil && h.has[name] != "" && !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}
	slices.Sort(names)
	return names
}

// wantEarlierPackage takes back the packages that deployments have installed since target. It
// leaves alone a package that was installed in another way.
func (h *host) wantEarlierPackage(target *record, isGiven bool) error {
	i := slices.IndexFunc(h.records, func(r *record) bool {
		return r.Number > target.Number && r.ReplacedPackage != "" && r.state != stateFailed
	})
	if isGiven || i < 0 || h.records[i].ReplacedPackage == h.oldPackage {
		return nil
	}
	name := h.records[i].ReplacedPackage
	kept := h.keptPackage(name)
	if kept == nil {
		return fmt.Errorf("no host was changed, because %s had %s in deployment %d, and keeps no copy of"+
			" that package; add --package FILE", h.name, name, target.Number)
	}
	h.choosePackage(kept, name)
	return nil
}
