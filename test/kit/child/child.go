// Package child runs a program beside a test. The program dies with the test's process, even if
// that is killed.
package child

import (
	"os/exec"
	"runtime"
	"syscall"
	"testing"
	"time"

	"hopwire/test/kit/must"
	"hopwire/test/kit/wait"
)

// Process is a program that has been started.
type Process struct {
	cmd   *exec.Cmd
	ended chan struct{}
	err   error // read after ended is closed
}

// Start starts cmd. The caller ends it, usually with t.Cleanup(p.Kill).
func Start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
	p := &Process{cmd: cmd, ended: make(chan struct{})}
	started := make(chan error, 1)
	go func() {
		// The kernel sends that signal when the starting thread ends, so the thread must stay.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			p.err = cmd.Wait()
			close(p.ended)
		}
	}()
	must.OK(t, <-started)
	return p
}

// PID returns the process id.
func (p *Process) PID() int { return p.cmd.Process.Pid }

// Running reports whether the process has not exited yet.
func (p *Process) Running() bool {
	select {
	case <-p.ended:
		return false
	default:
		return true
	}
}

// Err waits for the process to exit, and returns the result of exec.Cmd.Wait.
func (p *Process) Err() error {
	<-p.ended
	return p.err
}

// Signal sends a signal. It fails if the process has exited.
func (p *Process) Signal(s syscall.Signal) error { return p.cmd.Process.Signal(s) }

// Kill kills the process if it still runs, and waits for its end.
func (p *Process) Kill() {
	_ = p.Signal(syscall.SIGKILL) // it may have exited already
	<-p.ended
}

// Stop sends SIGTERM, and then is Wait.
func (p *Process) Stop(t testing.TB) int {
	t.Helper()
	_ = p.Signal(syscall.SIGTERM) // it may have exited already
	return p.Wait(t)
}

// Wait waits for the process to exit. It returns the exit code, or -1 if a signal ended it.
func (p *Process) Wait(t testing.TB) int {
	t.Helper()
	select {
	case <-p.ended:
	case <-time.After(wait.Timeout):
		t.Fatalf("%v did not end within %v", p.cmd, wait.Timeout)
	}
	return p.cmd.ProcessState.ExitCode()
}
