package cli

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"hopwire/internal/cli/cluster"
	"hopwire/internal/manage/allbrokers"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/released"
	"hopwire/test/kit/rundir"
	"hopwire/test/kit/wait"
)

// generatedMesh is a mesh that runs the files of hopwire init --mesh, on loopback addresses.
type generatedMesh struct {
	t         *testing.T
	dir       string
	hosts     []string
	processes []*child.Process
	logs      []*wait.Output
}

// generatedMeshes counts the meshes of this process, which may run at the same time.
var generatedMeshes atomic.Int32

func newGeneratedMesh(t *testing.T, size int) *generatedMesh {
	m := &generatedMesh{t: t}
	// The files have fixed ports, so each process of tests takes addresses of its own.
	subnet := fmt.Sprintf("127.%d.%d.", 100+os.Getpid()/256%100, os.Getpid()%256)
	first := 10*int(generatedMeshes.Add(1)%25) + 1
	for i := range size {
		m.hosts = append(m.hosts, fmt.Sprint(subnet, first+i))
	}
	m.dir = newCluster(t, "--mesh", "--hosts", strings.Join(m.hosts, ","))
	return m
}

func (m *generatedMesh) start() {
	t := m.t
	for _, host := range m.hosts {
		log := &wait.Output{}
		cmd := broker.Command(t, "start", filepath.Join(m.dir, host, "conf", "activemq.xml"))
		cmd.Stderr = log
		p := child.Start(t, cmd)
		t.Cleanup(p.Kill)
		m.processes = append(m.processes, p)
		m.logs = append(m.logs, log)
	}
}

// asOperator adds the one address that the operator knows, and the login.
func (m *generatedMesh) asOperator(args ...string) []string {
	return append(args, "--url", cluster.ConsoleURL(m.hosts[0]), "--user", cluster.ConsoleUser,
		"--password-file", m.dir+"/admin/console-password", "--ca", m.dir+"/applications/ca.pem")
}

func (m *generatedMesh) asApplication(host int, args ...string) []string {
	return append(args, "--broker", "ssl://"+m.hosts[host]+":61617", "--user", "app",
		"--password-file", m.dir+"/applications/password", "--ca", m.dir+"/applications/ca.pem")
}

// withHosts replaces HOST0, HOST1 and so on in a pattern.
func (m *generatedMesh) withHosts(pattern string) string {
	for i, host := range m.hosts {
		pattern = strings.ReplaceAll(pattern, fmt.Sprint("HOST", i), regexp.QuoteMeta(host))
	}
	return pattern
}

func (m *generatedMesh) expect(code int, pattern, line string) {
	m.t.Helper()
	expect(m.t, code, m.withHosts(pattern), m.asOperator(strings.Fields(line)...)...)
}

func TestAnOperatorManagesAMeshOfSixThroughOneAddress(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	m := newGeneratedMesh(t, 6)
	m.start()
	repeatUntil(t, exitDone, `\A(broker [^\n]*\n){6}all brokers`,
		always(m.asOperator("list", "queues", "--all-brokers")...))
	for i := range m.hosts {
		expect(t, exitDone, ``, m.asApplication(i, "send", "orders", fmt.Sprint("order-470", i))...)
		expect(t, exitDone, ``, m.asApplication(i, "send", "mails", "late", "--ttl", "1ms")...)
	}
	expect(t, exitDone, ``, m.asApplication(0, "send", "invoices", "first")...)

	// Find one order.
	m.expect(exitDone, `^queue://orders: 0 messages\nhopwire: other brokers have 5 messages of`+
		` queue://orders: HOST1 \(1\), .*; use --all-brokers\n\z`, "browse orders --grep order-4704")
	m.expect(exitDone, `\Aheader  Broker = HOST4\n.*JMSText = order-4704\n.*`+
		`^all brokers: queue://orders: 1 message\n\z`, "browse orders --grep order-4704 --all-brokers")
	file := filepath.Join(t.TempDir(), "orders.jsonl")
	m.expect(exitDone, `: 6 messages\n\z`, "browse orders --all-brokers --export "+file)
	expect(t, exitDone, `sent 6 `, m.asApplication(1, "producer", "copies", "--from", file)...)

	// Retry all dead letters.
	repeatUntil(t, exitDone, `^all brokers: queue://ActiveMQ.DLQ: 6 messages in 1 group`,
		always(m.asOperator("dead-letters", "--all-brokers")...))
	m.expect(exitDone, `\A(broker [^\n]*: 1 message retried\n){6}all brokers: queue://ActiveMQ.DLQ:`+
		` 6 messages retried\n\z`, "retry ActiveMQ.DLQ --all-brokers")
	m.expect(exitDone, `queue://mails +6 `, "list queues --all-brokers")

	// Pause a queue that only the first broker has.
	m.expect(exitDone, `^hopwire: queue://invoices is not paused on HOST1, .*HOST5; use --all-brokers`,
		"pause invoices")
	m.expect(exitDone, `it is paused on HOST0, but not on HOST1`, "explain")
	m.expect(exitDone, `\A(broker [^\n]* is paused until hopwire resume\n){6}\z`,
		"pause invoices --all-brokers")
	expect(t, exitDone, ``, m.asApplication(5, "send", "invoices", "second")...)
	expect(t, exitDone, `received 0 `, m.asApplication(5, "consumer", "invoices", "--wait=100ms")...)
	m.expect(exitDone, `\A(broker [^\n]* is resumed\n){6}\z`, "resume invoices --all-brokers")
	expect(t, exitDone, `received 2 `,
		m.asApplication(5, "consumer", "invoices", "--limit=2", patiently)...)
	logged := regexp.MustCompile(`operator action.*retried.*user admin, .*through broker`)
	wait.For(t, wait.Timeout, "the last broker to log the operator", func() (string, bool) {
		return m.logs[5].String(), logged.MatchString(m.logs[5].String())
	})

	m.refuseTheBridgesLogin()

	must.OK(t, m.processes[3].Signal(syscall.SIGSTOP))
	m.expect(exitUnavailable, `^INCOMPLETE total: queue://orders: 5 messages deleted\n`+
		`hopwire: incomplete: broker HOST3: `, "purge orders --force --all-brokers")
	m.processes[3].Kill()
	m.expect(exitUnavailable, `may lack messages.*incomplete: broker HOST3: `,
		"browse mails --all-brokers --export "+file+".2")
}

// refuseTheBridgesLogin tries all that a host's bridge has: its password and its certificate.
func (m *generatedMesh) refuseTheBridgesLogin() {
	t, conf := m.t, filepath.Join(m.dir, m.hosts[1], "conf")
	secrets := string(must.Get(os.ReadFile(conf + "/credentials.properties"))(t))
	password := regexp.MustCompile(`bridge.password=(.*)`).FindStringSubmatch(secrets)[1]
	pair := must.Get(tls.LoadX509KeyPair(conf+"/host.pem", conf+"/host.pem"))(t)
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM(must.Get(os.ReadFile(conf + "/ca.pem"))(t))
	transport := &http.Transport{DisableKeepAlives: true,
		TLSClientConfig: &tls.Config{RootCAs: trusted, Certificates: []tls.Certificate{pair}}}
	r := must.Get(http.NewRequestWithContext(t.Context(), http.MethodPost,
		cluster.ConsoleURL(m.hosts[2])+"/api/v1/destinations/purge",
		strings.NewReader(`{"name":"orders"}`)))(t)
	r.SetBasicAuth("bridge", password)
	r.Header.Set(allbrokers.ViaHeader, m.hosts[1])
	response, err := transport.RoundTrip(r)
	must.OK(t, err)
	defer response.Body.Close()
	if response.StatusCode != http.StatusUnauthorized {
		t.Errorf("a bridge's login gets status %d", response.StatusCode)
	}
}

// startLinked starts a broker that has an HTTP port, and a duplex bridge to each of some others.
func startLinked(t *testing.T, name string, peers ...*broker.Broker) *broker.Broker {
	o := broker.Options{Name: name, Flags: []string{"--http", "127.0.0.1:0"},
		Attributes: `schedulerSupport="true"`}
	for _, p := range peers {
		o.Connectors = append(o.Connectors,
			broker.Connector{Name: p.Name(), URI: broker.Static(p), Attributes: `duplex="true"`})
	}
	return broker.Start(t, broker.Hopwire, o)
}

func TestEveryCommandNamesABrokerInTheSameWayAndSaysWhatItLeavesOut(t *testing.T) {
	t.Parallel()
	a := startLinked(t, "a")
	startLinked(t, "b", a)
	repeatUntil(t, exitDone, `^broker b .*^all brokers`, always("list", "queues", "--all-brokers"))
	for _, step := range []struct {
		code          int
		line, pattern string
	}{
		{exitDone, "send Q one -b a", ``},
		{exitDone, "producer Q -b b --messageCount 2", ``},
		{exitDone, "send R one -b b -p n:int=7", ``},
		{exitDone, "send R two -b b -p AMQ_SCHEDULED_DELAY:long=3600000", ``},
		{exitDone, "browse Q -b b --count", `\Aqueue://Q: 2 messages\nhopwire: other brokers have 1` +
			` message of queue://Q: a \(1\); use --all-brokers\n\z`},
		{exitDone, "browse Q --count --brokerUrl " + a.URL(), `^hopwire: other brokers have 2 messages`},
		{exitDone, "browse R -b b --view n", `^custom  n = 7\n\nqueue://R: 1 message\n\z`},
		{exitDone, "browse * --all-brokers --count --xmsgsel n=7", `Q: 3 messages\n.*R: 0 messages\n\z`},
		{exitDone, "browse Q --all-brokers --json --limit 2", `\A({[^\n]*\n){2}queue://Q: at least 2`},
		{exitDone, "browse S --all-brokers", `\Aqueue://S does not exist on any broker\n\z`},
		{exitUsage, "browse Q --all-brokers --brokerUrl " + a.URL(), `--url with a broker's HTTP port`},
		{exitUsage, "send Q x -b a --brokerUrl " + a.URL(), `exclude each other`},
		{exitUsage, "send Q x --broker=", `--broker is empty`},
		{exitUnavailable, "tail Q -b c --limit 1", `no broker named c`},
		{exitDone, "list queues -b a", `^hopwire: other brokers have 3 queued messages: b \(3\); use`},
		{exitDone, "list jobs -b a", `^hopwire: other brokers have 1 scheduled message: b \(1\)`},
		{exitDone, "list queues --all-brokers --sort messages --limit 1",
			`^all brokers  queues: 2, with 4 messages\n[^\n]*\n  queue://Q +3 [^\n]*b \(2\), a \(1\)\n\z`},
		{exitDone, "list consumers --all-brokers -d Q", `^all brokers  consumers: 0\n\z`},
		{exitDone, "list connections --all-brokers -d Q", `^all brokers  connections: 0\n\z`},
		{exitDone, "dead-letters --all-brokers", `\Aall brokers: no dead letters\n\z`},
		{exitFailed, "purge R -b a -f",
			`no running broker has queue://R .*; other brokers have 1 message`},
		{exitUsage, "purge Q -f", `exists on brokers .*, or give --all-brokers`},
		{exitUsage, "purge Q --all-brokers", `on brokers a, b \(3 messages, .*nothing was changed`},
		{exitDone, "copy Q C --all-brokers", `^all brokers: queue://Q: 3 messages copied to queue://C`},
		{exitFailed, "move Q C --id none --all-brokers", `no waiting message of queue://Q has that id`},
		{exitFailed, "copy Q Q --all-brokers", `\Ahopwire: queue://Q is both the source and the target`},
		{exitDone, "purge Q -b b -f", `2 messages deleted\nhopwire: other brokers have 1 message`},
		{exitDone, "delete C --all-brokers -f", `^all brokers: 3 messages deleted\n\z`},
		{exitFailed, "pause C --all-brokers", `no broker of the network has queue://C`},
	} {
		expect(t, step.code, step.pattern, strings.Fields(step.line)...)
	}
	var out strings.Builder
	runMain(t, []string{"list", "jobs", "--all-brokers", "--json"}, nil, &out, io.Discard)
	var jobs allbrokers.Page[allbrokers.Job]
	if err := json.Unmarshal([]byte(out.String()), &jobs); err != nil || len(jobs.Items) != 1 {
		t.Fatalf("%v: %s", err, &out)
	}
	expect(t, exitDone, `\Abroker b: deleted the job`, "remove-job", jobs.Items[0].ID, "-b", "a",
		"--all-brokers")

	startLinked(t, "alone")
	expect(t, exitUsage, `is for one network, but .* is not linked with`, "list", "queues",
		"--all-brokers")
}

func TestActiveMQIsNamedAndTheCommandFails(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	old := broker.New(t, broker.Hopwire, broker.Options{Name: "old"})
	binary := released.Binary(t)
	old.Become(broker.Hopwire, func() *exec.Cmd {
		cmd := exec.Command(binary, "start", filepath.Join(old.Dir(), "activemq.xml"))
		cmd.Env = rundir.Environ(t)
		return cmd
	})
	old.Restart()
	startLinked(t, "a", old, broker.Start(t, broker.ActiveMQ, broker.Options{Name: "amq"}))
	repeatUntil(t, exitUnavailable, `broker amq: it is ActiveMQ`,
		always("list", "queues", "--all-brokers", "-b", "a"))
	expect(t, exitDone, ``, "send", "Q", "one", "-b", "old")
	expect(t, exitDone, `^queue://Q: 1 message\n`, "browse", "Q", "-b", "old")
}

// askNetwork links a broker to the group, and manages both through a slave and through that broker.
func (s slaves) askNetwork() {
	s.t.Helper()
	var members, ports []string
	for _, m := range s.group {
		members = append(members, m.URL())
		ports = append(ports, strings.TrimPrefix(m.url, "--url="))
	}
	other := fmt.Sprint("127.0.0.1:", broker.FreePort(s.t))
	ports = append(ports, "http://"+other)
	b := broker.New(s.t, broker.Hopwire, broker.Options{Name: "other",
		Flags: []string{"--http", other, "--http-users",
			certs.File(s.t, "users", []byte("operator: hunter22, admin"))},
		Connectors: []broker.Connector{{Name: "to-g", Attributes: `duplex="true"`,
			URI: "masterslave:(" + strings.Join(members, ",") + ")"}}})
	for _, dir := range slices.Concat([]string{b.Dir()}, dirsOf(s.group)) {
		must.OK(s.t, os.WriteFile(filepath.Join(dir, allbrokers.FileName),
			[]byte(strings.Join(ports, "\n")), 0o600))
	}
	b.Launch()
	const both = `\Abroker g: queue://q is resumed\nbroker other: queue://q is resumed\n\z`
	s.remote(exitDone, `^broker other: queue://q is paused`, "operator", "pause", "q", "--all-brokers")
	s.command(exitUnavailable, `broker other: .* needs a login: give --user`, "resume", "q",
		"--all-brokers")
	s.command(exitDone, both, "resume", "q", "--all-brokers", "--user=operator")
	repeatUntil(s.t, exitDone, both, always("resume", "q", "--all-brokers", "--user=operator",
		"--url=http://"+other))
	s.api(http.StatusOK, `"role":"master"`, "viewer", "/api/v1/at/g/overview", "")
	b.Stop()
}

func dirsOf(group []groupMember) (dirs []string) {
	for _, m := range group {
		dirs = append(dirs, m.Dir())
	}
	return dirs
}
