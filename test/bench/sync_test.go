package bench

import (
	"bufio"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"hopwire/test/bench/load"
	"hopwire/test/interop/broker"
	"hopwire/test/kit/must"
)

// syncedSends is the number of messages sent to check that a broker syncs. They are persistent,
// each waits for the previous confirmation, and there is no consumer that would let the broker skip
// the write.
const syncedSends = 200

// syncsDuring counts the fsync and fdatasync calls of processes while do runs. It returns an error
// if they cannot be traced on this machine.
func (l *lab) syncsDuring(pids []int, do func()) (int, error) {
	calls, err := l.trace(pids, "fsync,fdatasync", do)
	return strings.Count(calls, "sync("), err
}

// trace returns the named system calls that the processes make during do. Each line begins with a
// thread's id, and a file descriptor is followed by what it stands for.
func (l *lab) trace(pids []int, names string, do func()) (string, error) {
	file := filepath.Join(l.t.TempDir(), "calls")
	cmd := exec.CommandContext(l.step(), "strace", "-f", "-y", "-s0", "-e", "trace="+names, "-o", file)
	for _, pid := range pids {
		cmd.Args = append(cmd.Args, "-p", fmt.Sprint(pid))
	}
	stderr, err := cmd.StderrPipe()
	must.OK(l.t, err)
	if err := cmd.Start(); err != nil {
		return "", err
	}
	lines := bufio.NewReader(stderr)
	for range pids {
		if said, _ := lines.ReadString('\n'); !strings.Contains(said, "attached") {
			_ = cmd.Process.Signal(os.Interrupt) // it may have exited already
			return "", fmt.Errorf("%s: %w", strings.TrimSpace(said), cmd.Wait())
		}
	}
	do()
	must.OK(l.t, cmd.Process.Signal(os.Interrupt))
	_ = cmd.Wait() // the signal makes it exit with an error
	calls, err := os.ReadFile(file)
	must.OK(l.t, err)
	return string(calls), nil
}

// checkSyncs prints how often a broker syncs.
func (l *lab) checkSyncs(k broker.Kind) {
	count := l.verifySyncs(k.String(), l.aim(synced, l.chain(k)...))
	fmt.Fprintf(l.out, "* %s: %s\n", l.title(k), count)
}

// verifySyncs returns a sentence on how often a broker syncs. It fails the run if the broker
// confirms sends without syncing, on a majority of its processes, because such a broker cannot be
// compared fairly.
func (l *lab) verifySyncs(name string, o load.Options) string {
	n, err := l.syncsDuring(o.PIDs, func() { l.fill(o, syncedSends) })
	if err != nil {
		return fmt.Sprintf("Counting its syncs is skipped: %v.", err)
	}
	if n < syncedSends*(len(o.PIDs)/2+1) {
		l.t.Errorf("%s confirms sends that it has not synced: %d syncs for %d", name, n, syncedSends)
	}
	o.Window = windowed.Window
	shared, err := l.syncsDuring(o.PIDs, func() { l.fill(o, syncedSends) })
	must.OK(l.t, err)
	return fmt.Sprintf("%d fsync or fdatasync for %d confirmed sends without a consumer, and %d"+
		" with %d sends in flight.", n, syncedSends, shared, o.Window)
}
