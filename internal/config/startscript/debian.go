package startscript

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"hopwire/internal/config/finding"
)

// DebianState is the directory below which Debian's package keeps the data of all its instances.
const DebianState = "/var/lib/activemq"

// DebianInstance returns the name of the instance of Debian's package that has its configuration
// in ACTIVEMQ_CONF, or "".
func (in Installation) DebianInstance() string {
	conf := in.Directories["ACTIVEMQ_CONF"]
	if strings.HasPrefix(filepath.Dir(conf), in.Root+"/etc/activemq/instances-") {
		return filepath.Base(conf)
	}
	return ""
}

// debianOptions returns the env files of a Debian instance: its own, and then that of the package.
func (in Installation) debianOptions() []string {
	return []string{filepath.Join(in.Directories["ACTIVEMQ_CONF"], "options"),
		in.Root + "/usr/share/activemq/activemq-options"}
}

// DebianDirectories returns ACTIVEMQ_BASE, _DATA and _TMP of a Debian instance. base is a value of
// ACTIVEMQ_BASE in the environment, or "".
//
// Two scripts run in turn. /etc/init.d/activemq reads the env files, but passes on only what they
// export. /usr/bin/activemq derives the directories from that, and then reads one env file again.
// So the base that the package gives each instance does not move the instance's ACTIVEMQ_DATA.
func (in Installation) DebianDirectories(base string, log *finding.Log) map[string]string {
	noEnvironment := func(string) (string, bool) { return "", false }
	options := slices.DeleteFunc(in.debianOptions(),
		func(path string) bool { return !in.exists(path) })
	s := newShell(in, noEnvironment, log)
	s.preset = map[string]string{"INSTANCE": in.DebianInstance(),
		"ACTIVEMQ_CONFIG_DIR": in.Directories["ACTIVEMQ_CONF"]}
	if path := in.Root + "/etc/default/activemq"; in.exists(path) {
		s.include(path)
	}
	for _, path := range slices.Backward(options) {
		s.include(path)
	}
	exported := func(name string) string {
		if !s.exported[name] || isUnknown(s.assigned[name]) {
			return ""
		}
		return s.assigned[name]
	}
	first := cmp.Or(base, exported("ACTIVEMQ_BASE"), in.Root+DebianState)
	directories := map[string]string{
		"ACTIVEMQ_BASE": first,
		"ACTIVEMQ_DATA": cmp.Or(exported("ACTIVEMQ_DATA"), exported("ACTIVEMQ_DATA_DIR"),
			filepath.Join(first, "data")),
		"ACTIVEMQ_TMP": cmp.Or(exported("ACTIVEMQ_TMP"), filepath.Join(first, "tmp")),
	}
	if len(options) == 0 && base == "" { // the package has been removed, and its file with it
		directories["ACTIVEMQ_BASE"] = filepath.Join(in.Root+DebianState, in.DebianInstance())
	}
	return directories
}
