package monitoring

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"hopwire/client"
	"hopwire/internal/server"
	"hopwire/test/kit/certs"
	"hopwire/test/kit/inproc"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

// java returns a command for a JVM that starts quickly.
func java(t testing.TB, args ...string) *exec.Cmd {
	ctx, cancel := context.WithTimeout(t.Context(), wait.Timeout)
	t.Cleanup(cancel)
	return exec.CommandContext(ctx, "java", slices.Concat(quickJVM, args)...)
}

var quickJVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}

// compareJMX runs one Java program against both brokers.
func compareJMX(t *testing.T, activeMQ, hopwire *site) {
	cmd := java(t, "-cp", filepath.Join(need.ActiveMQ6(t), "*"), "testdata/Views.java",
		activeMQ.jmx, activeMQ.openWire, hopwire.jmx, hopwire.openWire)
	var errs strings.Builder
	cmd.Stderr = &errs
	out, err := cmd.Output()
	transcripts := strings.Split(accidental.ReplaceAllString(string(out), "#"), "\nend\n")
	if err != nil || len(transcripts) != 3 {
		t.Fatalf("the program ended with %v and printed\n%s\n%s", err, out, &errs)
	}
	want, got := strings.Split(transcripts[0], "\n"), strings.Split(transcripts[1], "\n")
	if len(got) != len(want) {
		t.Fatalf("Hopwire:\n%s\nActiveMQ:\n%s", transcripts[1], transcripts[0])
	}
	for i := range want {
		isMeantToFail := strings.HasPrefix(want[i], "no ")
		if got[i] != want[i] || strings.Contains(got[i], " throws ") != isMeantToFail {
			t.Errorf("Hopwire:  %s\nActiveMQ: %s", got[i], want[i])
		}
	}
	if t.Failed() {
		t.Log(&errs)
	}
}

// operator is a running testdata/Operator.java.
type operator struct {
	t   testing.TB
	in  io.Writer
	out *bufio.Reader
}

func startOperator(t *testing.T, options ...string) operator {
	return startProgram(t, append(options, "testdata/Operator.java")...)
}

// startProgram starts a Java program that answers each line of its input with one line.
func startProgram(t *testing.T, args ...string) operator {
	cmd := exec.CommandContext(t.Context(), "java", slices.Concat(quickJVM, args)...)
	cmd.Stderr = t.Output()
	in, out := must.Get(cmd.StdinPipe())(t), must.Get(cmd.StdoutPipe())(t)
	must.OK(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the test kills it
	return operator{t, in, bufio.NewReader(out)}
}

func (o operator) ask(words ...string) string {
	o.t.Helper()
	must.Get(fmt.Fprintln(o.in, strings.Join(words, " ")))(o.t)
	return strings.TrimSpace(must.Get(o.out.ReadString('\n'))(o.t))
}

// expect requires that the answer to a command matches a regular expression.
func (o operator) expect(want string, words ...string) {
	o.t.Helper()
	if got := o.ask(words...); !regexp.MustCompile(want).MatchString(got) {
		o.t.Errorf("%s: got %s, want %s", words, got, want)
	}
}

const done = "^done$"

func jmxPort(s *site) string {
	return regexp.MustCompile(`:(\d+)/jmxrmi`).FindStringSubmatch(s.jmx)[1]
}

// The subtests share one JVM.
func TestTheJMXPort(t *testing.T) {
	need.Slow(t)
	need.Java(t)
	t.Parallel()
	identity := certs.SelfSigned(t, "CN=a", certs.Hosts("127.0.0.1"))
	jvm := startOperator(t,
		"-Djavax.net.ssl.trustStore="+certs.File(t, "trust.jks", certs.JKS(nil, identity)))
	for name, test := range map[string]func(*testing.T, operator){
		"has the users and roles of the HTTP port": testJMXRoles,
		"obeys the authorization map":              testJMXPermissions,
		"reads jmx.password and jmx.access":        testJMXFiles,
		"refuses what it does not serve":           testJMXRefusals,
		"says that a slave is one":                 testJMXOnASlave,
		"names its public address":                 testJMXPublicAddress,
		"serves TLS": func(t *testing.T, o operator) {
			s := startServing(t, configuration("a", inMemory, certs.SSLContext(t, identity)),
				server.Options{JMX: server.JMXOptions{Address: "ssl://127.0.0.1:0"}})
			o.expect("SslRMIClientSocketFactory", "stub", jmxPort(s))
			for _, how := range []string{"connect", "connect-tls"} {
				o.expect(done, how, s.jmx)
				o.expect("^a$", "get", brokerBean, "BrokerName")
			}
		},
	} {
		t.Run(name, func(t *testing.T) { test(t, operator{t, jvm.in, jvm.out}) })
	}
}

var anyJMXPort = server.JMXOptions{Address: "127.0.0.1:0"}

func testJMXPermissions(t *testing.T, o operator) {
	xml := configuration("a", inMemory, `<destinations><queue physicalName="Q"/>
		<queue physicalName="OTHER"/></destinations><plugins><simpleAuthenticationPlugin><users>
		<authenticationUser username="ray" password="r4y" groups="red"/></users>
		</simpleAuthenticationPlugin><authorizationPlugin><map><authorizationMap><authorizationEntries>
		<authorizationEntry queue="Q" read="red" write="red" admin="red"/>
		</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>`)
	users := certs.File(t, "users", []byte("ray: r4y, red, hopwire-operator"))
	for _, users := range []string{users, ""} { // without users, the port takes those of the broker
		s := startServing(t, xml, server.Options{JMX: anyJMXPort, HTTP: server.HTTPOptions{Users: users}})
		o.expect(done, "connect", s.jmx, "ray", "r4y")
		o.expect(done, "invoke", queueBean+"Q", "sendTextMessage", "x")
		o.expect("^1 elements$", "invoke", queueBean+"Q", "browse")
		o.expect(done, "invoke", queueBean+"Q", "purge")
		o.expect("SecurityException: .* permission read", "invoke", queueBean+"OTHER", "browse")
		o.expect("SecurityException: .* read and admin", "invoke", queueBean+"OTHER", "purge")
		o.expect("SecurityException: .* admin role", "stop", brokerBean)
		if users == "" {
			o.expect(done, "connect", s.jmx)
			o.expect("^0$", "get", queueBean+"Q", "QueueSize")
			o.expect("SecurityException: .* demands logins", "invoke", queueBean+"Q", "browse")
		}
	}
}

func testJMXRoles(t *testing.T, o operator) {
	users := certs.File(t, "users", []byte("ann: s3cret, admin\nvic: v1ewer, viewer"))
	s := startServing(t, configuration("a", inMemory, ""),
		server.Options{JMX: anyJMXPort, HTTP: server.HTTPOptions{Users: users}})
	s.connect("p").send(client.Queue("Q"), 2)
	o.expect("SecurityException: .* are required", "connect", s.jmx)
	o.expect("SecurityException: .* is wrong", "connect", s.jmx, "ann", "guess")

	o.expect(done, "connect", s.jmx, "vic", "v1ewer")
	o.expect("^2 elements$", "invoke", queueBean+"Q", "browse")
	const readOnly = "SecurityException: this login is read-only"
	o.expect(readOnly, "invoke", queueBean+"Q", "purge")
	o.expect(readOnly, "invoke", queueBean+"Q", "sendTextMessage", "x")
	o.expect(readOnly, "set", brokerBean, "MemoryLimit", "1000000")
	o.expect(readOnly, "stop", brokerBean)
	o.expect("^2$", "get", queueBean+"Q", "QueueSize")

	o.expect(done, "connect", s.jmx, "ann", "s3cret")
	o.expect(done, "invoke", queueBean+"Q", "purge")
	o.expect("^0$", "get", queueBean+"Q", "QueueSize")
	for _, line := range []string{`JMX login failed.*address=127\.0\.0\.1`,
		`operator action.*purge.*user ann, JMX client 127\.0\.0\.1`} {
		wait.For(t, wait.Timeout, line, func() (string, bool) {
			return s.log.String(), regexp.MustCompile(line).MatchString(s.log.String())
		})
	}
	if log := s.log.String(); strings.Contains(log, "s3cret") || strings.Contains(log, "guess") {
		t.Errorf("the log has a password:\n%s", log)
	}
}

func testJMXFiles(t *testing.T, o operator) {
	dir := t.TempDir()
	for name, text := range map[string]string{"jmx.password": "ann s3cret\nmon m0nitor\neve n0level",
		"jmx.access": "ann readwrite \\\n create javax.management.* unregister\nmon readonly"} {
		must.OK(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	s := startServing(t, configuration("a", inMemory, ""), server.Options{
		JMX: server.JMXOptions{Address: "0", PasswordFile: filepath.Join(dir, "jmx.password")}})
	o.expect("SecurityException", "connect", s.jmx, "eve", "n0level")
	o.expect(done, "connect", s.jmx, "ann", "s3cret")
	o.expect(done, "invoke", brokerBean, "addQueue", "Q")
	o.expect(done, "connect", s.jmx, "mon", "m0nitor")
	o.expect("^0$", "get", queueBean+"Q", "QueueSize")
	o.expect("SecurityException: .*readonly", "invoke", queueBean+"Q", "browse")
}

func testJMXRefusals(t *testing.T, o operator) {
	s := startServing(t, configuration("a", inMemory, ""), server.Options{JMX: anyJMXPort})
	o.expect("NotBoundException.*/jmxrmi|NameNotFound", "connect", s.jmx+"2")
	o.expect("AccessException: unbind is refused", "unbind", jmxPort(s))
	o.expect(done, "connect", s.jmx)
	o.expect("SecurityException: MBeans cannot be", "unregister", brokerBean)
	o.expect("NoSuchMethodException: gc is not an operation", "invoke", brokerBean, "gc")
	o.expect("SecurityException: .*cannot be added", "invoke", brokerBean, "addConnector", "vm://x")
	o.expect("IllegalArgumentException: .* sends no notifications", "listen", brokerBean)
	o.expect("UnsupportedOperationException: .*BinaryOpValueExp", "query")
	// Java cannot read a name with a line break, and would then fail to list any MBean.
	s.connect("p").send(client.Queue("two\nlines"), 1)
	o.expect(`^\[Ljavax.management.ObjectName`, "get", brokerBean, "Queues")
	o.expect("^1$", "get", queueBean+"two_lines", "QueueSize")
	o.expect("MBeanException.*Exception: .*selector", "invoke", queueBean+"two_lines", "browse", "=")
}

func testJMXOnASlave(t *testing.T, o operator) {
	text := strings.NewReplacer("{port}", "0", "{data}", t.TempDir()).
		Replace(configuration("a", "", ""))
	master := inproc.Start(t, text, server.Options{JMX: anyJMXPort})
	log := &wait.Output{}
	setup := inproc.Parse(t, text, server.Options{JMX: anyJMXPort, Log: inproc.Log(log)})
	ended := make(chan error, 1)
	go func() {
		b, err := setup.Start(t.Context())
		if err == nil {
			err = b.Wait()
		}
		ended <- err
	}()
	wait.For(t, wait.Timeout, "the slave waits", func() (string, bool) {
		return log.String(), strings.Contains(log.String(), "waiting as slave")
	})
	o.expect(done, "connect", regexp.MustCompile(`service:jmx:\S+jmxrmi`).FindString(log.String()))
	o.expect("^true$", "get", brokerBean, "Slave")
	const waits = "IllegalStateException: .*waits as a slave"
	o.expect(waits, "get", brokerBean, "TotalMessageCount")
	o.expect(waits, "invoke", brokerBean, "addQueue", "Q")

	inproc.Stop(t, master)
	wait.For(t, wait.Timeout, "the takeover", func() (string, bool) {
		got := o.ask("get", brokerBean, "Slave")
		return got, got == "false"
	})
	o.expect(done, "invoke", brokerBean, "addQueue", "Q")
	o.ask("stop", brokerBean) // the port may close before the answer, as a JVM's does
	must.OK(t, <-ended)
	if !strings.Contains(log.String(), "requested over JMX") {
		t.Errorf("the log does not say who has stopped the broker:\n%s", log)
	}
}

func testJMXPublicAddress(t *testing.T, o operator) {
	s := startServing(t, configuration("a", inMemory, ""), server.Options{
		JMX: server.JMXOptions{Address: "0", PublicAddress: "localhost"}})
	o.expect(`endpoint:\[localhost:`+jmxPort(s)+`\]`, "stub", jmxPort(s))
	// A client that gets a stub connects to it, so this one names the port of the first broker.
	mapped := startServing(t, configuration("b", inMemory, ""), server.Options{
		JMX: server.JMXOptions{Address: "0", PublicAddress: "127.0.0.1:" + jmxPort(s)}})
	o.expect(`endpoint:\[127.0.0.1:`+jmxPort(s)+`\]`, "stub", jmxPort(mapped))
}

func TestAJMXPortThatWouldBeUnsafeOrCannotWorkIsRefused(t *testing.T) {
	password := certs.File(t, "jmx.password", []byte("ann s3cret"))
	for want, o := range map[string]server.JMXOptions{
		"needs a login":                  {Address: "0.0.0.0:1099"},
		"write PORT, HOST:PORT":          {Address: "https://127.0.0.1"},
		"at most 65535":                  {Address: "70000"},
		"there is no key store":          {Address: "ssl://127.0.0.1"},
		"write HOST or HOST:PORT":        {Address: "1099", PublicAddress: "rmi://a:1"},
		"needs --jmx-password-file":      {Address: "1099", AccessFile: password},
		"name it with --jmx-access-file": {Address: "1099", PasswordFile: password},
		"gives the user no level":        {Address: "1099", PasswordFile: password, AccessFile: password},
	} {
		setup := inproc.Parse(t, strings.NewReplacer("{port}", "0", "{data}", t.TempDir()).
			Replace(configuration("a", inMemory, "")), server.Options{JMX: o})
		if _, err := setup.Check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: got %v, want %s", o, err, want)
		}
	}
}

func TestAFileThatAsksForJMXOpensNoPortAndNamesTheFlag(t *testing.T) {
	text := strings.NewReplacer("{port}", "0", "{data}", t.TempDir()).Replace(configuration("a",
		inMemory, `<managementContext><managementContext createConnector="true"/></managementContext>`))
	for _, o := range []server.JMXOptions{{}, anyJMXPort} {
		setup := inproc.Parse(t, text, server.Options{JMX: o})
		notices, url := strings.Join(setup.Notices(), "\n"), inproc.Run(t, setup).JMXURL()
		isAsked := o.Address != ""
		if (url != "") != isAsked || strings.Contains(notices, "start with --jmx PORT") == isAsked {
			t.Errorf("%+v: the URL is %q, and the notices are %q", o, url, notices)
		}
	}
}
