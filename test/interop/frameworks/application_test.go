package frameworks

import (
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// startPair starts two brokers with a duplex bridge and default settings.
func startPair(t *testing.T) (a, b *broker.Broker) {
	t.Helper()
	b = broker.Start(t, broker.Hopwire, broker.Options{Name: "b", Persistent: true})
	a = broker.Start(t, broker.Hopwire, broker.Options{Name: "a", Persistent: true,
		Connectors: []broker.Connector{{Name: "ab", URI: broker.Static(b),
			Attributes: `duplex="true"`}}})
	return a, b
}

// failover returns a URL with which a client comes back soon after a restart of its broker.
func failover(b *broker.Broker) string {
	return "failover:(" + b.URL() + ")?maxReconnectDelay=500"
}

func jarsIn(dir string) string { return filepath.Join(dir, "*") }

// compile compiles the sources that a pattern matches, and returns their class path with libraries.
func compile(t *testing.T, pattern string, libraries ...string) string {
	t.Helper()
	classes := t.TempDir()
	classpath := strings.Join(append([]string{classes}, libraries...), string(filepath.ListSeparator))
	args := []string{"-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none", "-parameters",
		"-d", classes, "-cp", classpath}
	sources := must.Get(filepath.Glob(pattern))(t)
	out, err := exec.Command("javac", slices.Concat(args, sources)...).CombinedOutput()
	if err != nil {
		t.Fatalf("javac: %v\n%s", err, out)
	}
	return classpath
}

// application is a Java program that reads lines, and reports events as lines "WORD TEXT".
type application struct {
	*child.Process
	t      *testing.T
	input  io.Writer
	output wait.Output
}

// run starts an application. args are its main class and that class's arguments.
func run(t *testing.T, classpath string, args ...string) *application {
	t.Helper()
	jvm := []string{"-Xmx256m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-cp", classpath}
	cmd := exec.Command("java", slices.Concat(jvm, args)...)
	a := &application{t: t, input: must.Get(cmd.StdinPipe())(t)}
	cmd.Stdout = &a.output
	cmd.Stderr = &a.output
	a.Process = child.Start(t, cmd)
	t.Cleanup(func() {
		a.Kill()
		if text := a.output.String(); t.Failed() {
			t.Logf("%v, the end of its output:\n%s", args, text[max(0, len(text)-8<<10):])
		}
	})
	return a
}

func (a *application) enter(lines ...string) {
	a.t.Helper()
	_, err := fmt.Fprintln(a.input, strings.Join(lines, "\n"))
	must.OK(a.t, err)
}

// reported returns the texts of the complete lines so far that begin with a word.
func (a *application) reported(word string) (texts []string) {
	for line := range strings.Lines(a.output.String()) {
		rest, found := strings.CutPrefix(line, word+" ")
		if text, complete := strings.CutSuffix(rest, "\n"); found && complete {
			texts = append(texts, text)
		}
	}
	return texts
}

// await waits until n lines have begun with a word, and returns their texts.
func (a *application) await(word string, n int) (texts []string) {
	a.t.Helper()
	wait.For(a.t, wait.Timeout, fmt.Sprintf("%d lines with %q", n, word), func() (string, bool) {
		if !a.Running() {
			a.t.Fatalf("the application has ended: %v", a.Err())
		}
		texts = a.reported(word)
		return fmt.Sprint(texts), len(texts) >= n
	})
	return texts
}

// ledger has the bodies of the messages that a test has sent.
type ledger []string

// add returns n new bodies.
func (l *ledger) add(n int) []string {
	for range n {
		*l = append(*l, fmt.Sprintf("m%d", len(*l)))
	}
	return (*l)[len(*l)-n:]
}

// check fails unless got has each body exactly once.
func (l *ledger) check(t *testing.T, what string, got []string) {
	t.Helper()
	if !slices.Equal(slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(*l))) {
		t.Errorf("%s: %d messages of %d: %v", what, len(got), len(*l), got)
	}
}

// awaitSize waits until a queue has n messages, counting those that are not acknowledged yet.
func awaitSize(t *testing.T, b *broker.Broker, queue string, n int) {
	t.Helper()
	what := fmt.Sprintf("%d messages in %s on %s", n, queue, b.Name())
	wait.For(t, wait.Timeout, what, func() (string, bool) {
		s := b.Queue(queue)
		return fmt.Sprintf("%+v", s), s.Size == n
	})
}
