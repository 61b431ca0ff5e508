package joram

import (
	"bytes"
	"context"
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

//go:embed java
var sources embed.FS

// conforming is the number of conformance tests. ActiveMQ 5.17.2 passes all of them.
const conforming = 196

// maxWait is the timeout for one run of all tests, which normally takes half a minute.
const maxWait = 5 * time.Minute

func TestTheJMSConformanceTestsPass(t *testing.T) {
	s := prepare(t)
	for _, k := range []broker.Kind{broker.ActiveMQ, broker.Hopwire} {
		t.Run(k.String(), func(t *testing.T) {
			if k.Real() {
				need.Reference(t)
			}
			need.NoRepeat(t)
			t.Parallel()
			b := broker.Start(t, k, broker.Options{Persistent: true})
			conform(t, s.openWire, b.URL(), s.jar)
		})
	}
	for _, k := range []broker.Kind{broker.ActiveMQ6, broker.Hopwire} {
		for _, transformer := range []string{"native", "jms"} {
			t.Run(k.String()+" over AMQP with transformer "+transformer, func(t *testing.T) {
				if k.Real() || transformer != "native" {
					need.Soak(t)
				}
				need.NoRepeat(t)
				t.Parallel()
				b := broker.Start(t, k, broker.Options{Persistent: true,
					Protocols: []string{"amqp?transport.transformer=" + transformer}})
				conform(t, s.amqp, fmt.Sprint("amqp://127.0.0.1:", b.PortOf("amqp")), s.jar)
			})
		}
	}
}

// suite is the tests' jar, and the class paths that run it with each client.
type suite struct{ jar, openWire, amqp string }

func prepare(t *testing.T) suite {
	t.Helper()
	tests := need.Joram(t)
	openWire := classpath(filepath.Join(tests, "*"), filepath.Join(need.ActiveMQ(t), "lib", "*"))
	amqp := classpath(filepath.Join(need.Qpid(t), "*"), openWire)
	classes := compile(t, amqp)
	jars, err := filepath.Glob(filepath.Join(tests, "joram-jms-tests-*.jar"))
	if err != nil || len(jars) != 1 {
		t.Fatalf("the tests' jar in %s: %q, %v", tests, jars, err)
	}
	return suite{jars[0], classpath(classes, openWire), classpath(classes, amqp)}
}

func classpath(entries ...string) string {
	return strings.Join(entries, string(filepath.ListSeparator))
}

// conform runs the tests of a jar against the broker at a URL.
func conform(t *testing.T, classpath, url, jar string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), maxWait)
	defer cancel()
	var said, trouble bytes.Buffer
	cmd := exec.CommandContext(ctx, "java", "-Xmx512m", "-XX:+UseSerialGC",
		"-XX:TieredStopAtLevel=1", "-cp", classpath, "Conformance", url, jar)
	cmd.Stdout, cmd.Stderr = &said, &trouble
	if err := cmd.Run(); err != nil {
		t.Fatalf("%v\n%s\n%s", err, last(&said), last(&trouble))
	}
	run := 0
	for line := range strings.Lines(said.String()) {
		switch word, _, _ := strings.Cut(line, " "); word {
		case "run":
			run++
		case "failed":
			t.Error(strings.TrimSpace(line))
		}
	}
	if run != conforming {
		t.Errorf("%d tests were run, not %d", run, conforming)
	}
}

// last returns the last 20 lines of a program's output.
func last(b *bytes.Buffer) string {
	lines := strings.Split(b.String(), "\n")
	return strings.Join(lines[max(0, len(lines)-20):], "\n")
}

// compile compiles the test runner and returns its directory.
func compile(t *testing.T, classpath string) string {
	t.Helper()
	folder := t.TempDir()
	must.OK(t, os.CopyFS(folder, sources))
	java := filepath.Join(folder, "java")
	files, err := filepath.Glob(filepath.Join(java, "*.java"))
	must.OK(t, err)
	args := append([]string{"-J-XX:TieredStopAtLevel=1", "-nowarn", "-d", java, "-cp", classpath},
		files...)
	if text, err := exec.Command("javac", args...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return java
}
