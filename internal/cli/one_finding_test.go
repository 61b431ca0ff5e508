package cli

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"hopwire/client"
	"hopwire/internal/manage/operate"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// shell runs a command line after a script of the mesh's folder, as an operator would.
func (m *generatedMesh) shell(script, line string) (string, error) {
	own := broker.Command(m.t)
	cmd := exec.CommandContext(m.t.Context(), "bash", "-c",
		`hopwire() { "$BINARY" "$@"; }; . "$SCRIPT" && `+line)
	cmd.Env = append(own.Environ(), "BINARY="+own.Path, "SCRIPT="+filepath.Join(m.dir, script))
	out, err := cmd.Output()
	return string(out), err
}

// awaitFindings waits until hopwire explain shows exactly one cause for each pattern.
func (m *generatedMesh) awaitFindings(patterns ...string) (found []operate.MergedFinding) {
	m.t.Helper()
	wait.Sparingly(m.t, wait.Timeout, fmt.Sprintf("the findings %q", patterns), func() (string, bool) {
		out, _ := m.shell("admin/env.sh", "hopwire explain --json") // It fails without a host.
		var a operate.NetworkAttention
		if json.Unmarshal([]byte(out), &a) != nil || a.ByCause == nil {
			return out, false
		}
		found = a.ByCause.Findings
		total := a.ByCause.Critical + a.ByCause.Warnings + a.ByCause.Notices
		matches := len(found) == len(patterns) && total == len(patterns)
		for i := 0; matches && i < len(found); i++ {
			line := fmt.Sprint(found[i].Severity, " ", found[i].Brokers, " ", found[i].Text)
			matches = regexp.MustCompile(m.withHosts(patterns[i])).MatchString(line)
		}
		return fmt.Sprintf("%+v", a.ByCause), matches
	})
	return found
}

// follow runs the command of a fix that begins with a verb, as it is printed.
func (m *generatedMesh) follow(f operate.MergedFinding, verb, end, flags string) {
	m.t.Helper()
	line := regexp.MustCompile(`(hopwire ` + verb + ` .*?)` + end).FindStringSubmatch(f.Fix)
	if line == nil {
		m.t.Fatalf("the fix %q has no command %s", f.Fix, verb)
	}
	command := strings.Replace(line[1], verb, verb+flags, 1)
	if out, err := m.shell("admin/env.sh", command+" 2>&1"); err != nil {
		m.t.Fatalf("%s: %v\n%s", command, err, out)
	}
}

func (m *generatedMesh) sendOnEach(args ...string) {
	for i := range m.hosts {
		expect(m.t, exitDone, ``, m.asApplication(i, args...)...)
	}
}

// subscribeOnce creates the durable subscription billing, and disconnects.
func (m *generatedMesh) subscribeOnce(host int, clientID string) {
	t, roots := m.t, x509.NewCertPool()
	roots.AppendCertsFromPEM(must.Get(os.ReadFile(m.dir + "/applications/ca.pem"))(t))
	password := strings.TrimSpace(string(must.Get(os.ReadFile(m.dir + "/applications/password"))(t)))
	conn := must.Get(client.Dial(t.Context(), "ssl://"+m.hosts[host]+":61617",
		client.WithTLS(&tls.Config{RootCAs: roots}), client.WithLogin("app", password),
		client.WithClientID(clientID)))(t)
	session := must.Get(conn.Session(t.Context(), client.AutoAck))(t)
	must.Get(session.Consumer(t.Context(), client.Topic("bills"), client.WithDurable("billing")))(t)
	must.OK(t, conn.Close(t.Context()))
}

// Each case ends with a healthy mesh, from which the next one starts.
func TestEachCauseInAMeshIsOneFinding(t *testing.T) {
	need.Slow(t)
	t.Parallel()
	m := newGeneratedMesh(t, 4)
	shop := &generatedMesh{t: t, hosts: []string{strings.TrimSuffix(m.hosts[0], "1") + "9"}}
	shop.dir = newCluster(t, "--hosts", shop.hosts[0])
	expect(t, exitDone, `dials`, "init", "--link", m.dir, shop.dir)
	m.start()
	const last = 3
	for _, c := range []struct {
		cause string
		stage func()
	}{
		{"a healthy workload", func() {
			repeatUntil(t, exitDone, `\A(broker [^\n]*\n){4}all brokers`,
				always(m.asOperator("list", "queues", "--all-brokers")...))
		}},
		{"a linked cluster, which then closes for the night", func() {
			shop.start()
			repeatUntil(t, exitDone, `this cluster, without the linked `+shop.hosts[0],
				always(m.asOperator("list", "queues", "--all-brokers")...))
			repeatUntil(t, exitDone, m.withHosts(`this cluster, without the linked HOST0, .*HOST3`),
				always(shop.asOperator("list", "queues", "--all-brokers")...))
			shop.processes[0].Stop(t)
			m.expect(exitDone, `this cluster, without`, "list queues --all-brokers")
		}},
		{"hopwire verify", func() {
			out, err := m.shell("applications/env.sh", "hopwire verify --duration=20s --wait="+
				wait.Timeout.String()+" --only=queue,transactions --rate=20 2>&1")
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			// A warning would outlast the run by half a minute.
			m.expect(exitDone, `"critical": 0,\s*"warnings": 0,.*"byCause"`, "explain --json")
		}},
		{"a queue without a consumer", func() {
			m.sendOnEach("producer", "orders", "--messageCount=20")
			m.awaitFindings(`^warning \[HOST0 .*HOST3\] 80 messages on 4 brokers wait because`)
			m.expect(exitDone, ``, "pause orders --all-brokers")
			m.follow(m.awaitFindings(`^notice .* paused`)[0], "resume", `$`, "")
			m.awaitFindings(`^warning .* 80 messages`)
			m.expect(exitDone, ``, "purge orders --force --all-brokers")
		}},
		{"dead letters", func() {
			m.sendOnEach("send", "mails", "late", "--ttl=1ms")
			f := m.awaitFindings(`^notice .* 4 messages on 4 brokers .* dead letters`)[0]
			m.follow(f, "dead-letters", ` says`, "")
			m.follow(f, "retry", ` sends`, "")
			m.expect(exitDone, `4 messages deleted`, "purge mails --force --all-brokers")
		}},
		{"a subscriber whose client id changes", func() {
			for i := range 6 {
				m.subscribeOnce(1, fmt.Sprint("pod-", i))
			}
			expect(t, exitDone, ``, m.asApplication(1, "send", "topic://bills", "x")...)
			f := m.awaitFindings(`^warning \[HOST1\] 6 subscriptions named billing have no subscriber`)[0]
			m.follow(f, "remove-durable", ` deletes`, " --force")
		}},
		{"a frozen host", func() {
			must.OK(t, m.processes[1].Signal(syscall.SIGSTOP))
			m.awaitFindings(`^warning \[HOST1\] HOST1 has not answered for`)
			must.OK(t, m.processes[1].Signal(syscall.SIGCONT))
		}},
		{"the last host is stopped", func() {
			expect(t, exitDone, ``, m.asApplication(last, "producer", "notes", "--messageCount=300",
				"--persistent=false")...)
			eventually(t, `"nonPersistent": 300`, "status", "--json", "--broker", m.hosts[last])
			m.processes[last].Stop(t)
			discarded := regexp.MustCompile(`discard.*queue://notes.*300`)
			if log := m.logs[last].String(); !discarded.MatchString(log) {
				t.Errorf("the log does not say what the stop has discarded:\n%s", log)
			}
			f := m.awaitFindings(`^warning \[HOST3\] HOST3 has not answered for`)[0]
			m.expect(exitDone, `"name": "HOST3",[^{}]*"absent": true`, "map --json")
			m.follow(f, "retire", `$`, " --force")
		}},
	} {
		t.Log(c.cause)
		c.stage()
		m.awaitFindings()
	}
}

func TestLoginsThatCannotBeCheckedAreOneCriticalFinding(t *testing.T) {
	t.Parallel()
	dir, address := t.TempDir(), fmt.Sprint("127.0.0.1:", broker.FreePort(t))
	for name, text := range map[string]string{
		"login.config": fmt.Sprintf(`d { org.apache.activemq.jaas.LDAPLoginModule required
			connectionURL="ldap://127.0.0.1:%d" connectionUsername=admin connectionPassword=p
			userBase="ou=u" userSearchMatching="(uid={0})"; };`, broker.FreePort(t)),
		"activemq.xml": `<broker xmlns="http://activemq.apache.org/schema/core" brokerName="j"
			persistent="false"><plugins><jaasAuthenticationPlugin configuration="d"/></plugins>
			<transportConnectors><transportConnector uri="tcp://` + address + `"/></transportConnectors>
			</broker>`,
	} {
		must.OK(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	cmd := broker.Command(t, "start", filepath.Join(dir, "activemq.xml"))
	cmd.Dir = dir
	t.Cleanup(child.Start(t, cmd).Kill)
	repeatUntil(t, exitDone, `is healthy`, always("health", "--strict"))
	for _, user := range []string{"ann", "bob"} {
		// The logins are held until the test ends.
		go client.Dial(t.Context(), "tcp://"+address, client.WithLogin(user, "p")) //nolint:errcheck
	}
	eventually(t, `(?:"reason": "LOGIN_UNAVAILABLE".*){2}"byCause"`, "explain", "--json")
	expect(t, exitDone, `\AOn broker j: 1 critical\.`, "explain")
	expect(t, exitFailed, `is running, with \d critical`, "health", "--strict")
	expect(t, exitDone, `is running, with \d critical`, "health")
}
