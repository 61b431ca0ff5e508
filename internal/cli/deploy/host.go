package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/config"
	"hopwire/internal/manage"
	"hopwire/internal/server/deployed"
)

// environmentFile has the service's variables.
const environmentFile = cluster.EnvironmentFile

// earlierChange is the reason for a restart that an interrupted run has left.
const earlierChange = "an earlier change"

// files is the content of a conf directory, by name.
type files map[string][]byte

func (f files) names() []string { return slices.Sorted(maps.Keys(f)) }

// host is one machine: what it has, what it should have, and the steps between the two.
type host struct {
	name string
	has  digests // of all files in its conf directory
	// installed has the content of those files that the deployment is about, except the key.
	installed files
	wanted    files
	config    *config.Config // of wanted
	oldConfig *config.Config // of installed; nil if those are invalid, or not a cluster's
	outside   *surroundings  // nil in tests
	migrated  *layout        // nil unless the host runs its owner's files

	current *record   // nil if the host has finished no deployment
	records []*record // oldest first

	hasPackage   bool
	oldPackage   string // the name and version that it has, or ""
	keptPackages []string
	isEnabled    bool
	isCrashing   bool // systemd was about to start the broker again
	lowestPort   int  // that the service may open

	pid        string   // of the service; "0" if it is stopped
	status     *status  // nil if the broker does not answer
	listening  []string // the machine's open TCP ports
	hasOwnHTTP bool     // --http replaces the console's port of the file
	// consolePort is the port of the network console that the broker must open after its steps, or "".
	consolePort string

	pack       *packageFile // nil if newPackage is ""
	newPackage string       // the name and version to install, or ""
	changed    []string     // the files to install
	removed    []string     // the files to remove, in a rollback
	settings   []string     // the parts of <broker> that change with them
	restartFor []string     // why the running broker needs a restart, apart from newPackage
	start      bool         // enable the service, and start it

	before     hostBefore
	isTouched  bool   // the run has begun its steps
	newVersion string // of the program in newPackage, once that is installed
}

// status is an element of hopwire status --json.
type status struct {
	manage.Status
	Master *manage.Status `json:"master"`
}

func (h *host) isRunning() bool { return h.pid != "0" }

// isSetUp reports whether the host has a cluster's files, and not merely those of the package.
func (h *host) isSetUp() bool { return h.migrated != nil || h.has[cluster.HostFile] != "" }

// restarts reports whether the steps interrupt a running broker.
func (h *host) restarts() bool {
	return h.isRunning() && (len(h.restartFor) > 0 || h.newPackage != "")
}

func (h *host) hasChanges() bool { return len(h.changed)+len(h.removed) > 0 || h.newPackage != "" }

func (h *host) hasSteps() bool { return h.restarts() || h.start || h.hasChanges() }

// survey asks a host what it has.
func (d *deployment) survey(ctx context.Context, name string) (*host, error) {
	h := &host{name: name, has: digests{}}
	if d.isMigrated {
		if err := d.readUnit(ctx, h); err != nil {
			return nil, err
		}
	}
	s := h.script()
	s.call("lock")
	if d.isMigrated {
		s.call("find_directory", path.Dir(h.migrated.file))
	}
	for _, function := range []string{"report_service", "report_broker", "report_digests",
		"report_records", "report_installed"} {
		s.call(function)
	}
	if d.pack != nil {
		d.pack.identify(s)
	}
	r, err := s.run(ctx, name, d.Timeout)
	if err != nil {
		return nil, err
	}
	h.hasPackage = r.has("installed")
	h.oldPackage = r.text("package")
	h.isEnabled = r.has("enabled")
	h.isCrashing = r.text("state") == "activating"
	err = h.noteBroker(r)
	if err != nil {
		return nil, err
	}
	for line := range strings.SplitSeq(r.text("digests"), "\n") {
		digest, file, _ := strings.Cut(line, "  ")
		if file = path.Base(file); cluster.IsFileName(file) {
			h.has[file] = digest
		}
	}
	h.lowestPort, _ = strconv.Atoi(r.text("lowest-port")) // without the report, all ports are allowed
	h.outside = d.surroundingsOf(ctx, h, r)
	if r.has("due") {
		h.restartFor = []string{earlierChange}
	}
	if d.pack != nil {
		d.offered = r.text("offered")
		if !strings.HasPrefix(d.offered, "hopwire ") {
			return nil, command.UsageError(fmt.Sprintf("--package: %s has %.80q; name Hopwire's package",
				d.Package, d.offered))
		}
		h.choosePackage(d.pack, d.offered)
	}
	err = h.noteRecords(r)
	if err == nil && d.isMigrated {
		err = h.noteDirectory(r)
	}
	return h, err
}

// surveyAll asks one host at a time, because ssh may ask about a host's key.
func (d *deployment) surveyAll(ctx context.Context) error {
	for _, name := range d.Hosts {
		h, err := d.survey(ctx, name)
		if err != nil {
			return err
		}
		d.hosts = append(d.hosts, h)
	}
	return nil
}

// refresh asks a host for the state of its broker.
func (d *deployment) refresh(ctx context.Context, h *host) error {
	_, err := d.runChange(ctx, h, &script{})
	return err
}

func (h *host) noteBroker(r reports) error {
	if !r.has("pid") {
		return errNoShell(h.name)
	}
	h.pid = string(r["pid"])
	h.listening = parsePorts(r["ports"])
	h.hasOwnHTTP = r.has("own-http")
	h.status = nil
	var all []*status
	err := json.Unmarshal(r["status"], &all) // a broker that is starting does not answer yet
	if err == nil && len(all) > 0 {
		h.status = all[0]
	}
	return nil
}

// know notes the contents of some files, so that no host needs to send them.
func (d *deployment) know(contents ...[]byte) {
	for _, data := range contents {
		d.contents[deployed.Digest(data)] = data
	}
}

// content returns the file with a digest. Unless the folder has had that, it is read from dir on
// the host. The result is nil if the host has no such file either.
func (d *deployment) content(ctx context.Context, h *host, dir, name, digest string,
) ([]byte, error) {
	if d.contents[digest] == nil {
		d.know(d.versions(h, name)...)
	}
	if digest == "" || d.contents[digest] != nil {
		return d.contents[digest], nil
	}
	s := h.script()
	if h.migrated != nil && dir == confDir && name != environmentFile {
		s.call("report_readable", h.pathOf(name))
	} else {
		s.call("report_file", dir+"/"+name)
	}
	r, err := s.run(ctx, h.name, d.Timeout)
	if r.has("content") {
		d.know(r["content"])
	}
	return d.contents[digest], err
}

// versions returns each content that the folder has had for a host's file.
func (d *deployment) versions(h *host, name string) [][]byte {
	return append(d.cluster.Versions(cluster.HostPath(h.name, name)),
		d.cluster.Versions(cluster.SharedPath(name))...)
}

// installedFile returns a file that the survey has found on a host.
func (d *deployment) installedFile(ctx context.Context, h *host, name string) ([]byte, error) {
	data, err := d.content(ctx, h, confDir, name, h.has[name])
	if err == nil && data == nil && h.has[name] != "" {
		err = fmt.Errorf("%s on %s is being changed, or is larger than 4 MiB; repeat the command, or"+
			" move that file away", h.pathOf(name), h.name)
	}
	return data, err
}

// readInstalled fills in h.installed for the files that are wanted, or are to be removed.
func (d *deployment) readInstalled(ctx context.Context, h *host) (err error) {
	h.installed = files{}
	for _, name := range slices.Concat(slices.Collect(maps.Keys(h.wanted)), h.removed) {
		if name != d.cluster.KeyFile() && h.has[name] != "" {
			h.installed[name], err = d.installedFile(ctx, h, name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// change begins a script that changes a host.
func (d *deployment) change(h *host) *script {
	s := h.script()
	s.call("lock")
	s.call("still_held", d.token)
	return s
}

// runChange runs a script from change, and notes the state of the broker afterwards.
func (d *deployment) runChange(ctx context.Context, h *host, s *script) (reports, error) {
	s.call("report_broker")
	r, err := s.run(ctx, h.name, d.Timeout)
	if err != nil {
		return nil, err
	}
	return r, h.noteBroker(r)
}

// apply takes a host's steps. A restart is noted before the change that needs it, so that the next
// run makes up for it after an interruption.
func (d *deployment) apply(ctx context.Context, h *host) error {
	s := d.change(h)
	switch {
	case h.isRunning() || !h.hasChanges():
	case h.isCrashing: // whatever systemd has started since the survey has the files that fail
		s.call("stop")
	default:
		s.call("keep_stopped")
	}
	if h.hasChanges() {
		h.openEntry(s, d.record, digestsOf(h.wanted))
	}
	// A package restarts the broker itself, and only the newer version can read both sets of files.
	if !h.isDowngrade() {
		h.installPackage(s)
	}
	if len(h.changed) > 0 {
		h.stageFiles(s)
	}
	if len(h.restartFor) > 0 {
		s.call("note_restart")
	}
	if len(h.changed) > 0 {
		s.call("install_files", h.changed...)
	}
	if len(h.removed) > 0 {
		s.call("remove_files", h.removed...)
	}
	if h.isDowngrade() {
		h.installPackage(s)
	}
	if len(h.restartFor) > 0 && !h.isDowngrade() {
		s.call("restart")
	} else if h.restarts() {
		s.call("restart_if_due")
	}
	if h.start {
		s.call("start")
	}
	s.call("report_installed")
	s.call("report_version")
	h.isTouched = true
	r, err := d.runChange(ctx, h, s)
	if err != nil || h.newPackage == "" {
		return err
	}
	h.newVersion = r.text("version")
	if r.text("package") != h.newPackage {
		return fmt.Errorf("%s has not installed %s, and has %q", h.name, h.newPackage, r.text("package"))
	}
	return nil
}

// stageFiles adds the calls that send the changed files, and check them with the service's
// variables.
func (h *host) stageFiles(s *script) {
	s.call("begin_files")
	for _, name := range h.changed {
		s.send(h.wanted[name], "receive_file", name)
	}
	if h.migrated != nil {
		h.checkAsService(s)
		return
	}
	// A link to the service's file would make the check take it for that file.
	s.send(h.wanted[cluster.BrokerFile], "receive_file", cluster.BrokerFile)
	variables := []string{"ACTIVEMQ_BASE=" + serviceBase}
	for name, value := range h.variablesFor(h.wanted) {
		variables = append(variables, name+"="+value)
	}
	s.call("check_files", variables...)
}

// finish makes a deployment the current one of a host, which has some files.
func (d *deployment) finish(ctx context.Context, h *host, r *record, has digests) error {
	s := d.change(h)
	h.openEntry(s, r, has)
	s.call("finish_entry", slices.Sorted(maps.Keys(has))...)
	_, err := s.run(ctx, h.name, d.Timeout)
	if err == nil {
		h.current = r
	}
	return err
}
