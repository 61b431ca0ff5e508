package deploy

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"hopwire/internal/base/rungroup"
	"hopwire/internal/base/terminal"
	"hopwire/internal/domain/message"
)

const (
	pollInterval = 500 * time.Millisecond
	// quietWait is how long a wait lasts before its reason is printed.
	quietWait = 10 * time.Second
	// majorityWait outlasts an election. A voter that is missing for longer needs the operator.
	majorityWait = 15 * time.Second
	// flawWait is how long a broker that has joined may still lack a port. A slave opens the ports
	// for clients in the background.
	flawWait = 5 * time.Second
)

// rollOut takes the steps of all hosts.
func (d *deployment) rollOut(ctx context.Context) error {
	err := d.recordFound(ctx)
	if err == nil {
		err = d.noteBegin()
	}
	restarting := slices.DeleteFunc(slices.Clone(d.hosts), func(h *host) bool { return !h.restarts() })
	if err == nil {
		err = d.changeWithoutRestart(ctx)
	}
	if err == nil {
		err = d.restartEach(ctx, restarting)
	}
	return err
}

// recordFound gives the hosts a record of the files that they were found with.
func (d *deployment) recordFound(ctx context.Context) error {
	for _, h := range d.hosts {
		if d.found == nil || !h.isSetUp() {
			continue
		}
		has := digests{}
		for name := range h.wanted {
			if h.has[name] != "" {
				has[name] = h.has[name]
			}
		}
		// The steps of h belong to the next deployment.
		asFound := host{name: h.name, migrated: h.migrated}
		err := d.finish(ctx, &asFound, d.found, has)
		if err != nil {
			return err
		}
		h.current = d.found
	}
	return nil
}

// noteBegin makes the folder remember the deployment before any host has it, so that after an
// interruption the folder does not take its own files for somebody else's. The folder has not seen
// the files of a rollback until it fetches them.
func (d *deployment) noteBegin() error {
	if d.isRollback {
		return nil
	}
	d.memory.see(d.record)
	d.memory.Last = d.record
	return d.saveMemory()
}

// noteDone records on a host, and in the folder, that the host runs the deployment.
func (d *deployment) noteDone(ctx context.Context, h *host) error {
	has := digestsOf(h.wanted)
	replaced := h.current
	if !h.runs(d.record) {
		err := d.finish(ctx, h, d.record, has)
		if err != nil {
			return err
		}
	}
	if d.isRollback {
		return nil
	}
	d.memory.see(replaced) // its changes are in the folder, or have been overwritten on purpose
	d.memory.Hosts[h.name] = seenHost{Deployment: d.record.ID, Files: has}
	d.memory.Sources = d.record.Sources
	return d.saveMemory()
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

// changeTogether takes the steps of some hosts, and then waits until all are done.
func (d *deployment) changeTogether(ctx context.Context, hosts []*host) error {
	for i, h := range hosts {
		if !h.hasSteps() {
			continue
		}
		err := d.apply(ctx, h)
		if err != nil {
			return d.giveUp(ctx, err, append(d.notReady(ctx, hosts[:i]), h))
		}
	}
	// This includes unchanged hosts, or each repetition of a bad change would break one more.
	for i, h := range hosts {
		var err error
		if h.isRunning() || !d.NoStart {
			err = d.awaitReady(ctx, h)
		}
		if err != nil {
			return d.giveUp(ctx, err, append(d.notReady(ctx, hosts[i+1:]), h))
		}
		err = d.noteDone(ctx, h)
		if err != nil {
			return err
		}
		if h.isTouched {
			terminal.Fprintf(d.out, "%s: done\n", h.name)
		}
	}
	return nil
}

// notReady looks once at some hosts that have had their steps, after another host has failed. Those
// that work are done, and keep the deployment: it may revoke a user, and the failure may have
// another cause.
func (d *deployment) notReady(ctx context.Context, hosts []*host) []*host {
	return slices.DeleteFunc(slices.Clone(hosts), func(h *host) bool {
		pid := h.pid
		if d.refresh(ctx, h) != nil || h.pid != pid {
			return false
		}
		// A host can be sound, and still lack its bridge to the host that has failed.
		works := h.notJoined([]*host{h}) == "" && len(h.newFlaws()) == 0
		return works && d.noteDone(ctx, h) == nil
	})
}

func (d *deployment) restartEach(ctx context.Context, hosts []*host) error {
	slices.SortStableFunc(hosts, func(a, b *host) int {
		return cmp.Compare(a.restartRank(d.hosts), b.restartRank(d.hosts))
	})
	for i, h := range hosts {
		err := d.awaitSpare(ctx, h)
		if err != nil {
			return err
		}
		if h.migrated != nil { // an earlier restart may have removed a link, or made this host the master
			err = d.refresh(ctx, h)
			h.noteLinks()
		}
		if err != nil {
			return err
		}
		terminal.Fprintf(d.out, "%s: restarting\n", h.name)
		isTrial := h.isMaster() && !h.slaveTakesClients()
		err = d.apply(ctx, h)
		if err == nil {
			err = d.awaitReady(ctx, h)
		}
		switch {
		case err != nil && (isTrial || (len(h.before.links) > 0 && h.waitsForMaster())):
			// Only this restart has made one of the earlier hosts open its ports or its bridges, so all
			// are in doubt.
			return d.giveUp(ctx, err, append([]*host{h}, hosts[:i]...))
		case err != nil:
			return d.giveUp(ctx, err, append([]*host{h}, h.slavesAmong(hosts[:i])...))
		}
		err = d.noteDone(ctx, h)
		if err != nil {
			return err
		}
		terminal.Fprintf(d.out, "%s: joined\n", h.name)
	}
	return nil
}

// awaitReady waits until a host has joined, and has no flaw that its steps may have caused.
func (d *deployment) awaitReady(ctx context.Context, h *host) error {
	err := d.awaitJoined(ctx, h)
	for joined := time.Now(); err == nil; {
		flaws := h.newFlaws()
		if len(flaws) == 0 {
			return nil
		}
		if time.Since(joined) > min(flawWait, d.Timeout) {
			return h.errFlaw(flaws[0])
		}
		pid := h.pid
		err = rungroup.Sleep(ctx, pollInterval)
		if err == nil {
			err = d.refresh(ctx, h)
		}
		if err == nil {
			err = d.awaitProcess(ctx, h, pid)
		}
	}
	return err
}

func (h *host) errFlaw(flaw string) error {
	return fmt.Errorf("the broker on %s %s; see ssh %s sudo journalctl -u hopwire", h.name, flaw,
		h.name)
}

func (d *deployment) awaitJoined(ctx context.Context, h *host) error {
	return d.awaitProcess(ctx, h, h.pid)
}

// awaitProcess waits until a broker has joined, and fails if its process ends.
func (d *deployment) awaitProcess(ctx context.Context, h *host, pid string) error {
	begun := time.Now()
	isExplained := false
	for {
		if len(h.before.links) > 0 && h.waitsForMaster() { // another host has taken its links over
			if err := d.refreshAll(ctx); err != nil {
				return err
			}
		}
		why := h.notJoined(d.hosts)
		switch {
		case !h.isRunning() || h.pid != pid:
			return fmt.Errorf("the broker on %s has exited; see ssh %s sudo journalctl -u hopwire",
				h.name, h.name)
		case why == "":
			return nil
		case h.migrated != nil && h.status != nil && len(h.status.LoginErrors) > 0 &&
			len(h.newFlaws()) > 0:
			// No bridge can log in, and the clients would be locked out for as long as this waits.
			return h.errFlaw(h.newFlaws()[0])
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
		// If each member exits as soon as it is elected, a restart takes nothing from the group, and may
		// be its repair.
		keepsExiting := d.mastersView() == nil && h.pid != h.before.pid
		if err != nil || why == "" || keepsExiting {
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
