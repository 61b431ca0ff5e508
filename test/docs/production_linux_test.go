package docs

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"hopwire/internal/server"
	"hopwire/test/interop/jms"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/sandbox"
	"hopwire/test/kit/wait"
)

// operatorPages are the pages about a cluster. No two of their headings with commands are equal.
var operatorPages = []string{"docs/start/production.md", "docs/operating/cluster.md",
	"docs/operating/deploy.md", "docs/networks/linking.md", "docs/operating/migrated-hosts.md"}

// An operator follows the operatorPages in an empty directory.
type operator struct {
	reader
	kind string // the flag of hopwire init
}

// newOperator repeats the test in a sandbox. There it returns an operator with three machines.
func newOperator(t *testing.T, kind string) (o *operator, entered bool) {
	need.Slow(t)
	need.JMS6(t)
	need.SSH(t)
	need.OpenSSL(t)
	need.PackageTool(t, "dpkg-deb")
	_, entered = sandbox.Entered(t)
	if !entered {
		t.Parallel()
		// The sandbox has no network, and the Go example runs in a workspace. Unlike a build of this
		// module, a workspace reads the go.mod file of every indirect dependency.
		runScript(t, "go mod graph >/dev/null")
		sandbox.Repeat(t, "")
		return nil, false
	}
	o = &operator{reader{t: t, dir: t.TempDir()}, kind}
	for _, page := range operatorPages {
		o.page += read(t, page)
	}
	prepareNetwork(t)
	o.buildPackage(server.Version, "/mnt/bin/hopwire")
	for _, name := range hostNames[:3] {
		startHost(t, name)
	}
	return o, true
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

// section runs each sh block below a heading, and expects the text blocks in their output. It
// puts each line of an xml block beside its like in the shared file.
func (o *operator) section(heading string) {
	o.t.Helper()
	current := ""
	commands := 0
	begun := time.Now()
	for _, match := range step.FindAllStringSubmatch(o.page, -1) {
		part := func(name string) string { return match[step.SubexpIndex(name)] }
		switch {
		case part("heading") != "":
			current = part("heading")
		case current != heading:
		case part("kind") == "sh":
			o.output = o.shell(strings.ReplaceAll(part("text"), "--replicated --hosts mq1",
				o.kind+" --hosts mq1"))
			commands += strings.Count(part("text"), "\n")
		case part("kind") == "xml":
			for line := range strings.Lines(part("text")) {
				like := map[string]string{"<authenticationUser": "</users>",
					"<authorizationEntry": "</authorizationEntries>"}[strings.Fields(line)[0]]
				o.edit(like, line+like)
			}
		case part("kind") == "text":
			o.expect(part("text"))
		}
	}
	if commands == 0 {
		o.t.Fatalf("the page has no commands below %q", heading)
	}
	o.t.Logf("%s: %d commands, %.0f s", heading, commands, time.Since(begun).Seconds())
}

// edit replaces a text in the shared activemq.xml.
func (o *operator) edit(old, text string) {
	o.t.Helper()
	xml := o.file("shared/activemq.xml")
	if old == "" || !strings.Contains(xml, old) {
		o.t.Fatalf("activemq.xml does not have %q", old)
	}
	must.OK(o.t, os.WriteFile(filepath.Join(o.dir, "prod/shared/activemq.xml"),
		[]byte(strings.Replace(xml, old, text, 1)+"\n"), 0o600))
}

// prints runs a script, whose output must match a pattern.
func (o *operator) prints(script, pattern string) {
	o.t.Helper()
	out := o.shell(script)
	if !regexp.MustCompile("(?s)" + pattern).MatchString(out) {
		o.t.Fatalf("%s printed\n%s\nwant %s", script, out, pattern)
	}
}

// await repeats a script until its output matches a pattern.
func (o *operator) await(script, pattern string) {
	o.t.Helper()
	wait.Sparingly(o.t, wait.Timeout, script+" to print "+pattern, func() (string, bool) {
		out := o.shell(script + " || true")
		return out, regexp.MustCompile("(?s)" + pattern).MatchString(out)
	})
}

func TestTheProductionPageWorksForAReplicatedGroup(t *testing.T) {
	followProduction(t, "--replicated")
}

func TestTheProductionPageWorksForAMesh(t *testing.T) { followProduction(t, "--mesh") }

func followProduction(t *testing.T, kind string) {
	o, entered := newOperator(t, kind)
	if !entered {
		return
	}
	o.section("1. Write the files")
	o.section("2. Start the brokers")
	o.section("3. Connect")
	if kind == "--replicated" { // where two of the three hosts relay a client
		o.runPrograms()
	}
	o.checkLogins()
	if kind == "--replicated" {
		o.linkSpokes()
	}
	o.prints(asApplication+"hopwire verify --duration 8s & hopwire deploy --restart prod; wait $!",
		"3 restarted")

	java := o.connectJava()
	sent := java.Send("queue://java", 50, "before {}")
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

func (o *operator) connectJava(options ...string) *jms.Conn {
	url := regexp.MustCompile("failover:[^`]+").FindString(o.file("applications/README.md"))
	url += "&randomize=false" // in a mesh, the first host is one that the page kills
	url += strings.Join(options, "")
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
		"Node.js with AMQP":  {prints: "hello over AMQP"},
		"Go":                 {prints: "hello from Go"},
	}
	rows := regexp.MustCompile("(?m)^\\| ([^|]+) \\|[^|]*\\| `(.*)` \\|$").
		FindAllStringSubmatch(o.file("applications/README.md"), -1)
	if len(rows) != len(programs) {
		t.Fatalf("the README has %d programs, want %d", len(rows), len(programs))
	}
	var greeters []greeter
	for _, row := range rows {
		p := programs[row[1]]
		script := "cd prod/applications; . ./env.sh; "
		if p.lib != "" {
			script += fmt.Sprintf("ln -sfn %q lib; ", p.lib)
		}
		out := o.shell(script + row[2])
		if p.prints == "" || !strings.Contains(out, p.prints+"\n") {
			t.Errorf("%s printed %q, want %q", row[2], out, p.prints)
		}
		awaitGreetings(t, 0, func() string { return o.shell(asAdmin + "hopwire status --json") })
		if strings.HasPrefix(p.prints, "hello from") {
			greeters = append(greeters, greeter{script: script + row[2], prints: p.prints})
		}
	}
	o.greetEachOther(greeters)
	// On a broker's own machine, stomp.py would first dial loopback without TLS. The message that it
	// leaves in place of the earlier one must be text for the next program. stomp.py prints a warning
	// if the broker closes without TLS's close_notify, which happens when both close at once.
	o.prints(`cd prod/applications; . ./env.sh; hopwire send greetings earlier
		nsenter --net --uts --target "$(cat /mnt/hosts/mq1.pid)" python3 hello.py; node hello.mjs
		hopwire consumer greetings --messageCount 1`,
		`earlier\n(EOF occurred in violation of protocol [^\n]*\n)?hello from Python\n.*hello from Node`)
	o.shell("! grep 'plain text' /mnt/hosts/mq1.log")
	need.Mosquitto(t, "mosquitto_pub")
	o.shell(`for host in mq1 mq2 mq3; do mosquitto_pub -h $host -p 8883 -u app -t t -m hello -q 1 \
		-P "$(cat prod/applications/password)" --cafile prod/applications/ca.pem && exit; done; false`)
}

// greeter is a sample program, which sends its greeting and prints the oldest one in the queue.
type greeter struct{ script, prints string }

// greetEachOther lets each program receive the greeting of each other program. Spring Boot is left
// out, because it starts slowly and has the same client as Java.
func (o *operator) greetEachOther(all []greeter) {
	all = slices.DeleteFunc(all, func(g greeter) bool { return g.prints == "hello from Spring" })
	waiting := "first"
	o.shell(asApplication + "hopwire send greetings " + waiting)
	// In this order, each of the four programs follows each other one once.
	for _, i := range []int{0, 1, 0, 2, 0, 3, 1, 2, 1, 3, 2, 3, 0} {
		if out := o.shell(all[i].script); !slices.Contains(strings.Split(out, "\n"), waiting) {
			o.t.Errorf("%s printed %q, want %q", all[i].script, out, waiting)
		}
		waiting = all[i].prints
		awaitGreetings(o.t, 1, func() string { return o.shell(asAdmin + "hopwire status --json") })
	}
	o.prints(asApplication+"hopwire consumer greetings --messageCount 1", waiting)
}

// These begin a script.
const (
	asAdmin       = ". prod/admin/env.sh; "
	asApplication = ". prod/applications/env.sh; "
)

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
