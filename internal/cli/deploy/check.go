package deploy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/base/terminal"
	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/domain/message"
	"hopwire/internal/setup/configcheck"
)

// refuseConflicts keeps the marks of a merge from reaching a host. In a properties file, no check
// would notice them.
func (d *deployment) refuseConflicts(host string, f files) error {
	for _, name := range slices.Sorted(maps.Keys(f)) {
		if hasConflict(f[name]) {
			path := d.cluster.SourceOf(d.cluster.Dir + "/" + cluster.HostPath(host, name))
			return command.UsageError(path + " has a conflict, so nothing was changed; between its lines" +
				" with <<<<<<< and >>>>>>>, keep only what is right")
		}
	}
	return nil
}

// aboutThisMachine are the rules that look at the disk of the machine that runs the check. For a
// migrated host they say nothing, and the host's own check takes their place.
var aboutThisMachine = []configcheck.Rule{configcheck.StoreReadOnly, configcheck.StoreRenamed,
	configcheck.StoreRelative, configcheck.KahaDBData, configcheck.KahaDBStranded,
	configcheck.LoginFile, configcheck.KeyStoreInvalid, configcheck.WebServer}

// check prints the findings of hopwire check, and fails if a broker would not start or the hosts
// would refuse each other's certificates. isPartial means that the configuration names files which
// this machine lacks, so that the hosts have to decide. isFirst is for the takeover of migrated
// hosts.
func (d *deployment) check(isFirst bool) (isPartial bool, err error) {
	var all []*configcheck.File
	fileOf := map[string]string{} // a hand-written brokerName need not be the name of the host
	for _, h := range d.hosts {
		file := d.cluster.ConfigFile(h.name)
		all = append(all, configcheck.Read(file, h.options(h.wanted, file, map[string]bool{})))
		if d.isMigrated {
			fileOf[h.name] = file
		}
		if h.outside.err != nil {
			return false, h.outside.err
		}
	}
	report, err := configcheck.Check(all, fileOf)
	if err != nil {
		return false, command.UsageError(err.Error())
	}
	var findings []configcheck.Finding
	printed := map[string]bool{}
	for _, f := range report.Findings {
		f.Pos.File = d.cluster.SourceOf(f.Pos.File)
		switch {
		case f.Rule == configcheck.KeyStoreUnreadable, f.Rule == configcheck.LoginFileUnreadable:
			isPartial = true
			continue
		case d.isMigrated && slices.Contains(aboutThisMachine, f.Rule):
			continue
		case d.isMigrated && !isFirst && f.Level != configcheck.Error && f.Level != configcheck.Risk:
			// How Hopwire differs from ActiveMQ was printed when the hosts were taken over.
		case f.Rule == configcheck.UnknownPeer && strings.Contains(f.Text, " "+cluster.LinkPrefix):
			// That peer is in the folder of the linked cluster.
		case f.Level != configcheck.Harmless && !printed[f.Line()]:
			terminal.Fprintf(d.out, "%s: %s\n", f.Level, f.Line())
			printed[f.Line()] = true
		}
		findings = append(findings, f)
	}
	if configcheck.VerdictOf(findings) == configcheck.Refused {
		return false, command.UsageError("a broker would not start with these files, so no host was" +
			" changed")
	}
	for _, h := range d.hosts {
		key, trust := d.cluster.KeyFile(), d.cluster.TrustFile()
		if d.isMigrated && h.wanted[key] == nil { // it has no network console
			continue
		}
		err := cluster.VerifyHost(h.name, h.wanted[key], h.wanted[trust])
		if err != nil {
			return false, command.UsageError(fmt.Sprintf("the %s of %s would be refused: %v; it"+
				" needs a current certificate with that name, for servers and clients, from a CA in"+
				" %s", key, h.name, err, trust))
		}
	}
	return isPartial, nil
}

// checkOnHosts lets each host check its files before any host changes, where the check on this
// machine says too little: with files that only the hosts have, for an older version, and for
// migrated hosts.
func (d *deployment) checkOnHosts(ctx context.Context, isPartial bool) error {
	for _, h := range d.hosts {
		if err := h.refuseOldRelease(); err != nil {
			return err
		}
	}
	for _, h := range d.hosts {
		// The version that a host still has may not know the settings for its upgrade.
		needsCheck := isPartial && len(h.changed) > 0 && h.newPackage == ""
		if h.migrated != nil { // its unit or its env file may have changed since the broker started
			needsCheck = h.hasSteps()
		}
		if !needsCheck && !h.isDowngrade() {
			continue
		}
		s := h.script()
		s.call("lock")
		if h.isDowngrade() || (h.migrated != nil && h.newPackage != "") {
			h.pack.provide(s)
			s.call("unpack", h.pack.format)
			s.call("report_formats", h.storeOnHost(d.cluster.ConfigFile(h.name)))
		}
		h.stageFiles(s)
		s.call("discard_files")
		r, err := s.run(ctx, h.name, d.Timeout)
		if message.KindOf(err) == message.Unavailable {
			return err
		}
		if err != nil {
			return command.UsageError("no host was changed: " + err.Error())
		}
		if why := whyNotDowngrade(h.newPackage, r.text("formats")); h.isDowngrade() && why != "" {
			return fmt.Errorf("no host was changed: %s cannot go back to %s, because %s; see"+
				" docs/operating/upgrading.md", h.name, h.newPackage, why)
		}
		if h.migrated != nil {
			err = h.noteCheck(r)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
