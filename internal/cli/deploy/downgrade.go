package deploy

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"

	"hopwire/internal/manage"
)

// An older version checks the configuration itself (checkOnHosts). It cannot check a store that is
// in use, so this file has what is known about the releases.

// release is the three numbers of a version.
type release []int

var (
	// oldestRelease is the first that the functions of host.sh work with.
	oldestRelease = release{0, 5, 0}
	// sealingRelease is the first that reads the log of a member whose group was replaced by a
	// recovery.
	sealingRelease = release{0, 7, 0}
)

// commonStoreFormat is the newest format of a store that every release from oldestRelease on can
// read.
const commonStoreFormat = 12

// releaseOf returns the release of a package such as "hopwire 0.7.0-1", or nil.
func releaseOf(name string) (r release) {
	match := regexp.MustCompile(`(\d{1,6})\.(\d{1,6})\.(\d{1,6})`).FindStringSubmatch(name)
	for _, text := range match[min(1, len(match)):] {
		n, _ := strconv.Atoi(text) // six digits always fit
		r = append(r, n)
	}
	return r
}

func (r release) isBefore(other release) bool {
	return r != nil && other != nil && slices.Compare(r, other) < 0
}

func (h *host) isDowngrade() bool {
	return releaseOf(h.newPackage).isBefore(releaseOf(h.oldPackage))
}

// storeOnHost returns the directory of the host's store. file is its activemq.xml in the folder.
func (h *host) storeOnHost(file string) string {
	if h.status != nil && h.status.DataFolder != "" {
		return h.status.DataFolder
	}
	conf, _ := filepath.Abs(filepath.Dir(file)) // the directory has just been read
	return pathOnHost(conf, h.config.Broker().Persistence.Directory)
}

// whyNotDowngrade says why an older package must not run on the host's store, or returns "".
// formats is the text of the store's format files.
func (h *host) whyNotDowngrade(name, formats string) string {
	to := releaseOf(name)
	if to.isBefore(oldestRelease) {
		return "hopwire deploy needs 0.5.0 or later on the hosts"
	}
	for _, text := range regexp.MustCompile(`\d+`).FindAllString(formats, -1) {
		if format, err := strconv.Atoi(text); err != nil || format > commonStoreFormat {
			return fmt.Sprintf("its store has format %s, and that version is only known to read formats up"+
				" to %d", text, commonStoreFormat)
		}
	}
	if h.status == nil || h.status.Group == nil || !to.isBefore(sealingRelease) {
		return ""
	}
	g := h.status.Group
	isOld := func(m manage.Member) bool { return m.Superseded }
	if g.Problem == "superseded" || g.OtherMaster != "" || slices.ContainsFunc(g.Members, isOld) {
		return "a member still has its store from before a recovery; back that store up, and move" +
			" it aside"
	}
	return ""
}
