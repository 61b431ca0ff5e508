package deploy

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
)

// An older version checks the configuration itself (checkOnHosts). It cannot check a store that is
// in use, so this file has what is known about the releases.

// release is the three numbers of a version.
type release []int

// oldestRelease is the oldest that can run beside this one.
var oldestRelease = release{0, 10, 0}

// commonStoreFormat is the newest format of a store that every release from oldestRelease on can
// read.
const commonStoreFormat = 12

// releaseOf returns the release of a package such as "hopwire 0.10.0-1", or nil.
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

func (r release) String() string { return fmt.Sprintf("%d.%d.%d", r[0], r[1], r[2]) }

// refuseOldRelease fails if a host would run a release before oldestRelease during the deployment.
// A stopped host may have any release, if it gets a new package before it starts.
func (h *host) refuseOldRelease() error {
	if releaseOf(h.newPackage).isBefore(oldestRelease) {
		return fmt.Errorf("no host was changed: %s is too old for this command; name a package of %s"+
			" or later", h.newPackage, oldestRelease)
	}
	if releaseOf(h.oldPackage).isBefore(oldestRelease) && (h.isRunning() || h.newPackage == "") {
		return fmt.Errorf("no host was changed: %s has %s; first upgrade to %s with the hopwire deploy"+
			" of that release, or stop all brokers and add --package", h.name, h.oldPackage, oldestRelease)
	}
	return nil
}

func (h *host) isDowngrade() bool {
	return releaseOf(h.newPackage).isBefore(releaseOf(h.oldPackage))
}

// storeOnHost returns the directory of the host's store. file is its activemq.xml in the folder.
func (h *host) storeOnHost(file string) string {
	if h.status != nil && h.status.DataFolder != "" {
		return h.status.DataFolder
	}
	if h.migrated != nil {
		return absolute(h.migrated.service.Directory, h.config.Broker().Persistence.Directory)
	}
	conf, _ := filepath.Abs(filepath.Dir(file)) // the directory has just been read
	return pathOnHost(conf, h.config.Broker().Persistence.Directory)
}

// whyNotDowngrade says why an older package must not run on the host's store, or returns "".
// formats is the text of the store's format files.
func whyNotDowngrade(name, formats string) string {
	if releaseOf(name).isBefore(oldestRelease) {
		return fmt.Sprintf("hopwire deploy needs %s or later on the hosts", oldestRelease)
	}
	for _, text := range regexp.MustCompile(`\d+`).FindAllString(formats, -1) {
		if format, err := strconv.Atoi(text); err != nil || format > commonStoreFormat {
			return fmt.Sprintf("its store has format %s, and that version is only known to read formats up"+
				" to %d", text, commonStoreFormat)
		}
	}
	return ""
}
