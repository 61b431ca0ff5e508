package postgres

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"hopwire/test/kit/wait"
)

// Kill9 kills all processes of the server, like the loss of its machine. Clients get no message.
func (s *Server) Kill9(t testing.TB) {
	t.Helper()
	_ = s.process.Process.Signal(syscall.SIGSTOP) // so that it starts no further process
	parent := s.process.Process.Pid
	wait.For(t, wait.Timeout, "PostgreSQL to pause", func() (string, bool) {
		state, _ := stateOf(parent)
		return state, state == "T"
	})
	// Each child has a process group of its own, so they cannot be killed as a group.
	var children []int
	all, _ := filepath.Glob("/proc/[0-9]*") // the pattern is valid
	for _, dir := range all {
		pid, _ := strconv.Atoi(filepath.Base(dir))
		if _, itsParent := stateOf(pid); itsParent == parent {
			children = append(children, pid)
			_ = syscall.Kill(pid, syscall.SIGKILL) // it may have exited
		}
	}
	for _, pid := range children { // a new server refuses to start beside one of them
		wait.For(t, wait.Timeout, "a process of PostgreSQL to end", func() (string, bool) {
			state, _ := stateOf(pid)
			return state, state == "" || state == "Z"
		})
	}
	s.signal(t, syscall.SIGKILL)
}

// stateOf returns the state and the parent of a process, or "" if there is no such process.
func stateOf(pid int) (state string, parent int) {
	stat, _ := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid)) // empty after an error
	_, _ = fmt.Sscan(string(stat[strings.LastIndexByte(string(stat), ')')+1:]), &state, &parent)
	return state, parent
}
