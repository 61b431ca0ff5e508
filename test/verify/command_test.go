package verify

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"hopwire/client"
	"hopwire/internal/cli/verify"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// patient are the flags for a busy machine. A sixth of the wait is the limit of each probe.
var patient = "--wait=" + (6 * wait.Timeout).String()

// process is hopwire verify as a user runs it.
type process struct {
	*child.Process
	t      *testing.T
	out    bytes.Buffer
	errors string // the name of the file with its standard error
}

func launch(t *testing.T, args ...string) *process {
	p := &process{t: t, errors: filepath.Join(t.TempDir(), "errors")}
	file := must.Get(os.Create(p.errors))(t)
	defer file.Close()
	cmd := broker.Command(t, append([]string{"verify"}, args...)...)
	cmd.Stdout = &p.out
	cmd.Stderr = file
	p.Process = child.Start(t, cmd)
	return p
}

func (p *process) said() string { return string(must.Get(os.ReadFile(p.errors))(p.t)) }

func (p *process) awaitLine(text string) {
	p.t.Helper()
	wait.For(p.t, wait.Timeout, "printed: "+text, func() (string, bool) {
		return p.said(), strings.Contains(p.said(), text)
	})
}

// expectExit waits for the end, and returns the standard output.
func (p *process) expectExit(want int) string {
	p.t.Helper()
	if code := p.Wait(p.t); code != want {
		p.t.Fatalf("exit code = %d, want %d\n%s%s", code, want, p.said(), &p.out)
	}
	return p.out.String()
}

func (p *process) report(exitCode int) *verify.Report {
	p.t.Helper()
	var report verify.Report
	must.OK(p.t, json.Unmarshal([]byte(p.expectExit(exitCode)), &report))
	return &report
}

func TestAnInterruptDrainsAndReportsAfterAKill(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true,
		Attributes: `schedulerSupport="false"`})
	p := launch(t, b.URL(), "--duration=1h", patient)
	p.awaitLine("Ctrl-C ends early")
	b.Kill9()
	p.awaitLine(b.URL() + " is gone")
	b.Restart()
	p.awaitLine(b.URL() + " is back")
	p.awaitLine("under way")
	must.OK(t, p.Signal(syscall.SIGINT))
	out := p.expectExit(0)
	for _, want := range []string{"\nqueue  ", "\ntotal  ", "\nPASSED.", "has no scheduler",
		`add <policyEntry queue="hopwire.verify.*.outbox" duplicateWindow="600000"/>`} {
		if !strings.Contains(out, want) {
			t.Errorf("the report lacks %q:\n%s", want, out)
		}
	}
}

func TestABrokerThatLosesItsDiskFails(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true})
	p := launch(t, b.URL(), "--duration=1h", "--wait=10s", "--only=queue", "--json")
	p.awaitLine("under way")
	b.Kill9()
	must.OK(t, os.RemoveAll(filepath.Join(b.Dir(), "data")))
	b.Restart()
	p.awaitLine("is back")
	must.OK(t, p.Signal(syscall.SIGINT))
	expectFinding(t, p.report(1), "lost", "LOST")
}

func TestABrokerThatRefusesTheApplicationsAfterARestartDoesNotPass(t *testing.T) {
	t.Parallel()
	b := broker.Start(t, broker.Hopwire, broker.Options{Persistent: true, Plugins: perms})
	p := launch(t, b.URL(), "--user=app", "--password=second-secret", "--prefix=team", "--only=queue",
		"--duration=1h", "--wait=5s", "--json")
	p.awaitLine("under way")
	file := filepath.Join(b.Dir(), "activemq.xml")
	readOnly := bytes.ReplaceAll(must.Get(os.ReadFile(file))(t), []byte(`write="apps"`), nil)
	must.OK(t, os.WriteFile(file, readOnly, 0o644))
	b.Restart()
	p.awaitLine("starts again after an error")
	must.OK(t, p.Signal(syscall.SIGINT))
	expectVerdict(t, p.report(3), verify.Incomplete)
}

// permissions lets admin do everything, and app use only the queues below team.
const perms = `<simpleAuthenticationPlugin><users>
<authenticationUser username="admin" password="first-secret" groups="admins"/>
<authenticationUser username="app" password="second-secret" groups="apps"/>
</users></simpleAuthenticationPlugin>
<authorizationPlugin><map><authorizationMap><authorizationEntries>
<authorizationEntry queue="&gt;" read="admins" write="admins" admin="admins"/>
<authorizationEntry topic="&gt;" read="admins" write="admins" admin="admins"/>
<authorizationEntry queue="team.&gt;" read="apps" write="apps" admin="apps"/>
<authorizationEntry topic="ActiveMQ.Advisory.&gt;" read="apps" write="apps" admin="apps"/>
</authorizationEntries><tempDestinationAuthorizationEntry>
<tempDestinationAuthorizationEntry read="admins" write="admins" admin="admins"/>
</tempDestinationAuthorizationEntry></authorizationMap></map></authorizationPlugin>`

func TestItRunsWhatThePermissionsAllowOverTLSAndLeavesNothing(t *testing.T) {
	t.Parallel()
	for _, kind := range []broker.Kind{broker.Hopwire, broker.ActiveMQ, broker.ActiveMQ6} {
		t.Run(kind.String(), func(t *testing.T) {
			t.Parallel()
			ca := certs.NewCA(t, "ca")
			b := broker.Start(t, kind, broker.Options{Persistent: true, Attributes: withScheduler,
				Plugins: perms, TLS: "ssl",
				Elements: certs.SSLContext(t, ca.Issue("CN=localhost", certs.Hosts("localhost")), ca)})
			trust := certs.File(t, "ca.pem", ca.CertificatePEM())
			as := func(user, password, prefix string) *process {
				return launch(t, b.TLSURL("localhost"), "--ca", trust, "--user", user, "--password", password,
					"--prefix", prefix, "--duration=3s", "--redeploy=2s", "--json", patient)
			}
			expectSkipped := func(report *verify.Report, want string) {
				t.Helper()
				var skipped []string
				for _, row := range report.Applications {
					if row.Skipped != "" {
						skipped = append(skipped, row.Name)
					}
				}
				if got := strings.Join(skipped, " "); got != want {
					t.Errorf("skipped = %q, want %q: %+v", got, want, report.Applications)
				}
				expectNothingLeft(t, report, b.URL(), client.WithLogin("admin", "first-secret"))
			}
			expectSkipped(as("admin", "first-secret", "team").report(0), "outbox")
			expectSkipped(as("app", "second-secret", "team").report(0),
				"requests durable virtual-topic outbox")

			for want, p := range map[string]*process{
				"no application can run":      as("app", "second-secret", "other"),
				"check --user and --password": as("app", "wrong-secret", "team"),
			} {
				p.expectExit(1)
				if said := p.said(); !strings.Contains(said, want) || strings.Contains(said, "-secret") {
					t.Errorf("error = %q, want %q and no password", said, want)
				}
			}
		})
	}
}

func TestABadCommandLineGetsOneLine(t *testing.T) {
	t.Parallel()
	closed := broker.New(t, broker.Hopwire, broker.Options{}).URL()
	for _, c := range []struct {
		args, want string
		code       int
	}{
		{"--prefix=orders,x", "is not valid", 2},
		{"--prefix=>", "is not valid", 2},
		{"--only=queues", "use queue, transactions", 2},
		{"--rate=0", "use 1 to 10000", 2},
		{"--rate=10001", "use 1 to 10000", 2},
		{"--rate=10000 --duration=201s", "lower --rate or --duration", 2},
		{"--rate=10000 --duration=200s", "connection refused", 3},
		{closed + "?jms.password=a,b)", "connection refused", 3},
		{"127.0.0.1:1", "the scheme is missing", 2},
		{"failover:(" + closed, "not closed", 2},
	} {
		p := launch(t, append(strings.Fields(c.args), closed)...)
		p.expectExit(c.code)
		if said := p.said(); !strings.Contains(said, c.want) || strings.Count(said, "\n") != 1 {
			t.Errorf("%s: error = %q, want one line with %q", c.args, said, c.want)
		}
	}
}
