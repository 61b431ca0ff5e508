package platforms

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"hopwire/test/kit/child"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

var (
	dist = flag.String("dist", "", "the directory that make dist has written")
	stay = flag.Bool("stay", false, "keep the guest running after the tests, until Ctrl-C")
)

// isolated is set in the environment of a process that runs in the tests' namespaces.
const isolated = "HOPWIRE_PLATFORMS_ISOLATED"

// waitLimit replaces wait.Timeout, because an emulated CPU is many times slower.
const waitLimit = 5 * wait.Timeout

func TestMain(m *testing.M) {
	flag.Parse()
	if *dist == "" {
		os.Exit(m.Run())
	}
	if os.Getenv(isolated) == "" {
		os.Exit(isolate())
	}
	code := m.Run()
	if *stay && qemu != nil {
		fmt.Printf("to use this guest again: %s=1 nsenter -n -t PID_OF_QEMU make platforms\n", isolated)
		_ = qemu.Wait() // it ends by a signal
	}
	os.Exit(code)
}

// isolate runs the tests again in a network with only a loopback interface. All that they start
// ends with their PID namespace.
func isolate() int {
	const script = `ip link set lo up && "$@"`
	args := []string{"--net", "--pid", "--mount-proc", "--kill-child", "sh", "-ec", script, "sh"}
	cmd := exec.Command("unshare", append(args, os.Args...)...)
	cmd.Env = append(os.Environ(), isolated+"=1")
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Run(); err != nil {
		fmt.Println(err)
		return 1
	}
	return 0
}

// artifact returns the file of make dist that matches a pattern. Without -dist it skips the test.
func artifact(t *testing.T, pattern string) string {
	t.Helper()
	need.Request(t, *dist != "", "make platforms")
	files := must.Get(filepath.Glob(filepath.Join(*dist, pattern)))(t)
	if len(files) != 1 {
		t.Fatalf("%s has %d files %s, want one", *dist, len(files), pattern)
	}
	return files[0]
}

// installed returns the path of something that scripts/platforms.sh has installed.
func installed(path string) string { return filepath.Join(need.Cache(), "platforms", path) }

// try runs a command, and returns its output and whether it has succeeded.
func try(cmd *exec.Cmd) (string, bool) {
	// A daemon that the command has started may keep its output open.
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		return err.Error(), false
	}
	return strings.TrimSpace(string(out)), cmd.ProcessState.Success()
}

// run runs a command that must succeed, and returns its output.
func run(t *testing.T, cmd *exec.Cmd) string {
	t.Helper()
	out, ok := try(cmd)
	if !ok {
		t.Fatalf("%v:\n%s", cmd, out)
	}
	return out
}

func expectText(t *testing.T, got, want string) {
	t.Helper()
	if !strings.Contains(got, want) {
		t.Fatalf("%q is missing in:\n%s", want, got)
	}
}

// await is wait.For with a longer limit. It looks once a second, because each look takes CPU time
// from the emulator.
func await(t *testing.T, what string, look func() (saw string, done bool)) {
	t.Helper()
	began := time.Now()
	var saw string
	var next time.Time
	wait.For(t, waitLimit, what, func() (_ string, done bool) {
		if time.Now().After(next) {
			saw, done = look()
			next = time.Now().Add(time.Second)
		}
		return saw, done
	})
	t.Logf("%s after %v", what, time.Since(began).Round(time.Second))
}

// process is a program that runs until the end of its test.
type process struct {
	*child.Process
	log wait.Output
}

// start starts a program, and shows the end of its output if the test fails.
func start(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	p := &process{}
	cmd.Stdout = &p.log
	cmd.Stderr = &p.log
	cmd.WaitDelay = time.Second // as in try
	p.Process = child.Start(t, cmd)
	t.Cleanup(func() {
		p.Kill()
		if log := p.log.String(); t.Failed() {
			t.Logf("%s:\n%s", cmd.Path, log[max(0, len(log)-2000):])
		}
	})
	return p
}

// startBroker starts a broker, and waits until it is ready.
func startBroker(t *testing.T, cmd *exec.Cmd) *process {
	t.Helper()
	p := start(t, cmd)
	await(t, "ready", func() (string, bool) {
		if !p.Running() {
			t.Fatal("the broker has exited")
		}
		return "", strings.Contains(p.log.String(), "\nready\n")
	})
	return p
}
