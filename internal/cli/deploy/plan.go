package deploy

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/config"
	"hopwire/internal/domain/policy"
	"hopwire/internal/setup/configcheck"
)

// options read a configuration as the service would, with f in place of the directory of file.
// They note the names that are read.
func (f files) options(file string, read map[string]bool) config.Options {
	dir, _ := filepath.Abs(filepath.Dir(file)) // the directory has just been read
	variables := f.variables()
	return config.Options{OneHop: true,
		LookupEnv: func(name string) (string, bool) {
			value, isSet := variables[name]
			return value, isSet
		},
		ReadFile: func(path string) ([]byte, error) {
			parent, _ := filepath.Abs(filepath.Dir(path))
			name := filepath.Base(path)
			if parent != dir || f[name] == nil {
				return nil, &fs.PathError{Op: "open", Path: path, Err: fs.ErrNotExist}
			}
			read[name] = true
			return f[name], nil
		}}
}

// check prints the findings of hopwire check, and fails if a broker would not start or the hosts
// would refuse each other's certificates.
func (d *deployment) check() error {
	var all []*configcheck.File
	for _, h := range d.hosts {
		file := d.cluster.ConfigFile(h.name)
		options := configcheck.Options{Options: h.wanted.options(file, map[string]bool{})}
		all = append(all, configcheck.Read(file, options))
	}
	report, err := configcheck.Check(all, nil)
	if err != nil {
		return command.UsageError(err.Error())
	}
	printed := map[string]bool{}
	for _, f := range report.Findings {
		f.Pos.File = d.cluster.SourceOf(f.Pos.File)
		if f.Level != configcheck.Harmless && !printed[f.Line()] {
			terminal.Fprintf(d.out, "%s: %s\n", f.Level, f.Line())
			printed[f.Line()] = true
		}
	}
	if report.Verdict() == configcheck.Refused {
		return command.UsageError("a broker would not start with these files, so no host was changed")
	}
	for _, h := range d.hosts {
		err := cluster.VerifyHost(h.name, h.wanted[cluster.HostKeyFile], h.wanted[cluster.TrustFile])
		if err != nil {
			return command.UsageError(fmt.Sprintf("the host.pem of %s would be refused: %v; it needs a"+
				" current certificate with that name, for servers and clients, from an authority in ca.pem",
				h.name, err))
		}
	}
	return nil
}

// plan chooses a host's steps. file is its activemq.xml in the cluster's directory.
func (h *host) plan(file string, o Options) (err error) {
	// A broker follows these by itself, and restartReasons judges what the configuration reads.
	followed := map[string]bool{cluster.HostKeyFile: true, cluster.TrustFile: true,
		cluster.ConsoleUsersFile: true}
	h.config, err = config.Load(file, h.wanted.options(file, followed))
	if err != nil {
		return command.FileError{Err: err}
	}
	h.changed = h.changedFiles()
	if !h.isRunning() {
		h.restartFor = nil
		h.start = !o.NoStart
		return nil
	}
	h.start = !h.isEnabled && !o.NoStart
	if o.Restart {
		h.restartFor = append(h.restartFor, "--restart")
	}
	if len(h.changed) == 0 {
		return nil
	}
	if !cluster.ShareAuthority(h.installed[cluster.TrustFile], h.wanted[cluster.TrustFile]) {
		return h.mustStop("trusts no authority of this ca.pem, so it may belong to another cluster")
	}
	for _, name := range h.changed {
		isStale := !followed[name] && h.installed[name] != nil // no broker has read a new file
		if name == environmentFile {
			isStale = !maps.Equal(h.installed.variables(), h.wanted.variables())
		}
		if isStale {
			h.restartFor = append(h.restartFor, name)
		}
	}
	old, _ := config.Load(file, h.installed.options(file, followed)) // the new files may repair it
	return h.planChangeFrom(old)
}

// changedFiles has activemq.xml last, so that a running broker finds what that file refers to.
func (h *host) changedFiles() []string {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(h.wanted)),
		func(name string) bool { return name == cluster.BrokerFile })
	return slices.DeleteFunc(append(names, cluster.BrokerFile), func(name string) bool {
		isNew := h.installed[name] == nil && h.wanted[name] != nil
		return !isNew && bytes.Equal(h.installed[name], h.wanted[name])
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
	sameKind := before.Memory == after.Memory && (before.Database == nil) == (after.Database == nil) &&
		(before.Replication == nil) == (after.Replication == nil)
	if !sameKind || before.Directory != after.Directory {
		return h.mustStop("would get another store, without its messages")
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
	return nil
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
