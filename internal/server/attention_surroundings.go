package server

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"hopwire/internal/domain/message"
	"hopwire/internal/manage"
	"hopwire/internal/manage/operate"
	"hopwire/internal/store/disk/integrity"
)

// surroundingFindings returns what is wrong outside the core: in the store's directory and in the
// configuration file. It leaves out what other findings say. It reads files, so
// it must not run on the loop.
func (mg *management) surroundingFindings(others ...[]operate.Finding) []operate.Finding {
	isSaid := func(reason message.Reason, severities ...string) bool {
		return slices.ContainsFunc(slices.Concat(others...), func(f operate.Finding) bool {
			return f.Reason == string(reason) && slices.Contains(severities, f.Severity)
		})
	}
	b := mg.b
	var all []operate.Finding
	if b.writesBlocked.Load() && !isSaid(message.StoreFull, manage.Critical) {
		all = append(all, operate.Finding{Severity: manage.Critical, Part: "store",
			Reason: string(message.StoreFull), Text: "the store's disk refuses all writes",
			Fix: "free disk space; if the disk has some, check its inodes and the user's quota"})
	}
	if b.hasLostStore() {
		all = append(all, operate.Finding{Severity: manage.Critical, Part: "store",
			Text: "the store's lock file is gone, so its directory may have been deleted",
			Fix:  "check the directory; if it is gone, consume the messages before the broker stops"})
	}
	if mg.hasInvalidFile() && !isSaid(message.NotReloaded, manage.Warning) {
		all = append(all, operate.Finding{Severity: manage.Warning, Part: "broker",
			Reason: string(message.NotReloaded),
			Text:   "the configuration file has been changed and no longer loads, so a restart will fail",
			Fix:    "correct the file; hopwire check FILE says where"})
	}
	for i := range all {
		all[i].Broker = b.config.Name
	}
	return all
}

func (b *Broker) hasLostStore() bool {
	if b.lockedAt == "" || b.timedStore.directory.isGone() { // the health reports that
		return false
	}
	_, err := os.Stat(filepath.Join(b.DataFolder(), integrity.LockName))
	return errors.Is(err, fs.ErrNotExist)
}

// hasInvalidFile ignores a file that has not changed, or is gone: it may have been a temporary one.
func (mg *management) hasInvalidFile() bool {
	b := mg.b
	info, err := os.Stat(b.file)
	if err != nil || !info.Mode().IsRegular() || info.ModTime().Before(b.started.Add(-stampStep)) {
		return false
	}
	return mg.edits.current(b.file, b.options.config()) == nil
}
