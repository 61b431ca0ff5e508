package console

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"hopwire/internal/cli/cluster"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// securedMesh is two brokers with the files of hopwire init --mesh.
type securedMesh struct {
	t       *testing.T
	dir     string
	hosts   []string
	console string // of the first host
	running []*child.Process
}

// startSecuredMesh lets edit change each host's directory conf first. The files have fixed ports,
// so each mesh has loopback addresses of its own: from the process id, and from firstHost on.
func startSecuredMesh(t *testing.T, firstHost int, edit func(conf string)) *securedMesh {
	t.Helper()
	need.Slow(t)
	need.Chromium(t)
	need.Linux(t)
	subnet := fmt.Sprintf("127.%d.%d.", 100+os.Getpid()/256%100, os.Getpid()%256)
	m := &securedMesh{t: t, dir: filepath.Join(t.TempDir(), "prod"),
		hosts: []string{fmt.Sprint(subnet, firstHost), fmt.Sprint(subnet, firstHost+1)}}
	out, err := m.command("init", "--mesh", "--hosts", strings.Join(m.hosts, ","), m.dir).
		CombinedOutput()
	if err != nil {
		t.Fatalf("hopwire init: %v\n%s", err, out)
	}
	for _, host := range m.hosts {
		edit(filepath.Join(m.dir, host, "conf"))
		m.running = append(m.running, m.start(host))
	}
	m.console = cluster.ConsoleURL(m.hosts[0])
	wait.Sparingly(t, wait.Timeout, "the whole mesh", func() (string, bool) {
		out, err := m.command("list", "queues", "--all-brokers", "--url", m.console, "--user",
			cluster.ConsoleUser, "--password-file", m.dir+"/admin/console-password",
			"--ca", m.dir+"/applications/ca.pem").CombinedOutput()
		return string(out), err == nil && strings.Contains(string(out), m.hosts[1])
	})
	return m
}

func (m *securedMesh) start(host string) *child.Process {
	p := child.Start(m.t, m.command("start", filepath.Join(m.dir, host, "conf", "activemq.xml")))
	m.t.Cleanup(p.Kill)
	return p
}

func (m *securedMesh) command(args ...string) *exec.Cmd { return broker.Command(m.t, args...) }

func TestActionsAreExactOnAMeshOfInit(t *testing.T) {
	m := startSecuredMesh(t, 1, func(conf string) {
		replaceIn(t, conf+"/activemq.xml", `<policyEntry queue=">"`,
			keepInvoices+`<policyEntry queue=">"`)
	})
	m.asApplication(0, "producer invoices --message number --messageCount 6")
	for host := range m.hosts {
		m.asApplication(host, "consumer invoices --limit 3")
	}
	restart := onRequest(t, func() {
		m.running[1].Kill()
		m.start(m.hosts[1])
	})
	secret := func(name string) string {
		return strings.TrimSpace(string(must.Get(os.ReadFile(filepath.Join(m.dir, name)))(t)))
	}
	runSteps(t, "secured.js", map[string]string{"console": m.console + "/", "first": m.hosts[0],
		"other": m.hosts[1], "password": secret("admin/console-password"),
		"appPassword": secret("applications/password"), "restart": restart})
}
