package unittests

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
)

var (
	update  = flag.Bool("update", false, "rewrite the results of the classes that run")
	seconds = flag.Int("seconds", 150, "the time that one method may take")
	binary  = flag.String("hopwire", "", "the program to test; by default it is built")
)

func TestActiveMQsOwnTests(t *testing.T) {
	jars := os.Getenv("ACTIVEMQ_TEST_JARS")
	need.Request(t, jars != "", "make unittests")
	need.Linux(t)
	need.Java(t)
	program := *binary
	if program == "" {
		var err error
		program, err = broker.Binary()
		must.OK(t, err)
	}
	classpath := compileStandIn(t, filepath.Join(jars, "*"))
	hopwire := &pool{owner: t, kind: "hopwire", classpath: classpath, binary: program}
	activeMQ := &pool{owner: t, kind: "activemq", classpath: classpath}
	var writing sync.Mutex
	for _, want := range readResults(t) {
		t.Run(want.name, func(t *testing.T) {
			t.Parallel()
			got := compare(t, want, hopwire, activeMQ)
			t.Log(got)
			if *update {
				writing.Lock()
				defer writing.Unlock()
				writeResult(t, got)
				return
			}
			isNew := func(method string) bool { return !slices.Contains(want.differ, method) }
			if got.passed < want.passed || slices.ContainsFunc(got.differ, isNew) {
				t.Errorf("the result is worse than that in %s: %s", resultsFile, want)
			}
		})
	}
}

// compare runs a class on Hopwire, and its failing methods on ActiveMQ. Many of the tests depend on
// timing, so a method differs only if it passes on ActiveMQ and fails on Hopwire a second time.
func compare(t *testing.T, listed class, hopwire, activeMQ *pool) class {
	t.Helper()
	name := "org.apache.activemq." + listed.name
	first, _ := hopwire.run(t, name, nil)
	result := class{area: listed.area, name: listed.name, passed: len(methods(first, "passed"))}
	var suspects []string
	if failed := methods(first, "failed"); len(failed) > 0 {
		control, _ := activeMQ.run(t, name, failed)
		suspects = methods(control, "passed")
	}
	if len(suspects) > 0 {
		second, output := hopwire.run(t, name, suspects)
		passed := methods(second, "passed")
		result.passed += len(passed)
		result.differ = slices.DeleteFunc(suspects, func(method string) bool {
			return slices.Contains(passed, method)
		})
		if len(result.differ) > 0 {
			t.Logf("the output of the second run:\n%s", output[:min(len(output), 64<<10)])
		}
	}
	result.unable = len(first) - result.passed - len(result.differ)
	return result
}

// methods returns the sorted names of the methods that have an outcome.
func methods(outcomes []outcome, word string) (names []string) {
	for _, o := range outcomes {
		if o.word == word {
			names = append(names, o.method)
		}
	}
	slices.Sort(names)
	return names
}

// compileStandIn compiles the java directory, and returns the class path for running the tests.
func compileStandIn(t *testing.T, jars string) string {
	t.Helper()
	sources, err := filepath.Glob(filepath.Join("java", "hopwire", "*.java"))
	must.OK(t, err)
	classes := t.TempDir()
	args := []string{"-J-XX:TieredStopAtLevel=1", "-proc:none", "-d", classes, "-cp", jars}
	javac := exec.Command(need.DebianJDK+"javac", append(args, sources...)...)
	if text, err := javac.CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	found, err := filepath.Glob(jars + ".jar")
	must.OK(t, err)
	return strings.Join(append([]string{classes}, found...), string(filepath.ListSeparator))
}
