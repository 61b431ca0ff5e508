package deploy

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"hopwire/internal/cli/cluster"
	"hopwire/internal/cli/command"
	"hopwire/internal/cli/service"
	"hopwire/internal/config"
	"hopwire/internal/manage"
)

// environmentFile has the service's variables.
const environmentFile = "environment"

// earlierChange is the reason for a restart that an interrupted run has left.
const earlierChange = "an earlier change"

// files is the content of a conf directory, by name.
type files map[string][]byte

func (f files) variables() map[string]string { return service.ParseEnvironment(f[environmentFile]) }

// host is one machine: what it has, what it should have, and the steps between the two.
type host struct {
	name      string
	installed files
	wanted    files
	config    *config.Config // of wanted

	isEnabled  bool
	pid        string   // of the service; "0" if it is stopped
	status     *status  // nil if the broker does not answer
	listening  []string // the machine's open TCP ports
	hasOwnHTTP bool     // --http replaces the console's port of the file

	newPackage string   // the name and version to install, or ""
	changed    []string // the files to install
	settings   []string // the parts of <broker> that change with them
	restartFor []string // why the running broker needs a restart, apart from newPackage
	start      bool     // enable the service, and start it
}

// status is an element of hopwire status --json.
type status struct {
	manage.Status
	Master *manage.Status `json:"master"`
}

func (h *host) isRunning() bool { return h.pid != "0" }

// restarts reports whether the steps interrupt a running broker.
func (h *host) restarts() bool {
	return h.isRunning() && (len(h.restartFor) > 0 || h.newPackage != "")
}

func (h *host) hasSteps() bool {
	return h.restarts() || h.start || len(h.changed) > 0 || h.newPackage != ""
}

// survey asks a host what it has.
func (d *deployment) survey(ctx context.Context, name string) (*host, error) {
	wanted, err := d.cluster.Files(name)
	if err != nil {
		return nil, err
	}
	var s script
	s.call("lock")
	s.call("report_service")
	s.call("report_broker")
	s.call("report_files", append(slices.Collect(maps.Keys(wanted)), environmentFile)...)
	if d.pack != nil {
		d.pack.compare(&s)
	}
	r, err := s.run(ctx, name, d.Timeout)
	if err != nil {
		return nil, err
	}
	h := &host{name: name, wanted: wanted, installed: files{}, isEnabled: r.has("enabled")}
	for key, data := range r {
		file, isFile := strings.CutPrefix(key, "file/")
		if isFile {
			h.installed[file] = data
		}
	}
	if wanted[environmentFile] == nil {
		wanted[environmentFile] = h.installed[environmentFile]
	}
	offered := string(r["offered"])
	switch {
	case d.pack == nil && !r.has("installed"):
		return nil, fmt.Errorf("%s does not have Hopwire's package; add --package FILE", name)
	case d.pack != nil && !strings.HasPrefix(offered, "hopwire "):
		return nil, command.UsageError(fmt.Sprintf("--package: %s has %.80q; name Hopwire's package",
			d.Package, offered))
	case offered != string(r["package"]):
		h.newPackage = offered
	}
	if r.has("due") {
		h.restartFor = []string{earlierChange}
	}
	return h, h.noteBroker(r)
}

// refresh asks a host for the state of its broker.
func (d *deployment) refresh(ctx context.Context, h *host) error {
	var s script
	s.call("report_broker")
	r, err := s.run(ctx, h.name, d.Timeout)
	if err != nil {
		return err
	}
	return h.noteBroker(r)
}

func (h *host) noteBroker(r reports) error {
	if !r.has("pid") {
		return fmt.Errorf("%s has not run the command; use a login with an ordinary shell", h.name)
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

// apply takes a host's steps. A restart is noted before the change that needs it, so that the next
// run makes up for it after an interruption.
func (d *deployment) apply(ctx context.Context, h *host) error {
	var s script
	s.call("lock")
	if !h.isRunning() && (len(h.changed) > 0 || h.newPackage != "") {
		s.call("keep_stopped")
	}
	if h.newPackage != "" {
		if h.isRunning() {
			s.call("note_restart") // the package usually restarts the broker itself
		}
		d.pack.install(&s)
	}
	if len(h.changed) > 0 {
		h.stageFiles(&s)
	}
	if len(h.restartFor) > 0 {
		s.call("note_restart")
	}
	if len(h.changed) > 0 {
		s.call("install_files", h.changed...)
	}
	if len(h.restartFor) > 0 {
		s.call("restart")
	} else if h.restarts() {
		s.call("restart_if_due")
	}
	if h.start {
		s.call("start")
	}
	s.call("report_broker")
	r, err := s.run(ctx, h.name, d.Timeout)
	if err != nil {
		return err
	}
	return h.noteBroker(r)
}

// stageFiles adds the calls that send the changed files, and check them with the service's
// variables.
func (h *host) stageFiles(s *script) {
	s.call("begin_files")
	for _, name := range h.changed {
		s.send(h.wanted[name], "receive_file", name)
	}
	// A link to the service's file would make the check take it for that file.
	s.send(h.wanted[cluster.BrokerFile], "receive_file", cluster.BrokerFile)
	s.call("(export", "ACTIVEMQ_BASE=/var/lib/hopwire")
	for name, value := range h.wanted.variables() {
		s.call("export", name+"="+value)
	}
	s.call("check_files)")
}
