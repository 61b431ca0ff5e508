package verify

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/client"
	"hopwire/internal/cli/verify"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// mesh is the brokers of hopwire init --mesh, on loopback addresses of their own.
type mesh struct {
	*site
	dir     string
	subnet  string   // such as 127.5.9.
	hosts   []string // those that the applications know
	added   int
	running map[string]*child.Process
}

func newMesh(t *testing.T) *mesh {
	m := &mesh{site: newSite(t), dir: filepath.Join(t.TempDir(), "prod"),
		subnet:  fmt.Sprintf("127.%d.%d.", 1+rand.N(250), rand.N(250)),
		running: map[string]*child.Process{}}
	for i := range 3 {
		m.hosts = append(m.hosts, fmt.Sprint(m.subnet, i+1))
		m.options.URLs = append(m.options.URLs, "ssl://"+m.hosts[i]+":61617")
	}
	m.must("init", "--mesh", "--hosts", strings.Join(m.hosts, ","), m.dir)
	read := func(name string) []byte {
		return must.Get(os.ReadFile(filepath.Join(m.dir, "applications", name)))(t)
	}
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(read("ca.pem"))
	login := client.WithLogin("app", strings.TrimSpace(string(read("password"))))
	m.options.Dial = func(ctx context.Context, url, clientID string, o ...client.Option,
	) (*client.Conn, error) {
		return m.dial(ctx, url, clientID,
			append(o, login, client.WithTLS(&tls.Config{RootCAs: trusted}))...)
	}
	for _, host := range m.hosts {
		m.launch(host)
	}
	m.awaitLinks()
	return m
}

func (m *mesh) try(args ...string) (string, error) {
	out, err := broker.Command(m.t, args...).CombinedOutput()
	return string(out), err
}

func (m *mesh) must(args ...string) {
	m.t.Helper()
	if out, err := m.try(args...); err != nil {
		m.t.Fatalf("hopwire %s: %v\n%s", args, err, out)
	}
}

func (m *mesh) file(host string) string { return filepath.Join(m.dir, host, "conf/activemq.xml") }

func (m *mesh) launch(host string) {
	log := must.Get(os.OpenFile(filepath.Join(m.dir, host, "log"),
		os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o600))(m.t)
	defer log.Close()
	cmd := broker.Command(m.t, "start", m.file(host))
	cmd.Stdout = log
	cmd.Stderr = log
	m.running[host] = child.Start(m.t, cmd)
	m.t.Cleanup(m.running[host].Kill) // before its directory is removed
}

// end kills a broker, or stops it cleanly.
func (m *mesh) end(host string, kill bool) {
	if kill {
		m.running[host].Kill()
	} else if code := m.running[host].Stop(m.t); code != 0 {
		m.t.Fatalf("%s has stopped with the exit code %d", host, code)
	}
	delete(m.running, host)
}

// awaitState waits until all running brokers have a peer in a state.
func (m *mesh) awaitState(peer, state string) {
	m.t.Helper()
	row := regexp.MustCompile(`(?m)^ +` + regexp.QuoteMeta(peer) + ` +` + state)
	for host := range m.running {
		wait.For(m.t, wait.Timeout, peer+" "+state+" on "+host, func() (string, bool) {
			out, _ := m.try("peers", "--broker", host)
			return out, host == peer || row.MatchString(out)
		})
	}
}

func (m *mesh) awaitLinks() {
	m.t.Helper()
	for host := range m.running {
		m.awaitState(host, "linked")
	}
}

func (m *mesh) restart(host string, kill bool) {
	m.end(host, kill)
	m.awaitConfirmed(1 + rand.N(30))
	m.launch(host)
}

// replace retires a host as docs/start/production.md says, and starts it again with an empty disk.
func (m *mesh) replace(host string) {
	m.end(host, false)
	args := []string{"hand-over", "--peer-connector=mesh", "--wait=5s", m.file(host)}
	restore := func() {}
	if host == m.hosts[0] { // it dials nobody
		properties := filepath.Join(filepath.Dir(m.file(host)), "host.properties")
		original := must.Get(os.ReadFile(properties))(m.t)
		withPeer := string(original) + "host.peers=ssl://" + m.hosts[1] + ":61619\n"
		must.OK(m.t, os.WriteFile(properties, []byte(withPeer), 0o600))
		restore = func() { must.OK(m.t, os.WriteFile(properties, original, 0o600)) }
	}
	wait.For(m.t, wait.Timeout, "an empty store on "+host, func() (string, bool) {
		out, err := m.try(args...)
		return out, err == nil
	})
	restore()
	m.awaitState(host, "retired")
	m.advance()
	must.OK(m.t, os.RemoveAll(filepath.Join(m.dir, host, "data")))
	m.launch(host)
}

// addAndLose adds a host, which then dies and is retired. No application has its address.
func (m *mesh) addAndLose(string) {
	m.added++
	host := fmt.Sprint(m.subnet, len(m.hosts)+m.added)
	list := filepath.Join(m.dir, "admin/cluster.properties")
	before := must.Get(os.ReadFile(list))(m.t)
	m.must("init", "--add", host, m.dir)
	m.launch(host)
	m.awaitLinks()
	m.advance()
	m.end(host, true)
	m.awaitState(host, "away")
	m.must("retire", "--force", "--broker", m.hosts[0], host)
	m.awaitState(host, "retired")
	must.OK(m.t, os.WriteFile(list, before, 0o600))
}

// TestAMeshLosesNothingDuringMaintenance has each event once on each host, and then random ones
// until the time of the soak run is up.
func TestAMeshLosesNothingDuringMaintenance(t *testing.T) {
	need.Soak(t)
	m := newMesh(t)
	type event struct {
		name  string
		apply func(host string)
	}
	events := []event{
		{"a restart", func(host string) { m.restart(host, false) }},
		{"a kill", func(host string) { m.restart(host, true) }},
		{"a hand-over and an empty disk", m.replace},
		{"another host comes and dies", m.addAndLose},
	}
	// The files of hopwire init have no duplicateWindow.
	m.start(slices.DeleteFunc(verify.DefaultApplications(), func(name string) bool {
		return name == verify.Outbox
	})...)
	until := time.Now().Add(need.SoakTime(t))
	for round := 0; round < len(events)*len(m.hosts) || time.Now().Before(until); round++ {
		e, host := events[round%len(events)], m.hosts[round%len(m.hosts)]
		if round >= len(events)*len(m.hosts) {
			e, host = events[rand.N(len(events))], m.hosts[rand.N(len(m.hosts))]
		}
		t.Logf("%s round %d at %s: %s", time.Now().Format(verify.TimeFormat), round+1, host, e.name)
		e.apply(host)
		m.awaitLinks()
		m.advance()
	}
	expectVerdict(t, m.finish(), verify.Passed)
}
