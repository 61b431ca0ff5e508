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

// check prints the findings of hopwire check, and fails if a broker would not start or the hosts
// would refuse each other's certificates. isPartial means that the configuration names files which
// this machine lacks, so that the hosts have to decide.
func (d *deployment) check() (isPartial bool, err error) {
	var all []*configcheck.File
	for _, h := range d.hosts {
		file := d.cluster.ConfigFile(h.name)
		options := configcheck.Options{Options: h.options(h.wanted, file, map[string]bool{})}
		all = append(all, configcheck.Read(file, options))
		if h.outside.err != nil {
			return false, h.outside.err
		}
	}
	report, err := configcheck.Check(all, nil)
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
		err := cluster.VerifyHost(h.name, h.wanted[cluster.HostKeyFile], h.wanted[cluster.TrustFile])
		if err != nil {
			return false, command.UsageError(fmt.Sprintf("the host.pem of %s would be refused: %v; it"+
				" needs a current certificate with that name, for servers and clients, from a CA in"+
				" ca.pem", h.name, err))
		}
	}
	return isPartial, nil
}

// checkOnHosts lets each host check its files before any host changes, where the check on this
// machine says too little: with files that only the hosts have, and for an older version.
func (d *deployment) checkOnHosts(ctx context.Context, isPartial bool) error {
	for _, h := range d.hosts {
		if err := h.refuseOldRelease(); err != nil {
			return err
		}
	}
	for _, h := range d.hosts {
		// The version that a host still has may not know the settings for its upgrade.
		needsCheck := isPartial && len(h.changed) > 0 && h.newPackage == ""
		if !needsCheck && !h.isDowngrade() {
			continue
		}
		var s script
		s.call("lock")
		if h.isDowngrade() {
			h.pack.provide(&s)
			s.call("unpack", h.pack.format)
			s.call("report_formats", h.storeOnHost(d.cluster.ConfigFile(h.name)))
		}
		h.stageFiles(&s)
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
	}
	return nil
}
