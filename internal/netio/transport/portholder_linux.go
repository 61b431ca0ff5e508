package transport

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
)

// portHolder names the process that listens on a port, or returns "" if that is unknown. Only root
// can see the sockets of other users' processes.
func portHolder(port string) string {
	sockets := listeningSockets(port)
	if len(sockets) == 0 {
		return ""
	}
	files, _ := filepath.Glob("/proc/[0-9]*/fd/*") // the pattern is valid
	for _, file := range files {
		if to, err := os.Readlink(file); err == nil && sockets[to] {
			pid := strings.Split(file, "/")[2]
			name, _ := os.ReadFile("/proc/" + pid + "/comm") // the process may have exited
			return fmt.Sprintf("pid %s (%s)", pid, strings.TrimSpace(string(name)))
		}
	}
	return ""
}

// listeningSockets returns the sockets that listen on a port, named as in /proc/PID/fd.
func listeningSockets(port string) map[string]bool {
	const listening, fields = "0A", 10
	out := map[string]bool{}
	n, err := strconv.ParseUint(port, 10, 16)
	if err != nil {
		return nil
	}
	for _, table := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		text, err := os.ReadFile(table)
		if err != nil {
			continue // tcp6 is missing without IPv6
		}
		for line := range strings.Lines(string(text)) {
			f := strings.Fields(line)
			if len(f) >= fields && f[3] == listening && strings.HasSuffix(f[1], fmt.Sprintf(":%04X", n)) {
				out["socket:["+f[9]+"]"] = true
			}
		}
	}
	return out
}
