package deploy

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/config"
	"hopwire/internal/domain/policy"
	"hopwire/internal/server/deployed"
)

// plan chooses a host's steps. file is its activemq.xml in the cluster's directory.
func (h *host) plan(file string, o Options) (err error) {
	// A broker follows these by itself, and restartReasons judges what the configuration reads.
	followed := map[string]bool{cluster.HostKeyFile: true, cluster.TrustFile: true,
		cluster.ConsoleUsersFile: true}
	if h.migrated != nil {
		clear(followed) // its own files may have those names for another purpose
	}
	h.config, err = config.Load(file, h.options(h.wanted, file, followed).Options)
	if err != nil {
		return command.FileError{Err: err}
	}
	h.changed = h.changedFiles()
	if h.isSetUp() { // the new files may repair a configuration that does not load
		h.oldConfig, _ = config.Load(file, h.options(h.installed, file, followed).Options)
	}
	delete(followed, path.Base(h.config.EnvFile)) // a broker reads Java's options only when it starts
	if err := h.refuseUntaken(); err != nil {
		return err
	}
	if port := h.forbiddenPort(); port != "" {
		return fmt.Errorf("no host was changed: the service on %s may not open port %s; choose a port"+
			" from %d, or allow low ports as docs/operating/cluster.md shows", h.name, port, h.lowestPort)
	}
	if !h.isRunning() {
		h.restartFor = nil
		h.start = !o.NoStart
		return nil
	}
	h.start = !h.isEnabled && !o.NoStart
	if o.Restart {
		h.restartFor = append(h.restartFor, "--restart")
	}
	if len(h.changed)+len(h.removed) == 0 {
		return nil
	}
	if h.migrated == nil && h.isForeign() {
		return h.mustStop("trusts no CA of this ca.pem, so it may belong to another cluster")
	}
	for _, name := range slices.Concat(h.changed, h.removed) {
		// No broker has read a new file. But beside ActiveMQ's files, some count by their names alone.
		isStale := !followed[name] && (h.has[name] != "" || h.migrated != nil)
		switch {
		case name == environmentFile:
			isStale = !maps.Equal(h.installed.variables(), h.wanted.variables())
		case name == cluster.HTTPPeersFile, cluster.IsConsoleFile(name),
			strings.HasPrefix(name, cluster.LinkTrustPrefix):
			isStale = false // a broker follows these too
		}
		if isStale {
			h.restartFor = append(h.restartFor, name)
		}
	}
	return h.planChangeFrom(h.oldConfig)
}

// isForeign reports whether the host trusts none of the authorities that it is to trust.
func (h *host) isForeign() bool {
	return !cluster.ShareAuthority(h.installed[cluster.TrustFile], h.wanted[cluster.TrustFile])
}

// changedFiles has activemq.xml last, so that a running broker finds what that file refers to.
func (h *host) changedFiles() []string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(h.wanted)),
		func(name string) bool { return name == cluster.BrokerFile })
	return slices.DeleteFunc(append(names, cluster.BrokerFile), func(name string) bool {
		return h.has[name] == deployed.Digest(h.wanted[name])
	})
}

// planChangeFrom compares the installed configuration, which is nil if it is invalid, with the new.
func (h *host) planChangeFrom(old *config.Config) error {
	if old == nil {
		h.restartFor = append(h.restartFor, "installed files that cannot be compared")
		return nil
	}
	before := old.Broker().Persistence
	after := h.config.Broker().Persistence
	if h.changesStore() {
		return h.refuseOtherStore("without its messages")
	}
	if before.Replication != nil && before.Replication.Token != after.Replication.Token {
		return h.mustStop("has another securityToken, which can only change while no member runs")
	}
	// While a restart is due, the broker itself may have ports that the installed files lack.
	port := h.takenPort(old)
	if port != "" && !slices.Contains(h.restartFor, earlierChange) {
		return h.mustStop("would listen on port " + port + ", which is in use")
	}
	h.settings = old.Broker().Differences(h.config.Broker())
	h.restartFor = append(h.restartFor, restartReasons(old, h.config)...)
	// A broker that follows its file would break a link some time after the host has been judged.
	const links = "networkConnectors"
	if h.migrated != nil && slices.Contains(h.settings, links) &&
		!slices.Contains(h.restartFor, links) {
		h.restartFor = append(h.restartFor, links)
	}
	return nil
}

// changesStore reports whether the new files name another store than the installed files.
func (h *host) changesStore() bool {
	if h.oldConfig == nil {
		return false
	}
	before := h.oldConfig.Broker().Persistence
	after := h.config.Broker().Persistence
	sameKind := before.Memory == after.Memory && (before.Database == nil) == (after.Database == nil) &&
		(before.Replication == nil) == (after.Replication == nil)
	if h.migrated != nil && before.Database != nil {
		return !before.Database.SameStore(after.Database)
	}
	return !sameKind || before.Directory != after.Directory
}

func (h *host) refuseOtherStore(detail string) error {
	why := "would get another store, " + detail
	if h.migrated == nil {
		return h.mustStop(why)
	}
	return fmt.Errorf("no host was changed: the broker on %s %s; if that is intended, stop its"+
		" service, deploy with --no-start, and then start the service yourself", h.name, why)
}

func (h *host) mustStop(why string) error {
	return fmt.Errorf("no host was changed: the broker on %s %s; if that is intended, first run"+
		" \"sudo systemctl stop hopwire\" there", h.name, why)
}

// restartReasons names the changes that a running broker does not apply.
func restartReasons(old, now *config.Config) []string {
	before := old.Broker()
	after := now.Broker()
	names := old.NeedRestart(now)
	if before.CheckPeriod == 0 { // it does not follow its file
		names = append(names, before.Differences(after)...)
	}
	for _, destination := range slices.Concat(before.Policy.Probes(), after.Policy.Probes()) {
		for _, effect := range []policy.Effect{policy.AfterRestart, policy.NewDestinations} {
			names = append(names, policy.Delayed(effect, before.Policy.Find(destination),
				after.Policy.Find(destination))...)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// describe lists a host's steps. It has no value of a setting, which may be a secret.
func (h *host) describe() string {
	var steps []string
	if h.newPackage != "" {
		steps = append(steps, "install "+h.newPackage)
	}
	if len(h.changed) > 0 {
		steps = append(steps, "install "+strings.Join(h.changed, ", ")+
			command.TextIf(len(h.settings) > 0, " (changes "+strings.Join(h.settings, ", ")+")"))
	}
	if len(h.removed) > 0 {
		steps = append(steps, "remove "+strings.Join(h.removed, ", "))
	}
	if h.restarts() {
		steps = append(steps, "restart"+
			command.TextIf(len(h.restartFor) > 0, " for "+strings.Join(h.restartFor, ", ")))
	}
	switch {
	case h.start && h.isRunning():
		steps = append(steps, "enable the service")
	case h.start:
		steps = append(steps, "start")
	case len(steps) == 0:
		return "up to date"
	}
	return strings.Join(steps, "; ")
}
