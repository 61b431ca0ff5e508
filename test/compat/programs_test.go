package compat

import (
	"bytes"
	"encoding/json"
	"flag"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/released"
)

var binary = flag.String("binary", "", "run the last release's tests against this `executable`")

// suites are the packages of the last release that are run.
var suites = []string{"test/protocols", "test/interop/...", "internal/cli"}

// inProcess are the tests that reach their commands by a signal to the test's own process.
var inProcess = []string{
	"TestACommandThatIsInterruptedSaysInALineWhatItDid",
	"TestReadingAnEndlessFileCanBeInterruptedAndTimesOut",
}

func TestTheProgramsOfTheLastReleaseKeepWorking(t *testing.T) {
	need.Request(t, *binary != "", "make compat WHOLE=1")
	listed := readDifferences(t)
	source := checkOutLastRelease(t)
	for _, suite := range suites {
		t.Run(filepath.Base(strings.TrimSuffix(suite, "/...")), func(t *testing.T) {
			results := runSuite(t, source, suite)
			passed := 0
			for _, name := range slices.Sorted(maps.Keys(results)) {
				r := results[name]
				_, isListed := listed[name]
				switch {
				case r.action == "pass" && isListed:
					t.Errorf("%s passes; remove its line from %s", name, differencesFile)
				case r.action == "pass":
					passed++
				case r.action == "skip", r.action == "pause": // the package's own result reports a crash
				case !isListed && !r.hasFailedSubtest:
					t.Errorf("%s\nRestore the release's result. If there is a good reason for the new one,"+
						" %s needs this line:\n%s %s REASON: WHY", &r.output, differencesFile, name, noDigest)
				}
			}
			if passed == 0 {
				t.Error("no test has passed")
			}
			t.Logf("%d of %d tests and subtests have passed", passed, len(results))
		})
	}
}

// checkOutLastRelease returns a clone of the last release whose tests use this tree's binary.
func checkOutLastRelease(t *testing.T) (dir string) {
	dir = t.TempDir()
	for _, args := range [][]string{
		{"clone", "--quiet", "--shared", "--no-checkout", need.Commit(t, released.Commit), dir},
		{"-C", dir, "checkout", "--quiet", "--detach", released.Commit},
	} {
		if out, err := exec.CommandContext(t.Context(), "git", args...).CombinedOutput(); err != nil {
			t.Fatalf("git %v: %v\n%s", args, err, out)
		}
	}
	write := func(file string, text []byte) {
		must.OK(t, os.WriteFile(filepath.Join(dir, file), text, 0o644))
	}
	replace := func(file, from, to string) {
		text := must.Get(os.ReadFile(filepath.Join(dir, file)))(t)
		if !bytes.Contains(text, []byte(from)) {
			t.Fatalf("%s of the release lacks %q; adapt this test to the release", file, from)
		}
		write(file, bytes.Replace(text, []byte(from), []byte(to), 1))
	}

	// The tests build cmd/hopwire, so that program hands over to this tree's binary.
	write("cmd/hopwire/main.go", must.Get(os.ReadFile("testdata/main.go"))(t))
	replace("cmd/hopwire/main.go", "BINARY", must.Get(filepath.Abs(*binary))(t))
	// The tests of the commands start that program, in place of calling the release's own code.
	write("internal/cli/binary_test.go", must.Get(os.ReadFile("testdata/binary_test.go"))(t))
	replace("internal/cli/messages_test.go", "func runMain(", "func runMainInProcess(")
	// A broker in the test's process would be the release's own.
	const run = "s Setup[B]) B {\n"
	replace("test/kit/inproc/inproc.go", run, run+"\tt.Skip(\"it uses no binary\")\n")
	return dir
}

// result is the outcome of a test, or of a package if that has failed without a failed test.
type result struct {
	action           string // the last one: pass, fail or skip, unless the test has not ended
	output           strings.Builder
	hasFailedSubtest bool
}

// runSuite returns the results of a suite by their names, such as test/interop.TestName/subtest.
func runSuite(t *testing.T, source, suite string) map[string]*result {
	cmd := exec.CommandContext(t.Context(), "go", "test", "-json", "-count=1", "-timeout=2h",
		"-skip=^("+strings.Join(inProcess, "|")+")$", "./"+suite)
	cmd.Dir = source
	// This leaves out the scenarios of ActiveMQ alone, and those that need an idle machine.
	cmd.Env = append(os.Environ(), "HOPWIRE_BUSY=1")
	cmd.Stderr = t.Output()
	out, _ := cmd.Output() // the events say what has failed

	results := map[string]*result{}
	for events := json.NewDecoder(bytes.NewReader(out)); events.More(); {
		var e struct{ Action, Package, Test, Output string }
		must.OK(t, events.Decode(&e))
		if e.Package == "" { // the compiler's output
			t.Log(e.Output)
			continue
		}
		pkg := strings.TrimPrefix(e.Package, "hopwire/")
		name := strings.TrimSuffix(pkg+"."+e.Test, ".")
		if results[name] == nil {
			results[name] = &result{}
		}
		if e.Action == "output" {
			results[name].output.WriteString(e.Output)
			continue
		}
		results[name].action = e.Action
		if e.Action == "fail" && e.Test != "" {
			for other, r := range results {
				isParent := other == pkg || strings.HasPrefix(name, other+"/")
				r.hasFailedSubtest = r.hasFailedSubtest || isParent
			}
		}
	}
	return results
}
