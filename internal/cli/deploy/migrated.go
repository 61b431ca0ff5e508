package deploy

import (
	"cmp"
	"context"
	_ "embed" // for migrated.sh
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/service"
	"hopwire/internal/config"
	"hopwire/internal/setup/configcheck"
)

// A migrated host runs its owner's files, with the user, directories and flags that its unit names.
// This file finds those out, and reads and checks files as that service would.

//go:embed migrated.sh
var migratedFunctions string

// ReadStart parses the arguments of hopwire start. It returns the paths of the configuration files
// as they are written, and the options with which the broker reads them.
type ReadStart func(args []string) (files []string, o configcheck.Options, err error)

// layout is where and how the service of a migrated host runs.
type layout struct {
	unit      []byte // with its drop-ins
	readStart ReadStart
	service   *service.Service // with the variables that the host has now
	file      string           // the path of activemq.xml, as the service names it
	dir       string           // the directory of file, without links
	home      string           // of the service's user
	// untaken has the paths that deploy neither reads nor writes, such as links and subdirectories.
	untaken []string
	// environment is the host's environmentFile, even if that is untaken.
	environment []byte
}

func refuseHost(name, format string, args ...any) error {
	return fmt.Errorf("no host was changed, because on %s, %s", name, fmt.Sprintf(format, args...))
}

// readUnit begins the survey of a migrated host, and sets h.migrated.
func (d *deployment) readUnit(ctx context.Context, h *host) error {
	var s script
	s.WriteString(migratedFunctions)
	s.call("report_unit")
	r, err := s.run(ctx, h.name, d.Timeout)
	switch {
	case err != nil:
		return err
	case !r.has("unit"):
		return errNoShell(h.name)
	case r.has("activemq"):
		// While Hopwire restarts, ActiveMQ would take the store, and deliver old messages again.
		unit, state, _ := strings.Cut(r.text("activemq"), " ")
		return refuseHost(h.name, "ActiveMQ's service %s; finish the migration there with sudo systemctl"+
			" disable --now %s", state, unit)
	case r.text("unit") == "":
		return refuseHost(h.name, "there is no service hopwire; set it up as docs/start/migrating.md"+
			" shows")
	case r.has("unit-edited"):
		return refuseHost(h.name, "systemd has not read an edit of the service; run sudo systemctl"+
			" daemon-reload there")
	}
	l := &layout{unit: r["unit"], readStart: d.ReadStart}
	l.environment, err = d.content(ctx, h, confDir, environmentFile, r.text("environment"))
	if err != nil {
		return err
	}
	h.migrated = l
	h.outside = d.surroundingsOf(ctx, h, nil)
	l.service = h.serviceWith(nil)
	l.file, _, err = l.startOf(l.service)
	if err != nil {
		return refuseHost(h.name, "%v", err)
	}
	return h.outside.err
}

// serviceWith returns the host's service as it would run with some files.
func (h *host) serviceWith(f files) *service.Service {
	return service.Parse(h.migrated.unit, func(name string) ([]byte, error) {
		switch {
		case name != confDir+"/"+environmentFile:
			return h.outside.ask("report_file", name), nil
		case f[environmentFile] != nil, f != nil && slices.Contains(h.removed, environmentFile):
			return f[environmentFile], nil
		}
		return h.migrated.environment, nil
	})
}

// startOf returns the configuration that a service runs, or says why deploy cannot serve it.
func (l *layout) startOf(s *service.Service) (file string, o configcheck.Options, err error) {
	if len(s.Command) < 2 || s.Command[0] != "/usr/bin/hopwire" || s.Command[1] != "start" {
		return "", o, errors.New("the service does not run /usr/bin/hopwire start; write ExecStart as" +
			" docs/start/migrating.md shows")
	}
	names, o, err := l.readStart(s.Command[2:])
	switch {
	case err != nil: // its text may quote a secret
		return "", o, errors.New("this version does not understand the service's ExecStart; correct" +
			" that, or use the host's version of hopwire")
	case len(names) != 1 || path.Base(names[0]) != cluster.BrokerFile:
		return "", o, fmt.Errorf("the service does not run one file named %s; change its ExecStart",
			cluster.BrokerFile)
	case s.Variables["HOPWIRE_RUNTIME_DIR"] != "/run/hopwire":
		return "", o, errors.New("the service changes HOPWIRE_RUNTIME_DIR, so its broker cannot be" +
			" found; keep the package's value")
	}
	file = absolute(s.Directory, names[0])
	if l.file != "" && file != l.file {
		return "", o, fmt.Errorf("the new variables would make the service run %s; change that on the"+
			" host, and take it over again", file)
	}
	return file, o, nil
}

func absolute(dir, name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	return path.Join(dir, name)
}

// script begins a script for the host.
func (h *host) script() *script {
	var s script
	l := h.migrated
	if l == nil || l.service == nil {
		return &s
	}
	s.WriteString(migratedFunctions)
	s.call("use_service", append([]string{cmp.Or(l.service.User, "root"), l.service.Group},
		l.service.ExtraGroups...)...)
	if l.dir != "" {
		s.call("use_directory", l.dir)
	}
	return &s
}

// noteDirectory reads the result of find_directory, after h.has has been filled in.
func (h *host) noteDirectory(r reports) error {
	l := h.migrated
	l.dir = r.text("directory")
	l.home = r.text("home")
	maps.DeleteFunc(h.has, func(name, _ string) bool { return isPackageLeftover(name) })
	for entry := range strings.SplitSeq(string(r["entries"]), "\x00") {
		name := path.Base(entry)
		if entry != "" && (h.has[name] == "" || entry != h.pathOf(name)) {
			l.untaken = append(l.untaken, entry)
		}
	}
	l.untaken = slices.Compact(slices.Sorted(slices.Values(l.untaken)))
	// Other hosts may have the same directory, and would get each file before their turn.
	isShared := regexp.MustCompile(`^(nfs|cifs|smb|ceph|gfs|ocfs|gpfs|lustre|fuse$)`).
		MatchString(r.text("file-system"))
	switch {
	case r.has("activemq"):
		return refuseHost(h.name, "ActiveMQ runs as the service's user; stop it, and keep it from"+
			" starting again")
	case h.has[cluster.BrokerFile] == "":
		return refuseHost(h.name, "%s is not a regular file that the service's user can read; put the"+
			" file itself there", l.file)
	case r.text("misplaced") != "":
		return refuseHost(h.name, "the configuration's directory also contains %s, a part of a store or"+
			" a program; give the configuration a directory of its own", path.Join(l.dir,
			r.text("misplaced")))
	case isShared || r.has("read-only"):
		return refuseHost(h.name, "%s is read-only, or on a network file system; keep the configuration"+
			" on the host's own disk", l.dir)
	case h.current == nil && len(h.has) > cluster.MaxFiles:
		return refuseHost(h.name, "%s has more than %d files; move the unused ones away", l.dir,
			cluster.MaxFiles)
	}
	return nil
}

// pathOf returns where a file of the host's folder is installed.
func (h *host) pathOf(name string) string {
	if h.migrated == nil || name == environmentFile {
		return confDir + "/" + name
	}
	return path.Join(h.migrated.dir, name)
}

// refuseUntaken fails if the host's steps would write a file that deploy has not taken.
func (h *host) refuseUntaken() error {
	for _, name := range h.changed {
		if h.migrated != nil && slices.Contains(h.migrated.untaken, h.pathOf(name)) {
			return refuseHost(h.name, "%s is not a regular file that the service's user can read, and is"+
				" never replaced; rename your file %s", h.pathOf(name), name)
		}
	}
	return nil
}

// migratedOptions is options for a migrated host.
func (h *host) migratedOptions(f files, file string, read map[string]bool) configcheck.Options {
	l := h.migrated
	s := h.serviceWith(f)
	_, o, err := l.startOf(s)
	if err != nil {
		h.outside.err = cmp.Or(h.outside.err, refuseHost(h.name, "%v", err))
	}
	variables := l.variablesOf(s)
	o.RemotePath = l.file
	o.LookupEnv = func(name string) (string, bool) {
		value, isSet := variables[name]
		return value, isSet
	}
	folder, _ := filepath.Abs(filepath.Dir(file)) // the directory has just been read
	o.ReadFile = func(local string) ([]byte, error) {
		onHost := absolute(s.Directory, filepath.ToSlash(local))
		if full, _ := filepath.Abs(local); strings.HasPrefix(full, folder+string(filepath.Separator)) {
			onHost = path.Join(l.dir, filepath.ToSlash(full[len(folder):]))
		}
		dir, name := path.Dir(onHost), path.Base(onHost)
		isInConf := (dir == l.dir || dir == path.Dir(l.file)) && h.pathOf(name) == path.Join(l.dir, name)
		var data []byte
		switch {
		case isInConf && f[name] != nil:
			read[name] = true
			data = f[name]
		case isInConf && slices.Contains(h.removed, name):
		case isInConf && h.has[name] == "" && !slices.Contains(l.untaken, h.pathOf(name)):
		default:
			data = h.outside.ask("report_readable", onHost)
		}
		if data == nil {
			return nil, &fs.PathError{Op: "open", Path: local, Err: fs.ErrNotExist}
		}
		return data, nil
	}
	return o
}

// variablesOf adds what systemd sets for the service's user.
func (l *layout) variablesOf(s *service.Service) map[string]string {
	all := map[string]string{"HOME": l.home, "USER": s.User, "LOGNAME": s.User}
	maps.Copy(all, s.Variables)
	return all
}

// checkAsService adds the call that runs hopwire start --check on the staged files, with the
// service's own user, flags, variables and directory.
func (h *host) checkAsService(s *script) {
	unit := h.serviceWith(h.wanted)
	variables := h.migrated.variablesOf(unit)
	var check script
	check.call("cd", unit.Directory)
	for _, name := range slices.Sorted(maps.Keys(variables)) {
		if regexp.MustCompile(`^[A-Za-z_]\w*$`).MatchString(name) { // systemd skips other names too
			check.call("export", name+"="+variables[name])
		}
	}
	check.call(`exec "$1" start --check`, unit.Command[2:]...)
	s.send([]byte(check.String()), "check_service", h.removed...)
}

// consolePortWith returns the port of the network console that some files ask for, or "".
func (h *host) consolePortWith(f files) string {
	_, port, _ := net.SplitHostPort(h.serviceWith(f).Variables[config.NetworkConsoleVariable])
	return port
}

// refuseMovedStore fails if the broker would start without its messages. It reads the result of
// check_service, because only the host knows how its env file, its links and its own name decide
// where the store is.
func (h *host) refuseMovedStore(r reports) error {
	b := h.config.Broker()
	p := &b.Persistence
	// Such a broker has left a store behind, or KahaDB's files, whenever it has run.
	keepsFiles := !p.Memory && p.Database == nil && p.Replication == nil &&
		!b.DeleteAllMessagesOnStartup
	switch {
	case h.status != nil && h.status.DataFolder != "":
		if r.text("store") != h.status.DataFolder {
			return h.refuseOtherStore("without the messages in " + h.status.DataFolder)
		}
	case !h.isRunning() && !h.start: // the operator moves the store, and starts the broker
	case h.changesStore():
		return h.refuseOtherStore("without its messages")
	case keepsFiles && strings.HasPrefix(r.text("messages"), "starts empty"):
		return h.refuseOtherStore("because it finds none in " + r.text("store"))
	}
	return nil
}

// noteCheck reads the result of check_service.
func (h *host) noteCheck(r reports) error {
	if err := h.refuseMovedStore(r); err != nil {
		return err
	}
	port := h.consolePortWith(h.wanted)
	if port == "" || !strings.Contains(r.text("consoles"), ":"+port+"/") {
		return nil // a version before 0.11.0 ignores the variable
	}
	h.consolePort = port
	if port != h.consolePortWith(nil) && slices.Contains(h.listening, port) {
		return fmt.Errorf("no host was changed, because port %s is in use on %s; choose another one with"+
			" --console", port, h.name)
	}
	return nil
}
