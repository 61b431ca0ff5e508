package deploy

import (
	"context"
	"fmt"
	"strings"

	"hopwire/internal/base/terminal"
	"hopwire/internal/domain/message"
)

// hostBefore is the state of a host before its steps.
type hostBefore struct {
	pid       string
	hadJoined bool
	// flaws are those that the steps have not caused, and that therefore do not fail the host.
	flaws []string
	seen  seenHost // what the folder had seen there
	links []string // that a migrated host must have again
}

func (h *host) noteBefore(all []*host) {
	h.before = hostBefore{pid: h.pid, hadJoined: h.isRunning() && h.notJoined(all) == ""}
	h.noteLinks()
	if h.unfinished() != nil || h.oldConfig == nil {
		return // an interrupted run may have caused the flaws
	}
	old := *h
	old.config = h.oldConfig
	h.before.flaws = old.flaws()
}

// unfinished returns the deployment that a run has begun on the host and not ended, or nil.
func (h *host) unfinished() *record {
	if last := newestOf(h.records...); last != nil && last.state == "" {
		return last
	}
	return nil
}

// isRestorable reports whether a host is better off with its earlier files after a failure.
func (d *deployment) isRestorable(h *host, failure error) bool {
	begun := h.unfinished()
	isResumed := begun != nil && begun.ID == d.record.ID
	switch {
	case !h.isSetUp(): // it had only the package's own files
		return false
	case h.changesStore(): // the new store may have confirmed messages by now
		return false
	case !isResumed && (!h.isTouched || !h.hasChanges()):
		return false
	case h.before.hadJoined:
		return true
	}
	// A broker that was stopped or cut off may only be waiting for the others, or for its copy. The
	// new files may be its repair.
	return message.KindOf(failure) != message.Unavailable
}

// giveUp ends a run after a failure. It takes the deployment back on some hosts, and returns the
// failure with what the hosts run now.
func (d *deployment) giveUp(ctx context.Context, failure error, hosts []*host) error {
	if ctx.Err() != nil { // the operator has interrupted the run, and can repeat it
		return failure
	}
	var restored, left []string
	for _, h := range hosts {
		if !d.isRestorable(h, failure) {
			continue
		}
		terminal.Fprintf(d.out, "%s: restoring its previous files\n", h.name)
		err := d.restore(ctx, h)
		if err != nil {
			terminal.Fprintf(d.out, "warning: %v\n", err)
		}
		if !h.isTouched {
			restored = append(restored, h.name)
		}
	}
	for _, h := range d.hosts {
		if h.isTouched && h.hasChanges() {
			left = append(left, h.name)
		}
	}
	outcome := "no further host was changed"
	if len(restored) > 0 {
		outcome = "the previous files are back on " + strings.Join(restored, ", ") + ", and " + outcome
	}
	if len(left) > 0 && d.record.Previous != "" {
		outcome += fmt.Sprintf("; deployment %d stays on %s until you correct it, or run hopwire deploy"+
			" --rollback %s", d.record.Number, strings.Join(left, ", "), d.Dir)
	}
	return fmt.Errorf("%w; %s", failure, outcome)
}

// restore gives a host the files and the package that it had before the deployment, and restarts
// its broker if the deployment has. It clears h.isTouched once the files are back.
func (d *deployment) restore(ctx context.Context, h *host) error {
	wasRunning := h.before.pid != "0"
	earlier, err := d.earlierPackage(ctx, h)
	if err != nil {
		return err
	}
	s := d.change(h)
	switch {
	case !wasRunning:
		s.call("stop")
	case h.unfinished() != nil: // an interrupted run may have started the process with the new files
		s.call("note_restart")
	default:
		s.call("note_restart_unless", h.before.pid)
	}
	// As in apply, the newer version must be the one that meets both sets of files.
	if earlier != nil && h.isDowngrade() {
		earlier.provide(s)
		s.call("install_" + earlier.format)
		s.call("note_restart")
	}
	s.call("restore_entry", d.record.entry())
	if earlier != nil && !h.isDowngrade() {
		earlier.provide(s)
		s.call("install_" + earlier.format)
	}
	_, err = s.run(ctx, h.name, d.Timeout)
	if err != nil {
		return err
	}
	h.isTouched = false
	if !d.isRollback && h.runs(d.record) {
		d.memory.Hosts[h.name] = h.before.seen
		err = d.saveMemory()
	}
	if err != nil || (!wasRunning && !h.isCrashing) {
		return err
	}
	s = d.change(h)
	s.call("revive")
	_, err = d.runChange(ctx, h, s)
	if err != nil || !h.before.hadJoined {
		return err
	}
	if h.waitsForMaster() { // its successor may have the files that fail, and is restored next
		h.before.links = nil
	}
	return d.awaitJoined(ctx, h)
}

// earlierPackage returns the package that the deployment has replaced, or nil if there is none to
// install. It prints why a host must keep the new package.
func (d *deployment) earlierPackage(ctx context.Context, h *host) (*packageFile, error) {
	if h.newPackage == "" || h.oldPackage == "" {
		return nil, nil
	}
	var s script
	s.call("report_installed")
	s.call("report_formats", h.storeOnHost(d.cluster.ConfigFile(h.name)))
	r, err := s.run(ctx, h.name, d.Timeout)
	if err != nil || r.text("package") == h.oldPackage {
		return nil, err
	}
	earlier := h.keptPackage(h.oldPackage)
	why := ""
	if !h.isDowngrade() { // the new version may have raised the store's format meanwhile
		why = whyNotDowngrade(h.oldPackage, r.text("formats"))
	}
	if earlier == nil && why == "" {
		why = "it has no copy of " + h.oldPackage + "; deploy that with --package"
	}
	if why != "" {
		terminal.Fprintf(d.out, "warning: %s keeps %s, because %s\n", h.name, h.newPackage, why)
		return nil, nil
	}
	return earlier, nil
}
