package unittests

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

// isolate is the script that starts a JVM in its namespaces. ActiveMQ's tests use fixed ports,
// multicast and the names of foreign hosts, so each JVM has a network that leads nowhere. ActiveMQ
// does not multicast on loopback, and so that network has a pair of virtual devices too.
const isolate = `set -e
ip link add name near type veth peer name far
for device in lo near far; do ip link set $device up; done
ip address add 192.0.2.1/24 dev near
ip route add 224.0.0.0/4 dev near
hostname localhost
exec "$@"`

// outcome is how one method ended.
type outcome struct {
	word   string // passed, failed, or inside if the method needs the broker's Java objects
	method string // with its parameters, and with #N if it is the Nth of that name
	reason string
}

// pool lends JVMs that run hopwire.Run against one kind of broker. A JVM serves many classes,
// because its start takes longer than most of them.
type pool struct {
	owner     *testing.T // the test that the JVMs must not outlive
	kind      string     // hopwire or activemq
	classpath string
	binary    string

	mu   sync.Mutex
	idle []*jvm
}

type jvm struct {
	cmd     *exec.Cmd
	input   io.Writer
	results *bufio.Scanner
	log     *os.File
}

func (p *pool) take(t *testing.T) *jvm {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	if last := len(p.idle) - 1; last >= 0 {
		j := p.idle[last]
		p.idle = p.idle[:last]
		return j
	}
	dir, temp := p.owner.TempDir(), p.owner.TempDir()
	log, err := os.OpenFile(filepath.Join(temp, "log"), os.O_CREATE|os.O_RDWR|os.O_APPEND, 0o600)
	must.OK(t, err)
	cmd := exec.Command("unshare", "--map-root-user", "--net", "--uts", "--pid", "--mount-proc",
		"--kill-child", "sh", "-c", isolate, "sh", need.DebianJDK+"java",
		"-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:-UsePerfData",
		"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", // for a faster start
		"--add-opens=java.base/java.lang=ALL-UNNAMED", "-Djava.net.preferIPv4Stack=true",
		"-Dhopwire.binary="+p.binary, fmt.Sprint("-Dhopwire.seconds=", *seconds),
		"-Dbasedir="+dir, "-Djava.io.tmpdir="+temp, "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
		"-Dorg.apache.activemq.SERIALIZABLE_PACKAGES=*", "-cp", p.classpath, "hopwire.Run")
	cmd.Dir, cmd.Stderr = dir, log
	cmd.Env = append(os.Environ(), "HOPWIRE_RUNTIME_DIR="+need.ShortDir(p.owner))
	input, err := cmd.StdinPipe()
	must.OK(t, err)
	output, err := cmd.StdoutPipe()
	must.OK(t, err)
	must.OK(t, cmd.Start())
	j := &jvm{cmd: cmd, input: input, results: bufio.NewScanner(output), log: log}
	j.results.Buffer(nil, 64<<20)
	p.owner.Cleanup(j.end)
	return j
}

// end kills the JVM and, with its namespace, its brokers. A second call does nothing.
func (j *jvm) end() {
	_ = j.cmd.Process.Kill()
	_ = j.cmd.Wait()
	_ = j.log.Close()
}

// run runs the named methods of a class, or all if there are no names, and returns their outcomes
// and output. If a method ends the JVM, such as by its timeout, another JVM runs the rest.
func (p *pool) run(t *testing.T, class string, only []string) (all []outcome, output string) {
	t.Helper()
	var choice []string
	for _, method := range only {
		choice = append(choice, "+"+withoutRepeat(method))
	}
	for retried := false; ; {
		outcomes, text, ended := p.runOnce(t, class, choice)
		for _, o := range outcomes {
			if len(only) > 0 && !slices.Contains(only, o.method) {
				continue // another method of the same name, or the failure of the whole class
			}
			all = append(all, o)
			if o.word != "passed" {
				t.Logf("%s: %s %s: %.300s", p.kind, o.word, o.method, o.reason)
			}
		}
		output += text
		if ended {
			return all, output
		}
		before := len(choice)
		for _, o := range outcomes {
			if skip := "-" + withoutRepeat(o.method); !slices.Contains(choice, skip) {
				choice = append(choice, skip)
			}
		}
		if len(choice) > before {
			continue
		}
		if retried {
			t.Errorf("%s: the JVM ended outside a method:\n%.4000s", p.kind, text)
			return all, output
		}
		retried = true // a thread of an earlier class may have ended the idle JVM
	}
}

func (p *pool) runOnce(t *testing.T, class string, choice []string) (
	outcomes []outcome, output string, ended bool,
) {
	t.Helper()
	j := p.take(t)
	must.OK(t, j.log.Truncate(0))
	// If the JVM has ended, the results end too.
	_, _ = fmt.Fprintln(j.input, p.kind, class, strings.Join(choice, " "))
	outcomes, last := readOutcomes(j.results)
	text, err := os.ReadFile(j.log.Name())
	must.OK(t, err)
	if last == "end" {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.idle = append(p.idle, j)
	} else {
		j.end()
	}
	return outcomes, string(text), last != ""
}

// readOutcomes reads the lines of hopwire.Run for one class. last is the line that ends them, or ""
// if the JVM ended first. A method that was running then has failed.
func readOutcomes(lines *bufio.Scanner) (outcomes []outcome, last string) {
	running := ""
	for lines.Scan() {
		word, rest, _ := strings.Cut(lines.Text(), " ")
		method, reason, _ := strings.Cut(rest, " ")
		switch word {
		case "end":
			return outcomes, lines.Text()
		case "begin":
			running = method
		case "passed", "failed", "inside":
			running = ""
			outcomes = append(outcomes, outcome{word, method, reason})
		}
	}
	if running != "" {
		outcomes = append(outcomes, outcome{"failed", running, "timed out, or ended the JVM"})
	}
	return outcomes, ""
}

// withoutRepeat returns the name by which hopwire.Run selects a method.
func withoutRepeat(method string) string {
	name, _, _ := strings.Cut(method, "#")
	return name
}
