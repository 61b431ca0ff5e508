package dist

import (
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
	"hopwire/test/kit/need"
	"hopwire/test/kit/wait"
)

func TestASupervisorCanSeeTheStartAndTellACrashFromAMistake(t *testing.T) {
	cmd := broker.Command(t, "container", "--http=off", "broker:(tcp://127.0.0.1:0)?persistent=false")
	var out wait.Output
	cmd.Dir, cmd.Stdout, cmd.Stderr = t.TempDir(), &out, &out
	cmd.Env = append(cmd.Environ(), "GOTRACEBACK=", "HOPWIRE_RUNTIME_DIR="+need.ShortDir(t)+"/run")
	must.OK(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill() }) // it has usually exited
	started := regexp.MustCompile(`(?m)^.*Apache ActiveMQ.*started.*$`)
	wait.For(t, wait.Timeout, "the line that Testcontainers waits for", func() (string, bool) {
		return out.String(), started.MatchString(out.String())
	})
	must.OK(t, cmd.Process.Signal(syscall.SIGQUIT))
	_ = cmd.Wait() // the state says how it has ended
	if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGABRT {
		t.Errorf("a crash ends with %v", cmd.ProcessState)
	}
	unit, err := os.ReadFile("../../packaging/hopwire.service")
	must.OK(t, err)
	if text := string(unit); strings.Contains(text, "RestartPrevent") ||
		!strings.Contains(text, "\nStartLimitIntervalSec=0\n") {
		t.Error("systemd gives up on a failure that a late mount would end")
	}
}
