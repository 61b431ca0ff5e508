package docs

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/sandbox"
	"hopwire/test/kit/wait"
)

// An operator follows docs/start/production.md in an empty directory.
type operator struct {
	reader
	kind string // the flag of hopwire init
}

// shell runs a script, and returns its output. A failed command fails the test.
func (o *operator) shell(script string) string {
	o.t.Helper()
	ctx, cancel := context.WithTimeout(o.t.Context(), maxWait)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-ec", script)
	cmd.Dir, cmd.WaitDelay = o.dir, time.Second
	out, err := cmd.CombinedOutput()
	if err != nil {
		o.t.Fatalf("%s\n%v\n%s", script, err, out)
	}
	return string(out)
}

// section runs each sh block below a heading, and expects the text blocks in their output.
func (o *operator) section(heading string) {
	o.t.Helper()
	current, ran := "", false
	for _, match := range step.FindAllStringSubmatch(o.page, -1) {
		part := func(name string) string { return match[step.SubexpIndex(name)] }
		switch {
		case part("heading") != "":
			current = part("heading")
		case current != heading:
		case part("kind") == "sh":
			o.output = o.shell(strings.ReplaceAll(part("text"), "--replicated", o.kind))
			ran = true
		case part("kind") == "text":
			o.expect(part("text"))
		}
	}
	if !ran {
		o.t.Fatalf("the page has no commands below %q", heading)
	}
}

func TestTheProductionPageWorksForAReplicatedGroup(t *testing.T) {
	followProduction(t, "--replicated")
}

func TestTheProductionPageWorksForAMesh(t *testing.T) { followProduction(t, "--mesh") }

func followProduction(t *testing.T, kind string) {
	need.Slow(t)
	need.JMS6(t)
	if _, entered := sandbox.Entered(t); !entered {
		t.Parallel()
		sandbox.Repeat(t, "")
		return
	}
	startHosts(t)
	o := &operator{reader{t: t, dir: t.TempDir(), page: read(t, "docs/start/production.md")}, kind}
	o.section("1. Write the files")
	o.section("2. Start the brokers")
	o.section("3. Connect")
	if kind == "--replicated" { // where two of the three hosts relay a client
		o.runPrograms()
	}
	o.checkLogins()

	java := o.connectJava()
	sent := java.Send("queue://java", 50, "before {}")
	o.addUser()
	o.section("Add a host")
	o.awaitFourthHost()
	before := o.certificates()
	o.section("Renew the certificates")
	wait.For(t, wait.Timeout, "new certificates on all hosts", func() (string, bool) {
		now := o.certificates()
		isOld := func(serial string) bool { return slices.Contains(before, serial) }
		return fmt.Sprint(before, now), !slices.ContainsFunc(now, isOld)
	})
	if n := java.Interrupted(); n > 0 {
		t.Errorf("the Java client reconnected %d times while the cluster was changed", n)
	}

	java = o.connectJava() // with the new URL
	o.section("4. Kill a broker")
	sent = append(sent, java.Send("queue://java", 50, "after {}")...)
	if java.Interrupted() == 0 {
		t.Error("the Java client's broker was not killed")
	}
	var received []string
	for _, m := range java.Consumer("queue://java").Wait(len(sent), wait.Timeout) {
		received = append(received, m.ID)
	}
	if !slices.Equal(slices.Sorted(slices.Values(received)), slices.Sorted(slices.Values(sent))) {
		t.Errorf("the Java client received %q, want %q", received, sent)
	}
}

// file returns the content of a file below the cluster's directory.
func (o *operator) file(name string) string {
	return strings.TrimSpace(string(must.Get(os.ReadFile(filepath.Join(o.dir, "prod", name)))(o.t)))
}

func (o *operator) connectJava() *jms.Conn {
	url := regexp.MustCompile("failover:[^`]+").FindString(o.file("applications/README.md"))
	url += "&randomize=false" // in a mesh, the first host is one that the page kills
	return must.Get(jms.Start(o.t, jms.V6).Dial(jms.ConnectOptions{URL: url, User: "app",
		Password:   o.file("applications/password"),
		TrustStore: filepath.Join(o.dir, "prod/applications/truststore.p12")}))(o.t)
}

// runPrograms runs the commands of the applications' README. The clients of make deps take the
// place of those that it tells the reader to download.
func (o *operator) runPrograms() {
	t := o.t
	must.OK(t, os.Symlink(need.Python(t, "stomp"), "/mnt/bin/python3"))
	o.shell(fmt.Sprintf("cd prod/applications; ln -s %q; go work init %q",
		filepath.Join(need.Node(t), "node_modules"), must.Get(filepath.Abs(root))(t)))
	programs := map[string]struct{ lib, prints string }{
		"Hopwire's commands": {prints: "hello"},
		"Java":               {need.JMS6(t), "hello from Java"},
		"Spring Boot":        {need.SpringBoot(t), "hello from Spring"},
		"Python":             {prints: "hello from Python"},
		"Node.js":            {prints: "hello from Node.js"},
		"Go":                 {prints: "hello from Go"},
	}
	rows := regexp.MustCompile("(?m)^\\| ([^|]+) \\|[^|]*\\| `(.*)` \\|$").
		FindAllStringSubmatch(o.file("applications/README.md"), -1)
	if len(rows) != len(programs) {
		t.Fatalf("the README has %d programs, want %d", len(rows), len(programs))
	}
	for _, row := range rows {
		p := programs[row[1]]
		script := "cd prod/applications; . ./env.sh; "
		if p.lib != "" {
			script += fmt.Sprintf("ln -sfn %q lib; ", p.lib)
		}
		// A program that has not acknowledged its message would leave it for the next.
		out := o.shell(script + row[2])
		if p.prints == "" || !strings.Contains(out, p.prints+"\n") {
			t.Errorf("%s printed %q, want %q", row[2], out, p.prints)
		}
	}
	need.Mosquitto(t, "mosquitto_pub")
	o.shell(`for host in mq1 mq2 mq3; do mosquitto_pub -h $host -p 8883 -u app -t t -m hello -q 1 \
		-P "$(cat prod/applications/password)" --cafile prod/applications/ca.pem && exit; done; false`)
}

// console are the flags that reach a host's HTTP port.
const console = " --url https://admin@mq1:8161 --ca prod/admin/ca.pem" +
	" --password-file prod/admin/console-password"

// checkLogins checks that nothing works without the passwords.
func (o *operator) checkLogins() {
	for script, want := range map[string]string{
		". prod/applications/env.sh; hopwire send greetings x --password wrong":     "password",
		". prod/applications/env.sh; HOPWIRE_BROKER_USER= hopwire send greetings x": "password",
		"hopwire status --url https://mq1:8161 --ca prod/admin/ca.pem":              "login",
	} {
		if out := o.shell("! (" + script + ")"); !strings.Contains(out, want) {
			o.t.Errorf("%s printed %q, want a refusal with %q", script, out, want)
		}
	}
}

// addUser adds a user with the rights of the file's example.
func (o *operator) addUser() {
	o.shell(`cd prod/mq1/conf; echo shop.password=x7Kq2mZp >> credentials.properties
		user='<authenticationUser username="shop" password="${shop.password}" groups="shop"/>'
		entry=$(grep -o '<authorizationEntry queue="orders.*' activemq.xml)
		sed -i "s,<users>,&$user,; s,<authorizationEntries>,&$entry," activemq.xml`)
	o.section("Add a user, or change rights and limits")
	const send = ". prod/applications/env.sh; hopwire send --user shop --password x7Kq2mZp "
	// In a mesh, each command may reach another host.
	for script, want := range map[string]string{"orders.new x": "sent", "other x": "not authorized"} {
		wait.For(o.t, wait.Timeout, send+script+" to print "+want, func() (string, bool) {
			out := o.shell(send + script + " || true")
			return out, strings.Contains(out, want)
		})
	}
}

// awaitFourthHost waits until the new host is a full part of the cluster.
func (o *operator) awaitFourthHost() {
	command, want := "hopwire members", `mq4:61619 +slave +ok`
	if o.kind == "--mesh" {
		command, want = "hopwire map", `mq4`
	}
	wait.For(o.t, wait.Timeout, command+" to show mq4", func() (string, bool) {
		out := o.shell(command + console)
		return out, regexp.MustCompile(want).MatchString(out)
	})
}

// certificates returns the serial number that each host shows on its console's port. The handshake
// verifies the certificate, with the applications' trust store.
func (o *operator) certificates() (serials []string) {
	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(o.file("applications/ca.pem")))
	for _, host := range hostNames {
		dialer := tls.Dialer{Config: &tls.Config{RootCAs: trusted}}
		conn := must.Get(dialer.DialContext(o.t.Context(), "tcp", host+":8161"))(o.t)
		certificate := conn.(*tls.Conn).ConnectionState().PeerCertificates[0]
		serials = append(serials, certificate.SerialNumber.String())
		conn.Close()
	}
	return serials
}
